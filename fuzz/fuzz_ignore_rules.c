#include "cli/ignore_rules.h"
#include "fuzz_target.h"

/* The first line is a path, and the others are rules. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice text = SLICE_OF(data, size);
	const char *path = arena_printf(mem, "a%s", arena_copy(mem, slice_cut(&text, '\n')).ptr);
	struct ignore_rules rules = { 0 };

	if (!ignore_rules_add(&rules, text, mem, &(struct err){ 0 }))
		return 0;
	(void)ignore_rules_match(&rules, path, size % 2);
	if (!ignore_rules_add(&rules, SLICE_LIT("!*"), mem, &(struct err){ 0 }))
		assert(!"a plain rule is refused");
	assert(!ignore_rules_match(&rules, path, true));
	return 0;
}

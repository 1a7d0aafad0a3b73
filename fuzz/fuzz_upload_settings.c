#include "fuzz_target.h"
#include "interop/car_position.h"
#include "kubo/import_build.h"
#include "kubo/process.h"

/* The first line is options of add, a position in a CAR, or a line of expvar.  The rest is an Import configuration. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice rest = arena_copy(mem, SLICE_OF(data, size));
	const struct slice line = arena_copy(mem, slice_cut(&rest, '\n'));
	json_t *import = json_loadb((const char *)rest.ptr, rest.len, 0, NULL);
	struct build_options options, options_again;
	struct car_position position, position_again;
	struct kubo_process process;
	struct err err;

	if (import_build_options(import, (const char *)line.ptr, &options)) {
		json_decref(import);
		import = import_build_settings(&options);
		assert(import_build_options(import, "", &options_again) &&
		       build_options_eq(&options, &options_again));
	}
	json_decref(import);
	if (car_position_parse(line, &position, &err))
		assert(car_position_parse(slice_str(car_position_text(&position, mem)),
					  &position_again, &err) &&
		       car_position_eq(&position, &position_again));
	if (kubo_process_read(line, &process))
		assert(process.from_us <= process.until_us);
	return 0;
}

/* Short texts in calls about accounts: subjects, wallet addresses, days and base64url. */
#include "fuzz_target.h"

#include <strings.h>

#include "auth/bytes.h"
#include "auth/ethereum.h"
#include "billing/money.h"
#include "service/access/members.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice text = SLICE_OF(data, size);
	struct eth_address address;
	struct slice first, second;
	struct err err;
	int64_t day, again;

	if (subject_parse(text, mem, &first, &err))
		assert(subject_parse(first, mem, &second, &err) && slice_eq(first, second));
	if (eth_address_parse(text, &address))
		assert(size == 42 &&
		       strncasecmp(eth_address_text(&address, mem), (const char *)data, size) == 0);
	if (day_parse(text, "day", &day, &err))
		assert(day_parse(slice_str(day_text(day, mem)), "day", &again, &err) &&
		       again == day);
	if (base64url_parse(text, mem, &first))
		assert(slice_eq_str(text, base64url_text(first, mem)));
	return 0;
}

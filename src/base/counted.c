#include "base/counted.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct counted counted_as(uint64_t n, const char *noun, bool singular)
{
	const char *bar = strchr(noun, '|'), *form = bar && !singular ? bar + 1 : noun;
	const size_t len = strcspn(form, "|");
	struct counted out;

	assert(len < 50);
	(void)snprintf(out.text, sizeof(out.text), "%" PRIu64 " %.*s%s", n, (int)len, form,
		       singular || bar ? "" : "s");
	return out;
}

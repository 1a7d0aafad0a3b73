#include "role/worker/pin_name.h"

#include <stdio.h>
#include <string.h>

#define HIDES " direct="

/* What follows our own part; NULL if the pin is not ours. */
static const char *rest(const char *ours, const char *name)
{
	size_t n = strlen(ours);

	return strncmp(name, ours, n) == 0 ? name + n : NULL;
}

bool pin_name_is_ours(const char *ours, const char *name)
{
	const char *after = rest(ours, name);

	return after && (*after == '\0' || pin_name_hidden(ours, name));
}

const char *pin_name_hidden(const char *ours, const char *name)
{
	const char *after = rest(ours, name);

	if (!after || strncmp(after, HIDES, strlen(HIDES)) != 0)
		return NULL;
	return after + strlen(HIDES);
}

void pin_name_over(const char *ours, const char *direct, char out[KUBO_NAME_MAX + 1])
{
	size_t n = (size_t)snprintf(out, KUBO_NAME_MAX + 1, "%s" HIDES, ours);

	for (; *direct && n < KUBO_NAME_MAX; direct++)
		if ((unsigned char)*direct >= ' ' && *direct != 0x7f)
			out[n++] = *direct;
	out[n] = '\0';
}

bool pin_name_is(const char *ours, const char *end, const char *name)
{
	const char *after = rest(ours, name);

	return after && strcmp(after, end) == 0;
}

static bool has_end(const char *name, const char *end)
{
	const char *id = rest("pinfold/", name);
	const char *space = id ? strchr(id, ' ') : NULL;

	return space && strcmp(space, end) == 0;
}

bool pin_name_is_auxiliary(const char *name)
{
	return has_end(name, PIN_NAME_CLAIM) || pin_name_is_holder(name);
}

bool pin_name_is_holder(const char *name)
{
	return has_end(name, PIN_NAME_HOLDER);
}

struct slice pin_name_store(const char *name)
{
	const char *id = rest("pinfold/", name);

	if (!id || strspn(id, "0123456789abcdef") != STORE_ID_LEN)
		return SLICE_LIT("");
	return id[STORE_ID_LEN] == '\0' || id[STORE_ID_LEN] == ' ' ? SLICE_OF(id, STORE_ID_LEN)
								   : SLICE_LIT("");
}

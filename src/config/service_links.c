#include "config/service_links.h"

#include <ctype.h>

#include "base/slice.h"

#define HOST_SUFFIX "_SERVICE_HOST"

/* `rest` follows the name of a Service.  An option may be called SERVICE_PORT too, but its value is no URL. */
static bool is_link_suffix(const char *rest)
{
	const struct slice text = slice_str(rest);

	if (slice_starts_with(text, HOST_SUFFIX "=") || slice_starts_with(text, "_SERVICE_PORT"))
		return true;
	if (slice_starts_with(text, "_PORT="))
		return strstr(rest, "://") != NULL;
	return slice_starts_with(text, "_PORT_") && isdigit((unsigned char)rest[strlen("_PORT_")]);
}

bool is_service_link(const char *entry, const char *const *env)
{
	for (; env && *env; env++) {
		const struct slice name = SLICE_OF(*env, strcspn(*env, "="));
		size_t service_len;

		if (!slice_ends_with(name, HOST_SUFFIX))
			continue;
		service_len = name.len - strlen(HOST_SUFFIX);
		if (strncmp(entry, *env, service_len) == 0 && is_link_suffix(entry + service_len))
			return true;
	}
	return false;
}

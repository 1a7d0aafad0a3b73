#include "role/api/query_names.h"

#include <string.h>

#include "base/buf.h"
#include "base/nearest.h"
#include "model/excerpt.h"
#include "net/url.h"

#define ANY_KEY "-KEY"

static const struct query_names *find_route(enum http_method method, const char *pattern)
{
	for (const struct query_names *route = query_names_table; route->pattern; route++)
		if (route->method == method && strcmp(route->pattern, pattern) == 0)
			return route;
	return NULL;
}

static bool is_known(const struct query_names *route, struct slice name)
{
	for (size_t i = 0; i < route->n; i++) {
		const struct slice known = slice_str(route->names[i]);
		const size_t prefix = known.len - strlen("KEY");

		if (slice_eq(name, known))
			return true;
		if (slice_ends_with(known, ANY_KEY) && name.len >= prefix &&
		    memcmp(name.ptr, known.ptr, prefix) == 0)
			return true;
	}
	return false;
}

static bool refuse(const struct query_names *route, struct slice name, struct arena *mem,
		   struct err *err)
{
	const char *near = nearest((const char *)arena_copy(mem, name).ptr, route->names, route->n);
	CLEANUP(buf_free) struct buf hint = { 0 };

	if (near)
		buf_printf(&hint, "did you mean \"%s\"?", near);
	else
		buf_add_str(&hint, route->n > 0 ? "this route takes " : "this route takes none");
	for (size_t i = 0; !near && i < route->n; i++)
		buf_printf(&hint, "%s%s", i > 0 ? ", " : "", route->names[i]);
	return err_set(err, ERR_INVALID, "unknown parameter \"%s\"; %.*s", excerpt(name).text,
		       SLICE_FMT(buf_slice(&hint)));
}

bool query_names_check(enum http_method method, const char *pattern, struct slice query,
		       struct arena *mem, struct err *err)
{
	const struct query_names *route = query.len > 0 ? find_route(method, pattern) : NULL;
	struct slice name, value;
	enum url_next next;

	if (!route)
		return true;
	while ((next = url_query_next(mem, &query, &name, &value, err)) == URL_PARAM)
		if (!is_known(route, name))
			return refuse(route, name, mem, err);
	return next == URL_END;
}

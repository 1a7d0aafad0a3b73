/* Reads the parts of a request that many handlers need. */
#include "role/api/call.h"

#include "model/excerpt.h"

static bool is_json(struct slice type)
{
	size_t n = 0;

	while (n < type.len && type.ptr[n] != ';' && type.ptr[n] != ' ')
		n++;
	return http_name_is(SLICE_OF(type.ptr, n), "application/json");
}

struct json_doc *call_json(struct call *c)
{
	static const struct json_limits limits = { .max_depth = 8 };
	const struct slice *type = http_header_get(c->req, "Content-Type");
	struct json_doc *doc = NULL;
	struct err why = { 0 };

	/* The standard's clients may leave it out or send something else; /v1 is exact. */
	if (!c->psa && !c->ipfs_cluster && type && !is_json(*type)) {
		reply_error(c, API_MEDIA_TYPE,
			    arena_printf(c->mem,
					 "Content-Type is \"%s\"; it must be "
					 "application/json",
					 excerpt(*type).text));
		return NULL;
	}
	if (!json_parse(c->req->body, &limits, &doc, &why))
		reply_error(c, API_INVALID, why.text);
	return doc;
}

static bool is_key(struct slice key)
{
	for (size_t i = 0; i < key.len; i++)
		if (key.ptr[i] < ' ' || key.ptr[i] > '~' || key.ptr[i] == '"' || key.ptr[i] == '\\')
			return false;
	return key.len > 0;
}

bool call_key(struct call *c, struct slice *out)
{
	const struct slice *value = http_header_get(c->req, "Idempotency-Key");
	struct slice key;

	*out = (struct slice){ NULL, 0 };
	if (!value)
		return true;
	key = *value;
	if (key.len >= 2 && key.ptr[0] == '"' && key.ptr[key.len - 1] == '"')
		key = SLICE_OF(key.ptr + 1, key.len - 2);
	if (value->len > IDEMPOTENCY_KEY_MAX || !is_key(key))
		return reply_error(c, API_INVALID,
				   arena_printf(c->mem,
						"Idempotency-Key is \"%s\"; it must be 1 to %d "
						"printable ASCII characters without quotes or "
						"backslashes, optionally in double quotes",
						excerpt(*value).text, IDEMPOTENCY_KEY_MAX)),
		       false;
	*out = key;
	return true;
}

bool call_ulid(struct call *c, struct ulid *out)
{
	struct err ignored;

	if (!ulid_parse(c->params[0], out, &ignored))
		return reply_missing(c, "pin"), false;
	c->id = *out;
	return true;
}

struct pins_call call_pins(struct call *c)
{
	return (struct pins_call){
		.owner = c->owner,
		.route = slice_str(arena_printf(c->mem, "%s %s", http_method_name(c->route->method),
						c->route->pattern)),
		.guard = call_guard(c),
	};
}

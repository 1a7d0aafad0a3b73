/* /v1/throttles: bounds on assignments under one mh_prefix, for a while. */
#include "model/excerpt.h"
#include "model/time_text.h"
#include "planning/throttle.h"
#include "role/api/settings.h"

struct throttle_in {
	struct slice prefix, how_long;
	int64_t per_s;
};

#define AT(member) .offset = offsetof(struct throttle_in, member)

static const struct json_field throttle_fields[] = {
	{ "prefix", JSON_STR, .required = true, AT(prefix) },
	{ "per_second", JSON_INT, .required = true, AT(per_s), .min = 1,
	  .max = THROTTLE_PER_S_MAX },
	{ "for", JSON_STR, .required = true, AT(how_long) },
};

static void write_throttle(struct call *c, struct json_writer *w, const struct throttle *t)
{
	json_begin_object(w);
	json_key_cstr(w, "prefix", arena_printf(c->mem, "%02x", t->prefix));
	json_key_u64(w, "per_second", t->per_s);
	json_key_time_if(w, "until", t->until);
	json_end_object(w);
}

static const char *throttle_text(struct call *c, const struct throttle *t)
{
	char until[TIME_TEXT_MAX];

	if (t->per_s == 0)
		return "";
	time_text_ms(t->until, until);
	return arena_printf(c->mem, "%u/s until %s", t->per_s, until);
}

static void log_throttle(struct call *c, const struct throttle *was, const struct throttle *now)
{
	order_log(c, "throttle", arena_printf(c->mem, "%02x", now->prefix), throttle_text(c, was),
		  throttle_text(c, now));
}

static bool read_prefix(struct slice text, uint8_t *out, struct err *err)
{
	static const char digits[] = "0123456789abcdef";
	unsigned n = 0;

	for (size_t i = 0; i < text.len && i < 3; i++) {
		const char *at = text.ptr[i] ? strchr(digits, text.ptr[i]) : NULL;

		n = at ? 16 * n + (unsigned)(at - digits) : THROTTLE_PREFIXES;
	}
	if (text.len != 2 || n >= THROTTLE_PREFIXES)
		return err_set(err, ERR_INVALID,
			       "prefix is \"%s\"; it must be two lower-case hexadecimal digits, as "
			       "`pinfold buckets` shows them",
			       excerpt(text).text);
	*out = (uint8_t)n;
	return true;
}

static bool read_throttle(const json_t *body, int64_t now_us, struct throttle *out, struct err *err)
{
	struct throttle_in in = { 0 };
	uint64_t given;
	int64_t us;

	if (!json_fields(body, "", throttle_fields, ARRAY_LEN(throttle_fields),
			 JSON_UNKNOWN_REFUSED, &in, &given, err) ||
	    !read_prefix(in.prefix, &out->prefix, err) ||
	    !v1_read_duration(in.how_long, "for", &us, err))
		return false;
	if (us == 0 || us > THROTTLE_FOR_MAX_US)
		return err_set(
			err, ERR_INVALID,
			"the duration 'for' is \"%s\"; it must be more than 0s, and at most 7d",
			excerpt(in.how_long).text);
	out->per_s = (uint32_t)in.per_s;
	out->until = now_us + us;
	return true;
}

bool v1_list_throttles(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct json_writer w = reply_writer(c);
	struct throttle *at;
	size_t n;

	if (!throttles_read(o->store, clock_wall_us(o->clock), c->mem, &at, &n, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "throttles");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++)
		write_throttle(c, &w, &at[i]);
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_add_throttle(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	const struct api_options *o = &c->api->options;
	struct json_writer w = reply_writer(c);
	int64_t now = clock_wall_us(o->clock);
	struct throttle throttle, was;
	struct err why = { 0 };

	if (!doc)
		return true;
	if (!read_throttle(json_root(doc), now, &throttle, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!throttle_put(o->store, &throttle, now, &was, err))
		return false;
	log_throttle(c, &was, &throttle);
	reply_when_durable(c, store_mark(o->store));
	write_throttle(c, &w, &throttle);
	return reply_json(c, 201);
}

bool v1_remove_throttle(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct throttle none = { 0 }, was;
	struct err why;

	if (!read_prefix(c->params[0], &none.prefix, &why))
		return reply_missing(c, "throttle for prefix");
	if (!throttle_put(o->store, &none, clock_wall_us(o->clock), &was, err))
		return false;
	if (was.per_s == 0)
		return reply_missing(c, "throttle for prefix");
	log_throttle(c, &was, &none);
	reply_when_durable(c, store_mark(o->store));
	return reply_empty(c, 204);
}

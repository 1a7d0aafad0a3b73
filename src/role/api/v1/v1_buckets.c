/* /v1/buckets: how evenly CIDs and events lie over the store. */
#include <inttypes.h>

#include "model/excerpt.h"
#include "role/api/settings.h"

static void key_hundredths(struct json_writer *w, const char *name, double value, struct arena *mem)
{
	uint64_t n = (uint64_t)(100 * value + 0.5);

	json_key(w, name);
	json_raw(w, slice_str(arena_printf(mem, "%" PRIu64 ".%02u", n / 100, (unsigned)(n % 100))));
}

static void write_prefix(struct json_writer *w, const struct spread_prefix *p, unsigned bits,
			 struct arena *mem)
{
	json_begin_object(w);
	json_key_cstr(w, "prefix", arena_printf(mem, "%0*x", (int)bits / 4, p->prefix));
	json_key_u64(w, "cids", p->cids);
	key_hundredths(w, "cids_ratio", p->cids_ratio, mem);
	json_key_u64(w, "events", p->events);
	key_hundredths(w, "events_ratio", p->events_ratio, mem);
	json_key_bool(w, "by_chance", p->by_chance);
	json_end_object(w);
}

/* False: replied to. */
unsigned v1_bucket_bits(struct slice text)
{
	return slice_eq_str(text, "8") ? 8 : slice_eq_str(text, "16") ? 16 : 0;
}

static bool read_bits(struct call *c, unsigned *bits)
{
	struct err why = { 0 };
	struct slice text;

	*bits = 8;
	if (!query_one(c->req->query, "bits", c->mem, &text, &why))
		return reply_error(c, API_INVALID, why.text), false;
	if (text.ptr)
		*bits = v1_bucket_bits(text);
	if (*bits == 0)
		return reply_error(
			       c, API_INVALID,
			       arena_printf(
				       c->mem,
				       "the parameter 'bits', the length of the hash prefix that "
				       "CIDs are grouped by, is \"%s\"; it must be 8 or 16",
				       excerpt(text).text)),
		       false;
	return true;
}

bool v1_buckets(struct call *c, struct err *err UNUSED)
{
	const struct api_orders *o = &c->api->options.orders;
	struct json_writer w = reply_writer(c);
	struct spread_counts *counts;
	struct spread spread;
	struct query q;
	unsigned bits;

	if (!page_read(c, &q) || !read_bits(c, &bits))
		return true;
	if (!o->spread)
		return reply_error(
			c, API_UNAVAILABLE,
			"this server does not run the reconciler, which this call needs");
	counts = arena_new_of(c->mem, struct spread_counts);
	o->spread(o->ctx, counts);
	spread = spread_of(counts, bits, c->mem);
	json_begin_object(&w);
	json_key_u64(&w, "bits", bits);
	json_key_u64(&w, "prefixes", spread.n);
	json_key_u64(&w, "beyond_chance", spread.beyond_chance);
	json_key_u64(&w, "cids", spread.cids);
	key_hundredths(&w, "cids_mean", (double)spread.cids / (double)spread.n, c->mem);
	json_key_time_if(&w, "counted", counts->cids_at);
	json_key_u64(&w, "events", spread.events);
	key_hundredths(&w, "events_mean", (double)spread.events / (double)spread.n, c->mem);
	json_key_i64(&w, "seconds", counts->events_us / US_PER_S);
	json_key(&w, "buckets");
	json_begin_array(&w);
	for (size_t i = 0; i < spread.n && i < (size_t)q.limit; i++)
		write_prefix(&w, &spread.at[i], bits, c->mem);
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* POST /add. */
#include <unistd.h>

#include "role/api/ipfs_cluster/ic.h"
#include "role/api/upload_stream.h"

#define BUFFERED_MAX ((size_t)4 << 20) /* bytes of a reply with stream-channels=false */
#define PLACEMENT_US (2 * US_PER_S)    /* how long a reply waits for the planner */
#define POLL_US      (2 * US_PER_MS)

struct adding {
	struct call *c;
	bool streamed;
	struct slice *lines; /* of a reply that is not streamed, in the request's arena */
	size_t n, cap, bytes;
};

static void write_entry(const struct upload_entry *entry, struct slice_list allocations,
			struct buf *out)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	json_key_str(&w, "name", entry->name);
	json_key_str(&w, "cid", entry->cid);
	if (entry->size)
		json_key_u64(&w, "size", entry->size);
	if (allocations.n > 0)
		json_key_strings(&w, "allocations", allocations);
	json_end_object(&w);
}

static bool entry(void *ctx, const struct upload_entry *added, struct buf *out)
{
	CLEANUP(buf_free) struct buf line = { 0 };
	struct adding *a = ctx;

	write_entry(added, (struct slice_list){ 0 }, &line);
	buf_add_byte(&line, a->streamed ? '\n' : ',');
	a->bytes += line.len;
	if (a->streamed) {
		buf_add_slice(out, buf_slice(&line));
		return true;
	}
	a->lines = arena_grow(a->c->mem, a->lines, a->n, &a->cap, sizeof(*a->lines));
	a->lines[a->n++] = arena_copy(a->c->mem, buf_slice(&line));
	return a->bytes <= BUFFERED_MAX;
}

static bool put_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err)
{
	return ic_put_pin(((struct adding *)ctx)->c, call, ask, result, err);
}

/* Empty if the pin is not placed before `until_us` (mono).  It is stored, so no failure here fails the reply. */
static struct slice_list await_allocations(struct call *c, const struct owner_pin *row,
					   int64_t until_us)
{
	struct ic_pin pin;

	for (int64_t pause_us = POLL_US;; pause_us *= 2) {
		if (!ic_pin_read(c, row->cid, row, c->mem, &pin, &(struct err){ 0 }) || !pin.row)
			return (struct slice_list){ 0 };
		if (pin.copies->n_copies > 0 ||
		    clock_mono_us(c->api->options.clock) + pause_us > until_us)
			return pin.allocations;
		usleep((useconds_t)pause_us);
	}
}

static void done(void *ctx, const struct upload_root *roots, size_t n, struct buf *out)
{
	struct adding *a = ctx;
	const int64_t until_us = clock_mono_us(a->c->api->options.clock) + PLACEMENT_US;

	buf_add_str(out, a->streamed ? "" : "[");
	for (size_t i = 0; i < a->n; i++)
		buf_add_slice(out, a->lines[i]);
	for (size_t i = 0; i < n; i++) {
		write_entry(&roots[i].entry, await_allocations(a->c, roots[i].pin, until_us), out);
		buf_add_str(out, a->streamed ? "\n" : i + 1 < n ? "," : "]\n");
	}
}

static void started(void *ctx)
{
	const struct adding *a = ctx;

	if (!a->streamed)
		return;
	http_response_header(a->c->res, "X-Chunked-Output", SLICE_LIT("1"));
	http_response_header(a->c->res, "Trailer", SLICE_LIT("X-Stream-Error"));
}

/* Before the first output, an error is a status.  After it, it is a trailer. */
static void failed(void *ctx, enum api_error error, const char *detail, struct buf *out)
{
	struct adding *a = ctx;
	struct http_response *res = a->c->res;

	if (a->streamed && a->bytes > 0) {
		http_response_trailer(res, "X-Stream-Error",
				      slice_str(*detail ? detail : api_error_code(error)));
		return;
	}
	res->status = api_error_status(error);
	api_error_body(API_SHAPE_IPFS_CLUSTER, error, res->status, detail, out);
}

bool ic_add(struct call *c, struct err *err)
{
	static const char *const unsupported[] = { "shard", "nocopy", "no-pin" };
	struct adding *a = arena_new_of(c->mem, struct adding);
	struct upload_options options = { .verbatim = true,
					  .partial = true,
					  .reuses_pin = true,
					  .profile = IMPORT_PROFILE_V0_2015 };
	struct slice layout;
	struct ic_query q;
	bool known;

	if (!ic_query_read(c, &q, err) || !ic_pin_options(c, &q, &options.ask, err))
		return false;
	options.ask.direct = false;
	for (size_t i = 0; i < ARRAY_LEN(unsupported); i++) {
		if (ic_query_is_true(&q, unsupported[i]))
			return err_set(err, ERR_INVALID, "Pinfold does not support %s=true",
				       unsupported[i]);
	}
	for (size_t i = 0; i < q.all.n; i++) {
		if (!upload_option(&options, q.all.at[i].key, q.all.at[i].value, c->mem, &known,
				   err))
			return false;
	}
	layout = ic_query_get(&q, "layout");
	if (slice_eq_str(layout, "trickle")) {
		if (!upload_option(&options, layout, SLICE_LIT("true"), c->mem, &known, err))
			return false;
	} else if (layout.len > 0 && !slice_eq_str(layout, "balanced")) {
		return err_set(err, ERR_INVALID, "layout must be balanced or trickle");
	}
	*a = (struct adding){ .c = c,
			      .streamed = ic_query_get(&q, "stream-channels").len == 0 ||
					  ic_query_is_true(&q, "stream-channels") };
	return upload_stream(c, &options,
			     (struct upload_face){ a, entry, put_pin, done, failed, started }, err);
}

#include "lib/handle.h"

#define CHANGES_PAGE 1000

struct sink {
	struct pinfold_call *call;
	pinfold_bytes_fn *fn;
	void *ctx;
	bool ok;
};

enum pinfold_result pinfold_get_version(struct pinfold_call *call, struct pinfold_state *s,
					const void *cid, size_t cid_len, pinfold_bytes_fn *fn,
					void *ctx, uint64_t *version)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice key = { cid, cid_len }, pin;
	struct cid decoded;

	if (!leases_allow_read(s, call) || !cid_decode(key, &decoded, &call->err) ||
	    !state_get_version(s->store, s->owner, key, mem, &pin, version, &call->err))
		return call_result(call, false);
	if (pin.ptr)
		return call_result(call, !fn || call_accepts(call, fn(ctx, pin.ptr, pin.len)));
	err_set(&call->err, ERR_INVALID, "pin is not part of the pinset");
	return PINFOLD_NOT_FOUND;
}

enum pinfold_result pinfold_get(struct pinfold_call *call, struct pinfold_state *s, const void *cid,
				size_t cid_len, pinfold_bytes_fn *fn, void *ctx)
{
	uint64_t version;

	return pinfold_get_version(call, s, cid, cid_len, fn, ctx, &version);
}

enum pinfold_result pinfold_count(struct pinfold_call *call, struct pinfold_state *s, uint64_t *out)
{
	struct owner_usage usage;

	if (!leases_allow_read(s, call) || !store_usage(s->store, s->owner, &usage, &call->err))
		return call_result(call, false);
	*out = 0;
	for (size_t i = 0; i < ARRAY_LEN(usage.pins); i++)
		*out += usage.pins[i];
	return PINFOLD_OK;
}

enum pinfold_result pinfold_has(struct pinfold_call *call, struct pinfold_state *s, const void *cid,
				size_t cid_len)
{
	return pinfold_get(call, s, cid, cid_len, NULL, NULL);
}

static bool emit(void *ctx, struct slice bytes, struct err *err UNUSED)
{
	struct sink *sink = ctx;

	sink->ok = call_accepts(sink->call, sink->fn(sink->ctx, bytes.ptr, bytes.len));
	return sink->ok;
}

static bool emit_pin(void *ctx, const struct request *request)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return emit(ctx, cluster_pin_bytes(request, mem), NULL);
}

enum pinfold_result pinfold_list(struct pinfold_call *call, struct pinfold_state *s,
				 pinfold_bytes_fn *fn, void *ctx)
{
	struct sink sink = { call, fn, ctx, true };
	bool ok = leases_allow_read(s, call) &&
		  state_list(s->store, s->owner, emit_pin, &sink, &call->err);

	return call_result(call, ok && sink.ok);
}

enum pinfold_result pinfold_marshal(struct pinfold_call *call, struct pinfold_state *s,
				    pinfold_bytes_fn *fn, void *ctx)
{
	struct sink sink = { call, fn, ctx, true };

	return call_result(call,
			   leases_allow_read(s, call) &&
				   state_marshal(s->store, s->owner, emit, &sink, &call->err));
}

/* The first half of a record's id identifies the write; see announcement() in write.c. */
static uint64_t write_id(const struct event_row *row)
{
	uint64_t id;

	memcpy(&id, row->id.bytes, sizeof(id));
	return id ? id : 1;
}

static bool shard_changes(struct pinfold_call *call, struct pinfold_state *s,
			  struct event_query query, pinfold_change_id_fn *fn, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct event_row **rows;
	struct event_row last;
	size_t n;

	do {
		arena_reset(mem);
		if (!call_continues(call) ||
		    !store_events(s->store, &query, mem, &rows, &n, &call->err))
			return false;
		for (size_t i = 0; i < n; i++) {
			const struct event_row *row = rows[i];

			if (slice_eq(row->subject, s->owner) &&
			    !call_accepts(call, fn(ctx, row->body.ptr, row->body.len, row->at,
						   row->amount < 0, write_id(row))))
				return false;
			last = (struct event_row){ .stream = query.stream,
						   .shard = row->shard,
						   .hour = row->hour,
						   .at = row->at,
						   .id = row->id };
		}
		query.after = &last;
	} while (n == query.limit);
	return true;
}

enum pinfold_result pinfold_changes_with_ids(struct pinfold_call *call, struct pinfold_state *s,
					     int64_t from_us, int64_t until_us,
					     pinfold_change_id_fn *fn, void *ctx)
{
	int64_t oldest = clock_wall_us(&s->clock) - PINFOLD_CHANGES_DAYS * US_PER_DAY;
	struct event_query query = { .stream = CHANGES_STREAM,
				     .from_us = from_us > oldest ? from_us : oldest,
				     .until_us = until_us,
				     .limit = CHANGES_PAGE };
	bool ok = true;

	for (; ok && query.shard < CHANGES_SHARDS; query.shard++)
		ok = shard_changes(call, s, query, fn, ctx);
	return call_result(call, ok);
}

struct change_sink {
	pinfold_change_fn *fn;
	void *ctx;
};

static int drop_id(void *ctx, const void *cid, size_t len, int64_t at_us, int removal,
		   uint64_t id UNUSED)
{
	const struct change_sink *sink = ctx;

	return sink->fn(sink->ctx, cid, len, at_us, removal);
}

enum pinfold_result pinfold_changes(struct pinfold_call *call, struct pinfold_state *s,
				    int64_t from_us, int64_t until_us, pinfold_change_fn *fn,
				    void *ctx)
{
	struct change_sink sink = { .fn = fn, .ctx = ctx };

	return pinfold_changes_with_ids(call, s, from_us, until_us, drop_id, &sink);
}

#include "service/follows/schedule.h"

#include "auth/bytes.h"

#define BUCKETS 16

static struct doc_name bucket_name(unsigned bucket, struct slice key, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_FOLLOW_SCHEDULE,
				  slice_str(arena_printf(mem, "%u", bucket)), key };
}

static struct doc_name entry_name(struct follow_ref ref, struct arena *mem)
{
	const struct slice key = slice_str(
		arena_printf(mem, "%.*s %.*s", SLICE_FMT(ref.owner), SLICE_FMT(ref.name)));

	return bucket_name(digest_of(key).bytes[0] % BUCKETS, key, mem);
}

struct change {
	enum { ANNOUNCE, WAKE, TAKE_LEASE, FINISH, REMOVE } what;
	struct arena *mem;
	int64_t now_us, lease_us;
	const struct follow_schedule *leased;
	struct follow_schedule result;
	bool written;
};

static enum doc_step decide(const struct change *c, bool exists, struct follow_schedule *s)
{
	switch (c->what) {
	case ANNOUNCE:
		s->due_at = c->now_us + PINS_WAKE_US;
		return exists ? DOC_KEEP : DOC_PUT;
	case WAKE:
		*s = (struct follow_schedule){ .turn = s->turn + 1,
					       .resolved_at = s->resolved_at,
					       .error = "",
					       .detail = "",
					       .listed = s->listed,
					       .notified = "" };
		return DOC_PUT;
	case TAKE_LEASE:
		if (!exists || !follow_is_due(s, c->now_us))
			return DOC_KEEP;
		s->due_at = c->now_us + c->lease_us;
		s->turn++;
		return DOC_PUT;
	case FINISH:
	case REMOVE:
		break;
	}
	if (!exists)
		return DOC_KEEP;
	if (s->turn == c->leased->turn && c->what == REMOVE)
		return DOC_DELETE;
	if (s->turn == c->leased->turn)
		*s = *c->leased;
	s->listed = c->leased->listed;
	return DOC_PUT;
}

static enum doc_step edit_entry(void *ctx, struct doc_edit *edit)
{
	struct change *c = ctx;
	enum doc_step step;

	c->result = follow_schedule_decode(edit->body, c->mem);
	step = decide(c, edit->exists, &c->result);
	c->result.written_at = c->now_us;
	follow_schedule_encode(&c->result, edit->body);
	c->written = step == DOC_PUT;
	return step;
}

static bool change_entry(const struct documents *docs, struct follow_ref ref, struct change *c,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct change own = *c;

	own.mem = c->mem ? c->mem : mem;
	own.now_us = clock_wall_us(docs->clock);
	if (!documents_edit(docs, entry_name(ref, mem), edit_entry, &own, err))
		return false;
	if (c->mem)
		*c = own;
	return true;
}

bool schedule_announce(const struct documents *docs, struct follow_ref ref, struct err *err)
{
	return change_entry(docs, ref, &(struct change){ ANNOUNCE }, err);
}

bool schedule_wake(const struct documents *docs, struct follow_ref ref, struct err *err)
{
	return change_entry(docs, ref, &(struct change){ WAKE }, err);
}

bool schedule_get(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		  struct follow_schedule *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, entry_name(ref, mem), &body, err))
		return false;
	*out = follow_schedule_decode(body, mem);
	return true;
}

bool schedule_take(const struct documents *docs, struct follow_ref ref, int64_t lease_us,
		   struct arena *mem, struct follow_schedule *out, bool *taken, struct err *err)
{
	struct change c = { TAKE_LEASE, mem, .lease_us = lease_us };

	if (!change_entry(docs, ref, &c, err))
		return false;
	*out = c.result;
	*taken = c.written;
	return true;
}

bool schedule_finish(const struct documents *docs, struct follow_ref ref,
		     const struct follow_schedule *leased, bool remove, struct err *err)
{
	return change_entry(docs, ref,
			    &(struct change){ remove ? REMOVE : FINISH, .leased = leased }, err);
}

struct scan {
	schedule_fn *fn;
	void *ctx;
};

static bool scan_entry(void *ctx, struct doc_name entry, const json_t *body, bool *go_on UNUSED,
		       struct err *err UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct follow_schedule s = follow_schedule_decode(body, mem);
	const struct scan *scan = ctx;
	struct slice name = entry.key;
	const struct slice owner = slice_cut(&name, ' ');

	if (owner_valid(owner) && name.len > 0)
		scan->fn(scan->ctx, (struct follow_ref){ .owner = owner, .name = name }, &s);
	return true;
}

bool schedule_scan(const struct documents *docs, schedule_fn *fn, void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct doc_name buckets[BUCKETS];
	bool ok = true;
	uint64_t used;

	for (unsigned bucket = 0; bucket < BUCKETS; bucket++)
		buckets[bucket] = bucket_name(bucket, SLICE_LIT(""), mem);
	used = documents_used_scopes(docs, buckets, BUCKETS);
	for (unsigned bucket = 0; bucket < BUCKETS; bucket++) {
		if (!(used >> bucket & 1) ||
		    documents_walk(docs, buckets[bucket], scan_entry,
				   &(struct scan){ .fn = fn, .ctx = ctx }, err))
			continue;
		ok = false;
		if (err->code != ERR_CORRUPT) /* the store is down */
			break;
	}
	return ok;
}

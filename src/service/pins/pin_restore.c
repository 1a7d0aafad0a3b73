#include "service/pins/pin_restore.h"

#include "service/lost_found.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"
#include "store/event_log.h"

struct restoring {
	struct store *store;
	struct slice owner;
	struct restore_expiry expiry;
	int64_t now_us;
	struct peer_row *peers;
	size_t n_peers;
	struct arena *mem;
};

static void settle(struct restore_result *out, enum pins_outcome outcome, const char *why)
{
	out->result = (struct pins_result){ .outcome = outcome, .why = why };
}

static void settle_as_there(struct restore_result *out, struct ulid id)
{
	settle(out, PINS_DONE, "");
	out->result.request_id = id;
	out->already = true;
}

/* Whether `live` lasts at least as long as the restored pin would. */
static bool lasts_as_long(const struct restoring *s, const struct owner_pin *live,
			  const struct removal *r)
{
	const int64_t expires_at = s->expiry.given ? s->expiry.expires_at : r->pin.expires_at;

	if (live->expires_at == 0)
		return true;
	if (s->expiry.ttl_us > 0)
		return live->expires_at - s->now_us >= s->expiry.ttl_us;
	return expires_at != 0 && live->expires_at >= expires_at;
}

/* The reserved keys of the metadata are left out, as they are in a pin that was restored. */
static bool stands_in(const struct restoring *s, const struct owner_pin *live,
		      const struct removal *r, const struct pin_ask *ask)
{
	const unsigned compared = SETTINGS_ALL & ~(unsigned)(SETTING_EXPIRY | SETTING_ORIGINS);

	if (ulid_cmp(&live->request_id, &r->pin.request_id) == 0) /* a renewal beat its expiry */
		return true;
	if (live->mode != r->pin.mode || !lasts_as_long(s, live, r))
		return false;
	return !(pin_settings_diff(&live->settings, &r->pin.settings) & compared) ||
	       !(pin_settings_diff(&live->settings, &ask->settings) & compared);
}

static bool find_equal(const struct restoring *s, const struct removal *r,
		       const struct pin_ask *ask, struct restore_result *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pin_filter filter = { .cids = &r->pin.cid, .n_cids = 1 };
	struct pin_page page;

	if (!store_list(s->store, s->owner, &filter, (struct slice){ 0 }, REQUESTS_PER_CID, mem,
			&page, err))
		return false;
	for (size_t i = 0; i < page.n && !out->already; i++)
		if (stands_in(s, &page.rows[i], r, ask))
			settle_as_there(out, page.rows[i].request_id);
	return true;
}

static struct slice_list holders_of(const struct restoring *s, const struct removal *r)
{
	struct slice_list ids = { .at = arena_new_array(s->mem, struct slice, s->n_peers) };

	for (const struct peer_row *peer = s->peers; peer && peer < s->peers + s->n_peers; peer++) {
		bool held = false;

		for (size_t i = 0; i < r->n_peers; i++)
			held |= r->peers[i] == peer->peer_no;
		if (held && peer->wish != PEER_FORGOTTEN)
			ids.at[ids.n++] = peer->peer_id;
	}
	return ids;
}

/* The idempotency key covers concurrent calls, and a crash before the record is marked.  Kept content
 * that was removed has a second record with the same id. */
static struct slice key_of(const struct removal *r, struct arena *mem)
{
	const bool was_kept = r->cause != REMOVAL_REPLACED && !ulid_is_zero(&r->replaced_by);
	char id[ULID_TEXT_MAX];

	ulid_text(&r->pin.request_id, id);
	return slice_str(arena_printf(mem, "%s%s", id, was_kept ? "-kept" : ""));
}

static bool ask_for(const struct restoring *s, const struct removal *r, struct pin_ask *out,
		    struct err *err)
{
	struct pin_settings settings = r->pin.settings;
	unsigned inherited;

	if (owner_is_lost_found(s->owner)) /* or the same release would end the entry again */
		settings.tags = lost_found_unlisted(settings.tags, s->mem);
	*out = (struct pin_ask){ .key = key_of(r, s->mem),
				 .cid = r->pin.cid,
				 .cid_base = (char)r->pin.cid_base,
				 .direct = r->pin.mode == PIN_DIRECT,
				 .allocations = holders_of(s, r),
				 .read_first = true,
				 .known_size = r->pin.size,
				 .has_gateway_history = true,
				 .given = s->expiry.given ? SETTING_EXPIRY : 0,
				 .ttl_us = s->expiry.ttl_us };
	out->expires_at = s->expiry.expires_at;
	return pin_ask_inherit(out, &settings, SETTINGS_ALL, s->mem, &inherited, err);
}

static bool settle_as_restored(const struct restoring *s, struct ulid id,
			       struct restore_result *out, struct err *err)
{
	const struct owner_pin *row;
	char text[ULID_TEXT_MAX];

	if (!store_find(s->store, s->owner, id, s->mem, &row, err))
		return false;
	ulid_text(&id, text);
	if (row)
		settle_as_there(out, id);
	else
		settle(out, PINS_INVALID,
		       arena_printf(s->mem,
				    "it was restored as %s, which has ended too; restore that pin",
				    text));
	return true;
}

/* *go: `ask` is to be created.  Otherwise `out` has the result. */
static bool prepare(const struct restoring *s, const struct removal *r, struct pin_ask *ask,
		    struct restore_result *out, bool *go, struct err *err)
{
	struct err why;

	*go = false;
	if (!ulid_is_zero(&r->restored_as))
		return settle_as_restored(s, r->restored_as, out, err);
	if (!ask_for(s, r, ask, &why)) {
		settle(out, PINS_INVALID, arena_printf(s->mem, "%s", why.text));
		return true;
	}
	if (!find_equal(s, r, ask, out, err))
		return false;
	if (out->already)
		return true;
	*go = s->expiry.given || r->pin.expires_at == 0 || r->pin.expires_at > s->now_us;
	if (!*go)
		settle(out, PINS_INVALID,
		       "its expiry has passed; give it a new one with ttl or expires");
	return true;
}

static bool mark_restored(const struct restoring *s, struct removal *const *records,
			  const struct pins_result *made, size_t n, struct err *err)
{
	struct event_row *rows = arena_new_array(s->mem, struct event_row, n);
	size_t n_rows = 0;

	for (size_t i = 0; i < n; i++) {
		if (made[i].outcome != PINS_DONE)
			continue;
		records[i]->restored_as = made[i].request_id;
		rows[n_rows++] = removal_encode(records[i], s->mem);
	}
	if (store_append(s->store, rows, n_rows, err))
		return true;
	err->code = ERR_TIMEOUT; /* the pins were created */
	return false;
}

bool pins_restore(struct pins *pins, const struct pins_call *call, const struct removal_ref *refs,
		  size_t n, struct restore_expiry expiry, int64_t since_us, struct arena *mem,
		  struct restore_result *results, uint64_t *mark, struct err *err)
{
	const struct pins_options *o = pins_options_of(pins);
	struct restoring s = { .store = o->store,
			       .owner = call->owner,
			       .expiry = expiry,
			       .now_us = clock_wall_us(o->clock),
			       .mem = mem };
	struct removal **records = arena_new_array(mem, struct removal *, n);
	struct pins_result *made = arena_new_array(mem, struct pins_result, n);
	struct pin_ask *asks = arena_new_array(mem, struct pin_ask, n);
	size_t *from = arena_new_array(mem, size_t, n), m = 0;
	struct pins_call undo = *call;

	undo.restores = true;
	if (!store_peers(s.store, mem, &s.peers, &s.n_peers, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		bool go = false;

		results[i] = (struct restore_result){ 0 };
		if (!removals_find(s.store, s.owner, refs[i], mem, &records[m], err))
			return false;
		if (!records[m] || refs[i].at_us < since_us)
			settle(&results[i], PINS_NOT_FOUND, "there is no such removed pin");
		else if (!prepare(&s, records[m], &asks[m], &results[i], &go, err))
			return false;
		if (go && !gateway_gaps_apply_new(pins, &records[m]->pin, &asks[m], mem, err))
			return false;
		from[m] = i;
		m += go;
	}
	if (m > 0 && (!pins_create(pins, &undo, asks, m, mem, made, mark, err) ||
		      !mark_restored(&s, records, made, m, err)))
		return false;
	for (size_t k = 0; k < m; k++)
		results[from[k]] =
			(struct restore_result){ .result = made[k], .already = made[k].replayed };
	*mark = store_mark(s.store);
	return true;
}

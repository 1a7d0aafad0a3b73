/*
 * /v1/drift/held-back, /v1/drift/release and /v1/resume: removals that a restore or the mass-unpin guard
 * holds back.  In restore mode the list begins with the entries of lost+found.
 */
#include <inttypes.h>

#include "role/api/pin_json.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_recovery.h"
#include "service/lost_found.h"
#include "service/redundancy.h"

#define IN_ENTRIES "e." /* starts a cursor among the entries; any other is a CID */
#define AT_COPIES  "c." /* the cursor after the last entry */

static const char no_planner[] = "No planner runs in this process.";

/* The copies that are held back or desired. */
static bool count_replicas(struct call *c, const struct held_back_cid *held, uint64_t *out,
			   struct err *err)
{
	struct cid_view view;

	*out = held->n_peers;
	if (!store_copies(c->api->options.store, held->cid, c->mem, &view, err))
		return store_unreadable(err);
	for (size_t i = 0; i < view.n_copies; i++) {
		bool counted = false;

		for (size_t k = 0; k < held->n_peers; k++)
			counted |= held->peers[k] == view.copies[i].peer_no;
		*out += view.copies[i].desired && !counted;
	}
	return true;
}

struct listing {
	struct json_writer w;
	struct peer_row *peers;
	size_t n_peers;
	size_t room;       /* CIDs */
	struct slice next; /* empty: this is the last page */
};

static void write_copies(struct listing *l, const struct held_back_cid *held, uint64_t replicas,
			 const struct owner_pin *entry)
{
	struct json_writer *w = &l->w;
	char id[ULID_TEXT_MAX];

	for (size_t k = 0; k < held->n_peers; k++) {
		const struct peer_row *peer = node_list_find(
			(struct node_list){ .rows = l->peers, .n = l->n_peers }, held->peers[k]);

		json_begin_object(w);
		json_key_cid(w, held->cid, 0);
		json_key_u64(w, "replicas", replicas);
		if (peer)
			json_key_peer(w, peer);
		else
			json_key_u64(w, "peer_number", held->peers[k]);
		if (entry) {
			ulid_text(&entry->request_id, id);
			json_key_cstr(w, "entry", id);
			json_key_cstr(w, "mode",
				      entry->mode == PIN_DIRECT ? "direct" : "recursive");
		}
		json_end_object(w);
	}
}

static bool list_entries(struct call *c, struct listing *l, uint64_t epoch, struct slice cursor,
			 struct err *err)
{
	struct found_page page;

	if (!lost_found_list(c->api->options.store, epoch, cursor, l->room, c->mem, &page, err))
		return false;
	for (const struct found_entry *e = page.at; e < page.at + page.n; e++) {
		const struct held_back_cid held = { .cid = e->pin->cid,
						    .peers = e->peers,
						    .n_peers = e->n_peers };

		write_copies(l, &held, e->n_peers, e->pin);
	}
	l->room -= page.n;
	if (page.next.len > 0)
		l->next = slice_str(arena_printf(c->mem, IN_ENTRIES "%.*s", SLICE_FMT(page.next)));
	else if (l->room == 0)
		l->next = SLICE_LIT(AT_COPIES);
	return true;
}

static bool list_copies(struct call *c, struct listing *l, struct cid after, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	const struct held_back_page page =
		o->list_held_back(o->ctx, cid_slice(&after), l->room, c->mem);
	char text[CID_TEXT_MAX];

	for (size_t i = 0; i < page.n; i++) {
		uint64_t replicas;

		if (!count_replicas(c, &page.at[i], &replicas, err))
			return false;
		write_copies(l, &page.at[i], replicas, NULL);
	}
	if (!page.more)
		return true;
	if (!cid_decode(page.at[page.n - 1].cid, &after, err))
		return false;
	l->next = arena_copy(c->mem, SLICE_OF(text, cid_text(&after, 0, text)));
	return true;
}

struct position {
	bool in_entries;
	struct slice entries; /* the cursor among them */
	struct cid after;
};

static bool read_position(struct slice cursor, struct position *out)
{
	const size_t prefix = strlen(IN_ENTRIES);
	struct err why;

	*out = (struct position){ .in_entries = cursor.len == 0 };
	if (cursor.len == 0 || slice_eq_str(cursor, AT_COPIES))
		return true;
	if (!slice_starts_with(cursor, IN_ENTRIES))
		return cid_parse(cursor, &out->after, NULL, &why);
	out->in_entries = true;
	out->entries = SLICE_OF(cursor.ptr + prefix, cursor.len - prefix);
	return true;
}

bool v1_list_held_back(struct call *c, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct listing l = { .w = reply_writer(c) };
	struct position at;
	size_t outstanding;
	struct holds holds;
	struct query q;

	if (!page_read(c, &q))
		return true;
	if (!read_position(q.cursor, &at))
		return reply_error(c, API_INVALID,
				   "The cursor is not valid. Use \"next\" from the previous page.");
	if (!o->list_held_back)
		return reply_error(c, API_UNAVAILABLE, no_planner);
	/* In this order, a node that counts as checked has its strays in the page. */
	if (!v1_read_holds(c, &holds, err) ||
	    !store_peers(c->api->options.store, c->mem, &l.peers, &l.n_peers, err))
		return false;
	l.room = (size_t)q.limit;
	json_begin_object(&l.w);
	json_key(&l.w, "copies");
	json_begin_array(&l.w);
	if (holds.restored_at > 0 && at.in_entries &&
	    !list_entries(c, &l, holds.epoch, at.entries, err))
		return false;
	if (l.next.len == 0 && !list_copies(c, &l, at.after, err))
		return false;
	json_end_array(&l.w);
	outstanding = v1_write_outstanding(&l.w, &holds, l.peers, l.n_peers);
	json_key_bool(&l.w, "complete", outstanding == 0 && o->held_back_complete(o->ctx));
	json_key_str_if(&l.w, "next", l.next);
	json_end_object(&l.w);
	return reply_json(c, 200);
}

bool v1_write_held_back(struct call *c, struct json_writer *w, const struct holds *holds,
			struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	uint64_t entries;

	if (!lost_found_count(c->api->options.store, &entries, err))
		return false;
	json_key_u64(w, "lost_found", entries);
	if (o->held_back)
		json_key_u64(w, "held_back",
			     o->held_back(o->ctx) + (holds->restored_at > 0 ? entries : 0));
	return true;
}

static bool go_on(struct call *c, enum sweep_order order, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct store *store = c->api->options.store;
	struct json_writer w = reply_writer(c);
	uint64_t copies, entries, listed = 0;
	struct peer_row *peers;
	struct holds holds;
	size_t n_peers;

	if (!o->sweep)
		return reply_error(c, API_UNAVAILABLE, no_planner);
	copies = o->held_back(o->ctx);
	if (!v1_read_holds(c, &holds, err) || !store_peers(store, c->mem, &peers, &n_peers, err))
		return false;
	if (order == SWEEP_RELEASE && holds.restored_at > 0 &&
	    !lost_found_count_listed(store, holds.epoch, &listed, err))
		return false;
	if (!lost_found_count(store, &entries, err) || !o->sweep(o->ctx, order, err))
		return false;
	order_log(c, order == SWEEP_RELEASE ? "release" : "resume", "",
		  arena_printf(c->mem, "%" PRIu64 " held back", copies + listed), "");
	json_begin_object(&w);
	json_key_u64(&w, "released", copies + listed);
	json_key_u64(&w, "entries_removed", listed);
	json_key_u64(&w, "entries_kept", entries > listed ? entries - listed : 0);
	v1_write_outstanding(&w, &holds, peers, n_peers);
	json_key_bool(&w, "complete", o->held_back_complete(o->ctx));
	json_end_object(&w);
	return reply_json(c, 202);
}

bool v1_release_held_back(struct call *c, struct err *err)
{
	return go_on(c, SWEEP_RELEASE, err);
}

bool v1_resume(struct call *c, struct err *err)
{
	return go_on(c, SWEEP_RESUME, err);
}

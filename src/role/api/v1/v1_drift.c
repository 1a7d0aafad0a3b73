/* /v1/drift: what differs from what is desired. */
#include "role/api/pin_json.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_peer_find.h"
#include "role/api/v1/v1_recovery.h"

#define DRIFT_LOOK  100000 /* copies of one peer that are counted */
#define DRIFT_PIECE 1000
#define DRIFT_PEERS 64 /* that are read at once */

struct drift {
	uint64_t missing, surplus;
	bool complete;
	struct buf copies; /* of the JSON array, up to `left` of them */
	int64_t left;
};

static void write_open(struct json_writer *w, const struct peer_row *peer,
		       const struct peer_open *row, struct slice error)
{
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	if (!cid_decode(row->cid, &cid, &ignored))
		return;
	json_begin_object(w);
	json_key_str(w, "cid", SLICE_OF(text, cid_text(&cid, 0, text)));
	json_key_peer(w, peer);
	json_key_cstr(w, "op", v1_drift_op_name(row->desired));
	json_key_u64(w, "attempts", row->attempts);
	json_key_time_if(w, "since", row->since);
	json_key_time_if(w, "next_retry", row->next_at);
	json_key_str_if(w, "error", error);
	json_end_object(w);
}

/* It costs a read, but only for a listed copy that has failed. */
static struct slice error_of(struct call *c, uint32_t peer_no, const struct peer_open *row,
			     struct arena *mem)
{
	struct cid_view view;
	struct err err;

	if (row->attempts == 0)
		return SLICE_LIT("");
	if (!store_view(c->api->options.store, row->cid, mem, &view, &err))
		return SLICE_LIT("its error cannot be read from the store");
	for (size_t i = 0; i < view.n_copies; i++)
		if (view.copies[i].peer_no == peer_no)
			return slice_str(
				arena_printf(mem, "%s", copy_trouble(&view.copies[i]).text));
	return SLICE_LIT("");
}

static bool look_peer(struct call *c, const struct peer_row *peer, struct open_copies first,
		      struct json_writer *list, struct drift *total, struct json_writer *w,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf after = { 0 };
	uint64_t missing = 0, surplus = 0, looked = 0;
	struct peer_open *rows = first.at;
	size_t n = first.n;

	do {
		arena_reset(mem);
		if (!call_wanted(c))
			return err_set(err, ERR_CANCELED, "the client has disconnected");
		if (looked > 0 &&
		    !store_open_copies(c->api->options.store, peer->peer_no, buf_slice(&after),
				       DRIFT_PIECE, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			/* Nobody unpins on a removed node; such a row only waits for planner.forget. */
			if (peer->wish == PEER_FORGOTTEN && !rows[i].desired)
				continue;
			missing += rows[i].desired;
			surplus += !rows[i].desired;
			if (total->left > 0) {
				total->left--;
				write_open(list, peer, &rows[i],
					   error_of(c, peer->peer_no, &rows[i], mem));
			}
		}
		looked += n;
		after.len = 0;
		if (n > 0)
			buf_add_slice(&after, rows[n - 1].cid);
	} while (n == DRIFT_PIECE && looked < DRIFT_LOOK);
	total->complete = total->complete && n < DRIFT_PIECE;
	total->missing += missing;
	total->surplus += surplus;
	json_begin_object(w);
	json_key_peer(w, peer);
	json_key_u64(w, "missing", missing);
	json_key_u64(w, "surplus", surplus);
	v1_write_strays(c, w, peer->peer_no);
	json_end_object(w);
	return true;
}

/* They have no row and no peer: a part of what is missing, beside the list of the others. */
static void look_unplaced(struct call *c, struct drift *total, size_t max, struct json_writer *w)
{
	const struct api_orders *o = &c->api->options.orders;
	struct unplaced_seen seen;
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	if (!o->unplaced)
		return;
	seen = o->unplaced(o->ctx, max, c->mem);
	total->missing += seen.copies;
	total->complete = total->complete && seen.complete;
	json_key_u64(w, "unplaced", seen.copies);
	json_key(w, "without_peer");
	json_begin_array(w);
	for (size_t i = 0; i < seen.n; i++) {
		if (!cid_decode(seen.at[i].cid, &cid, &ignored))
			continue;
		json_begin_object(w);
		json_key_str(w, "cid", SLICE_OF(text, cid_text(&cid, 0, text)));
		json_key_u64(w, "missing", seen.at[i].copies);
		json_end_object(w);
	}
	json_end_array(w);
}

static bool look_all(struct call *c, struct drift *total, struct err *err)
{
	struct json_writer w = reply_writer(c), list = json_writer(&total->copies);
	size_t n, limit = (size_t)total->left;
	struct peer_row *peers;
	struct holds holds;

	if (!store_peers(c->api->options.store, c->mem, &peers, &n, err))
		return false;
	json_begin_array(&list);
	json_begin_object(&w);
	json_key(&w, "peers");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i += DRIFT_PEERS) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const size_t some = n - i < DRIFT_PEERS ? n - i : DRIFT_PEERS;
		struct open_copies firsts[DRIFT_PEERS];

		if (!store_first_open_copies(c->api->options.store, peers + i, some, DRIFT_PIECE,
					     mem, firsts, err))
			return false;
		for (size_t k = 0; k < some; k++)
			if (!look_peer(c, &peers[i + k], firsts[k], &list, total, &w, err))
				return false;
	}
	json_end_array(&w);
	json_end_array(&list);
	look_unplaced(c, total, limit, &w);
	json_key_u64(&w, "missing", total->missing);
	json_key_u64(&w, "surplus", total->surplus);
	if (!v1_read_holds(c, &holds, err) || !v1_write_held_back(c, &w, &holds, err))
		return false;
	json_key_time_if(&w, "restored", holds.restored_at);
	json_key_bool(&w, "complete", total->complete);
	json_key(&w, "copies");
	json_raw(&w, buf_slice(&total->copies));
	json_end_object(&w);
	return true;
}

bool v1_drift(struct call *c, struct err *err)
{
	struct drift total = { .complete = true };
	struct query q;
	bool ok;

	if (!page_read(c, &q))
		return true;
	if (atomic_exchange(&c->api->drifting, true))
		return reply_error(c, API_CONFLICT,
				   "another scan for missing and surplus copies is running; retry "
				   "when it has finished");
	total.left = q.limit;
	ok = look_all(c, &total, err);
	atomic_store(&c->api->drifting, false);
	buf_free(&total.copies);
	return ok && reply_json(c, 200);
}

/* /v1/peers. */
#include <stdio.h>

#include "kubo/address.h"
#include "model/excerpt.h"
#include "model/peer_id.h"
#include "model/version.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_peer_checks.h"
#include "role/api/v1/v1_peer_find.h"
#include "role/api/v1/v1_risks.h"
#include "role/worker/pin_name.h"
#include "service/drains.h"
#include "service/peer_copies.h"

#define COPIES_EXACT 100000 /* of one peer; larger counts are extrapolated */

static const char *const wish_names[] = {
	[PEER_ACTIVE] = "active",
	[PEER_PAUSED] = "paused",
	[PEER_DRAINING] = "draining",
	[PEER_FORGOTTEN] = "forgotten",
};

const char *v1_wish_name(enum peer_wish wish)
{
	return wish_names[wish];
}

static bool is_up(struct call *c, const struct peer_row *row)
{
	return peer_is_up(row, call_liveness(c));
}

void v1_write_strays(struct call *c, struct json_writer *w, uint32_t peer_no)
{
	struct nodes *nodes = c->api->options.nodes;
	struct worker_node node;

	if (!call_sees_node_usage(c) || !nodes_get(nodes, peer_no, &node) || node.compared_at == 0)
		return;
	json_key_u64(w, "foreign_pins", node.foreign);
	json_key_u64(w, "lost_pins", node.lost);
}

static bool is_unreached(const struct worker_node *node)
{
	return node->peer_no == 0 && !node->peer_id[0] && node->url[0] &&
	       (node->state == NODE_UNKNOWN || node->state == NODE_DOWN);
}

/* The one that answered there last; NULL: none is known. */
static const struct peer_row *peer_at(const struct peer_row *rows, size_t n, const char *url)
{
	for (size_t i = 0; i < n; i++)
		if (rows[i].wish != PEER_FORGOTTEN && slice_eq_str(rows[i].url, url))
			return &rows[i];
	return NULL;
}

void v1_write_unreached(struct call *c, struct json_writer *w, const struct peer_row *rows,
			size_t n)
{
	struct nodes *nodes = c->api->options.nodes;
	struct worker_node node;
	bool any = false;

	if (!call_is_operator(c))
		return;
	for (unsigned i = 0; nodes_at(nodes, i, &node); i++) {
		const struct peer_row *peer;

		if (!is_unreached(&node))
			continue;
		peer = peer_at(rows, n, node.url);
		if (peer && node.state == NODE_UNKNOWN) /* its row tells more */
			continue;
		if (!any) {
			json_key(w, "unreached_nodes");
			json_begin_array(w);
		}
		any = true;
		json_begin_object(w);
		json_key_bool(w, "unreached", true);
		json_key_cstr(w, "url", node.url);
		if (peer)
			json_key_str(w, "peer", peer->peer_id);
		json_key_bool(w, "up", false);
		json_key_cstr(w, "down_reason",
			      node.down_reason[0] ? node.down_reason : "no response yet");
		json_end_object(w);
	}
	if (any)
		json_end_array(w);
}

static void write_corrupt_blocks(struct call *c, struct json_writer *w, uint32_t peer_no)
{
	struct worker_node node;

	if (nodes_get(c->api->options.nodes, peer_no, &node) && node.corrupt_blocks > 0)
		json_key_u64(w, "corrupt_blocks", node.corrupt_blocks);
}

static void write_verification(struct call *c, struct json_writer *w, uint32_t peer_no)
{
	struct nodes *nodes = c->api->options.nodes;
	struct worker_node node;
	const struct verification *v = &node.verification;

	if (!nodes_get(nodes, peer_no, &node) || v->state == VERIFY_NONE)
		return;
	json_key(w, "verification");
	json_begin_object(w);
	json_key_cstr(w, "state", verify_state_name(v->state));
	json_key_time_if(w, "started", v->started_at);
	json_key_time_if(w, "finished", v->finished_at);
	json_key_u64(w, "found", v->found);
	json_key_u64(w, "foreign", v->foreign);
	json_key_u64(w, "stray", v->stray);
	json_key_u64(w, "lost", v->lost);
	json_key_u64(w, "repaired", v->repaired);
	if (v->deep) {
		json_key(w, "deep");
		json_begin_object(w);
		json_key_u64(w, "permille", v->permille);
		json_key_u64(w, "bytes", v->scrubbed.bytes);
		json_key_u64(w, "intact", v->scrubbed.intact);
		json_key_u64(w, "damaged", v->scrubbed.damaged);
		json_key_u64(w, "repaired", v->scrubbed.repaired);
		json_key_u64(w, "skipped", v->scrubbed.skipped);
		json_key_u64(w, "still_damaged", node.damaged);
		json_end_object(w);
	}
	json_end_object(w);
}

const char *v1_collection_state_name(unsigned state)
{
	static const char *const names[] = { [COLLECTION_RUNNING] = "running",
					     [COLLECTION_POSTPONED] = "postponed",
					     [COLLECTION_DONE] = "done",
					     [COLLECTION_FAILED] = "failed" };

	return state < ARRAY_LEN(names) ? names[state] : NULL;
}

static void write_collection(struct call *c, struct json_writer *w, uint32_t peer_no)
{
	struct worker_node node;
	enum collection_state state;

	if (!nodes_get(c->api->options.nodes, peer_no, &node))
		return;
	if (node.gc != GC_NONE || node.gc_postponed)
		state = node.gc_postponed ? COLLECTION_POSTPONED : COLLECTION_RUNNING;
	else if (node.gc_at > 0)
		state = node.gc_failed ? COLLECTION_FAILED : COLLECTION_DONE;
	else
		return;
	json_key(w, "collection");
	json_begin_object(w);
	json_key_cstr(w, "state", v1_collection_state_name(state));
	json_key_time_if(w, "finished", node.gc_at);
	json_key_u64(w, "blocks", node.gc_collected);
	json_key_str_if(w, "error", slice_str(node.gc_error));
	json_end_object(w);
}

/* A smaller difference may be the delay of the message. */
static void write_skew(struct call *c, struct json_writer *w, uint32_t peer_no)
{
	struct worker_node node;

	if (nodes_get(c->api->options.nodes, peer_no, &node) &&
	    llabs(node.clock_skew_us) >= 3 * US_PER_S)
		json_key_i64(
			w, "clock_skew_seconds",
			(node.clock_skew_us + (node.clock_skew_us < 0 ? -US_PER_S : US_PER_S) / 2) /
				US_PER_S);
}

static void write_copies(struct json_writer *w, const struct peer_copies *copies)
{
	json_key(w, "copies");
	json_begin_object(w);
	json_key_u64(w, "pinned", copies->pinned);
	json_key_u64(w, "pending", copies->pending);
	json_key_u64(w, "leaving", copies->leaving);
	json_key_bool(w, "estimated", copies->estimated);
	json_end_object(w);
}

/* `copies` may be NULL. */
static void write_peer_members(struct call *c, struct json_writer *w, const struct peer_row *row,
			       const struct peer_copies *copies)
{
	json_key_str(w, "id", row->peer_id);
	json_key_u64(w, "number", row->peer_no);
	json_key_str_if(w, "name", row->name);
	json_key_str_if(w, "zone", row->zone);
	if (row->tags.n > 0)
		json_key_strings(w, "tags", row->tags);
	if (row->max_fetches > 0)
		json_key_u64(w, "max_fetches", row->max_fetches);
	json_key_cstr(w, "wish", wish_names[row->wish]);
	json_key_bool(w, "up", is_up(c, row));
	if (row->addresses.n > 0)
		json_key_strings(w, "addresses", row->addresses);
	/* Where a node's RPC listens is the operators' business, and TLS names it too. */
	if (call_is_operator(c)) {
		json_key_str_if(w, "url", row->url);
		json_key_str_if(w, "down_reason", row->down_reason);
		write_verification(c, w, row->peer_no);
		write_collection(c, w, row->peer_no);
		write_skew(c, w, row->peer_no);
		write_corrupt_blocks(c, w, row->peer_no);
	}
	if (copies)
		write_copies(w, copies);
	json_key_str_if(w, "agent", row->agent);
	if (row->capacity_bytes && call_sees_node_usage(c)) {
		json_key_u64(w, "free_bytes", row->free_bytes);
		json_key_u64(w, "used_bytes", row->used_bytes);
		json_key_u64(w, "capacity_bytes", row->capacity_bytes);
		if (peer_cannot_write(row))
			json_key_bool(w, "cannot_write", true);
		if (nodes_write_fault(c->api->options.nodes, row) == WRITE_DISK_FULL)
			json_key_bool(w, "disk_full", true);
	}
	json_key_time_if(w, "last_seen", row->last_seen);
	json_key_time_if(w, "compared", row->compared_at);
	v1_write_strays(c, w, row->peer_no);
}

/* `findings` may be NULL too. */
static void write_peer(struct call *c, struct json_writer *w, const struct peer_row *row,
		       const struct peer_copies *copies, const struct node_findings *findings)
{
	json_begin_object(w);
	write_peer_members(c, w, row, copies);
	v1_write_checks(w, findings);
	json_end_object(w);
}

void v1_write_down(struct call *c, struct json_writer *w, const struct peer_row *rows, size_t n)
{
	json_key(w, "down_peers");
	json_begin_array(w);
	for (size_t i = 0; i < n; i++)
		if (rows[i].wish != PEER_FORGOTTEN && !is_up(c, &rows[i]))
			write_peer(c, w, &rows[i], NULL, NULL);
	json_end_array(w);
}

static bool reply_peer(struct call *c, const struct peer_row *row, unsigned status)
{
	struct json_writer w = reply_writer(c);

	write_peer(c, &w, row, NULL, NULL);
	return reply_json(c, status);
}

/* Only admins get the counts, which cover all owners. */
static bool read_copies_flag(struct call *c, bool *count)
{
	if (!v1_read_flag(c, "copies", count))
		return false;
	*count = *count && call_is_operator(c);
	return true;
}

static bool write_counted_peer(struct call *c, struct json_writer *w, const struct peer_row *row,
			       bool count, enum peer_copies_scan scan,
			       const struct node_findings *findings, struct err *err)
{
	struct peer_copies copies;

	if (count && !peer_copies_count(c->api->options.store, row->peer_no, COPIES_EXACT, scan,
					&copies, err))
		return false;
	write_peer(c, w, row, count ? &copies : NULL, findings);
	return true;
}

struct peer_page {
	uint32_t after; /* a peer's number */
	size_t limit;
	const char *search;
};

/* Without `limit` the list is whole, as released clients expect. */
static bool read_peer_page(struct call *c, const struct query *q, struct peer_page *out,
			   struct err *err)
{
	const char *cursor = (const char *)arena_copy(c->mem, q->cursor).ptr;
	struct slice search;

	if (q->cursor.len > 9 || strspn(cursor, "0123456789") != q->cursor.len)
		return err_set(err, ERR_INVALID,
			       "The cursor is not valid. Use \"next\" from the previous page.");
	if (!query_one(c->req->query, "search", c->mem, &search, err))
		return false;
	*out = (struct peer_page){ (uint32_t)strtoul(cursor, NULL, 10),
				   q->limited ? (size_t)q->limit : SIZE_MAX,
				   (const char *)arena_copy(c->mem, search).ptr };
	return true;
}

static bool is_listed(struct call *c, const struct peer_row *row, const struct peer_page *page)
{
	const struct slice texts[] = { row->peer_id, row->name, row->zone };

	if (row->wish == PEER_FORGOTTEN || row->peer_no <= page->after)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (strcasestr((const char *)arena_copy(c->mem, texts[i]).ptr, page->search))
			return true;
	return false;
}

bool v1_list_peers(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const struct documents docs = { .store = c->api->options.store,
					.clock = c->api->options.clock };
	size_t n, n_findings = 0, listed = 0, i;
	struct node_findings *findings = NULL;
	struct peer_page page;
	struct peer_row *rows;
	struct query q;
	bool count, checks;

	if (!read_copies_flag(c, &count) || !v1_read_flag(c, "checks", &checks) ||
	    !page_read(c, &q))
		return true;
	if (checks && call_is_operator(c) &&
	    !node_findings_list(&docs, c->mem, &findings, &n_findings, err))
		return false;
	if (!read_peer_page(c, &q, &page, err) ||
	    !store_peers(c->api->options.store, c->mem, &rows, &n, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "peers");
	json_begin_array(&w);
	for (i = 0; i < n; i++) {
		if (!is_listed(c, &rows[i], &page))
			continue;
		if (listed++ == page.limit)
			break;
		if (!write_counted_peer(c, &w, &rows[i], count, PEER_COPIES_SAMPLE,
					node_findings_of(findings, n_findings, rows[i].peer_no),
					err))
			return false;
		page.after = rows[i].peer_no;
	}
	json_end_array(&w);
	if (i < n)
		json_key_u64_text(&w, "next", page.after);
	v1_write_unreached(c, &w, rows, n);
	v1_write_ignored(c, &w);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool same_id(const struct peer_id *wanted, struct slice peer_id)
{
	struct peer_id peer;
	struct err ignored;

	return peer_id_parse(peer_id, &peer, &ignored) &&
	       slice_eq(peer_id_slice(&peer), peer_id_slice(wanted));
}

/* What a word may mean, the surest first. */
enum meaning { BY_ID, BY_NUMBER, BY_NAME, BY_URL };

static bool is_meant(const struct peer_row *row, struct slice word, enum meaning meaning)
{
	struct peer_id wanted;
	struct err ignored;
	char number[12];

	switch (meaning) {
	case BY_ID:
		return peer_id_parse(word, &wanted, &ignored) && same_id(&wanted, row->peer_id);
	case BY_NUMBER:
		snprintf(number, sizeof(number), "%u", row->peer_no);
		return slice_eq_str(word, number);
	case BY_NAME:
		return word.len > 0 && slice_eq(row->name, word);
	case BY_URL:
		return word.len > 0 && slice_eq(row->url, word);
	}
	return false;
}

/* How many there are; *out is the first of them.  Who was sent away is none, unless `gone`. */
static size_t count_meant(struct peer_row *rows, size_t n, struct slice word, enum meaning meaning,
			  bool gone, struct peer_row **out)
{
	size_t found = 0;

	for (size_t i = n; i-- > 0;) {
		if ((rows[i].wish == PEER_FORGOTTEN) != gone || !is_meant(&rows[i], word, meaning))
			continue;
		*out = &rows[i];
		found++;
	}
	return found;
}

/* *found: how many are meant; *out is one of them. */
static bool look_for(struct call *c, struct slice word, bool gone, struct peer_row **out,
		     size_t *found, struct err *err)
{
	/* Where a node listens is for operators alone to know. */
	int last = call_is_operator(c) ? BY_URL : BY_NAME;
	struct peer_row *rows;
	size_t n;

	*out = NULL;
	*found = 0;
	if (!store_peers(c->api->options.store, c->mem, &rows, &n, err))
		return false;
	for (int m = BY_ID; m <= last && *found == 0; m++)
		*found = count_meant(rows, n, word, (enum meaning)m, false, out);
	for (int m = BY_ID; gone && m <= last && *found == 0; m++)
		*found = count_meant(rows, n, word, (enum meaning)m, true, out);
	return true;
}

static const char *many_of(struct call *c, struct slice word, const struct peer_row *first,
			   size_t found)
{
	return arena_printf(c->mem, "%zu nodes match \"%s\", including %.*s; use a peer id instead",
			    found, excerpt(word).text, SLICE_FMT(first->peer_id));
}

static bool find(struct call *c, bool gone, struct peer_row **out, struct err *err)
{
	struct slice word = c->params[0];
	struct peer_row *first;
	size_t found;

	*out = NULL;
	if (!look_for(c, word, gone, &first, &found, err))
		return false;
	if (found == 0)
		return reply_missing(c, "node");
	if (found > 1)
		return reply_error(c, API_CONFLICT, many_of(c, word, first, found));
	*out = first;
	return true;
}

bool v1_peer_named(struct call *c, struct slice word, struct peer_row **out, struct err *why,
		   struct err *err)
{
	struct peer_row *first;
	size_t found;

	*out = NULL;
	if (!look_for(c, word, false, &first, &found, err))
		return false;
	if (found == 0)
		err_set(why, ERR_INVALID, "node \"%s\" not found; GET /v1/peers lists the nodes",
			excerpt(word).text);
	else if (found > 1)
		err_set(why, ERR_INVALID, "%s", many_of(c, word, first, found));
	else
		*out = first;
	return true;
}

bool v1_peer_find(struct call *c, struct peer_row **out, struct err *err)
{
	return find(c, false, out, err);
}

bool v1_peer_find_any(struct call *c, struct peer_row **out, struct err *err)
{
	return find(c, true, out, err);
}

bool v1_get_peer(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct peer_row *row;
	bool count;

	if (!read_copies_flag(c, &count))
		return true;
	if (!v1_peer_find(c, &row, err))
		return false;
	/* `peer drain --wait` takes a total of 0 to mean that the node is empty. */
	return !row || (write_counted_peer(c, &w, row, count, PEER_COPIES_FIND_ANY, NULL, err) &&
			reply_json(c, 200));
}

/* False after a reply.  *id is empty without the parameter. */
static bool read_acknowledged(struct call *c, struct slice *id)
{
	struct err why;

	if (!query_one(c->req->query, "acknowledge", c->mem, id, &why))
		return reply_error(c, API_INVALID, why.text), false;
	if (!id->ptr ||
	    (id->len == STORE_ID_LEN &&
	     pin_name_store(arena_printf(c->mem, "pinfold/%.*s", SLICE_FMT(*id))).len > 0))
		return true;
	return reply_error(c, API_INVALID, "A store id has 26 lower-case hexadecimal digits."),
	       false;
}

static bool acknowledge_store(struct call *c, struct slice id, struct err *err)
{
	const struct documents docs = { .store = c->api->options.store,
					.clock = c->api->options.clock };
	CLEANUP(json_decref) json_t *empty = json_object();

	if (!documents_put(&docs, other_store_name(id), empty, 0, err))
		return false;
	reply_when_durable(c, store_mark(docs.store));
	return true;
}

bool v1_verify_peer(struct call *c, struct err *err)
{
	struct nodes *nodes = c->api->options.nodes;
	struct verify_order order = { 0 };
	struct peer_row *row;
	struct slice other;

	if (!v1_read_flag(c, "deep", &order.deep) || !read_acknowledged(c, &other))
		return true;
	if (!v1_peer_find(c, &row, err))
		return false;
	if (!row)
		return true;
	if (!nodes)
		return reply_error(c, API_UNAVAILABLE, "This server does not manage Kubo nodes.");
	if (!nodes_verify(nodes, row->peer_no, &order))
		return reply_error(c, API_CONFLICT,
				   "The node is down, or this server has no RPC URL for it.");
	if (other.len > 0 && !acknowledge_store(c, other, err))
		return false;
	order_log(c, "verify", arena_printf(c->mem, "%u", row->peer_no), "",
		  other.len > 0 ? arena_printf(c->mem, "acknowledge=%.*s", SLICE_FMT(other))
		  : order.deep  ? "deep"
				: "");
	return reply_peer(c, row, 202);
}

/* Its worker gives a peer zone and tags when it first meets it, unless an operator did: his
 * word must not come between and leave it without.  Moments later it is there. */
static bool is_introduced(const struct peer_row *row)
{
	return row->wish_version > 0;
}

/* The operator's half of a row, for the log. */
static const char *wish_text(struct call *c, const struct peer_row *row)
{
	const char *tags = "";

	for (size_t i = 0; i < row->tags.n; i++)
		tags = arena_printf(c->mem, "%s%s%.*s", tags, i ? "," : "",
				    SLICE_FMT(row->tags.at[i]));
	return arena_printf(c->mem, "%s max_fetches=%u name=%.*s zone=%.*s tags=%s",
			    wish_names[row->wish], row->max_fetches, SLICE_FMT(row->name),
			    SLICE_FMT(row->zone), tags);
}

/* Stores the operator's half of the row, which was `was` before, unless somebody changed it since
 * it was read: then *done is false, and it must be read and changed again. */
static bool put_wish(struct call *c, struct peer_row *row, const char *was, bool *done,
		     struct err *err)
{
	const struct api_options *o = &c->api->options;
	uint64_t read = row->wish_version;

	row->wish_version = version_next(read, clock_wall_us(o->clock), o->instance);
	if (!store_swap_peer_wish(o->store, row, read, done, err))
		return false;
	if (!*done)
		return true;
	order_log(c, "peer", arena_printf(c->mem, "%u", row->peer_no), was, wish_text(c, row));
	reply_when_durable(c, store_mark(o->store));
	return true;
}

/* After the wish: were it lost in between, to forget the peer once more would do it. */
static bool leave(struct call *c, const struct peer_row *row, struct err *err)
{
	const struct api_options *o = &c->api->options;

	if (o->leave_peer && !o->leave_peer(o->add_peer_ctx, row, c->mem, err))
		return false;
	reply_when_durable(c, store_mark(o->store));
	return true;
}

static bool set_wish(struct call *c, enum peer_wish wish, struct err *err)
{
	struct peer_row *row;
	const char *was;
	bool done = false, allow_fewer = false;

	if (wish == PEER_DRAINING && !v1_read_flag(c, "allow_fewer", &allow_fewer))
		return true;
	while (!done) {
		/* To send away who is gone is done already. */
		if (!find(c, wish == PEER_FORGOTTEN, &row, err))
			return false;
		if (!row)
			return true;
		if (wish != PEER_FORGOTTEN && !is_introduced(row))
			return reply_missing(c, "node");
		if (!drains_allow_fewer(&(struct documents){ c->api->options.store,
							     c->api->options.clock },
					row->peer_no, allow_fewer, err))
			return false;
		if (row->wish == wish) { /* by a call, maybe, that could not be made durable yet */
			reply_when_durable(c, store_mark(c->api->options.store));
			break;
		}
		was = wish_text(c, row);
		row->wish = (uint8_t)wish;
		if (!put_wish(c, row, was, &done, err))
			return false;
	}
	if (wish == PEER_FORGOTTEN && !leave(c, row, err))
		return false;
	if (allow_fewer)
		order_log(c, "peer", arena_printf(c->mem, "%u", row->peer_no), "",
			  "draining allow_fewer");
	return reply_peer(c, row, 200);
}

bool v1_drain_peer(struct call *c, struct err *err)
{
	return set_wish(c, PEER_DRAINING, err);
}

bool v1_pause_peer(struct call *c, struct err *err)
{
	return set_wish(c, PEER_PAUSED, err);
}

bool v1_resume_peer(struct call *c, struct err *err)
{
	return set_wish(c, PEER_ACTIVE, err);
}

bool v1_forget_peer(struct call *c, struct err *err)
{
	return set_wish(c, PEER_FORGOTTEN, err);
}

/* The URL of a node that has not answered since the start, or of one that answers elsewhere too: no
 * peer is known by it.  *done: it was replied to. */
static bool remove_url(struct call *c, bool *done, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct peer_row *row;
	size_t found;
	bool dropped;

	*done = false;
	if (!o->leave_url)
		return true;
	if (!look_for(c, c->params[0], true, &row, &found, err))
		return false;
	if (found > 0)
		return true;
	if (!o->leave_url(o->add_peer_ctx, c->params[0], c->mem, &dropped, err))
		return false;
	*done = dropped;
	if (!dropped)
		return true;
	reply_when_durable(c, store_mark(o->store));
	return reply_empty(c, 204);
}

bool v1_remove_peer(struct call *c, struct err *err)
{
	struct peer_row *row;
	const char *was;
	struct peer_copies copies;
	bool done;

	if (!remove_url(c, &done, err))
		return false;
	if (done)
		return true;
	while (!done) {
		/* Who is gone may have been left half-way. */
		if (!find(c, true, &row, err))
			return false;
		if (!row)
			return true;
		if (row->wish == PEER_FORGOTTEN)
			break;
		if (!peer_copies_count(c->api->options.store, row->peer_no, 0, PEER_COPIES_FIND_ANY,
				       &copies, err))
			return false;
		if (peer_copies_total(&copies) > 0)
			return reply_error(
				c, API_CONFLICT,
				arena_printf(c->mem,
					     "Node %u still has copies. Move them with `pinfold "
					     "node drain %u --wait`, or use `pinfold node rm "
					     "--lost` if the node is gone.",
					     row->peer_no, row->peer_no));
		was = wish_text(c, row);
		row->wish = PEER_FORGOTTEN;
		if (!put_wish(c, row, was, &done, err))
			return false;
	}
	return leave(c, row, err) && reply_empty(c, 204);
}

/* ---- names, zones, tags ------------------------------------------------------------------ */

struct peer_in {
	struct slice id, url, name, zone;
	const json_t *tags;
	int64_t max_fetches;
	bool has_max_fetches; /* null too: as its worker is configured */
};

#define AT(member) .offset = offsetof(struct peer_in, member)

static const struct json_field peer_fields[] = {
	{ "id", JSON_STR, AT(id) },
	{ "url", JSON_STR, AT(url) },
	{ "name", JSON_STR, AT(name) },
	{ "zone", JSON_STR, AT(zone) },
	{ "tags", JSON_LIST, AT(tags) },
	{ "max_fetches", JSON_INT, AT(max_fetches), .nullable = true, .max = WORKER_FETCHES_MAX },
};
#define FIELDS_OF_ADD   0
#define FIELDS_OF_PATCH 2

static bool read_peer(const struct json_doc *doc, size_t first, struct peer_in *in, struct err *err)
{
	const size_t n = ARRAY_LEN(peer_fields) - first;
	uint64_t given;

	if (!json_fields(json_root(doc), "", peer_fields + first, n, JSON_UNKNOWN_REFUSED, in,
			 &given, err))
		return false;
	in->has_max_fetches = given >> (n - 1) & 1;
	return true;
}

/* A name must not be taken for what else tells peers apart. */
static bool check_name(struct slice name, struct err *err)
{
	struct peer_id peer;
	struct err ignored;
	size_t digits = 0;

	while (digits < name.len && name.ptr[digits] >= '0' && name.ptr[digits] <= '9')
		digits++;
	if (name.len > 0 && (digits == name.len || peer_id_parse(name, &peer, &ignored)))
		return err_set(err, ERR_INVALID,
			       "name is \"%s\"; it must not be a number or a peer id",
			       excerpt(name).text);
	return word_check(name, "name", err);
}

static bool change_peer(struct call *c, const struct peer_in *in, struct peer_row *row,
			struct err *err)
{
	if (!check_name(in->name, err) || !word_check(in->zone, "zone", err))
		return false;
	if (in->name.ptr)
		row->name = in->name;
	if (in->zone.ptr)
		row->zone = in->zone;
	if (in->has_max_fetches)
		row->max_fetches = (uint32_t)in->max_fetches;
	if (!in->tags)
		return true;
	if (!v1_read_strings(in->tags, "tags", PIN_TAGS_MAX, c->mem, &row->tags, err))
		return false;
	for (size_t i = 0; i < row->tags.n; i++) {
		if (!word_check(row->tags.at[i], "tags", err))
			return false;
		if (row->tags.at[i].len == 0)
			return err_set(err, ERR_INVALID, "tags[%zu] is empty", i);
	}
	return true;
}

bool v1_patch_peer(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct peer_in in = { 0 };
	struct err why = { 0 };
	struct peer_row *row;
	const char *was;
	bool done = false;

	if (!doc)
		return true;
	if (!read_peer(doc, FIELDS_OF_PATCH, &in, &why))
		return reply_error(c, API_INVALID, why.text);
	while (!done) {
		if (!v1_peer_find(c, &row, err))
			return false;
		if (!row)
			return true;
		if (!is_introduced(row))
			return reply_missing(c, "node");
		was = wish_text(c, row);
		if (!change_peer(c, &in, row, &why))
			return reply_error(c, API_INVALID, why.text);
		if (!put_wish(c, row, was, &done, err))
			return false;
	}
	return reply_peer(c, row, 200);
}

/* The peer id that the body means: given, or of the Kubo at `url`.  False: replied to, or a
 * fault (then *fault is set). */
static bool peer_of(struct call *c, const struct peer_in *in, struct slice *id, bool *fault,
		    struct err *err)
{
	const struct api_options *o = &c->api->options;
	char *text = arena_alloc(c->mem, PEER_ID_TEXT_MAX);
	struct err why = { 0 };
	struct peer_id peer;

	*fault = false;
	*id = in->id;
	if (!in->id.ptr == !in->url.ptr)
		return reply_error(c, API_INVALID, "set either id or url"), false;
	if (in->url.ptr && !o->add_peer)
		return reply_error(c, API_CONFLICT,
				   "this server does not manage Kubo nodes itself; add the node's "
				   "URL to a `pinfold worker` instead"),
		       false;
	if (in->url.ptr && !o->add_peer(o->add_peer_ctx, in->url, c->mem, id, &why)) {
		*fault = why.code != ERR_INVALID;
		*err = why;
		return *fault ? false : (reply_error(c, API_INVALID, why.text), false);
	}
	if (!peer_id_parse(*id, &peer, &why))
		return reply_error(c, API_INVALID, why.text), false;
	*id = SLICE_OF(text, peer_id_text(&peer, text));
	return true;
}

/* The row of a number that store_peer_no() gave. */
static bool row_of(struct call *c, uint32_t peer_no, struct peer_row **out, struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (!store_peers(c->api->options.store, c->mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		*out = &rows[i];
		if (rows[i].peer_no == peer_no)
			return true;
	}
	return err_set(err, ERR_INTERNAL,
		       "the node was added, but its record is not in the store yet; check `pinfold "
		       "node ls`");
}

bool v1_add_peer(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct peer_in in = { 0 };
	struct err why = { 0 };
	struct peer_row *row = NULL;
	const char *was;
	bool fault, done = false;
	uint32_t peer_no;
	struct slice id;

	if (!doc)
		return true;
	if (!read_peer(doc, FIELDS_OF_ADD, &in, &why) ||
	    !change_peer(c, &in, &(struct peer_row){ 0 }, &why))
		return reply_error(c, API_INVALID, why.text);
	if (in.url.ptr)
		in.url = slice_str(kubo_address_url(in.url, c->mem));
	if (!peer_of(c, &in, &id, &fault, err))
		return !fault;
	if (!store_peer_no(c->api->options.store, id, &peer_no, err))
		return false;
	while (!done) {
		if (!row_of(c, peer_no, &row, err))
			return false;
		was = wish_text(c, row);
		if (!change_peer(c, &in, row, err))
			return false;
		/* Who names his nodes again must not bring back what is being drained. */
		if (row->wish == PEER_FORGOTTEN)
			row->wish = PEER_ACTIVE;
		if (!put_wish(c, row, was, &done, err))
			return false;
	}
	return reply_peer(c, row, 201);
}

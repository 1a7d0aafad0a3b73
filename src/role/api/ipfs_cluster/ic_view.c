/* Pinfold's requests, copies and nodes as ipfs-cluster's pins, statuses and peers. */
#include "interop/cluster_pin_json.h"
#include "model/origin_url.h"
#include "model/peer_id.h"
#include "model/time_text.h"
#include "role/api/ipfs_cluster/ic.h"
#include "store/shown.h"

bool ic_peers_read(struct call *c, bool local, struct ic_peers *out, struct err *err)
{
	struct peer_row *rows;
	size_t all, n = 0;

	if (!store_peers(c->api->options.store, c->mem, &rows, &all, err))
		return false;
	for (size_t i = 0; i < all; i++) {
		struct peer_row row = rows[i];

		if (row.wish == PEER_FORGOTTEN)
			continue;
		rows[n] = row;
		if (peer_is_up(&row, call_liveness(c)) && !peer_is_up(&rows[0], call_liveness(c))) {
			rows[n] = rows[0];
			rows[0] = row;
		}
		n++;
	}
	*out = (struct ic_peers){ rows, local && n > 0 ? 1 : n };
	return true;
}

struct slice ic_peer_name(const struct peer_row *peer)
{
	return peer->name.len > 0 ? peer->name : peer->peer_id;
}

static const struct request *newest_request(const struct cid_view *view, struct slice owner,
					    struct arena *mem)
{
	const struct request *newest = NULL;
	struct request *requests;
	size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++) { /* ordered by owner, then id */
		if (requests[i].life == REQUEST_LIVE && slice_eq(requests[i].create->owner, owner))
			newest = &requests[i];
	}
	return newest;
}

bool ic_pin_read(struct call *c, struct slice cid, const struct owner_pin *row, struct arena *mem,
		 struct ic_pin *out, struct err *err)
{
	struct store *store = c->api->options.store;
	const struct request *request;
	struct peer_row *peers;
	struct cid_view view;
	size_t n;

	*out = (struct ic_pin){ .cid = cid };
	if (!row && !store_find_cid(store, c->owner, cid, mem, &row, err))
		return false;
	if (!row)
		return true;
	if (!store_view(store, cid, mem, &view, err))
		return false;
	request = newest_request(&view, c->owner, mem);
	if (!request ||
	    memcmp(&request->create->request_id, &row->request_id, sizeof(struct ulid)) != 0)
		return true;
	out->row = row;
	out->request = *request;
	out->copies = shown_view(row, &view, store_zones(store, mem), mem);
	if (row->rf_max == REPLICAS_EVERYWHERE)
		return true;
	if (!store_peers_of(store, out->copies, mem, &peers, &n, err))
		return false;
	out->allocations = (struct slice_list){ arena_new_array(mem, struct slice, n), n };
	for (size_t i = 0; i < n; i++)
		out->allocations.at[i] = peers[i].peer_id;
	return true;
}

void ic_write_pin(const struct ic_pin *pin, struct arena *mem, struct buf *out)
{
	struct cluster_pin shown = cluster_pin_of(&pin->request, mem);
	struct peer_id id;
	struct err ignored;

	shown.allocations =
		(struct slice_list){ arena_new_array(mem, struct slice, pin->allocations.n), 0 };
	for (size_t i = 0; i < pin->allocations.n; i++) {
		if (peer_id_parse(pin->allocations.at[i], &id, &ignored))
			shown.allocations.at[shown.allocations.n++] =
				arena_copy(mem, peer_id_slice(&id));
	}
	cluster_pin_json_write(&shown, (struct slice){ NULL, 0 }, out);
}

/* ---- statuses --------------------------------------------------------------------------- */

enum tracker_status {
	CLUSTER_ERROR = 2,
	PIN_ERROR = 4,
	PINNED = 16,
	PINNING = 32,
	UNPINNED = 128,
	REMOTE = 256,
	PIN_QUEUED = 512,
};

static const struct {
	const char *name;
	unsigned mask;
} statuses[] = {
	{ "cluster_error", CLUSTER_ERROR },
	{ "pin_error", PIN_ERROR },
	{ "unpin_error", 8 },
	{ "error", CLUSTER_ERROR | PIN_ERROR | 8 },
	{ "pinned", PINNED },
	{ "pinning", PINNING },
	{ "unpinning", 64 },
	{ "unpinned", UNPINNED },
	{ "remote", REMOTE },
	{ "pin_queued", PIN_QUEUED },
	{ "unpin_queued", 1024 },
	{ "queued", PIN_QUEUED | 1024 },
	{ "sharded", 2048 },
	{ "unexpectedly_unpinned", 4096 },
};

unsigned ic_status_filter(struct slice names)
{
	struct slice name;
	unsigned mask = 0;

	while (http_list_next(&names, &name)) {
		for (size_t i = 0; i < ARRAY_LEN(statuses); i++)
			mask |= slice_eq_str(name, statuses[i].name) ? statuses[i].mask : 0;
	}
	return mask;
}

static const char *status_name(enum tracker_status status)
{
	size_t i = 0;

	while (statuses[i].mask != status)
		i++;
	return statuses[i].name;
}

static const struct copy *copy_on(const struct ic_pin *pin, const struct peer_row *peer)
{
	for (size_t i = 0; pin->row && i < pin->copies->n_copies; i++) {
		if (pin->copies->copies[i].peer_no == peer->peer_no)
			return &pin->copies->copies[i];
	}
	return NULL;
}

static enum tracker_status status_on(const struct call *c, const struct ic_pin *pin,
				     const struct peer_row *peer)
{
	const struct copy *copy = copy_on(pin, peer);

	if (!pin->row)
		return UNPINNED;
	/* Clients that wait skip remote peers, so a pin without enough copies has none. */
	if (!copy)
		return pin->copies->n_copies < (size_t)(pin->row->rf_min > 1 ? pin->row->rf_min : 1)
			       ? PIN_QUEUED
			       : REMOTE;
	if (!peer_is_up(peer, call_liveness(c)))
		return CLUSTER_ERROR;
	if (copy_is_confirmed(copy))
		return PINNED;
	if (copy_status(copy).progress == PROGRESS_FETCHING)
		return PINNING;
	return copy_status(copy).progress == PROGRESS_FAILED ? PIN_ERROR : PIN_QUEUED;
}

static void write_peer_status(const struct call *c, struct json_writer *w, const struct ic_pin *pin,
			      const struct peer_row *peer, enum tracker_status status)
{
	const struct pin_extra extra = { .admin = call_is_operator(c) };
	const struct copy *copy = copy_on(pin, peer);

	json_key_slice(w, peer->peer_id);
	json_begin_object(w);
	json_key_str(w, "peername", ic_peer_name(peer));
	json_key_str(w, "ipfs_peer_id", peer->peer_id);
	if (peer->addresses.n > 0)
		json_key_strings(w, "ipfs_peer_addresses", peer->addresses);
	json_key_cstr(w, "status", status_name(status));
	json_key_time(w, "timestamp",
		      copy && copy->observed_at ? copy->observed_at
						: clock_wall_us(c->api->options.clock));
	json_key_cstr(w, "error",
		      status == CLUSTER_ERROR ? "the node is unreachable"
		      : status == PIN_ERROR   ? copy_error_shown(copy, &extra).text
					      : "");
	json_key_u64(w, "attempt_count", copy ? copy->attempts : 0);
	json_key_bool(w, "priority_pin", false);
	json_end_object(w);
}

static void write_metadata(struct json_writer *w, struct pair_list meta)
{
	json_key(w, "metadata");
	if (meta.n == 0) {
		json_null_value(w);
		return;
	}
	json_begin_object(w);
	for (size_t i = 0; i < meta.n; i++) {
		json_key_slice(w, meta.at[i].key);
		json_str(w, meta.at[i].value);
	}
	json_end_object(w);
}

void ic_write_status(const struct call *c, const struct ic_pin *pin, const struct ic_peers *peers,
		     unsigned filter, struct buf *out)
{
	static const struct owner_pin absent = { .created_at = TIME_TEXT_MIN };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin *row = pin->row ? pin->row : &absent;
	struct json_writer w = json_writer(out);
	size_t begin = out->len, matches = 0;

	json_begin_object(&w);
	json_key_cid(&w, pin->cid, 0);
	json_key_str(&w, "name", row->name);
	json_key_strings(&w, "allocations", pin->allocations);
	json_key_strings(&w, "origins", origins_multiaddrs(row->origins, mem));
	json_key_time(&w, "created", row->created_at);
	write_metadata(&w, row->meta);
	json_key(&w, "peer_map");
	json_begin_object(&w);
	for (size_t i = 0; i < peers->n; i++) {
		enum tracker_status status = status_on(c, pin, &peers->at[i]);

		if (filter && !(filter & status))
			continue;
		write_peer_status(c, &w, pin, &peers->at[i], status);
		matches++;
	}
	json_end_object(&w);
	json_end_object(&w);
	buf_add_byte(out, '\n');
	if (filter && matches == 0)
		out->len = begin;
}

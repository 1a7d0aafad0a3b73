/*
 * peers.c -- the nodes of the cluster, and connections to them: see session.h.
 *
 * A connection to a ScyllaDB node lands on one of its shards.  Where the node has a port for it,
 * the source port chooses the shard; else the server does, and connections that land where there
 * are enough are kept until each shard has its own, or they would only land there again.
 *
 * A connection that gets events gives its place up as soon as another one is open for the calls:
 * ScyllaDB 2026.1 serves whatever comes on it with a fifth of the usual share of the processor.
 */
#include <limits.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/rand.h"
#include "cql/retry.h"
#include "cql/session.h"

#define RETRY_MS      50          /* at least, after a failure */
#define RETRY_MAX_MS  5000        /* a server that comes back is not to wait long for its clients */
#define OUT_MAX       (4 << 20)   /* bytes that wait to be written: then a connection has no room */
#define RESERVED      8           /* streams for what the session itself asks */
#define LOOKED_AT     2           /* connections with room that are compared */
#define NO_PORT_MS    (5 * 60000) /* that a port is left alone by which other shards are reached */
#define SEARCH_MS     5000        /* between searches for the shards that are missing, at least */
#define SEARCH_MAX_MS 30000       /* that it becomes longer */
#define LOOSE_MAX     10          /* connections without a place, for each shard */
#define FIRST_SOURCE  49152       /* of the ports that choose a shard; the last is UINT16_MAX */

static uint64_t pause_ms(uint32_t max_ms, unsigned failures)
{
	struct rand rand;

	rand_init_system(&rand);
	return cql_pause_ms(RETRY_MS, max_ms, failures - 1, &rand);
}

/* ---- places ------------------------------------------------------------------------------ */

unsigned cql_peer_share(const struct cql_peer *peer)
{
	return (peer->db->options.connections + peer->shards - 1) / peer->shards;
}

static unsigned places(const struct cql_peer *peer)
{
	return peer->shards * cql_peer_share(peer);
}

/* Of one that has a place. */
static struct cql_conn **place_of(struct cql_peer *peer, const struct cql_conn *conn)
{
	struct cql_conn **place = peer->conns;

	while (*place != conn)
		place++;
	return place;
}

static bool is_vacant(const struct cql_conn *in_place)
{
	return !in_place || in_place->gets_events;
}

/* NULL: the shard has enough. */
static struct cql_conn **vacant_place(struct cql_peer *peer, uint32_t shard)
{
	unsigned n = cql_peer_share(peer);

	for (unsigned c = shard * n; c < (shard + 1) * n; c++)
		if (is_vacant(peer->conns[c]))
			return &peer->conns[c];
	return NULL;
}

static void add_loose(struct cql_peer *peer, struct cql_conn *conn)
{
	peer->loose = xrealloc(peer->loose, (peer->n_loose + 1) * sizeof(struct cql_conn *));
	peer->loose[peer->n_loose++] = conn;
}

static bool take_loose(struct cql_peer *peer, const struct cql_conn *conn)
{
	for (unsigned i = 0; i < peer->n_loose; i++) {
		if (peer->loose[i] == conn) {
			peer->loose[i] = peer->loose[--peer->n_loose];
			return true;
		}
	}
	return false;
}

/* How many connections are opening, and how many are missing: to `shard` alone unless it is
 * negative. */
static unsigned count_opening(const struct cql_peer *peer, int32_t shard)
{
	unsigned n = 0;

	for (unsigned i = 0; i < peer->n_loose; i++)
		n += peer->loose[i]->state == CQL_CONN_OPENING &&
		     (shard < 0 || peer->loose[i]->shard == shard);
	return n;
}

static unsigned count_missing(const struct cql_peer *peer, int32_t shard)
{
	unsigned n = cql_peer_share(peer), missing = 0;

	for (unsigned c = 0; c < places(peer); c++)
		missing += is_vacant(peer->conns[c]) && (shard < 0 || (int32_t)(c / n) == shard);
	return missing;
}

static bool is_reached(const struct cql_peer *peer)
{
	for (unsigned c = 0; c < places(peer); c++)
		if (peer->conns[c])
			return true;
	for (unsigned i = 0; i < peer->n_loose; i++)
		if (peer->loose[i]->state == CQL_CONN_OPEN && !peer->loose[i]->gets_events)
			return true;
	return false;
}

/* None of the data centre to stay in can be reached, and the others will do. */
static bool is_away(const struct cql *db)
{
	bool away = db->options.dc_failover;

	for (unsigned i = 0; i < db->n_peers && away; i++)
		away = !db->peers[i]->local ||
		       (db->peers[i]->failures > 0 && !is_reached(db->peers[i]));
	return away;
}

/* Of one of `loose`. */
static bool is_spare(const struct cql_peer *peer, const struct cql_conn *conn)
{
	return conn->state == CQL_CONN_OPEN && conn != peer->db->control.conn &&
	       cql_streams_busy(&conn->streams) == 0;
}

static void end_spare(struct cql_peer *peer)
{
	struct err err = { 0 };

	err_set(&err, ERR_CANCELED,
		"closing a spare connection, because its database shard has enough");
	for (unsigned i = peer->n_loose; i-- > 0;)
		if (i < peer->n_loose && is_spare(peer, peer->loose[i]))
			cql_conn_end(peer->loose[i], &err);
}

/* A node has told how many shards it has: once, unless it was set up anew. */
static void set_shards(struct cql_peer *peer, uint32_t shards)
{
	struct cql_conn **old = peer->conns;
	unsigned n_old = places(peer);

	if (peer->shards == shards)
		return;
	peer->shards = shards;
	peer->conns = xcalloc(places(peer), sizeof(struct cql_conn *));
	for (unsigned c = 0; c < n_old; c++)
		if (old[c])
			add_loose(peer, old[c]);
	xfree(old);
}

static void find_place(struct cql_peer *peer, struct cql_conn *conn)
{
	const struct cql_features *f = &conn->handshake.features;
	struct cql_conn **place;

	set_shards(peer, f->shards);
	peer->ignore_msb = f->ignore_msb;
	peer->shard_port = peer->db->certificates.tls ? f->shard_port_tls : f->shard_port;
	if (conn->shard >= 0 && (uint32_t)conn->shard != f->shard) {
		cql_count(&peer->db->counters.other_shard);
		peer->no_port_until_ms = uv_now(&peer->db->loop) + NO_PORT_MS;
	}
	place = vacant_place(peer, f->shard);
	if (place) {
		take_loose(peer, conn);
		if (*place)
			add_loose(peer, *place);
		*place = conn;
	}
	if (count_missing(peer, -1) == 0) {
		peer->searches = 0;
		end_spare(peer);
	} else if (peer->n_loose > LOOSE_MAX * peer->shards) { /* they all land on the same ones */
		end_spare(peer);
		peer->retry_at_ms = uv_now(&peer->db->loop) + SEARCH_MS +
				    pause_ms(SEARCH_MAX_MS, ++peer->searches);
	}
}

/* ---- connections ------------------------------------------------------------------------- */

static void end_connections(struct cql_peer *peer)
{
	struct err err = { 0 };

	err_set(&err, ERR_CANCELED, "the database session is closed");
	for (unsigned c = 0; c < places(peer); c++)
		if (peer->conns[c])
			cql_conn_end(peer->conns[c], &err);
	while (peer->n_loose > 0)
		cql_conn_end(peer->loose[0], &err);
}

static bool any_local_is_reached(const struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++)
		if (db->peers[i]->local && is_reached(db->peers[i]))
			return true;
	return false;
}

/* Ends it if nobody waits for its answers. */
static bool leave_conn(struct cql_conn *conn)
{
	struct err err = { 0 };

	if (cql_streams_busy(&conn->streams) > 0)
		return false;
	err_set(&err, ERR_CANCELED, "the node has left the cluster or is in another data centre");
	cql_conn_end(conn, &err);
	return true;
}

static void leave(struct cql_peer *peer)
{
	for (unsigned c = 0; c < places(peer); c++)
		if (peer->conns[c])
			leave_conn(peer->conns[c]);
	for (unsigned i = 0; i < peer->n_loose;)
		if (!leave_conn(peer->loose[i])) /* else another has its place */
			i++;
}

/* But for those elsewhere that may be asked until a near one is reached. */
static void leave_far(struct cql *db)
{
	bool away = db->options.dc_failover && !any_local_is_reached(db);

	for (unsigned i = 0; i < db->n_peers; i++) {
		struct cql_peer *peer = db->peers[i];

		peer->left = !peer->local && !(away && peer->remote);
		if (peer->left && !peer->named)
			leave(peer);
	}
}

/* Once, and again for another reason.  Why cql_open() fails it says itself. */
static void tell_lost(struct cql_peer *peer, const struct err *why)
{
	if (peer->db->opening != CQL_REACHED || peer->db->drained_ms ||
	    strcmp(peer->lost.text, why->text) == 0)
		return;
	peer->lost = *why;
	LOG_FIELD("node", "%s", peer->name);
	log_err(LOG_WARN, why, "a database node is unreachable");
}

static void tell_found(struct cql_peer *peer)
{
	if (!peer->lost.code)
		return;
	peer->lost = (struct err){ 0 };
	LOG_FIELD("node", "%s", peer->name);
	log_info("a database node is reachable again");
}

static void on_opened(struct cql_conn *conn)
{
	struct cql_peer *peer = conn->owner;
	struct cql *db = peer->db;

	deadline_clear(&conn->deadline);
	cql_count(&db->counters.connected);
	peer->failures = 0;
	tell_found(peer);
	db->unreached = (struct err){ 0 };
	find_place(peer, conn);
	if (peer->local)
		leave_far(db);
	cql_control_tick(db);
	cql_dispatch_waiting(db);
	cql_peers_connect(db);
}

static void on_answered(struct cql_conn *conn, void *call, struct cql_frame *frame)
{
	struct cql_peer *peer = conn->owner;

	peer->db->now_us = conn->heard_us;
	peer->answered_ms = conn->heard_ms;
	peer->timed_out_ms = 0;
	cql_dispatch_answer(conn, call, frame);
}

static void on_event(struct cql_conn *conn, struct slice body)
{
	cql_control_event(((struct cql_peer *)conn->owner)->db, body);
}

static bool all_have_failed(const struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++)
		if (db->peers[i]->failures == 0 || is_reached(db->peers[i]))
			return false;
	return true;
}

/* A connection could not be opened, or has ended.  Several that are opened at once fail together: that
 * is one failure. */
static void failed(struct cql_peer *peer, bool was_open, const struct err *why)
{
	struct cql *db = peer->db;
	uint64_t now = uv_now(&db->loop);

	log_debug("connection to %s: %s", peer->name, why->text);
	if (was_open && is_reached(peer))
		return;
	if (was_open) { /* the last one: what others have met before does not matter any more */
		peer->failures = 0;
		peer->retry_at_ms = now;
	}
	if (peer->retry_at_ms <= now) {
		peer->failures++;
		peer->retry_at_ms = now + pause_ms(RETRY_MAX_MS, peer->failures);
	}
	if (is_reached(peer))
		return;
	if (!was_open) /* else it may be back at once */
		tell_lost(peer, why);
	db->unreached = *why;
	err_wrap(&db->unreached, "%s", peer->name);
	if (db->opening == CQL_OPENING && all_have_failed(db))
		cql_opened(db, CQL_OUT_OF_REACH, &db->unreached);
}

static void on_ended(struct cql_conn *conn, const struct err *why)
{
	struct cql_peer *peer = conn->owner;
	struct cql *db = peer->db;
	bool was_open = conn->handshake.state == CQL_OPEN, by_port = conn->shard >= 0;

	deadline_clear(&conn->deadline);
	cql_read_clock(db);
	if (!take_loose(peer, conn))
		*place_of(peer, conn) = NULL;
	/* If somebody else has the source port, another will do. */
	if (why->code != ERR_CANCELED && !(by_port && conn->source_taken)) {
		cql_count(&db->counters.disconnected);
		if (by_port && !was_open && is_reached(peer)) /* perhaps a firewall is there */
			peer->no_port_until_ms = uv_now(&db->loop) + NO_PORT_MS;
		failed(peer, was_open, why);
	}
	if (conn == db->control.conn)
		cql_control_ended(db);
	else if (was_open && why->code != ERR_CANCELED)
		cql_control_doubt(db, peer);
	cql_dispatch_dropped(conn);
}

static const struct cql_conn_ops ops = {
	.opened = on_opened,
	.answered = on_answered,
	.event = on_event,
	.ended = on_ended,
};

/* Any source port that chooses `shard`. */
static uint16_t source_port(const struct cql_peer *peer, uint32_t shard)
{
	uint32_t n = peer->shards, first = FIRST_SOURCE + (n - FIRST_SOURCE % n + shard) % n;
	struct rand rand;

	rand_init_system(&rand);
	return (uint16_t)(first + n * rand_below(&rand, (UINT16_MAX - first) / n + 1));
}

static uint16_t *port_of(struct sockaddr_storage *address)
{
	return address->ss_family == AF_INET6 ? &((struct sockaddr_in6 *)address)->sin6_port
					      : &((struct sockaddr_in *)address)->sin_port;
}

/* Whom its certificate has to name; NULL: anybody. */
static const char *host_of(const struct cql_peer *peer)
{
	if (peer->db->options.tls_unchecked)
		return NULL;
	return peer->db->options.tls_name ? peer->db->options.tls_name : peer->host;
}

/* `shard` is negative where the server chooses it. */
static bool connect_to(struct cql *db, struct cql_peer *peer, int32_t shard)
{
	struct sockaddr_storage address = peer->address;
	struct cql_conn *conn;
	struct err err = { 0 };

	if (shard >= 0)
		*port_of(&address) = htons(peer->shard_port);
	conn = cql_conn_new(
		&(struct cql_conn_start){
			.loop = &db->loop,
			.address = (const struct sockaddr *)&address,
			.host = peer->host,
			.source_port = shard < 0 ? 0 : source_port(peer, (uint32_t)shard),
			.tls = db->certificates.tls
				       ? tls_new_to(db->certificates.tls, host_of(peer))
				       : NULL,
			.options = &db->handshake,
			.ops = &ops,
			.dirty = &db->dirty,
			.owner = peer,
		},
		&err);
	if (!conn) {
		if (shard < 0) /* else somebody may have the source port */
			failed(peer, false, &err);
		return false;
	}
	conn->shard = shard;
	add_loose(peer, conn);
	deadline_set(&db->connecting, &conn->deadline, uv_now(&db->loop));
	return true;
}

static void connect_missing(struct cql *db, struct cql_peer *peer)
{
	/* The first one goes to the port that every node has, and tells how many shards there are. */
	bool reached = is_reached(peer);
	bool by_port = reached && peer->shard_port && uv_now(&db->loop) >= peer->no_port_until_ms;
	unsigned opening_max = reached && peer->failures == 0 ? UINT_MAX : 1;

	for (int32_t s = by_port ? 0 : -1; s < (by_port ? (int32_t)peer->shards : 0); s++)
		for (unsigned n = count_opening(peer, s);
		     n < count_missing(peer, s) && count_opening(peer, -1) < opening_max; n++)
			if (!connect_to(db, peer, s))
				return;
}

static void tick(struct cql *db, struct cql_peer *peer)
{
	for (unsigned c = 0; c < places(peer); c++)
		if (peer->conns[c])
			cql_conn_tick(peer->conns[c], db->options.connect_ms);
	for (unsigned i = peer->n_loose; i-- > 0;)
		if (i < peer->n_loose)
			cql_conn_tick(peer->loose[i], db->options.connect_ms);
	if (count_missing(peer, -1) == 0) /* one that was busy, or has got events until now */
		end_spare(peer);
}

void cql_peers_tick(struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++)
		tick(db, db->peers[i]);
	leave_far(db);
	cql_peers_connect(db);
}

void cql_peers_connect(struct cql *db)
{
	bool away = is_away(db);

	for (unsigned i = 0; i < db->n_peers && !db->closing; i++)
		if ((db->peers[i]->local || db->peers[i]->named ||
		     (away && db->peers[i]->remote)) &&
		    db->peers[i]->retry_at_ms <= uv_now(&db->loop))
			connect_missing(db, db->peers[i]);
}

void cql_peers_try_soon(struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++) {
		struct cql_peer *peer = db->peers[i];

		if (peer->failures > 0 && !is_reached(peer)) {
			peer->failures = 1;
			peer->retry_at_ms = uv_now(&db->loop);
		}
	}
}

/* ---- choosing ---------------------------------------------------------------------------- */

/* Though its node may have left. */
static bool takes_more(const struct cql_conn *conn)
{
	return conn && conn->state == CQL_CONN_OPEN && conn->out.len < OUT_MAX &&
	       cql_streams_busy(&conn->streams) + conn->streams.n_given_up < CQL_STREAMS - RESERVED;
}

static bool has_room(const struct cql_conn *conn)
{
	return takes_more(conn) && !((const struct cql_peer *)conn->owner)->left;
}

static struct cql_conn *less_busy(struct cql_conn *a, struct cql_conn *b)
{
	if (!has_room(b))
		return a;
	return !a || cql_streams_busy(&b->streams) < cql_streams_busy(&a->streams) ? b : a;
}

bool cql_peer_is_silent(const struct cql_peer *peer, uint64_t ms)
{
	if (uv_now(&peer->db->loop) - peer->answered_ms < ms)
		return false;
	for (unsigned c = 0; c < places(peer); c++)
		if (peer->conns[c] && cql_conn_is_silent(peer->conns[c], ms))
			return true;
	return false;
}

struct cql_conn *cql_peer_choose(const struct cql_peer *peer, uint32_t shard)
{
	unsigned n = cql_peer_share(peer);
	struct cql_conn *best = NULL;

	for (unsigned c = shard * n; shard < peer->shards && c < (shard + 1) * n; c++)
		best = less_busy(best, peer->conns[c]);
	/* Another shard passes it on: cheaper than another node. */
	for (unsigned c = 0; !best && c < places(peer); c++)
		best = less_busy(best, peer->conns[c]);
	return best;
}

/* To any of its shards, by turns. */
static struct cql_conn *any_with_room(const struct cql_peer *peer)
{
	struct cql_conn *conn = peer->conns[peer->db->turn / peer->db->n_peers % places(peer)];

	for (unsigned c = 0; !has_room(conn) && c < places(peer); c++)
		conn = peer->conns[c];
	return has_room(conn) ? conn : NULL;
}

static bool may_be_other(const struct cql_peer *peer, const struct cql_peer *not_this, bool in_rack)
{
	return peer != not_this && (!in_rack || peer->in_rack);
}

/* Which of them has its turn; n_peers: there is none. */
static unsigned first_other(const struct cql *db, const struct cql_peer *not_this, bool in_rack)
{
	unsigned n = 0, i = 0;

	for (unsigned k = 0; k < db->n_peers; k++)
		n += may_be_other(db->peers[k], not_this, in_rack);
	if (n == 0)
		return db->n_peers;
	for (unsigned skip = db->turn % n;
	     skip > 0 || !may_be_other(db->peers[i], not_this, in_rack); i++)
		skip -= may_be_other(db->peers[i], not_this, in_rack);
	return i;
}

static struct cql_conn *choose_other(const struct cql *db, const struct cql_peer *not_this,
				     bool in_rack)
{
	unsigned first = first_other(db, not_this, in_rack), looked_at = 0;
	struct cql_conn *best = NULL;

	for (unsigned i = 0; first < db->n_peers && i < db->n_peers && looked_at < LOOKED_AT; i++) {
		const struct cql_peer *peer = db->peers[(first + i) % db->n_peers];
		struct cql_conn *conn;

		if (!may_be_other(peer, not_this, in_rack))
			continue;
		conn = any_with_room(peer);
		looked_at += conn != NULL;
		best = less_busy(best, conn);
	}
	return best;
}

struct cql_conn *cql_peers_choose(struct cql *db, const struct cql_peer *not_this)
{
	struct cql_conn *conn = NULL;

	db->turn++;
	if (db->options.local_rack)
		conn = choose_other(db, not_this, true);
	if (!conn)
		conn = choose_other(db, not_this, false);
	return conn || !not_this ? conn : any_with_room(not_this);
}

static bool is_likelier_to_answer(const struct cql_peer *a, const struct cql_peer *b, uint64_t ms)
{
	if (a->timed_out_ms != b->timed_out_ms)
		return a->timed_out_ms < b->timed_out_ms;
	if (cql_peer_is_silent(a, ms) != cql_peer_is_silent(b, ms))
		return cql_peer_is_silent(b, ms);
	return a->answered_ms > b->answered_ms;
}

struct cql_conn *cql_peers_choose_best_heard(const struct cql *db, const struct cql_peer *not_this,
					     uint64_t ms)
{
	const struct cql_peer *best = NULL;

	for (unsigned i = 0; i < db->n_peers; i++) {
		const struct cql_peer *peer = db->peers[i];

		if (peer == not_this || !any_with_room(peer))
			continue;
		if (!best || is_likelier_to_answer(peer, best, ms))
			best = peer;
	}
	return best ? any_with_room(best) : NULL;
}

static struct cql_conn *to_teller(const struct cql_peer *peer)
{
	for (unsigned c = 0; (peer->named || !peer->left) && c < places(peer); c++)
		if (takes_more(peer->conns[c]))
			return peer->conns[c];
	return NULL;
}

struct cql_conn *cql_peers_take_teller(struct cql *db, const struct cql_peer *failed)
{
	struct cql_conn *conn = failed ? NULL : cql_peers_choose(db, NULL);
	unsigned last = 0;

	while (failed && db->peers[last] != failed)
		last++;
	for (unsigned i = 1; !conn && i <= db->n_peers; i++)
		conn = to_teller(db->peers[(last + i) % db->n_peers]);
	if (conn)
		conn->gets_events = true;
	return conn;
}

/* ---- nodes ------------------------------------------------------------------------------- */

static void name_peer(struct cql_peer *peer)
{
	uv_ip_name((const struct sockaddr *)&peer->address, peer->host, sizeof(peer->host));
	snprintf(peer->name, sizeof(peer->name),
		 peer->address.ss_family == AF_INET6 ? "[%s]:%u" : "%s:%u", peer->host,
		 ntohs(*port_of(&peer->address)));
}

static struct cql_peer *find_or_add(struct cql *db, const struct sockaddr *address)
{
	struct cql_peer *peer = xcalloc(1, sizeof(*peer));
	bool is_v6 = address->sa_family == AF_INET6;

	peer->db = db;
	memcpy(&peer->address, address,
	       is_v6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in));
	name_peer(peer);
	for (unsigned i = 0; i < db->n_peers; i++) {
		if (strcmp(db->peers[i]->name, peer->name) == 0) {
			xfree(peer);
			return db->peers[i];
		}
	}
	peer->shards = 1;
	peer->conns = xcalloc(places(peer), sizeof(struct cql_conn *));
	db->peers = xrealloc(db->peers, (db->n_peers + 1) * sizeof(struct cql_peer *));
	db->peers[db->n_peers++] = peer;
	return peer;
}

void cql_peers_named(struct cql *db, const struct sockaddr *address)
{
	struct cql_peer *peer = find_or_add(db, address);

	peer->named = !peer->local;
	peer->left |= peer->named && !peer->remote;
}

static void address_of(const struct cql *db, struct slice bytes, struct sockaddr_storage *out)
{
	bool is_v6 = bytes.len == 16;

	*out = (struct sockaddr_storage){ .ss_family = is_v6 ? AF_INET6 : AF_INET };
	*port_of(out) = htons(db->options.port);
	if (is_v6)
		memcpy(&((struct sockaddr_in6 *)out)->sin6_addr, bytes.ptr, 16);
	else
		memcpy(&((struct sockaddr_in *)out)->sin_addr, bytes.ptr, 4);
}

static bool is_local(const struct cql *db, const struct cql_node *node, struct slice local_dc)
{
	return node->has_tokens && (db->options.any_dc || slice_eq(node->dc, local_dc));
}

static bool is_in_rack(const struct cql *db, const struct cql_node *node, struct slice local_dc)
{
	return db->options.local_rack && is_local(db, node, local_dc) &&
	       slice_eq_str(node->rack, db->options.local_rack);
}

static bool none_is_local(const struct cql *db, const struct cql_ring *ring, struct slice local_dc,
			  struct err *err)
{
	for (size_t i = 0; i < ring->n_nodes; i++)
		if (is_local(db, &ring->nodes[i], local_dc))
			return false;
	err_set(err, ERR_INVALID, "no database node is in data centre %.*s; available: %.*s",
		SLICE_FMT(local_dc),
		SLICE_FMT(ring->n_nodes > 0 ? ring->nodes[0].dc : SLICE_LIT("none")));
	return true;
}

/* Is this the first of the local nodes in its rack? */
static bool begins_rack(const struct cql *db, const struct cql_ring *ring, size_t node,
			struct slice local_dc)
{
	size_t first = 0;

	while (!is_local(db, &ring->nodes[first], local_dc) ||
	       !slice_eq(ring->nodes[first].rack, ring->nodes[node].rack))
		first++;
	return first == node;
}

/* That matters while the session opens: later its last node may leave. */
static bool rack_is_missing(const struct cql *db, const struct cql_ring *ring,
			    struct slice local_dc, struct err *err)
{
	CLEANUP(buf_free) struct buf racks = { 0 };

	if (!db->options.local_rack || db->opening != CQL_OPENING)
		return false;
	for (size_t i = 0; i < ring->n_nodes; i++) {
		if (is_in_rack(db, &ring->nodes[i], local_dc))
			return false;
		if (is_local(db, &ring->nodes[i], local_dc) && begins_rack(db, ring, i, local_dc))
			buf_printf(&racks, "%s%.*s", racks.len > 0 ? ", " : "",
				   SLICE_FMT(ring->nodes[i].rack));
	}
	err_set(err, ERR_INVALID, "no local database node is in rack %s; available: %.*s",
		db->options.local_rack, SLICE_FMT(buf_slice(&racks)));
	return true;
}

bool cql_peers_told(struct cql *db, const struct cql_ring *ring, struct slice local_dc,
		    struct cql_peer **peers, struct err *err)
{
	if (none_is_local(db, ring, local_dc, err) || rack_is_missing(db, ring, local_dc, err))
		return false;
	for (unsigned i = 0; i < db->n_peers; i++)
		db->peers[i]->local = db->peers[i]->remote = db->peers[i]->in_rack =
			db->peers[i]->named = false;
	for (size_t i = 0; i < ring->n_nodes; i++) {
		struct sockaddr_storage address;

		address_of(db, ring->nodes[i].address, &address);
		peers[i] = find_or_add(db, (const struct sockaddr *)&address);
		peers[i]->local = is_local(db, &ring->nodes[i], local_dc);
		peers[i]->in_rack = is_in_rack(db, &ring->nodes[i], local_dc);
		peers[i]->remote = !peers[i]->local && ring->nodes[i].has_tokens;
	}
	/* Peers stay, for routes may still name them, but are not connected to. */
	leave_far(db);
	cql_peers_connect(db);
	return true;
}

static void end_if_stranger(struct cql_conn *conn, struct slice cluster)
{
	struct err err = { 0 };

	if (!conn || conn->state != CQL_CONN_OPEN || slice_eq(buf_slice(&conn->cluster), cluster))
		return;
	err_set(&err, ERR_INVALID, "the node belongs to another cluster");
	cql_conn_end(conn, &err);
}

void cql_peers_belong(struct cql *db, const struct cql_conn *teller)
{
	struct slice cluster = buf_slice(&teller->cluster);

	if (db->handshake.cluster.ptr)
		return;
	db->handshake.cluster = arena_copy(db->mem, cluster);
	db->scylla = teller->handshake.features.scylla;
	for (unsigned i = 0; i < db->n_peers; i++) {
		struct cql_peer *peer = db->peers[i];

		for (unsigned c = 0; c < places(peer); c++)
			end_if_stranger(peer->conns[c], cluster);
		for (unsigned l = peer->n_loose; l-- > 0;)
			end_if_stranger(peer->loose[l], cluster);
	}
}

void cql_peers_end(struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++)
		end_connections(db->peers[i]);
}

void cql_peers_free(struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++) {
		xfree(db->peers[i]->conns);
		xfree(db->peers[i]->loose);
		xfree(db->peers[i]);
	}
	xfree(db->peers);
}

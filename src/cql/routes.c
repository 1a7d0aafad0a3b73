/* routes.c -- from the values of a call to a node that holds its partition: see session.h. */
#include "cql/session.h"

/* ---- tables ------------------------------------------------------------------------------ */

static struct cql_table *find_table(struct cql *db, struct slice keyspace, struct slice name)
{
	struct cql_table *t = db->tables;

	while (t && !(slice_eq(t->name, name) && slice_eq(t->keyspace, keyspace)))
		t = t->next;
	return t;
}

static struct cql_table *table_of(struct cql *db, struct cql_statement *s)
{
	const struct cql_columns *markers = &s->told.markers;

	if (!s->table)
		s->table = find_table(db, markers->keyspace, markers->table);
	if (!s->table) {
		s->table = arena_new_of(db->mem, struct cql_table);
		s->table->keyspace = arena_copy(db->mem, markers->keyspace);
		s->table->name = arena_copy(db->mem, markers->table);
		s->table->next = db->tables;
		db->tables = s->table;
	}
	return s->table;
}

static struct cql_statement *statement_of(const struct cql_call *call)
{
	return call->n_batch > 0 ? call->batch[0].statement : call->statement;
}

void cql_routes_note(struct cql *db, const struct cql_call *call, struct slice note)
{
	struct cql_tablet *tablet = cql_tablet_read(note);

	if (tablet)
		cql_tablets_put(&table_of(db, statement_of(call))->tablets, tablet,
				&db->routes.ring);
}

void cql_routes_dropped(struct cql *db, struct slice keyspace, struct slice table)
{
	struct cql_table *t = find_table(db, keyspace, table);

	if (t)
		cql_tablets_clear(&t->tablets);
}

static const struct cql_keyspace *find_keyspace(const struct cql_routes *r, struct slice name)
{
	for (size_t i = 0; i < r->n_keyspaces; i++)
		if (slice_eq(r->keyspaces[i].name, name))
			return &r->keyspaces[i];
	return NULL;
}

void cql_routes_made(struct cql *db)
{
	db->routes_made++;
	for (struct cql_table *t = db->tables; t; t = t->next) {
		if (find_keyspace(&db->routes, t->keyspace))
			cql_tablets_follow(&t->tablets, &db->routes.ring);
		else
			cql_tablets_clear(&t->tablets);
	}
}

void cql_routes_free(struct cql *db)
{
	for (struct cql_table *t = db->tables; t; t = t->next)
		cql_tablets_clear(&t->tablets);
	arena_free(db->routes.ring.mem);
}

/* ---- choosing ---------------------------------------------------------------------------- */

/* The replicas of the statement's keyspace; NULL: they are not known. */
static const struct cql_replicas *replicas_of(struct cql *db, struct cql_statement *s)
{
	const struct cql_keyspace *keyspace;

	if (s->routed == db->routes_made)
		return s->replicas;
	keyspace = find_keyspace(&db->routes, s->told.markers.keyspace);
	s->routed = db->routes_made;
	s->replicas = keyspace ? &keyspace->replicas : NULL;
	return s->replicas;
}

struct choice {
	const struct cql_call *call;
	const struct cql_peer *not_this;
	struct cql_conn *best;
};

/* In the rack to prefer, or else less busy. */
static bool is_better(const struct cql_conn *a, const struct cql_conn *b)
{
	bool in_rack = ((const struct cql_peer *)a->owner)->in_rack;

	if (in_rack != ((const struct cql_peer *)b->owner)->in_rack)
		return in_rack;
	return cql_streams_busy(&a->streams) < cql_streams_busy(&b->streams);
}

/* One that holds the partition, at this shard.  True: take it. */
static bool consider(struct choice *c, const struct cql_peer *peer, uint32_t shard)
{
	struct cql_conn *conn = peer == c->not_this ? NULL : cql_peer_choose(peer, shard);

	if (!conn)
		return false;
	if (!c->best || is_better(conn, c->best))
		c->best = conn;
	return cql_is_paxos(c->call); /* all go the same way */
}

static void consider_tablet(struct choice *c, const struct cql_routes *routes,
			    const struct cql_tablet *tablet)
{
	for (unsigned i = 0; i < tablet->n; i++) {
		const struct cql_tablet_replica *r = &tablet->replicas[i];

		if (r->node != CQL_NO_NODE && consider(c, routes->peers[r->node], r->shard))
			return;
	}
}

static void consider_ring(struct choice *c, const struct cql_routes *routes,
			  const struct cql_replicas *replicas)
{
	int64_t token = c->call->token;
	const uint32_t *nodes = cql_replicas_of(&routes->ring, replicas, token);

	for (unsigned i = 0; nodes && i < replicas->width && nodes[i] != CQL_NO_NODE; i++) {
		const struct cql_peer *peer = routes->peers[nodes[i]];

		if (consider(c, peer, cql_shard(token, peer->shards, peer->ignore_msb)))
			return;
	}
}

struct cql_conn *cql_routes_choose(struct cql *db, const struct cql_call *call,
				   const struct cql_peer *not_this)
{
	struct cql_statement *s = statement_of(call);
	const struct cql_tablets *tablets = &table_of(db, s)->tablets;
	const struct cql_tablet *tablet = cql_tablets_find(tablets, call->token);
	const struct cql_replicas *replicas = replicas_of(db, s);
	struct choice c = { .call = call, .not_this = not_this };

	if (tablet)
		consider_tablet(&c, &db->routes, tablet);
	else if (tablets->n == 0 && replicas) /* else the ring says nothing of this table */
		consider_ring(&c, &db->routes, replicas);
	return c.best;
}

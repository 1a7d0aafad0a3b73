/* Another Pinfold store, with its owners, keys and the labels of its nodes. */
#include <sys/stat.h>

#include "cli/migrate/sources.h"
#include "cli/offline.h"
#include "migrate/accounts.h"
#include "service/deny.h"
#include "service/keys.h"

#define ROWS_MAX 100 /* owners or keys in one call */

struct source {
	struct migration *m;
	struct offline from;
	struct peer_row *peers;
	size_t n_peers;
	struct slice pin_name; /* of the Kubo pins that the source made */
	struct arena *mem;     /* reset for each pin */
	enum exit_code code;
};

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* `path` is a data directory, a store directory or a configuration file.  The environment describes
 * the destination, so it is not read. */
static bool open_source(const char *path, struct arena *mem, struct offline *out, struct err *err)
{
	struct config_result *loaded = arena_new_of(mem, struct config_result);
	const char *inner = arena_printf(mem, "%s/store", path);

	if (is_directory(inner)) {
		path = inner;
	} else if (!is_directory(path)) {
		if (!config_load(&(struct config_input){ .file = path }, mem, loaded, err))
			return false;
		if (loaded->config.store.kind == STORE_SCYLLA)
			out->cluster = &loaded->config;
		path = store_path(&loaded->config, mem);
	}
	if (offline_open(path, OFFLINE_READ, out, err))
		return true;
	if (err->code == ERR_UNAVAILABLE && !out->cluster)
		err_wrap(err, "Stop the source's server, or migrate from a backup");
	return false;
}

/* ---- nodes ---- */

static json_t *labels_of(const struct peer_row *peer, const json_t *there)
{
	json_t *body = json_object(), *tags = json_array();

	for (size_t i = 0; i < peer->tags.n; i++)
		json_array_append_new(tags, json_stringn((const char *)peer->tags.at[i].ptr,
							 peer->tags.at[i].len));
	if (peer->tags.n > 0 && json_array_size(json_object_get(there, "tags")) == 0)
		json_object_set(body, "tags", tags);
	if (peer->zone.len > 0 && json_string_length(json_object_get(there, "zone")) == 0)
		json_object_set_new(body, "zone",
				    json_stringn((const char *)peer->zone.ptr, peer->zone.len));
	if (peer->name.len > 0 && json_string_length(json_object_get(there, "name")) == 0)
		json_object_set_new(body, "name",
				    json_stringn((const char *)peer->name.ptr, peer->name.len));
	json_decref(tags);
	return body;
}

/* Gives a node the zone, tags and name that it had, unless it has its own. */
static enum exit_code copy_node(struct migration *m, const struct peer_row *peer)
{
	struct slice id = peer_binary_of(peer->peer_id, m->in->mem);
	const json_t *there = migration_node(m, id);
	CLEANUP(json) json_t *body = labels_of(peer, there);

	if (peer->wish == PEER_FORGOTTEN || m->mode == MIGRATION_VERIFY)
		return EXIT_DONE;
	if (!there)
		return migration_require_node(m, id);
	if (json_object_size(body) == 0 || m->mode != MIGRATION_IMPORT)
		return EXIT_DONE;
	return client_call(&m->client, "PATCH",
			   arena_printf(m->in->mem, "/v1/peers/%.*s", SLICE_FMT(peer->peer_id)),
			   body, NULL);
}

/* ---- owners and keys ---- */

static enum exit_code send_rows(struct migration *m, enum table table, const void **rows, size_t n,
				struct arena *mem)
{
	const char *name = table == TABLE_OWNERS ? "owners" : "keys";
	CLEANUP(buf_free) struct buf body = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	struct json_writer w = json_writer(&body);
	enum exit_code code;

	json_begin_object(&w);
	json_key_bool(&w, "write", m->mode == MIGRATION_IMPORT);
	json_key(&w, name);
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++)
		accounts_write_row(&w, table, rows[i]);
	json_end_array(&w);
	json_end_object(&w);
	code = migration_post(&m->client, "/v1/migration/accounts", buf_slice(&body), &reply);
	for (size_t i = 0; i < n && !code; i++) {
		struct slice found = json_slice(json_array_get(json_object_get(reply, name), i));
		const char *what =
			table == TABLE_OWNERS
				? arena_printf(
					  mem, "owner %.*s",
					  SLICE_FMT(((const struct owner_row *)rows[i])->owner))
				: arena_printf(
					  mem, "key %.*s",
					  SLICE_FMT(((const struct api_key *)rows[i])->key_id));

		if (slice_eq_str(found, "different"))
			migration_differs(m, what,
					  "exists in Pinfold with other settings, which were kept");
		else if (slice_eq_str(found, "missing") && m->mode == MIGRATION_VERIFY)
			migration_differs(m, what, "missing in Pinfold");
	}
	return code;
}

static bool export_keys(struct offline *from, const void **rows, size_t n, struct arena *mem,
			struct err *err)
{
	CLEANUP(keys_free) struct keys *keys = NULL;
	struct api_key *exported = arena_new_array(mem, struct api_key, n);

	if (!keys_open(from->store, &from->clock, &from->rand, &keys, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		exported[i] = keys_export(keys, rows[i], mem);
		rows[i] = &exported[i];
	}
	return true;
}

static enum exit_code copy_table(struct source *s, enum table table)
{
	CLEANUP(arena_free) struct arena *previous UNUSED = NULL; /* holds `after` */
	const void *after = NULL, **rows;
	enum exit_code code = EXIT_DONE;
	struct err err;

	for (size_t n = ROWS_MAX; !code && n == ROWS_MAX;) {
		CLEANUP(arena_free) struct arena *mem = arena_new();

		if (!store_rows(s->from.store, table, after, ROWS_MAX, mem, &rows, &n, &err))
			return offline_failed(&err);
		if (n == 0)
			break;
		if (table == TABLE_API_KEYS && !export_keys(&s->from, rows, n, mem, &err))
			return offline_failed(&err);
		code = send_rows(s->m, table, rows, n, mem);
		after = rows[n - 1];
		arena_free(previous);
		previous = TAKE(mem);
	}
	return code;
}

/* ---- pins ---- */

static struct slice_list holders_of(const struct source *s, const struct scanned_pin *scanned)
{
	struct slice_list ids = { arena_new_array(s->mem, struct slice, scanned->n_copies), 0 };

	for (size_t k = 0; k < scanned->n_copies; k++) {
		const struct copy *c = &scanned->copies[k];

		for (size_t i = 0; i < s->n_peers; i++)
			if (s->peers[i].peer_no == c->peer_no && c->desired &&
			    c->state == COPY_PINNED)
				ids.at[ids.n++] = peer_binary_of(s->peers[i].peer_id, s->mem);
	}
	return ids;
}

/* The source's own Kubo pins, and those that it took over in an earlier migration. */
static struct slice_list owned_names(const struct source *s, struct slice_list inherited)
{
	struct slice_list names = { arena_new_array(s->mem, struct slice, inherited.n + 1), 0 };

	for (; names.n < inherited.n; names.n++)
		names.at[names.n] = inherited.at[names.n];
	names.at[names.n++] = s->pin_name;
	return names;
}

static bool on_pin(void *ctx, const struct scanned_pin *scanned, struct slice position)
{
	struct source *s = ctx;
	const struct fact *create = scanned->request->create, *now = scanned->request->revision;
	struct import_pin pin = { .owner = create->owner,
				  .settings = { now->tags, now->zones, now->peer_tags,
						now->priority, now->expires_at } };
	uint32_t bucket = 0;

	arena_reset(s->mem);
	pin.pin = cluster_pin_of(scanned->request, s->mem);
	pin.pin.migration = (struct pin_migration){
		.source_id = SLICE_OF(create->request_id.bytes, sizeof(create->request_id.bytes)),
		.holders = holders_of(s, scanned),
		.owned_names = owned_names(s, pin.pin.migration.owned_names),
	};
	for (size_t i = 0; i < STORE_POSITION_BUCKET; i++)
		bucket = bucket << 8 | position.ptr[i];
	s->m->share = (double)bucket / (double)(UINT32_C(1) << BUCKET_BITS);
	s->code = migration_add(s->m, &pin);
	return s->code == EXIT_DONE;
}

static enum exit_code copy_all(struct source *s)
{
	struct migration *m = s->m;
	struct store *store = s->from.store;
	enum exit_code code;
	uint64_t denials;
	struct err err;

	if (!store_peers(store, m->in->mem, &s->peers, &s->n_peers, &err) ||
	    !peer_map_load(store, m->in->mem, &m->map, &err) ||
	    !deny_changes(store, &denials, &err))
		return offline_failed(&err);
	if (denials > 0)
		fputs("warning: The deny list of the source is not migrated. Copy it with `pinfold "
		      "deny "
		      "ls` and `pinfold deny add`.\n",
		      stderr);
	code = migration_use_map(m);
	for (size_t i = 0; i < s->n_peers && !code; i++)
		code = copy_node(m, &s->peers[i]);
	if (!code && !m->client.owner)
		code = copy_table(s, TABLE_OWNERS);
	if (!code && !m->client.owner)
		code = copy_table(s, TABLE_API_KEYS);
	if (!code &&
	    !store_scan(store, (struct slice){ 0 }, 0, 1, (struct slice){ 0 }, on_pin, s, &err))
		return offline_failed(&err);
	return code ? code : s->code;
}

enum exit_code source_store(struct migration *m, const char *from)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	struct source s = { .m = m, .mem = scratch };
	struct arena *mem = m->in->mem;
	enum exit_code code;
	const char *id;
	struct err err;

	if (!open_source(from, mem, &s.from, &err))
		return offline_failed(&err);
	id = store_id(s.from.store);
	m->source = slice_str(arena_printf(mem, "store %s", id));
	s.pin_name = slice_str(arena_printf(mem, "pinfold/%s", id));
	if (strcmp(id, member(mem, m->status, "store_id", "")) == 0)
		code = usage_error(m->in, "%s is this server's own store, or a backup of it.",
				   from);
	else
		code = copy_all(&s);
	offline_close(&s.from);
	return code;
}

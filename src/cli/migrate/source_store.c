/* Another Pinfold store, with all its state. */
#include <stdlib.h>
#include <sys/stat.h>

#include "base/counted.h"
#include "cli/migrate/kept_content.h"
#include "cli/migrate/sources.h"
#include "cli/migrate/store_move.h"
#include "migrate/accounts.h"
#include "planning/wanted.h"
#include "service/access/members.h"
#include "service/pins/gateway_gaps.h"
#include "service/recovery.h"
#include "store/kept.h"
#include "store/schema.h"

#define ROWS_MAX 100 /* owners or keys in one call */

struct replaced_pin {
	struct request_ref ref;
	int64_t created_at;
};

struct source {
	struct store_move move;
	struct slice pin_name;    /* of the Kubo pins that the source made */
	struct gateway_gaps gaps; /* of the source; none unless the target has a gateway */
	struct arena *mem;        /* reset for each CID */
	enum exit_code code;
	uint64_t n_unpinning; /* copies that the source was about to remove */
	struct replaced_pin
		*replaced; /* that wait for the end of the scan, in the command's arena */
	size_t n_replaced, cap_replaced;
};

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* `path` is a data directory, a store directory or a configuration file.  The environment describes
 * the destination, so it is not read. */
static bool open_source(const char *path, struct arena *mem, struct offline *out, bool *is_backup,
			struct err *err)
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
	} else {
		*is_backup = !slice_ends_with(slice_str(path), "/store") &&
			     !slice_ends_with(slice_str(path), "/store/");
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
	if (peer->max_fetches > 0 && !json_object_get(there, "max_fetches"))
		json_object_set_new(body, "max_fetches", json_integer(peer->max_fetches));
	json_decref(tags);
	return body;
}

/* Gives a node the zone, tags and name that it had, unless it has its own.  In a whole move it also
 * stays paused or draining. */
static enum exit_code copy_node(struct migration *m, const struct peer_row *peer, bool whole)
{
	struct slice id = peer_binary_of(peer->peer_id, m->in->mem);
	const json_t *there = migration_node(m, id);
	CLEANUP(json) json_t *body = labels_of(peer, there);
	const char *path = arena_printf(m->in->mem, "/v1/peers/%.*s", SLICE_FMT(peer->peer_id));
	enum exit_code code = EXIT_DONE;

	if (peer->wish == PEER_FORGOTTEN || m->mode != MIGRATION_IMPORT || !there)
		return EXIT_DONE;
	if (json_object_size(body) > 0)
		code = client_call(&m->client, "PATCH", path, body, NULL);
	if (code || !whole || peer->wish == PEER_ACTIVE)
		return code;
	return client_call(&m->client, "POST",
			   arena_printf(m->in->mem, "%s/%s", path,
					peer->wish == PEER_PAUSED ? "pause" : "drain"),
			   NULL, NULL);
}

static enum exit_code require_nodes(const struct store_move *s)
{
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < s->n_peers && !code && s->m->mode != MIGRATION_VERIFY; i++)
		if (s->peers[i].wish != PEER_FORGOTTEN)
			code = migration_require_node(s->m, peer_binary_of(s->peers[i].peer_id,
									   s->m->in->mem));
	return code;
}

/* ---- owners and keys ---- */

struct accounts {
	struct store_move *s;
	enum table table;
	bool held; /* they are only compared */
	struct arena *mem;
	const void *rows[ROWS_MAX];
	size_t n;
};

static void take_result(struct accounts *a, const void *row, struct slice found)
{
	const struct owner_row *owner = row;
	struct migration *m = a->s->m;
	const char *what = a->table == TABLE_OWNERS
				   ? arena_printf(a->mem, "owner %.*s", SLICE_FMT(owner->owner))
				   : arena_printf(a->mem, "key %.*s",
						  SLICE_FMT(((const struct api_key *)row)->key_id));

	if (slice_eq_str(found, "different"))
		migration_differs(m, what,
				  "exists in Pinfold with other settings, which were kept");
	else if (slice_eq_str(found, "missing") && m->mode == MIGRATION_VERIFY)
		migration_differs(m, what, "missing in Pinfold");
	else if (slice_eq_str(found, "missing") && a->held)
		migration_differs(m, what, "not copied, because one of its restrictions was not");
	if (slice_eq_str(found, "different") && a->table == TABLE_OWNERS)
		json_object_setn_new(a->s->held_owners, (const char *)owner->owner.ptr,
				     owner->owner.len, json_true());
}

static enum exit_code send_accounts(struct accounts *a)
{
	const char *name = a->table == TABLE_OWNERS ? "owners" : "keys";
	struct migration *m = a->s->m;
	CLEANUP(buf_free) struct buf body = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	struct json_writer w = json_writer(&body);
	enum exit_code code;

	json_begin_object(&w);
	json_key_bool(&w, "write", m->mode == MIGRATION_IMPORT && !a->held);
	json_key(&w, name);
	json_begin_array(&w);
	for (size_t i = 0; i < a->n; i++)
		row_json_write(&w, a->table, a->rows[i]);
	json_end_array(&w);
	json_end_object(&w);
	code = migration_post(&m->client, "/v1/migration/accounts", buf_slice(&body),
			      migration_effect(m), &reply);
	for (size_t i = 0; i < a->n && !code; i++)
		take_result(a, a->rows[i],
			    json_slice(json_array_get(json_object_get(reply, name), i)));
	a->n = 0;
	arena_reset(a->mem);
	return code;
}

static enum exit_code add_account(void *ctx, const void *row, struct arena *mem)
{
	struct accounts *a = ctx;
	struct api_key key;

	if (a->table == TABLE_API_KEYS) {
		key = keys_export(a->s->keys, row, mem);
		row = &key;
		if (a->held != store_move_holds(a->s, key.owner,
						slice_str(arena_printf(mem, KEY_SUBJECT "%.*s",
								       SLICE_FMT(key.key_id)))))
			return EXIT_DONE;
	}
	a->rows[a->n++] = row_copy(a->table, row, a->mem);
	return a->n < ROWS_MAX ? EXIT_DONE : send_accounts(a);
}

static enum exit_code copy_accounts(struct store_move *s, enum table table, bool held)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct accounts a = { s, table, held, mem };
	enum exit_code code = each_source_row(s, table, add_account, &a);

	return code || a.n == 0 ? code : send_accounts(&a);
}

/* ---- the deny list and idempotency keys ---- */

static enum exit_code add_row(void *ctx, const void *row, struct arena *mem UNUSED)
{
	struct row_batch *batch = ctx;
	const struct op_dedup *op = row;

	if (batch->table == TABLE_OP_DEDUP &&
	    (op->state != OP_DONE || op->expires_at <= clock_wall_us(&batch->s->from->clock)))
		return EXIT_DONE;
	return row_batch_add(batch, row);
}

static enum exit_code copy_table(struct store_move *s, enum table table)
{
	struct row_batch batch = { s, table, true };

	return row_batch_end(&batch, each_source_row(s, table, add_row, &batch));
}

/* ---- pins ---- */

static struct slice_list holders_of(const struct source *s, const struct scanned_pin *scanned)
{
	struct slice_list ids = { arena_new_array(s->mem, struct slice, scanned->n_copies), 0 };

	for (size_t k = 0; k < scanned->n_copies; k++) {
		const struct copy *c = &scanned->copies[k];

		for (size_t i = 0; i < s->move.n_peers; i++)
			if (s->move.peers[i].peer_no == c->peer_no && c->desired &&
			    copy_status(c).holds != HOLDS_NOTHING)
				ids.at[ids.n++] = peer_binary_of(s->move.peers[i].peer_id, s->mem);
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

static int by_peer(const void *a, const void *b)
{
	const uint32_t x = ((const struct copy *)a)->peer_no, y = ((const struct copy *)b)->peer_no;

	return (x > y) - (x < y);
}

/* An update that raced with the replacement may be the later of the two. */
static struct pin_replacement replacement_of(const struct request *r)
{
	if (r->life != REQUEST_REPLACED)
		return (struct pin_replacement){ 0 };
	return (struct pin_replacement){ .rev = r->end->rev > r->revision->rev
							? r->end->rev
							: r->revision->rev + 1,
					 .by = r->end->replaced_by,
					 .cid = r->end->heir_cid,
					 .is_kept = request_is_kept(r) };
}

static struct pin_original original_of(const struct source *s, const struct scanned_pin *scanned)
{
	const struct fact *create = scanned->request->create;
	struct copy *copies = arena_new_array(s->mem, struct copy, scanned->n_copies);
	size_t n = 0;

	for (size_t i = 0; i < scanned->n_copies; i++) {
		copies[n] = scanned->copies[i];
		copies[n].peer_no = store_move_peer_no(&s->move, copies[n].peer_no);
		n += copies[n].desired && copies[n].peer_no != 0 && !copy_is_ahead(&copies[n]);
	}
	if (n > 1)
		qsort(copies, n, sizeof(*copies), by_peer);
	return (struct pin_original){ .created_at = create->created_at,
				      .rev = scanned->request->revision->rev,
				      .cid_base = create->cid_base,
				      .origins = request_origins(scanned->request),
				      .allocations = create->allocations,
				      .copies = copies,
				      .n_copies = n,
				      .replaces = create->replaces,
				      .replaced = replacement_of(scanned->request) };
}

static enum exit_code add_pin(struct source *s, const struct scanned_pin *scanned)
{
	const struct fact *create = scanned->request->create, *now = scanned->request->revision;
	struct import_pin pin = { .owner = create->owner,
				  .settings = { .values = now->settings,
						.given = SETTINGS_BESIDE_CLUSTER } };

	pin.pin = cluster_pin_of(scanned->request, s->mem);
	if (gateway_gaps_withhold(&s->gaps, create->created_at, now->meta))
		pin.pin.metadata =
			pin_meta_with_gateway(pin.pin.metadata, &SLICE_LIT("off"), s->mem);
	pin.pin.migration = (struct pin_migration){
		.source_id = SLICE_OF(create->request_id.bytes, sizeof(create->request_id.bytes)),
		.holders = holders_of(s, scanned),
		.owned_names = owned_names(s, pin.pin.migration.owned_names),
	};
	if (s->move.move.whole)
		pin.original = original_of(s, scanned);
	return migration_add(s->move.m, &pin);
}

static void defer_replaced(struct source *s, const struct fact *create)
{
	struct arena *mem = s->move.m->in->mem;

	s->replaced =
		arena_grow(mem, s->replaced, s->n_replaced, &s->cap_replaced, sizeof(*s->replaced));
	s->replaced[s->n_replaced++] =
		(struct replaced_pin){ .ref = { .cid = arena_copy(mem, create->cid),
						.owner = arena_copy(mem, create->owner),
						.id = create->request_id },
				       .created_at = create->created_at };
}

static int newest_first(const void *a, const void *b)
{
	const int64_t x = ((const struct replaced_pin *)a)->created_at,
		      y = ((const struct replaced_pin *)b)->created_at;

	return (x < y) - (x > y);
}

/* The server releases content whose replacement it does not know, so that must have arrived before. */
static enum exit_code add_replaced(struct source *s, const struct request_ref *ref)
{
	struct store *store = s->move.from->store;
	const struct owner_pin *replacement;
	struct request *requests;
	struct cid_view view;
	struct err err;

	arena_reset(s->mem);
	if (!store_view(store, ref->cid, s->mem, &view, &err))
		return offline_failed(&err);
	for (size_t i = requests_fold(view.facts, view.n_facts, s->mem, &requests); i-- > 0;) {
		const struct request *r = &requests[i];
		enum exit_code code;

		if (r->life != REQUEST_REPLACED || ulid_cmp(&r->create->request_id, &ref->id) != 0)
			continue;
		if (!store_find(store, ref->owner, r->end->replaced_by, s->mem, &replacement, &err))
			return offline_failed(&err);
		code = replacement ? EXIT_DONE : migration_drain(s->move.m);
		return code ? code
			    : add_pin(s, &(struct scanned_pin){ .request = r,
								.copies = view.copies,
								.n_copies = view.n_copies });
	}
	return EXIT_DONE;
}

static enum exit_code add_requests(struct source *s, const struct cid_view *view)
{
	struct offline *from = s->move.from;
	struct wanted_request *requests;
	enum exit_code code = EXIT_DONE;
	struct err err;
	size_t n;

	if (!wanted_requests(from->store, view, clock_wall_us(&from->clock), s->mem, &requests, &n,
			     NULL, &err))
		return offline_failed(&err);
	for (size_t i = 0; i < n && !code; i++) {
		const struct request *r = requests[i].request;
		struct scanned_pin pin = { .request = r,
					   .copies = view->copies,
					   .n_copies = view->n_copies };

		if (!requests[i].wanted)
			continue;
		if (r->life == REQUEST_REPLACED && s->move.move.whole) {
			defer_replaced(s, r->create);
			continue;
		}
		if (r->life == REQUEST_REPLACED) {
			pin.request = kept_content_entry(r, view, s->mem);
			if (!pin.request)
				continue;
			if (!kept_content_warn(&s->move, r, s->mem, &err))
				return offline_failed(&err);
		}
		code = add_pin(s, &pin);
	}
	return code;
}

static bool on_cid(void *ctx, const struct cid_view *view, struct slice position,
		   bool read_ends UNUSED)
{
	struct source *s = ctx;
	uint32_t bucket = 0;

	arena_reset(s->mem);
	for (size_t i = 0; i < STORE_POSITION_BUCKET; i++)
		bucket = bucket << 8 | position.ptr[i];
	s->move.m->share = (double)bucket / (double)(UINT32_C(1) << BUCKET_BITS);
	for (size_t i = 0; i < view->n_copies; i++)
		s->n_unpinning += !view->copies[i].desired &&
				  copy_status(&view->copies[i]).holds != HOLDS_NOTHING;
	s->code = add_requests(s, view);
	return s->code == EXIT_DONE;
}

/* A pin that the source withheld from its gateway opts out of the target's.  A target without a gateway
 * withholds it by itself. */
static enum exit_code read_gaps(struct source *s)
{
	CLEANUP(json) json_t *gateway = NULL;
	const enum exit_code code =
		client_call(&s->move.m->client, "GET", "/v1/gateway", NULL, &gateway);
	struct err err;

	if (code || !json_is_true(json_object_get(gateway, "enabled")))
		return code;
	if (!gateway_gaps_read(s->move.from->store, &s->gaps, &err))
		return offline_failed(&err);
	return EXIT_DONE;
}

static enum exit_code copy_pins(struct source *s)
{
	struct err err;

	if (!store_scan_cids(s->move.from->store, 0, 1, (struct slice){ 0 }, on_cid, s, &err))
		return offline_failed(&err);
	if (s->n_unpinning > 0 && s->move.m->mode != MIGRATION_VERIFY)
		migration_warns(s->move.m, "removed content",
				arena_printf(s->mem,
					     "the source had not yet unpinned %s, which may stay "
					     "on the nodes; see `pinfold drift --foreign`",
					     counted(s->n_unpinning, "Kubo pin").text));
	if (!s->code)
		s->code = migration_drain(s->move.m);
	if (s->n_replaced > 1)
		qsort(s->replaced, s->n_replaced, sizeof(*s->replaced), newest_first);
	for (size_t i = 0; i < s->n_replaced && !s->code; i++)
		s->code = add_replaced(s, &s->replaced[i].ref);
	return s->code ? s->code : migration_drain(s->move.m);
}

/* ---- the steps of migrate/move_rules.h ---- */

/* A source that lacks recent changes makes the target wait as after a restore.  Customers may have
 * renewed pins, paid, and been invoiced since a backup. */
static enum exit_code find_doubt(struct store_move *s, enum move_doubt *out)
{
	const struct documents docs = { s->from->store, &s->from->clock };
	struct holds holds;
	struct err err;

	if (!recovery_read(&docs, s->m->in->mem, &holds, &err))
		return offline_failed(&err);
	*out = s->stale || holds.restored_at > 0 ? DOUBT_RESTORED
	       : holds.billing_paused            ? DOUBT_BILLING
						 : DOUBT_NONE;
	if (s->move.stage > STAGE_BEGUN || s->m->mode != MIGRATION_IMPORT)
		*out = DOUBT_NONE;
	s->stale |= holds.cleaned != holds.epoch;
	return EXIT_DONE;
}

static void warn_of_doubt(struct store_move *s, enum move_doubt doubt)
{
	if (doubt == DOUBT_RESTORED)
		migration_warns(
			s->m, "restore mode",
			"the source may lack recent pins, renewals and payments, so nothing is "
			"unpinned or invoiced; see `pinfold status`, and `pinfold drift --foreign` "
			"for pins that were made since the backup");
	if (doubt == DOUBT_RESTORED && s->move.whole)
		migration_warns(s->m, "closed",
				"the source may lack revocations and opt-outs, so only admins are "
				"admitted; repeat them, and run `pinfold store open`");
	if (doubt == DOUBT_BILLING && s->move.whole)
		migration_warns(s->m, "billing",
				"paused, as in the source; run `pinfold billing resume`");
}

static enum exit_code copy_before_pins(struct store_move *s)
{
	enum move_doubt doubt = DOUBT_NONE;
	enum exit_code code = find_doubt(s, &doubt);

	if (!code)
		code = store_move_history(s);
	if (!code)
		code = store_move_documents(s, STEP_LEDGER);
	if (!code)
		code = store_move_reach(s, STAGE_LEDGER_MOVED, doubt);
	if (!code)
		warn_of_doubt(s, doubt);
	if (!code)
		code = store_move_documents(s, STEP_RESTRICTIONS);
	return code ? code : copy_accounts(s, TABLE_OWNERS, false);
}

static enum exit_code copy_after_pins(struct store_move *s)
{
	enum exit_code code = copy_table(s, TABLE_DENY_LIST);

	if (!code && s->move.whole && s->move.stage < STAGE_COMPLETE)
		code = copy_table(s, TABLE_OP_DEDUP);
	if (!code)
		code = store_move_documents(s, STEP_QUEUES);
	if (!code)
		code = store_move_documents(s, STEP_ROLES);
	if (!code)
		code = copy_accounts(s, TABLE_API_KEYS, false);
	if (!code)
		code = copy_accounts(s, TABLE_API_KEYS, true);
	if (!code)
		code = store_move_report_corrupt_blocks(s);
	if (!code)
		store_move_report_left(s);
	return code ? code
		    : store_move_reach(s,
				       s->m->counts.differences + s->m->counts.refused > 0
					       ? STAGE_COMPLETE
					       : STAGE_VERIFIED,
				       DOUBT_NONE);
}

static enum exit_code copy_all(struct source *source)
{
	struct store_move *s = &source->move;
	struct migration *m = s->m;
	const bool pins_only = m->client.owner != NULL;
	enum exit_code code;
	struct err err;

	if (!store_peers(s->from->store, m->in->mem, &s->peers, &s->n_peers, &err) ||
	    !peer_map_load(s->from->store, m->in->mem, &m->map, &err))
		return offline_failed(&err);
	code = pins_only ? EXIT_DONE : store_move_check_names(s);
	if (!code)
		code = migration_use_map(m);
	if (!code)
		code = require_nodes(s);
	if (!code && !pins_only)
		code = store_move_open(s);
	if (!code && !pins_only)
		code = store_move_record_names(s);
	for (size_t i = 0; i < s->n_peers && !code; i++)
		code = copy_node(m, &s->peers[i], s->move.whole && s->move.stage == STAGE_BEGUN);
	if (!code && !pins_only)
		code = copy_before_pins(s);
	if (!code)
		code = read_gaps(source);
	if (!code)
		code = copy_pins(source);
	return code || pins_only ? code : copy_after_pins(s);
}

enum exit_code source_store(struct migration *m, const char *from)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	CLEANUP(offline_close) struct offline offline = { 0 };
	struct source s = { { m, &offline }, .mem = scratch };
	struct arena *mem = m->in->mem;
	enum exit_code code;
	const char *id;
	struct err err;

	if (!open_source(from, mem, &offline, &s.move.stale, &err))
		return offline_failed(&err);
	id = store_id(offline.store);
	m->source = slice_str(arena_printf(mem, "store %s", id));
	s.pin_name = slice_str(arena_printf(mem, "pinfold/%s", id));
	if (strcmp(id, member(mem, m->status, "store_id", "")) == 0)
		return usage_error(m->in, "%s is this server's own store, or a backup of it.",
				   from);
	code = copy_all(&s);
	store_move_close(&s.move);
	return code;
}

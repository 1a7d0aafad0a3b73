/* /v1/migration: the server's side of `pinfold migrate` and of an export while it runs. */
#include "migrate/accounts.h"
#include "migrate/export.h"
#include "migrate/holders.h"
#include "migrate/move.h"
#include "migrate/namesakes.h"
#include "migrate/shards.h"
#include "migrate/wire.h"
#include "migrate/writer.h"
#include "nodes/client.h"
#include "offsite/archive.h"
#include "role/api/call.h"
#include "role/api/v1/v1_recovery.h"
#include "service/adoption.h"
#include "service/offsite_state.h"
#include "service/pins/gateway_default.h"

struct body {
	const json_t *pins, *owners, *keys, *names;
	struct slice peer_map, owner, source, cursor;
	bool write, complete, skip_unreachable;
};

#define AT(member) .offset = offsetof(struct body, member)

/* The document that *body points into, or NULL after an error was sent. */
static struct json_doc *read_body(struct call *c, const struct json_field *fields, size_t n,
				  struct body *body)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct err why;
	uint64_t given;

	*body = (struct body){ 0 };
	if (!doc ||
	    json_fields(json_root(doc), "", fields, n, JSON_UNKNOWN_REFUSED, body, &given, &why))
		return TAKE(doc);
	reply_error(c, API_INVALID, why.text);
	return NULL;
}

/* ---- pins ---- */

static bool ask_node(struct call *c, const struct peer_row *peer, struct cluster_pin *const *pins,
		     size_t n, struct err *why)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(kubo_free) struct kubo *kubo = nodes_client(o->nodes, peer->peer_no, o->clock);

	if (!kubo)
		return err_set(why, ERR_UNAVAILABLE,
			       "this server has no connection to that Kubo node");
	return holders_find(&(struct holder_node){ kubo, peer_binary_of(peer->peer_id, c->mem) },
			    o->clock, pins, n, c->mem, why);
}

/* Asks the nodes about new pins that came without holders.  *problem names a node that could not be
 * asked, unless such nodes are skipped. */
static bool find_holders(struct call *c, const struct body *body, struct migrate_item *items,
			 const char **problem, struct err *err)
{
	size_t n = 0, n_items = json_array_size(body->pins), n_peers = 0;
	struct cluster_pin **pins = arena_new_array(c->mem, struct cluster_pin *, n_items);
	struct peer_row *peers = NULL;
	struct err why;

	for (size_t i = 0; i < n_items; i++)
		if (migrate_needs_write(&items[i]) && items[i].in.pin.migration.holders.n == 0)
			pins[n++] = &items[i].in.pin;
	if (n > 0 && !store_peers(c->api->options.store, c->mem, &peers, &n_peers, err))
		return false;
	for (size_t i = 0; i < n_peers && !*problem; i++) {
		if (peers[i].wish == PEER_FORGOTTEN ||
		    (body->skip_unreachable && peers[i].down_reason.len > 0))
			continue;
		if (!ask_node(c, &peers[i], pins, n, &why) && !body->skip_unreachable)
			*problem = arena_printf(
				c->mem,
				"Cannot ask node %.*s which pins it holds (%s). Start the node, or "
				"pass --skip-missing-nodes to fetch its content again.",
				SLICE_FMT(peers[i].peer_id), why.text);
	}
	return true;
}

static bool reply_items(struct call *c, const struct migrate_item *items, size_t n)
{
	struct json_writer w = reply_writer(c);
	char id[ULID_TEXT_MAX];

	json_begin_object(&w);
	json_key(&w, "results");
	json_begin_array(&w);
	for (const struct migrate_item *item = items; item < items + n; item++) {
		json_begin_object(&w);
		json_key_cstr(&w, "found", migrate_outcome_name(item->outcome));
		if (item->detail)
			json_key_cstr(&w, "detail", item->detail);
		if (item->outcome == MIGRATE_SAME || item->outcome == MIGRATE_DIFFERENT) {
			ulid_text(&item->id, id);
			json_key_cstr(&w, "id", id);
		}
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

static struct migrate_item *read_items(struct call *c, const json_t *pins)
{
	struct migrate_item *items =
		arena_new_array(c->mem, struct migrate_item, json_array_size(pins));
	const json_t *pin;
	struct err why;
	size_t i;

	json_array_foreach(pins, i, pin)
	{
		if (!wire_read_pin(pin, c->mem, &items[i].in, &why)) {
			items[i].outcome = MIGRATE_REFUSED;
			items[i].detail = arena_printf(c->mem, "%s", why.text);
		}
		if (items[i].in.owner.len == 0)
			items[i].in.owner = c->owner;
	}
	return items;
}

/* Records the imported pins, one record for each run of the same owner. */
static bool record_imports(struct call *c, const struct migrate_item *items, size_t n,
			   struct err *err)
{
	CLEANUP(buf_free) struct buf lines = { 0 };

	for (size_t i = 0; i < n; i++) {
		const struct slice owner = items[i].in.owner;

		if (migrate_needs_write(&items[i]))
			pins_add_line(&lines, NULL, items[i].in.pin.cid);
		if (lines.len == 0 || (i + 1 < n && slice_eq(items[i + 1].in.owner, owner)))
			continue;
		if (!call_audit_effect(c, ACTION_STORE_WRITE, owner, buf_slice(&lines), err))
			return false;
		lines.len = 0;
	}
	return true;
}

static bool read_gateway_defaults(struct call *c, struct migrate_item *items, size_t n,
				  struct err *err)
{
	for (struct migrate_item *item = items; item < items + n; item++)
		if (item->outcome == MIGRATE_MISSING &&
		    !gateway_default_is_off(c->api->options.pins, item->in.owner,
					    &item->gateway_off, err))
			return false;
	return true;
}

static bool note_import(struct call *c, struct err *err)
{
	const struct api_orders *orders = &c->api->options.orders;

	return !orders->note_import || orders->note_import(orders->ctx, err);
}

/* Imported copies are not reported by a node, so the off-site copy does not hear of them. */
static bool order_scan(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;

	return !api_has_offsite(o) || offsite_order(&o->access->docs, ORDER_SCAN, NULL, err);
}

/* The second note also follows a failure, which may have written some. */
static bool write_items(struct call *c, struct migrate_item *items, size_t n, struct err *err)
{
	bool has_work = false;

	for (size_t i = 0; i < n; i++)
		has_work |= migrate_needs_write(&items[i]);
	if (!has_work)
		return store_sync(c->api->options.store, store_mark(c->api->options.store), err);
	if (!read_gateway_defaults(c, items, n, err) || !note_import(c, err))
		return false;
	if (migrate_write(c->api->options.store, items, n, c->mem, err))
		return record_imports(c, items, n, err) && note_import(c, err) &&
		       order_scan(c, err);
	(void)note_import(c, &(struct err){ 0 });
	return false;
}

bool v1_migration_pins(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "pins", JSON_LIST, .required = true, AT(pins) },
		{ "write", JSON_FLAG, AT(write) },
		{ "complete", JSON_FLAG, AT(complete) },
		{ "skip_unreachable", JSON_FLAG, AT(skip_unreachable) },
	};
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	struct store *store = c->api->options.store;
	size_t n = json_array_size(body.pins);
	const char *problem = NULL;
	struct migrate_item *items;
	struct holds holds;

	if (!doc)
		return true;
	if (n > MIGRATE_BATCH_MAX)
		return reply_error(c, API_INVALID, "pins may have at most 1000 entries.");
	items = read_items(c, body.pins);
	if (!v1_read_holds(c, &holds, err) ||
	    !migrate_compare(store, holds_expiry_time(&holds, clock_wall_us(c->api->options.clock)),
			     items, n, c->mem, err) ||
	    (body.write && !find_holders(c, &body, items, &problem, err)))
		return false;
	if (problem)
		return reply_error(c, API_CONFLICT, problem);
	c->target = arena_printf(c->mem, "%s %zu pins", body.write ? "import" : "compare", n);
	if (body.write && !write_items(c, items, n, err))
		return false;
	if (body.complete && !shards_set_incomplete(store, false, err))
		return false;
	return reply_items(c, items, n);
}

/* ---- peers, owners and keys ---- */

bool v1_migration_peers(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "peer_map", JSON_STR, .required = true, AT(peer_map) },
	};
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	struct peer_map map = { 0 };
	struct err why;

	if (!doc)
		return true;
	if (!peer_map_parse(body.peer_map, c->mem, &map, &why))
		return reply_error(c, API_INVALID, why.text);
	c->target = "peer map";
	return peer_map_save(c->api->options.store, &map, err) && reply_empty(c, 204);
}

static bool read_rows(struct call *c, const json_t *array, enum table table, const void ***rows,
		      struct err *why)
{
	*rows = arena_new_array(c->mem, const void *, json_array_size(array));
	for (size_t i = 0; i < json_array_size(array); i++)
		if (!accounts_read_row(json_array_get(array, i), table, c->mem, &(*rows)[i], why))
			return false;
	return true;
}

static bool record_account(struct call *c, enum table table, const void *row, struct err *err)
{
	const struct api_key *key = row;

	if (table == TABLE_OWNERS)
		return call_audit_effect(c, ACTION_STORE_WRITE,
					 ((const struct owner_row *)row)->owner, SLICE_LIT("owner"),
					 err);
	return call_audit_effect(
		c, ACTION_STORE_WRITE, key->owner,
		slice_str(arena_printf(c->mem, "key %.*s", SLICE_FMT(key->key_id))), err);
}

static bool put_rows(struct call *c, struct json_writer *w, enum table table, const void **rows,
		     size_t n, bool write, struct err *err)
{
	json_key(w, table == TABLE_OWNERS ? "owners" : "keys");
	json_begin_array(w);
	for (size_t i = 0; i < n; i++) {
		enum account_state was;

		if (!accounts_put(c->api->options.store, table, rows[i], write, &was, err))
			return false;
		if (write && was == ACCOUNT_MISSING && !record_account(c, table, rows[i], err))
			return false;
		json_cstr(w, account_state_name(was));
	}
	json_end_array(w);
	return true;
}

static bool read_names(struct call *c, const struct body *body, struct slice_list *out,
		       struct err *why)
{
	out->n = json_array_size(body->names);
	out->at = arena_new_array(c->mem, struct slice, out->n);
	if (out->n > MIGRATE_BATCH_MAX || (out->n > 0 && body->source.len != STORE_ID_TEXT_LEN))
		return err_set(
			why, ERR_INVALID,
			"names takes at most 1000 owners, and needs a store's id in source.");
	for (size_t i = 0; i < out->n; i++) {
		out->at[i] = json_slice(json_array_get(body->names, i));
		if (!owner_valid(out->at[i]))
			return err_set(why, ERR_INVALID, "names must hold the names of owners.");
	}
	return true;
}

static bool put_names(struct call *c, struct json_writer *w, const struct body *body,
		      struct slice_list names, struct err *err)
{
	const struct documents *docs = &c->api->options.access->docs;
	bool *is_namesake = arena_new_array(c->mem, bool, names.n);

	if (body->write && !namesakes_accept(docs, body->source, names, err))
		return false;
	if (!namesakes_find(docs, body->source, names, is_namesake, err))
		return false;
	json_key(w, "names_in_use");
	json_begin_array(w);
	for (size_t i = 0; i < names.n; i++)
		if (is_namesake[i])
			json_str(w, names.at[i]);
	json_end_array(w);
	return true;
}

bool v1_migration_accounts(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "owners", JSON_LIST, AT(owners) }, { "keys", JSON_LIST, AT(keys) },
		{ "names", JSON_LIST, AT(names) },   { "source", JSON_STR, AT(source) },
		{ "write", JSON_FLAG, AT(write) },
	};
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);
	const void **owners, **keys;
	struct slice_list names;
	struct err why;

	if (!doc)
		return true;
	if (!read_rows(c, body.owners, TABLE_OWNERS, &owners, &why) ||
	    !read_rows(c, body.keys, TABLE_API_KEYS, &keys, &why) ||
	    !read_names(c, &body, &names, &why))
		return reply_error(c, API_INVALID, why.text);
	c->target = arena_printf(c->mem, "%s %zu owners and %zu keys",
				 body.write ? "import" : "compare", json_array_size(body.owners),
				 json_array_size(body.keys));
	json_begin_object(&w);
	if (!put_rows(c, &w, TABLE_OWNERS, owners, json_array_size(body.owners), body.write, err) ||
	    !put_rows(c, &w, TABLE_API_KEYS, keys, json_array_size(body.keys), body.write, err))
		return false;
	if (names.n > 0 && !put_names(c, &w, &body, names, err))
		return false;
	json_end_object(&w);
	buf_add_slice(&c->res->body, buf_slice(&out));
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_json(c, 200);
}

/* ---- finish and export ---- */

bool v1_migration_finish(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct json_writer w = reply_writer(c);
	struct shards_retired shards;
	bool is_moving;

	if (!shards_retire(o->store, o->pins, &shards, err) || !adoption_finish(o->store, err))
		return false;
	if (!order_scan(c, err) || !move_is_incomplete(o->store, &is_moving, err))
		return false;
	order_log(c, "finish migration", "", "pending", "finished");
	json_begin_object(&w);
	json_key_u64(&w, "shard_parts_removed", shards.removed);
	json_key_u64(&w, "sharded_pins_waiting", shards.roots_waiting);
	json_key_bool(&w, "import_incomplete", shards.incomplete);
	json_key_bool(&w, "move_incomplete", is_moving);
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_migration_export(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "owner", JSON_STR, AT(owner) },
		{ "peer_map", JSON_STR, AT(peer_map) },
		{ "source", JSON_STR, AT(source) },
		{ "cursor", JSON_STR, AT(cursor) },
	};
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	const struct export_options options = { body.owner, body.peer_map, body.source };
	struct json_writer w = reply_writer(c);
	struct slice cursor = { 0 };
	struct export_page page;

	if (!doc)
		return true;
	if (!wire_read_bytes(body.cursor, "cursor", c->mem, &cursor, err) ||
	    !export_page(c->api->options.store, &options, cursor, c->mem, &page, err))
		return err->code == ERR_INVALID && reply_error(c, API_INVALID, err->text);
	c->target = arena_printf(c->mem, "export %llu pins", (unsigned long long)page.pins);
	if (owner_valid(body.owner))
		c->target_owner = arena_copy(c->mem, body.owner);
	json_begin_object(&w);
	json_key_str(&w, "text", page.text);
	wire_write_bytes(&w, "cursor", page.cursor);
	json_key_u64(&w, "pins", page.pins);
	json_key_u64(&w, "lossy", page.lossy);
	json_key_u64(&w, "unmapped", page.unmapped);
	json_key_u64(&w, "kept", page.kept);
	json_end_object(&w);
	return reply_json(c, 200);
}

#include "cli/access_carry.h"

#include <stdlib.h>

#include "cli/offline.h"
#include "model/revision.h"
#include "model/version.h"
#include "records/follow_record.h"
#include "service/documents.h"
#include "service/restored.h"
#include "store/schema.h"

#define PAGE 1000

struct opted_out_pin {
	struct slice cid;
	struct ulid id;
};

static void add_row(struct carried_rows *rows, const void *row, struct arena *mem)
{
	rows->at = arena_grow(mem, rows->at, rows->n, &rows->cap, sizeof(*rows->at));
	rows->at[rows->n++] = row;
}

static json_t *body_of(const struct document *row)
{
	return json_loadb((const char *)row->body.ptr, row->body.len, 0, NULL);
}

static int compare_names(const void *left, const void *right)
{
	const struct document *a = *(const void *const *)left, *b = *(const void *const *)right;
	const int order = slice_cmp(a->scope, b->scope);

	return order != 0 ? order : slice_cmp(a->key, b->key);
}

/* ---- documents: each rule restricts `edit` as far as `old` is, and says whether that changed it ---- */

typedef bool restrict_fn(const json_t *old, struct doc_edit *edit);

static bool restrict_tokens(const json_t *old, struct doc_edit *edit)
{
	return json_integer_value(json_object_get(old, "before")) >
		       json_integer_value(json_object_get(edit->body, "before")) &&
	       json_object_set(edit->body, "before", json_object_get(old, "before")) == 0;
}

static bool restrict_owner(const json_t *old UNUSED, struct doc_edit *edit)
{
	return !edit->exists;
}

static bool restrict_default(const json_t *old, struct doc_edit *edit)
{
	if (json_is_true(json_object_get(old, "published")))
		return false;
	return !json_is_false(json_object_get(edit->body, "published")) &&
	       json_object_set_new(edit->body, "published", json_false()) == 0;
}

/* The next version of a followed name gets the follow's setting, not that of the last version. */
static bool restrict_follow(const json_t *old, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow was = { 0 }, is = { 0 };
	struct err malformed;

	if (!edit->exists || !follow_decode(old, mem, &was, &malformed) ||
	    !follow_decode(edit->body, mem, &is, &malformed))
		return false;
	if (!pin_meta_opts_out(was.pin.meta) || pin_meta_opts_out(is.pin.meta))
		return false;
	is.pin.meta = pin_meta_with_gateway(is.pin.meta, &SLICE_LIT("off"), mem);
	is.pin.given |= SETTING_GATEWAY;
	follow_encode(&is, edit->body);
	return true;
}

/* NULL for a kind that is not carried in this way. */
static restrict_fn *rule_of(enum document_kind kind)
{
	static restrict_fn *const rules[DOCUMENT_KINDS] = {
		[DOCUMENT_REVOCATION] = restrict_tokens,
		[DOCUMENT_GATEWAY_OPT_OUT] = restrict_owner,
		[DOCUMENT_GATEWAY_DEFAULT] = restrict_default,
		[DOCUMENT_FOLLOW] = restrict_follow,
	};

	return rules[kind];
}

/* ---- the old store ---- */

static bool read_table(struct store *store, enum table table, struct access_carry *c,
		       struct err *err)
{
	const void **rows = NULL;

	for (size_t n = PAGE; n == PAGE;) {
		if (!store_rows(store, table, rows ? rows[n - 1] : NULL, PAGE, c->mem, &rows, &n,
				err))
			return false;
		for (size_t i = 0; i < n; i++) {
			if (table == TABLE_API_KEYS)
				add_row(&c->keys, rows[i], c->mem);
			else if (((const struct owner_row *)rows[i])->disabled)
				add_row(&c->disabled_owners, rows[i], c->mem);
		}
	}
	return true;
}

static bool read_document(const struct documents *docs UNUSED, enum document_kind kind,
			  const struct document *row, void *carry, struct err *err UNUSED)
{
	struct access_carry *c = carry;

	if (kind == DOCUMENT_GRANT || rule_of(kind))
		add_row(kind == DOCUMENT_GRANT ? &c->grants : &c->documents,
			row_copy(TABLE_DOCUMENTS, row, c->mem), c->mem);
	return true;
}

/* A pin that has opted out and then ended counts too, because the restore brings it back. */
static bool read_pins(void *carry, const struct cid_view *view, struct slice position UNUSED,
		      bool read_ends UNUSED)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	struct access_carry *c = carry;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, scratch, &requests);

	for (const struct request *r = requests; r < requests + n; r++) {
		struct opted_out_pin *pin;

		if (!r->create || !r->revision || !pin_meta_opts_out(r->revision->meta))
			continue;
		pin = arena_new_of(c->mem, struct opted_out_pin);
		*pin = (struct opted_out_pin){ .cid = arena_copy(c->mem, view->cid),
					       .id = r->create->request_id };
		add_row(&c->opted_out_pins, pin, c->mem);
	}
	return true;
}

static bool read_store(const char *path, struct access_carry *c, bool *is_closed, struct err *err)
{
	CLEANUP(offline_close) struct offline old = { 0 };

	if (!offline_open(path, OFFLINE_READ, &old, err))
		return false;
	c->store_id = arena_printf(c->mem, "%s", store_id(old.store));
	if (!restored_is_closed(old.store, is_closed, err) ||
	    !read_table(old.store, TABLE_API_KEYS, c, err) ||
	    !read_table(old.store, TABLE_OWNERS, c, err) ||
	    !documents_each(&(struct documents){ .store = old.store, .clock = &old.clock },
			    read_document, c, err))
		return false;
	c->has_all_grants = true;
	if (c->grants.n > 1)
		qsort(c->grants.at, c->grants.n, sizeof(*c->grants.at), compare_names);
	return store_scan_cids(old.store, 0, 1, (struct slice){ 0 }, read_pins, c, err);
}

struct access_carry access_carry_read(const char *path, struct arena *mem)
{
	struct access_carry carry = { .mem = mem };
	bool is_closed = false;
	struct err err;

	if (!read_store(path, &carry, &is_closed, &err))
		carry.gap = arena_printf(mem, "the old store cannot be read: %s", err.text);
	else if (is_closed)
		carry.gap = "the old store was still closed after an earlier restore";
	return carry;
}

/* ---- the restored store ---- */

/* The old store can be the earlier of the two, if it came from an earlier backup. */
static struct api_key restricted_key(const struct api_key *restored, const struct api_key *old)
{
	struct api_key key = *restored;

	if (key.revoked_at == 0)
		key.revoked_at = old->revoked_at;
	if (old->prev_until > key.prev_until || slice_eq(old->prev_hash, key.hash)) {
		key.hash = old->hash;
		key.prev_hash = old->prev_hash;
		key.prev_until = old->prev_until;
	}
	return key;
}

static bool write_key(struct store *store, const struct api_key *old, size_t *changed,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void *restored;
	struct api_key key;

	if (!store_row(store, TABLE_API_KEYS, old, mem, &restored, err))
		return false;
	if (!restored)
		return true;
	key = restricted_key(restored, old);
	if (row_eq(TABLE_API_KEYS, restored, &key))
		return true;
	++*changed;
	return store_swap_row(store, TABLE_API_KEYS, restored, &key, &(bool){ false }, err);
}

static bool write_owner(struct store *store, const struct owner_row *old, size_t *changed,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct owner_row row = { .owner = old->owner };
	const void *restored;

	if (!store_row(store, TABLE_OWNERS, old, mem, &restored, err))
		return false;
	if (restored)
		row = *(const struct owner_row *)restored;
	if (row.disabled)
		return true;
	row.disabled = true;
	row.updated_at = old->updated_at;
	++*changed;
	return store_swap_row(store, TABLE_OWNERS, restored, &row, &(bool){ false }, err);
}

struct restricting {
	restrict_fn *rule;
	const json_t *old;
	bool has_changed;
};

static enum doc_step edit_document(void *ctx, struct doc_edit *edit)
{
	struct restricting *r = ctx;

	r->has_changed = r->rule(r->old, edit);
	return r->has_changed ? DOC_PUT : DOC_KEEP;
}

static bool write_document(const struct documents *docs, const struct document *old,
			   struct access_counts *changed, struct err *err)
{
	const struct doc_name name = { .kind = document_kind_of(document_schema_find(old->kind)),
				       .scope = old->scope,
				       .key = old->key };
	CLEANUP(json_decref) json_t *body = body_of(old);
	struct restricting r = { .rule = rule_of(name.kind), .old = body };

	if (!documents_edit(docs, name, edit_document, &r, err))
		return false;
	*(name.kind == DOCUMENT_REVOCATION ? &changed->credentials : &changed->opt_outs) +=
		r.has_changed;
	return true;
}

static bool has_role(const json_t *grant, const json_t *role)
{
	const json_t *roles = json_object_get(grant, "roles");

	for (size_t i = 0; i < json_array_size(roles); i++)
		if (json_equal(json_array_get(roles, i), role))
			return true;
	return false;
}

/* Takes the roles that the old store lacks out of one of the restored store's grants. */
static bool write_grant(const struct documents *docs, enum document_kind kind,
			const struct document *row, void *carry, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	CLEANUP(json_decref) json_t *old = NULL;
	const struct doc_name name = { .kind = kind, .scope = row->scope, .key = row->key };
	const struct doc_name index = { .kind = DOCUMENT_MEMBER,
					.scope = row->key,
					.key = row->scope };
	struct access_carry *c = carry;
	const void *key = row, *const *found = NULL;
	json_t *roles;
	size_t n;

	if (kind != DOCUMENT_GRANT)
		return true;
	if (c->grants.n > 0)
		found = bsearch(&key, c->grants.at, c->grants.n, sizeof(key), compare_names);
	old = found ? body_of(*found) : NULL;
	body = body_of(row);
	roles = json_object_get(body, "roles");
	n = json_array_size(roles);
	for (size_t i = n; i-- > 0;)
		if (!has_role(old, json_array_get(roles, i)))
			json_array_remove(roles, i);
	if (json_array_size(roles) == n)
		return true;
	c->changed.roles++;
	if (json_array_size(roles) > 0)
		return documents_put(docs, name, body, 0, err);
	return documents_delete(docs, name, &(bool){ false }, err) &&
	       documents_delete(docs, index, &(bool){ false }, err);
}

struct opting_out {
	struct ulid id;
	bool has_changed;
};

/* It passes no gate, because a policy, a debt or a suspension must not keep a pin public. */
static bool opt_out(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		    struct cid_change *out, struct err *err UNUSED)
{
	const struct revision_change change = {
		.values.meta =
			pin_meta_with_gateway((struct pair_list){ 0 }, &SLICE_LIT("off"), mem),
		.sets = SETTING_GATEWAY,
	};
	struct opting_out *o = ctx;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (const struct request *r = requests; r < requests + n; r++) {
		struct fact *next;

		if (r->life != REQUEST_LIVE || ulid_cmp(&r->create->request_id, &o->id) != 0)
			continue;
		if (pin_meta_opts_out(r->revision->meta))
			break;
		next = arena_new_of(mem, struct fact);
		*next = revision_next(r->revision, &change, version_next(r->last_rev, now_us, 0),
				      mem);
		*out = (struct cid_change){ .facts = next, .n_facts = 1 };
		o->has_changed = true;
	}
	return true;
}

static bool write_opt_out(struct store *store, const struct opted_out_pin *pin, size_t *changed,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct opting_out o = { .id = pin->id };
	void *ctx = &o;

	if (!store_change(store, &pin->cid, &ctx, 1, opt_out, mem, err))
		return false;
	*changed += o.has_changed;
	return true;
}

static bool write_all(struct access_carry *c, const struct documents *docs, struct err *err)
{
	struct access_counts *n = &c->changed;
	bool ok = !c->has_all_grants || documents_each(docs, write_grant, c, err);

	for (size_t i = 0; ok && i < c->keys.n; i++)
		ok = write_key(docs->store, c->keys.at[i], &n->credentials, err);
	for (size_t i = 0; ok && i < c->disabled_owners.n; i++)
		ok = write_owner(docs->store, c->disabled_owners.at[i], &n->owners, err);
	for (size_t i = 0; ok && i < c->documents.n; i++)
		ok = write_document(docs, c->documents.at[i], n, err);
	for (size_t i = 0; ok && i < c->opted_out_pins.n; i++)
		ok = write_opt_out(docs->store, c->opted_out_pins.at[i], &n->opt_outs, err);
	return ok;
}

bool access_carry_write(struct access_carry *carry, const char *path, struct err *err)
{
	CLEANUP(offline_close) struct offline restored = { 0 };
	struct err why;

	if (!offline_open(path, OFFLINE_CHANGE, &restored, err))
		return false;
	if (!carry->store_id || strcmp(carry->store_id, store_id(restored.store)) != 0)
		return true;
	/* A backup of the first format cannot take all of them. */
	if (!write_all(carry,
		       &(struct documents){ .store = restored.store, .clock = &restored.clock },
		       &why))
		carry->gap = arena_printf(carry->mem, "the backup cannot take them: %s", why.text);
	if (!carry->gap && !restored_open(restored.store, err))
		return false;
	return store_sync(restored.store, store_mark(restored.store), err);
}

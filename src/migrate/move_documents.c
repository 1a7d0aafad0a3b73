#include "migrate/move_documents.h"

#include "auth/bytes.h"
#include "service/audit/personal.h"
#include "service/fields.h"
#include "service/follows/schedule.h"
#include "service/follows/site_keys.h"
#include "service/webhooks/endpoints.h"

static const struct sealed_field {
	enum document_kind kind;
	const char *name, *purpose;
	struct digest (*derive)(const struct digest *configured); /* NULL: that is used directly */
} sealed_fields[] = {
	{ DOCUMENT_TOTP, "secret", "totp", NULL },
	{ DOCUMENT_WEBHOOK, "sealed_secrets", SIGNING_PURPOSE, signing_key_from },
	{ DOCUMENT_SITE_KEY, "sealed", SIGNING_PURPOSE, signing_key_from },
};

json_t *move_source_keys(const struct keys *keys)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *object = json_object();

	for (size_t i = 0; i < ARRAY_LEN(sealed_fields); i++) {
		const struct digest key = keys_derive(keys, sealed_fields[i].purpose);

		doc_set_text(object, sealed_fields[i].purpose, hex_text(digest_slice(&key), mem));
	}
	return object;
}

static const struct sealed_field *sealed_field_of(enum document_kind kind, const json_t *body)
{
	for (size_t i = 0; i < ARRAY_LEN(sealed_fields); i++)
		if (sealed_fields[i].kind == kind && json_object_get(body, sealed_fields[i].name))
			return &sealed_fields[i];
	return NULL;
}

/* `own` is the key of version 0 in the store that the body comes from. */
static bool open_secret(const struct move_target *t, const struct sealed_field *field,
			const json_t *body, struct digest own, struct arena *mem,
			struct slice *plain)
{
	const uint32_t version = (uint32_t)doc_int(body, "key_version");
	struct versioned_key found = { 0 };
	struct err unknown;

	if (version > 0 && (!secrets_find(t->secrets, SECRET_TOTP_KEY, version, &found, &unknown) ||
			    !found.version))
		return false;
	if (version > 0)
		own = field->derive ? field->derive(&found.key) : found.key;
	return unseal(&own, doc_text(body, field->name), mem, plain);
}

/* Makes `body` valid in the target.  A secret that `stored` already has keeps its stored form, so
 * that the two compare equal.  False if the secret cannot be decrypted. */
static bool reseal(const struct move_target *t, const struct sealed_field *field, json_t *body,
		   const json_t *stored, struct arena *mem)
{
	const struct digest ours = keys_derive(t->keys, field->purpose);
	struct slice plain, has;
	struct digest theirs;

	if (!hex_parse(doc_text(t->source_keys, field->purpose), theirs.bytes, DIGEST_LEN) ||
	    !open_secret(t, field, body, theirs, mem, &plain))
		return false;
	if (stored && open_secret(t, field, stored, ours, mem, &has) && slice_eq(has, plain)) {
		json_object_set(body, field->name, json_object_get(stored, field->name));
		doc_set_int(body, "key_version", doc_int(stored, "key_version"));
	} else if (doc_int(body, "key_version") == 0) {
		doc_set_text(body, field->name, seal(&ours, plain, t->rand, mem));
	}
	return true;
}

struct edit {
	const struct move_target *target;
	enum document_kind kind;
	const json_t *body;
	int64_t expires_at;
	struct arena *mem;
	enum row_outcome was;
};

static enum doc_step merge_document(void *ctx, struct doc_edit *edit)
{
	struct edit *e = ctx;
	CLEANUP(json_decref) json_t *body = json_deep_copy(e->body);
	const struct sealed_field *field = sealed_field_of(e->kind, body);
	const json_t *stored = edit->exists ? edit->body : NULL;
	bool replace = e->target->replace;

	e->was = ROW_UNREADABLE;
	if (field && !reseal(e->target, field, body, stored, e->mem))
		return DOC_KEEP;
	if (stored && e->kind == DOCUMENT_AUDIT_KEY) {
		personal_keys_join(body, stored);
		replace = true;
	}
	e->was = !stored                    ? ROW_MISSING
		 : json_equal(body, stored) ? ROW_SAME
		 : replace                  ? ROW_MISSING
					    : ROW_DIFFERENT;
	if (e->was != ROW_MISSING || !e->target->write)
		return DOC_KEEP;
	json_object_clear(edit->body);
	json_object_update(edit->body, body);
	edit->expires_at = e->expires_at;
	return DOC_PUT;
}

bool move_document(const struct move_target *target, const struct document *doc,
		   enum row_outcome *was, struct err *err)
{
	const struct document_schema *schema = document_schema_find(doc->kind);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref)
	json_t *body = json_loadb((const char *)doc->body.ptr, doc->body.len, 0, NULL);
	struct edit e = { target, .body = body, .expires_at = doc->expires_at, .mem = mem };
	const struct follow_ref follow = { doc->scope, doc->key };
	struct webhook endpoint;
	bool schedules;

	if (!schema)
		return err_set(
			err, ERR_INVALID,
			"This server does not know a kind of document of the source. Upgrade it.");
	if (!json_is_object(body) || doc->scope.len == 0 || doc->key.len == 0 ||
	    schema->migration == DOC_MIGRATE_LOCAL)
		return err_set(err, ERR_INVALID, "A document of the kind %s cannot be imported.",
			       schema->name);
	e.kind = document_kind_of(schema);
	if (e.kind == DOCUMENT_WEBHOOK && target->write &&
	    !(webhook_decode(body, mem, &endpoint, err) &&
	      endpoints_index(&target->docs, &endpoint, err)))
		return false;
	if (e.kind == DOCUMENT_SITE_KEY && target->write &&
	    !site_key_index(&target->docs, doc->key, body, err))
		return false;
	/* The schedule is the target's own, and a follow without an entry is never visited. */
	schedules = e.kind == DOCUMENT_FOLLOW && target->write;
	if ((schedules && !schedule_announce(&target->docs, follow, err)) ||
	    !documents_edit(&target->docs, (struct doc_name){ e.kind, doc->scope, doc->key },
			    merge_document, &e, err) ||
	    (schedules && e.was == ROW_MISSING && !schedule_wake(&target->docs, follow, err)))
		return false;
	*was = e.was;
	return true;
}

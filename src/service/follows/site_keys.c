#include "service/follows/site_keys.h"

#include "service/follows/current.h"

#define BUCKETS 16

static struct doc_name bucket_name(unsigned bucket, struct arena *mem)
{
	return (struct doc_name){ .kind = DOCUMENT_SITE_KEY,
				  .scope = slice_str(arena_printf(mem, "%u", bucket)),
				  .key = SLICE_LIT("") };
}

static struct doc_name name_of(const struct site_ref *ref, struct arena *mem)
{
	struct doc_name name = bucket_name(digest_of(ref->owner).bytes[0] % BUCKETS, mem);

	name.key = slice_str(arena_printf(mem, "%.*s %s", SLICE_FMT(ref->owner), ref->label.text));
	return name;
}

static bool decode(const json_t *body, struct arena *mem, struct site_key *out, struct err *err)
{
	*out = (struct site_key){ 0 };
	return fields_read(&(struct field_context){ .mem = mem }, site_key_fields, body, out,
			   err) ||
	       err_wrap(err, "the stored key of a site is damaged");
}

bool site_key_get(const struct documents *docs, const struct site_ref *ref, struct arena *mem,
		  const struct site_key **out, struct err *err)
{
	struct site_key *key = arena_new_of(mem, struct site_key);
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, name_of(ref, mem), &body, err))
		return false;
	*out = body ? key : NULL;
	return !body || decode(body, mem, key, err);
}

static bool decrypt(const struct signing *vault, const struct site_key *stored,
		    struct ipns_key *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err ignored;
	struct slice seed;

	if (!signing_unseal(vault, stored->sealed, stored->key_version, mem, &seed, &ignored) ||
	    seed.len != IPNS_KEY_LEN)
		return false;
	memcpy(out->seed, seed.ptr, IPNS_KEY_LEN);
	return true;
}

bool site_key_open(const struct signing *vault, const struct site_ref *ref, struct ipns_key *out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct site_key *stored;

	if (!site_key_get(&vault->docs, ref, mem, &stored, err))
		return false;
	if (!stored)
		return err_set(err, ERR_INVALID, "the site %s has no key", ref->label.text);
	return decrypt(vault, stored, out) ||
	       err_set(err, ERR_INVALID,
		       "the key of %s cannot be decrypted; have an operator restore the secret "
		       "totp_key_%u, or import the key again",
		       ref->label.text, stored->key_version);
}

struct change {
	const struct signing *vault;
	const struct ipns_key *key; /* to encrypt; may be NULL */
	bool may_create;
	const struct site *removed; /* may be NULL */

	struct arena *mem;
	struct site_key result;
};

static enum doc_step edit_key(void *ctx, struct doc_edit *edit)
{
	struct change *c = ctx;
	struct site_key *stored = &c->result;

	if (!edit->exists || !decode(edit->body, c->mem, stored, &(struct err){ 0 })) {
		if (!c->may_create)
			return DOC_KEEP;
		*stored = (struct site_key){ .name = ipns_key_name(c->key) };
	}
	if (c->key && strcmp(ipns_key_name(c->key).text, stored->name.text) != 0)
		return DOC_KEEP;
	if (c->key)
		stored->sealed = signing_seal(c->vault, SLICE_OF(c->key->seed, IPNS_KEY_LEN),
					      &stored->key_version, c->mem);
	if (c->removed) {
		stored->sequence = c->removed->sequence;
		stored->last_number = c->removed->last_number;
	}
	fields_write(&(struct field_context){ 0 }, site_key_fields, stored, edit->body);
	return DOC_PUT;
}

static bool set_listed(const struct documents *docs, struct slice owner,
		       const struct ipns_name *key, bool is_listed, struct err *err)
{
	return follows_list_site(
		docs, (struct follow_ref){ .owner = owner, .name = slice_str(key->text) }, key,
		is_listed, err);
}

bool site_key_index(const struct documents *docs, struct slice key, const json_t *body,
		    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct site_key stored;

	return decode(body, mem, &stored, err) &&
	       set_listed(docs, slice_cut(&key, ' '), &stored.name, true, err);
}

bool site_key_put(const struct signing *vault, const struct site_ref *ref,
		  const struct ipns_key *key, struct arena *mem, struct site_key *out,
		  struct err *err)
{
	struct change change = { .vault = vault, .key = key, .may_create = true, .mem = mem };

	if (!documents_edit(&vault->docs, name_of(ref, mem), edit_key, &change, err))
		return false;
	*out = change.result;
	return set_listed(&vault->docs, ref->owner, &out->name, true, err);
}

bool site_key_keep_counters(const struct documents *docs, const struct site_ref *ref,
			    const struct site *removed, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return documents_edit(docs, name_of(ref, mem), edit_key,
			      &(struct change){ .removed = removed, .mem = mem }, err);
}

bool site_key_delete(const struct documents *docs, const struct site_ref *ref, bool *found,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct site_key *key = NULL;

	if (!site_key_get(docs, ref, mem, &key, err) && err->code != ERR_CORRUPT)
		return false;
	if (key && *key->name.text && !set_listed(docs, ref->owner, &key->name, false, err))
		return false;
	return documents_delete(docs, name_of(ref, mem), found, err);
}

struct listing {
	struct slice owner;
	struct arena *mem;
	struct pair_list keys;
	size_t cap;
};

static bool list_key(void *ctx, struct doc_name name, const json_t *body, bool *go_on,
		     struct err *err)
{
	struct listing *l = ctx;
	struct site_key key;

	*go_on = slice_eq(slice_cut(&name.key, ' '), l->owner);
	if (!*go_on)
		return true;
	if (!decode(body, l->mem, &key, err))
		return false;
	l->keys.at = arena_grow(l->mem, l->keys.at, l->keys.n, &l->cap, sizeof(*l->keys.at));
	l->keys.at[l->keys.n++] =
		(struct pair){ .key = arena_copy(l->mem, name.key),
			       .value = arena_copy(l->mem, slice_str(key.name.text)) };
	return true;
}

bool site_keys_list(const struct documents *docs, struct slice owner, struct arena *mem,
		    struct pair_list *out, struct err *err)
{
	struct listing listing = { .owner = owner, .mem = mem };

	if (!documents_walk(docs, name_of(&(struct site_ref){ .owner = owner }, mem), list_key,
			    &listing, err))
		return false;
	*out = listing.keys;
	return true;
}

/* The renewal of its site reports a key that cannot be read. */
static bool refresh_key(void *ctx, struct doc_name name, const json_t *body, bool *go_on UNUSED,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct signing *vault = ctx;
	struct site_key stored;
	struct ipns_key key;

	if (!decode(body, mem, &stored, &(struct err){ 0 }))
		return true;
	/* Release 0.5.0 deletes the listing with the site. */
	if (!site_key_index(&vault->docs, name.key, body, err))
		return false;
	if (stored.key_version >= secrets_current(vault->secrets, SECRET_TOTP_KEY).version ||
	    !decrypt(vault, &stored, &key))
		return true;
	return documents_edit(&vault->docs, name, edit_key,
			      &(struct change){ .vault = vault, .key = &key, .mem = mem }, err);
}

bool site_keys_refresh(const struct signing *vault, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct signing own = *vault;

	for (unsigned bucket = 0; bucket < BUCKETS; bucket++)
		if (!documents_walk(&vault->docs, bucket_name(bucket, mem), refresh_key, &own, err))
			return false;
	return true;
}

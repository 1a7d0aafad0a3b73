#include "service/access/members.h"

#include "auth/did.h"
#include "model/excerpt.h"

static struct doc_name grant_name(struct slice subject, struct slice owner)
{
	return (struct doc_name){ DOCUMENT_GRANT, subject, owner };
}

static struct doc_name index_name(struct slice subject, struct slice owner)
{
	return (struct doc_name){ DOCUMENT_MEMBER, owner, subject };
}

bool subject_parse(struct slice text, struct arena *mem, struct slice *out, struct err *err)
{
	bool is_key = slice_starts_with(text, KEY_SUBJECT) &&
		      text.len == strlen(KEY_SUBJECT) + API_KEY_ID_LEN;
	bool is_oidc = slice_starts_with(text, "oidc:") && slice_count(text, ':') >= 2;
	struct did did;

	if (slice_starts_with(text, "did:")) {
		if (!did_parse(text, mem, &did, err))
			return false;
		*out = slice_str(did.text);
		return true;
	}
	if (!owner_valid(text) || (!is_key && !is_oidc))
		return err_set(
			err, ERR_INVALID,
			"subject is \"%s\"; it must be key:ID, oidc:ISSUER:IDENTITY or a DID, "
			"as `pinfold auth whoami` shows it",
			excerpt(text).text);
	*out = text;
	return true;
}

static unsigned roles_in(const json_t *body)
{
	const json_t *names = json_object_get(body, "roles");
	enum user_role role;
	unsigned roles = 0;

	for (size_t i = 0; i < json_array_size(names); i++)
		if (user_role_parse(json_slice(json_array_get(names, i)), &role))
			roles |= ROLE_BIT(role);
	return roles;
}

static bool decode_grant(const json_t *body, struct arena *mem, const void **out,
			 struct err *err UNUSED)
{
	unsigned *roles = arena_new_of(mem, unsigned);

	*roles = roles_in(body);
	*out = roles;
	return true;
}

bool members_roles(struct access *access, struct slice subject, struct slice owner, unsigned *out,
		   struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(access->cache, &access->docs, grant_name(subject, owner),
			    ACCESS_CACHE_US, decode_grant, &entry, err))
		return false;
	*out = *(const unsigned *)entry->value;
	return true;
}

static bool stored_roles(struct access *access, struct slice subject, struct slice owner,
			 unsigned *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(&access->docs, grant_name(subject, owner), &body, err))
		return false;
	*out = roles_in(body);
	return true;
}

struct role_change {
	unsigned add, remove, before, after;
};

static enum doc_step change_roles(void *ctx, struct doc_edit *edit)
{
	struct role_change *change = ctx;
	json_t *names = json_array();

	change->before = roles_in(edit->body);
	change->after = (change->before & ~change->remove) | change->add;
	for (enum user_role role = 0; role < USER_ROLES; role++)
		if (change->after & ROLE_BIT(role))
			json_array_append_new(names, json_string(user_role_name(role)));
	json_object_set_new(edit->body, "roles", names);
	return change->after ? DOC_PUT : DOC_DELETE;
}

static bool add_to_index(struct access *access, const struct membership *m, struct err *err)
{
	CLEANUP(json_decref) json_t *empty = json_object();
	bool created;

	return documents_create(&access->docs, index_name(m->subject, m->owner), empty, 0, &created,
				err);
}

/* Re-reads the grant after deleting the index entry, because it may have been made again. */
static bool remove_from_index(struct access *access, const struct membership *m, struct err *err)
{
	unsigned roles;
	bool found;

	return documents_delete(&access->docs, index_name(m->subject, m->owner), &found, err) &&
	       stored_roles(access, m->subject, m->owner, &roles, err) &&
	       (roles == 0 || add_to_index(access, m, err));
}

static struct doc_name default_name(struct slice subject)
{
	return (struct doc_name){ DOCUMENT_DEFAULT_OWNER, subject, SLICE_LIT("default") };
}

struct default_owner {
	struct slice recorded; /* empty: nothing is */
	struct slice usable;   /* empty: a sign-in must name its owner */
	bool is_member;        /* of any owner */
};

/* Without a record, the result is that of earlier releases: the DID's own owner, else the first by
 * name. */
static bool find_default(struct access *access, struct slice did, struct arena *mem,
			 struct default_owner *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	unsigned kept = 0, own, everywhere;
	struct membership_page first;

	if (!documents_get(&access->docs, default_name(did), &body, err))
		return false;
	*out = (struct default_owner){ arena_copy(mem,
						  json_slice(json_object_get(body, "owner"))) };
	if ((out->recorded.len > 0 && !stored_roles(access, did, out->recorded, &kept, err)) ||
	    !stored_roles(access, did, did, &own, err) ||
	    !stored_roles(access, did, ALL_OWNERS, &everywhere, err) ||
	    !members_of_subject(access, did, SLICE_LIT(""), 1, mem, &first, err))
		return false;
	out->is_member = first.n > 0;
	if (kept)
		out->usable = out->recorded;
	else if (own || everywhere || access->options.wallet.register_roles)
		out->usable = did;
	else if (!body && first.n > 0 && owner_valid(first.at[0].owner))
		out->usable = first.at[0].owner;
	return true;
}

bool members_default_owner(struct access *access, struct slice did, struct arena *mem,
			   struct slice *out, struct err *err)
{
	struct default_owner found;

	if (!find_default(access, did, mem, &found, err))
		return false;
	*out = found.usable;
	return true;
}

/* Of concurrent writers that saw the same record, the first wins. */
static enum doc_step record_default(void *ctx, struct doc_edit *edit)
{
	const struct default_owner *next = ctx;

	if (!slice_eq(json_slice(json_object_get(edit->body, "owner")), next->recorded))
		return DOC_KEEP;
	json_object_set_new(edit->body, "owner",
			    json_stringn((const char *)next->usable.ptr, next->usable.len));
	return DOC_PUT;
}

bool members_keep_default(struct access *access, struct slice did, struct slice joining,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct default_owner next;

	if (!find_default(access, did, mem, &next, err))
		return false;
	if (next.is_member && next.recorded.len > 0)
		return true;
	if (next.usable.len == 0 && !next.is_member)
		next.usable = slice_eq(joining, ALL_OWNERS) ? did : joining;
	return next.usable.len == 0 || slice_eq(next.usable, next.recorded) ||
	       documents_edit(&access->docs, default_name(did), record_default, &next, err);
}

bool members_set_default(struct access *access, struct slice did, struct slice owner,
			 struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_pack("{ss%}", "owner", (const char *)owner.ptr, owner.len);

	return documents_put(&access->docs, default_name(did), body, 0, err);
}

bool members_change(struct access *access, struct membership *member, unsigned add, unsigned remove,
		    unsigned *before, struct err *err)
{
	struct doc_name name = grant_name(member->subject, member->owner);
	struct role_change change = { .add = add, .remove = remove };
	bool ok;

	if (slice_starts_with(member->subject, "did:") &&
	    !members_keep_default(access, member->subject, add ? member->owner : SLICE_LIT(""),
				  err))
		return false;
	if (add && !add_to_index(access, member, err))
		return false;
	ok = documents_edit(&access->docs, name, change_roles, &change, err);
	cache_forget_document(access->cache, name);
	if (!ok)
		return false;
	member->roles = change.after;
	*before = change.before;
	if (change.after ? add_to_index(access, member, err)
			 : remove_from_index(access, member, err))
		return true;
	err->code = ERR_TIMEOUT; /* the roles did change */
	return false;
}

bool members_of_owner(struct access *access, struct slice owner, struct slice after, size_t limit,
		      struct arena *mem, struct membership_page *out, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *subject;
	json_t *body;

	if (!documents_list(&access->docs, index_name(after, owner), limit, &page, err))
		return false;
	*out = (struct membership_page){ arena_new_array(mem, struct membership, limit) };
	json_object_foreach(page, subject, body)
	{
		struct membership member = { arena_copy(mem, slice_str(subject)), owner };

		if (!stored_roles(access, member.subject, owner, &member.roles, err))
			return false;
		if (member.roles)
			out->at[out->n++] = member;
		if (json_object_size(page) == limit)
			out->next = member.subject;
	}
	return true;
}

bool members_of_subject(struct access *access, struct slice subject, struct slice after,
			size_t limit, struct arena *mem, struct membership_page *out,
			struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *owner;
	json_t *body;

	if (!documents_list(&access->docs, grant_name(subject, after), limit, &page, err))
		return false;
	*out = (struct membership_page){ arena_new_array(mem, struct membership,
							 json_object_size(page)) };
	json_object_foreach(page, owner, body)
	{
		out->at[out->n++] = (struct membership){ subject, arena_copy(mem, slice_str(owner)),
							 roles_in(body) };
	}
	if (out->n == limit)
		out->next = out->at[limit - 1].owner;
	return true;
}

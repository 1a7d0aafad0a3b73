/* /v1/members: who holds which roles for the owner that is acted for, or for all owners. */
#include "role/api/v1/v1_members.h"
#include "model/excerpt.h"
#include "role/api/settings.h"

void v1_write_membership(struct json_writer *w, const struct membership *member, struct arena *mem)
{
	json_begin_object(w);
	json_key_str(w, "subject", member->subject);
	if (slice_eq(member->owner, ALL_OWNERS))
		json_key_bool(w, "all_owners", true);
	else
		json_key_str(w, "owner", member->owner);
	json_key_strings(w, "roles", user_role_names(member->roles, mem));
	json_end_object(w);
}

bool v1_list_members(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct membership_page page;
	struct slice owner;
	struct query q;

	if (!page_read(c, &q) || !owner_or_all(c, &owner))
		return true;
	if (!members_of_owner(c->api->options.access, owner, q.cursor, (size_t)q.limit, c->mem,
			      &page, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "members");
	json_begin_array(&w);
	for (size_t i = 0; i < page.n; i++)
		v1_write_membership(&w, &page.at[i], c->mem);
	json_end_array(&w);
	json_key_str_if(&w, "next", page.next);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool read_roles(const json_t *list, const char *name, struct arena *mem, unsigned *out,
		       struct err *err)
{
	struct slice_list names = { 0 };
	enum user_role role;

	*out = 0;
	if (list && !json_strings(list, name, USER_ROLES, mem, &names.at, &names.n, err))
		return false;
	for (size_t i = 0; i < names.n; i++) {
		if (!user_role_parse(names.at[i], &role))
			return err_set(err, ERR_INVALID,
				       "unknown role \"%s\"; expected " ROLE_NAMES,
				       excerpt(names.at[i]).text);
		*out |= ROLE_BIT(role);
	}
	return true;
}

static const char *roles_text(unsigned roles, struct arena *mem)
{
	struct slice_list names = user_role_names(roles, mem);
	const char *text = names.n > 0 ? "" : "none";

	for (size_t i = 0; i < names.n; i++)
		text = arena_printf(mem, "%s%s%.*s", text, i ? "," : "", SLICE_FMT(names.at[i]));
	return text;
}

const char *v1_membership_change(const struct membership *member, unsigned before,
				 struct arena *mem)
{
	return arena_printf(mem, "%.*s for %.*s was %s now %s", SLICE_FMT(member->subject),
			    SLICE_FMT(member->owner), roles_text(before, mem),
			    roles_text(member->roles, mem));
}

/* Only an admin changes roles for all owners, because those include admin. */
enum action v1_action_to_grant(struct slice owner)
{
	return slice_eq(owner, ALL_OWNERS) ? ACTION_OWNERS_WRITE : ACTION_MEMBERS_WRITE;
}

/* Sets c->refused if the subject names a key that does not exist or was revoked. */
static bool check_key(struct call *c, struct slice subject, struct err *err)
{
	const size_t prefix = strlen(KEY_SUBJECT);
	const struct api_key *key;
	const void *row = NULL;
	struct api_key wanted;

	if (!slice_starts_with(subject, KEY_SUBJECT))
		return true;
	wanted = (struct api_key){ .key_id = SLICE_OF(subject.ptr + prefix, subject.len - prefix) };
	if (wanted.key_id.len == API_KEY_ID_LEN &&
	    !store_row(c->api->options.store, TABLE_API_KEYS, &wanted, c->mem, &row, err))
		return false;
	key = row;
	return (key && !key->revoked_at) ||
	       reply_error(
		       c, API_NOT_FOUND,
		       arena_printf(
			       c->mem,
			       "No active key \"%s\" was found. List keys with `pinfold key ls`.",
			       excerpt(wanted.key_id).text));
}

/* Sets c->refused if the caller may not make the change. */
static bool change_member(struct call *c, struct membership *member, unsigned add, unsigned remove,
			  unsigned *before, struct err *err)
{
	const enum action action = v1_action_to_grant(member->owner);
	bool go = true;

	if (action != c->route->action && !call_authorize(c, action, member->owner, &go, err))
		return false;
	if (!go)
		return true;
	if (!subject_parse(c->params[0], c->mem, &member->subject, err) ||
	    (add && !check_key(c, member->subject, err)))
		return false;
	if (c->refused)
		return true;
	if (!members_change(c->api->options.access, member, add, remove, before, err))
		return false;
	c->target = v1_membership_change(member, *before, c->mem);
	reply_when_durable(c, store_mark(c->api->options.store));
	return true;
}

/* A default concerns every owner of the DID, so only an admin sets it.  *go false: replied to. */
static bool may_set_default(struct call *c, struct slice owner, unsigned add, bool *go,
			    struct err *err)
{
	if (!slice_starts_with(c->params[0], "did:") || slice_eq(owner, ALL_OWNERS) || !add)
		return err_set(err, ERR_INVALID,
			       "a default owner can be set only for a DID, while adding a role in "
			       "one owner");
	return call_authorize(c, ACTION_OWNERS_WRITE, ALL_OWNERS, go, err);
}

bool v1_patch_member(struct call *c, struct err *err)
{
	struct input {
		const json_t *add, *remove;
		bool is_default;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "add", JSON_LIST, .offset = offsetof(struct input, add) },
		{ "remove", JSON_LIST, .offset = offsetof(struct input, remove) },
		{ "default", JSON_FLAG, .offset = offsetof(struct input, is_default) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = reply_writer(c);
	struct membership member = { 0 };
	unsigned add, remove, before;
	bool go = true;

	if (!owner_or_all(c, &member.owner) ||
	    !body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (!read_roles(in.add, "add", c->mem, &add, err) ||
	    !read_roles(in.remove, "remove", c->mem, &remove, err))
		return false;
	if (add & ROLES_SERVICE_WIDE && !slice_eq(member.owner, ALL_OWNERS))
		return reply_error(c, API_INVALID,
				   "the roles operator and admin cannot be limited to one owner; "
				   "use --all-owners or all_owners=true");
	if ((in.is_default && !may_set_default(c, member.owner, add, &go, err)) ||
	    (go && !change_member(c, &member, add, remove, &before, err)))
		return false;
	if (c->refused)
		return true;
	if (in.is_default) {
		if (!members_set_default(c->api->options.access, member.subject, member.owner, err))
			return false;
		c->target = arena_printf(c->mem, "%s, as its default owner", c->target);
		reply_when_durable(c, store_mark(c->api->options.store));
	}
	v1_write_membership(&w, &member, c->mem);
	return reply_json(c, 200);
}

bool v1_remove_member(struct call *c, struct err *err)
{
	struct membership member = { 0 };
	unsigned before = 0;

	if (!owner_or_all(c, &member.owner))
		return true;
	if (!change_member(c, &member, 0, ~0U, &before, err))
		return false;
	return c->refused || (before ? reply_empty(c, 204) : reply_missing(c, "member"));
}

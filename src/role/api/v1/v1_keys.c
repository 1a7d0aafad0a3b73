/* /v1/keys: the API keys of the owner that is acted for; a list may have those of all. */
#include <unistd.h>

#include "model/excerpt.h"
#include "model/utf8.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_members.h"
#include "service/access/members.h"

#define MEMBERSHIPS_PAGE 100
#define DROPPED_SHOWN    1000
#define DROPPED_RECORDED 10
#define ROLES_STALE_US \
	(ACCESS_CACHE_US + US_PER_S) /* how long another server may use a dropped role */

static void write_fields(struct json_writer *w, const struct api_key *row)
{
	json_key_str(w, "id", row->key_id);
	json_key_str(w, "owner", row->owner);
	json_key_str_if(w, "name", row->name);
	json_key_cstr(w, "scope", key_scope_name(row->scopes));
	json_key_time(w, "created", row->created_at);
	json_key_time_if(w, "expires", row->expires_at);
	json_key_time_if(w, "revoked", row->revoked_at);
	json_key_time_if(w, "previous_until", row->prev_until);
	json_key_u64(w, "pepper_version", keys_pepper_version(row->hash));
}

/* A reply with a secret in it is not for caches. */
static bool reply_secret(struct call *c, const struct api_key *row, const struct api_key_text *text,
			 const struct membership_page *dropped, unsigned status)
{
	struct json_writer w = reply_writer(c);

	reply_when_durable(c, store_mark(c->api->options.store));
	reply_no_store(c);
	json_begin_object(&w);
	write_fields(&w, row);
	json_key_cstr(&w, "key", text->text);
	if (dropped && dropped->n > 0) {
		json_key(&w, "dropped_memberships");
		json_begin_array(&w);
		for (size_t i = 0; i < dropped->n; i++)
			v1_write_membership(&w, &dropped->at[i], c->mem);
		json_end_array(&w);
	}
	json_end_object(&w);
	return reply_json(c, status);
}

bool v1_list_keys(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const struct slice everybody = { NULL, 0 };
	const struct api_key **rows;
	struct err why = { 0 };
	struct query q;
	size_t n;
	bool more;

	if (!query_read(c->req->query, QUERY_KEYS, c->mem, &q, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!all_owners_allowed(c, &q))
		return true;
	if (!keys_list(c->api->options.keys, q.all_owners ? everybody : c->owner, q.cursor,
		       (size_t)q.limit, c->mem, &rows, &n, &more, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "keys");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++) {
		json_begin_object(&w);
		write_fields(&w, rows[i]);
		json_end_object(&w);
	}
	json_end_array(&w);
	if (more)
		json_key_str(&w, "next", rows[n - 1]->key_id);
	json_end_object(&w);
	return reply_json(c, 200);
}

struct key_in {
	struct slice name, scope, owner, ttl, expires;
};

static bool read_key(struct call *c, const json_t *body, struct key_wish *wish, struct err *err)
{
	static const struct json_field fields[] = {
		{ "name", JSON_STR, .offset = offsetof(struct key_in, name) },
		{ "scope", JSON_STR, .required = true, .offset = offsetof(struct key_in, scope) },
		{ "owner", JSON_STR, .offset = offsetof(struct key_in, owner) },
		{ "ttl", JSON_STR, .offset = offsetof(struct key_in, ttl) },
		{ "expires", JSON_STR, .nullable = true,
		  .offset = offsetof(struct key_in, expires) },
	};
	struct key_in in = { 0 };
	uint64_t given;

	if (!json_fields(body, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	wish->name = in.name;
	wish->owner = in.owner.ptr ? in.owner : c->owner;
	if (owner_valid(wish->owner))
		c->target_owner = arena_copy(c->mem, wish->owner);
	if (in.name.len > KEYS_NAME_MAX)
		return err_set(err, ERR_INVALID, "name has %zu bytes; at most %d are allowed",
			       in.name.len, KEYS_NAME_MAX);
	if (!utf8_check(in.name, NULL, err))
		return err_wrap(err, "name");
	if (!owner_valid(wish->owner))
		return err_set(err, ERR_INVALID,
			       "owner is \"%s\"; it must be 1 to %d printable characters without "
			       "spaces",
			       excerpt(wish->owner).text, OWNER_MAX);
	if (!key_scope_parse(in.scope, &wish->scope))
		return err_set(
			err, ERR_INVALID,
			"scope is \"%s\"; it must be read, write, admin, metrics, worker or none",
			excerpt(in.scope).text);
	return expiry_read(in.ttl, given & 8, in.expires, given & 16,
			   clock_wall_us(c->api->options.clock), &wish->expires_at, err);
}

static void log_key(struct call *c, const char *order, struct slice id, const char *now)
{
	order_log(c, order, arena_printf(c->mem, "%.*s", SLICE_FMT(id)), "", now);
}

/* Managing a key gives its rights, so a key whose scope reaches beyond its owner is managed only by
 * admins.  *go false: replied to. */
static bool may_manage(struct call *c, struct slice owner, bool reaches_beyond, bool *go,
		       struct err *err)
{
	*go = true;
	c->target_owner = arena_copy(c->mem, owner);
	if (!reaches_beyond && slice_eq(owner, c->owner))
		return true;
	return reaches_beyond ? call_authorize(c, ACTION_OWNERS_WRITE, ALL_OWNERS, go, err)
			      : call_authorize(c, ACTION_KEYS_WRITE, owner, go, err);
}

static bool is_tenant_scope(unsigned scopes)
{
	return (scopes & ~(unsigned)(SCOPE_READ | SCOPE_WRITE | SCOPE_NONE)) == 0;
}

bool v1_create_key(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	const struct api_key *row;
	struct api_key_text text;
	struct err why = { 0 };
	struct key_wish wish;
	bool go;

	if (!doc)
		return true;
	if (!read_key(c, json_root(doc), &wish, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!may_manage(c, wish.owner, !is_tenant_scope(wish.scope), &go, err))
		return false;
	if (!go)
		return true;
	if (!keys_create(c->api->options.keys, &wish, c->mem, &text, &row, err))
		return false;
	log_key(c, "key create", row->key_id,
		arena_printf(c->mem, "owner=%.*s scope=%s", SLICE_FMT(row->owner),
			     key_scope_name(row->scopes)));
	return reply_secret(c, row, &text, NULL, 201);
}

static bool names_owner(const struct call *c)
{
	return http_header_get(c->req, "Pinfold-Owner") != NULL;
}

static bool reply_no_key(struct call *c)
{
	const char *owner =
		names_owner(c) ? arena_printf(c->mem, " for owner %.*s", SLICE_FMT(c->owner)) : "";

	return reply_error(
		c, API_NOT_FOUND,
		arena_printf(c->mem,
			     "No active key \"%s\" was found%s. List keys with `pinfold key "
			     "ls --all-owners`.",
			     excerpt(c->params[0]).text, owner));
}

/* Sets c->target_owner to the owner of the key in the path.  Key ids are unique, so an
 * admin need not name that owner.  *go false: replied to. */
static bool find_key(struct call *c, bool *go, struct err *err)
{
	const struct api_key wanted = { .key_id = c->params[0] }, *key;
	bool any_owner = !names_owner(c) && c->decision.grants.everywhere;
	const void *row = NULL;

	*go = false;
	if (wanted.key_id.len == API_KEY_ID_LEN &&
	    !store_row(c->api->options.store, TABLE_API_KEYS, &wanted, c->mem, &row, err))
		return false;
	key = row;
	if (!key || (!any_owner && !slice_eq(key->owner, c->owner)))
		return reply_no_key(c);
	return may_manage(c, key->owner, !is_tenant_scope(key->scopes), go, err);
}

bool v1_revoke_key(struct call *c, struct err *err)
{
	bool found, go;

	if (!find_key(c, &go, err))
		return false;
	if (!go)
		return true;
	if (!keys_revoke(c->api->options.keys, c->target_owner, c->params[0], c->mem, &found, err))
		return false;
	if (!found)
		return reply_no_key(c);
	log_key(c, "key revoke", c->params[0],
		arena_printf(c->mem, "owner=%.*s", SLICE_FMT(c->target_owner)));
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}

static bool could_grant(struct call *c, struct slice owner, bool *out, struct err *err)
{
	struct access_request request = { ACTION_MEMBERS_WRITE, owner, c->address };
	struct access *access = c->api->options.access;
	struct decision decision;

	if (!access_authorize(access, &c->who, &request, c->mem, &decision, err))
		return false;
	request.action = v1_action_to_grant(owner);
	if (decision.verdict == VERDICT_GRANTED && request.action != ACTION_MEMBERS_WRITE &&
	    !access_authorize(access, &c->who, &request, c->mem, &decision, err))
		return false;
	*out = decision.verdict == VERDICT_GRANTED;
	return true;
}

/* Removes a membership, and records that in the log of its owner. */
static bool drop_membership(struct call *c, struct membership member, struct err *err)
{
	unsigned before;

	return members_change(c->api->options.access, &member, 0, ~0U, &before, err) &&
	       call_audit_effect(c, ACTION_MEMBERS_WRITE, member.owner,
				 slice_str(v1_membership_change(&member, before, c->mem)), err);
}

/* The caller gets the new secret, so the key must not keep roles that the caller could not grant. */
static bool drop_foreign_roles(struct call *c, struct membership_page *dropped, struct err *err)
{
	const char *subject = arena_printf(c->mem, KEY_SUBJECT "%.*s", SLICE_FMT(c->params[0]));
	struct membership_page page = { .next = SLICE_LIT("") };
	size_t cap = 0;

	do {
		if (!members_of_subject(c->api->options.access, slice_str(subject), page.next,
					MEMBERSHIPS_PAGE, c->mem, &page, err))
			return false;
		for (size_t i = 0; i < page.n; i++) {
			bool keep;

			if (!could_grant(c, page.at[i].owner, &keep, err) ||
			    (!keep && !drop_membership(c, page.at[i], err)))
				return false;
			if (keep || dropped->n == DROPPED_SHOWN)
				continue;
			dropped->at = arena_grow(c->mem, dropped->at, dropped->n, &cap,
						 sizeof(*dropped->at));
			dropped->at[dropped->n++] = page.at[i];
		}
	} while (page.next.len > 0);
	return true;
}

struct delayed_secret {
	struct clock *clock;
	int64_t due_us; /* monotonic */
};

/* A client that only stops sending counts as gone, but could still read an early reply. */
static void release_secret(void *arg, struct http_request *req UNUSED, struct http_response *res,
			   enum http_wake why)
{
	const struct delayed_secret *delayed = arg;
	const int64_t left_us = delayed->due_us - clock_mono_us(delayed->clock);

	if (left_us > 0 && why == HTTP_GONE) {
		res->status = 503;
		res->body.len = 0;
	} else if (left_us > 0) { /* the server drains */
		usleep((useconds_t)left_us);
	}
}

/*
 * Other servers accept the new secret at once, but have the key's roles cached.  So the reply, which
 * is the only copy of the secret, waits until those have expired.  It does so even if this call
 * dropped no role, because a concurrent one may just have.
 */
static void delay_secret(struct call *c)
{
	struct delayed_secret *delayed = arena_new_of(c->req->mem, struct delayed_secret);
	struct clock *clock = c->api->options.clock;

	*delayed = (struct delayed_secret){ clock, clock_mono_us(clock) + ROLES_STALE_US };
	http_token_release(
		http_response_wait(c->res, ROLES_STALE_US / US_PER_MS, release_secret, delayed));
}

static const char *rotation_text(const struct call *c, const struct membership_page *dropped)
{
	const char *text = arena_printf(c->mem, "owner=%.*s", SLICE_FMT(c->target_owner));

	for (size_t i = 0; i < dropped->n && i < DROPPED_RECORDED; i++)
		text = arena_printf(c->mem, "%s%s%.*s", text, i ? ", " : " without its roles for ",
				    SLICE_FMT(dropped->at[i].owner));
	return dropped->n > DROPPED_RECORDED ? arena_printf(c->mem, "%s and others", text) : text;
}

bool v1_rotate_key(struct call *c, struct err *err)
{
	struct membership_page dropped = { 0 };
	const struct api_key *row = NULL;
	struct api_key_text text;
	int64_t overlap_us;
	bool go, is_admin;

	if (!find_key(c, &go, err))
		return false;
	if (!go || !overlap_read(c, &overlap_us))
		return true;
	if (!could_grant(c, ALL_OWNERS, &is_admin, err) || !drop_foreign_roles(c, &dropped, err) ||
	    !keys_rotate(c->api->options.keys, c->target_owner, c->params[0], overlap_us, c->mem,
			 &text, &row, err))
		return false;
	if (!row)
		return reply_no_key(c);
	log_key(c, "key rotate", row->key_id, rotation_text(c, &dropped));
	if (!is_admin && !store_is_atomic(c->api->options.store))
		delay_secret(c);
	return reply_secret(c, row, &text, &dropped, 200);
}

#include "service/follows/current.h"

#include <inttypes.h>

#include "service/deny.h"
#include "service/follows/site.h"
#include "service/follows/site_keys.h"
#include "store/shown.h"

#define PAGE      4
#define SITE_MARK "!" /* starts the key of a site's listing, which thus sorts first */

static struct doc_name listing_name(struct slice name, const char *key)
{
	return (struct doc_name){ DOCUMENT_FOLLOWED_NAME, name, slice_str(key) };
}

static struct doc_name verification_name(const struct ipns_name *domain)
{
	return (struct doc_name){ .kind = DOCUMENT_VERIFIED_DOMAIN,
				  .scope = slice_str(domain->text),
				  .key = SLICE_LIT("verified") };
}

/* ---- reading ---- */

struct search {
	const struct documents *docs;
	struct slice name;
	follow_filter *filter;
	void *ctx;
	struct arena *mem;
	const struct owner_pin *found;
	bool is_site; /* a site has the name, so no follower serves it, even if the site is hidden */
	int64_t site_rank;
	const struct follow *site; /* that has the name */
	bool is_held;   /* an owner has the name's key, so only that owner's follow counts */
	bool is_denied; /* the name, or a key that it leads through, is on the deny list */
	const struct owner_pin *fallback; /* an older version, in case no listed one is left */
	const struct owner_pin
		*degraded; /* a listed one that is no longer pinned: the last resort */
};

static bool search_listings(struct search *s, bool sites_only, struct err *err);

static bool holds_key(const struct search *s, struct slice owner, struct slice key, bool *out,
		      struct err *err)
{
	struct pair_list keys;

	if (!site_keys_list(s->docs, owner, s->mem, &keys, err))
		return false;
	*out = false;
	for (size_t i = 0; i < keys.n; i++)
		*out |= slice_eq(keys.at[i].value, key);
	return true;
}

/* `site` may be NULL. */
static bool site_has_version(const struct search *s, const struct follow *site,
			     const struct cid *cid, bool *out, struct err *err)
{
	const struct owner_pin *pin = NULL;

	for (size_t i = 0; site && !pin && i < site->n_versions; i++) {
		const struct follow_version *version = &site->versions[i];

		if (version->is_dropped || !cid_eq(&version->cid, cid))
			continue;
		if (!store_find(s->docs->store, site->owner, version->pin, s->mem, &pin, err))
			return false;
	}
	*out = pin != NULL;
	return true;
}

/* A version that came through another key is not served if that key is denied, or its site has withdrawn the version. */
static bool check_route(struct search *s, const struct follow *f, struct ulid id, bool *allowed,
			struct err *err)
{
	const struct follow_version *version = follow_find_version(f, &id);
	struct search through = { .docs = s->docs, .mem = s->mem };

	if (!version || !*version->record.key.text ||
	    slice_eq_str(s->name, version->record.key.text))
		return true;
	through.name = slice_str(version->record.key.text);
	if (!deny_has_name(s->docs->store, &version->record.key, &through.is_denied, err))
		return false;
	if (through.is_denied) {
		s->is_denied = true;
		*allowed = false;
		return true;
	}
	if (!search_listings(&through, true, err))
		return false;
	if (!through.is_held)
		return true;
	if (!site_has_version(s, through.site, &version->cid, allowed, err))
		return false;
	return *allowed || holds_key(s, f->owner, through.name, allowed, err);
}

static bool check_version(struct search *s, const struct follow *f, const struct owner_pin *pin,
			  bool *allowed, struct err *err)
{
	if (*allowed && !check_route(s, f, pin->request_id, allowed, err))
		return false;
	return !*allowed || !s->filter || s->filter(s->ctx, pin, allowed, err);
}

static bool servable(struct search *s, const struct follow *f, struct ulid id,
		     const struct owner_pin **out, struct err *err)
{
	const struct owner_pin *pin;
	bool allowed;

	if (!store_find(s->docs->store, f->owner, id, s->mem, &pin, err))
		return false;
	allowed = version_state_of(pin) == VERSION_PINNED && pin->mode != PIN_DIRECT;
	if (!check_version(s, f, pin, &allowed, err))
		return false;
	*out = allowed ? pin : NULL;
	return true;
}

static bool try_degraded(struct search *s, const struct follow *f, struct ulid id, struct err *err)
{
	const struct owner_pin *pin;
	struct cid_view view;
	bool allowed = false;

	if (!store_find(s->docs->store, f->owner, id, s->mem, &pin, err))
		return false;
	if (!pin || pin->mode == PIN_DIRECT || version_state_of(pin) == VERSION_PINNED)
		return true;
	if (!store_copies(s->docs->store, pin->cid, s->mem, &view, err))
		return false;
	for (size_t i = 0; i < view.n_copies; i++) {
		const struct copy_use use = row_use(pin, &view.copies[i]);

		allowed |= use.serves || use.serves_damaged;
	}
	if (!check_version(s, f, pin, &allowed, err))
		return false;
	s->degraded = allowed ? pin : NULL;
	return true;
}

/* Two sites compete only after a key or a domain has moved.  -1: the site may not be served under this name. */
static int64_t rank_of_site(const struct follow *f, struct slice name)
{
	const struct site_domain *domain = site_find_domain(&f->site, (const char *)name.ptr);

	if (slice_eq_str(name, f->name.text))
		return *f->site.rival ? 0 : f->site.sequence;
	return domain && domain->verified_at > 0 ? domain->verified_at : -1;
}

/* A site never falls back to an earlier version while the served one has a pin. */
static bool try_site(struct search *s, const struct follow_listing *listing, struct err *err)
{
	const struct follow_ref ref = { .owner = listing->owner,
					.name = slice_str(listing->site.text) };
	const bool is_key = slice_eq(ref.name, s->name);
	const struct owner_pin *pin = NULL;
	struct follow *f;
	bool allowed = false;

	if (!follows_get(s->docs, ref, s->mem, &f, err))
		return err->code == ERR_CORRUPT;
	if (!f || !follow_is_site(f))
		return !is_key || s->is_held ||
		       holds_key(s, listing->owner, s->name, &s->is_held, err);
	s->is_held |= is_key;
	if (rank_of_site(f, s->name) < s->site_rank)
		return true;
	if (!is_key && !deny_has_name(s->docs->store, &f->name, &s->is_denied, err))
		return false;
	for (size_t i = f->n_versions; !allowed && i-- > 0;) {
		if (!store_find(s->docs->store, f->owner, f->versions[i].pin, s->mem, &pin, err))
			return false;
		follow_see_pin(f, &f->versions[i], pin);
		allowed = follow_served(f) == &f->versions[i];
	}
	if (!allowed)
		return true;
	allowed = !s->is_denied;
	if (allowed && s->filter && !s->filter(s->ctx, pin, &allowed, err))
		return false;
	s->found = allowed ? pin : NULL;
	s->is_site = true;
	s->site = f;
	s->site_rank = rank_of_site(f, s->name);
	return true;
}

/* A damaged record of one owner must not hide the others. */
static bool try_follower(struct search *s, const struct follow_listing *listing, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool may_serve = true, is_denied;
	struct follow *f;

	if (s->found || s->is_site)
		return true;
	if (s->is_held && !holds_key(s, listing->owner, s->name, &may_serve, err))
		return false;
	if (!may_serve)
		return true;
	if (!follows_get(s->docs, (struct follow_ref){ listing->owner, s->name }, mem, &f, err))
		return err->code == ERR_CORRUPT;
	if (!f || f->id != listing->follow_id)
		return true;
	if (!deny_has_name(s->docs->store, &f->first_key, &is_denied, err))
		return false;
	s->is_denied |= is_denied;
	if (is_denied)
		return true;
	if (!servable(s, f, listing->pin, &s->found, err))
		return false;
	for (size_t i = f->n_versions; !s->found && !s->fallback && i-- > 0;)
		if (ulid_cmp(&f->versions[i].pin, &listing->pin) != 0 &&
		    !servable(s, f, f->versions[i].pin, &s->fallback, err))
			return false;
	if (s->found || s->fallback || s->degraded)
		return true;
	return try_degraded(s, f, listing->pin, err);
}

static bool search_listings(struct search *s, bool sites_only, struct err *err)
{
	const char *after = "";

	for (size_t n = PAGE; n == PAGE && !s->found && !s->is_site;) {
		CLEANUP(json_decref) json_t *page = NULL;

		if (!documents_list(s->docs, listing_name(s->name, after), PAGE, &page, err))
			return false;
		for (void *it = json_object_iter(page); it; it = json_object_iter_next(page, it)) {
			CLEANUP(arena_free) struct arena *mem = arena_new();
			struct follow_listing listing;

			after = arena_printf(s->mem, "%s", json_object_iter_key(it));
			if (!follow_listing_decode(json_object_iter_value(it), mem, &listing,
						   &(struct err){ 0 }))
				continue;
			if (sites_only && !*listing.site.text)
				return true;
			if (*listing.site.text ? !try_site(s, &listing, err)
					       : !try_follower(s, &listing, err))
				return false;
		}
		n = json_object_size(page);
	}
	return true;
}

bool follows_current_pin(const struct documents *docs, struct slice name, follow_filter *filter,
			 void *ctx, struct arena *mem, struct current_version *out, struct err *err)
{
	struct search s = { docs, .filter = filter, .ctx = ctx, .mem = mem };
	struct ipns_name parsed;
	struct err ignored;

	*out = (struct current_version){ 0 };
	if (!ipns_name_parse(name, &parsed, &ignored))
		return true;
	s.name = slice_str(parsed.text);
	if (!deny_has_name(docs->store, &parsed, &s.is_denied, err) ||
	    (!s.is_denied && !search_listings(&s, false, err)))
		return false;
	*out = (struct current_version){ .pin = s.found ? s.found : s.fallback,
					 .is_site = s.is_site };
	if (!out->pin)
		out->pin = s.degraded;
	out->is_denied = s.is_denied && !out->pin;
	return true;
}

struct owners {
	struct arena *mem;
	struct slice_list list;
	size_t cap;
};

static bool note_owner(void *ctx, struct doc_name name UNUSED, const json_t *body, bool *go_on,
		       struct err *err UNUSED)
{
	struct owners *o = ctx;
	struct follow_listing listing;

	if (!follow_listing_decode(body, o->mem, &listing, &(struct err){ 0 }))
		return true;
	o->list.at = arena_grow(o->mem, o->list.at, o->list.n, &o->cap, sizeof(*o->list.at));
	o->list.at[o->list.n++] = arena_copy(o->mem, listing.owner);
	*go_on = o->list.n < FOLLOWS_OWNERS_MAX;
	return true;
}

bool follows_listed_owners(const struct documents *docs, const struct ipns_name *name,
			   struct arena *mem, struct slice_list *out, struct err *err)
{
	struct owners owners = { .mem = mem };

	if (!documents_walk(docs, listing_name(slice_str(name->text), ""), note_owner, &owners,
			    err))
		return false;
	*out = owners.list;
	return true;
}

/* A store of 0.5.0 has only the listing. */
bool follows_was_verified(const struct documents *docs, const struct ipns_name *domain, bool *out,
			  struct err *err)
{
	CLEANUP(json_decref) json_t *verification = NULL;
	CLEANUP(json_decref) json_t *page = NULL;

	if (!documents_list(docs, listing_name(slice_str(domain->text), ""), 1, &page, err))
		return false;
	if (json_object_size(page) == 0 &&
	    !documents_get(docs, verification_name(domain), &verification, err))
		return false;
	*out = json_object_size(page) > 0 || verification;
	return true;
}

bool follows_signed_record(const struct documents *docs, struct slice name,
			   const struct owner_pin *pin, struct arena *mem,
			   struct signed_record *out, struct err *err)
{
	struct follow *f;

	*out = (struct signed_record){ 0 };
	if (!follows_get(docs, (struct follow_ref){ pin->owner, name }, mem, &f, err))
		return false;
	for (size_t i = 0; f && i < f->n_versions; i++)
		if (ulid_cmp(&f->versions[i].pin, &pin->request_id) == 0)
			*out = f->versions[i].signed_record;
	if (f && slice_eq(cid_slice(&f->site.target), pin->cid) && !*f->site.rival)
		*out = f->site.record;
	return true;
}

/* ---- writing ---- */

/* It precedes the listing and outlives it. */
static bool note_verified(const struct documents *docs, const struct ipns_name *name,
			  struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (name->is_key)
		return true;
	if (!documents_get(docs, verification_name(name), &body, err))
		return false;
	if (body)
		return true;
	body = json_object();
	return documents_put(docs, verification_name(name), body, 0, err);
}

bool follows_withdraw(const struct documents *docs, struct slice name, struct follow_schedule *s,
		      struct err *err)
{
	if (*s->listed &&
	    !documents_delete(docs, listing_name(name, s->listed), &(bool){ false }, err))
		return false;
	s->listed = "";
	return true;
}

static const struct follow_listing *decoded(const json_t *body, struct arena *mem)
{
	struct follow_listing *listing = arena_new_of(mem, struct follow_listing);
	struct err ignored;

	return body && follow_listing_decode(body, mem, listing, &ignored) ? listing : NULL;
}

/* The highest listing of another owner, or NULL.  The follow's own listings above it that the schedule
 * does not know were left by a crash, and are deleted. */
static bool find_rival(const struct documents *docs, const struct follow *f, const char *listed,
		       struct arena *mem, const struct follow_listing **out, struct err *err)
{
	const struct slice name = slice_str(f->name.text);
	CLEANUP(json_decref) json_t *page = NULL;
	const char *key;
	json_t *body;

	if (!documents_list(docs, listing_name(name, ""), PAGE, &page, err))
		return false;
	json_object_foreach(page, key, body)
	{
		if (slice_starts_with(slice_str(key), SITE_MARK))
			continue;
		*out = decoded(body, mem);
		if (*out && !slice_eq((*out)->owner, f->owner))
			return true;
		if (strcmp(key, listed) != 0 &&
		    !documents_delete(docs, listing_name(name, key), &(bool){ false }, err))
			return false;
	}
	*out = NULL;
	return true;
}

bool follows_publish(const struct documents *docs, const struct follow *f,
		     const struct follow_target *seen, struct follow_schedule *s, struct arena *mem,
		     struct err *err)
{
	const struct follow_version *version = follow_newest_pinned(f);
	const struct slice name = slice_str(f->name.text);
	CLEANUP(json_decref) json_t *old_body = NULL;
	CLEANUP(json_decref) json_t *body = json_object();
	const struct follow_listing *old, *rival;
	struct follow_listing own;
	const char *key;
	bool same, fresh;

	if (!version) /* a listing stays, because its pin may recover before the next visit */
		return true;
	if (!note_verified(docs, &f->name, err))
		return false;
	if (!find_rival(docs, f, s->listed, mem, &rival, err) ||
	    (*s->listed && !documents_get(docs, listing_name(name, s->listed), &old_body, err)))
		return false;
	old = decoded(old_body, mem);
	same = old && old->follow_id == f->id && ulid_cmp(&old->pin, &version->pin) == 0;
	fresh = seen && cid_eq(&seen->cid, &version->cid);
	own = same ? *old
		   : (struct follow_listing){ f->owner, f->id, version->found_at, version->pin,
					      version->cid };
	if (!same && *version->record.key.text)
		own.records.at[own.records.n++] = version->record;
	if (fresh)
		ipns_records_merge(&own.records, &seen->records);
	own.rank = follow_rank(&own, rival, fresh);
	if (same && own.rank == old->rank && ipns_records_cmp(&own.records, &old->records) <= 0)
		return true;
	key = arena_printf(mem, "%016" PRIx64 " %.*s", (uint64_t)(INT64_MAX - own.rank),
			   SLICE_FMT(f->owner));
	follow_listing_encode(&own, body);
	if (!documents_put(docs, listing_name(name, key), body, 0, err) ||
	    (strcmp(key, s->listed) != 0 && !follows_withdraw(docs, name, s, err)))
		return false;
	s->listed = key;
	return true;
}

bool follows_list_site(const struct documents *docs, struct follow_ref site,
		       const struct ipns_name *name, bool is_listed, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	const struct doc_name doc = listing_name(
		slice_str(name->text), arena_printf(mem, SITE_MARK "%.*s %.*s",
						    SLICE_FMT(site.name), SLICE_FMT(site.owner)));
	struct follow_listing listing = { .owner = site.owner };
	bool changed;

	if (!is_listed)
		return documents_delete(docs, doc, &changed, err);
	if (!ipns_name_parse(site.name, &listing.site, err) || !note_verified(docs, name, err) ||
	    !documents_get(docs, doc, &body, err))
		return false;
	if (body)
		return true;
	body = json_object();
	follow_listing_encode(&listing, body);
	return documents_create(docs, doc, body, 0, &changed, err);
}

#include "content/published.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "content/memo.h"
#include "service/document_cache.h"
#include "service/follows/current.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"

struct published {
	struct documents docs;
	struct traffic_meter *traffic;
	const struct gateway_gaps *gaps;
	struct slice public_url;
	struct cache *owners, *roots, *names;
	struct memo *domains;
};

struct published *published_new(struct documents docs, struct traffic_meter *traffic,
				const struct gateway_gaps *gaps, const char *public_url)
{
	struct published *p = xmalloc(sizeof(*p));

	*p = (struct published){ .docs = docs,
				 .traffic = traffic,
				 .gaps = gaps,
				 .public_url = slice_str(public_url ? public_url : ""),
				 .owners = cache_new(docs.clock),
				 .roots = cache_new(docs.clock),
				 .names = cache_new(docs.clock),
				 .domains = memo_new(docs.clock) };
	while (slice_ends_with(p->public_url, "/"))
		p->public_url.len--;
	return p;
}

void published_free(struct published *p)
{
	if (!p)
		return;
	cache_free(p->owners);
	cache_free(p->roots);
	cache_free(p->names);
	memo_free(p->domains);
	xfree(p);
}

/* ---- owners and pins ---- */

static bool decode_opt_out(const json_t *body, struct arena *mem UNUSED, const void **out,
			   struct err *err UNUSED)
{
	*out = body ? "opted out" : NULL;
	return true;
}

bool published_owner(struct published *p, struct slice owner, bool *served, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(p->owners, &p->docs, gateway_ban_name(owner), PUBLISHED_CACHE_US,
			    decode_opt_out, &entry, err))
		return false;
	*served = !entry->value;
	return true;
}

bool published_set_owner(struct published *p, struct slice owner, bool served, struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();
	bool found, ok = served ? documents_delete(&p->docs, gateway_ban_name(owner), &found, err)
				: documents_put(&p->docs, gateway_ban_name(owner), body, 0, err);

	cache_forget_document(p->owners, gateway_ban_name(owner));
	cache_clear(p->roots);
	cache_clear(p->names);
	return ok;
}

/* A pin outlives its expiry until the next scan. */
static bool has_expired(const struct published *p, int64_t expires_at)
{
	return expires_at != 0 && expires_at <= clock_wall_us(p->docs.clock);
}

static bool is_hidden(const struct published *p, int64_t created_at, struct pair_list meta)
{
	return pin_meta_opts_out(meta) || gateway_gaps_withhold(p->gaps, created_at, meta);
}

bool published_withholds(const struct published *p, const struct owner_pin *pin)
{
	return !gateway_gaps_last_is_open(p->gaps) &&
	       gateway_gaps_withhold(p->gaps, pin->created_at, pin->meta);
}

void published_url(struct published *p, const struct owner_pin *pin, struct buf *out)
{
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;
	bool served;

	if (p->public_url.len == 0 || is_hidden(p, pin->created_at, pin->meta) ||
	    !published_owner(p, pin->owner, &served, &ignored) || !served ||
	    !cid_decode(pin->cid, &cid, &ignored))
		return;
	cid_text(&cid, 0, text);
	buf_printf(out, "%.*s/ipfs/%s%s", SLICE_FMT(p->public_url), text,
		   pin->mode == PIN_DIRECT && cid_codec(&cid) != CODEC_RAW ? "?format=raw" : "");
}

/* ---- roots ---- */

struct candidate { /* a pin that could pay for the traffic, unless its owner is banned or capped */
	struct slice owner;
	int64_t since;
	bool direct;
};

struct root {
	struct publication publication; /* without a payer */
	struct holders direct;          /* of its direct pins, if only these have a whole copy */
	struct candidate *candidates;   /* the oldest first */
	size_t n_candidates;
};

static bool is_public(const struct published *p, const struct request *r)
{
	return r->life == REQUEST_LIVE && !has_expired(p, r->revision->expires_at) &&
	       !is_hidden(p, r->create->created_at, r->revision->meta);
}

static bool has_holder(const struct request *r, const struct cid_view *view,
		       struct peer_zones zones, struct arena *mem)
{
	struct holders holders = { 0 };

	holders_add(&holders, r, view, zones, mem);
	return holders.n > 0;
}

static void add_candidate(struct root *root, const struct request *r, struct arena *mem)
{
	const size_t n = root->n_candidates++;

	if ((n & (n - 1)) == 0) { /* the capacity is a power of two */
		struct candidate *more = arena_new_array(mem, struct candidate, n > 0 ? 2 * n : 1);

		for (size_t i = 0; i < n; i++)
			more[i] = root->candidates[i];
		root->candidates = more;
	}
	root->candidates[n] = (struct candidate){ .owner = r->create->owner,
						  .since = r->create->created_at,
						  .direct = r->create->mode == PIN_DIRECT };
}

/* Adds the pins of `cid` to *root, but the holders of its direct pins to *direct. */
static bool add_pins(struct published *p, struct slice cid, struct root *root,
		     struct holders *direct, struct arena *mem, struct err *err)
{
	struct publication *out = &root->publication;
	struct holders *whole = &out->holders;
	const size_t before = whole->n; /* holders of the other version */
	struct request *requests;
	struct peer_zones zones;
	struct cid_view view;
	size_t n;

	if (!store_view(p->docs.store, cid, mem, &view, err))
		return false;
	if (view.n_facts == 0)
		return true;
	zones = store_zones(p->docs.store, mem);
	n = requests_fold(view.facts, view.n_facts, mem, &requests);
	for (size_t i = 0; i < n; i++) {
		const struct request *r = &requests[i];
		bool served;

		if (!is_public(p, r) || !has_holder(r, &view, zones, mem))
			continue;
		add_candidate(root, r, mem);
		if (whole->n - before >= view.n_copies)
			continue;
		if (!published_owner(p, r->create->owner, &served, err))
			return false;
		if (!served)
			continue;
		holders_add(r->create->mode == PIN_DIRECT ? direct : whole, r, &view, zones, mem);
		if (whole->n > 0 && out->owner.len == 0)
			out->owner = r->create->owner;
	}
	return true;
}

static struct publication copy_of(struct publication from, struct arena *mem)
{
	from.holders = holders_copy(from.holders, mem);
	from.owner = arena_copy(mem, from.owner);
	return from;
}

static int compare_age(const void *left, const void *right)
{
	const struct candidate *a = left, *b = right;

	if (a->since != b->since)
		return a->since < b->since ? -1 : 1;
	return slice_cmp(a->owner, b->owner);
}

static bool look_up(struct published *p, const struct cid *v1, struct arena *keep, struct root *out,
		    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct root found = { .publication.owner = SLICE_LIT("") };
	struct publication *publication = &found.publication;
	struct holders direct = { 0 };
	struct cid v0;

	if (!add_pins(p, cid_slice(v1), &found, &direct, mem, err))
		return false;
	if (cid_other_version(v1, &v0) && !add_pins(p, cid_slice(&v0), &found, &direct, mem, err))
		return false;
	publication->root_only = publication->holders.n == 0;
	if (publication->root_only)
		publication->holders = direct;
	*out = (struct root){ .publication = copy_of(*publication, keep),
			      .candidates =
				      arena_new_array(keep, struct candidate, found.n_candidates),
			      .n_candidates = found.n_candidates };
	if (!holders_have(publication->holders, HOLDER_WHOLE) && holders_have(direct, HOLDER_WHOLE))
		out->direct = holders_copy(direct, keep);
	for (size_t i = 0; i < found.n_candidates; i++) {
		out->candidates[i] = found.candidates[i];
		out->candidates[i].owner = arena_copy(keep, found.candidates[i].owner);
	}
	if (out->n_candidates > 1)
		qsort(out->candidates, out->n_candidates, sizeof(*out->candidates), compare_age);
	return true;
}

static bool find_payer(struct published *p, const struct root *root, bool root_block,
		       struct arena *mem, struct publication *out, struct err *err)
{
	for (size_t i = 0; i < root->n_candidates; i++) {
		const struct candidate *c = &root->candidates[i];
		bool served;

		if (c->direct && !root_block)
			continue;
		if (!published_owner(p, c->owner, &served, err))
			return false;
		if (served && traffic_meter_under_cap(p->traffic, c->owner)) {
			out->payer = arena_copy(mem, c->owner);
			out->payer_since = c->since;
			break;
		}
	}
	return true;
}

/* A miss is not cached, so that a new pin is served at once. */
bool published_find(struct published *p, const struct cid *root, bool root_block, struct arena *mem,
		    struct publication *out, struct err *err)
{
	const struct cid v1 = cid_as_v1(root);
	const struct root *known;
	uint64_t epoch;
	CLEANUP(cached_release) struct cached *entry = cache_get(p->roots, cid_slice(&v1), &epoch);

	if (!entry) {
		struct root *found;

		entry = cached_new();
		entry->value = found = arena_new_of(entry->mem, struct root);
		if (!look_up(p, &v1, entry->mem, found, err))
			return false;
		if (found->publication.holders.n > 0)
			cache_put(p->roots, cid_slice(&v1), entry, PUBLISHED_CACHE_US, epoch);
	}
	known = entry->value;
	*out = copy_of(known->publication, mem);
	if (root_block && known->direct.n > 0) {
		out->holders = holders_copy(known->direct, mem);
		out->root_only = true;
	}
	return find_payer(p, known, root_block, mem, out, err);
}

/* ---- names ---- */

struct name_search {
	struct published *published;
	bool capped;
};

static bool is_served(void *name_search, const struct owner_pin *pin, bool *served, struct err *err)
{
	struct name_search *search = name_search;
	struct published *p = search->published;

	*served = false;
	if (is_hidden(p, pin->created_at, pin->meta) || has_expired(p, pin->expires_at))
		return true;
	if (!published_owner(p, pin->owner, served, err))
		return false;
	if (*served && !traffic_meter_under_cap(p->traffic, pin->owner)) {
		search->capped = true;
		*served = false;
	}
	return true;
}

static bool look_up_name(struct published *p, const struct ipns_name *name, struct arena *keep,
			 struct published_version *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice text = slice_str(name->text);
	struct name_search search = { .published = p };
	struct current_version current;
	const struct owner_pin *pin;

	if (!follows_current_pin(&p->docs, text, is_served, &search, mem, &current, err))
		return false;
	pin = current.pin;
	out->is_site = current.is_site;
	out->is_denied = current.is_denied;
	out->capped = search.capped;
	if (!pin)
		return true;
	out->follower = arena_copy(keep, pin->owner);
	if (name->is_key && !follows_signed_record(&p->docs, text, pin, mem, &out->record, err))
		return false;
	out->record.bytes = arena_copy(keep, out->record.bytes);
	return cid_decode(pin->cid, &out->root, err);
}

bool published_name(struct published *p, const struct ipns_name *name, struct arena *mem,
		    struct published_version *out, struct err *err)
{
	const struct slice key = slice_str(name->text);
	uint64_t epoch;
	CLEANUP(cached_release) struct cached *entry = cache_get(p->names, key, &epoch);

	if (entry &&
	    !traffic_meter_under_cap(p->traffic,
				     ((const struct published_version *)entry->value)->follower))
		cached_release(TAKE(entry));
	if (!entry) {
		struct published_version *found;

		entry = cached_new();
		entry->value = found = arena_new_of(entry->mem, struct published_version);
		if (!look_up_name(p, name, entry->mem, found, err))
			return false;
		if (found->root.len > 0)
			cache_put(p->names, key, entry, PUBLISHED_CACHE_US, epoch);
	}
	*out = *(const struct published_version *)entry->value;
	out->record.bytes = arena_copy(mem, out->record.bytes);
	out->follower = arena_copy(mem, out->follower);
	return true;
}

bool published_domain(struct published *p, const struct ipns_name *domain, bool *found,
		      struct err *err)
{
	const struct slice key = slice_str(domain->text);
	uint32_t followed;

	if (!memo_get(p->domains, key, &followed)) {
		if (!follows_was_verified(&p->docs, domain, found, err))
			return false;
		followed = *found;
		memo_put(p->domains, key, followed, PUBLISHED_CACHE_US);
	}
	*found = followed;
	return true;
}

void published_forget(struct published *p, const struct follow *site)
{
	cache_forget(p->names, slice_str(site->name.text));
	for (size_t i = 0; i < site->site.n_domains; i++) {
		const struct slice domain = slice_str(site->site.domains[i].name.text);

		cache_forget(p->names, domain);
		if (site->site.domains[i].verified_at > 0)
			memo_put(p->domains, domain, true, PUBLISHED_CACHE_US);
	}
	for (size_t i = 0; i < site->n_versions; i++) {
		const struct cid v1 = cid_as_v1(&site->versions[i].cid);

		if (site->versions[i].is_dropped)
			cache_forget(p->roots, cid_slice(&v1));
	}
}

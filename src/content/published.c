#include "content/published.h"

#include "base/alloc.h"
#include "content/memo.h"
#include "service/document_cache.h"
#include "service/follows/current.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"

struct published {
	struct documents docs;
	struct slice public_url;
	struct cache *owners, *roots, *names;
	struct memo *domains;
};

struct published *published_new(struct documents docs, const char *public_url)
{
	struct published *p = xmalloc(sizeof(*p));

	*p = (struct published){ docs,
				 slice_str(public_url ? public_url : ""),
				 cache_new(docs.clock),
				 cache_new(docs.clock),
				 cache_new(docs.clock),
				 memo_new(docs.clock) };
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

void published_url(struct published *p, const struct owner_pin *pin, struct buf *out)
{
	char text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;
	bool served;

	if (p->public_url.len == 0 || pin_meta_opts_out(pin->meta) ||
	    !published_owner(p, pin->owner, &served, &ignored) || !served ||
	    !cid_decode(pin->cid, &cid, &ignored))
		return;
	cid_text(&cid, 0, text);
	buf_printf(out, "%.*s/ipfs/%s%s", SLICE_FMT(p->public_url), text,
		   pin->mode == PIN_DIRECT && cid_codec(&cid) != CODEC_RAW ? "?format=raw" : "");
}

/* ---- roots ---- */

/* Adds the recursive pins of `cid` to *out, and the holders of its direct pins to *direct. */
static bool add_holders(struct published *p, struct slice cid, struct publication *out,
			struct holders *direct, struct arena *mem, struct err *err)
{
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
	for (size_t i = 0; i < n && (whole->n == before || whole->n - before < view.n_copies);
	     i++) {
		const struct request *r = &requests[i];
		bool served = false;

		if (r->life != REQUEST_LIVE || has_expired(p, r->revision->expires_at))
			continue;
		if (!pin_meta_opts_out(r->revision->meta) &&
		    !published_owner(p, r->create->owner, &served, err))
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
	const size_t size = from.holders.n * sizeof(*from.holders.peers);

	if (size > 0)
		from.holders.peers = memcpy(arena_alloc(mem, size), from.holders.peers, size);
	from.holders.cap = from.holders.n;
	from.owner = arena_copy(mem, from.owner);
	return from;
}

static bool look_up(struct published *p, const struct cid *v1, struct arena *keep,
		    struct publication *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct publication found = { .owner = SLICE_LIT("") };
	struct holders direct = { 0 };
	struct cid v0;

	if (!add_holders(p, cid_slice(v1), &found, &direct, mem, err))
		return false;
	if (cid_other_version(v1, &v0) &&
	    !add_holders(p, cid_slice(&v0), &found, &direct, mem, err))
		return false;
	found.root_only = found.holders.n == 0;
	if (found.root_only)
		found.holders = direct;
	*out = copy_of(found, keep);
	return true;
}

/* A miss is not cached, so that a new pin is served at once. */
bool published_find(struct published *p, const struct cid *root, struct arena *mem,
		    struct publication *out, struct err *err)
{
	const struct cid v1 = cid_as_v1(root);
	uint64_t epoch;
	CLEANUP(cached_release) struct cached *entry = cache_get(p->roots, cid_slice(&v1), &epoch);

	if (!entry) {
		struct publication *found;

		entry = cached_new();
		entry->value = found = arena_new_of(entry->mem, struct publication);
		if (!look_up(p, &v1, entry->mem, found, err))
			return false;
		if (found->holders.n > 0)
			cache_put(p->roots, cid_slice(&v1), entry, PUBLISHED_CACHE_US, epoch);
	}
	*out = copy_of(*(const struct publication *)entry->value, mem);
	return true;
}

/* ---- names ---- */

static bool is_served(void *published, const struct owner_pin *pin, bool *served, struct err *err)
{
	*served = false;
	if (pin_meta_opts_out(pin->meta) || has_expired(published, pin->expires_at))
		return true;
	return published_owner(published, pin->owner, served, err);
}

static bool look_up_name(struct published *p, const struct ipns_name *name, struct arena *keep,
			 struct published_version *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice text = slice_str(name->text);
	const struct owner_pin *pin;

	if (!follows_current_pin(&p->docs, text, is_served, p, mem, &pin, err))
		return false;
	if (!pin)
		return true;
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
	return true;
}

bool published_domain(struct published *p, const struct ipns_name *domain, bool *found,
		      struct err *err)
{
	const struct slice key = slice_str(domain->text);
	uint32_t followed;

	if (!memo_get(p->domains, key, &followed)) {
		if (!follows_is_listed(&p->docs, domain, found, err))
			return false;
		followed = *found;
		memo_put(p->domains, key, followed, PUBLISHED_CACHE_US);
	}
	*found = followed;
	return true;
}

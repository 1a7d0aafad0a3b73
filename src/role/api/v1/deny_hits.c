/* The pins and the kept content that a new entry of the deny list concerns. */
#include "base/log.h"
#include "model/peer_id.h"
#include "role/api/pin_json.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_deny.h"
#include "service/follows/current.h"
#include "store/kept.h"

#define NAMED_MAX 100

struct hit {
	struct slice owner, cid, name;
	struct ulid id;
	const struct owner_pin *keeper; /* of kept content; may be NULL */
	uint8_t cid_base;
};

struct hits {
	struct hit *at; /* by CID, then by owner */
	size_t n, cap;
	size_t named; /* the first ones, which the reply lists */
};

struct search {
	struct slice multihash;
	struct arena *mem;
	struct hits pins, kept;
};

static void add_hit(struct hits *h, const struct request *r, struct arena *mem)
{
	h->at = arena_grow(mem, h->at, h->n, &h->cap, sizeof(*h->at));
	h->at[h->n++] = (struct hit){ .owner = arena_copy(mem, r->create->owner),
				      .cid = arena_copy(mem, r->create->cid),
				      .name = arena_copy(mem, r->revision->name),
				      .id = r->create->request_id,
				      .cid_base = r->create->cid_base };
}

static bool search_cid(void *ctx, const struct cid_view *view, struct slice position UNUSED,
		       bool read_ends UNUSED)
{
	struct search *s = ctx;
	struct request *requests;
	struct err ignored;
	struct cid cid;
	size_t n;

	if (!cid_decode(view->cid, &cid, &ignored) || !slice_eq(cid_multihash(&cid), s->multihash))
		return true;
	n = requests_fold(view->facts, view->n_facts, s->mem, &requests);
	for (size_t i = 0; i < n; i++)
		if (request_has_row(&requests[i]))
			add_hit(request_is_kept(&requests[i]) ? &s->kept : &s->pins, &requests[i],
				s->mem);
	return true;
}

/* Moves the first hits that the caller may read to the front. */
static bool name_readable(struct call *c, struct hits *h, struct err *err)
{
	bool readable;

	for (size_t i = 0; i < h->n && h->named < NAMED_MAX; i++) {
		if (!call_may(c, ACTION_PINS_READ, h->at[i].owner, &readable, err))
			return false;
		if (readable)
			h->at[h->named++] = h->at[i];
	}
	return true;
}

/* An entry denies a multihash, and all CIDs of one multihash share a bucket. */
static bool find_hits(struct call *c, struct slice bytes, struct search *s, struct err *err)
{
	struct store *store = c->api->options.store;
	struct cid *cid = arena_new_of(s->mem, struct cid);

	if (!cid_decode(bytes, cid, err))
		return false;
	s->multihash = cid_multihash(cid);
	if (!store_scan_cids(store, store_bucket(store, bytes), 1U << BUCKET_BITS,
			     (struct slice){ 0 }, search_cid, s, err))
		return false;
	if (!name_readable(c, &s->pins, err) || !name_readable(c, &s->kept, err))
		return false;
	for (size_t i = 0; i < s->kept.named; i++) {
		struct hit *hit = &s->kept.at[i];
		const struct request_ref ref = { .cid = hit->cid,
						 .owner = hit->owner,
						 .id = hit->id };

		if (!store_find_keeper(store, ref, s->mem, &hit->keeper, err))
			return false;
	}
	return true;
}

static void write_hits(struct json_writer *w, const char *name, const struct hits *h)
{
	json_key(w, name);
	json_begin_array(w);
	for (size_t i = 0; i < h->named; i++) {
		const struct hit *hit = &h->at[i];

		json_begin_object(w);
		json_key_ulid(w, "id", &hit->id);
		json_key_str(w, "owner", hit->owner);
		json_key_cid(w, hit->cid, (char)hit->cid_base);
		json_key_str_if(w, "name", hit->name);
		if (hit->keeper)
			json_key_ulid(w, "kept_by", &hit->keeper->request_id);
		json_end_object(w);
	}
	json_end_array(w);
}

/* Writes the follows of a name that the caller may read.  *site becomes the site among them, if there is one. */
static bool write_follows_of(struct call *c, const struct ipns_name *name, struct json_writer *w,
			     const struct follow **site, struct err *err)
{
	struct slice_list owners;

	if (!follows_listed_owners(DOCS(c), name, c->mem, &owners, err))
		return false;
	for (size_t i = 0; i < owners.n; i++) {
		const struct follow_ref ref = { .owner = owners.at[i],
						.name = slice_str(name->text) };
		struct follow *f;
		bool may;

		if (!follows_get(DOCS(c), ref, c->mem, &f, err) ||
		    !call_may(c, ACTION_PINS_READ, ref.owner, &may, err))
			return false;
		if (f && follow_is_site(f))
			*site = f;
		if (!f || !may)
			continue;
		json_begin_object(w);
		json_key_str(w, "owner", ref.owner);
		json_key_str(w, "name", ref.name);
		json_end_object(w);
	}
	return true;
}

/* The follows of a key and of its site's domains, among those that have or had a pinned version. */
static bool write_follows(struct call *c, const struct cid *cid, struct json_writer *w,
			  struct err *err)
{
	const struct ipns_name key = ipns_name_of_peer(cid_multihash(cid));
	const struct follow *site = NULL, *none;
	bool ok;

	json_key(w, "follows");
	json_begin_array(w);
	ok = write_follows_of(c, &key, w, &site, err);
	for (size_t i = 0; ok && site && i < site->site.n_domains; i++)
		if (site->site.domains[i].verified_at > 0)
			ok = write_follows_of(c, &site->site.domains[i].name, w, &none, err);
	json_end_array(w);
	return ok;
}

void v1_write_deny_hits(struct call *c, const struct deny *row, struct json_writer *w)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct search found = { .mem = mem };
	struct err err = { 0 };
	struct cid cid;

	if (row->cid.len == 0 || !cid_decode(row->cid, &cid, &err))
		return;
	if (cid_codec(&cid) == CODEC_LIBP2P_KEY && cid_multihash(&cid).len <= PEER_ID_MAX &&
	    !write_follows(c, &cid, w, &err))
		log_err(LOG_WARN, &err, "cannot list the follows of a denied name");
	if (!find_hits(c, row->cid, &found, &err)) {
		log_err(LOG_WARN, &err, "cannot count the pins of a denied CID");
		return;
	}
	json_key_u64(w, "pin_count", found.pins.n);
	write_hits(w, "pins", &found.pins);
	if (found.kept.n == 0)
		return;
	json_key_u64(w, "kept_count", found.kept.n);
	write_hits(w, "kept", &found.kept);
}

/* The pins that a new entry of the deny list concerns. */
#include "base/log.h"
#include "role/api/pin_json.h"
#include "role/api/v1/v1_deny.h"

#define NAMED_MAX 100

struct hit {
	struct slice owner, cid, name;
	struct ulid id;
	uint8_t cid_base;
};

struct hits {
	struct slice multihash;
	struct arena *mem;
	struct hit *at; /* by CID, then by owner */
	size_t n, cap;
};

static bool add_hit(void *ctx, const struct scanned_pin *pin, struct slice position UNUSED)
{
	const struct fact *create = pin->request->create;
	struct hits *h = ctx;
	struct err ignored;
	struct cid cid;

	if (!cid_decode(create->cid, &cid, &ignored) ||
	    !slice_eq(cid_multihash(&cid), h->multihash))
		return true;
	h->at = arena_grow(h->mem, h->at, h->n, &h->cap, sizeof(*h->at));
	h->at[h->n++] = (struct hit){ .owner = arena_copy(h->mem, create->owner),
				      .cid = arena_copy(h->mem, create->cid),
				      .name = arena_copy(h->mem, pin->request->revision->name),
				      .id = create->request_id,
				      .cid_base = create->cid_base };
	return true;
}

/* An entry denies a multihash, and all CIDs of one multihash share a bucket. */
static bool find_hits(struct store *store, struct slice bytes, struct hits *out, struct err *err)
{
	struct cid *cid = arena_new_of(out->mem, struct cid);
	const struct slice none = { 0 };

	if (!cid_decode(bytes, cid, err))
		return false;
	out->multihash = cid_multihash(cid);
	return store_scan(store, none, store_bucket(store, bytes), 1U << BUCKET_BITS, none, add_hit,
			  out, err);
}

/* Moves the first hits that the caller may read to the front, and counts them in *n. */
static bool keep_readable(struct call *c, struct hits *h, size_t *n, struct err *err)
{
	bool readable;

	*n = 0;
	for (size_t i = 0; i < h->n && *n < NAMED_MAX; i++) {
		if (!call_may(c, ACTION_PINS_READ, h->at[i].owner, &readable, err))
			return false;
		if (readable)
			h->at[(*n)++] = h->at[i];
	}
	return true;
}

void v1_write_deny_hits(struct call *c, const struct deny *row, struct json_writer *w)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct hits hits = { .mem = mem };
	struct err err = { 0 };
	size_t n;

	if (row->cid.len == 0)
		return;
	if (!find_hits(c->api->options.store, row->cid, &hits, &err) ||
	    !keep_readable(c, &hits, &n, &err)) {
		log_err(LOG_WARN, &err, "cannot count the pins of a denied CID");
		return;
	}
	json_key_u64(w, "pin_count", hits.n);
	json_key(w, "pins");
	json_begin_array(w);
	for (const struct hit *hit = hits.at; n > 0; hit++, n--) {
		char id[ULID_TEXT_MAX];

		ulid_text(&hit->id, id);
		json_begin_object(w);
		json_key_cstr(w, "id", id);
		json_key_str(w, "owner", hit->owner);
		json_key_cid(w, hit->cid, (char)hit->cid_base);
		json_key_str_if(w, "name", hit->name);
		json_end_object(w);
	}
	json_end_array(w);
}

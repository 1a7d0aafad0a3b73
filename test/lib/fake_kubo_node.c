#include "lib/fake_kubo_node.h"

#include <string.h>

#include "base/alloc.h"
#include "model/root_block.h"

static const char *cid_of(const void *thing)
{
	return *(const char *const *)thing;
}

/* Where `cid` is or belongs. */
static size_t cid_set_place(const struct cid_set *set, const char *cid)
{
	size_t lo = 0, hi = set->n;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (strcmp(cid_of(set->at[mid]), cid) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

void *cid_set_find(const struct cid_set *set, const char *cid)
{
	size_t i = cid_set_place(set, cid);

	return i < set->n && strcmp(cid_of(set->at[i]), cid) == 0 ? set->at[i] : NULL;
}

void cid_set_put(struct cid_set *set, void *thing)
{
	size_t i = cid_set_place(set, cid_of(thing));

	if (set->n == set->cap) {
		set->cap = set->cap ? 2 * set->cap : 16;
		set->at = xrealloc(set->at, set->cap * sizeof(*set->at));
	}
	memmove(set->at + i + 1, set->at + i, (set->n - i) * sizeof(*set->at));
	set->at[i] = thing;
	set->n++;
}

void *cid_set_take(struct cid_set *set, const char *cid)
{
	size_t i = cid_set_place(set, cid);
	void *thing;

	if (i == set->n || strcmp(cid_of(set->at[i]), cid) != 0)
		return NULL;
	thing = set->at[i];
	set->n--;
	memmove(set->at + i, set->at + i + 1, (set->n - i) * sizeof(*set->at));
	return thing;
}

static void pin_free(struct kubo_pin *pin)
{
	if (!pin)
		return;
	xfree((char *)pin->cid);
	xfree((char *)pin->name);
	xfree(pin);
}

bool fake_is_claim(const char *text)
{
	struct cid cid;

	return text && slice_starts_with(slice_str(text), "bafkqa") &&
	       cid_parse(slice_str(text), &cid, NULL, &(struct err){ 0 }) &&
	       slice_starts_with(SLICE_OF(cid.bytes + 4, cid.len - 4U), "pinfold claim ");
}

bool fake_held_by(const char *holder, struct cid_string *out)
{
	const size_t id_at = 7, id_len = 26;
	struct cid cid, held;

	if (!holder || !slice_starts_with(slice_str(holder), "bafyqa") ||
	    !cid_parse(slice_str(holder), &cid, NULL, &(struct err){ 0 }) ||
	    cid.len < id_at + id_len ||
	    !root_block_held(SLICE_OF(cid.bytes + id_at, id_len), &cid, &held))
		return false;
	*out = cid_string(&held);
	return true;
}

bool fake_is_auxiliary(const char *cid)
{
	return fake_is_claim(cid) || fake_held_by(cid, &(struct cid_string){ 0 });
}

struct kubo_pin *fake_node_holder(const struct fake_node *node, const char *cid)
{
	struct cid_string held;

	for (size_t i = 0; i < node->claims.n; i++) {
		struct kubo_pin *pin = node->claims.at[i];

		if (fake_held_by(pin->cid, &held) && strcmp(held.text, cid) == 0)
			return pin;
	}
	return NULL;
}

void fake_node_free(struct fake_node *node)
{
	for (size_t i = 0; i < node->pins.n; i++)
		pin_free(node->pins.at[i]);
	for (size_t i = 0; i < node->items.n; i++) {
		struct item *item = node->items.at[i];

		xfree((char *)item->cid);
		xfree(item);
	}
	for (size_t i = 0; i < node->claims.n; i++)
		pin_free(node->claims.at[i]);
	xfree(node->claims.at);
	xfree(node->pins.at);
	xfree(node->items.at);
}

struct item *fake_node_item(struct fake_node *node, const char *cid)
{
	struct item *item = cid_set_find(&node->items, cid);

	if (!item) {
		item = xcalloc(1, sizeof(*item));
		item->cid = xstrdup(cid);
		item->fetch_us = node->default_fetch_us;
		item->local = item->fetch_us == FAKE_KUBO_LOCAL;
		cid_set_put(&node->items, item);
	}
	return item;
}

struct kubo_pin *fake_node_pin(const struct fake_node *node, const char *cid)
{
	return cid_set_find(fake_is_auxiliary(cid) ? &node->claims : &node->pins, cid);
}

struct kubo_pin *fake_node_anchor(const struct fake_node *node, const char *cid)
{
	static const char inline_cbor[] = "bafyqa";
	struct cid root, anchor, wanted;
	uint64_t nonce;

	for (size_t i = 0; i < node->pins.n; i++) {
		struct kubo_pin *pin = node->pins.at[i];

		if (!slice_starts_with(slice_str(pin->cid), inline_cbor) ||
		    !cid_parse(slice_str(pin->cid), &anchor, NULL, &(struct err){ 0 }) ||
		    !cid_parse(slice_str(cid), &root, NULL, &(struct err){ 0 }))
			continue;
		memcpy(&nonce, anchor.bytes + 6, sizeof(nonce));
		if (root_block_anchor(&root, nonce, &wanted) && cid_eq(&wanted, &anchor))
			return pin;
	}
	return NULL;
}

struct item *fake_node_block(struct fake_node *node, const char *cid)
{
	struct cid wanted, other;

	if (cid_set_find(&node->items, cid) ||
	    !cid_parse(slice_str(cid), &wanted, NULL, &(struct err){ 0 }))
		return fake_node_item(node, cid);
	for (size_t i = 0; i < node->items.n; i++) {
		struct item *item = node->items.at[i];

		if (cid_parse(slice_str(item->cid), &other, NULL, &(struct err){ 0 }) &&
		    slice_eq(cid_multihash(&other), cid_multihash(&wanted)))
			return item;
	}
	return fake_node_item(node, cid);
}

void fake_node_put_pin(struct fake_node *node, const char *cid, enum kubo_type type,
		       const char *name)
{
	struct kubo_pin *pin;

	fake_node_drop_pin(node, cid);
	pin = xcalloc(1, sizeof(*pin));
	*pin = (struct kubo_pin){ xstrdup(cid), xstrdup(name ? name : ""), type };
	cid_set_put(fake_is_auxiliary(cid) ? &node->claims : &node->pins, pin);
}

void fake_node_drop_pin(struct fake_node *node, const char *cid)
{
	pin_free(cid_set_take(fake_is_auxiliary(cid) ? &node->claims : &node->pins, cid));
}

struct content content_of(const struct cid_set *contents, const char *cid)
{
	const struct content *known = cid_set_find(contents, cid);

	return known ? *known : (struct content){ cid, 1000, 1 };
}

uint64_t fake_node_collect(struct fake_node *node, const struct cid_set *contents)
{
	uint64_t blocks = 0;

	for (size_t i = 0; i < node->items.n; i++) {
		struct item *item = node->items.at[i];

		if (item->in_mfs)
			continue;
		blocks += item->arrived;
		if (item->arrived > 0 && !fake_node_pin(node, item->cid))
			item->damage = FAKE_WHOLE;
		item->arrived =
			item->arrived > 0 && fake_node_pin(node, item->cid); /* a direct one */
		if (!item->local || item->fetch_us == FAKE_KUBO_LOCAL ||
		    fake_node_pin(node, item->cid) || fake_node_anchor(node, item->cid) ||
		    fake_node_holder(node, item->cid))
			continue;
		item->damage = FAKE_WHOLE;
		item->local = false;
		blocks += content_of(contents, item->cid).blocks;
	}
	return blocks;
}

uint64_t item_bytes(const struct item *item, const struct cid_set *contents)
{
	const struct content c = content_of(contents, item->cid);

	return item->local ? c.size_bytes : item->arrived * (c.size_bytes / c.blocks);
}

uint64_t fake_node_used(const struct fake_node *node, const struct cid_set *contents)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < node->items.n; i++)
		bytes += item_bytes(node->items.at[i], contents);
	return bytes;
}

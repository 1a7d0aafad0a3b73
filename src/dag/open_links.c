#include "dag/open_links.h"

#include <assert.h>
#include <nettle/sha2.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "dag/block_links.h"

#define FIRST_SLOTS 16
#define COST_UNIT   OPEN_LINKS_BLOCK_COST

struct key {
	uint32_t words[3];
};

struct slot {
	struct key key;
	uint32_t cost; /* in COST_UNIT; 0: the slot is free */
};

struct level { /* a block that was entered and has open links */
	struct key key;
	size_t stack_len;     /* below its links */
	uint64_t cost_before; /* it was entered */
};

struct open_links {
	uint64_t salt;
	struct buf stack;  /* binary CIDs, each followed by its length; the last is next */
	struct buf levels; /* of struct level */
	struct slot *slots;
	size_t n_slots, n_used;
	uint64_t cost; /* so far, in COST_UNIT */

	bool has_next;
	struct open_link next;
	struct key next_key;
};

/* ---- the links that were met ---- */

static struct key key_of(const struct open_links *o, const struct cid *cid)
{
	struct sha256_ctx hash;
	struct key key;

	sha256_init(&hash);
	sha256_update(&hash, sizeof(o->salt), (const uint8_t *)&o->salt);
	sha256_update(&hash, cid->len, cid->bytes);
	sha256_digest(&hash, sizeof(key), (uint8_t *)&key);
	return key;
}

static struct slot *find_slot(const struct open_links *o, const struct key *key)
{
	size_t i = key->words[0] & (o->n_slots - 1);

	while (o->slots[i].cost > 0 && memcmp(&o->slots[i].key, key, sizeof(*key)) != 0)
		i = (i + 1) & (o->n_slots - 1);
	return &o->slots[i];
}

static void grow(struct open_links *o)
{
	struct slot *old = o->slots;
	const size_t n_old = o->n_slots;

	o->n_slots = n_old > 0 ? 2 * n_old : FIRST_SLOTS;
	o->slots = xcalloc(o->n_slots, sizeof(*o->slots));
	for (size_t i = 0; i < n_old; i++)
		if (old[i].cost > 0)
			*find_slot(o, &old[i].key) = old[i];
	xfree(old);
}

static void remember(struct open_links *o, const struct key *key, uint64_t cost)
{
	struct slot *slot;

	assert(cost > 0);
	if (4 * o->n_used >= 3 * o->n_slots)
		grow(o);
	slot = find_slot(o, key);
	o->n_used += slot->cost == 0;
	*slot = (struct slot){ .key = *key,
			       .cost = cost < UINT32_MAX ? (uint32_t)cost : UINT32_MAX };
}

bool open_links_has_met(const struct open_links *o, const struct cid *cid)
{
	const struct key key = key_of(o, cid);

	return find_slot(o, &key)->cost > 0;
}

/* ---- the open ones ---- */

static void push(void *stack, const struct cid *cid)
{
	buf_add_slice(stack, cid_slice(cid));
	buf_add_byte(stack, cid->len);
}

static struct cid pop(struct buf *stack)
{
	struct cid cid = { .len = stack->ptr[stack->len - 1] };

	stack->len -= (size_t)cid.len + 1;
	memcpy(cid.bytes, stack->ptr + stack->len, cid.len);
	return cid;
}

struct open_links *open_links_new(const struct cid *root, uint64_t salt)
{
	struct open_links *o = xmalloc(sizeof(*o));

	*o = (struct open_links){ .salt = salt };
	grow(o);
	push(&o->stack, root);
	return o;
}

void open_links_free(struct open_links *o)
{
	if (!o)
		return;
	buf_free(&o->stack);
	buf_free(&o->levels);
	xfree(o->slots);
	xfree(o);
}

static void leave_levels(struct open_links *o)
{
	struct level level;

	while (o->levels.len > 0) {
		memcpy(&level, o->levels.ptr + o->levels.len - sizeof(level), sizeof(level));
		if (level.stack_len < o->stack.len)
			return;
		remember(o, &level.key, o->cost - level.cost_before);
		o->levels.len -= sizeof(level);
	}
}

const struct open_link *open_links_next(struct open_links *o)
{
	if (o->has_next)
		return &o->next;
	leave_levels(o);
	if (o->stack.len == 0)
		return NULL;
	o->has_next = true;
	o->next.cid = pop(&o->stack);
	o->next.depth = o->levels.len / sizeof(struct level);
	o->next_key = key_of(o, &o->next.cid);
	o->next.cost = find_slot(o, &o->next_key)->cost * COST_UNIT;
	o->next.is_repeated = o->next.cost > 0;
	return &o->next;
}

bool open_links_enter(struct open_links *o, size_t size, uint64_t codec, struct slice block)
{
	const struct level level = { .key = o->next_key,
				     .stack_len = o->stack.len,
				     .cost_before = o->cost };
	CLEANUP(buf_free) struct buf links = { 0 };

	assert(o->has_next);
	if (!block_direct_links(codec, block, push, &links))
		return false;
	while (links.len > 0) {
		const struct cid link = pop(&links);

		push(&o->stack, &link);
	}
	buf_add(&o->levels, &level, sizeof(level));
	o->cost += 1 + size / COST_UNIT;
	remember(o, &level.key, 1);
	o->has_next = false;
	return true;
}

void open_links_skip(struct open_links *o)
{
	assert(o->has_next);
	if (!o->next.is_repeated)
		remember(o, &o->next_key, 1);
	o->cost += o->next.is_repeated ? o->next.cost / COST_UNIT : 1;
	o->has_next = false;
}

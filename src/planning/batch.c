#include "planning/batch.h"

struct item {
	struct replan_item item;
	struct item *next; /* in its hash slot */
	size_t at;
	struct wake *wakes;
	struct copy *observed;
	size_t wakes_cap, observed_cap;
};

#define SLOTS            512
#define MESSAGES_PER_CID 8 /* on average, at most */

struct batch {
	struct arena *mem;
	struct item **slots; /* NULL: nothing was added; most steps find nothing to do */
	struct item **order;
	size_t n, cap;
};

struct batch *batch_new(struct arena *mem)
{
	struct batch *batch = arena_new_of(mem, struct batch);

	batch->mem = mem;
	return batch;
}

static size_t slot_of(struct slice cid)
{
	return slice_hash(cid) % SLOTS;
}

static struct item *find(struct batch *batch, struct slice cid)
{
	struct item **slot, *it;

	if (!batch->slots)
		batch->slots = arena_new_array(batch->mem, struct item *, SLOTS);
	slot = &batch->slots[slot_of(cid)];
	for (it = *slot; it; it = it->next)
		if (slice_eq(it->item.cid, cid))
			return it;
	it = arena_new_of(batch->mem, struct item);
	it->item.cid = arena_copy(batch->mem, cid);
	it->at = batch->n;
	it->next = *slot;
	*slot = it;
	batch->order =
		arena_grow(batch->mem, batch->order, batch->n, &batch->cap, sizeof(struct item *));
	batch->order[batch->n++] = it;
	return it;
}

size_t batch_add(struct batch *batch, struct slice cid)
{
	return find(batch, cid)->at;
}

/* Returns false if the item has that row already. */
static bool add_wake(struct batch *batch, struct item *it, const struct wake *wake)
{
	struct replan_item *item = &it->item;

	for (size_t i = 0; i < item->n_woken; i++)
		if (it->wakes[i].due_at == wake->due_at && it->wakes[i].cause == wake->cause)
			return false;
	it->wakes = arena_grow(batch->mem, it->wakes, item->n_woken, &it->wakes_cap, sizeof(*wake));
	it->wakes[item->n_woken] = *wake;
	it->wakes[item->n_woken++].cid = item->cid;
	item->woken = it->wakes;
	return true;
}

void batch_add_wake(struct batch *batch, struct slice cid, const struct wake *wake)
{
	add_wake(batch, find(batch, cid), wake);
}

void batch_add_hint(struct batch *batch, struct slice cid, const struct wake *wake, bool checked)
{
	struct item *it = find(batch, cid);

	if (!add_wake(batch, it, wake))
		return;
	it->item.n_hinted++;
	it->item.n_checked += checked;
}

void batch_add_observed(struct batch *batch, struct slice cid, const struct copy *observed)
{
	struct item *it = find(batch, cid);
	struct replan_item *item = &it->item;
	const struct copy half = copy_clone(observed, batch->mem);

	for (size_t i = 0; i < item->n_observed; i++) {
		if (it->observed[i].peer_no != half.peer_no)
			continue;
		if (copy_merge(&it->observed[i], &half) ||
		    !copy_answers_earlier_order(&half, &it->observed[i]))
			return;
		break; /* it may tell of a pin that an earlier order has made since (picture.c) */
	}
	it->observed = arena_grow(batch->mem, it->observed, item->n_observed, &it->observed_cap,
				  sizeof(half));
	it->observed[item->n_observed++] = half;
	item->observed = it->observed;
}

void batch_set_swept(struct batch *batch, size_t item)
{
	batch->order[item]->item.swept = true;
}

void batch_set_deferred(struct batch *batch, size_t item)
{
	batch->order[item]->item.deferred = true;
}

bool batch_fill(struct batch *batch, const struct batch_source *source, size_t max,
		struct batch_filled *out, struct err *err)
{
	*out = (struct batch_filled){ .more = true };
	while (out->more && batch->n < max && out->messages < MESSAGES_PER_CID * max) {
		const size_t room = max - batch->n;
		size_t n;

		if (!bus_take(source->bus, source->topic, source->lane, room, source->collect,
			      batch, &n, err))
			return false;
		out->messages += n;
		out->more = n == room;
	}
	/* The other reports of the last CID would otherwise need a pass of their own. */
	if (out->more && batch->n > 0)
		out->messages +=
			bus_take_cid(source->bus, source->topic,
				     batch->order[batch->n - 1]->item.cid, source->collect, batch);
	return true;
}

const struct replan_item *batch_items(const struct batch *batch, size_t *n)
{
	struct replan_item *items = arena_new_array(batch->mem, struct replan_item, batch->n);

	for (size_t i = 0; i < batch->n; i++)
		items[i] = batch->order[i]->item;
	*n = batch->n;
	return items;
}

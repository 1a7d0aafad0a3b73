#include "service/leftovers.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"

#define CACHE_US   (5 * US_PER_S)
#define OWNERS_MAX 2000 /* of one node; beyond that the smallest is forgotten */
#define NODES_MAX  100000
#define BYTES_MAX  (INT64_C(1) << 46) /* of one owner on one node, so that no sum overflows */

/* The fields of a node's document. */
#define FAILED      "owners"
#define REMOVED     "removed"
#define UNPINNED_AT "unpinned_at"

static struct doc_name name_of(struct slice peer_no)
{
	return (struct doc_name){ DOCUMENT_LEFTOVERS, SLICE_LIT("all"), peer_no };
}

static int64_t within(int64_t n, int64_t least, int64_t most)
{
	return n < least ? least : n > most ? most : n;
}

static int64_t bytes_in(const json_t *owners, struct slice owner)
{
	return within(
		json_integer_value(json_object_getn(owners, (const char *)owner.ptr, owner.len)), 0,
		BYTES_MAX);
}

static void forget_smallest(json_t *owners)
{
	void *smallest = json_object_iter(owners);

	for (void *it = smallest; it; it = json_object_iter_next(owners, it))
		if (json_integer_value(json_object_iter_value(it)) <
		    json_integer_value(json_object_iter_value(smallest)))
			smallest = it;
	json_object_del(owners, json_object_iter_key(smallest));
}

struct addition {
	struct leftovers_news news;
	int64_t now_us;
};

static json_t *owners_of(json_t *body, const char *field, bool collected)
{
	if (collected || !json_is_object(json_object_get(body, field)))
		json_object_set_new(body, field, json_object());
	return json_object_get(body, field);
}

static void add_bytes(json_t *owners, struct slice owner, int64_t change)
{
	const int64_t bytes = within(
		bytes_in(owners, owner) + within(change, -BYTES_MAX, BYTES_MAX), 0, BYTES_MAX);

	if (bytes > 0)
		json_object_setn_new(owners, (const char *)owner.ptr, owner.len,
				     json_integer(bytes));
	else
		json_object_deln(owners, (const char *)owner.ptr, owner.len);
	if (json_object_size(owners) > OWNERS_MAX)
		forget_smallest(owners);
}

static enum doc_step apply(void *ctx, struct doc_edit *edit)
{
	const struct addition *a = ctx;
	json_t *failed = owners_of(edit->body, FAILED, a->news.collected);
	json_t *removed = owners_of(edit->body, REMOVED, a->news.collected);
	bool has_bytes;

	for (size_t i = 0; i < a->news.n; i++) {
		const struct leftover *c = &a->news.changes[i];

		add_bytes(failed, c->owner, c->bytes);
		add_bytes(removed, c->owner,
			  c->removed < BYTES_MAX ? (int64_t)c->removed : BYTES_MAX);
	}
	has_bytes = json_object_size(failed) + json_object_size(removed) > 0;
	if (a->news.collected)
		json_object_del(edit->body, UNPINNED_AT);
	if (a->news.unpinned ||
	    (json_object_size(removed) > 0 && !json_object_get(edit->body, UNPINNED_AT)))
		json_object_set_new(edit->body, UNPINNED_AT, json_integer(a->now_us));
	if (has_bytes || json_object_get(edit->body, UNPINNED_AT))
		return DOC_PUT;
	return edit->exists ? DOC_DELETE : DOC_KEEP;
}

static struct doc_name name_of_peer(uint32_t peer_no, struct arena *mem)
{
	return name_of(slice_str(arena_printf(mem, "%" PRIu32, peer_no)));
}

bool leftovers_add(const struct documents *docs, uint32_t peer_no, struct leftovers_news news,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return documents_edit(docs, name_of_peer(peer_no, mem), apply,
			      &(struct addition){ news, clock_wall_us(docs->clock) }, err);
}

/* ---- reading ---- */

struct leftovers {
	struct documents docs;
	pthread_mutex_t lock; /* guards what follows */
	json_t *nodes;        /* the documents by peer number */
	int64_t fresh_until;  /* mono */
};

struct leftovers *leftovers_new(const struct documents *docs)
{
	struct leftovers *l = xcalloc(1, sizeof(*l));

	l->docs = *docs;
	pthread_mutex_init(&l->lock, NULL);
	return l;
}

void leftovers_free(struct leftovers *l)
{
	if (!l)
		return;
	json_decref(l->nodes);
	pthread_mutex_destroy(&l->lock);
	xfree(l);
}

void leftovers_forget(struct leftovers *l)
{
	pthread_mutex_lock(&l->lock);
	l->fresh_until = 0;
	pthread_mutex_unlock(&l->lock);
}

static bool read_members(const struct documents *docs, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *nodes = NULL;
	struct peer_row *peers;
	size_t n = 0;

	if (!documents_list(docs, name_of(SLICE_LIT("")), NODES_MAX, &nodes, err) ||
	    (json_object_size(nodes) > 0 && !store_peers(docs->store, mem, &peers, &n, err)))
		return false;
	for (size_t i = 0; i < n; i++)
		if (peers[i].wish == PEER_FORGOTTEN)
			json_object_del(nodes, arena_printf(mem, "%" PRIu32, peers[i].peer_no));
	*out = TAKE(nodes);
	return true;
}

/* One thread reads, and the others go on with the older numbers. */
static bool refresh(struct leftovers *l, struct err *err)
{
	const int64_t now = clock_mono_us(l->docs.clock);
	json_t *nodes = NULL;
	bool due, ok;

	pthread_mutex_lock(&l->lock);
	due = now >= l->fresh_until;
	if (due)
		l->fresh_until = now + CACHE_US;
	pthread_mutex_unlock(&l->lock);
	if (!due)
		return true;
	ok = read_members(&l->docs, &nodes, err);
	pthread_mutex_lock(&l->lock);
	if (ok) {
		json_decref(l->nodes);
		l->nodes = nodes;
	} else {
		l->fresh_until = 0;
	}
	pthread_mutex_unlock(&l->lock);
	return ok;
}

static uint64_t sum_of(json_t *owners, struct slice owner)
{
	uint64_t sum = 0;

	if (owner.len > 0)
		return (uint64_t)bytes_in(owners, owner);
	for (void *it = json_object_iter(owners); it; it = json_object_iter_next(owners, it))
		sum += (uint64_t)within(json_integer_value(json_object_iter_value(it)), 0,
					BYTES_MAX);
	return sum;
}

bool leftovers_read(const struct documents *docs, uint32_t peer_no, uint64_t *bytes,
		    int64_t *unpinned_at, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	uint64_t removed;

	if (!documents_get(docs, name_of_peer(peer_no, mem), &body, err))
		return false;
	removed = sum_of(json_object_get(body, REMOVED), SLICE_LIT(""));
	*bytes = removed + sum_of(json_object_get(body, FAILED), SLICE_LIT(""));
	*unpinned_at = json_integer_value(json_object_get(body, UNPINNED_AT));
	/* Removals that were stored without their time count from now. */
	return removed == 0 || *unpinned_at > 0 ||
	       leftovers_add(docs, peer_no, (struct leftovers_news){ 0 }, err);
}

static bool sum_field(struct leftovers *l, const char *field, struct slice owner, uint32_t peer_no,
		      uint64_t *out, struct err *err)
{
	*out = 0;
	if (!l)
		return true;
	if (!refresh(l, err))
		return false;
	pthread_mutex_lock(&l->lock);
	for (void *it = json_object_iter(l->nodes); it; it = json_object_iter_next(l->nodes, it))
		if (peer_no == 0 || strtoul(json_object_iter_key(it), NULL, 10) == peer_no)
			*out += sum_of(json_object_get(json_object_iter_value(it), field), owner);
	pthread_mutex_unlock(&l->lock);
	return true;
}

bool leftovers_sum(struct leftovers *l, struct slice owner, uint32_t peer_no, uint64_t *out,
		   struct err *err)
{
	return sum_field(l, FAILED, owner, peer_no, out, err);
}

bool leftovers_removed(struct leftovers *l, struct slice owner, uint32_t peer_no, uint64_t *out,
		       struct err *err)
{
	return sum_field(l, REMOVED, owner, peer_no, out, err);
}

bool leftovers_of_node(struct leftovers *l, uint32_t peer_no, struct arena *mem,
		       struct garbage *out, struct err *err)
{
	const json_t *node;
	json_t *kinds[2];

	*out = (struct garbage){ .owner = SLICE_LIT("") };
	if (!l)
		return true;
	if (!refresh(l, err))
		return false;
	pthread_mutex_lock(&l->lock);
	node = json_object_get(l->nodes, arena_printf(mem, "%" PRIu32, peer_no));
	kinds[0] = json_object_get(node, FAILED);
	kinds[1] = json_object_get(node, REMOVED);
	out->bytes = sum_of(kinds[0], SLICE_LIT("")) + sum_of(kinds[1], SLICE_LIT(""));
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		for (void *it = json_object_iter(kinds[i]); it;
		     it = json_object_iter_next(kinds[i], it)) {
			const struct slice owner = slice_str(json_object_iter_key(it));

			if (sum_of(kinds[0], owner) + sum_of(kinds[1], owner) > out->bytes / 2)
				out->owner = arena_copy(mem, owner);
		}
	}
	pthread_mutex_unlock(&l->lock);
	return true;
}

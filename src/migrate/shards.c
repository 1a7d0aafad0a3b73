#include "migrate/shards.h"

#include <stdlib.h>

#include "service/number_setting.h"

#define INCOMPLETE SLICE_LIT("migration.incomplete")
#define OWNER      SLICE_LIT(SHARDS_OWNER)
#define PAGE       256

void shards_convert(struct import_pin *pin)
{
	if (pin->pin.type == CLUSTER_META)
		pin->pin.max_depth = CLUSTER_RECURSIVE;
	if (!cluster_pin_is_part(&pin->pin))
		return;
	pin->pin.migration.source_id = pin->owner;
	pin->owner = OWNER;
}

bool shards_set_incomplete(struct store *store, bool incomplete, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting was;
	bool done; /* if not, a concurrent call has written the only other value */

	return number_setting_read(store, INCOMPLETE, mem, &was, err) &&
	       (was.n == incomplete ||
		number_setting_swap(store, INCOMPLETE, &was, incomplete, &done, err));
}

static bool add_if_dag(struct store *store, const struct owner_pin *part, struct arena *scratch,
		       struct arena *mem, struct sharded_pins *out, struct err *err)
{
	const struct fact *create;
	struct cluster_pin pin;

	if (!store_creation(store, part, scratch, &create, err))
		return false;
	pin = create ? cluster_pin_imported(create, scratch) : (struct cluster_pin){ 0 };
	if (pin.type != CLUSTER_DAG || pin.reference.len == 0)
		return true;
	out->at = arena_grow(mem, out->at, out->n, &out->cap, sizeof(*out->at));
	out->at[out->n++] =
		(struct sharded_pin){ arena_copy(mem, pin.reference), arena_copy(mem, part->cid) };
	return true;
}

static int by_root(const void *a, const void *b)
{
	return slice_cmp(((const struct sharded_pin *)a)->root,
			 ((const struct sharded_pin *)b)->root);
}

static bool next_parts(struct store *store, struct buf *cursor, struct arena *mem,
		       struct pin_page *page, struct err *err)
{
	if (!store_list(store, OWNER, &(struct pin_filter){ 0 }, buf_slice(cursor), PAGE, mem, page,
			err))
		return false;
	cursor->len = 0;
	buf_add_slice(cursor, page->next);
	return true;
}

bool shards_list(struct store *store, struct arena *mem, struct sharded_pins *out, struct err *err)
{
	CLEANUP(buf_free) struct buf cursor = { 0 };

	*out = (struct sharded_pins){ 0 };
	do {
		CLEANUP(arena_free) struct arena *scratch = arena_new();
		struct pin_page page;

		if (!next_parts(store, &cursor, scratch, &page, err))
			return false;
		for (size_t i = 0; i < page.n; i++)
			if (!add_if_dag(store, &page.rows[i], scratch, mem, out, err))
				return false;
	} while (cursor.len > 0);
	if (out->n > 0)
		qsort(out->at, out->n, sizeof(*out->at), by_root);
	return true;
}

const struct sharded_pin *shards_find(const struct sharded_pins *pins, struct slice root)
{
	const struct sharded_pin key = { .root = root };

	return pins->n > 0 ? bsearch(&key, pins->at, pins->n, sizeof(key), by_root) : NULL;
}

/* A root is safe if its recursive requests are pinned, or if the imported one has ended. */
static bool is_safe(const struct cid_view *root, struct arena *mem)
{
	struct request *requests;
	size_t n = requests_fold(root->facts, root->n_facts, mem, &requests);
	bool known = false;

	for (size_t i = 0; i < n; i++) {
		const struct fact *create = requests[i].create;
		enum pin_status status;

		if (create && create->mode == PIN_DIRECT)
			continue;
		known |= !create || create->pin_proto.len > 0 || requests[i].life == REQUEST_LIVE;
		if (requests[i].life != REQUEST_LIVE)
			continue;
		status = request_status(&requests[i], root->copies, root->n_copies,
					(struct peer_zones){ 0 }, 0, 0);
		if (status != STATUS_PINNED && status != STATUS_EXPIRING)
			return false;
	}
	return known;
}

static bool count_waiting(struct store *store, const struct sharded_pins *sharded,
			  uint64_t *waiting, struct err *err)
{
	for (size_t i = 0; i < sharded->n; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct cid_view root;

		if (!store_view(store, sharded->at[i].root, mem, &root, err))
			return false;
		*waiting += !is_safe(&root, mem);
	}
	return true;
}

static bool remove_parts(struct pins *pins, const struct pin_page *page, struct arena *mem,
			 uint64_t *removed, struct err *err)
{
	const struct pins_call call = { .owner = OWNER, .route = SLICE_LIT("migration") };
	struct pins_result *results = arena_new_array(mem, struct pins_result, page->n);
	struct pin_target *targets = arena_new_array(mem, struct pin_target, page->n);
	uint64_t mark;

	for (size_t i = 0; i < page->n; i++)
		targets[i].id = page->rows[i].request_id;
	*removed += page->n;
	return page->n == 0 || pins_remove(pins, &call, targets, page->n, mem, results, &mark, err);
}

static bool remove_all_parts(struct store *store, struct pins *pins, uint64_t *removed,
			     struct err *err)
{
	CLEANUP(buf_free) struct buf cursor = { 0 };

	do {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct pin_page page;

		if (!next_parts(store, &cursor, mem, &page, err) ||
		    !remove_parts(pins, &page, mem, removed, err))
			return false;
	} while (cursor.len > 0);
	return true;
}

bool shards_retire(struct store *store, struct pins *pins, struct shards_retired *out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting incomplete;
	struct sharded_pins sharded;

	*out = (struct shards_retired){ 0 };
	if (!number_setting_read(store, INCOMPLETE, mem, &incomplete, err) ||
	    !shards_list(store, mem, &sharded, err) ||
	    !count_waiting(store, &sharded, &out->roots_waiting, err))
		return false;
	out->incomplete = incomplete.n != 0;
	return out->incomplete || out->roots_waiting > 0 ||
	       remove_all_parts(store, pins, &out->removed, err);
}

#include "planning/spent_wakes.h"

#include <pthread.h>

#include "base/alloc.h"

#define ROWS_MAX (1 << 20) /* while nobody deletes them; further ones stay in the store */

struct wake_list {
	struct arena *mem;
	struct wake *at;
	size_t n, cap;
};

struct spent_wakes {
	struct node_views *views;
	struct wake_list sealed; /* of the deleting thread */
	pthread_mutex_t lock;    /* guards what follows */
	struct wake_list added;
	int64_t known_at;
};

static void append(struct wake_list *list, const struct wake *row)
{
	if (list->n >= ROWS_MAX)
		return;
	if (!list->mem)
		list->mem = arena_new();
	list->at = arena_grow(list->mem, list->at, list->n, &list->cap, sizeof(*row));
	list->at[list->n] = *row;
	list->at[list->n++].cid = arena_copy(list->mem, row->cid);
}

static void clear(struct wake_list *list)
{
	arena_free(list->mem);
	*list = (struct wake_list){ 0 };
}

struct spent_wakes *spent_wakes_new(struct node_views *views)
{
	struct spent_wakes *spent = xcalloc(1, sizeof(*spent));

	spent->views = views;
	pthread_mutex_init(&spent->lock, NULL);
	return spent;
}

void spent_wakes_free(struct spent_wakes *spent)
{
	if (!spent)
		return;
	clear(&spent->sealed);
	clear(&spent->added);
	pthread_mutex_destroy(&spent->lock);
	xfree(spent);
}

/* The epoch is read under the lock, so either it is over or spent_wakes_keep() finds the row. */
void spent_wakes_add(struct spent_wakes *spent, const struct wake *row, uint64_t epoch)
{
	pthread_mutex_lock(&spent->lock);
	if (epoch == node_views_epoch(spent->views))
		append(&spent->added, row);
	pthread_mutex_unlock(&spent->lock);
}

void spent_wakes_add_forgotten(struct spent_wakes *spent, const struct wake *row)
{
	pthread_mutex_lock(&spent->lock);
	if (row->due_at - 2 * WAKE_MARGIN_US > spent->known_at)
		append(&spent->added, row);
	pthread_mutex_unlock(&spent->lock);
}

void spent_wakes_seal(struct spent_wakes *spent)
{
	struct wake_list taken;

	pthread_mutex_lock(&spent->lock);
	taken = spent->added;
	spent->added = (struct wake_list){ 0 };
	pthread_mutex_unlock(&spent->lock);
	for (size_t i = 0; i < taken.n; i++)
		append(&spent->sealed, &taken.at[i]);
	clear(&taken);
}

bool spent_wakes_delete(struct spent_wakes *spent, struct store *store, struct err *err)
{
	const bool ok = store_woken(store, spent->sealed.at, spent->sealed.n, err);

	clear(&spent->sealed);
	return ok;
}

void spent_wakes_keep(struct spent_wakes *spent, int64_t known_at)
{
	clear(&spent->sealed);
	pthread_mutex_lock(&spent->lock);
	clear(&spent->added);
	spent->known_at = known_at;
	pthread_mutex_unlock(&spent->lock);
}

#include "service/restored.h"

#include "service/number_setting.h"

#define MARK      SLICE_LIT("restored")
#define CLOSED    SLICE_LIT("restored.closed")
#define SWAPS_MAX 10

/* `at_us` 0: takes it off. */
static bool put(struct store *store, struct slice name, int64_t at_us, struct err *err)
{
	for (int i = 0; i < SWAPS_MAX; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct number_setting was;
		bool done;

		if (!number_setting_read(store, name, mem, &was, err))
			return false;
		if (!was.row && at_us == 0)
			return true;
		if (at_us == 0
			    ? !store_swap_row(store, TABLE_SETTINGS, was.row, NULL, &done, err)
			    : !number_setting_swap(store, name, &was, (uint64_t)at_us, &done, err))
			return false;
		if (done)
			return store_sync(store, store_mark(store), err);
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "cannot update the store's restore-from-backup flag, because another "
		       "process was updating it; retry");
}

bool restored_mark(struct store *store, int64_t now_us, struct err *err)
{
	return put(store, MARK, now_us, err);
}

bool restored_clear(struct store *store, struct err *err)
{
	return restored_open(store, err) && put(store, MARK, 0, err);
}

bool restored_at(struct store *store, int64_t *at_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting is;

	if (!number_setting_read(store, MARK, mem, &is, err))
		return false;
	*at_us = (int64_t)is.n;
	return true;
}

bool restored_close(struct store *store, struct err *err)
{
	return put(store, CLOSED, 1, err);
}

bool restored_open(struct store *store, struct err *err)
{
	return put(store, CLOSED, 0, err);
}

bool restored_is_closed(struct store *store, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting is;

	if (!number_setting_read(store, CLOSED, mem, &is, err))
		return false;
	*out = is.n != 0;
	return true;
}

void closed_watch_raise(struct closed_watch *watch)
{
	if (watch)
		atomic_fetch_add(&watch->doubts, 1);
}

bool closed_watch_read(struct closed_watch *watch, struct store *store, bool *is_closed,
		       struct err *err)
{
	uint64_t doubts = watch ? atomic_load(&watch->doubts) : 0;

	*is_closed = false;
	if (doubts == 0)
		return true;
	if (!restored_is_closed(store, is_closed, err))
		return false;
	if (!*is_closed) /* a doubt that was raised during the read stays */
		atomic_compare_exchange_strong(&watch->doubts, &doubts, 0);
	return true;
}

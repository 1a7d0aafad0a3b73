#include "service/restored.h"

#include "service/number_setting.h"

#define SETTING   SLICE_LIT("restored")
#define SWAPS_MAX 10

/* `at_us` 0: takes it off. */
static bool put(struct store *store, int64_t at_us, struct err *err)
{
	for (int i = 0; i < SWAPS_MAX; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct number_setting was;
		bool done;

		if (!number_setting_read(store, SETTING, mem, &was, err))
			return false;
		if (!was.row && at_us == 0)
			return true;
		if (at_us == 0 ? !store_swap_row(store, TABLE_SETTINGS, was.row, NULL, &done, err)
			       : !number_setting_swap(store, SETTING, &was, (uint64_t)at_us, &done,
						      err))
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
	return put(store, now_us, err);
}

bool restored_clear(struct store *store, struct err *err)
{
	return put(store, 0, err);
}

bool restored_at(struct store *store, int64_t *at_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting is;

	if (!number_setting_read(store, SETTING, mem, &is, err))
		return false;
	*at_us = (int64_t)is.n;
	return true;
}

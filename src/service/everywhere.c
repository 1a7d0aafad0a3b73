#include "service/everywhere.h"

#include "service/number_setting.h"

#define SETTING SLICE_LIT("everywhere.used")

bool everywhere_is_used(struct store *store, bool *used, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting mark;

	if (!number_setting_read(store, SETTING, mem, &mark, err))
		return false;
	*used = mark.n != 0;
	return true;
}

/* A swap that is not done has met the same mark from another process. */
bool everywhere_mark(struct store *store, struct err *err)
{
	bool used, done;

	return everywhere_is_used(store, &used, err) &&
	       (used ||
		number_setting_swap(store, SETTING, &(struct number_setting){ 0 }, 1, &done, err));
}

#include "service/forgotten.h"

#include "service/number_setting.h"

#define SETTING   SLICE_LIT("forgotten")
#define SWAPS_MAX 10

bool forgotten_below(struct store *store, uint64_t *below, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting is;

	if (!number_setting_read(store, SETTING, mem, &is, err))
		return false;
	*below = is.n;
	return true;
}

bool forgotten_reach(struct store *store, uint64_t below, uint64_t *reached, struct err *err)
{
	for (int i = 0; i < SWAPS_MAX; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct number_setting was;
		bool done = true;

		if (!number_setting_read(store, SETTING, mem, &was, err) ||
		    (was.n < below &&
		     !number_setting_swap(store, SETTING, &was, below, &done, err)))
			return false;
		if (done) {
			*reached = was.n < below ? below : was.n;
			return true;
		}
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "another server was purging the records of removed pins at the same time; "
		       "this will be retried");
}

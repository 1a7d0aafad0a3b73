#include "store/event_weeks.h"

#include <inttypes.h>

#include "store/handle.h"

#define RELIST_US US_PER_H /* retention may have removed a week that a wrong clock wrote to */

bool event_weeks_apply(const struct store *store, struct slice stream)
{
	return !store_serial(store) && slice_eq_str(stream, "audit");
}

struct slice event_week_stream(int64_t at_us, struct arena *mem)
{
	return slice_str(arena_printf(mem, AUDIT_WEEK_PREFIX "%" PRIi64, at_us / WEEK_US));
}

static bool is_listed(struct store *store, const struct event_row *entry)
{
	const struct listed_week *listed = &store->listed_weeks[entry->shard];
	int64_t now = clock_mono_us(store->options.clock);
	bool is;

	pthread_mutex_lock(&store->mutex);
	is = listed->at_us == entry->at && now < listed->until_us;
	pthread_mutex_unlock(&store->mutex);
	return is;
}

static bool list_week(struct store *store, const struct event_row *entry, struct err *err)
{
	const struct listed_week listed = { entry->at,
					    clock_mono_us(store->options.clock) + RELIST_US };

	if (!store_append(store, entry, 1, err))
		return false;
	pthread_mutex_lock(&store->mutex);
	store->listed_weeks[entry->shard] = listed;
	pthread_mutex_unlock(&store->mutex);
	return true;
}

bool event_weeks_place(struct store *store, struct event_row *row, struct arena *mem,
		       struct err *err)
{
	const struct event_row entry = { EVENT_WEEKS_INDEX, row->shard,
					 .at = row->at - row->at % WEEK_US };

	if (!event_weeks_apply(store, row->stream))
		return true;
	row->stream = event_week_stream(row->at, mem);
	return is_listed(store, &entry) || list_week(store, &entry, err);
}

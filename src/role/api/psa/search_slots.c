#include "role/api/psa/search_slots.h"

static uint64_t mark_of(struct slice owner)
{
	return slice_hash(owner) | 1;
}

/* Of two concurrent calls of one owner, at least one sees the other's slot. */
bool search_slot_take(struct search_slots *slots, struct slice owner)
{
	const uint64_t mark = mark_of(owner);

	for (size_t i = 0; i < SEARCH_SLOTS; i++) {
		unsigned held = 0;

		if (!atomic_compare_exchange_strong(&slots->owners[i], &(uint64_t){ 0 }, mark))
			continue;
		for (size_t k = 0; k < SEARCH_SLOTS; k++)
			held += atomic_load(&slots->owners[k]) == mark;
		if (held > 1)
			search_slot_release(slots, owner);
		return held == 1;
	}
	return false;
}

void search_slot_release(struct search_slots *slots, struct slice owner)
{
	for (size_t i = 0; i < SEARCH_SLOTS; i++)
		if (atomic_compare_exchange_strong(&slots->owners[i], &(uint64_t){ mark_of(owner) },
						   0))
			return;
}

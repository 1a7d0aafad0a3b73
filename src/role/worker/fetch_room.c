#include "role/worker/fetch_room.h"

#include "reconcile/reserve.h"

#define SMALL_BYTES     (UINT64_C(4) << 20)
#define GRANT_BYTES_MAX (UINT64_C(32) << 20)

static uint64_t with_tenth(uint64_t bytes)
{
	return bytes + bytes / 10;
}

uint64_t room_lacked(const struct room_fetch *fetch)
{
	const uint64_t present =
		fetch->walked > fetch->before.bytes ? fetch->walked : fetch->before.bytes;

	return fetch->before.min_size > present ? fetch->before.min_size - present : 0;
}

uint64_t room_left(struct node_room room)
{
	const uint64_t taken = room.used + room.reserved;

	if (room.capacity == 0)
		return UINT64_MAX;
	return room.capacity > taken ? room.capacity - taken : 0;
}

bool room_admits(struct node_room room, const struct room_fetch *fetch)
{
	const uint64_t lacked = room_lacked(fetch);
	/* Kubo's reports lag behind its writes.  Without a margin, a fetch would seem to fit where it has
	 * just failed, and fill the node again after each collection. */
	const uint64_t needed = room.used + room.reserved + with_tenth(lacked);

	if (lacked > 0 && room.full_at > 0 && needed >= room.full_at)
		return false;
	return room.capacity == 0 ||
	       needed < (fetch->was_held ? with_tenth(room.capacity) : room.capacity);
}

bool room_is_overdrawn(struct node_room room)
{
	return room.capacity > 0 && room.used > with_tenth(room.capacity);
}

bool room_stops(struct node_room room, const struct room_fetch *fetch)
{
	if (room.capacity == 0 || room.used <= room.capacity)
		return false;
	if (room_is_overdrawn(room))
		return true;
	if (fetch->walked <= fetch->before.bytes) /* it only walks the blocks that it had */
		return false;
	return !fetch->was_held && fetch->walked > SMALL_BYTES;
}

bool room_takes_another(struct node_room room, unsigned n_unreported)
{
	return n_unreported == 0 || n_unreported * RESERVE_USUAL < room_left(room);
}

uint64_t room_grant(struct node_room room, uint64_t dag_bytes, uint64_t next_bytes)
{
	const uint64_t left = room_left(room);
	uint64_t bytes = dag_bytes == 0 ? SMALL_BYTES : GRANT_BYTES_MAX;

	if (left / 32 < bytes)
		bytes = left / 32 + 1;
	return bytes > next_bytes ? bytes : next_bytes;
}

struct overrun {
	uint64_t bytes;
	unsigned pins;
};

void overruns_add(struct map *overruns, struct slice owner, uint64_t bytes)
{
	struct overrun *sum = map_ensure(overruns, owner, sizeof(*sum));

	sum->bytes += bytes;
	sum->pins++;
}

bool overruns_exclude(const struct map *overruns, struct slice owner, uint64_t capacity)
{
	const struct overrun *sum = capacity > 0 ? map_get(overruns, owner) : NULL;

	return sum && sum->pins > 1 && sum->bytes > capacity / 10;
}

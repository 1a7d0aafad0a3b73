#include "service/lost_server.h"

#include <endian.h>

#include "base/buf.h"

#define SETTING  SLICE_LIT("cluster.lost_server")
#define HEAD_LEN 9 /* the number of servers and the time; the address follows */

struct lost_server lost_server_next(struct lost_server stored, struct lost_server seen,
				    unsigned active)
{
	const struct lost_server next = seen.loss.servers > stored.loss.servers ? seen : stored;

	return active < next.loss.servers ? next : (struct lost_server){ 0 };
}

static bool decode(const struct setting *row, struct lost_server *out, struct err *err)
{
	uint64_t time;

	*out = (struct lost_server){ 0 };
	if (!row)
		return true;
	if (row->value.len < HEAD_LEN || row->value.len > HEAD_LEN + MEMBER_ADDRESS_MAX)
		return err_set(err, ERR_CORRUPT,
			       "the stored setting cluster.lost_server is damaged");
	out->loss.servers = row->value.ptr[0];
	memcpy(&time, row->value.ptr + 1, sizeof(time));
	out->noticed_at = (int64_t)be64toh(time);
	memcpy(out->loss.address, row->value.ptr + HEAD_LEN, row->value.len - HEAD_LEN);
	return true;
}

static struct slice encode(const struct lost_server *record, struct arena *mem)
{
	CLEANUP(buf_free) struct buf value = { 0 };
	const uint64_t time = htobe64((uint64_t)record->noticed_at);

	buf_add_byte(&value, (uint8_t)record->loss.servers);
	buf_add(&value, &time, sizeof(time));
	buf_add_str(&value, record->loss.address);
	return arena_copy(mem, buf_slice(&value));
}

bool lost_server_read(struct store *store, struct lost_server *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct setting *row;

	return store_setting(store, SETTING, mem, &row, err) && decode(row, out, err);
}

bool lost_server_update(struct store *store, struct lost_server seen, unsigned active,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (bool done = false; !done;) {
		struct setting to = { .name = SETTING };
		struct lost_server stored, next;
		const struct setting *row;

		if (!store_setting(store, SETTING, mem, &row, err) || !decode(row, &stored, err))
			return false;
		next = lost_server_next(stored, seen, active);
		if (next.loss.servers == stored.loss.servers)
			return true;
		to.value = encode(&next, mem);
		if (!store_swap_row(store, TABLE_SETTINGS, row, next.loss.servers > 0 ? &to : NULL,
				    &done, err))
			return false;
	}
	return true;
}

bool lost_server_dismiss(struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (bool done = false; !done;) {
		const struct setting *row;

		if (!store_setting(store, SETTING, mem, &row, err))
			return false;
		if (!row)
			return true;
		if (!store_swap_row(store, TABLE_SETTINGS, row, NULL, &done, err))
			return false;
	}
	return true;
}

#include "cli/deny_carry.h"

#include "cli/offline.h"
#include "service/deny.h"

#define PAGE 1000

static bool read_list(const char *path, struct arena *mem, struct deny_carry *c, struct err *err)
{
	CLEANUP(offline_close) struct offline old = { 0 };

	if (!offline_open(path, OFFLINE_READ, &old, err))
		return false;
	c->store_id = arena_printf(mem, "%s", store_id(old.store));
	for (size_t n = PAGE; n == PAGE;) {
		const void **rows;

		if (!store_rows(old.store, TABLE_DENY_LIST, c->n > 0 ? &c->rows[c->n - 1] : NULL,
				PAGE, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			c->rows = arena_grow(mem, c->rows, c->n, &c->cap, sizeof(*c->rows));
			c->rows[c->n++] = *(const struct deny *)rows[i];
		}
	}
	return true;
}

struct deny_carry deny_carry_read(const char *path, struct arena *mem)
{
	struct deny_carry carry = { 0 };
	struct err err;

	if (!read_list(path, mem, &carry, &err))
		carry.gap = arena_printf(mem, "the old store cannot be read: %s", err.text);
	return carry;
}

bool deny_carry_write(struct deny_carry *carry, const char *path, struct err *err)
{
	CLEANUP(offline_close) struct offline restored = { 0 };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (!offline_open(path, OFFLINE_CHANGE, &restored, err))
		return false;
	if (!carry->gap && strcmp(carry->store_id, store_id(restored.store)) != 0)
		carry->gap = "the backup is of another store than the one that it replaces";
	if (carry->n == 0)
		return true;
	if (!deny_add_all(restored.store, carry->rows, carry->n, mem, &carry->added, err))
		return err_wrap(err, "cannot carry over the deny list");
	return store_sync(restored.store, store_mark(restored.store), err);
}

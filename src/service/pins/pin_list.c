#include "service/pins/pin_list.h"

#include "service/owner_pages.h"

struct listing {
	struct store *store;
	const struct pin_filter *filter;
	struct owner_pin *rows;
	size_t n, limit;
	struct arena *mem;
};

static bool add_owner(void *ctx, struct slice owner, struct slice *cursor, bool *full,
		      struct err *err)
{
	struct listing *l = ctx;
	struct pin_page page;

	if (!store_list(l->store, owner, l->filter, *cursor, l->limit - l->n, l->mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++)
		l->rows[l->n++] = page.rows[i];
	*cursor = page.next;
	*full = l->n == l->limit;
	return true;
}

bool pins_list_by_owner(struct store *store, const struct pin_filter *filter, struct slice cursor,
			size_t limit, struct arena *mem, struct pin_page *out, struct err *err)
{
	struct listing l = { .store = store,
			     .filter = filter,
			     .rows = arena_new_array(mem, struct owner_pin, limit),
			     .limit = limit,
			     .mem = mem };
	struct slice next;

	if (!owner_pages_read(store, cursor, add_owner, &l, mem, &next, err))
		return false;
	*out = (struct pin_page){ .rows = l.rows,
				  .n = l.n,
				  .more = next.len > 0 && l.n == limit,
				  .cut = next.len > 0 && l.n < limit,
				  .next = next };
	return true;
}

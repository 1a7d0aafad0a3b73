#include "service/owner_pages.h"

#include "model/multibase.h"

#define OWNERS_PER_PAGE 100 /* bounds the work of a page whose filter matches little */

/* A cursor is the owner's name in base64url, a dot, and the cursor within that owner.
 * Without the last part, the page starts at the next owner. */
struct position {
	struct slice owner, within;
};

static struct slice write_cursor(struct position at, struct arena *mem)
{
	char owner[MULTIBASE_DIGITS_MAX + 1];

	multibase_encode_digits('u', at.owner, owner);
	return slice_str(arena_printf(mem, "%s.%.*s", owner, (int)at.within.len,
				      at.within.len ? (const char *)at.within.ptr : ""));
}

static bool read_cursor(struct slice cursor, struct arena *mem, struct position *at,
			struct err *err)
{
	const uint8_t *dot = memchr(cursor.ptr, '.', cursor.len);
	size_t digits = dot ? (size_t)(dot - cursor.ptr) : 0, len;
	uint8_t owner[MULTIBASE_BYTES_MAX];

	if (!dot || !multibase_decode_digits('u', SLICE_OF(cursor.ptr, digits), owner, &len, err) ||
	    !owner_valid(SLICE_OF(owner, len)))
		return err_set(err, ERR_INVALID,
			       "The cursor is not valid. Use \"next\" from the previous page.");
	at->owner = arena_copy(mem, SLICE_OF(owner, len));
	at->within = SLICE_OF(dot + 1, cursor.len - digits - 1);
	return true;
}

bool owner_pages_read(struct store *store, struct slice cursor, owner_page_fn *each, void *ctx,
		      struct arena *mem, struct slice *next, struct err *err)
{
	struct position at = { 0 };
	bool full = false;

	*next = (struct slice){ 0 };
	if (cursor.len > 0 && !read_cursor(cursor, mem, &at, err))
		return false;
	for (unsigned visited = 0;; visited++) {
		if (at.within.len == 0) {
			struct owner_row *row;
			size_t n;

			if (!store_owners(store, at.owner, 1, mem, &row, &n, err))
				return false;
			if (n == 0)
				return true;
			if (full || visited == OWNERS_PER_PAGE)
				break;
			at.owner = row->owner;
		}
		if (!each(ctx, at.owner, &at.within, &full, err))
			return false;
		if (at.within.len > 0)
			break;
	}
	*next = write_cursor(at, mem);
	return true;
}

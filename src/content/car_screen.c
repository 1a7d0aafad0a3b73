#include "content/car_screen.h"

static bool pass_root(void *ctx UNUSED, const struct cid *cid UNUSED, struct err *err UNUSED)
{
	return true;
}

static bool check_block(void *ctx, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct car_screen *s = ctx;
	const struct deny *entry;
	char text[CID_TEXT_MAX];

	if (!deny_find_in(s->store, &s->batch, cid, mem, &entry, err))
		return false;
	if (!entry)
		return true;
	s->denied = true;
	cid_text(cid, 0, text);
	return err_set(err, ERR_INVALID, "the CAR contains %s, which is on the deny list", text);
}

bool car_screen_start(struct car_screen *s, struct store *store, struct err *err)
{
	bool used;

	if (!store_deny_list_used(store, &used, err))
		return false;
	*s = (struct car_screen){ .store = used ? store : NULL,
				  .reader = { s, pass_root, check_block } };
	return true;
}

bool car_screen_check(struct car_screen *s, struct buf *piece, struct err *err)
{
	if (!s->store || piece->len == 0 ||
	    car_reader_feed(&s->reader, buf_slice(piece), false, err))
		return true;
	piece->len = 0;
	return false;
}

void car_screen_close(struct car_screen *s)
{
	car_reader_free(&s->reader);
}

#include "role/webhooks/expiry_notices.h"

#include "role/webhooks/pin_notices.h"

#define PAGE 500

/* The time up to which expiries have been announced. */
static struct doc_name cursor_name(void)
{
	return (struct doc_name){ DOCUMENT_WEBHOOK_EXPIRY, SLICE_LIT("all"), SLICE_LIT("cursor") };
}

static bool anyone_listens(const struct endpoints *endpoints)
{
	for (size_t i = 0; i < endpoints->n; i++)
		if (webhook_wants(&endpoints->at[i], slice_str(endpoints->at[i].owner),
				  "pin.expiring"))
			return true;
	return false;
}

/* The row may be left over from a pin that was renewed or removed. */
static bool announce(const struct documents *docs, const struct endpoints *endpoints,
		     const struct ttl_row *row, bool *queued, struct arena *mem, struct err *err)
{
	const struct owner_pin *pin;

	if (!endpoints_want(endpoints, row->owner, "pin.expiring"))
		return true;
	if (!store_find(docs->store, row->owner, row->request_id, mem, &pin, err))
		return false;
	if (!pin || pin->expires_at != row->expires_at)
		return true;
	*queued = true;
	return pin_notice_publish(docs, endpoints, "pin.expiring", pin, pin->expires_at, err);
}

/* Moves *until_us back if it stops early, but never between two pins that expire at the same time. */
static bool announce_range(const struct documents *docs, const struct endpoints *endpoints,
			   int64_t from_us, int64_t *until_us, bool *queued, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct ttl_row *after = NULL;
	struct ttl_row *rows;
	size_t n;

	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */

		mem = arena_new();
		if (!store_expiries(docs->store, from_us, *until_us, after, PAGE, mem, &rows, &n,
				    err))
			return false;
		for (size_t i = 0; i < n; i++)
			if (!announce(docs, endpoints, &rows[i], queued, mem, err))
				return false;
		if (n == PAGE) {
			after = &rows[n - 1];
			*until_us = after->expires_at;
		}
	} while (n == PAGE);
	return true;
}

bool expiry_notices_step(const struct documents *docs, int64_t lead_us, bool *queued, bool *more,
			 struct err *err)
{
	const int64_t now_us = clock_wall_us(docs->clock);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct endpoints endpoints;
	CLEANUP(json_decref) json_t *cursor = NULL;
	int64_t from_us, until_us = now_us + lead_us;

	if (!endpoints_list(docs, mem, &endpoints, err))
		return false;
	if (!anyone_listens(&endpoints))
		return true;
	if (!documents_get(docs, cursor_name(), &cursor, err))
		return false;
	from_us = doc_int(cursor, "at") > now_us ? doc_int(cursor, "at") + 1 : now_us;
	if (from_us <= until_us &&
	    !announce_range(docs, &endpoints, from_us, &until_us, queued, err))
		return false;
	*more = until_us < now_us + lead_us;
	json_decref(cursor);
	cursor = json_pack("{sI}", "at", (json_int_t)until_us);
	return documents_put(docs, cursor_name(), cursor, 0, err);
}

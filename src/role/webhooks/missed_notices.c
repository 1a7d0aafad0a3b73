#include "role/webhooks/missed_notices.h"

#include <stdlib.h>

#include "base/log.h"
#include "role/webhooks/pin_notices.h"
#include "service/billing/usage.h"

#define PAGE      1000
#define REPORT_US US_PER_MIN /* at most, from the time of a change until the store reports it */
#define SILENT_US (4 * NOTICE_MARK_BEAT_US)

static struct doc_name mark_name(const char *id)
{
	return (struct doc_name){ DOCUMENT_WEBHOOK_MARK, SLICE_LIT("all"), slice_str(id) };
}

bool notice_mark_put(const struct documents *docs, const char *id, int64_t queued_us,
		     struct err *err)
{
	CLEANUP(json_decref)
	json_t *mark = json_pack("{sIsI}", "since", (json_int_t)(queued_us - REPORT_US), "at",
				 (json_int_t)clock_wall_us(docs->clock));

	return documents_put(docs, mark_name(id), mark, 0, err);
}

bool notice_mark_delete(const struct documents *docs, const char *id, struct err *err)
{
	return documents_delete(docs, mark_name(id), &(bool){ false }, err);
}

struct search {
	struct endpoints endpoints;
	int64_t since_us;
	const atomic_bool *stopping;
	bool queued;
};

static bool search_owner(const struct documents *docs, struct slice owner, void *ctx,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct pin_page page = { 0 };
	struct search *s = ctx;

	if (!endpoints_want(&s->endpoints, owner, "pin.pinned") &&
	    !endpoints_want(&s->endpoints, owner, "pin.failed"))
		return true;
	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the cursor */

		mem = arena_new();
		if (atomic_load(s->stopping))
			return err_set(err, ERR_CANCELED, "shutting down");
		if (!store_list(docs->store, owner, &(struct pin_filter){ 0 }, page.next, PAGE, mem,
				&page, err)) {
			log_err(LOG_WARN, err, "cannot look for lost pin events of an owner");
			return store_unreadable(err);
		}
		for (size_t i = 0; i < page.n; i++)
			if (page.rows[i].changed_at >= s->since_us &&
			    !pin_status_publish(docs, &s->endpoints, &page.rows[i], &s->queued,
						err))
				return false;
	} while (page.next.len > 0);
	return true;
}

static enum doc_step delete_if_same(void *mark, struct doc_edit *edit)
{
	return json_equal(mark, edit->body) ? DOC_DELETE : DOC_KEEP;
}

bool missed_notices_step(const struct documents *docs, const char *id, const atomic_bool *stopping,
			 bool *queued, struct err *err)
{
	CLEANUP(json_decref) json_t *marks = NULL;
	const char *key;
	json_t *mark;

	if (!documents_list(docs, mark_name(""), PAGE, &marks, err))
		return false;
	json_object_foreach(marks, key, mark)
	{
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct search s = { .since_us = doc_int(mark, "since"), .stopping = stopping };
		const bool alive =
			!store_is_atomic(docs->store) && /* an embedded store has one process */
			llabs(clock_wall_us(docs->clock) - doc_int(mark, "at")) < SILENT_US;

		if (alive || strcmp(key, id) == 0)
			continue;
		if (!endpoints_list(docs, mem, &s.endpoints, err))
			return false;
		if (s.endpoints.n > 0 && !each_owner(docs, search_owner, &s, err))
			return err->code == ERR_CANCELED;
		*queued |= s.queued;
		if (!documents_edit(docs, mark_name(key), delete_if_same, mark, err))
			return false;
	}
	return true;
}

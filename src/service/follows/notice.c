#include "service/follows/notice.h"

#include <inttypes.h>

#include "service/webhooks/queue.h"

#define EVENT_TYPE "follow.failed"

static bool publish(const struct documents *docs, const struct follow *f, const char *status,
		    const char *error, const char *cause, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref)
	json_t *data = json_pack("{ss% ss ss ss}", "owner", f->owner.ptr, f->owner.len, "name",
				 f->name.text, "status", status, "error", error);
	const struct webhook_event event = {
		.owner = f->owner, .type = EVENT_TYPE, .cause = cause, .data = data
	};
	struct endpoints endpoints;

	return endpoints_for(docs, f->owner, mem, &endpoints, err) &&
	       webhook_publish(docs, &endpoints, &event, err);
}

bool follow_notify(const struct documents *docs, const struct follow *f, struct follow_schedule *s,
		   int64_t since_us, struct arena *mem, struct err *err)
{
	const enum follow_status status = follow_status_of(f, s->problem, false, false);
	const char *name = follow_status_name(status), *error = s->error, *cause;
	char cid[CID_TEXT_MAX];

	if (status == FOLLOW_IS_PINNED)
		s->notified = "";
	if (status == FOLLOW_IS_FAILED) {
		cid_text(&follow_newest(f)->cid, 0, cid);
		error = arena_printf(mem, "cannot fetch %s", cid);
	} else if (!follow_is_stuck(s)) {
		return true;
	}
	/* The words for a name that does not resolve vary from one check to the next. */
	cause = status == FOLLOW_IS_FAILED || status == FOLLOW_IS_REFUSED ? error : name;
	if (strcmp(cause, s->notified) == 0)
		return true;
	if (!publish(docs, f, name, error,
		     arena_printf(mem, "%" PRId64 " %" PRId64 " %s", f->id, since_us, cause), err))
		return false;
	s->notified = cause;
	return true;
}

#include "role/billing/courier.h"

#include <inttypes.h>

#include "base/backoff.h"
#include "base/log.h"
#include "billing/signature.h"

#define ATTEMPTS_MAX 14
#define RETRY_MAX_US (12 * US_PER_H)
#define TURN_US      US_PER_S /* after which the next endpoint gets its turn */
#define PAGE         100

struct turn {
	struct courier *courier;
	const json_t *endpoint;
	int64_t ends_at; /* mono */
	int64_t *wait_us;
	bool over;
	json_t *claimed;
};

static void wait_at_most(const struct turn *t, int64_t us)
{
	if (us < *t->wait_us)
		*t->wait_us = us;
}

/* A time that is further ahead than any retry counts as past: the clock was set back. */
static bool is_due(const struct turn *t, const json_t *message)
{
	int64_t left = doc_int(message, "due") - clock_wall_us(t->courier->docs.clock);

	if (left <= 0 || left > RETRY_MAX_US + US_PER_H)
		return true;
	wait_at_most(t, left);
	return false;
}

static enum doc_step claim(void *ctx, struct doc_edit *edit)
{
	struct turn *t = ctx;
	const struct backoff schedule = { t->courier->retry_us, RETRY_MAX_US, 3 };
	const int64_t attempt = doc_int(edit->body, "attempt") + 1;
	const int64_t delay = backoff_delay(schedule, (uint64_t)attempt - 1);

	json_decref(TAKE(t->claimed));
	if (!edit->exists || !is_due(t, edit->body))
		return DOC_KEEP;
	wait_at_most(t, delay);
	doc_set_int(edit->body, "attempt", attempt);
	doc_set_int(edit->body, "due", clock_wall_us(t->courier->docs.clock) + delay);
	t->claimed = json_deep_copy(edit->body);
	return DOC_PUT;
}

/* The HTTP status, or 0 with *err. */
static long send_message(const struct turn *t, const json_t *message, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *now =
		arena_printf(mem, "%" PRId64, clock_wall_us(t->courier->docs.clock) / US_PER_S);
	const struct signed_message m = { doc_text(message, "id"), slice_str(now),
					  documents_encode(json_object_get(message, "payload"),
							   mem) };
	const char *signature = webhook_sign(doc_text(t->endpoint, "secret"), &m, mem);
	const char *const headers[] = {
		"Content-Type: application/json",
		arena_printf(mem, "webhook-id: %s", doc_string(message, "id")),
		arena_printf(mem, "webhook-timestamp: %s", now),
		arena_printf(mem, "webhook-signature: %s", signature ? signature : ""),
		NULL,
	};
	const struct fetch_request request = { doc_string(t->endpoint, "url"), .body = m.body,
					       .timeout_us = t->courier->timeout_us,
					       .headers = headers, .name = "no reply" };
	struct fetch_reply reply;

	return fetch_url(t->courier->fetcher, &request, mem, &reply, err) ? reply.status : 0;
}

static bool deliver(struct turn *t, struct doc_name name, struct err *err)
{
	const struct documents *docs = &t->courier->docs;
	CLEANUP(json_decref) json_t *message = NULL;
	bool ok = documents_edit(docs, name, claim, t, err), delivered, last;
	struct err why = { 0 };
	long status;

	message = TAKE(t->claimed);
	if (!ok || !message)
		return ok;
	/* What a message announces must not be lost in a crash after it. */
	if (!store_sync(docs->store, store_mark(docs->store), err))
		return false;
	status = send_message(t, message, &why);
	delivered = status >= 200 && status < 300;
	last = delivered || doc_int(message, "attempt") >= ATTEMPTS_MAX;
	if (status == 0) {
		doc_set_int(t->courier->paused, doc_string(t->endpoint, "id"),
			    clock_mono_us(docs->clock) + t->courier->retry_us);
		wait_at_most(t, t->courier->retry_us);
		t->over = true;
	}
	json_object_del(message, "due");
	doc_set_int(message, "status", status);
	doc_set_text(message, "error", why.text);
	doc_set_text(message, "result", delivered ? "delivered" : last ? "abandoned" : "retrying");
	return webhook_log_add(docs, t->endpoint, message, err) &&
	       (!last || documents_delete(docs, name, &(bool){ false }, err));
}

static bool deliver_page(struct turn *t, struct doc_name *name, json_t *page, struct err *err)
{
	for (void *it = json_object_iter(page); it && !t->over;
	     it = json_object_iter_next(page, it)) {
		name->key = slice_str(json_object_iter_key(it));
		if (!is_due(t, json_object_iter_value(it)))
			continue;
		if (!deliver(t, *name, err))
			return false;
		if (!t->over && (clock_mono_us(t->courier->docs.clock) > t->ends_at ||
				 atomic_load(t->courier->stopping))) {
			t->over = true;
			wait_at_most(t, 0);
		}
	}
	return true;
}

static bool deliver_hour(struct turn *t, int64_t hour, bool *empty, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *page = NULL;
	struct doc_name name = webhook_queue_name(t->endpoint, hour, mem);

	do {
		CLEANUP(json_decref) json_t *previous UNUSED = TAKE(page); /* holds the key */

		if (!documents_list(&t->courier->docs, name, PAGE, &page, err) ||
		    !deliver_page(t, &name, page, err))
			return false;
		*empty &= json_object_size(page) == 0;
	} while (!t->over && json_object_size(page) == PAGE);
	return true;
}

static enum doc_step set_first_hour(void *hour, struct doc_edit *edit)
{
	if (!edit->exists || doc_int(edit->body, "first_hour") >= *(int64_t *)hour)
		return DOC_KEEP;
	doc_set_int(edit->body, "first_hour", *(int64_t *)hour);
	return DOC_PUT;
}

/* The previous hour stays open, for writers whose clock is behind. */
static bool take_turn(struct turn *t, struct err *err)
{
	const struct documents *docs = &t->courier->docs;
	const int64_t now = clock_wall_us(docs->clock) / US_PER_H,
		      kept = WEBHOOK_KEEP_US / US_PER_H;
	const int64_t stored = doc_int(t->endpoint, "first_hour");
	int64_t first = stored > now - kept ? stored : now - kept;
	const int64_t last = now > first ? now : first + 1;
	bool empty = true;

	for (int64_t hour = first; hour <= last && !t->over; hour++) {
		if (!deliver_hour(t, hour, &empty, err))
			return false;
		if (empty && hour < now - 1)
			first = hour + 1;
	}
	return first == stored ||
	       (documents_edit(docs, endpoint_name(doc_text(t->endpoint, "id")), set_first_hour,
			       &first, err) &&
		(first / 24 == stored / 24 ||
		 webhook_log_trim(docs, t->endpoint, (now - kept) * US_PER_H, err)));
}

bool courier_step(struct courier *c, int64_t *wait_us, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;

	*wait_us = c->poll_us;
	if (!endpoints_list(&c->docs, &all, err))
		return false;
	for (void *it = json_object_iter(all); it && !atomic_load(c->stopping);
	     it = json_object_iter_next(all, it)) {
		const char *id = json_object_iter_key(it);
		const int64_t now = clock_mono_us(c->docs.clock),
			      pause = doc_int(c->paused, id) - now;
		struct turn t = { c, json_object_iter_value(it), now + TURN_US, wait_us };
		LOG_FIELD("webhook", "%s", id);

		if (pause > 0) {
			wait_at_most(&t, pause);
			continue;
		}
		json_object_del(c->paused, id);
		if (take_turn(&t, err))
			continue;
		if (!store_unreadable(err))
			return false;
		log_err(LOG_ERROR, err, "cannot read a webhook's queue");
	}
	return true;
}

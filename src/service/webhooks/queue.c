#include "service/webhooks/queue.h"

#include <inttypes.h>

#include "service/recovery.h"
#include "store/event_log.h"

#define PAGE       1000
#define REPLAY_MAX 10000
#define RECEIPT_US (90 * US_PER_DAY)

struct doc_name webhook_queue_name(const struct webhook *endpoint, int64_t hour, struct arena *mem)
{
	const char *scope = arena_printf(mem, "%s/%" PRId64, endpoint->id, hour);

	return (struct doc_name){ DOCUMENT_WEBHOOK_QUEUE, slice_str(scope), SLICE_LIT("") };
}

const char *webhook_message_id(const struct documents *docs, const struct webhook_event *event,
			       struct arena *mem)
{
	const char *cause = arena_printf(mem, "%s %s", event->type, event->cause);

	return arena_printf(mem, "msg_%s", doc_id_of(docs, cause, mem));
}

static bool enqueue(const struct documents *docs, const struct webhook *endpoint,
		    const struct webhook_message *message, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();
	const int64_t now_us = clock_wall_us(docs->clock), first = endpoint->first_hour;
	const int64_t from_us = now_us > first * US_PER_H ? now_us : first * US_PER_H;
	bool hold = false;
	struct doc_name name;

	/* While the clock is in doubt, only the first hour is certain to be read soon. */
	if (from_us / US_PER_H > first + 2 && !recovery_doubts_clock(docs, &hold, err))
		return false;
	name = webhook_queue_name(endpoint, hold ? first : from_us / US_PER_H, mem);
	name.key = slice_str(arena_printf(mem, "%020" PRId64 " %s", now_us, message->id));
	webhook_message_encode(message, body);
	return documents_put(docs, name, body, from_us + WEBHOOK_KEEP_US, err);
}

bool webhook_enqueue(const struct documents *docs, const struct webhook *endpoint,
		     const struct webhook_event *event, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref)
	json_t *payload = json_pack("{ss so sO}", "type", event->type, "timestamp",
				    doc_time(clock_wall_us(docs->clock)), "data", event->data);
	struct webhook_message message = { .id = webhook_message_id(docs, event, mem),
					   .type = event->type,
					   .payload = payload };

	if (event->wants_receipt && !*endpoint->owner)
		message.receipt = (const char *)arena_copy(mem, event->owner).ptr;
	return enqueue(docs, endpoint, &message, err);
}

bool webhook_publish(const struct documents *docs, const struct endpoints *endpoints,
		     const struct webhook_event *event, struct err *err)
{
	for (const struct webhook *e = endpoints->at; e && e < endpoints->at + endpoints->n; e++)
		if (webhook_wants(e, event->owner, event->type) &&
		    !webhook_enqueue(docs, e, event, err))
			return false;
	return true;
}

static struct doc_name receipt_name(struct slice owner, const struct webhook *endpoint,
				    const char *message_id, struct arena *mem)
{
	return (struct doc_name){ .kind = DOCUMENT_RECEIPT,
				  .scope = owner,
				  .key = slice_str(
					  arena_printf(mem, "%s %s", message_id, endpoint->id)) };
}

bool webhook_add_receipt(const struct documents *docs, const struct webhook *endpoint,
			 const struct webhook_message *message, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_wall_us(docs->clock);
	CLEANUP(json_decref) json_t *body = json_pack("{sI}", "at", (json_int_t)now_us);

	return !*message->receipt ||
	       documents_create(
		       docs, receipt_name(slice_str(message->receipt), endpoint, message->id, mem),
		       body, now_us + RECEIPT_US, &(bool){ false }, err);
}

bool webhook_accepted(const struct documents *docs, const struct webhook *endpoint,
		      struct slice owner, const char *message_id, int64_t *at_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, receipt_name(owner, endpoint, message_id, mem), &body, err))
		return false;
	*at_us = doc_int(body, "at");
	return true;
}

static struct slice log_stream(const struct webhook *endpoint, struct arena *mem)
{
	return slice_str(arena_printf(mem, "webhook/%s", endpoint->id));
}

bool webhook_log_add(const struct documents *docs, const struct webhook *endpoint,
		     const struct webhook_message *message, struct webhook_attempt attempt,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row row = { log_stream(endpoint, mem), .at = clock_wall_us(docs->clock) };
	CLEANUP(json_decref) json_t *entry = json_object();
	struct webhook_message logged = *message;

	logged.due = 0;
	webhook_message_encode(&logged, entry);
	doc_set_int(entry, "status", attempt.status);
	doc_set_text(entry, "error", attempt.error);
	doc_set_text(entry, "result", attempt.result);
	json_object_set_new(entry, "time", doc_time(row.at));
	row.body = documents_encode(entry, mem);
	memcpy(row.id.bytes, digest_of(row.body).bytes, sizeof(row.id.bytes));
	return store_append(docs->store, &row, 1, err);
}

bool webhook_log_read(const struct documents *docs, const struct webhook *endpoint,
		      int64_t *from_us, size_t limit, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct event_query query = { log_stream(endpoint, mem), .from_us = *from_us,
					   .until_us = clock_wall_us(docs->clock) + US_PER_H,
					   .limit = limit + 1 };
	const struct event_row **rows;
	size_t n;

	if (!store_events(docs->store, &query, mem, &rows, &n, err))
		return false;
	*out = json_array();
	for (size_t i = 0; i < n && i < limit; i++)
		json_array_append_new(*out, json_loadb((const char *)rows[i]->body.ptr,
						       rows[i]->body.len, 0, NULL));
	*from_us = n > limit ? rows[limit]->at : 0;
	return true;
}

bool webhook_log_trim(const struct documents *docs, const struct webhook *endpoint,
		      int64_t before_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return store_trim_events(docs->store, log_stream(endpoint, mem), before_us, err);
}

bool webhook_requeue(const struct documents *docs, const struct webhook *endpoint,
		     struct webhook_message message, struct err *err)
{
	message.attempt = message.unconfirmed = message.due = 0;
	if (webhook_is_mail(endpoint)) /* mail that has a receipt is not sent again */
		message.receipt = "";
	return enqueue(docs, endpoint, &message, err);
}

static void collect(const json_t *page, struct slice id, json_t *messages)
{
	for (size_t i = 0; i < json_array_size(page); i++) {
		json_t *entry = json_array_get(page, i);

		if (id.len == 0 || slice_eq(id, doc_text(entry, "id")))
			json_object_set(messages, doc_string(entry, "id"), entry);
	}
}

bool webhook_replay(const struct documents *docs, const struct webhook *endpoint, struct slice id,
		    int64_t from_us, size_t *n, struct err *err)
{
	CLEANUP(json_decref) json_t *messages = json_object();

	do {
		CLEANUP(json_decref) json_t *page = NULL;

		if (!webhook_log_read(docs, endpoint, &from_us, PAGE, &page, err))
			return false;
		collect(page, id, messages);
		*n = json_object_size(messages);
		if (*n > REPLAY_MAX)
			return err_set(err, ERR_INVALID,
				       "a replay is limited to %d messages; choose a later start",
				       REPLAY_MAX);
	} while (from_us && !(id.len > 0 && *n > 0));
	for (void *it = json_object_iter(messages); it; it = json_object_iter_next(messages, it)) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct webhook_message message;

		if (!webhook_message_decode(json_object_iter_value(it), mem, &message, err))
			return false;
		if (!webhook_requeue(docs, endpoint, message, err))
			return false;
	}
	return true;
}

#include "service/webhooks/queue.h"

#include <inttypes.h>

#include "service/recovery.h"
#include "store/event_log.h"

#define PAGE       1000
#define REPLAY_MAX 10000

struct doc_name webhook_queue_name(const json_t *endpoint, int64_t hour, struct arena *mem)
{
	const char *scope = arena_printf(mem, "%s/%" PRId64, doc_string(endpoint, "id"), hour);

	return (struct doc_name){ DOCUMENT_WEBHOOK_QUEUE, slice_str(scope), SLICE_LIT("") };
}

json_t *webhook_message(const struct documents *docs, const char *type, const char *cause,
			json_t *data)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *id = doc_id_of(docs, arena_printf(mem, "%s %s", type, cause), mem);

	return json_pack("{sssss{sssosO}}", "id", arena_printf(mem, "msg_%s", id), "type", type,
			 "payload", "type", type, "timestamp", doc_time(clock_wall_us(docs->clock)),
			 "data", data);
}

bool webhook_enqueue(const struct documents *docs, const json_t *endpoint, const json_t *message,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_wall_us(docs->clock), first = doc_int(endpoint, "first_hour");
	const int64_t from_us = now_us > first * US_PER_H ? now_us : first * US_PER_H;
	bool hold = false;
	struct doc_name name;

	/* While the clock is in doubt, only the first hour is certain to be read soon. */
	if (from_us / US_PER_H > first + 2 && !recovery_doubts_clock(docs, &hold, err))
		return false;
	name = webhook_queue_name(endpoint, hold ? first : from_us / US_PER_H, mem);
	name.key = slice_str(
		arena_printf(mem, "%020" PRId64 " %s", now_us, doc_string(message, "id")));
	return documents_put(docs, name, message, from_us + WEBHOOK_KEEP_US, err);
}

bool webhook_publish(const struct documents *docs, json_t *endpoints, struct slice owner,
		     const json_t *message, struct err *err)
{
	for (void *it = json_object_iter(endpoints); it;
	     it = json_object_iter_next(endpoints, it)) {
		const json_t *endpoint = json_object_iter_value(it);

		if (endpoint_wants(endpoint, owner, doc_string(message, "type")) &&
		    !webhook_enqueue(docs, endpoint, message, err))
			return false;
	}
	return true;
}

static struct slice log_stream(const json_t *endpoint, struct arena *mem)
{
	return slice_str(arena_printf(mem, "webhook/%s", doc_string(endpoint, "id")));
}

bool webhook_log_add(const struct documents *docs, const json_t *endpoint, json_t *entry,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row row = { log_stream(endpoint, mem), .at = clock_wall_us(docs->clock) };

	json_object_set_new(entry, "time", doc_time(row.at));
	row.body = documents_encode(entry, mem);
	memcpy(row.id.bytes, digest_of(row.body).bytes, sizeof(row.id.bytes));
	return store_append(docs->store, &row, 1, err);
}

bool webhook_log_read(const struct documents *docs, const json_t *endpoint, int64_t *from_us,
		      size_t limit, json_t **out, struct err *err)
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

bool webhook_log_trim(const struct documents *docs, const json_t *endpoint, int64_t before_us,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return store_trim_events(docs->store, log_stream(endpoint, mem), before_us, err);
}

static void collect(const json_t *page, struct slice id, json_t *messages)
{
	for (size_t i = 0; i < json_array_size(page); i++) {
		const json_t *entry = json_array_get(page, i);

		if (id.len == 0 || slice_eq(id, doc_text(entry, "id")))
			json_object_set_new(messages, doc_string(entry, "id"),
					    json_pack("{sssssO}", "id", doc_string(entry, "id"),
						      "type", doc_string(entry, "type"), "payload",
						      json_object_get(entry, "payload")));
	}
}

bool webhook_replay(const struct documents *docs, const json_t *endpoint, struct slice id,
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
	for (void *it = json_object_iter(messages); it; it = json_object_iter_next(messages, it))
		if (!webhook_enqueue(docs, endpoint, json_object_iter_value(it), err))
			return false;
	return true;
}

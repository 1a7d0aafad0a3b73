/* GET /v1/events: an owner's status changes, as server-sent events or lines of JSON. */
#include "role/api/v1/v1_events.h"
#include "model/cid.h"
#include "role/api/call.h"
#include "role/api/pin_json.h"
#include "role/api/query.h"

#define HEARTBEAT_US  (15 * US_PER_S)
#define PIECE_EVENTS  256
#define RECENT_EVENTS 20

const char *v1_event_type_name(enum v1_event_type type)
{
	static const char *const names[] = { "ready", "status", "reset", "heartbeat" };

	return names[type];
}

struct watch {
	struct call *c;
	struct events *events;
	struct event_cursor cursor;
	struct event_waiter waiter;
	bool ndjson, started, missed;
	int64_t sent_at; /* mono */
};

static void write_pin(struct json_writer *w, const struct pin_event *event)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	ulid_text(&event->id, id);
	json_key_cstr(w, "id", id);
	if (cid_decode(event->cid, &cid, &ignored))
		json_key_str(w, "cid", SLICE_OF(text, cid_text(&cid, (char)event->cid_base, text)));
	json_key_cstr(w, "status", event->removed ? "removed" : pin_status_name(event->status));
}

static void write_event(struct watch *s, enum v1_event_type type, const struct pin_event *event,
			struct buf *out)
{
	struct json_writer w = json_writer(out);
	char id[EVENT_ID_MAX];

	events_id(s->events, s->cursor, id);
	if (!s->ndjson)
		buf_printf(out, "id: %s\nevent: %s\ndata: ", id, v1_event_type_name(type));
	json_begin_object(&w);
	json_key_cstr(&w, "type", v1_event_type_name(type));
	json_key_cstr(&w, "event_id", id);
	json_key_time(&w, "time", s->cursor.at);
	if (event)
		write_pin(&w, event);
	json_end_object(&w);
	buf_add_str(out, s->ndjson ? "\n" : "\n\n");
	s->sent_at = clock_mono_us(s->c->api->options.clock);
}

static void wake(void *token)
{
	http_token_wake(token);
}

static void stop_waiting(void *arg)
{
	struct watch *s = arg;

	if (events_cancel(s->events, &s->waiter))
		http_token_release(s->waiter.ctx);
}

/* False if more may follow at once. */
static bool write_changes(struct watch *s, struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_event event;

	for (int i = 0; i < PIECE_EVENTS; i++) {
		enum event_read got = events_next(s->events, &s->cursor, s->c->owner, mem, &event);

		if (got == EVENT_MISSED)
			write_event(s, V1_EVENT_RESET, NULL, out);
		if (got != EVENT_FOUND)
			return true;
		write_event(s, V1_EVENT_STATUS, &event, out);
	}
	return false;
}

static bool next_piece(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct watch *s = arg;

	stop_waiting(s);
	if (!call_goes_on(s->c, err))
		return false;
	if (!s->started)
		write_event(s, s->missed ? V1_EVENT_RESET : V1_EVENT_READY, NULL, out);
	s->started = true;
	if (!write_changes(s, out))
		return true;
	if (clock_mono_us(s->c->api->options.clock) - s->sent_at >= HEARTBEAT_US)
		write_event(s, V1_EVENT_HEARTBEAT, NULL, out);
	*then = call_wanted(s->c) ? HTTP_NEXT_LATER : HTTP_NEXT_END;
	/* After a piece with events, the server asks for the next when the client has room. */
	if (*then == HTTP_NEXT_LATER && out->len > 0)
		*then = HTTP_NEXT_NOW;
	if (*then == HTTP_NEXT_LATER) {
		s->waiter.ctx = http_response_waker(s->c->res);
		events_wait(s->events, s->cursor, &s->waiter);
	}
	return true;
}

bool v1_events(struct call *c, struct err *err)
{
	static const struct http_stream_ops ops = { .next = next_piece, .close = stop_waiting };
	const struct slice *last = http_header_get(c->req, "Last-Event-ID");
	struct watch *s = arena_new_of(c->mem, struct watch);
	struct slice after, recent;

	if (!c->api->options.events)
		return reply_error(c, API_NOT_HERE, "this server does not record events");
	if (!query_one(c->req->query, "after", c->mem, &after, err) ||
	    !query_one(c->req->query, "recent", c->mem, &recent, err))
		return false;
	if (recent.len > 0 && !slice_eq_str(recent, "true") && !slice_eq_str(recent, "false"))
		return err_set(err, ERR_INVALID, "recent must be true or false");
	if (last && last->len > 0)
		after = *last;
	*s = (struct watch){
		.c = c,
		.events = c->api->options.events,
		.waiter = { .owner = c->owner, .wake = wake },
		.ndjson = http_header_has_token(c->req, "Accept", "application/x-ndjson"),
	};
	s->missed = after.len > 0 && !events_seek(s->events, after, &s->cursor);
	if (after.len == 0 && slice_eq_str(recent, "true"))
		s->cursor = events_recent(s->events, c->owner, RECENT_EVENTS);
	else if (after.len == 0 || s->missed)
		s->cursor = events_end(s->events);
	c->res->status = 200;
	c->res->content_type = s->ndjson ? "application/x-ndjson" : "text/event-stream";
	http_response_header(c->res, "Cache-Control", SLICE_LIT("no-store"));
	http_response_header(c->res, "X-Accel-Buffering", SLICE_LIT("no"));
	http_response_stream(c->res, &ops, s);
	return true;
}

#include "role/webhooks/courier.h"

#include <inttypes.h>

#include "base/backoff.h"
#include "base/log.h"

#define ATTEMPTS_MAX 14
#define ATTEMPTS_BAD 3 /* of one message, after which its endpoint is failing */
#define RETRY_MAX_US (12 * US_PER_H)
#define TURN_US      US_PER_S /* after which the next endpoint gets its turn */
#define PAGE         100

struct turn {
	struct courier *courier;
	const json_t *endpoint;
	int64_t ends_at; /* mono */
	int64_t *wait_us;
	bool over;
	bool probing; /* it only looks for a due message, and is over at the first */
	bool no_reply;
	bool failing;     /* as its document says */
	int64_t pause_us; /* that the endpoint has asked for */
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
static long send_message(struct turn *t, const json_t *message, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *now =
		arena_printf(mem, "%" PRId64, clock_wall_us(t->courier->docs.clock) / US_PER_S);
	const struct signed_message m = { doc_text(message, "id"), slice_str(now),
					  documents_encode(json_object_get(message, "payload"),
							   mem) };
	const char *headers[] = {
		"Content-Type: application/json",
		arena_printf(mem, "webhook-id: %s", doc_string(message, "id")),
		arena_printf(mem, "webhook-timestamp: %s", now),
		NULL, /* the signature */
		NULL,
	};
	const struct fetch_request request = { doc_string(t->endpoint, "url"),
					       .body = m.body,
					       .timeout_us = t->courier->timeout_us,
					       .headers = headers,
					       .name = "no reply",
					       .ignore_body = true };
	struct fetch_reply reply;
	const char *signature;

	if (!signing_header(&t->courier->signing, t->endpoint, &m, mem, &signature, err)) {
		log_err(LOG_WARN, err, "cannot sign a webhook message");
		if (err->code != ERR_INVALID) /* its text is for operators */
			err_set(err, ERR_UNAVAILABLE, "the webhook's secret is not available");
		return 0;
	}
	headers[ARRAY_LEN(headers) - 2] = arena_printf(mem, "webhook-signature: %s", signature);
	if (!fetch_url(t->courier->fetcher, &request, mem, &reply, err))
		return 0;
	if (reply.status >= 300)
		t->pause_us =
			reply.retry_after_us < RETRY_MAX_US ? reply.retry_after_us : RETRY_MAX_US;
	if (t->pause_us == 0 && (reply.status == 429 || reply.status == 502 || reply.status == 504))
		t->pause_us = t->courier->retry_us; /* the receiver is overloaded */
	return reply.status;
}

/* The pause of an endpoint is kept per process, but this holds for all. */
static enum doc_step postpone(void *until_us, struct doc_edit *edit)
{
	if (!edit->exists || doc_int(edit->body, "due") >= *(int64_t *)until_us)
		return DOC_KEEP;
	doc_set_int(edit->body, "due", *(int64_t *)until_us);
	return DOC_PUT;
}

/* The document is written only when the state changes. */
static bool note_health(struct turn *t, const json_t *message, long status, const struct err *why,
			struct err *err)
{
	const bool delivered = status >= 200 && status < 300;
	const bool failing =
		!delivered && (t->failing || doc_int(message, "attempt") >= ATTEMPTS_BAD);
	char answer[40];

	if (failing == t->failing)
		return true;
	t->failing = failing;
	(void)snprintf(answer, sizeof(answer), "the receiver answers %ld", status);
	return endpoints_set_failure(&t->courier->docs, t->endpoint,
				     !failing      ? ""
				     : status == 0 ? why->text
						   : answer,
				     err);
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
	last = delivered || (status != 410 && doc_int(message, "attempt") >= ATTEMPTS_MAX);
	if (status == 0)
		t->over = t->no_reply = true;
	t->over |= status == 410 || t->pause_us > 0;
	if (status == 410 && !endpoints_set_disabled(docs, t->endpoint, true, err))
		return false;
	if (!note_health(t, message, status, &why, err))
		return false;
	if (t->pause_us > 0 &&
	    !documents_edit(docs, name, postpone,
			    &(int64_t){ clock_wall_us(docs->clock) + t->pause_us }, err))
		return false;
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
		t->over = t->probing;
		if (!t->probing && !deliver(t, *name, err))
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

	/* After a long downtime it has the messages that were queued until the time was confirmed. */
	if (stored < first && !deliver_hour(t, stored, &empty, err))
		return false;
	if (!empty)
		first = stored;
	for (int64_t hour = stored > now - kept ? stored : now - kept; hour <= last && !t->over;
	     hour++) {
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

/* ---- sharing the senders ---------------------------------------------------------------- */

struct endpoint_state {
	int64_t served_at;    /* mono */
	int64_t paused_until; /* mono; 0 unless its last turn failed or it asked for a pause */
};

static struct endpoint_state *state_of(struct courier *c, const json_t *endpoint)
{
	return map_ensure(&c->states, doc_text(endpoint, "id"), sizeof(struct endpoint_state));
}

/* `all` has the existing endpoints by id. */
static void prune_states(struct courier *c, const json_t *all)
{
	for (struct endpoint_state *state = map_first(&c->states), *next; state; state = next) {
		const struct slice id = map_key(state);

		next = map_next(state);
		if (!json_object_getn(all, (const char *)id.ptr, id.len))
			map_remove(&c->states, state);
	}
}

static bool is_suspect(struct courier *c, const json_t *endpoint)
{
	return state_of(c, endpoint)->paused_until != 0;
}

static void *run_sender(void *arg)
{
	struct courier_sender *sender = arg;
	struct courier *c = sender->courier;
	struct turn t = { c, sender->endpoint, clock_mono_us(c->docs.clock) + TURN_US,
			  &(int64_t){ 0 }, .failing = endpoint_failure(sender->endpoint).len > 0 };
	struct err err;
	LOG_FIELD("webhook", "%s", doc_string(sender->endpoint, "id"));

	pthread_setname_np(pthread_self(), "webhook-sender");
	sender->failed = !take_turn(&t, &err);
	if (sender->failed)
		log_err(LOG_WARN, &err, "cannot deliver to a webhook");
	sender->failed |= t.no_reply;
	sender->pause_us = t.pause_us;
	atomic_store(&sender->done, true);
	c->wake(c->ctx);
	return NULL;
}

static void join_senders(struct courier *c, bool wait)
{
	for (struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++) {
		const int64_t now = clock_mono_us(c->docs.clock);
		struct endpoint_state *state;

		if (!s->endpoint || (!wait && !atomic_load(&s->done)))
			continue;
		pthread_join(s->thread, NULL);
		state = state_of(c, s->endpoint);
		*state = (struct endpoint_state){ .served_at = now };
		if (s->pause_us > 0)
			state->paused_until = now + s->pause_us;
		else if (s->failed)
			state->paused_until = now + c->retry_us;
		json_decref(TAKE(s->endpoint));
	}
}

/* How many senders work for endpoints that have the same value in a field. */
static size_t senders_like(const struct courier *c, const json_t *endpoint, const char *field)
{
	size_t n = 0;

	for (const struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++)
		n += s->endpoint &&
		     slice_eq(doc_text(s->endpoint, field), doc_text(endpoint, field));
	return n;
}

/* The index in `waiting` of the endpoint whose turn it is, or its size if none may have one. */
static size_t choose(struct courier *c, const json_t *waiting)
{
	size_t best = json_array_size(waiting), least = COURIER_SENDERS_PER_OWNER, suspects = 0;
	int64_t oldest = INT64_MIN;

	for (const struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++)
		suspects += s->endpoint && s->suspect;
	for (size_t i = 0; i < json_array_size(waiting); i++) {
		const json_t *endpoint = json_array_get(waiting, i);
		const int64_t served_at = state_of(c, endpoint)->served_at;
		const size_t n = senders_like(c, endpoint, "owner");

		if (n > least || (n == least && served_at >= oldest) ||
		    (suspects >= COURIER_SENDERS / 2 && is_suspect(c, endpoint)))
			continue;
		best = i;
		least = n;
		oldest = served_at;
	}
	return best;
}

static bool start_senders(struct courier *c, json_t *waiting, struct err *err)
{
	for (struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++) {
		size_t next;
		int error;

		if (s->endpoint)
			continue;
		next = choose(c, waiting);
		if (next == json_array_size(waiting))
			break;
		*s = (struct courier_sender){ c, json_deep_copy(json_array_get(waiting, next)) };
		s->suspect = is_suspect(c, s->endpoint);
		json_array_remove(waiting, next);
		error = pthread_create(&s->thread, NULL, run_sender, s);
		if (error) {
			json_decref(TAKE(s->endpoint));
			return err_set(err, ERR_UNAVAILABLE,
				       "cannot start a thread for webhooks: %s", strerror(error));
		}
	}
	return true;
}

/* Appends the endpoints that have a due message, no sender and no pause. */
static bool find_waiting(struct courier *c, json_t *all, json_t *waiting, int64_t *wait_us,
			 struct err *err)
{
	for (void *it = json_object_iter(all); it && !atomic_load(c->stopping);
	     it = json_object_iter_next(all, it)) {
		json_t *endpoint = json_object_iter_value(it);
		const int64_t pause =
			state_of(c, endpoint)->paused_until - clock_mono_us(c->docs.clock);
		struct turn t = { c, endpoint, .wait_us = wait_us, .probing = true };
		LOG_FIELD("webhook", "%s", json_object_iter_key(it));

		if (pause > 0)
			wait_at_most(&t, pause);
		if (pause > 0 || endpoint_is_disabled(endpoint) ||
		    senders_like(c, endpoint, "id") > 0)
			continue;
		if (!take_turn(&t, err)) {
			if (!store_unreadable(err))
				return false;
			log_err(LOG_ERROR, err, "cannot read a webhook's queue");
		} else if (t.over) {
			json_array_append(waiting, endpoint);
		}
	}
	return true;
}

bool courier_step(struct courier *c, int64_t *wait_us, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL, *waiting = json_array();

	*wait_us = c->poll_us;
	join_senders(c, false);
	if (!endpoints_list(&c->docs, &all, err))
		return false;
	prune_states(c, all);
	if (!signing_refresh(&c->signing, all, err))
		log_err(LOG_WARN, err, "cannot encrypt the secrets of webhooks");
	return find_waiting(c, all, waiting, wait_us, err) && start_senders(c, waiting, err);
}

void courier_finish(struct courier *c)
{
	join_senders(c, true);
	map_free(&c->states);
}

#include "role/webhooks/delivery.h"

#include <inttypes.h>

#include "base/backoff.h"
#include "base/log.h"
#include "role/webhooks/mailer.h"

#define ATTEMPTS_MAX 14
#define ATTEMPTS_BAD 3 /* of one message, after which its endpoint is failing */
#define RETRY_MAX_US (12 * US_PER_H)
#define LEASE_MIN_US (4 * US_PER_S)
#define TURN_US      US_PER_S /* after which the next endpoint gets its turn */

struct progress {
	struct turn *turn;
	int64_t ends_at; /* mono */
	bool failing;    /* as the endpoint's document says */
	bool empty;      /* no message was seen so far */
};

static void wait_at_most(struct turn *t, int64_t us)
{
	if (us < t->wait_us)
		t->wait_us = us;
}

/* A time that is further ahead than any retry counts as past: the clock was set back. */
static bool is_due(struct turn *t, const struct webhook_message *message)
{
	const int64_t left = message->due - clock_wall_us(t->courier->docs.clock);

	if (left <= 0 || left > RETRY_MAX_US + US_PER_H)
		return true;
	wait_at_most(t, left);
	return false;
}

struct claim {
	struct turn *turn;
	struct arena *mem;
	struct webhook_message message;
	json_t *body; /* that the message points into; NULL if it was not claimed */
};

static enum doc_step claim(void *ctx, struct doc_edit *edit)
{
	struct claim *c = ctx;
	const struct courier *courier = c->turn->courier;
	const struct backoff schedule = { courier->retry_us, RETRY_MAX_US, 3 };
	struct err damaged;
	int64_t delay;

	json_decref(TAKE(c->body));
	if (!edit->exists || !webhook_message_decode(edit->body, c->mem, &c->message, &damaged))
		return DOC_KEEP;
	if (!is_due(c->turn, &c->message))
		return DOC_KEEP;
	delay = backoff_delay(schedule, (uint64_t)c->message.attempt++);
	wait_at_most(c->turn, delay);
	c->message.due = clock_wall_us(courier->docs.clock) + delay;
	webhook_message_encode(&c->message, edit->body);
	c->body = json_incref(edit->body);
	return DOC_PUT;
}

static struct send_result post(const struct turn *t, const struct webhook_message *message)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *now =
		arena_printf(mem, "%" PRId64, clock_wall_us(t->courier->docs.clock) / US_PER_S);
	const struct signed_message m = { slice_str(message->id), slice_str(now),
					  documents_encode(message->payload, mem) };
	const char *headers[] = {
		"Content-Type: application/json",
		arena_printf(mem, "webhook-id: %s", message->id),
		arena_printf(mem, "webhook-timestamp: %s", now),
		NULL, /* the signature */
		NULL,
	};
	const struct fetch_request request = { .url = t->endpoint->url,
					       .body = m.body,
					       .timeout_us = t->courier->timeout_us,
					       .headers = headers,
					       .name = "no reply",
					       .ignore_body = true };
	struct send_result r = { .outcome = SEND_FAILED };
	struct fetch_reply reply;
	const char *signature;
	bool overloaded;

	if (!signing_header(&t->courier->signing, t->endpoint, &m, mem, &signature, &r.why)) {
		log_err(LOG_WARN, &r.why, "cannot sign a webhook message");
		if (r.why.code != ERR_INVALID) /* its text is for operators */
			err_set(&r.why, ERR_UNAVAILABLE, "the webhook's secret is not available");
		return r;
	}
	headers[ARRAY_LEN(headers) - 2] = arena_printf(mem, "webhook-signature: %s", signature);
	if (!fetch_url(t->courier->fetcher, &request, mem, &reply, &r.why))
		return r;
	r.status = reply.status;
	if (r.status >= 200 && r.status < 300)
		r.outcome = SEND_ACCEPTED;
	else
		r.pause_us =
			reply.retry_after_us < RETRY_MAX_US ? reply.retry_after_us : RETRY_MAX_US;
	overloaded = r.status == 429 || r.status == 502 || r.status == 504;
	if (overloaded && r.pause_us == 0)
		r.pause_us = t->courier->retry_us;
	return r;
}

/* The pause of an endpoint is kept per process, but this holds for all. */
static enum doc_step postpone(void *until_us, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct webhook_message message;
	struct err damaged;

	if (!edit->exists || !webhook_message_decode(edit->body, mem, &message, &damaged))
		return DOC_KEEP;
	if (message.due >= *(int64_t *)until_us)
		return DOC_KEEP;
	message.due = *(int64_t *)until_us;
	webhook_message_encode(&message, edit->body);
	return DOC_PUT;
}

static enum doc_step count_unconfirmed(void *ctx UNUSED, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct webhook_message message;
	struct err damaged;

	if (!edit->exists || !webhook_message_decode(edit->body, mem, &message, &damaged))
		return DOC_KEEP;
	message.unconfirmed++;
	webhook_message_encode(&message, edit->body);
	return DOC_PUT;
}

struct mail_lease {
	const struct courier *courier;
	struct doc_name name;
	int64_t renew_at; /* us after the start of the attempt */
};

/* A mail server may take longer than the pause before a retry, when another server would send the message too. */
static bool renew_lease(void *ctx, int64_t elapsed_us)
{
	struct mail_lease *lease = ctx;
	const struct courier *c = lease->courier;
	const int64_t span_us = c->retry_us > LEASE_MIN_US ? c->retry_us : LEASE_MIN_US;
	int64_t until_us = clock_wall_us(c->docs.clock) + span_us;
	struct err err;

	if (elapsed_us >= lease->renew_at) {
		lease->renew_at = elapsed_us + span_us / 2;
		if (!documents_edit(&c->docs, lease->name, postpone, &until_us, &err))
			log_err(LOG_WARN, &err, "an e-mail may be sent twice");
	}
	return !atomic_load(c->stopping) || elapsed_us < c->timeout_us;
}

static enum doc_step end_lease(void *due_us, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct webhook_message message;

	if (!edit->exists || !webhook_message_decode(edit->body, mem, &message, &(struct err){ 0 }))
		return DOC_KEEP;
	if (message.due > *(int64_t *)due_us)
		message.due = *(int64_t *)due_us;
	webhook_message_encode(&message, edit->body);
	return DOC_PUT;
}

/* A short webhooks.retry would pass before the first renewal, so the lease then covers the whole attempt. */
static struct send_result mail(const struct courier *c, struct doc_name name,
			       struct webhook_message *message)
{
	const bool leases_at_once = c->retry_us < LEASE_MIN_US;
	struct mail_lease lease = { .courier = c,
				    .name = name,
				    .renew_at = leases_at_once ? 0 : US_PER_S };
	struct send_result result;
	struct err err;

	(void)renew_lease(&lease, 0);
	result = mailer_send(c, name, message,
			     &(struct smtp_patience){ .clock = c->docs.clock,
						      .goes_on = renew_lease,
						      .ctx = &lease });
	if (leases_at_once && result.outcome == SEND_FAILED &&
	    !documents_edit(&c->docs, name, end_lease, &message->due, &err))
		log_err(LOG_WARN, &err, "the next attempt of an e-mail is delayed");
	return result;
}

static bool set_failure(void *why, struct webhook *endpoint, struct arena *mem UNUSED,
			struct err *err UNUSED)
{
	json_auto_t *valid = json_string(why); /* a cut error may not be UTF-8 */

	endpoint->failure = valid ? why : "see the webhook's log";
	return true;
}

/* The document is written only when the state changes. */
static bool note_health(struct progress *p, const struct webhook_message *message,
			const struct send_result *r, struct err *err)
{
	const bool failing =
		r->outcome == SEND_FAILED && (p->failing || message->attempt >= ATTEMPTS_BAD);
	char why[sizeof(r->why.text)] = "";

	if (failing == p->failing || r->outcome == SEND_SKIPPED || r->is_tenants)
		return true;
	p->failing = failing;
	if (failing && r->why.code)
		(void)snprintf(why, sizeof(why), "%s", r->why.text);
	else if (failing)
		(void)snprintf(why, sizeof(why), "the receiver answers %ld", r->status);
	return endpoints_edit(&p->turn->courier->docs, p->turn->endpoint->id, set_failure, why,
			      err);
}

static bool conclude(struct progress *p, struct doc_name name,
		     const struct webhook_message *message, const struct send_result *r,
		     struct err *err)
{
	static const char *const results[] = { [SEND_FAILED] = "abandoned",
					       [SEND_ACCEPTED] = "delivered",
					       [SEND_REFUSED] = "refused",
					       [SEND_SKIPPED] = "skipped" };
	struct turn *t = p->turn;
	const struct documents *docs = &t->courier->docs;
	const bool failed = r->outcome == SEND_FAILED, is_mail = webhook_is_mail(t->endpoint);
	const bool gone = r->status == 410 && !is_mail;
	/* A mail server's outage is the operator's to end, so mail waits until it expires. */
	const bool exhausted = message->attempt >= ATTEMPTS_MAX && !gone && !is_mail;
	const bool last = !failed || exhausted || r->is_last;
	int64_t until_us = clock_wall_us(docs->clock) + r->pause_us;

	t->no_reply = failed && r->status == 0;
	t->pause_us = r->pause_us;
	t->over = t->no_reply || gone || r->pause_us > 0;
	if (gone && !endpoints_set_disabled(docs, t->endpoint, true, err))
		return false;
	if (!failed && !webhook_add_receipt(docs, t->endpoint, message, err))
		return false;
	if (r->pause_us > 0 && !documents_edit(docs, name, postpone, &until_us, err))
		return false;
	if (r->is_unconfirmed && !documents_edit(docs, name, count_unconfirmed, NULL, err))
		return false;
	if (r->outcome != SEND_NOT_NEEDED) {
		const struct webhook_attempt attempt = { .status = r->status,
							 .result = last ? results[r->outcome]
									: "retrying",
							 .error = r->why.text };

		if (!note_health(p, message, r, err) ||
		    !webhook_log_add(docs, t->endpoint, message, attempt, err))
			return false;
	}
	return !last || documents_delete(docs, name, &(bool){ false }, err);
}

static bool deliver(struct progress *p, struct doc_name name, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	struct turn *t = p->turn;
	const struct documents *docs = &t->courier->docs;
	struct claim c = { .turn = t, .mem = mem };
	const bool ok = documents_edit(docs, name, claim, &c, err);
	struct send_result result;

	body = c.body;
	if (!ok || !body)
		return ok;
	/* What a message announces must not be lost in a crash after it. */
	if (!store_sync(docs->store, store_mark(docs->store), err))
		return false;
	result = webhook_is_mail(t->endpoint) ? mail(t->courier, name, &c.message)
					      : post(t, &c.message);
	return conclude(p, name, &c.message, &result, err);
}

static bool visit_message(void *ctx, struct doc_name name, const json_t *body, bool *go_on,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct progress *p = ctx;
	struct turn *t = p->turn;
	struct webhook_message message;

	p->empty = false;
	if (!webhook_message_decode(body, mem, &message, err))
		return false;
	if (!is_due(t, &message))
		return true;
	t->over = t->probing;
	if (!t->probing && !deliver(p, name, err))
		return false;
	if (!t->over && (clock_mono_us(t->courier->docs.clock) > p->ends_at ||
			 atomic_load(t->courier->stopping))) {
		t->over = true;
		wait_at_most(t, 0);
	}
	*go_on = !t->over;
	return true;
}

static bool deliver_hour(struct progress *p, int64_t hour, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return documents_walk(&p->turn->courier->docs,
			      webhook_queue_name(p->turn->endpoint, hour, mem), visit_message, p,
			      err);
}

static bool set_first_hour(void *hour, struct webhook *endpoint, struct arena *mem UNUSED,
			   struct err *err UNUSED)
{
	if (endpoint->first_hour < *(int64_t *)hour)
		endpoint->first_hour = *(int64_t *)hour;
	return true;
}

/* The previous hour stays open, for writers whose clock is behind. */
bool delivery_take_turn(struct turn *t, struct err *err)
{
	const struct documents *docs = &t->courier->docs;
	const int64_t now = clock_wall_us(docs->clock) / US_PER_H,
		      kept = WEBHOOK_KEEP_US / US_PER_H;
	const int64_t stored = t->endpoint->first_hour;
	const int64_t oldest = stored > now - kept ? stored : now - kept;
	const int64_t last = now > oldest ? now : oldest + 1;
	struct progress p = { .turn = t,
			      .ends_at = clock_mono_us(docs->clock) + TURN_US,
			      .failing = *t->endpoint->failure,
			      .empty = true };
	int64_t first;

	/* After a long downtime it has the messages that were queued until the time was confirmed. */
	if (stored < oldest && !deliver_hour(&p, stored, err))
		return false;
	first = p.empty ? oldest : stored;
	for (int64_t hour = oldest; hour <= last && !t->over; hour++) {
		if (!deliver_hour(&p, hour, err))
			return false;
		if (p.empty && hour < now - 1)
			first = hour + 1;
	}
	if (first == stored)
		return true;
	if (!endpoints_edit(docs, t->endpoint->id, set_first_hour, &first, err))
		return false;
	return first / 24 == stored / 24 ||
	       webhook_log_trim(docs, t->endpoint, (now - kept) * US_PER_H, err);
}

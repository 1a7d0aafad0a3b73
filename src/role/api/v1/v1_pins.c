/* /v1/pins: one pin, as asked for; pin_changes.c has what is changed. */
#include "base/log.h"
#include "model/excerpt.h"
#include "role/api/pin_reply.h"
#include "role/api/query.h"
#include "role/api/settings.h"

#define OWNER_PAGE  200
#define WAIT_MAX_US (5 * US_PER_MIN)
#define POLL_US     (5 * US_PER_S) /* in case the notice of another server's change is lost */

/* ---- GET, with ?wait= ------------------------------------------------------------------- */

static bool settled(const struct owner_pin *row)
{
	return row->status == STATUS_PINNED || row->status == STATUS_FAILED ||
	       row->status == STATUS_EXPIRING;
}

static bool reply_pin(struct call *c, const struct owner_pin *row, bool with_owner, struct err *err)
{
	struct pin_reply reply = { .call = c, .extra.owner = with_owner };

	if (!row)
		return reply_missing(c, "pin");
	if (!pin_reply_look(c, row, &reply.extra, err))
		return false;
	pin_reply_write(&reply, row);
	pin_reply_etag(c, row->rev);
	return reply_json(c, 200);
}

struct waiting { /* a long poll; in the arena of its request */
	struct call *c;
	struct span_ref span; /* of the request */
	struct ulid id;
	int64_t until_us; /* mono */
	struct waiter *waiter;
};

static void resume(void *arg, struct http_request *req, struct http_response *res,
		   enum http_wake why);

/* Replies if nothing is to be waited for any more, else waits (again): any change of the CID wakes,
 * so a look must leave nothing in the arena of the request. */
static bool reply_or_wait(struct waiting *w, bool may_wait, struct err *err)
{
	CLEANUP(arena_free) struct arena *look = arena_new();
	struct api *api = w->c->api;
	const struct owner_pin *row;
	int64_t left_us = w->until_us - clock_mono_us(api->options.clock);
	struct http_token *token;
	struct err ignored;
	struct slice cid;

	if (!store_find(api->options.store, w->c->owner, w->id, look, &row, err))
		return false;
	if (!row || settled(row) || !may_wait || left_us <= 0)
		return reply_pin(w->c, row, false, err);
	if (left_us > POLL_US)
		left_us = POLL_US;
	token = http_response_wait(w->c->res, (unsigned)(left_us / US_PER_MS) + 1, resume, w);
	cid = row->cid;
	w->waiter = waiters_add(api->waiters, cid, token);
	/* It may have changed before the waiter was there; resume() will tell. */
	if (!store_find(api->options.store, w->c->owner, w->id, look, &row, &ignored) || !row ||
	    settled(row))
		waiters_wake(api->waiters, cid);
	return true;
}

static void resume(void *arg, struct http_request *req UNUSED, struct http_response *res,
		   enum http_wake why)
{
	struct waiting *w = arg;
	struct err err = { 0 };
	bool good;
	SPAN_REF_SCOPE(w->span);

	waiters_remove(w->c->api->waiters, w->waiter);
	if (!call_key_is_good(w->c, &good, &err) ||
	    (good && !reply_or_wait(w, why != HTTP_GONE && !http_response_unwanted(res), &err))) {
		log_err(LOG_WARN, &err, "wait for a pin");
		reply_fault(w->c, &err);
	} else if (!good) {
		reply_error(w->c, API_UNAUTHORIZED, "");
	}
}

static bool read_wait(struct call *c, int64_t *us, struct err *err)
{
	struct slice text;

	*us = 0;
	if (!query_one(c->req->query, "wait", c->mem, &text, err))
		return false;
	if (!text.ptr)
		return true;
	if (!v1_read_duration(text, "wait", us, err))
		return false;
	if (*us > WAIT_MAX_US)
		return err_set(err, ERR_INVALID, "wait is \"%s\"; at most 5m are allowed",
			       excerpt(text).text);
	return true;
}

/* No index leads from an id to its owner, so each owner is asked in turn. */
static bool reply_pin_of_any_owner(struct call *c, struct ulid id, struct err *err)
{
	struct store *store = c->api->options.store;
	struct slice after = { 0 };

	for (size_t n = OWNER_PAGE; n == OWNER_PAGE && call_wanted(c);) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct owner_pin *pin;
		struct owner_row *owners;

		if (!store_owners(store, after, OWNER_PAGE, mem, &owners, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			if (!store_find(store, owners[i].owner, id, mem, &pin, err))
				return false;
			if (pin)
				return reply_pin(c, pin, true, err);
		}
		if (n > 0)
			after = arena_copy(c->mem, owners[n - 1].owner);
	}
	return reply_missing(c, "pin");
}

bool v1_get_pin(struct call *c, struct err *err)
{
	struct waiting *w = arena_new_of(c->mem, struct waiting);
	struct err why = { 0 };
	struct slice owner;
	int64_t wait_us;

	if (!owner_or_all(c, &owner) || !call_ulid(c, &w->id))
		return true;
	if (!read_wait(c, &wait_us, &why))
		return reply_error(c, API_INVALID, why.text);
	if (slice_eq(owner, ALL_OWNERS))
		return wait_us > 0 ? reply_error(c, API_INVALID,
						 "wait cannot be combined with all_owners=true")
				   : reply_pin_of_any_owner(c, w->id, err);
	w->c = c;
	w->span = span_current();
	w->until_us = clock_mono_us(c->api->options.clock) + wait_us;
	return reply_or_wait(w, wait_us > 0, err);
}

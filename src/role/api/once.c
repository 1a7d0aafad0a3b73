#include "role/api/once.h"

#include <assert.h>
#include <endian.h>
#include <openssl/sha.h>

#include "base/log.h"
#include "role/api/query.h"
#include "service/op_log.h"

/* Of what is asked, as it was sent. */
static struct slice fingerprint(struct call *c)
{
	const struct slice *parts[] = { &c->req->path, &c->req->query, &c->req->body };
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf b = { 0 };
	uint8_t digest[SHA256_DIGEST_LENGTH];

	for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
		uint64_t len = parts[i]->len;

		buf_add(&b, &len, sizeof(len));
		buf_add_slice(&b, *parts[i]);
	}
	if (c->route->repeat == REPEAT_CALLER) /* a path such as "current" depends on the caller */
		buf_printf(&b, "%s %s", c->who.session_id, c->who.subject);
	SHA256(b.ptr, b.len, digest);
	return arena_copy(c->mem, SLICE_OF(digest, sizeof(digest)));
}

/*
 * These calls create no request, so the row's request_id holds the rights that the handler checked:
 * a bit for each action, and a mark in the last byte.  Such checks reach beyond the caller's owner,
 * so a replay needs each action for all owners.
 */
#define RIGHTS_MARK 1

static struct ulid rights_of(const struct call *c)
{
	const uint64_t bits = htobe64(c->further_actions);
	struct ulid out = { 0 };

	memcpy(out.bytes, &bits, sizeof(bits));
	out.bytes[sizeof(out.bytes) - 1] = RIGHTS_MARK;
	return out;
}

/* A row of an earlier release has no mark, and needs the most that its handler could have checked. */
static uint64_t rights_in(const struct call *c, const struct op_dedup *row)
{
	struct slice all_owners;
	struct err ignored;
	uint64_t bits;

	memcpy(&bits, row->request_id.bytes, sizeof(bits));
	if (row->request_id.bytes[sizeof(row->request_id.bytes) - 1] == RIGHTS_MARK)
		return be64toh(bits);
	if (c->route->action == ACTION_BILLING_WRITE ||
	    (query_one(c->req->query, "all_owners", c->mem, &all_owners, &ignored) &&
	     slice_eq_str(all_owners, "true")))
		return UINT64_C(1) << c->route->action;
	return 0;
}

/* *go false: replied to. */
static bool may_replay(struct call *c, const struct op_dedup *row, bool *go, struct err *err)
{
	const uint64_t rights = rights_in(c, row);

	*go = true;
	for (enum action action = 0; action < ACTION_COUNT && *go; action++)
		if (rights >> action & 1 && !call_authorize(c, action, ALL_OWNERS, go, err))
			return false;
	return true;
}

static bool reply_again(struct call *c, const struct op_dedup *row)
{
	c->target = arena_printf(c->mem, "%.*s%sreplayed", SLICE_FMT(c->params[0]),
				 c->params[0].len > 0 ? " " : "");
	http_response_header(c->res, "Idempotency-Replayed", SLICE_LIT("true"));
	buf_add_slice(&c->res->body, row->result);
	reply_when_durable(c, store_mark(c->api->options.store));
	return row->result.len > 0 ? reply_json(c, row->http_status)
				   : reply_empty(c, row->http_status);
}

/* A call under a key that a worker of this process is at: it may take longer than a claim lasts. */
struct once_running {
	struct once_running *next;
	struct slice owner, op_id;
};

static bool is_running(struct api *api, const struct op_dedup *row)
{
	bool found = false;

	pthread_mutex_lock(&api->lock);
	for (const struct once_running *r = api->running; r && !found; r = r->next)
		found = slice_eq(r->owner, row->owner) && slice_eq(r->op_id, row->op_id);
	pthread_mutex_unlock(&api->lock);
	return found;
}

static void enter(struct api *api, struct once_running *r)
{
	pthread_mutex_lock(&api->lock);
	r->next = api->running;
	api->running = r;
	pthread_mutex_unlock(&api->lock);
}

static void leave(struct api *api, struct once_running *r)
{
	struct once_running **at = &api->running;

	pthread_mutex_lock(&api->lock);
	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	pthread_mutex_unlock(&api->lock);
}

/* Taken over, and what was to be removed is not there: that is what was asked for. */
static void settle_removal(struct call *c, bool again)
{
	if (!again || c->route->method != METHOD_DELETE || c->res->status != 404)
		return;
	c->res->body.len = 0;
	c->res->content_type = NULL;
	reply_empty(c, 204);
}

/* Runs the handler under a claim, and keeps what came of it.  `again`: somebody who had the
 * claim before may have done it. */
static bool run(struct call *c, const struct op_dedup *row, bool again, struct err *err)
{
	struct once_running running = { .owner = row->owner, .op_id = row->op_id };
	struct store *store = c->api->options.store;
	struct err why = { 0 };
	struct slice result;
	bool ok, kept, refused;

	enter(c->api, &running);
	ok = c->route->handler(c, err);
	assert(!ok || c->res->status != 0);
	if (ok)
		settle_removal(c, again);
	refused = !ok && (err->code == ERR_NO_SPACE || err->code == ERR_UNAVAILABLE);
	result = buf_slice(&c->res->body);
	if (ok && c->res->status < 300)
		kept = op_finish_as(store, row, rights_of(c), (uint16_t)c->res->status,
				    c->route->repeat == REPEAT_SECRET ? SLICE_LIT("") : result,
				    &why);
	else
		kept = op_release(store, row, again || (!ok && !refused), &why);
	leave(c->api, &running);
	if (!kept) /* who repeats the call takes the claim over when its time is up */
		log_err(LOG_WARN, &why, "cannot record the result of an idempotency key");
	if (ok && c->res->status < 300)
		reply_when_durable(c, store_mark(store));
	return ok;
}

static bool reply_in_use(struct call *c)
{
	return reply_error(c, API_KEY_IN_USE,
			   "a request with this idempotency key is still running; retry later");
}

bool handle_once(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	bool secret = c->route->repeat == REPEAT_SECRET;
	struct op_dedup row = { .owner = c->owner };
	enum op_claim claim;
	struct slice key;
	bool go;

	if (!call_key(c, &key))
		return true;
	if (key.len == 0)
		return c->route->handler(c, err);
	row.op_id = slice_str(
		arena_printf(c->mem, "%.*s %.*s", SLICE_FMT(call_pins(c).route), SLICE_FMT(key)));
	row.fingerprint = fingerprint(c);
	if (is_running(c->api, &row))
		return reply_in_use(c);
	if (!op_claim(o->store, &row, clock_wall_us(o->clock), o->sole_since_us, c->mem, &claim,
		      err))
		return false;
	switch (claim) {
	case OP_CLAIMED:
		return run(c, &row, false, err);
	case OP_TAKEN_OVER:
		return secret ? reply_error(c, API_SECRET_LOST,
					    "an earlier request with this idempotency key may "
					    "already have created a secret, such as an API key; "
					    "check for it, then use a new idempotency key")
			      : run(c, &row, true, err);
	case OP_REPLAY:
		if (secret) /* this reply has no content, so it needs no further right */
			return reply_error(c, API_SECRET_LOST,
					   "the request with this idempotency key succeeded, but "
					   "its reply contained a secret and cannot be replayed");
		return may_replay(c, &row, &go, err) && (!go || reply_again(c, &row));
	case OP_IN_USE:
		return reply_in_use(c);
	case OP_REUSED:
		return reply_error(
			c, API_KEY_REUSED,
			"this idempotency key was used for a different request; use a new one");
	}
	return true;
}

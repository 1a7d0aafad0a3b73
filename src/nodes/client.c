#include "nodes/client.h"

#include <stdio.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "kubo/kubo_ops.h"
#include "kubo/reply.h"
#include "kubo/request.h"

#define IDLE_US (5 * US_PER_MIN) /* for an operation without a limit of its own */

struct operation {
	STAILQ_ENTRY(operation) link;
	struct kubo_done done;
	struct node_call *call; /* NULL: it has ended, and `failure` says how */
	struct err failure;
};

struct client {
	struct kubo base;
	struct node_link *node;
	struct clock *clock;
	STAILQ_HEAD(, operation) operations;

	/* The reply of the first operation. */
	struct buf bytes;
	struct slice unread; /* of `bytes` */
	struct lines lines;
	struct reply reply;
};

static struct client *downcast(struct kubo *kubo)
{
	return CONTAINER_OF(kubo, struct client, base);
}

static bool start(struct kubo *kubo, const struct kubo_op *op, uint64_t id, struct err *err)
{
	const struct kubo_limits limits = kubo_limits_of(op);
	CLEANUP(buf_free) struct buf command = { 0 };
	struct client *c = downcast(kubo);
	struct kubo_request request = { .idle_us = limits.stall_us     ? limits.stall_us
						   : limits.timeout_us ? limits.timeout_us
								       : IDLE_US };
	struct node_call *call;
	struct operation *o;

	if (op->kind != KUBO_PIN_LS && op->kind != KUBO_PIN_LIST && op->kind != KUBO_BLOCK_STAT)
		return err_set(err, ERR_INVALID, "this Kubo client does not support %s",
			       kubo_kind_name(op->kind));
	request_command(&command, op, false);
	buf_add_byte(&command, 0);
	request.command = (const char *)command.ptr;
	if (!node_call_open(c->node, &request, &call, err))
		return false;
	o = xmalloc(sizeof(*o));
	*o = (struct operation){ .done = { .id = id, .ctx = op->ctx, .kind = op->kind },
				 .call = call };
	STAILQ_INSERT_TAIL(&c->operations, o, link);
	return true;
}

static void end_call(struct operation *o)
{
	node_call_free(TAKE(o->call));
}

static void remove_first(struct client *c)
{
	struct operation *o = STAILQ_FIRST(&c->operations);

	STAILQ_REMOVE_HEAD(&c->operations, link);
	end_call(o);
	xfree(o);
	c->unread.len = 0;
	c->reply.complete = false;
	lines_reset(&c->lines);
}

static bool decode_line(void *reply, struct slice line)
{
	return reply_line(reply, line);
}

/* Decodes what was read, up to one partial result.  False if the reply is malformed. */
static bool decode(struct client *c, const struct operation *o)
{
	while (c->unread.len > 0 && c->reply.pins.len < KUBO_LIST_MAX * sizeof(struct kubo_pin)) {
		const uint8_t *end = memchr(c->unread.ptr, '\n', c->unread.len);
		size_t n = end ? (size_t)(end - c->unread.ptr) + 1 : c->unread.len;

		if (!lines_feed(&c->lines, SLICE_OF(c->unread.ptr, n), decode_line, &c->reply))
			return false;
		c->unread = SLICE_OF(c->unread.ptr + n, c->unread.len - n);
	}
	return o->call || o->failure.code != ERR_NONE || c->unread.len > 0 ||
	       lines_end(&c->lines, decode_line, &c->reply);
}

static void read_more(struct client *c, struct operation *o, int64_t until_us)
{
	int64_t wait_us = until_us - clock_mono_us(c->clock);
	struct kubo_step step = { .last = true,
				  .wait_us = wait_us > 0 ? wait_us : 0,
				  .reply = &c->bytes };

	c->bytes.len = 0;
	if (!node_call_step(o->call, &step, &o->failure) || step.done)
		end_call(o);
	c->unread = buf_slice(&c->bytes);
}

static enum kubo_outcome fail(struct kubo_done *done, enum kubo_outcome outcome, const char *text)
{
	snprintf(done->text, sizeof(done->text), "%s", text);
	return outcome;
}

static enum kubo_outcome outcome_of(const struct client *c, struct operation *o, bool well_formed)
{
	const char *text = exchange_error_text(&o->failure);

	if (o->failure.code == ERR_CANCELED)
		return fail(&o->done, KUBO_CANCELED, text);
	if (o->failure.code == ERR_DENIED)
		return fail(&o->done, KUBO_DENIED, text);
	if (*o->done.text)
		return kubo_classify(200, o->done.text);
	if (o->failure.code != ERR_NONE)
		return fail(&o->done,
			    o->failure.code == ERR_INVALID ? kubo_classify(500, text)
							   : KUBO_UNREACHABLE,
			    text);
	if (!well_formed)
		return fail(&o->done, KUBO_UNKNOWN, "the reply is malformed");
	if (o->done.kind != KUBO_PIN_LIST && !c->reply.complete)
		return fail(&o->done, KUBO_UNKNOWN, "the reply ended without a result");
	return KUBO_OK;
}

static bool next(struct kubo *kubo, int64_t until_us, struct kubo_done *out)
{
	struct client *c = downcast(kubo);
	struct operation *o = STAILQ_FIRST(&c->operations);
	bool well_formed, ended;

	if (!o)
		return false;
	if (!c->reply.complete) /* otherwise a result that waits for its end points there */
		arena_reset(c->reply.mem);
	c->reply.done = &o->done;
	c->reply.pins.len = 0;
	do {
		if (o->call && c->unread.len == 0)
			read_more(c, o, until_us);
		well_formed = decode(c, o);
		ended = !well_formed || *o->done.text || (!o->call && c->unread.len == 0);
	} while (!ended && c->reply.pins.len == 0 && clock_mono_us(c->clock) < until_us);
	if (!ended && c->reply.pins.len == 0)
		return false;
	if (ended)
		o->done.outcome = outcome_of(c, o, well_formed);
	*out = o->done;
	out->more = !ended;
	if (out->kind == KUBO_PIN_LIST) {
		out->list.pins = (const void *)c->reply.pins.ptr;
		out->list.n = (unsigned)(c->reply.pins.len / sizeof(struct kubo_pin));
	}
	if (ended)
		remove_first(c);
	return true;
}

static void cancel(struct kubo *kubo, uint64_t id)
{
	struct operation *o;

	STAILQ_FOREACH(o, &downcast(kubo)->operations, link)
	{
		if (o->done.id != id || !o->call)
			continue;
		end_call(o);
		err_set(&o->failure, ERR_CANCELED, "cancelled");
	}
}

static void free_client(struct kubo *kubo)
{
	struct client *c = downcast(kubo);

	while (!STAILQ_EMPTY(&c->operations))
		remove_first(c);
	node_link_free(c->node);
	buf_free(&c->bytes);
	lines_free(&c->lines);
	buf_free(&c->reply.pins);
	arena_free(c->reply.mem);
	xfree(c);
}

static bool add_node(struct kubo *kubo UNUSED, const struct kubo_node *node UNUSED, struct err *err)
{
	return err_set(err, ERR_INVALID, "this Kubo client reaches only one node");
}

static void wake(struct kubo *kubo UNUSED)
{
}

static bool progress(struct kubo *kubo UNUSED, uint64_t id UNUSED, struct kubo_progress *out UNUSED)
{
	return false;
}

struct kubo *nodes_client(struct nodes *nodes, uint32_t peer_no, struct clock *clock)
{
	static const struct kubo_ops ops = { "node", free_client, add_node, start,
					     cancel, next,        wake,     progress };
	struct node_link *node = nodes_link(nodes, peer_no, NODE_READ);
	struct client *c;

	if (!node)
		return NULL;
	c = xmalloc(sizeof(*c));
	*c = (struct client){ .base = { .ops = &ops, .n_nodes = 1 },
			      .node = node,
			      .clock = clock,
			      .reply.mem = arena_new() };
	STAILQ_INIT(&c->operations);
	return &c->base;
}

#include "nodes/batch.h"

#include <assert.h>

#define REPLY_MAX   ((size_t)256 << 10)
#define WAIT_MIN_US (5 * US_PER_MS)
#define WAIT_MAX_US (250 * US_PER_MS)

/* A lane keeps its link, and so its connection, for the next call on the same node. */
struct lane {
	struct batch_call *call; /* NULL: it is free */
	struct node_link *link;
	uint32_t peer;
	struct node_call *open;
	struct slice unsent;
	struct buf reply;
};

struct batch {
	const struct batch_options *options;
	struct batch_call *next, *end;
	int64_t timeout_us;
	struct arena *mem;
	struct lane lanes[BATCH_LANES];
};

static void finish(struct batch *b, struct lane *lane)
{
	node_call_free(TAKE(lane->open));
	TAKE(lane->call)->reply = arena_copy(b->mem, buf_slice(&lane->reply));
	lane->reply.len = 0;
}

static void start(struct batch *b, struct lane *lane, struct batch_call *call)
{
	const char *type = call->content_type ? call->content_type : "application/octet-stream";
	const struct kubo_request request = {
		.command = call->command,
		.content_type = call->body.len > 0 ? type : NULL,
		.idle_us = b->timeout_us,
	};

	assert(!lane->call);
	if (!call->command)
		return;
	if (!lane->link || lane->peer != call->peer) {
		node_link_free(lane->link);
		lane->link = nodes_link(b->options->nodes, call->peer, NODE_READ);
		lane->peer = call->peer;
	}
	if (!lane->link || !node_call_open(lane->link, &request, &lane->open, &call->err))
		return;
	lane->call = call;
	lane->unsent = call->body;
}

/* False if the server is stopping. */
static bool advance(struct batch *b, struct lane *lane, int64_t wait_us)
{
	struct kubo_step step = {
		.body = lane->unsent, .last = true, .wait_us = wait_us, .reply = &lane->reply
	};
	struct batch_call *call = lane->call;

	if (!node_call_step(lane->open, &step, &call->err)) {
		finish(b, lane);
		return call->err.code != ERR_CANCELED;
	}
	lane->unsent = step.body;
	if (step.done)
		call->err = (struct err){ 0 };
	else if (lane->reply.len > REPLY_MAX)
		err_set(&call->err, ERR_UNAVAILABLE, "the reply is too long");
	else
		return true;
	finish(b, lane);
	return true;
}

/* Gives each lane one step.  False if the server is stopping. */
static bool run_round(struct batch *b, int64_t wait_us, bool *busy)
{
	const atomic_bool *stopping = b->options->stopping;

	*busy = false;
	for (struct lane *lane = b->lanes; lane < b->lanes + BATCH_LANES; lane++) {
		if (stopping && atomic_load(stopping))
			return false;
		while (!lane->call && b->next < b->end)
			start(b, lane, b->next++);
		*busy |= lane->call != NULL;
		if (lane->call && !advance(b, lane, wait_us))
			return false;
	}
	return true;
}

bool batch_run(const struct batch_options *options, struct batch_call *calls, size_t n,
	       int64_t timeout_us, struct arena *mem, struct err *err)
{
	struct batch b = { .options = options,
			   .next = calls,
			   .end = calls + n,
			   .timeout_us = timeout_us,
			   .mem = mem };
	const int64_t started_us = clock_mono_us(options->clock);
	bool running = true, busy = true;

	for (size_t i = 0; i < n; i++)
		err_set(&calls[i].err, ERR_UNAVAILABLE, "the node did not answer");
	while (running && busy) {
		const int64_t elapsed_us = clock_mono_us(options->clock) - started_us;
		/* Each step on a remote node is a round trip, so slow calls get longer steps. */
		const int64_t wait_us = WAIT_MIN_US + elapsed_us / (2L * BATCH_LANES);

		if (elapsed_us >= timeout_us)
			break;
		running = run_round(&b, wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US, &busy);
	}
	for (struct lane *lane = b.lanes; lane < b.lanes + BATCH_LANES; lane++) {
		if (lane->call)
			finish(&b, lane);
		node_link_free(lane->link);
		buf_free(&lane->reply);
	}
	return running || err_set(err, ERR_CANCELED, "the server is stopping");
}

#include "role/relay/gateway_fetch.h"

#include "base/wakeup.h"
#include "dag/block_hash.h"
#include "dag/frontier.h"

#define BLOCK_MAX      ((size_t)4 << 20) /* the limit of a Bitswap message */
#define ATTEMPTS       3                 /* of one request, without a new block */
#define PAUSE_US       (500 * US_PER_MS)
#define MISSES_MAX     10 /* blocks in a row that the gateway does not deliver */
#define CAR_MISSES_MAX 3  /* useless or wasteful CARs; then single blocks are asked for */
#define WASTE_BYTES    (UINT64_C(16) << 20)
#define PACE_US        (10 * US_PER_S)
#define PACE_BYTES     (UINT64_C(1) << 20) /* a gateway that brings less in that time is slow */

enum format { FORMAT_CAR, FORMAT_RAW };

struct fetch {
	const struct gateway *gateway;
	struct intake *in;
	struct gateway_turn *turn;
	int64_t pace_due_us;
	uint64_t paced_bytes;
	struct frontier *frontier;
	uint64_t n_received; /* wanted blocks */
	unsigned car_misses;
	bool is_over, is_unusable;
	struct err why;     /* of the last request that has failed */
	struct cid missing; /* the first block that the gateway has not delivered */
	struct err missing_why;

	/* Of the current reply. */
	struct car_blocks reply;
	uint64_t wasted;
	bool is_rejected;
};

/* A CAR may repeat all that is known of the DAG.  Beyond that, asking for the missing blocks is cheaper. */
static bool skip_block(struct fetch *f, const struct car_block *block, struct err *err)
{
	f->wasted += block->cid.len + block->data.len;
	if (f->wasted <= WASTE_BYTES + 2 * f->in->dag_bytes)
		return true;
	f->car_misses++;
	return err_set(err, ERR_INVALID, "the gateway sends too many unrelated or repeated blocks");
}

static bool take_block(struct fetch *f, const struct car_block *block, struct err *err)
{
	if (!frontier_wants(f->frontier, &block->cid))
		return skip_block(f, block, err);
	if (block_can_check(&block->cid) && !block_matches(&block->cid, block->data))
		return err_set(err, ERR_CORRUPT,
			       "the gateway has sent bytes that do not match their CID");
	f->n_received++;
	f->is_over = !intake_put(f->in, block, err) ||
		     !frontier_accept(f->frontier, &block->cid, block->data, err);
	return !f->is_over;
}

static bool keeps_pace(struct fetch *f, struct err *err)
{
	const int64_t now_us = clock_mono_us(f->in->delivery->options->docs.clock);

	if (!f->turn->may_give_way || now_us < f->pace_due_us)
		return true;
	f->turn->gave_way = f->pace_due_us != 0 && f->in->dag_bytes - f->paced_bytes < PACE_BYTES;
	f->pace_due_us = now_us + PACE_US;
	f->paced_bytes = f->in->dag_bytes;
	return !f->turn->gave_way ||
	       err_set(err, ERR_TIMEOUT, "slow, so other gateways are asked first");
}

static bool goes_on(void *fetch, struct err *err)
{
	struct fetch *f = fetch;

	if (!f->is_over)
		f->is_over = !intake_goes_on(f->in, err) || !keeps_pace(f, err);
	return !f->is_over;
}

static bool take_raw(void *fetch, struct slice bytes, struct err *err)
{
	struct fetch *f = fetch;
	struct buf *input = car_blocks_input(&f->reply);

	if (!goes_on(f, err))
		return false;
	f->is_rejected = input->len - f->reply.at > BLOCK_MAX;
	buf_add_slice(input, bytes);
	return !f->is_rejected || err_set(err, ERR_TOO_MUCH, "a block is larger than 4 MiB");
}

static bool take_car(void *fetch, struct slice bytes, struct err *err)
{
	struct fetch *f = fetch;
	struct car_block block;
	bool taken = true;

	if (!take_raw(f, bytes, err))
		return false;
	while (taken && !f->is_rejected) {
		f->is_rejected = !car_blocks_take(&f->reply, &block, &taken, err);
		if (f->is_rejected)
			return err_set(err, ERR_INVALID, "the reply is not a CAR file");
		f->is_rejected = taken && !take_block(f, &block, err);
	}
	return !f->is_rejected;
}

static enum gateway_outcome ask_once(struct fetch *f, const struct cid *cid, enum format format)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct gateway_request request = { .accept = "application/vnd.ipld.raw",
					   .take = take_raw,
					   .goes_on = goes_on,
					   .ctx = f,
					   .pause_us = &f->turn->pause_us };
	const char *query = "format=raw";
	enum gateway_outcome outcome;

	/* Some gateways refuse dups=n, which is the default of the others. */
	if (format == FORMAT_CAR) {
		query = f->in->mode == PIN_DIRECT ? "format=car&dag-scope=block"
						  : "format=car&dag-scope=all";
		request.accept = "application/vnd.ipld.car; version=1; order=dfs";
		request.take = take_car;
	}
	request.path = arena_printf(mem, "/ipfs/%s?%s", cid_string(cid).text, query);
	f->wasted = 0;
	f->is_rejected = false;
	outcome = gateways_get(f->in->delivery->options->gateways, f->gateway, &request, &f->why);
	if (outcome == GATEWAY_ANSWERED && format == FORMAT_RAW)
		f->is_rejected = !take_block(
			f, &(struct car_block){ .cid = *cid, .data = buf_slice(&f->reply.in) },
			&f->why);
	car_blocks_free(&f->reply);
	return f->is_rejected ? GATEWAY_LACKS : outcome;
}

/* True if a wanted block has come. */
static bool ask(struct fetch *f, const struct cid *cid, enum format format)
{
	const uint64_t n_before = f->n_received;

	for (int64_t made = 1; !f->is_over; made++) {
		const enum gateway_outcome outcome = ask_once(f, cid, format);

		if (f->turn->pause_us > 0 && f->turn->pause_us <= DELIVERY_SLEEP_MAX_US)
			f->in->pause_us = f->turn->pause_us;
		f->is_unusable =
			!f->is_over && outcome == GATEWAY_UNUSABLE && f->turn->pause_us == 0;
		f->is_over |=
			outcome == GATEWAY_UNUSABLE || (f->turn->pause_us > 0 && made == ATTEMPTS);
		if (f->n_received > n_before || outcome != GATEWAY_TRANSIENT)
			break;
		if (f->is_over || made == ATTEMPTS)
			break;
		(void)sleep_unless_stopping(made * PAUSE_US, f->in->delivery->options->stopping);
	}
	return f->n_received > n_before;
}

static bool fetch_block(struct fetch *f, const struct cid *cid)
{
	if (f->car_misses < CAR_MISSES_MAX && ask(f, cid, FORMAT_CAR))
		return true;
	if (!ask(f, cid, FORMAT_RAW))
		return false;
	f->car_misses++;
	return true;
}

/* Pinfold's own gateway serves a block below a root only after it has served the block's parent singly. */
static bool fetch_through_ancestors(struct fetch *f, const struct cid *cid)
{
	bool has_asked = false;
	struct cid above;

	while (frontier_take_ancestor(f->frontier, cid, &above)) {
		(void)ask(f, &above, FORMAT_RAW);
		has_asked = true;
	}
	return has_asked && fetch_block(f, cid);
}

/* Accepts the block if the node has it.  After a failure the fetch is over. */
static bool find_block(struct fetch *f, const struct cid *cid)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct err why;
	bool has = false;

	f->is_over = !intake_find(f->in, cid, &bytes, &has, &why) ||
		     (has && !frontier_accept(f->frontier, cid, buf_slice(&bytes), &why));
	if (f->is_over)
		f->why = why;
	return has;
}

/* After too many misses it only goes through what the node has, so that the whole frontier is known. */
static void fetch_missing(struct fetch *f, unsigned misses)
{
	struct cid cid;

	while (!f->is_over && frontier_next(f->frontier, &cid)) {
		if (find_block(f, &cid))
			continue;
		if (misses < MISSES_MAX &&
		    (fetch_block(f, &cid) || fetch_through_ancestors(f, &cid))) {
			misses = 0;
			continue;
		}
		if (f->missing.len == 0 || !frontier_wants(f->frontier, &f->missing)) {
			f->missing = cid;
			f->missing_why = f->why;
		}
		misses++;
		frontier_skip(f->frontier, &cid);
	}
}

/* Some gateways serve only the roots of their pins. */
static bool ask_root_again(struct fetch *f, const struct cid *root)
{
	if (frontier_size(f->frontier) == 0 || frontier_wants(f->frontier, root))
		return false;
	return f->car_misses < CAR_MISSES_MAX && ask(f, root, FORMAT_CAR);
}

bool gateway_fetch(const struct gateway *gateway, struct intake *in, struct gateway_turn *turn,
		   struct err *err)
{
	CLEANUP(frontier_free) struct frontier *frontier = NULL;
	const struct cid *root = &in->delivery->cid;
	struct fetch f = { .gateway = gateway, .in = in, .turn = turn };
	struct rand rand;

	rand_init_system(&rand);
	f.frontier = frontier = frontier_new(root, in->mode == PIN_DIRECT, rand_u64(&rand));
	do
		fetch_missing(&f, 0);
	while (ask_root_again(&f, root));
	/* Blocks of earlier attempts count towards the quota, however the gateway has ended this one. */
	if (f.is_over && f.n_received > 0 && in->failure.code == ERR_NONE)
		fetch_missing(&(struct fetch){ .in = in, .frontier = frontier }, MISSES_MAX);
	if (!f.is_over && frontier_size(frontier) == 0)
		return true;
	*err = f.is_over ? f.why : f.missing_why;
	turn->is_unusable = f.is_unusable || err->code == ERR_DENIED;
	if (f.is_over || cid_eq(&f.missing, root))
		return false;
	return err_wrap(err, "block %s", cid_string(&f.missing).text);
}

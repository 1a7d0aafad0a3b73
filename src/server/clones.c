#include "server/clones.h"

#include <inttypes.h>

#include "nodes/client.h"
#include "role/worker/pin_sample.h"
#include "server/added_nodes.h"

#define ASK_US (10 * US_PER_S) /* for the whole sample */

static bool has_pin(struct kubo *kubo, const struct cid *cid, int64_t until_us, bool *has,
		    struct err *err)
{
	char text[CID_TEXT_MAX];
	struct kubo_op op = { .kind = KUBO_PIN_LS, .cid = text };
	const enum kubo_type types[] = { KUBO_RECURSIVE, KUBO_DIRECT };
	struct kubo_done done;
	uint64_t id;

	cid_text(cid, 0, text);
	*has = false;
	for (size_t i = 0; i < ARRAY_LEN(types) && !*has; i++) {
		op.type = types[i];
		if (!kubo_start(kubo, &op, &id, err))
			return false;
		if (!kubo_next(kubo, until_us, &done))
			return err_set(err, ERR_INVALID, "pin/ls got no answer");
		if (done.outcome != KUBO_OK && done.outcome != KUBO_NOT_PINNED)
			return err_set(err, ERR_INVALID, "%s", done.text);
		*has = done.outcome == KUBO_OK;
	}
	return true;
}

static bool ask(struct kubo *kubo, struct clock *clock, const struct pin_sample *sample,
		uint32_t *pinned, struct err *err)
{
	const int64_t until_us = clock_mono_us(clock) + ASK_US;
	bool has;

	for (unsigned i = 0; i < sample->n; i++) {
		if (!has_pin(kubo, &sample->cids[i], until_us, &has, err))
			return false;
		*pinned |= (uint32_t)has << i;
	}
	return true;
}

struct holdings {
	struct store *store;
	uint32_t peer_no;
	struct arena *mem;
};

static bool read_holdings(void *ctx, const struct peer_pin *after, struct peer_pin **rows,
			  size_t *n, struct err *err)
{
	const struct holdings *h = ctx;

	return store_peer_pins(h->store, h->peer_no, after ? after->pb : 0, PEER_PIN_BUCKETS - 1,
			       after ? after->cid : SLICE_LIT(""), PIN_SAMPLE_ROWS, h->mem, rows, n,
			       err);
}

static bool judge(const struct documents *docs, struct nodes *nodes, const struct kubo_node *node,
		  uint32_t peer_no, struct arena *mem, struct err *err)
{
	CLEANUP(kubo_free) struct kubo *newcomer = NULL;
	CLEANUP(kubo_free) struct kubo *incumbent = nodes_client(nodes, peer_no, docs->clock);
	struct pin_sample sample;
	struct holdings holdings = { .store = docs->store, .peer_no = peer_no, .mem = mem };
	struct err silent;

	if (!pin_sample_draw(read_holdings, &holdings, &sample, err) ||
	    !node_client_new(docs->clock, node, &newcomer, err))
		return false;
	if (!ask(newcomer, docs->clock, &sample, &sample.newcomer, err))
		return err_wrap(err, "url: cannot compare its pins with those of node %" PRIu32,
				peer_no);
	if ((sample.stored & ~sample.newcomer) == 0)
		return true;
	sample.incumbent_answers =
		incumbent && ask(incumbent, docs->clock, &sample, &sample.incumbent, &silent);
	if (pin_sample_judge(&sample) != NEWCOMER_CLONE)
		return true;
	return err_set(
		err, ERR_INVALID,
		"This node has the ID of node %" PRIu32 " but not its pins, so it is another "
		"repository. Give it its own identity with a new `ipfs init`. If it replaces "
		"that node, first run `pinfold node rm %" PRIu32 " --lost`.",
		peer_no, peer_no);
}

bool clone_refuse(const struct documents *docs, struct nodes *nodes, const struct kubo_node *node,
		  struct slice peer_id, struct arena *mem, struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (!store_peers(docs->store, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!slice_eq(rows[i].peer_id, peer_id) || rows[i].wish == PEER_FORGOTTEN)
			continue;
		if (!slice_eq_str(rows[i].url, node->url))
			return judge(docs, nodes, node, rows[i].peer_no, mem, err);
	}
	return true;
}

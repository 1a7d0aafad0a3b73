/* contest.c -- decides between two URLs that answer with one peer ID, by their pins (pin_sample.h). */
#include <assert.h>
#include <stdio.h>

#include "base/log.h"
#include "role/worker/node.h"

#define REPEAT_MAX_US US_PER_MIN

/* The store does not say in which mode a copy is pinned. */
static bool ask(struct node *newcomer, struct node *asked, struct err *err)
{
	struct contest *c = &newcomer->contest;

	for (unsigned i = 0; i < c->sample.n; i++) {
		const struct call purpose = { .node = asked, .newcomer = newcomer, .sampled = i };
		const struct cid_string cid = cid_string(&c->sample.cids[i]);

		for (enum kubo_type type = KUBO_DIRECT; type <= KUBO_RECURSIVE; type++) {
			const struct kubo_op op = { .kind = KUBO_PIN_LS,
						    .cid = cid.text,
						    .type = type };

			if (!node_call_for(purpose, op, &(uint64_t){ 0 }, err)) {
				c->broken = true;
				return false;
			}
			c->pending++;
		}
	}
	return true;
}

static void conclude(struct node *node)
{
	struct contest *c = &node->contest;
	const enum newcomer result = pin_sample_judge(&c->sample);

	c->won = result == NEWCOMER_BETTER;
	if (c->won) {
		node->heartbeat_at = 0;
		return;
	}
	if (node->state != NODE_DUPLICATE)
		return;
	if (result == NEWCOMER_SAME && !node->logged_as_same)
		log_warn("ignoring %s: it is the same Kubo node as another configured URL (%s)",
			 node->options.kubo.url, node->peer_id);
	node->logged_as_same = result == NEWCOMER_SAME;
	if (result == NEWCOMER_CLONE && !*node->down_reason)
		log_warn("ignoring %s: " WORKER_CLONE_REASON " (%s)", node->options.kubo.url,
			 node->peer_id);
	(void)snprintf(node->down_reason, sizeof(node->down_reason), "%s",
		       result == NEWCOMER_CLONE ? WORKER_CLONE_REASON : "");
}

static bool read_holdings(void *ctx, const struct peer_pin *after, struct peer_pin **rows,
			  size_t *n, struct err *err)
{
	const struct node *incumbent = ctx;
	const struct worker *w = incumbent->worker;

	return cluster_holdings(w->options.cluster, incumbent->peer_no, after ? after->pb : 0,
				PEER_PIN_BUCKETS - 1, after ? after->cid : SLICE_LIT(""),
				PIN_SAMPLE_ROWS, w->mem, rows, n, err);
}

static bool begin(struct node *node, struct node *incumbent, struct err *err)
{
	const struct worker *w = node->worker;
	const int64_t repeat_us =
		w->policy.compare_us < REPEAT_MAX_US ? w->policy.compare_us : REPEAT_MAX_US;
	struct contest *c = &node->contest;
	struct pin_sample sample;

	if (!pin_sample_draw(read_holdings, incumbent, &sample, err))
		return false;
	*c = (struct contest){ .incumbent = incumbent,
			       .sample = sample,
			       .repeat_at = node_mono_us(node) + repeat_us };
	c->sample.incumbent_answers = incumbent->state == NODE_UP;
	if (c->sample.n == 0)
		conclude(node);
	return ask(node, node, err);
}

bool contest_step(struct node *node, struct node *incumbent, bool *won, struct err *err)
{
	struct contest *c = &node->contest;
	const bool is_current = c->incumbent == incumbent &&
				c->sample.incumbent_answers == (incumbent->state == NODE_UP) &&
				node_mono_us(node) < c->repeat_at;

	assert(incumbent != node && incumbent->peer_no > 0);
	*won = false;
	if (c->pending > 0)
		return true;
	if (!c->won && (!is_current || c->broken) && !begin(node, incumbent, err))
		return false;
	*won = c->won;
	if (c->won)
		*c = (struct contest){ 0 };
	return true;
}

bool contest_take(struct node *newcomer, const struct node *asked, unsigned index,
		  const struct kubo_done *done, struct err *err)
{
	struct contest *c = &newcomer->contest;
	uint32_t *has = asked == newcomer ? &c->sample.newcomer : &c->sample.incumbent;

	assert(c->pending > 0 && index < c->sample.n);
	if (done->outcome == KUBO_OK)
		*has |= UINT32_C(1) << index;
	else if (done->outcome != KUBO_NOT_PINNED)
		c->broken = true;
	if (--c->pending > 0 || c->broken)
		return true;
	if (asked == newcomer && c->sample.incumbent_answers)
		return ask(newcomer, c->incumbent, err);
	conclude(newcomer);
	return true;
}

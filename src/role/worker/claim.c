#include "role/worker/claim.h"

#include <assert.h>

#include "base/log.h"
#include "role/worker/node.h"
#include "role/worker/pin_name.h"

#define CALL_US (10 * US_PER_S)

#define CONTESTED                                                                         \
	"another server with this store's id drives the node, so nothing is unpinned or " \
	"collected there"

static struct job_run job_of(const struct node *node)
{
	return (struct job_run){ .job = JOB_CLAIM,
				 .peer = node->peer_no,
				 .at_once = node->claim.is_contested };
}

/* ---- calls ---- */

static struct kubo_op op_on(const struct node *node, enum kubo_kind kind,
			    const struct claim_token *token)
{
	const struct worker *w = node->worker;
	const struct cid cid = claim_token_cid(w->store_id, token);

	return (struct kubo_op){ .kind = kind,
				 .cid = arena_printf(w->mem, "%s", cid_string(&cid).text),
				 .type = KUBO_DIRECT,
				 .name = arena_printf(w->mem, "%s" PIN_NAME_CLAIM, w->pin_name),
				 .local_only = true,
				 .timeout_us = CALL_US };
}

static void end_round(struct node *node, bool has_failed)
{
	struct claim *c = &node->claim;

	c->phase = CLAIM_IDLE;
	c->has_ended = c->has_run = true;
	c->is_wanted = false;
	c->has_failed = has_failed;
	if (has_failed)
		sooner(&c->round_at, node_soon_us(node));
}

static bool call(struct node *node, enum claim_phase phase, struct kubo_op op, struct err *err)
{
	node->claim.phase = phase;
	if (node_call(node, op, &node->claim.op, err))
		return true;
	node->claim.must_list = true;
	end_round(node, true);
	return false;
}

static bool list(struct node *node, struct err *err)
{
	node->claim.must_list = true;
	node->claim.listing.n = 0;
	return call(node, CLAIM_LISTING,
		    (struct kubo_op){ .kind = KUBO_PIN_LIST, .type = KUBO_DIRECT }, err);
}

static bool begin_round(struct node *node, struct err *err)
{
	struct claim *c = &node->claim;

	c->round_at = node_mono_us(node) + node->worker->policy.claim_us;
	if (c->must_list || c->seen.n == 0)
		return list(node, err);
	return call(node, CLAIM_ASKING, op_on(node, KUBO_PIN_LS, &c->seen.at[0]), err);
}

static void fail_round(struct node *node, const struct kubo_done *done)
{
	if (!node_trouble(done->outcome))
		jobs_fail(node->worker->jobs, job_of(node), done->text);
	end_round(node, true);
}

/* ---- the verdict ---- */

/* Kubo takes no pin during a collection. */
static bool is_write_due(const struct node *node)
{
	const struct claim *c = &node->claim;

	if (node_cannot_write(node) || node->gc.phase == GC_RUNNING)
		return false;
	return c->is_releasing || !c->has_written || node_mono_us(node) >= c->write_at;
}

static struct claim_sight sight_of(const struct node *node, bool is_listed)
{
	const struct claim *c = &node->claim;
	struct claim_sight sight = {
		.tokens = c->seen,
		.is_listed = is_listed,
		.is_holder = c->verdict == CLAIM_HELD,
		.still_us = node_mono_us(node) - c->still_since,
		.first_counter = c->first_counter,
		.wants_token = is_write_due(node),
		.random = rand_u64(node->worker->options.rand) >> 1,
		.interval_us = c->is_releasing ? 0 : node->worker->policy.claim_us,
	};

	assert(c->is_watched && (is_listed || c->seen.n > 0));
	return sight;
}

static void take_verdict(struct node *node, const struct claim_answer *answer)
{
	struct claim *c = &node->claim;
	const bool is_contested =
		answer->is_contested && c->seen.n > 0 && c->seen.at[0].counter > c->first_counter;

	if (answer->verdict == CLAIM_WATCHING && c->verdict != CLAIM_WATCHING)
		log_info("the last server of node %u did not stop cleanly, so unpins and "
			 "collections wait %lld s for a sign that it still runs",
			 node->peer_no, (long long)(answer->wait_us / US_PER_S) + 1);
	if (is_contested && !c->is_contested)
		log_warn("node %u: " CONTESTED, node->peer_no);
	c->verdict = answer->verdict;
	c->is_contested = is_contested;
	c->has_written &= c->verdict == CLAIM_HELD;
	if (c->verdict == CLAIM_RESTORING &&
	    c->seen.n > 0) /* only what follows the resume counts */
		c->first_counter = c->seen.at[0].counter;
	if (is_contested)
		jobs_fail(node->worker->jobs, job_of(node), CONTESTED);
	else
		jobs_clear(node->worker->jobs, job_of(node));
	if (c->verdict == CLAIM_WATCHING && answer->wait_us < node->worker->policy.claim_us)
		sooner(&c->round_at, node_mono_us(node) + answer->wait_us);
}

static void check_inventory(struct node *node)
{
	log_warn("node %u has lost its last claim, so it may have been rolled back; checking its "
		 "pins",
		 node->peer_no);
	inventory_repeat(node);
}

static bool judge(struct node *node, bool is_listed, struct err *err)
{
	struct claim *c = &node->claim;
	const struct claim_sight sight = sight_of(node, is_listed);
	struct claim_answer answer;

	if (!cluster_judge_claim(node->worker->options.cluster, node->peer_no, &sight, &answer,
				 err)) {
		end_round(node, true);
		return false;
	}
	if (answer.verdict == CLAIM_UNKNOWN && !is_listed)
		return list(node, err);
	take_verdict(node, &answer);
	if (answer.went_back && !c->is_behind)
		check_inventory(node);
	c->is_behind = answer.went_back;
	if (answer.verdict != CLAIM_HELD || answer.next.counter == 0) {
		end_round(node, false);
		return true;
	}
	c->next = answer.next;
	c->write_at = c->round_at;
	c->must_list = true; /* until the outcome is known */
	return call(node, CLAIM_PINNING, op_on(node, KUBO_PIN_ADD, &c->next), err);
}

/* ---- outcomes ---- */

static void watch(struct node *node, const struct claim_tokens *tokens)
{
	struct claim *c = &node->claim;
	const struct claim_token none = { 0 };
	const struct claim_token *newest = tokens->n > 0 ? &tokens->at[0] : &none;

	if (!c->is_watched || !claim_token_eq(newest, c->seen.n > 0 ? &c->seen.at[0] : &none))
		c->still_since = node_mono_us(node);
	if (!c->is_watched)
		c->first_counter = newest->counter;
	c->is_watched = true;
	c->seen = *tokens;
}

static bool after_asking(struct node *node, const struct kubo_done *done, struct err *err)
{
	if (done->outcome == KUBO_NOT_PINNED)
		return list(node, err);
	if (done->outcome == KUBO_OK)
		return judge(node, false, err);
	fail_round(node, done);
	return true;
}

static void take_pin(struct node *node, const struct kubo_pin *pin)
{
	const struct worker *w = node->worker;
	struct claim_token token;
	struct cid cid;

	if (pin_name_is(w->pin_name, PIN_NAME_CLAIM, pin->name) &&
	    cid_parse(slice_str(pin->cid), &cid, NULL, &(struct err){ 0 }) &&
	    claim_token_parse(w->store_id, &cid, &token))
		claim_tokens_add(&node->claim.listing, token);
}

static bool after_listing(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct claim *c = &node->claim;

	if (done->outcome != KUBO_OK) {
		fail_round(node, done);
		return true;
	}
	for (unsigned i = 0; i < done->list.n; i++)
		take_pin(node, &done->list.pins[i]);
	if (done->more)
		return true;
	watch(node, &c->listing);
	c->must_list = false;
	return judge(node, true, err);
}

/* The previous token goes last, so that the node always has one. */
static bool unpin_older(struct node *node, struct err *err)
{
	struct claim *c = &node->claim;

	if (c->seen.n > 1)
		return call(node, CLAIM_UNPINNING,
			    op_on(node, KUBO_PIN_RM, &c->seen.at[c->seen.n - 1]), err);
	end_round(node, false);
	return true;
}

/* A node that refuses the token, as a full one does, refuses that of a rival too.  Reading then suffices. */
static bool after_pinning(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct claim *c = &node->claim;
	const bool is_answered = done->http_status != 0 && !node_trouble(done->outcome);

	c->has_written |= is_answered;
	if (done->outcome != KUBO_OK) {
		space_see(node, done->outcome);
		if (done->outcome == KUBO_TIMED_OUT)
			log_warn("node %u has not taken its next claim in time", node->peer_no);
		end_round(node, !c->has_written);
		return true;
	}
	c->must_list = c->is_behind = false;
	c->still_since = node_mono_us(node);
	claim_tokens_add(&c->seen, c->next);
	return unpin_older(node, err);
}

/* Of two writers that have read the same token, only one can unpin it.  The other then finds its rival's. */
static bool after_unpinning(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct claim *c = &node->claim;

	if (done->outcome == KUBO_NOT_PINNED && !c->is_releasing)
		return list(node, err);
	if (done->outcome != KUBO_OK) {
		c->must_list = true;
		end_round(node, false);
		return true;
	}
	c->seen.n--;
	return unpin_older(node, err);
}

bool claim_done(struct node *node, const struct kubo_done *done, struct err *err)
{
	static bool (*const after[])(struct node *, const struct kubo_done *, struct err *) = {
		[CLAIM_ASKING] = after_asking,
		[CLAIM_LISTING] = after_listing,
		[CLAIM_PINNING] = after_pinning,
		[CLAIM_UNPINNING] = after_unpinning,
	};

	assert(node->claim.phase != CLAIM_IDLE);
	if (!done->more)
		node->claim.op = 0;
	return after[node->claim.phase](node, done, err);
}

/* ---- the rest of the worker ---- */

static bool is_granted(const struct node *node)
{
	const struct claim *c = &node->claim;

	return !c->has_failed && c->verdict == CLAIM_HELD &&
	       (c->has_written || node_cannot_write(node));
}

static bool is_refused(const struct claim *c)
{
	return !c->has_failed && (c->verdict == CLAIM_RESTORING || c->is_contested);
}

enum claim_result claim_check(struct node *node)
{
	struct claim *c = &node->claim;

	if (node->state != NODE_UP)
		return CLAIM_DEFERRED;
	if (!c->has_ended) {
		c->is_wanted = true;
		return CLAIM_PENDING;
	}
	if (is_granted(node))
		return CLAIM_GRANTED;
	return is_refused(c) ? CLAIM_REFUSED : CLAIM_DEFERRED;
}

bool claim_is_awaited(const struct node *node)
{
	return !is_granted(node) && !is_refused(&node->claim);
}

const char *claim_refusal(const struct node *node)
{
	return node->claim.is_contested
		       ? CONTESTED
		       : "the store is in restore mode; run `pinfold resume` first";
}

bool claim_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct claim *c = &node->claim;

	if (c->has_ended && is_granted(node))
		unpin_resume_deferred(node, due_us);
	c->has_ended = false;
	if (c->phase != CLAIM_IDLE || node->state != NODE_UP || !node->knows_epoch)
		return true;
	return (!c->is_wanted && !node_is_due(node, c->round_at, due_us)) || begin_round(node, err);
}

void claim_restart_watch(struct node *node)
{
	struct claim *c = &node->claim;

	c->still_since = node_mono_us(node);
	c->must_list = true;
	c->round_at = 0;
}

bool claim_release(struct node *node)
{
	struct claim *c = &node->claim;

	if (c->phase != CLAIM_IDLE)
		return true;
	if (c->is_releasing || c->verdict != CLAIM_HELD || node->state != NODE_UP)
		return false;
	c->is_releasing = true;
	return begin_round(node, &(struct err){ 0 });
}

void claim_abandon(struct node *node)
{
	const struct claim *c = &node->claim;

	for (size_t i = 0; c->verdict == CLAIM_HELD && i < c->seen.n; i++)
		if (!node_call_for((struct call){ .node = node, .orphan = true },
				   op_on(node, KUBO_PIN_RM, &c->seen.at[i]), &(uint64_t){ 0 },
				   &(struct err){ 0 }))
			return;
}

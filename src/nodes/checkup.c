#include "nodes/checkup.h"

#include <assert.h>

#include "nodes/gaps.h"
#include "nodes/sharers.h"
#include "nodes/verdicts.h"

#define PROBES_US (10 * US_PER_S)
#define ID_US     (2 * US_PER_S)

static_assert(PROBE_ID_CALLS % BATCH_LANES == 0, "whole batches");

struct run {
	const struct checkup *checkup;
	struct batch_options batch;
	const struct peer_row **up; /* the members whose nodes answer, by number */
	size_t n_up;
	size_t at; /* of the node among them; n_up: it is not */
	struct node_findings findings;
	enum checkup_outcome outcome;
	struct arena *mem;
};

static bool find_members(struct run *r, struct err *err)
{
	struct worker_node node;
	struct peer_row *rows;
	size_t n;

	if (!store_peers(r->checkup->docs.store, r->mem, &rows, &n, err))
		return false;
	r->up = arena_new_array(r->mem, const struct peer_row *, n + 1);
	for (size_t i = 0; i < n; i++) {
		if (rows[i].wish == PEER_FORGOTTEN || rows[i].last_seen == 0)
			continue;
		if (nodes_get(r->checkup->nodes, rows[i].peer_no, &node) && node.state == NODE_UP)
			r->up[r->n_up++] = &rows[i];
	}
	while (r->at < r->n_up && r->up[r->at]->peer_no != r->findings.peer)
		r->at++;
	return true;
}

static bool has_clone(struct nodes *nodes, const struct peer_row *row)
{
	struct worker_node node;

	for (unsigned i = 0; nodes_at(nodes, i, &node); i++)
		if (worker_node_is_clone(&node) && slice_eq_str(row->peer_id, node.peer_id))
			return true;
	return false;
}

static struct batch_call *probes_of(const struct run *r)
{
	struct batch_call *calls = arena_new_array(r->mem, struct batch_call, KUBO_PROBES);

	for (unsigned probe = 0; probe < KUBO_PROBES; probe++)
		calls[probe] = (struct batch_call){ .peer = r->findings.peer,
						    .command = kubo_probe_command(probe, r->mem) };
	calls[PROBE_LARGE_BODY].body =
		SLICE_OF(arena_alloc(r->mem, PROBE_BODY_BYTES), PROBE_BODY_BYTES);
	if (!r->checkup->policy.has_gateway)
		calls[PROBE_GATEWAY].command = NULL;
	return calls;
}

/* Each batch has new connections, one for each lane. */
static bool check_address(struct run *r, struct err *err)
{
	struct batch_call calls[PROBE_ID_CALLS];

	for (size_t i = 0; i < PROBE_ID_CALLS; i++)
		calls[i] = (struct batch_call){ .peer = r->findings.peer,
						.command = PROBE_ID_COMMAND };
	for (size_t i = 0; i < PROBE_ID_CALLS; i += BATCH_LANES)
		if (!batch_run(&r->batch, calls + i, BATCH_LANES, ID_US, r->mem, err))
			return false;
	r->findings.results[NODE_CHECK_ADDRESS] =
		verdicts_judge_address(calls, r->up[r->at], r->mem);
	return true;
}

static bool check_setup(struct run *r, struct err *err)
{
	struct batch_call *calls = probes_of(r);
	const struct verdict_facts facts = {
		.replies = calls,
		.profile = r->checkup->policy.profile,
		.keep_free_bytes = r->checkup->policy.keep_free_bytes,
		.has_gateway = r->checkup->policy.has_gateway,
		.only_loopback = gaps_only_loopback(r->up[r->at]),
		.addresses = r->up[r->at]->addresses,
		.has_clone = has_clone(r->checkup->nodes, r->up[r->at]),
	};
	unsigned answered = 0;

	if (!batch_run(&r->batch, calls, KUBO_PROBES, PROBES_US, r->mem, err))
		return false;
	for (unsigned probe = PROBE_COMMANDS; probe < KUBO_PROBES; probe++)
		answered += batch_call_is_answered(&calls[probe]);
	if (answered == 0) {
		r->outcome = CHECKUP_UNREACHED;
		return true;
	}
	verdicts_judge(&facts, r->mem, &r->findings);
	if (!check_address(r, err))
		return false;
	r->findings.checked_at = clock_wall_us(r->checkup->docs.clock);
	if (answered < KUBO_NEEDED_COMMANDS)
		r->outcome = CHECKUP_UNSETTLED;
	/* A node may be meant not to be found, and is then not checked again and again. */
	for (enum node_check check = 0; check < NODE_CHECKS; check++)
		if (r->findings.results[check].verdict == VERDICT_FAILED &&
		    check != NODE_CHECK_FINDABLE)
			r->outcome = CHECKUP_UNSETTLED;
	return true;
}

/* node_findings_compare() replaces this result while there are sharers. */
static bool check_block_store(struct run *r, enum checkup_scope scope, struct err *err)
{
	const struct node_findings *last;
	struct node_findings *all;
	size_t n;

	if (!node_findings_list(&r->checkup->docs, r->mem, &all, &n, err))
		return false;
	last = node_findings_of(all, n, r->findings.peer);
	if (last) {
		r->findings.sharers = last->sharers;
		r->findings.results[NODE_CHECK_BLOCK_STORE] = last->results[NODE_CHECK_BLOCK_STORE];
	}
	if (scope == CHECKUP_REPEAT && last &&
	    last->results[NODE_CHECK_BLOCK_STORE].verdict == VERDICT_OK)
		return true;
	/* The block might be written to the very node that is asked for it. */
	if (r->findings.results[NODE_CHECK_ADDRESS].verdict == VERDICT_FAILED)
		return true;
	if (!sharers_find(&r->batch, r->up, r->n_up, &r->findings, r->mem, err))
		return false;
	if (r->findings.sharers.n > 0)
		r->outcome = CHECKUP_UNSETTLED;
	return true;
}

/* node_findings_compare() replaces this result while there are gaps. */
static bool check_connections(struct run *r, struct err *err)
{
	const struct peer_row *others[GAPS_NEIGHBOURS];
	const size_t n = gaps_neighbours(r->up, r->n_up, r->at, others);
	struct node_result *result = &r->findings.results[NODE_CHECK_CONNECT];
	struct gaps gaps;

	if (!gaps_find(&r->batch, r->up[r->at], others, n, r->mem, &gaps, err))
		return false;
	r->findings.gaps = gaps.at;
	r->findings.n_gaps = gaps.n;
	r->findings.relayed = r->checkup->policy.relays;
	*result = (struct node_result){ .verdict = VERDICT_OK };
	if (gaps.n_unknown > 0)
		*result = (struct node_result){
			.verdict = VERDICT_NOT_CHECKED,
			.detail = "A node or its worker did not take the call of swarm/connect.",
		};
	return true;
}

static bool check_gateway(struct run *r, enum checkup_outcome *outcome, struct err *err)
{
	struct batch_call call = { .peer = r->findings.peer,
				   .command = kubo_probe_command(PROBE_GATEWAY, r->mem) };

	if (!batch_run(&r->batch, &call, 1, PROBES_US, r->mem, err))
		return false;
	*outcome = call.err.code == ERR_NONE ? CHECKUP_SETTLED : CHECKUP_UNSETTLED;
	return true;
}

bool checkup_run(const struct checkup *checkup, uint32_t peer, enum checkup_scope scope,
		 enum checkup_outcome *outcome, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct run r = {
		.checkup = checkup,
		.batch = { .nodes = checkup->nodes,
			   .clock = checkup->docs.clock,
			   .stopping = checkup->stopping },
		.findings.peer = peer,
		.outcome = CHECKUP_SETTLED,
		.mem = mem,
	};

	if (scope == CHECKUP_GATEWAY)
		return check_gateway(&r, outcome, err);
	if (!find_members(&r, err))
		return false;
	if (r.at == r.n_up)
		r.outcome = CHECKUP_UNREACHED;
	else if (scope != CHECKUP_CONNECTIONS && !check_setup(&r, err))
		return false;
	if (r.outcome != CHECKUP_UNREACHED && scope != CHECKUP_CONNECTIONS &&
	    !check_block_store(&r, scope, err))
		return false;
	if (r.outcome != CHECKUP_UNREACHED &&
	    (!check_connections(&r, err) || !node_findings_save(&checkup->docs, &r.findings, err)))
		return false;
	*outcome = r.outcome;
	return true;
}

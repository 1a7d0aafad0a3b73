#include "nodes/sharers.h"

#include "interop/car_form.h"
#include "kubo/classify.h"
#include "kubo/probes.h"
#include "kubo/self_tests.h"
#include "nodes/twin_blocks.h"

#define CALLS_US (5 * US_PER_S)

enum answer {
	ANSWER_NONE,
	ANSWER_LACKS,
	ANSWER_BLIND, /* it lacks the block, but a bloom filter may hide it */
	ANSWER_HAS,
};

struct other {
	uint32_t peer;
	bool is_known; /* as a sharer */
	enum answer answer;
};

struct search {
	const struct batch_options *batch;
	uint32_t peer;
	struct other others[SHARERS_MAX + SHARERS_ASKED_MAX];
	size_t n;
	struct rand rand;
	struct err write_error;
	struct arena *mem;
};

static void add_other(struct search *s, uint32_t peer, bool is_known)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].peer == peer)
			return;
	if (peer != s->peer)
		s->others[s->n++] = (struct other){ .peer = peer, .is_known = is_known };
}

static struct batch_call put_call(struct search *s, uint32_t peer, const char *command,
				  struct slice block)
{
	const struct car_form form = car_form_new(&s->rand, s->mem);
	const size_t len = form.head.len + block.len + form.tail.len;
	uint8_t *body = arena_alloc(s->mem, len);

	memcpy(mempcpy(mempcpy(body, form.head.ptr, form.head.len), block.ptr, block.len),
	       form.tail.ptr, form.tail.len);
	return (struct batch_call){ .peer = peer,
				    .command = command,
				    .content_type = form.content_type,
				    .body = SLICE_OF(body, len) };
}

/* A failure of the node is in s->write_error. */
static bool write_block(struct search *s, struct cid *cid, struct err *err)
{
	const struct test_block block = self_test_block(rand_u64(&s->rand));
	struct batch_call call =
		put_call(s, s->peer, "block/put?" TEST_BLOCK_QUERY, slice_str(block.text));

	if (!batch_run(s->batch, &call, 1, CALLS_US, s->mem, err))
		return false;
	*cid = block.cid;
	s->write_error = call.err;
	return true;
}

static enum answer answer_of(const struct batch_call *call)
{
	if (call->err.code == ERR_NONE)
		return ANSWER_HAS;
	if (call->err.code == ERR_INVALID && kubo_classify(500, call->err.text) == KUBO_NOT_LOCAL)
		return ANSWER_LACKS;
	return ANSWER_NONE;
}

/* Asks for a new block of those whose last answer was `asked`. */
static bool ask(struct search *s, enum answer asked, struct err *err)
{
	struct batch_call *calls = arena_new_array(s->mem, struct batch_call, s->n);
	const char *command;
	bool any = false;
	struct cid cid;

	for (size_t i = 0; i < s->n; i++)
		any |= s->others[i].answer == asked;
	if (!any || s->write_error.code != ERR_NONE)
		return true;
	if (!write_block(s, &cid, err))
		return false;
	command = arena_printf(s->mem, "block/stat?offline=true&arg=%s", cid_string(&cid).text);
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == asked && s->write_error.code == ERR_NONE)
			calls[i] = (struct batch_call){ .peer = s->others[i].peer,
							.command = command };
	if (!batch_run(s->batch, calls, s->n, CALLS_US, s->mem, err))
		return false;
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == asked)
			s->others[i].answer = answer_of(&calls[i]);
	return true;
}

/* ---- nodes with a bloom filter ---- */

static bool may_have_filter(const struct batch_call *call)
{
	CLEANUP(json_decref) json_t *reply = NULL;
	const json_t *size;

	if (call->err.code != ERR_NONE)
		return !kubo_setting_is_absent(&call->err);
	reply = json_loadb((const char *)call->reply.ptr, call->reply.len, 0, NULL);
	size = json_object_get(reply, "Value");
	return !json_is_number(size) || json_number_value(size) != 0;
}

static bool find_blind(struct search *s, struct err *err)
{
	struct batch_call *calls = arena_new_array(s->mem, struct batch_call, s->n);

	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == ANSWER_LACKS)
			calls[i] = (struct batch_call){ .peer = s->others[i].peer,
							.command = PROBE_BLOOM_FILTER_COMMAND };
	if (!batch_run(s->batch, calls, s->n, CALLS_US, s->mem, err))
		return false;
	for (size_t i = 0; i < s->n; i++)
		if (calls[i].command && may_have_filter(&calls[i]))
			s->others[i].answer = ANSWER_BLIND;
	return true;
}

enum twin_call { PUT_OURS, PUT_THEIRS, GET_OURS, GET_THEIRS, TWIN_CALLS };

static void plan_twins(struct search *s, size_t i, struct batch_call *calls[TWIN_CALLS])
{
	const struct twin_blocks twins = twin_blocks(rand_u64(&s->rand), s->mem);
	const char *get =
		arena_printf(s->mem, "block/get?offline=true&arg=%s", cid_string(&twins.cid).text);
	const uint32_t other = s->others[i].peer;

	calls[PUT_OURS][i] = put_call(s, s->peer, "block/put?" TWIN_BLOCKS_QUERY, twins.bytes[0]);
	calls[PUT_THEIRS][i] = put_call(s, other, "block/put?" TWIN_BLOCKS_QUERY, twins.bytes[1]);
	calls[GET_OURS][i] = (struct batch_call){ .peer = s->peer, .command = get };
	calls[GET_THEIRS][i] = (struct batch_call){ .peer = other, .command = get };
}

static enum answer answer_of_twins(struct batch_call *calls[TWIN_CALLS], size_t i)
{
	for (enum twin_call step = 0; step < TWIN_CALLS; step++)
		if (calls[step][i].err.code != ERR_NONE)
			return ANSWER_BLIND;
	return slice_eq(calls[GET_OURS][i].reply, calls[GET_THEIRS][i].reply) ? ANSWER_HAS
									      : ANSWER_LACKS;
}

static bool ask_blind(struct search *s, struct err *err)
{
	struct batch_call *calls[TWIN_CALLS];

	for (enum twin_call step = 0; step < TWIN_CALLS; step++)
		calls[step] = arena_new_array(s->mem, struct batch_call, s->n);
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == ANSWER_BLIND)
			plan_twins(s, i, calls);
	for (enum twin_call step = 0; step < TWIN_CALLS; step++)
		if (!batch_run(s->batch, calls[step], s->n, CALLS_US, s->mem, err))
			return false;
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == ANSWER_BLIND)
			s->others[i].answer = answer_of_twins(calls, i);
	return true;
}

/* ---- the result ---- */

static struct node_result result_of_blind(const struct search *s, uint32_t other)
{
	return (struct node_result){
		.verdict = VERDICT_NOTE,
		.detail = arena_printf(
			s->mem,
			"It is not known whether node %u shares the block store of node %u: it may "
			"have a bloom filter, and a test block could not be written and read on "
			"both. No garbage is collected automatically meanwhile.",
			other, s->peer),
		.remedy =
			"Let both nodes run block/put and block/get, and run `pinfold node check`.",
	};
}

static struct node_result result_of(const struct search *s)
{
	size_t answered = 0;

	for (size_t i = 0; i < s->n; i++)
		answered += s->others[i].answer != ANSWER_NONE;
	if (s->write_error.code != ERR_NONE)
		return (struct node_result){
			.verdict = VERDICT_NOT_CHECKED,
			.detail = arena_printf(s->mem, "The call of block/put failed: %s.",
					       s->write_error.text),
		};
	if (s->n > 0 && answered == 0)
		return (struct node_result){
			.verdict = VERDICT_NOT_CHECKED,
			.detail = "No other node has answered the call of block/stat.",
		};
	for (size_t i = 0; i < s->n; i++)
		if (s->others[i].answer == ANSWER_BLIND)
			return result_of_blind(s, s->others[i].peer);
	return (struct node_result){ .verdict = VERDICT_OK };
}

bool sharers_find(const struct batch_options *batch, const struct peer_row *const *up, size_t n_up,
		  struct node_findings *findings, struct arena *mem, struct err *err)
{
	struct search s = { .batch = batch, .peer = findings->peer, .mem = mem };
	struct sharers *sharers = &findings->sharers;
	uint32_t first;

	rand_init_system(&s.rand);
	first = (uint32_t)rand_u64(&s.rand);
	for (size_t i = 0; i < sharers->n; i++)
		add_other(&s, sharers->peers[i], true);
	for (size_t i = 0; i < n_up && i < SHARERS_ASKED_MAX; i++)
		add_other(&s, up[(first + i) % n_up]->peer_no, false);
	if (!ask(&s, ANSWER_NONE, err) || !ask(&s, ANSWER_HAS, err) || !find_blind(&s, err) ||
	    !ask_blind(&s, err))
		return false;
	sharers->n = 0;
	for (const struct other *o = s.others; o < s.others + s.n; o++)
		if (o->answer == ANSWER_HAS || (o->is_known && o->answer != ANSWER_LACKS))
			sharers_add(sharers, o->peer);
	findings->results[NODE_CHECK_BLOCK_STORE] = result_of(&s);
	return true;
}

bool sharers_are_unchecked(const struct documents *docs, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t n, n_peers, n_members = 0, n_checked = 0;
	struct node_findings *all;
	struct peer_row *peers;

	if (!store_peers(docs->store, mem, &peers, &n_peers, err) ||
	    !node_findings_list(docs, mem, &all, &n, err))
		return false;
	for (size_t i = 0; i < n_peers; i++)
		n_members += peers[i].wish != PEER_FORGOTTEN;
	for (size_t i = 0; i < n; i++)
		n_checked += all[i].checked_at > 0;
	*out = n_members > 1 && n_checked < n_members;
	return true;
}

bool sharers_refuse_collection(const struct documents *docs, uint32_t peer, struct arena *mem,
			       const char **refusal, struct err *err)
{
	uint32_t sharer;

	*refusal = NULL;
	if (!node_sharer_read(docs, peer, &sharer, err))
		return false;
	if (sharer > 0)
		*refusal = arena_printf(
			mem,
			"Node %u shares its block store with node %u, whose content a "
			"collection would delete. Separate them, and run `pinfold node check`.",
			peer, sharer);
	return true;
}

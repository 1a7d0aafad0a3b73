#include "nodes/sharers.h"

#include "interop/car_form.h"
#include "kubo/classify.h"
#include "kubo/self_tests.h"

#define CALLS_US (5 * US_PER_S)

enum answer { ANSWER_NONE, ANSWER_LACKS, ANSWER_HAS };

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

/* A failure of the node is in s->write_error. */
static bool write_block(struct search *s, struct cid *cid, struct err *err)
{
	const struct car_form form = car_form_new(&s->rand, s->mem);
	const struct test_block block = self_test_block(rand_u64(&s->rand));
	struct batch_call call = {
		.peer = s->peer,
		.command = "block/put?" TEST_BLOCK_QUERY,
		.content_type = form.content_type,
		.body = slice_str(arena_printf(s->mem, "%.*s%s%.*s", SLICE_FMT(form.head),
					       block.text, SLICE_FMT(form.tail))),
	};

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
	if (!ask(&s, ANSWER_NONE, err) || !ask(&s, ANSWER_HAS, err))
		return false;
	sharers->n = 0;
	for (const struct other *o = s.others; o < s.others + s.n; o++)
		if (o->answer == ANSWER_HAS || (o->is_known && o->answer == ANSWER_NONE))
			sharers_add(sharers, o->peer);
	findings->results[NODE_CHECK_BLOCK_STORE] = result_of(&s);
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

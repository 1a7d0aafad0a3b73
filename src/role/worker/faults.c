#include "role/worker/faults.h"

#include "base/log.h"
#include "kubo/classify.h"
#include "model/root_block.h"
#include "role/worker/node.h"

#define PASSED_PAUSE \
	6 /* in reports; a tenant's failing pin keeps prompting tests, and some leave a block */

#define SILENT_US    (2 * US_PER_MIN) /* of the calls of a command, until its test runs */
#define TIMEOUTS_MAX 5                /* of a test in a row; a node that is only busy passes one */

/* These wait for Kubo's lock during a collection. */
#define TESTS_THAT_WRITE (TESTS_FOR_COPIES | TESTS_OF_UPLOADS | TEST_BIT(TEST_PIN_RM))
#define PIN_TESTS        (TEST_BIT(TEST_PIN_ADD) | TEST_BIT(TEST_PIN_RM))

bool node_cannot_write(const struct node *node)
{
	return node->disk_full || node->faults.needs_pin_test ||
	       (node->faults.failing & TESTS_FOR_COPIES);
}

static bool is_silence(const struct kubo_done *done)
{
	return done->outcome == KUBO_TIMED_OUT || done->outcome == KUBO_STALLED;
}

static void see_silence(struct node *node, enum self_test test, const struct kubo_done *done)
{
	int64_t *since = &node->faults.silent_since[test];

	if (done->outcome == KUBO_CANCELED || node_trouble(done->outcome))
		return;
	if (!is_silence(done)) {
		*since = 0;
		return;
	}
	if (*since == 0)
		*since = node_mono_us(node) - done->took_us;
	if (node_mono_us(node) - *since >= SILENT_US)
		node->faults.suspected |= TEST_BIT(test);
}

void faults_see(struct node *node, const struct kubo_done *done)
{
	const enum self_test test = self_test_of(kubo_kind_name(done->kind));

	if (test < SELF_TESTS)
		see_silence(node, test, done);
	if (!self_test_doubts(done->outcome, done->text) || done->kind == KUBO_SELF_TEST)
		return;
	if (test < SELF_TESTS)
		node->faults.suspected |= TEST_BIT(test);
	/* These change blocks too, and pin/add hides the cause when it cannot store one below the root. */
	if (done->kind == KUBO_PIN_ADD || done->kind == KUBO_REPO_VERIFY ||
	    done->kind == KUBO_REPO_GC)
		node->faults.suspected |= TEST_BIT(TEST_BLOCK_PUT);
}

void faults_require_pin(struct node *node)
{
	node->faults.needs_pin_test = true;
	memset(node->faults.due_at, 0, sizeof(node->faults.due_at));
}

/* ---- questions of other threads ---- */

enum node_blame worker_blame(struct worker *w, uint32_t peer_no, enum self_test test,
			     uint64_t *question)
{
	LOCKED(&w->lock);
	struct node *node = worker_find_up(w, peer_no);
	struct fault_questions *q = node ? &node->questions : NULL;

	if (!q || (q->failing & TEST_BIT(test)))
		return BLAME_NODE;
	if (*question == 0) {
		q->tests |= TEST_BIT(test);
		*question = ++q->asked;
		worker_knock(w);
	}
	if (q->answered < *question)
		return BLAME_PENDING;
	return q->unproven & TEST_BIT(test) ? BLAME_NODE : BLAME_INPUT;
}

bool worker_note_silence(struct worker *w, uint32_t peer_no, enum self_test test)
{
	LOCKED(&w->lock);
	struct node *node = worker_find_up(w, peer_no);

	if (!node)
		return false;
	node->questions.silent |= TEST_BIT(test);
	worker_knock(w);
	return node->questions.failing & TEST_BIT(test);
}

void faults_publish(struct node *node)
{
	node->questions.failing = node->faults.failing;
	node->questions.unproven = node->faults.unproven;
	if (node->faults.round == 0)
		node->questions.answered = node->questions.in_round;
}

/* ---- rounds ---- */

static uint32_t take_questions(struct node *node)
{
	struct fault_questions *q = &node->questions;
	uint32_t tests;

	pthread_mutex_lock(&node->worker->lock);
	/* A verdict against the node waits for the end of the step, when the node's state shows it too. */
	if (q->failing == node->faults.failing)
		q->answered = q->in_round;
	q->unproven = node->faults.unproven;
	tests = q->tests;
	node->faults.suspected |= q->silent;
	q->tests = q->silent = 0;
	q->in_round = q->asked;
	pthread_mutex_unlock(&node->worker->lock);
	return tests;
}

static void begin_round(struct node *node, int64_t *due_us)
{
	struct node_faults *f = &node->faults;
	const uint32_t allowed = node_gc_holds(node) ? ~TESTS_THAT_WRITE : UINT32_MAX;
	uint32_t wanted;

	f->round = allowed & take_questions(node);
	wanted = allowed &
		 (f->suspected | f->failing | (f->needs_pin_test ? TEST_BIT(TEST_PIN_ADD) : 0));
	for (enum self_test test = 0; wanted >> test; test++)
		if (wanted & TEST_BIT(test) && node_is_due(node, f->due_at[test], due_us))
			f->round |= TEST_BIT(test);
	if (f->round & PIN_TESTS)
		f->round |= PIN_TESTS;
	f->suspected &= ~f->round;
}

bool faults_step(struct node *node, int64_t *due_us, struct err *err)
{
	static const struct cid nothing = { .len = 4, .bytes = { 1, CODEC_RAW, 0, 0 } };
	struct node_faults *f = &node->faults;
	struct rand *rand = node->worker->options.rand;

	if (node->state != NODE_UP)
		memset(f->timeouts, 0, sizeof(f->timeouts));
	if (f->op || node->state != NODE_UP)
		return true;
	if (f->round == 0)
		begin_round(node, due_us);
	if (f->round == 0)
		return true;
	if (f->pin.len == 0)
		(void)root_block_anchor(&nothing, rand_u64(rand), &f->pin);
	f->running = (enum self_test)__builtin_ctz(f->round);
	return node_call(node,
			 (struct kubo_op){ .kind = KUBO_SELF_TEST,
					   .test = f->running,
					   .nonce = rand_u64(rand),
					   .cid = cid_string(&f->pin).text,
					   .name = node->worker->pin_name,
					   .addr = node->peer_id },
			 &f->op, err);
}

static struct job_run job_of(const struct node *node, enum self_test test)
{
	return (struct job_run){ .job = TEST_BIT(test) & TESTS_FOR_COPIES ? JOB_WRITE : JOB_COMMAND,
				 .peer = node->peer_no,
				 .subject = slice_str(self_test_name(test)),
				 .at_once = true };
}

static void store_failing(struct node *node, uint32_t tests)
{
	if (tests == node->scrub.state.failing_tests)
		return;
	node->scrub.state.failing_tests = tests;
	node->scrub.changed = node->news = true;
}

static void fail_test(struct node *node, enum self_test test, const char *reason)
{
	struct node_faults *f = &node->faults;

	if (!(f->failing & TEST_BIT(test))) {
		log_warn("node %u fails the test of %s: %s", node->peer_no, self_test_name(test),
			 reason);
		if (TEST_BIT(test) & TESTS_OF_UPLOADS) /* it may take no copies either */
			f->round |= TEST_BIT(TEST_BLOCK_PUT) | PIN_TESTS;
	}
	f->failing |= TEST_BIT(test);
	store_failing(node, node->scrub.state.failing_tests | TEST_BIT(test));
	jobs_fail(node->worker->jobs, job_of(node, test), reason);
}

static void pass_test(struct node *node, enum self_test test)
{
	struct node_faults *f = &node->faults;

	if (f->failing & TEST_BIT(test))
		log_info("node %u passes the test of %s again", node->peer_no,
			 self_test_name(test));
	f->failing &= ~TEST_BIT(test);
	f->unproven &= ~TEST_BIT(test);
	store_failing(node, node->scrub.state.failing_tests & ~TEST_BIT(test));
	f->needs_pin_test &= test != TEST_PIN_ADD;
	f->due_at[test] = node_mono_us(node) + PASSED_PAUSE * node->worker->policy.report_us;
	jobs_clear(node->worker->jobs, job_of(node, test));
}

/* Pinfold's own long calls can hold Kubo's locks. */
static bool may_be_locked(const struct node *node)
{
	if (node_gc_holds(node) || node->drop_op)
		return true;
	return inventory_is_listing(node->inventory) && kubo_listing_blocks_pins(node->agent);
}

static void count_timeout(struct node *node, enum self_test test)
{
	struct node_faults *f = &node->faults;

	f->suspected |= TEST_BIT(test);
	if (may_be_locked(node))
		return;
	f->timeouts[test] += f->timeouts[test] < TIMEOUTS_MAX;
	if (f->timeouts[test] == TIMEOUTS_MAX)
		fail_test(node, test, "the command hangs, although the node answers others");
	else
		f->due_at[test] = 0;
}

void faults_done(struct node *node, const struct kubo_done *done)
{
	struct node_faults *f = &node->faults;
	const bool could_write = !node_cannot_write(node);
	const enum self_test test = f->running;

	f->op = 0;
	f->round &= ~TEST_BIT(test);
	f->unproven |= TEST_BIT(test);
	f->due_at[test] = node_mono_us(node) + node->worker->policy.report_us;
	if (!is_silence(done))
		f->timeouts[test] = 0;
	if (self_test_doubts(done->outcome, done->text))
		fail_test(node, test, done->text);
	else if (is_silence(done))
		count_timeout(node, test);
	else if (node_trouble(done->outcome))
		f->suspected |= TEST_BIT(test) & TESTS_THAT_WRITE; /* its pin may be left */
	else if (done->outcome != KUBO_DENIED)
		pass_test(node, test);
	node->space_suspected |= done->outcome == KUBO_DISK_FULL && test == TEST_BLOCK_PUT;
	if (could_write == !node_cannot_write(node))
		return;
	node->news = true;
	if (!could_write)
		space_resume(node);
}

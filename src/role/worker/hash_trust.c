#include "role/worker/hash_trust.h"

#include "role/worker/node.h"

#define FRESH_US (400 * US_PER_MS) /* less than a restart takes */
#define PAUSE_US (10 * US_PER_MIN)

int64_t hash_trust_next(int64_t unhashed_at, bool is_set, struct kubo_process process)
{
	if (is_set && unhashed_at == 0)
		return 0;
	if (process.until_us == 0)
		return unhashed_at ? unhashed_at : UNHASHED_AT_UNKNOWN;
	if (unhashed_at <= UNHASHED_AT_UNKNOWN)
		return process.until_us;
	if (kubo_process_started_after(process, unhashed_at))
		return is_set ? 0 : process.until_us;
	/* A time in the node's future would hide its next restart. */
	return unhashed_at < process.until_us ? unhashed_at : process.until_us;
}

static void update(struct node *node, bool is_set, struct kubo_process process)
{
	struct scrub *s = &node->scrub;
	const int64_t next = hash_trust_next(s->state.unhashed_at, is_set, process);

	if (next == s->state.unhashed_at)
		return;
	s->state.unhashed_at = next;
	s->changed = node->news = true;
}

bool hash_trust_ask(struct node *node, struct err *err)
{
	struct hash_trust *h = &node->hash_trust;

	if (h->op || !node->scrub.loaded || node_mono_us(node) < h->paused_until)
		return true;
	return node_call(node, (struct kubo_op){ .kind = KUBO_HASH_ON_READ }, &h->op, err);
}

bool hash_trust_step(struct node *node, struct err *err)
{
	if (node->gc.loans == 0 || hash_trust_verdict(node) == HASHES_UNCHECKED)
		return true;
	return node_mono_us(node) - node->hash_trust.asked_at < FRESH_US / 2 ||
	       hash_trust_ask(node, err);
}

bool hash_trust_done(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct hash_trust *h = &node->hash_trust;
	const bool ok = done->outcome == KUBO_OK;

	if (done->id == h->op)
		h->op = 0;
	if (done->http_status / 100 == 4)
		h->paused_until = node_mono_us(node) + PAUSE_US;
	if (done->kind == KUBO_PROCESS) {
		update(node, h->op_follows_set && h->is_set,
		       ok ? done->process : (struct kubo_process){ 0 });
		return true;
	}
	h->is_set = ok && done->is_set;
	h->asked_at = node_mono_us(node) - done->took_us;
	if (!ok || h->op || hash_trust_verdict(node) != HASHES_UNCHECKED)
		return true;
	h->op_follows_set = h->is_set;
	return node_call(node, (struct kubo_op){ .kind = KUBO_PROCESS }, &h->op, err);
}

enum hash_verdict hash_trust_verdict(const struct node *node)
{
	const struct hash_trust *h = &node->hash_trust;

	if (!h->is_set || node->scrub.state.unhashed_at != 0)
		return HASHES_UNCHECKED;
	return node_mono_us(node) - h->asked_at < FRESH_US ? HASHES_CHECKED : HASHES_ASK_AGAIN;
}

#include "role/worker/sharing.h"

#include "role/worker/node.h"

static void enter(struct node *node, enum sharing_phase phase)
{
	node->sharing.phase = phase;
	node->sharing.give_up_at = node_mono_us(node) + REPLY_TIMEOUT_US;
}

/* The last result stays until a server has answered. */
void sharing_begin(struct node *node)
{
	node->sharing = (struct sharing){ .sharer = node->sharing.sharer, .op = node->sharing.op };
	node->news = true;
	enter(node, SHARING_LISTING);
}

void sharing_take_peers(struct node *node, const struct peer_reply *reply)
{
	struct sharing *s = &node->sharing;
	uint32_t first = 0;

	if (s->phase != SHARING_LISTING)
		return;
	if (reply->n_peers > SHARERS_ASKED_MAX)
		first = (uint32_t)rand_u64(node->worker->options.rand);
	s->sharer = reply->sharer;
	for (; s->n_peers < reply->n_peers && s->n_peers < SHARERS_ASKED_MAX; s->n_peers++)
		s->peers[s->n_peers] = reply->peers[(first + s->n_peers) % reply->n_peers];
	enter(node, s->sharer == 0 && s->n_peers > 0 ? SHARING_WRITING : SHARING_DONE);
}

static bool write_block(struct node *node, struct err *err)
{
	struct sharing *s = &node->sharing;

	s->nonce = rand_u64(node->worker->options.rand);
	return node_call(node,
			 (struct kubo_op){ .kind = KUBO_SELF_TEST,
					   .test = TEST_BLOCK_PUT,
					   .nonce = s->nonce,
					   .cid = KUBO_EMPTY_BLOCK,
					   .addr = node->peer_id },
			 &s->op, err);
}

bool sharing_written(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct sharing *s = &node->sharing;
	const struct test_block block = self_test_block(s->nonce);
	const struct bus_confirm query = { .token = s->nonce,
					   .kind = CONFIRM_QUERY,
					   .check = CONFIRM_BLOCK };

	s->op = 0;
	if (s->phase != SHARING_WRITING || s->nonce == 0) /* it was started by an earlier search */
		return true;
	if (done->outcome != KUBO_OK) {
		s->sharer = s->n_blocks > 0 ? s->peers[0] : 0; /* a hit that cannot be refuted */
		enter(node, SHARING_DONE);
		return true;
	}
	s->n_blocks++;
	enter(node, SHARING_ASKING);
	for (size_t i = 0; i < s->n_peers; i++)
		if (!confirm_send(node, s->peers[i], &block.cid, query, err))
			return false;
	return true;
}

void sharing_take_reply(struct node *node, const struct bus_msg *msg)
{
	const bool has_block =
		msg->confirm.kind == CONFIRM_PRESENT && msg->confirm.check == CONFIRM_BLOCK;
	struct sharing *s = &node->sharing;

	if (s->phase != SHARING_ASKING || msg->confirm.token != s->nonce)
		return;
	for (size_t i = 0; i < s->n_peers; i++) {
		if (s->peers[i] != msg->confirm.sender)
			continue;
		s->peers[i] = s->peers[--s->n_peers];
		if (has_block && s->n_suspects < SHARERS_MAX)
			s->suspects[s->n_suspects++] = msg->confirm.sender;
		return;
	}
}

/* Only an answer about the second block clears a suspect. */
static void end_asking(struct node *node)
{
	struct sharing *s = &node->sharing;

	if (s->n_blocks > 1) {
		s->sharer = s->n_suspects > 0 ? s->suspects[0] : s->n_peers > 0 ? s->peers[0] : 0;
		enter(node, SHARING_DONE);
		return;
	}
	memcpy(s->peers, s->suspects, sizeof(s->suspects));
	s->n_peers = s->n_suspects;
	s->n_suspects = 0;
	enter(node, s->n_peers > 0 ? SHARING_WRITING : SHARING_DONE);
}

bool sharing_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct sharing *s = &node->sharing;
	const enum sharing_phase before = s->phase;

	if (s->phase == SHARING_LISTING && node_is_due(node, s->give_up_at, due_us))
		enter(node, SHARING_DONE);
	if (s->phase == SHARING_ASKING &&
	    (s->n_peers == 0 || node_is_due(node, s->give_up_at, due_us)))
		end_asking(node);
	if (s->phase != before)
		sooner(due_us, node_mono_us(node)); /* for the collection */
	return s->phase != SHARING_WRITING || s->op || write_block(node, err);
}

/*
 * sources.c -- looks for an intact copy of each corrupt block on the other nodes (rule R17).
 *
 * Kubo does not fetch a block that it has, so it cannot tell whether anybody else has it.  The worker
 * gets the numbers of the other peers with its next report, and asks one after the other about all the
 * blocks that have no source yet.  A lost message can only keep a corrupt block for longer.
 *
 * A server that has read a good copy of the block from outside the nodes says so unasked.
 */
#include "role/worker/node.h"

#define VOUCHED_MAX 10000
#define VOUCHED_US  US_PER_DAY /* a run of repo/verify takes hours on a large node */

struct source_search {
	struct arena *mem;  /* holds the search itself */
	struct cid *blocks; /* that have no source yet */
	size_t n_blocks;
	uint32_t *peers; /* not asked yet; NULL until they are known */
	size_t n_peers;
	uint64_t token;
	uint32_t asked;     /* the peer whose replies are awaited */
	size_t unanswered;  /* of its queries */
	int64_t give_up_at; /* mono; on that peer */
};

void sources_free(struct source_search *search)
{
	if (search)
		arena_free(search->mem);
}

bool sources_begin(struct node *node, const struct kubo_verified *found)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cid *blocks = arena_new_array(mem, struct cid, found->n_blocks);

	if (found->n_blocks < found->corrupt)
		return false;
	for (size_t i = 0; i < found->n_blocks; i++)
		if (!cid_parse(slice_str(found->blocks[i]), &blocks[i], NULL, &(struct err){ 0 }))
			return false;
	node->sources = arena_new_of(mem, struct source_search);
	*node->sources = (struct source_search){ .mem = TAKE(mem),
						 .blocks = blocks,
						 .n_blocks = found->n_blocks,
						 .token = rand_u64(node->worker->options.rand) };
	node->news = true;
	return true;
}

bool sources_need_peers(const struct source_search *search)
{
	return search && !search->peers;
}

void sources_set_peers(struct source_search *s, const uint32_t *peers, size_t n)
{
	s->peers = arena_new_array(s->mem, uint32_t, n + 1);
	for (; s->n_peers < n; s->n_peers++)
		s->peers[s->n_peers] = peers[s->n_peers];
}

static bool is_vouched(const struct node *node, const struct cid *block)
{
	const int64_t *until = map_get(&node->vouched, cid_multihash(block));

	return until && node_mono_us(node) < *until;
}

static void note_vouched(struct node *node, struct slice cid)
{
	struct cid block;
	bool is_new;

	if (!cid_decode(cid, &block, &(struct err){ 0 }))
		return;
	is_new = !is_vouched(node, &block);
	if (node->vouched.n >= VOUCHED_MAX)
		map_remove(&node->vouched, map_first(&node->vouched));
	*(int64_t *)map_ensure(&node->vouched, cid_multihash(&block), sizeof(int64_t)) =
		node_mono_us(node) + VOUCHED_US;
	if (is_new)
		repair_reconsider(node);
}

bool sources_take_reply(struct node *node, const struct bus_msg *msg)
{
	struct source_search *s = node->sources;

	if (msg->confirm.token == CONFIRM_UNASKED && msg->confirm.check == CONFIRM_BLOCK) {
		note_vouched(node, msg->cid);
		return true;
	}
	if (!s || s->token != msg->confirm.token)
		return false;
	if (msg->confirm.sender == s->asked && s->unanswered > 0) {
		s->unanswered--;
		s->give_up_at = node_mono_us(node) + REPLY_TIMEOUT_US;
	}
	if (msg->confirm.kind != CONFIRM_PRESENT)
		return true;
	for (size_t i = 0; i < s->n_blocks; i++)
		if (slice_eq(cid_slice(&s->blocks[i]), msg->cid))
			s->blocks[i] = s->blocks[--s->n_blocks];
	return true;
}

static bool ask_next_peer(struct node *node, struct source_search *s, struct err *err)
{
	const struct bus_confirm query = { .token = s->token,
					   .kind = CONFIRM_QUERY,
					   .check = CONFIRM_BLOCK };

	s->asked = s->peers[--s->n_peers];
	s->unanswered = s->n_blocks;
	s->give_up_at = node_mono_us(node) + REPLY_TIMEOUT_US;
	for (size_t i = 0; i < s->n_blocks; i++)
		if (!confirm_send(node, s->asked, &s->blocks[i], query, err))
			return false;
	return true;
}

bool sources_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct source_search *s = node->sources;
	bool ok = true;

	if (!s || !s->peers)
		return true;
	for (size_t i = s->n_blocks; i-- > 0;)
		if (is_vouched(node, &s->blocks[i]))
			s->blocks[i] = s->blocks[--s->n_blocks];
	if (s->n_blocks == 0 || s->unanswered == 0 || node_mono_us(node) >= s->give_up_at) {
		if (s->n_blocks == 0 || s->n_peers == 0) {
			node->sources = NULL;
			repair_sources_known(node, s->blocks, s->n_blocks);
			sources_free(s);
			*due_us = node_mono_us(node);
			return true;
		}
		ok = ask_next_peer(node, s, err);
	}
	sooner(due_us, s->give_up_at);
	return ok;
}

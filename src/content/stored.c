#include "content/stored.h"

#include <stdatomic.h>

#include "base/alloc.h"
#include "content/block_stream.h"
#include "content/memo.h"
#include "dag/block_hash.h"

#define HIT_US  (10 * US_PER_S)
#define NO_NODE 0

struct stored {
	struct nodes *nodes;
	struct node_loads *loads;
	struct memo *memo;
	atomic_uint turn; /* each search starts at another node */
	_Atomic uint32_t
		last_hit; /* blocks that are requested together are often stored together */
};

struct stored *stored_new(struct nodes *nodes, struct node_loads *loads, struct clock *clock)
{
	struct stored *stored = xcalloc(1, sizeof(*stored));

	stored->nodes = nodes;
	stored->loads = loads;
	stored->memo = memo_new(clock);
	return stored;
}

void stored_free(struct stored *stored)
{
	if (!stored)
		return;
	memo_free(stored->memo);
	xfree(stored);
}

/* ---- asking one node ---- */

static bool ask_node(struct stored *stored, uint32_t peer_no, const struct cid *cid, bool *serves,
		     struct err *err)
{
	struct holder holder = { .peer_no = peer_no };
	struct failover node = { .loads = stored->loads,
				 .via = VIA_GATEWAY,
				 .left = { .at = &holder, .n = 1, .cap = 1 } };
	bool answered;
	uint64_t size;

	*serves = false;
	if (!failover_next(&node))
		return failover_give_up(&node, err);
	*serves = block_stat(node.link, cid, &size, err);
	answered = *serves || err->code == ERR_INVALID;
	if (!answered)
		failover_blame(&node, err);
	failover_release(&node);
	return answered || failover_give_up(&node, err);
}

/* ---- choosing the nodes ---- */

static struct holders nodes_to_ask(struct stored *stored, struct arena *mem)
{
	struct holders up = { 0 };
	struct holders out = { .at = arena_new_array(mem, struct holder, STORED_NODES_ASKED),
			       .cap = STORED_NODES_ASKED };
	const size_t first = atomic_fetch_add(&stored->turn, 1);
	const uint32_t last_hit = stored->last_hit;
	struct worker_node node;

	for (unsigned i = 0; nodes_at(stored->nodes, i, &node); i++) {
		if (node.state != NODE_UP || node.peer_no == NO_NODE)
			continue;
		if (node.peer_no == last_hit && out.n == 0) {
			out.at[out.n++].peer_no = last_hit;
			continue;
		}
		up.at = arena_grow(mem, up.at, up.n, &up.cap, sizeof(*up.at));
		up.at[up.n++] = (struct holder){ .peer_no = node.peer_no };
	}
	for (size_t i = 0; i < up.n && out.n < STORED_NODES_ASKED; i++)
		out.at[out.n++] = up.at[(first + i) % up.n];
	return out;
}

static bool search(struct stored *stored, const struct cid *cid, struct arena *mem, uint32_t *found,
		   struct err *err)
{
	const struct holders nodes = nodes_to_ask(stored, mem);
	bool all_answered = nodes.n > 0 || err_set(err, ERR_UNAVAILABLE, "no node is up");

	*found = NO_NODE;
	for (size_t i = 0; i < nodes.n; i++) {
		bool serves;

		all_answered &= ask_node(stored, nodes.at[i].peer_no, cid, &serves, err);
		if (serves) {
			stored->last_hit = *found = nodes.at[i].peer_no;
			return true;
		}
	}
	return all_answered;
}

bool stored_find(struct stored *stored, const struct cid *cid, struct arena *mem,
		 struct holders *out, struct err *err)
{
	const struct cid v1 = cid_as_v1(cid);
	struct holder *holder = arena_new_of(mem, struct holder);
	uint32_t *peer_no = &holder->peer_no;
	const struct slice key = cid_slice(&v1);
	struct slice inlined;
	bool serves = false;

	*out = (struct holders){ 0 };
	if (block_is_inline(cid, &inlined)) /* every node has it, and anybody can make one */
		return true;
	if (memo_get(stored->memo, key, peer_no)) {
		if (*peer_no == NO_NODE)
			return true;
		/* A garbage collection may have removed the block. */
		if (!ask_node(stored, *peer_no, &v1, &serves, err))
			serves = false;
	}
	if (!serves) {
		if (!search(stored, &v1, mem, peer_no, err))
			return false;
		memo_put(stored->memo, key, *peer_no,
			 *peer_no == NO_NODE ? STORED_MISS_US : HIT_US);
	}
	if (*peer_no != NO_NODE)
		*out = (struct holders){ .at = holder, .n = 1, .cap = 1 };
	return true;
}

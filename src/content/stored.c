#include "content/stored.h"

#include <inttypes.h>
#include <stdatomic.h>

#include "base/alloc.h"
#include "content/forward.h"
#include "content/memo.h"
#include "dag/block_hash.h"
#include "kubo/classify.h"
#include "kubo/probes.h"

#define HIT_US      (10 * US_PER_S)
#define NO_FETCH_US US_PER_MIN     /* how long a node's setting is cached */
#define CHECK_US    (2 * US_PER_S) /* bounds the walk of a DAG that a client can cause */
#define NO_NODE     0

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

static void take_flag(void *flag, const json_t *object)
{
	*(bool *)flag = json_is_true(json_object_get(object, "Value"));
}

/* While one thread reads the setting, the others take it as off. */
static bool never_fetches(struct stored *stored, const struct failover *node, struct arena *mem)
{
	const struct slice key = slice_str(arena_printf(mem, "node %" PRIu32, node->peer_no));
	struct err ignored;
	bool is_set = false;
	uint32_t known;

	if (memo_get(stored->memo, key, &known))
		return known;
	memo_put(stored->memo, key, false, CHECK_US);
	if (node_ask(node->link, kubo_probe_command(PROBE_NO_FETCH, mem), CHECK_US, take_flag,
		     &is_set, &ignored))
		memo_put(stored->memo, key, is_set, NO_FETCH_US);
	return is_set;
}

static bool holds_dag(const struct failover *node, const char *cid, struct arena *mem)
{
	struct err why;

	return node_ask(node->link,
			arena_printf(mem, "dag/stat?offline=true&progress=false&arg=%s", cid),
			CHECK_US, NULL, NULL, &why) ||
	       kubo_dag_is_empty(&why);
}

static bool ask_node(struct stored *stored, uint32_t peer_no, const char *cid,
		     enum stored_need need, bool *serves, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct forward_request request = { .head = true,
						 .only_if_cached = true,
						 .root = cid,
						 .path = SLICE_LIT("?format=raw"),
						 .dag_path = SLICE_LIT(""),
						 .headers = SLICE_LIT("") };
	struct holder holder = { .peer_no = peer_no };
	struct forward f = { .failover = { .loads = stored->loads,
					   .via = VIA_GATEWAY,
					   .left = { .at = &holder, .n = 1, .cap = 1 } } };
	const bool answered = forward_start(&f, &request, mem, err);

	*serves = answered && f.head.status == 200;
	if (*serves && need == STORED_DAG)
		*serves =
			never_fetches(stored, &f.failover, mem) || holds_dag(&f.failover, cid, mem);
	forward_close(&f);
	return answered;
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

static bool search(struct stored *stored, const char *cid, enum stored_need need, struct arena *mem,
		   uint32_t *found, struct err *err)
{
	const struct holders nodes = nodes_to_ask(stored, mem);
	bool all_answered = nodes.n > 0 || err_set(err, ERR_UNAVAILABLE, "no node is up");

	*found = NO_NODE;
	for (size_t i = 0; i < nodes.n; i++) {
		bool serves;

		all_answered &= ask_node(stored, nodes.at[i].peer_no, cid, need, &serves, err);
		if (serves) {
			stored->last_hit = *found = nodes.at[i].peer_no;
			return true;
		}
	}
	return all_answered;
}

bool stored_find(struct stored *stored, const struct cid *cid, enum stored_need need,
		 struct arena *mem, struct holders *out, struct err *err)
{
	const struct cid v1 = cid_as_v1(cid);
	struct holder *holder = arena_new_of(mem, struct holder);
	uint32_t *peer_no = &holder->peer_no;
	char text[CID_TEXT_MAX];
	struct slice key, inlined;
	bool serves = false;

	*out = (struct holders){ 0 };
	if (block_is_inline(cid, &inlined)) /* every node has it, and anybody can make one */
		return true;
	cid_text(&v1, 0, text);
	key = slice_str(arena_printf(mem, "%s %d", text, (int)need));
	if (memo_get(stored->memo, key, peer_no)) {
		if (*peer_no == NO_NODE)
			return true;
		/* A garbage collection may have removed the block. */
		if (!ask_node(stored, *peer_no, text, STORED_BLOCK, &serves, err))
			serves = false;
	}
	if (!serves) {
		if (!search(stored, text, need, mem, peer_no, err))
			return false;
		memo_put(stored->memo, key, *peer_no,
			 *peer_no == NO_NODE ? STORED_MISS_US : HIT_US);
	}
	if (*peer_no != NO_NODE)
		*out = (struct holders){ .at = holder, .n = 1, .cap = 1 };
	return true;
}

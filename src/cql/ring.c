#include "cql/ring.h"

#include <stdlib.h>

#include "cql/value.h"

#define TOKEN_MAX_CHARS 20 /* "-9223372036854775808" */
#define REPLICAS_MAX    64 /* of a keyspace in one data centre; nobody has so many */

/* ---- nodes ------------------------------------------------------------------------------- */

static bool is_zero(struct slice address)
{
	for (size_t i = 0; i < address.len; i++)
		if (address.ptr[i])
			return false;
	return true;
}

static bool is_address(struct slice cell)
{
	return (cell.len == 4 || cell.len == 16) && !is_zero(cell);
}

uint32_t cql_ring_find(const struct cql_ring *ring, struct slice host_id)
{
	for (size_t i = 0; i < ring->n_nodes; i++)
		if (slice_eq(ring->nodes[i].host_id, host_id))
			return (uint32_t)i;
	return CQL_NO_NODE;
}

static bool read_token(struct slice text, int64_t *out)
{
	char digits[TOKEN_MAX_CHARS + 1] = { 0 };
	char *end;

	if (text.len == 0 || text.len > TOKEN_MAX_CHARS)
		return false;
	memcpy(digits, text.ptr, text.len);
	*out = strtoll(digits, &end, 10);
	return *end == '\0';
}

static void add_token(struct cql_ring *ring, int64_t token, uint32_t node)
{
	ring->tokens = arena_grow(ring->mem, ring->tokens, ring->n_tokens, &ring->cap_tokens,
				  sizeof(*ring->tokens));
	ring->tokens[ring->n_tokens++] = (struct cql_ring_token){ token, node };
}

void cql_ring_add(struct cql_ring *ring, const struct slice cells[CQL_NODE_CELLS])
{
	struct slice address = cells[CQL_NODE_RPC_ADDRESS], text;
	struct cql_items tokens;
	struct cql_node *node;
	int64_t token;

	if (!is_address(address)) /* 0.0.0.0: it listens everywhere */
		address = cells[CQL_NODE_PEER];
	if (cells[CQL_NODE_HOST_ID].len != 16 || !is_address(address) ||
	    cells[CQL_NODE_DC].len == 0 || !cells[CQL_NODE_RACK].ptr ||
	    !cql_get_items(cells[CQL_NODE_TOKENS], false, &tokens) ||
	    cql_ring_find(ring, cells[CQL_NODE_HOST_ID]) != CQL_NO_NODE) {
		ring->n_ignored++;
		return;
	}
	ring->nodes = arena_grow(ring->mem, ring->nodes, ring->n_nodes, &ring->cap_nodes,
				 sizeof(*ring->nodes));
	node = &ring->nodes[ring->n_nodes];
	*node = (struct cql_node){
		.host_id = arena_copy(ring->mem, cells[CQL_NODE_HOST_ID]),
		.address = arena_copy(ring->mem, address),
		.dc = arena_copy(ring->mem, cells[CQL_NODE_DC]),
		.rack = arena_copy(ring->mem, cells[CQL_NODE_RACK]),
	};
	while (cql_next_item(&tokens, &text)) {
		if (read_token(text, &token)) {
			add_token(ring, token, (uint32_t)ring->n_nodes);
			node->has_tokens = true;
		}
	}
	ring->n_nodes++;
}

static int compare_tokens(const void *a, const void *b)
{
	const struct cql_ring_token *x = a, *y = b;

	if (x->token != y->token)
		return x->token < y->token ? -1 : 1;
	return (x->node > y->node) - (x->node < y->node);
}

void cql_ring_close(struct cql_ring *ring)
{
	if (ring->n_tokens > 0)
		qsort(ring->tokens, ring->n_tokens, sizeof(*ring->tokens), compare_tokens);
}

/* ---- replication ------------------------------------------------------------------------- */

/* "3", or "3/1" where one of them is transient; 0: no number of replicas. */
static unsigned factor(struct slice text)
{
	unsigned n = 0;

	for (size_t i = 0; i < text.len && text.ptr[i] != '/'; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9' || n > REPLICAS_MAX)
			return 0;
		n = n * 10 + (unsigned)(text.ptr[i] - '0');
	}
	return n <= REPLICAS_MAX ? n : 0;
}

/* A list of racks in place of a number is one item for each: 'dc1:0': 'rack1', 'dc1:1': 'rack2'; an
 * empty one is 'dc1:-1': ''.  Takes the index off the key. */
static bool is_listed(struct slice *key, bool *empty)
{
	size_t n = key->len;

	while (n > 0 && key->ptr[n - 1] >= '0' && key->ptr[n - 1] <= '9')
		n--;
	*empty = n > 0 && key->ptr[n - 1] == '-';
	if (n == key->len || n < 2u + *empty || key->ptr[n - 1 - *empty] != ':')
		return false;
	key->len = n - 1 - *empty;
	return true;
}

static void take_rack(struct cql_replication *r, struct slice dc, struct arena *mem)
{
	size_t i = 0;

	while (i < r->n_dcs && !slice_eq(r->dcs[i].dc, dc))
		i++;
	if (i == r->n_dcs)
		r->dcs[r->n_dcs++] =
			(struct cql_dc_replicas){ .dc = arena_copy(mem, dc), .listed = true };
	r->dcs[i].n++;
}

static void take_dc(struct cql_replication *r, struct slice key, struct slice value,
		    struct arena *mem)
{
	bool empty;

	if (is_listed(&key, &empty)) {
		if (!empty)
			take_rack(r, key, mem);
	} else if (!slice_eq_str(value, "0")) {
		r->dcs[r->n_dcs++] = (struct cql_dc_replicas){
			.dc = arena_copy(mem, key),
			.n = factor(value),
		};
	}
}

void cql_replication_read(struct slice cell, struct arena *mem, struct cql_replication *out)
{
	struct slice class = { 0 }, key, value;
	unsigned all = 0;
	struct cql_items items, again;

	*out = (struct cql_replication){ 0 };
	if (!cql_get_items(cell, true, &items))
		return;
	out->dcs = arena_new_array(mem, struct cql_dc_replicas, items.left / 2);
	for (again = items; cql_next_item(&again, &key) && cql_next_item(&again, &value);) {
		if (slice_eq_str(key, "class"))
			class = value;
		else if (slice_eq_str(key, "replication_factor"))
			all = factor(value);
		else
			take_dc(out, key, value, mem);
	}
	if (slice_ends_with(class, "SimpleStrategy"))
		out->simple = all;
	if (!slice_ends_with(class, "NetworkTopologyStrategy"))
		out->n_dcs = 0;
}

/* ---- replicas ---------------------------------------------------------------------------- */

/* One data centre while the ring is walked for one token. */
struct dc_walk {
	struct slice dc;
	unsigned all, all_repeats; /* of the next two, at first */
	unsigned wanted;           /* replicas still to be found */
	unsigned repeats;          /* of these, how many may lie in a rack that has one */
	unsigned n_racks;          /* that have one */
	struct slice racks[REPLICAS_MAX];
};

static unsigned count(const struct cql_ring *ring, struct slice dc, bool racks)
{
	unsigned n = 0;

	for (size_t i = 0; i < ring->n_nodes; i++) {
		const struct cql_node *node = &ring->nodes[i];
		bool counts = node->has_tokens && slice_eq(node->dc, dc);

		for (size_t j = 0; racks && counts && j < i; j++)
			counts = !ring->nodes[j].has_tokens || !slice_eq(ring->nodes[j].dc, dc) ||
				 !slice_eq(ring->nodes[j].rack, node->rack);
		n += counts;
	}
	return n;
}

static bool rack_is_taken(const struct dc_walk *w, struct slice rack)
{
	for (unsigned i = 0; i < w->n_racks; i++)
		if (slice_eq(w->racks[i], rack))
			return true;
	return false;
}

/* Is this node, which is met for the first time, a replica? */
static bool take(struct dc_walk *w, const struct cql_node *node)
{
	if (w->wanted == 0 || !slice_eq(w->dc, node->dc))
		return false;
	if (rack_is_taken(w, node->rack)) {
		if (w->repeats == 0)
			return false;
		w->repeats--;
	} else {
		w->racks[w->n_racks++] = node->rack;
	}
	w->wanted--;
	return true;
}

struct replicas_walk {
	const struct cql_ring *ring;
	unsigned simple; /* wanted wherever they are */
	struct dc_walk *dcs;
	size_t n_dcs;
	unsigned wanted; /* all of them */
	uint32_t *met;   /* by node: 1 + the last token whose walk met it */
};

/* Fills in the replicas of the range that ends with token `first`. */
static void walk(struct replicas_walk *w, size_t first, uint32_t *out)
{
	unsigned found = 0;

	for (size_t d = 0; d < w->n_dcs; d++) {
		w->dcs[d].wanted = w->dcs[d].all;
		w->dcs[d].repeats = w->dcs[d].all_repeats;
		w->dcs[d].n_racks = 0;
	}
	for (size_t i = 0; i < w->ring->n_tokens && found < w->wanted; i++) {
		uint32_t node = w->ring->tokens[(first + i) % w->ring->n_tokens].node;
		bool is_one = w->simple > 0;

		if (w->met[node] == first + 1)
			continue;
		w->met[node] = (uint32_t)first + 1;
		for (size_t d = 0; d < w->n_dcs && !is_one; d++)
			is_one = take(&w->dcs[d], &w->ring->nodes[node]);
		if (is_one)
			out[found++] = node;
	}
	for (; found < w->wanted; found++)
		out[found] = CQL_NO_NODE;
}

static unsigned least(unsigned a, unsigned b)
{
	return a < b ? a : b;
}

struct cql_replicas cql_ring_replicas(const struct cql_ring *ring, const struct cql_replication *r)
{
	struct replicas_walk w = { .ring = ring, .n_dcs = r->simple ? 0 : r->n_dcs };
	struct cql_replicas out = { 0 };

	w.dcs = arena_new_array(ring->mem, struct dc_walk, w.n_dcs);
	w.met = arena_new_array(ring->mem, uint32_t, ring->n_nodes);
	w.simple = w.wanted = least(r->simple, (unsigned)ring->n_nodes);
	for (size_t d = 0; d < w.n_dcs; d++) {
		unsigned racks = count(ring, r->dcs[d].dc, true);
		unsigned n = r->dcs[d].listed ? 0 : r->dcs[d].n;

		w.dcs[d].dc = r->dcs[d].dc;
		w.dcs[d].all = least(n, count(ring, r->dcs[d].dc, false));
		w.dcs[d].all_repeats = n > racks ? n - racks : 0;
		w.wanted += w.dcs[d].all;
	}
	out.width = w.wanted;
	out.nodes = arena_new_array(ring->mem, uint32_t, ring->n_tokens *out.width);
	for (size_t t = 0; t < ring->n_tokens && out.width > 0; t++)
		walk(&w, t, out.nodes + t * out.width);
	return out;
}

const uint32_t *cql_replicas_of(const struct cql_ring *ring, const struct cql_replicas *replicas,
				int64_t token)
{
	size_t low = 0, high = ring->n_tokens;

	if (high == 0 || replicas->width == 0)
		return NULL;
	while (low < high) { /* the first token that is not below */
		size_t middle = low + (high - low) / 2;

		if (ring->tokens[middle].token < token)
			low = middle + 1;
		else
			high = middle;
	}
	return replicas->nodes + low % ring->n_tokens * replicas->width;
}

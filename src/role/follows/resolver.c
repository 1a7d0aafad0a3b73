#include "role/follows/resolver.h"

#include "content/names.h"
#include "service/deny.h"

#define ATTEMPTS 3

struct candidates {
	uint32_t *peers;
	size_t n, cap;
	bool outdated; /* a node is up, but its worker lacks the commands */
};

static struct candidates candidates_of(struct nodes *nodes, struct arena *mem)
{
	struct candidates c = { 0 };
	struct worker_node node;

	for (unsigned i = 0; nodes_at(nodes, i, &node); i++) {
		if (node.state != NODE_UP || node.peer_no == 0)
			continue;
		c.outdated |= !node.scrubs;
		if (!node.scrubs)
			continue;
		c.peers = arena_grow(mem, c.peers, c.n, &c.cap, sizeof(*c.peers));
		c.peers[c.n++] = node.peer_no;
	}
	return c;
}

/* The gate sees only the end of a path, so its root is checked here, before a node fetches it. */
static bool refuse_denied_root(struct name_resolver *r, const struct name_target *target,
			       struct arena *mem, struct resolution *out, struct err *err)
{
	const struct deny *deny = NULL;

	if (target->path.len > 0 && !deny_find(r->docs.store, &target->root, mem, &deny, err))
		return false;
	out->refused = deny != NULL;
	out->error = deny ? "the name points into content that is on the deny list" : NULL;
	return true;
}

static bool ask_node(struct name_resolver *r, struct name_lookup *lookup,
		     const struct ipns_name *name, struct resolution *out, struct err *err)
{
	struct name_target target;
	struct err why;

	*out = (struct resolution){ 0 };
	if (content_resolve_name(lookup, name, &target, &why)) {
		out->target.records = target.records;
		out->target.signed_record = target.signed_record;
		if (!refuse_denied_root(r, &target, lookup->mem, out, err))
			return false;
		if (out->refused || content_resolve_target(lookup, &target, &out->target.cid, &why))
			return true;
	}
	if (why.code == ERR_CANCELED) {
		*err = why;
		return false;
	}
	out->error = lookup->failure;
	out->detail = arena_printf(lookup->mem, "%s", why.text);
	return true;
}

bool name_resolver_resolve(void *resolver, const struct ipns_name *name, struct arena *mem,
			   struct resolution *out, struct err *err)
{
	struct name_resolver *r = resolver;
	const struct candidates c = candidates_of(r->nodes, mem);
	const size_t first = atomic_fetch_add(&r->turn, 1);
	const int64_t until_us = clock_mono_us(r->docs.clock) + r->timeout_us;

	*out = (struct resolution){
		.error = "no node is available to resolve the name",
		.detail = c.outdated ? "workers of an earlier release cannot resolve names" : NULL,
	};
	for (size_t i = 0; i < c.n && i < ATTEMPTS && out->error && !out->refused &&
			   clock_mono_us(r->docs.clock) < until_us;
	     i++) {
		CLEANUP(node_link_free)
		struct node_link *link =
			nodes_link(r->nodes, c.peers[(first + i) % c.n], NODE_READ);
		struct name_lookup lookup = { link, r->docs.clock, until_us, r->stopping, mem };

		if (link && !ask_node(r, &lookup, name, out, err))
			return false;
	}
	return true;
}

/* A denied root is not fetched.  The gate refuses it next. */
uint64_t name_resolver_measure(void *resolver, const struct cid *root)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(node_link_free) struct node_link *link = NULL;
	struct name_resolver *r = resolver;
	const struct candidates c = candidates_of(r->nodes, mem);
	struct name_lookup lookup = { .clock = r->docs.clock,
				      .until_us = clock_mono_us(r->docs.clock) + r->timeout_us / 2,
				      .stopping = r->stopping,
				      .mem = mem };
	const struct deny *deny;
	struct err ignored;
	uint64_t size;

	if (c.n == 0 || !deny_find(r->docs.store, root, mem, &deny, &ignored) || deny)
		return 0;
	link = nodes_link(r->nodes, c.peers[atomic_fetch_add(&r->turn, 1) % c.n], NODE_READ);
	lookup.node = link;
	return link && content_claimed_size(&lookup, root, &size, &ignored) ? size : 0;
}

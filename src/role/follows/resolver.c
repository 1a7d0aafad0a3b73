#include "role/follows/resolver.h"

#include "base/log.h"
#include "base/percent.h"
#include "content/names.h"
#include "service/deny.h"

#define ATTEMPTS 3

struct candidates {
	uint32_t *peers;
	size_t n, cap;
};

static struct candidates candidates_of(struct nodes *nodes, struct arena *mem)
{
	struct candidates c = { 0 };
	struct worker_node node;

	for (unsigned i = 0; nodes_at(nodes, i, &node); i++) {
		if (node.state != NODE_UP || node.peer_no == 0)
			continue;
		c.peers = arena_grow(mem, c.peers, c.n, &c.cap, sizeof(*c.peers));
		c.peers[c.n++] = node.peer_no;
	}
	return c;
}

struct attempts { /* on up to ATTEMPTS nodes, within one timeout */
	struct name_resolver *resolver;
	struct candidates candidates;
	size_t first, made;
	struct name_lookup lookup;
};

static struct attempts attempts_begin(struct name_resolver *r, struct arena *mem)
{
	return (struct attempts){ .resolver = r,
				  .candidates = candidates_of(r->nodes, mem),
				  .first = atomic_fetch_add(&r->turn, 1),
				  .lookup = { .clock = r->docs.clock,
					      .until_us =
						      clock_mono_us(r->docs.clock) + r->timeout_us,
					      .stopping = r->stopping,
					      .mem = mem } };
}

static void attempts_end_at_scope_end(struct attempts *a)
{
	node_link_free(a->lookup.node);
}

/* Links a->lookup to the next node.  False if none is left. */
static bool attempts_next(struct attempts *a)
{
	const struct candidates *c = &a->candidates;

	node_link_free(TAKE(a->lookup.node));
	if (clock_mono_us(a->lookup.clock) >= a->lookup.until_us)
		return false;
	while (!a->lookup.node && a->made < c->n && a->made < ATTEMPTS)
		a->lookup.node = nodes_link(a->resolver->nodes,
					    c->peers[(a->first + a->made++) % c->n], NODE_READ);
	return a->lookup.node != NULL;
}

/* ---- followed names ---- */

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

static bool refuse_denied_name(struct name_resolver *r, const struct ipns_name *name,
			       struct resolution *out, struct err *err)
{
	bool is_denied;

	if (!deny_has_name(r->docs.store, name, &is_denied, err))
		return false;
	if (is_denied)
		*out = (struct resolution){ .refused = true, .error = FOLLOW_NAME_DENIED };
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
		for (size_t i = 0; i < target.records.n; i++)
			if (!refuse_denied_name(r, &target.records.at[i].key, out, err))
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
	CLEANUP(attempts_end) struct attempts a = attempts_begin(resolver, mem);

	*out = (struct resolution){ .error = "no node is available to resolve the name" };
	if (!refuse_denied_name(resolver, name, out, err))
		return false;
	while (out->error && !out->refused && attempts_next(&a))
		if (!ask_node(resolver, &a.lookup, name, out, err))
			return false;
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

/* ---- sites ---- */

#define VALUE_SHOWN 200 /* bytes */

/* Anybody who has the key or the domain chooses this text. */
static const char *shown(struct slice value, struct arena *mem)
{
	return percent_encode_as(SLICE_OF(value.ptr,
					  value.len < VALUE_SHOWN ? value.len : VALUE_SHOWN),
				 PERCENT_KEEP_VISIBLE, mem);
}

static bool goes_on(const struct attempts *a, struct err *err)
{
	return !atomic_load(a->lookup.stopping) ||
	       err_set(err, ERR_CANCELED, "the server is stopping");
}

/* Replaces *newest if the node finds a later record. */
static void look_for_record(struct name_lookup *lookup, const struct ipns_name *key,
			    struct site_sighting *newest)
{
	struct signed_record as_signed;
	struct ipns_record record;
	struct name_value value;
	struct err ignored;
	struct slice text;

	if (!content_get_record(lookup, key, &record, &as_signed, &text, &ignored) ||
	    record.sequence < newest->sequence)
		return;
	*newest = (struct site_sighting){ .record = as_signed,
					  .sequence = record.sequence,
					  .value = shown(text, lookup->mem) };
	if (name_value_parse(text, &value, &ignored) && !value.is_name && value.path.len == 0)
		newest->target = value.cid;
}

static bool announce(void *resolver, const struct ipns_name *key, struct slice record,
		     int64_t sequence, struct arena *mem, struct announcement *out, struct err *err)
{
	CLEANUP(attempts_end) struct attempts a = attempts_begin(resolver, mem);

	*out = (struct announcement){ .detail = "no node is up" };
	while (out->seen.sequence <= sequence && attempts_next(&a)) {
		struct err why = { 0 };

		out->is_done = record.len > 0 && content_put_record(&a.lookup, key, record, &why);
		if (out->is_done)
			break;
		out->detail = arena_printf(mem, "name/put: %s", why.text);
		look_for_record(&a.lookup, key, &out->seen);
	}
	return goes_on(&a, err);
}

static bool names_key(struct slice text, const struct ipns_name *key)
{
	struct name_value value;

	if (!name_value_parse(text, &value, &(struct err){ 0 }))
		return false;
	return value.is_name && value.path.len == 0 && strcmp(value.name.text, key->text) == 0;
}

/* One node with a broken resolver must not take a site down, so a missing record counts only if no other node finds it. */
static bool read_dnslink(void *resolver, const struct ipns_name *domain,
			 const struct ipns_name *key, struct arena *mem, enum dnslink *out,
			 const char **error, struct err *err)
{
	CLEANUP(attempts_end) struct attempts a = attempts_begin(resolver, mem);

	*out = DNSLINK_UNKNOWN;
	*error = "no node could look up its TXT record";
	while (attempts_next(&a)) {
		struct slice text;
		struct err why;

		if (content_get_dnslink(&a.lookup, domain, &text, &why)) {
			*out = names_key(text, key) ? DNSLINK_OURS : DNSLINK_OTHER;
			*error = *out == DNSLINK_OURS ? ""
						      : arena_printf(mem, "its TXT record names %s",
								     shown(text, mem));
			break;
		}
		if (strstr(why.text, "could not find a TXT record")) {
			*out = DNSLINK_NONE;
			*error = arena_printf(mem, "_dnslink.%s has no TXT record", domain->text);
		} else if (strstr(why.text, "more than one")) {
			*error = "it has more than one dnslink record";
		} else {
			log_warn("cannot look up the DNSLink record of %s: %s", domain->text,
				 why.text);
		}
	}
	return goes_on(&a, err);
}

struct site_network name_resolver_network(struct name_resolver *resolver)
{
	return (struct site_network){ .announce = announce,
				      .read_dnslink = read_dnslink,
				      .ctx = resolver };
}

#include "content/links.h"

#include <assert.h>
#include <pthread.h>
#include <sys/queue.h>

#include "auth/bytes.h"
#include "base/alloc.h"
#include "base/buf.h"
#include "base/fair_lru.h"
#include "base/map.h"
#include "dag/block_links.h"

#define BYTES_PER_BUCKET 128
#define MAP_ENTRY_BYTES  64 /* an estimate */

struct tag { /* a keyed hash */
	uint64_t words[2];
};

struct link {
	struct tag child;
	struct parent *parent;
	LIST_ENTRY(link) in_bucket; /* newest first */
};

struct parent { /* a served block, below one root */
	struct fair_entry lru;
	enum link_kind kind;
	struct link_route route;
	struct link *links;
	size_t n_links;
};

LIST_HEAD(bucket, link);

struct links {
	uint64_t secret;
	size_t max_bytes, n_buckets;

	pthread_mutex_t lock; /* guards what follows */
	struct fair_lru lru;
	struct map parents; /* by parent_tag() */
	struct bucket *buckets;
};

struct link_route link_route_extend(struct link_route route, const struct cid *next,
				    struct arena *mem)
{
	struct link_route out = { .at = arena_new_array(mem, struct cid, route.n + 1) };

	assert(route.n <= LINK_ROUTE_MAX);
	for (size_t i = 0; i < route.n; i++)
		if (i != 1 || route.n < LINK_ROUTE_MAX)
			out.at[out.n++] = route.at[i];
	out.at[out.n++] = *next;
	return out;
}

struct links *links_new(size_t max_bytes, uint64_t secret)
{
	struct links *links = xcalloc(1, sizeof(*links));

	links->secret = secret;
	links->max_bytes = max_bytes;
	links->n_buckets = max_bytes / BYTES_PER_BUCKET + 1;
	links->buckets = xcalloc(links->n_buckets, sizeof(*links->buckets));
	pthread_mutex_init(&links->lock, NULL);
	return links;
}

static void remove_parent(struct links *links, struct parent *parent)
{
	for (size_t i = 0; i < parent->n_links; i++)
		LIST_REMOVE(&parent->links[i], in_bucket);
	fair_lru_remove(&links->lru, &parent->lru);
	xfree(parent->links);
	xfree(parent->route.at);
	map_remove(&links->parents, parent);
}

void links_free(struct links *links)
{
	if (!links)
		return;
	while (links->parents.n > 0)
		remove_parent(links, map_first(&links->parents));
	map_free(&links->parents);
	fair_lru_free(&links->lru);
	pthread_mutex_destroy(&links->lock);
	xfree(links->buckets);
	xfree(links);
}

/* ---- tags ---- */

static struct tag tag_of(const struct links *links, struct slice first, struct slice second)
{
	const struct slice parts[] = { MAP_KEY(links->secret), first, second };
	const struct digest digest = digest_of_parts(parts, ARRAY_LEN(parts));
	struct tag tag;

	memcpy(&tag, digest.bytes, sizeof(tag));
	return tag;
}

/* The codec counts: under another one the same bytes could link to anything. */
static struct tag child_tag(const struct links *links, const struct cid *child)
{
	const struct cid v1 = cid_as_v1(child);

	return tag_of(links, cid_slice(&v1), SLICE_LIT(""));
}

static struct tag parent_tag(const struct links *links, enum link_kind kind,
			     struct link_route route)
{
	assert(route.n > 0);
	return tag_of(links, kind == LINK_ROUTED ? cid_slice(&route.at[0]) : SLICE_LIT(""),
		      cid_slice(&route.at[route.n - 1]));
}

static struct bucket *bucket_of(const struct links *links, struct tag child)
{
	return &links->buckets[child.words[0] % links->n_buckets];
}

static struct link *newest_link(const struct links *links, enum link_kind kind, struct tag child,
				size_t skip)
{
	struct link *link = LIST_FIRST(bucket_of(links, child));

	for (; link; link = LIST_NEXT(link, in_bucket))
		if (memcmp(&link->child, &child, sizeof(child)) == 0 &&
		    link->parent->kind == kind && skip-- == 0)
			break;
	return link;
}

/* ---- adding ---- */

struct children {
	const struct links *links;
	struct map tags; /* a set, because a file of zeros repeats one link */
};

static void add_child(void *children, const struct cid *child)
{
	struct children *c = children;
	const struct tag tag = child_tag(c->links, child);

	map_ensure(&c->tags, MAP_KEY(tag), 1);
}

static void insert_parent(struct links *links, struct slice owner, enum link_kind kind,
			  struct link_route route, const struct map *children)
{
	const struct tag tag = parent_tag(links, kind, route);
	const size_t route_bytes = route.n * sizeof(*route.at);
	struct parent *parent = map_get(&links->parents, MAP_KEY(tag));

	if (parent)
		remove_parent(links, parent);
	parent = map_ensure(&links->parents, MAP_KEY(tag), sizeof(*parent));
	*parent = (struct parent){
		.kind = kind,
		.route = { .at = memcpy(xmalloc(route_bytes), route.at, route_bytes),
			   .n = route.n },
		.links = xcalloc(children->n, sizeof(struct link)),
	};
	for (const void *child = map_first(children); child; child = map_next(child)) {
		struct link *link = &parent->links[parent->n_links++];

		memcpy(&link->child, map_key(child).ptr, sizeof(link->child));
		link->parent = parent;
		LIST_INSERT_HEAD(bucket_of(links, link->child), link, in_bucket);
	}
	fair_lru_add(&links->lru, &parent->lru, owner,
		     MAP_ENTRY_BYTES + sizeof(*parent) + route_bytes +
			     children->n * sizeof(struct link));
}

void links_add(struct links *links, struct slice owner, struct link_route route, struct slice block)
{
	struct children children = { .links = links };

	assert(route.n > 0 && route.n <= LINK_ROUTE_MAX);
	if (block_links(&route.at[route.n - 1], block, add_child, &children) &&
	    children.tags.n > 0) {
		pthread_mutex_lock(&links->lock);
		insert_parent(links, owner, LINK_ROUTED, route, &children.tags);
		while (links->lru.bytes > links->max_bytes)
			remove_parent(links, CONTAINER_OF(fair_lru_victim(&links->lru),
							  struct parent, lru));
		pthread_mutex_unlock(&links->lock);
	}
	map_free(&children.tags);
}

/* ---- finding ---- */

bool links_find(struct links *links, enum link_kind kind, const struct cid *child, size_t skip,
		struct arena *mem, struct link_route *out)
{
	const struct tag tag = child_tag(links, child);
	const struct link *link;

	pthread_mutex_lock(&links->lock);
	link = newest_link(links, kind, tag, skip);
	if (link) {
		struct parent *parent = link->parent;

		fair_lru_touch(&parent->lru);
		out->n = parent->route.n;
		out->at = memcpy(arena_new_array(mem, struct cid, out->n), parent->route.at,
				 out->n * sizeof(*out->at));
	}
	pthread_mutex_unlock(&links->lock);
	return link != NULL;
}

void links_detach(struct links *links, struct link_route route)
{
	const struct tag tag = parent_tag(links, LINK_ROUTED, route);
	const struct link_route block = { .at = &route.at[route.n - 1], .n = 1 };
	struct map children = { 0 };
	struct parent *parent;

	pthread_mutex_lock(&links->lock);
	parent = map_get(&links->parents, MAP_KEY(tag));
	if (parent) {
		for (size_t i = 0; i < parent->n_links; i++)
			map_ensure(&children, MAP_KEY(parent->links[i].child), 1);
		insert_parent(links, fair_lru_owner(&parent->lru), LINK_DETACHED, block, &children);
		remove_parent(links, parent);
	}
	pthread_mutex_unlock(&links->lock);
	map_free(&children);
}

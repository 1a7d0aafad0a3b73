/* fake_kubo_node.h -- what the nodes of fake_kubo.h hold; for fake_kubo*.c alone. */
#pragma once

#include <stddef.h>

#include "lib/fake_kubo.h"
#include "model/cid.h"

/* Things that begin with `const char *cid`, in its order. */
struct cid_set {
	void **at;
	size_t n, cap;
};
void *cid_set_find(const struct cid_set *set, const char *cid); /* NULL: is not there */
void cid_set_put(struct cid_set *set, void *thing);             /* is not there yet */
void *cid_set_take(struct cid_set *set, const char *cid);       /* NULL: is not there */

struct content {
	const char *cid;
	uint64_t size_bytes, blocks;
	bool is_large;
	enum fake_gap gap;
};

struct item { /* of one CID on one node */
	const char *cid;
	int64_t fetch_us;
	bool only_root; /* fake_kubo_only_root() */
	bool local;
	bool in_mfs;
	uint64_t arrived; /* blocks of large content that is not local yet */
	enum fake_damage damage;
};

struct fake_node {
	struct cid_set pins;   /* struct kubo_pin */
	struct cid_set claims; /* likewise; claims and holders */
	struct cid_set items;  /* struct item */
	int64_t default_fetch_us;
	int64_t down_until_us;
	struct fake_kubo_knobs knobs;
	struct fake_kubo_seen seen;
};

/* Whether it is the CID of a claim (model/claim_token.h). */
bool fake_is_claim(const char *cid);
/* Whether it is that of a holder (model/root_block.h), and of which content. */
bool fake_held_by(const char *holder, struct cid_string *out);
bool fake_is_auxiliary(const char *cid); /* either */

void fake_node_free(struct fake_node *node);
struct item *fake_node_item(struct fake_node *node, const char *cid); /* made if new */
struct kubo_pin *fake_node_pin(const struct fake_node *node, const char *cid);
struct kubo_pin *fake_node_anchor(const struct fake_node *node, const char *cid);
struct kubo_pin *fake_node_holder(const struct fake_node *node, const char *cid);
/* The same as fake_node_item(), but a raw CID also stands for another with its multihash. */
struct item *fake_node_block(struct fake_node *node, const char *cid);
void fake_node_put_pin(struct fake_node *node, const char *cid, enum kubo_type type,
		       const char *name);
void fake_node_drop_pin(struct fake_node *node, const char *cid);
/* Removes what was fetched and is not pinned; how many blocks of `contents` that was. */
uint64_t fake_node_collect(struct fake_node *node, const struct cid_set *contents);
/* The bytes that its node has of an item. */
uint64_t item_bytes(const struct item *item, const struct cid_set *contents);
uint64_t fake_node_used(const struct fake_node *node, const struct cid_set *contents);
struct content content_of(const struct cid_set *contents, const char *cid);

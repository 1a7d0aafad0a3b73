/*
 * node_checks.h -- the results of checking how each Kubo node is set up (rule R19).
 *
 * Each node has one document, so every server shows the same results.  Three checks concern several
 * nodes: a document holds what was observed, and their results are derived when the documents are read.
 * nodes/checkup.h runs the checks.
 */
#pragma once

#include "service/documents.h"

enum node_check {
	NODE_CHECK_CONNECT,      /* it can connect to the other nodes */
	NODE_CHECK_IDENTITY,     /* no other repository uses its peer ID */
	NODE_CHECK_IMPORT,       /* an upload gets the same CID as on the other nodes */
	NODE_CHECK_COMMANDS,     /* its credentials and any proxy allow all that Pinfold needs */
	NODE_CHECK_GATEWAY,      /* its gateway serves files, if Pinfold's gateway is on */
	NODE_CHECK_HASH_ON_READ, /* Datastore.HashOnRead is set */
	NODE_CHECK_STORAGE_MAX,  /* Datastore.StorageMax is not Kubo's default */
	NODE_CHECK_OWN_GC,       /* Kubo does not collect garbage by itself */
	NODE_CHECK_VERSION,      /* its version has no known vulnerabilities */
	NODE_CHECK_DISK,         /* Datastore.StorageMax fits on its disk */
	NODE_CHECK_ADDRESS,      /* its URL leads to no other node */
	NODE_CHECK_BLOCK_STORE,  /* no other node uses its block store */
	NODE_CHECK_FINDABLE, /* the public network can find its content, if it has joined that */
	NODE_CHECK_REACHABILITY, /* whether others can dial it; this and the rest never fail */
	NODE_CHECK_PROVIDING,    /* whether it announces its content */
	NODE_CHECK_FILESTORE,    /* whether its copies may depend on files outside its repository */
	NODE_CHECK_BROWSERS,     /* whether a browser can dial it */
	NODE_CHECKS
};

/* The checks below this value can fail. */
#define NODE_CHECKS_THAT_FAIL NODE_CHECK_REACHABILITY

enum node_verdict {
	VERDICT_NOT_CHECKED, /* the node, its credentials or its worker did not allow it */
	VERDICT_OK,
	VERDICT_NOTE, /* worth knowing, but nobody must act */
	VERDICT_FAILED,
	NODE_VERDICTS
};

/* "connect", "hash_on_read" and so on.  The names are stored and appear in the API. */
const char *node_check_name(enum node_check check);

/* "not_checked", "ok", "note" or "failed". */
const char *node_verdict_name(enum node_verdict verdict);

struct node_result {
	enum node_verdict verdict;
	const char *detail; /* one sentence, with Kubo's reason; NULL: none */
	const char *remedy; /* NULL: none */
};

/* Another node to which there is no connection, whichever of the two dials. */
struct node_gap {
	uint32_t peer;
	const char *reason;
};

#define SHARERS_MAX       8   /* that are recorded of one node */
#define SHARERS_ASKED_MAX 256 /* nodes in one search; among more, each search asks others */

struct sharers { /* the other nodes that use a node's block store */
	uint32_t peers[SHARERS_MAX];
	size_t n;
};

/* Adds a peer unless the list has it, or is full.  Pure. */
void sharers_add(struct sharers *sharers, uint32_t peer);

struct node_dismissed {          /* what an operator has seen, and wants no item for */
	uint32_t checks;         /* a bit for each; it ends when its check passes */
	uint64_t corrupt_blocks; /* the node's count at that time */
};

struct node_findings {
	uint32_t peer;
	int64_t checked_at; /* wall; 0: only other nodes have tried to connect to it */
	struct node_result results[NODE_CHECKS];
	const char *import; /* its settings that decide an upload's CID; NULL: not to be compared */
	struct node_gap *gaps;
	size_t n_gaps;
	bool relayed; /* copies cross its gaps through the server */
	struct sharers
		sharers; /* after a comparison, also those whose own checks have found this node */
	struct node_dismissed dismissed;
};

/* Whether the result of a check belongs on the attention list.  Pure. */
bool node_check_needs_attention(const struct node_findings *findings, enum node_check check);

/* The body of its document, which the caller releases.  Pure. */
json_t *node_findings_encode(const struct node_findings *findings);

/* Reads a document into `mem`.  A part that is malformed or unknown counts as not checked.  Pure. */
struct node_findings node_findings_decode(uint32_t peer, const json_t *body, struct arena *mem);

/* Derives the results that concern several nodes from the findings of all members.  Pure. */
void node_findings_compare(struct node_findings *all, size_t n, struct arena *mem);

/* The findings of the members that have any, compared and sorted by peer.  Two reads of the store. */
bool node_findings_list(const struct documents *docs, struct arena *mem, struct node_findings **out,
			size_t *n, struct err *err) MUST_CHECK;

/* One member that shares the peer's block store, by the stored findings; 0: none.  Two reads of the store. */
bool node_sharer_read(const struct documents *docs, uint32_t peer, uint32_t *out,
		      struct err *err) MUST_CHECK;

/* The findings of one peer in such a list, or NULL. */
const struct node_findings *node_findings_of(const struct node_findings *all, size_t n,
					     uint32_t peer);

/* Stores the gaps of a node, also in the documents of the nodes at their other ends.  It replaces the
 * other findings too, unless `checked_at` is 0.  Nothing is written if nothing has changed. */
bool node_findings_save(const struct documents *docs, const struct node_findings *findings,
			struct err *err) MUST_CHECK;

/* Adds the checks to those that are dismissed.  A count of corrupt blocks above 0 replaces the dismissed one. */
bool node_findings_dismiss(const struct documents *docs, uint32_t peer, struct node_dismissed more,
			   struct err *err) MUST_CHECK;

/* The document that acknowledges the pins of another store on the nodes. */
static inline struct doc_name other_store_name(struct slice store_id)
{
	return (struct doc_name){ .kind = DOCUMENT_OTHER_STORE,
				  .scope = SLICE_LIT("all"),
				  .key = store_id };
}

/* The first of these ids, each followed by a space, that is no key of those documents; empty: none.  Pure. */
struct slice other_store_unacknowledged(struct slice ids, const json_t *acknowledged);

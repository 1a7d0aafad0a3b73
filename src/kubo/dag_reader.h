/*
 * dag_reader.h -- reads the verified blocks of a DAG from Kubo, depth first and each once (rule R18).  Pure: it names the
 * calls, and its caller makes them, one at a time.
 *
 * It tracks the open links, so it ends only when every block has arrived, whatever a proxy has dropped.  An export merely
 * saves calls.  When one fails, ends early or has another block, the wanted block is read alone, and only that read
 * can show damage.
 *
 * Exports are local-only.  Kubo's other exports need memory with the square of the DAG's depth, and Kubo before 0.42 has
 * no others, so a deep export is ended too.  A local-only export reads a repeated subtree again without sending it,
 * and is ended before that takes long.  The reader then goes on from the open links.
 *
 * Kubo checks the hashes that block_can_check() does not cover, and decodes the links of unusual codecs.
 */
#pragma once

#include "dag/car_blocks.h"
#include "kubo/kubo.h"

#define DAG_EXPORT_DEPTH_MAX 512                  /* blocks below the root of one export */
#define DAG_EXPORT_REPEATS   ((uint64_t)32 << 20) /* their cost between two new blocks */

struct dag_reader_options {
	struct cid root;
	bool only_root;
	bool by_blocks; /* it makes no export */
	bool fetches;   /* the node gets missing blocks from the network */
	bool repeats;   /* a block is given wherever it occurs */
	uint64_t salt;  /* as for open_links_new() */
};

enum dag_read_kind {
	DAG_READ_CALL,   /* end the running call, if there is one, and make this one */
	DAG_READ_INPUT,  /* pass on more of the running call's reply, or its end */
	DAG_READ_BLOCK,  /* the next block */
	DAG_READ_FAILED, /* go on with dag_reader_retry() or dag_reader_skip() */
	DAG_READ_END,
};

struct dag_read {
	enum dag_read_kind kind;
	const char *command;    /* of a call, as in struct kubo_request */
	struct car_block block; /* of a failure, only the CID */

	/* Of a failure.  It is KUBO_NOT_LOCAL or KUBO_CORRUPT for damage, and KUBO_BAD_REQUEST or KUBO_UNKNOWN for a block that
	 * no node could give. */
	enum kubo_outcome outcome;
	bool is_unreadable; /* with KUBO_NOT_LOCAL: the block is there, but Kubo cannot read it */
	char text[KUBO_TEXT_MAX + 1];
};

struct dag_reader;

/* Its first step is a call. */
struct dag_reader *dag_reader_new(const struct dag_reader_options *options);
void dag_reader_free(struct dag_reader *r); /* NULL is fine */
DEFINE_CLEANUP(struct dag_reader, dag_reader_free)

/* The next step.  It and its block are valid until the next call of this or of dag_reader_input(). */
const struct dag_read *dag_reader_next(struct dag_reader *r);

/* The buffer to which the body of a reply with status 200 is appended. */
struct buf *dag_reader_input(struct dag_reader *r);

/* The reply has ended.  `error` is Kubo's own message, or NULL. */
void dag_reader_end_call(struct dag_reader *r, const char *error);

/* Whether the running call is an export.  If that breaks, it may be ended without an error, as no block is lost by that. */
bool dag_reader_is_exporting(const struct dag_reader *r);

/* Reads the wanted block anew, after a failure or a call that has broken.  Another node may be asked. */
void dag_reader_retry(struct dag_reader *r);

/* Leaves out the block that has failed, and all below it. */
void dag_reader_skip(struct dag_reader *r);

/* Whether a block was given or skipped already. */
bool dag_reader_has_met(const struct dag_reader *r, const struct cid *cid);

/* The block that is being read, or has failed.  NULL after the last. */
const struct cid *dag_reader_wanted(struct dag_reader *r);

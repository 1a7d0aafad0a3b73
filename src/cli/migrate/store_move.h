/*
 * store_move.h -- the state of another Pinfold store besides its pins, on its way to the server.
 *
 * migrate/move_rules.h has the order of the steps.  Functions that return an exit code have already
 * printed the error.
 */
#pragma once

#include "cli/migrate/migration.h"
#include "cli/offline.h"
#include "migrate/move_rows.h"
#include "records/offsite_record.h"

enum move_doubt { DOUBT_NONE, DOUBT_BILLING, DOUBT_RESTORED }; /* what the target must wait for */

struct store_move {
	struct migration *m;
	struct offline *from;
	bool stale; /* the source is a backup, or was restored from one */
	struct peer_row *peers;
	size_t n_peers;

	struct move move;
	struct offsite_folder folder; /* of the source; its name is NULL without an off-site copy */
	uint64_t history;             /* see struct move_source */
	struct keys *keys;
	json_t *source_keys;

	/* Whose restrictions stay behind, as the names of an object.  ALL_OWNERS stands for all. */
	json_t *held_owners, *held_subjects;
	uint64_t left[DOCUMENT_KINDS]; /* documents that cannot be merged */
	uint64_t rows;                 /* sent so far */
};

/* Asks the server how this source moves, and says so.  The first five members are set.
 * store_move_close() must follow, whatever the result. */
enum exit_code store_move_open(struct store_move *s);
void store_move_close(struct store_move *s);

/* Tells the server that a stage is done. */
enum exit_code store_move_reach(struct store_move *s, enum move_stage stage, enum move_doubt doubt);

/* The server's number for a peer of the source; 0 if it does not have that node. */
uint32_t store_move_peer_no(const struct store_move *s, uint32_t peer_no);

/* Whether a credential of this owner and subject would lose a restriction. */
bool store_move_holds(const struct store_move *s, struct slice owner, struct slice subject);

/* ---- batches of rows ---- */

typedef void row_outcome_fn(struct store_move *s, const void *row, enum row_outcome was,
			    struct arena *mem);

struct row_batch { /* zeroed but for the first five members */
	struct store_move *s;
	enum table table;
	bool write, replace;
	row_outcome_fn *outcome; /* NULL: rows that differ, or fail a verification, are counted */

	struct buf json;
	struct arena *mem;
	const void **rows;
	size_t n;
	uint64_t wrong;
};

/* Queues a copy of the row, and sends the batch when it is full. */
enum exit_code row_batch_add(struct row_batch *b, const void *row);

/* Sends the rest unless `code` is a failure, reports the count of wrong rows, and frees the batch. */
enum exit_code row_batch_end(struct row_batch *b, enum exit_code code);

/* Calls `fn` for each row of a table of the source, until it fails. */
typedef enum exit_code source_row_fn(void *ctx, const void *row, struct arena *mem);
enum exit_code each_source_row(struct store_move *s, enum table table, source_row_fn *fn,
			       void *ctx);

/* ---- store_documents.c ---- */

/* Moves the documents of one step. */
enum exit_code store_move_documents(struct store_move *s, enum move_step step);

/* Repeats the source's open warnings about corrupt blocks.  The server's workers keep their own counts. */
enum exit_code store_move_report_corrupt_blocks(struct store_move *s);

/* Lists the documents that were left behind. */
void store_move_report_left(struct store_move *s);

/* ---- store_owners.c ---- */

/* Fails if the server has another owner with the name of one of the source's, unless the operator has
 * confirmed that they are the same.  It changes nothing, and comes before store_move_open(). */
enum exit_code store_move_check_names(struct store_move *s);

/* Makes the server remember the names of a merge, so that the command can be repeated. */
enum exit_code store_move_record_names(struct store_move *s);

/* ---- store_history.c ---- */

/* The fingerprint of the source's usage events. */
enum exit_code store_history_fingerprint(struct store_move *s, uint64_t *out);

/* Moves the usage events, the removed pins, the audit log and the webhooks' logs. */
enum exit_code store_move_history(struct store_move *s);

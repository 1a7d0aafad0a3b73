/*
 * keeper.h -- the role that writes, checks and deletes the off-site copy (decision 0380).  Thread-safe.
 *
 * One server has the lease and does all of it, in three kinds of step:
 *
 *	lead    the lease, hints, orders and the status; it never waits for the bucket
 *	scan    the marker, backups of the store, and the walks that find what hints have missed
 *	work    visits one CID of the queue
 *
 * A fourth step runs on every server, and renews the mark that keeps other installations from writing (mark.h).
 */
#pragma once

#include "nodes/nodes.h"
#include "offsite/objects.h"
#include "service/documents.h"

#define OFFSITE_THREADS 4 /* that work; one owner gets all but one */

struct keeper_options { /* what it points to outlives the keeper */
	struct documents docs;
	struct nodes *nodes;
	struct objects_options place;
	const char *zone;
	const char *store_dir, *backup_key; /* without either, no backup is sent */
	uint64_t rate;                      /* bytes per second; 0: no limit */
	uint64_t default_quota;
	int64_t keep_us;
	bool is_shared;          /* other servers are active too */
	void (*wake)(void *ctx); /* the threads that scan and work */
	/* The files of a CID were found, and may be what a copy waits for. */
	void (*found)(void *ctx, const struct cid_view *view);
	void *ctx;
};

struct keeper;

/* ERR_INVALID for bad options. */
bool keeper_new(const struct keeper_options *options, struct keeper **out,
		struct err *err) MUST_CHECK;
void keeper_free(struct keeper *k); /* NULL is fine */

/* The requests or the copies of a CID have changed.  It reads nothing. */
void keeper_hint(struct keeper *k, struct slice cid);

/* The steps.  The first three have one thread each. */
void keeper_mark(struct keeper *k, int64_t *due_us);
bool keeper_lead(struct keeper *k, int64_t *due_us, struct err *err) MUST_CHECK;
bool keeper_scan(struct keeper *k, int64_t *due_us, struct err *err) MUST_CHECK;
void keeper_work(struct keeper *k, int64_t *due_us);

/* After the last keeper_lead(): aborts the other steps, and gives the lease back. */
void keeper_resign(struct keeper *k);

/*
 * attention.h -- the one list of what needs a person (rule R19), for the API, the metric and the log.
 *
 * Each server runs the checks of check.h against the store and keeps their findings in memory.  A
 * check goes through its rows a page at a time, and rests in proportion to what it has read.  A
 * reader therefore pays for one page of each check at most.  Thread-safe.
 */
#pragma once

#include "base/metrics.h"
#include "nodes/nodes.h"
#include "planning/unplaced.h"
#include "role/attention/backlog.h"
#include "role/attention/findings.h"
#include "service/job_reports.h"
#include "service/leftovers.h"
#include "service/owners.h"
#include "service/peers.h"
#include "slo/slo.h"

struct attention_options { /* what they point to outlives the list */
	struct store *store;
	struct clock *clock;
	struct metrics *metrics;       /* may be NULL */
	struct nodes *nodes;           /* may be NULL */
	struct peer_watch *peer_watch; /* may be NULL */
	struct leftovers *leftovers;   /* may be NULL */
	int64_t peer_up_us;
	uint64_t keep_free_bytes;
	struct owner_bounds bounds; /* of owners that have none of their own */
	int32_t rf_min;             /* likewise */
	const char *store_dir;      /* of an embedded store on disk; otherwise NULL */
	bool has_own_worker;
	bool has_offsite, has_backup_key;
	const char *gateway_url_problem; /* NULL: none */
	bool gateway_serves_stored;
	int64_t max_traffic; /* of an owner without a cap of its own */
	const char *
		report_id; /* of this process's stored failing jobs; NULL: it is alone on its store */

	/* Numbers of all servers together.  Each may be NULL. */
	uint64_t (*held_back)(void *ctx);
	struct backlog_sample (*copies)(void *ctx);
	struct unplaced_seen (*unplaced)(void *ctx, size_t max, struct arena *mem);
	struct slo_report (*objectives)(void *ctx);
	/* The number of active servers.  NULL outside a cluster. */
	unsigned (*servers)(void *ctx);
	/* Adds the items of a cluster store's database, without waiting for it.  May be NULL. */
	void (*database)(void *ctx, struct findings *found);
	/* Calls `each` with the failing jobs of each worker.  May be NULL. */
	void (*worker_jobs)(void *ctx, job_report_fn *each, void *each_ctx);
	void *ctx;
};

struct attention;

/* It registers a collector, so call it before the metrics are served. */
struct attention *attention_new(const struct attention_options *options);
void attention_free(struct attention *a); /* NULL is fine */
DEFINE_CLEANUP(struct attention, attention_free)

/* Runs the checks that are due, and returns when to call it again (mono).  A check that fails
 * becomes an item. */
int64_t attention_step(struct attention *a);

struct attention_list {
	struct attention_items items;
	bool complete; /* false: a check has failed, or has not finished since its subject changed */
};

/* The list of one owner or, if it is empty, of the whole service, in `mem`.  It first repeats the
 * checks that have had their rest.  Cheap ones need none for the service, and a second for an owner. */
struct attention_list attention_read(struct attention *a, struct slice owner, struct arena *mem);

/* The copies of the whole service.  Here `waiting` includes those for which there is no node. */
struct backlog_sample attention_copies(struct attention *a);

#include "server/timekeeper.h"

#include <inttypes.h>
#include <stdatomic.h>

#include "backup/sender.h"
#include "base/alloc.h"
#include "base/counted.h"
#include "base/log.h"
#include "model/time_text.h"
#include "server/runtime/role_thread.h"
#include "service/recovery.h"
#include "service/redundancy.h"

#define STEP_US (2 * US_PER_S)

struct timekeeper {
	struct timekeeper_options options;
	struct role_thread *thread;
	struct holds holds;              /* after the last step, without its bitmap */
	bool clock_held, billing_paused; /* as last logged */
	int64_t advise_at;               /* mono */
	_Atomic int64_t expiry_seen_at, backup_at;
};

static void log_changes(struct timekeeper *k, int64_t now_us)
{
	const bool clock_held = holds_need_clock_confirmed(&k->holds, now_us);
	char seen[TIME_TEXT_MAX];

	time_text_ms(k->holds.seen_at, seen);
	if (clock_held && !k->clock_held)
		log_warn("the clock is far from %s, the last time that the store saw, so expiry, "
			 "retention, webhooks and billing wait; correct the clock, or run `pinfold "
			 "clock confirm` if it is right",
			 seen);
	if (!clock_held && k->clock_held)
		log_info("the clock is trusted again");
	if (k->holds.billing_paused && !k->billing_paused)
		log_warn("the store was restored, so billing is paused until you run `pinfold "
			 "resume`");
	k->clock_held = clock_held;
	k->billing_paused = k->holds.billing_paused;
}

static void publish(struct timekeeper *k, int64_t now_us)
{
	log_changes(k, now_us);
	k->expiry_seen_at = k->holds.expiry_seen_at;
	store_trust_time(k->options.docs.store, k->holds.seen_at,
			 k->holds.max_gap_us > 0 ? k->holds.seen_at - holds_tolerance_us(&k->holds)
						 : 0);
	for (enum held_work work = 0; work < WORK_KINDS; work++)
		for (enum hold why = HELD_BY_RESTORE; why <= HELD_BY_CLOCK; why++)
			metrics_set(k->options.metrics, METRIC_WORK_HELD, work,
				    why - HELD_BY_RESTORE,
				    holds_reason(&k->holds, work, now_us) == why);
}

/* It is advice, so a failure is not worth a word. */
static void log_single_copies(struct timekeeper *k)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct documents *docs = &k->options.docs;
	struct single_copies single;
	struct peer_row *rows;
	struct err err;
	size_t n;

	if (clock_mono_us(docs->clock) < k->advise_at)
		return;
	k->advise_at = clock_mono_us(docs->clock) + US_PER_DAY;
	if (store_peers(docs->store, mem, &rows, &n, &err) &&
	    single_copies_count(
		    docs->store,
		    (struct node_list){
			    rows, n, { clock_wall_us(docs->clock) - k->options.peer_up_us } },
		    &single, &err) &&
	    single.pins > 0)
		log_warn("%s%s a single copy although another node could take "
			 "one; raise it with `pinfold pin replicate 2 --all-owners`",
			 single.estimated ? "about " : "",
			 counted(single.pins, "pin has|pins have").text);
}

static bool step(void *keeper, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct timekeeper *k = keeper;
	const struct timekeeper_options *o = &k->options;
	int64_t time;

	*due_us = clock_mono_us(o->docs.clock) + STEP_US;
	if (!recovery_step(&o->docs, o->max_gap_us, mem, &k->holds, err))
		return false;
	if (k->holds.restored_at > 0)
		closed_watch_raise(o->closed);
	k->holds.checked = (struct slice){ 0 };
	publish(k, clock_wall_us(o->docs.clock));
	log_single_copies(k);
	if (o->cluster)
		return !holds_doubt_clock(&k->holds, clock_wall_us(o->docs.clock)) ||
		       (cluster_store_time(o->cluster, &time, err) &&
			recovery_compare_clock(&o->docs, time, "the database", err));
	if (!backup_last_time(o->docs.store, &time, err))
		return false;
	k->backup_at =
		time > clock_wall_us(o->docs.clock) + US_PER_DAY ? 0 : time; /* a wrong clock's */
	return true;
}

static void collect(void *keeper, struct metrics *metrics)
{
	const struct timekeeper *k = keeper;

	if (!k->options.cluster)
		metrics_show(metrics, METRIC_LAST_BACKUP, store_backend_name(k->options.docs.store),
			     k->backup_at / US_PER_S);
}

bool timekeeper_start(const struct timekeeper_options *options, struct timekeeper **out,
		      struct err *err)
{
	struct timekeeper *k = *out = xcalloc(1, sizeof(*k));
	int64_t due_us;

	k->options = *options;
	k->advise_at = options->peer_up_us > 0
			       ? clock_mono_us(options->docs.clock) + options->peer_up_us
			       : INT64_MAX;
	metrics_collect(options->metrics, collect, k);
	return step(k, 0, &due_us, err) &&
	       role_thread_start(
		       &(struct role_thread_options){ "timekeeper", k, step,
						      .clock = options->docs.clock,
						      .jobs = store_jobs(options->docs.store) },
		       &k->thread, err);
}

void timekeeper_free(struct timekeeper *k)
{
	if (k)
		role_thread_stop(k->thread);
	xfree(k);
}

int64_t timekeeper_lag(void *keeper, int64_t now_us)
{
	const struct timekeeper *k = keeper;
	const struct holds holds = { .expiry_seen_at = k->expiry_seen_at,
				     .max_gap_us = k->options.max_gap_us };

	return holds_doubt_clock(&holds, now_us) && now_us < holds.expiry_seen_at
		       ? holds.expiry_seen_at - now_us
		       : 0;
}

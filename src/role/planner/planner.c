#include "role/planner/planner.h"

#include "base/alloc.h"
#include "base/log.h"
#include "planning/batch.h"

struct pass { /* over the wake rows, a page in each step */
	bool runs, ahead;
	bool peeks;       /* it reads ahead, but only to see whether anything happens */
	int64_t from;     /* wall */
	struct wake last; /* that was read; due_at 0: none yet */
	uint8_t last_cid[CID_MAX];
};

struct planner {
	struct planner_options options;
	struct replanner *replanner;
	struct arena *mem; /* of one step */
	int64_t poll_at;   /* mono; when the next pass begins */
	int64_t worked_at; /* mono; when a wake row was last found */
	int64_t hinted_at; /* mono; when a hint last came */
	int64_t whole_at;  /* mono; from then on one begins at the cursor */
	int64_t began_at;  /* wall; the last one; 0: some that it read is to be read again */
	bool lost;         /* messages, so the next pass reads rows that are not due yet too */
	struct pass pass;
	uint64_t of_lane; /* shards */
	char lane_name[LANE_NAME_MAX];
	uint64_t shards;  /* of those, owned at the last step */
	bool has_cursor;  /* `cursor` was loaded for these shards */
	int64_t cursor;   /* wall; earlier rows were handled; 0: start at the first row */
	bool failed;      /* a row after the cursor may have been read but not handled */
	int64_t retry_at; /* mono; no wake rows are read before then; 0: the last read worked */
	struct pass late; /* over the rows of one shard that are behind the cursor */
	unsigned late_shard;
	int64_t late_at; /* mono; when its next page is read */
};

struct planner *planner_new(const struct planner_options *options)
{
	struct planner *p = xcalloc(1, sizeof(*p));

	p->options = *options;
	p->replanner = replanner_new(&options->replan);
	p->mem = arena_new();
	p->of_lane = lane_shards(options->lane);
	lane_name(options->lane, p->lane_name);
	return p;
}

void planner_free(struct planner *p)
{
	if (!p)
		return;
	replanner_free(p->replanner);
	arena_free(p->mem);
	xfree(p);
}

/* Its wake row brings it back if this step fails. */
static void collect(void *ctx, const struct bus_msg *msg)
{
	struct batch *batch = ctx;

	if (msg->due_at > 0)
		batch_add_hint(batch, msg->cid,
			       &(struct wake){ .due_at = msg->due_at, .cause = msg->cause },
			       msg->checked);
	else
		batch_add(batch, msg->cid);
}

/* A row is due later than it is written, so there is nothing new where the last pass was, but for
 * what clocks and late writes make of it.  One a minute looks everywhere; it does not wait for the
 * end of another, which may never come under load. */
#define OVERLAP_US (10 * US_PER_S)
#define WHOLE_US   US_PER_MIN

/* A slow read is followed by a pause this many times as long. */
#define RETRY_PAUSE 4
#define LATE_PAUSE  20

/* Shards that were gained are read from their stored cursor. */
static void follow_shards(struct planner *p)
{
	uint64_t owned = shards_owned(&p->options.shards) & p->of_lane;

	if (owned & ~p->shards) {
		p->has_cursor = false;
		p->whole_at = p->poll_at = INT64_MIN;
	}
	p->shards = owned;
}

/* Loads the cursor, or moves it to a minute before the point that the passes have reached. */
static bool update_cursor(struct planner *p, int64_t now_us, struct err *err)
{
	struct store *store = p->options.replan.store;
	int64_t reached = p->pass.runs && p->pass.last.due_at < p->began_at ? p->pass.last.due_at
									    : p->began_at;
	bool moves = p->has_cursor && !p->failed && reached - WHOLE_US > p->cursor;

	if (!store_has_queue_cursors(store))
		return true;
	if (!p->has_cursor && !store_queue_cursor(store, TABLE_WAKE, p->shards, &p->cursor, err))
		return false;
	p->has_cursor = true;
	p->failed = false;
	if (moves)
		p->cursor = reached - WHOLE_US;
	if (p->cursor > now_us - WHOLE_US) /* the clock was set back */
		p->cursor = now_us - WHOLE_US;
	return !moves || store_set_queue_cursor(store, TABLE_WAKE, p->shards, p->cursor, err);
}

static void stir(const struct planner *p)
{
	if (p->options.stir)
		p->options.stir(p->options.stir_ctx);
}

static bool begin_pass(struct planner *p, int64_t now_us, int64_t mono_us, struct err *err)
{
	int64_t to = p->began_at < now_us ? p->began_at : now_us; /* the clock was set back */
	bool whole = mono_us >= p->whole_at;

	if (whole && !update_cursor(p, now_us, err))
		return false;
	p->pass = (struct pass){ .runs = true,
				 .ahead = p->lost || (p->pass.runs && p->pass.ahead),
				 .peeks = p->options.stir &&
					  mono_us - p->hinted_at >= QUEUE_IDLE_POLL_US,
				 .from = whole || p->began_at == 0 ? p->cursor : to - OVERLAP_US };
	p->lost = false;
	p->began_at = now_us;
	if (whole)
		p->whole_at = mono_us + WHOLE_US;
	return true;
}

/* Reads the next page of a pass into the batch. */
static bool read_page(struct planner *p, struct pass *pass, uint64_t shards, int64_t until,
		      struct batch *batch, struct err *err)
{
	int64_t now = clock_wall_us(p->options.replan.clock);
	struct wake *rows;
	size_t n;

	if (!store_shard_wakes(p->options.replan.store, shards, pass->from, until,
			       pass->last.due_at > 0 ? &pass->last : NULL, p->options.batch_max,
			       p->mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		/* Waits that are not over yet are left alone. */
		const bool of_request =
			rows[i].cause == WAKE_REQUEST || rows[i].cause == WAKE_RETRY;

		if (rows[i].due_at > now && !(pass->ahead && of_request))
			continue;
		/* Without its hint, which may be waiting, the row would start a repair. */
		bus_take_cid(p->options.replan.bus, BUS_PIN_REQUEST, rows[i].cid, collect, batch);
		batch_add_wake(batch, rows[i].cid, &rows[i]);
	}
	if (n > 0) {
		p->worked_at = clock_mono_us(p->options.replan.clock);
		stir(p);
	}
	pass->runs = n == p->options.batch_max && (pass->ahead || rows[n - 1].due_at <= now);
	if (pass->runs) {
		pass->last = rows[n - 1];
		memcpy(pass->last_cid, pass->last.cid.ptr, pass->last.cid.len);
		pass->last.cid.ptr = pass->last_cid;
	}
	return true;
}

/* In a cluster a poll reads every shard, so a short interval is stretched up to a second.  The default one
 * grows with the time for which the queue has been empty. */
static int64_t poll_pause(const struct planner *p, int64_t mono_us, int64_t took_us)
{
	const int64_t idle_us = mono_us - p->worked_at;
	int64_t pause = LATE_PAUSE * took_us < US_PER_S ? LATE_PAUSE * took_us : US_PER_S;

	if (!store_has_queue_cursors(p->options.replan.store))
		return p->options.poll_us;
	if (p->options.polls_less_when_idle && idle_us > pause)
		pause = idle_us < QUEUE_IDLE_POLL_US ? idle_us : QUEUE_IDLE_POLL_US;
	return pause > p->options.poll_us ? pause : p->options.poll_us;
}

static bool read_due(struct planner *p, struct batch *batch, struct err *err)
{
	struct clock *clock = p->options.replan.clock;
	int64_t now = clock_wall_us(clock), mono = clock_mono_us(clock);

	if (!p->pass.runs && !p->lost && mono < p->poll_at)
		return true;
	if ((!p->pass.runs || mono >= p->whole_at) && !begin_pass(p, now, mono, err))
		return false;
	if (!read_page(p, &p->pass, p->shards,
		       now + (p->pass.ahead || p->pass.peeks ? WAKE_REQUEST_US : 0), batch, err))
		return false;
	if (!p->pass.runs)
		p->poll_at = mono + poll_pause(p, mono, clock_mono_us(clock) - mono);
	return true;
}

static bool reads_late_rows(const struct planner *p)
{
	return p->cursor > 0 && p->shards != 0;
}

/* Goes round the shards about once a minute, or more slowly if there are many tombstones. */
static bool read_late(struct planner *p, struct batch *batch, struct err *err)
{
	struct clock *clock = p->options.replan.clock;
	const int64_t least = WHOLE_US / __builtin_popcountll(p->of_lane);
	int64_t mono = clock_mono_us(clock), pause;
	bool ok;

	if (!reads_late_rows(p) || mono < p->late_at)
		return true;
	while (!p->late.runs || !(p->shards >> p->late_shard & 1)) {
		p->late = (struct pass){ .runs = true };
		p->late_shard = (p->late_shard + 1) % SHARDS;
	}
	ok = read_page(p, &p->late, UINT64_C(1) << p->late_shard, p->cursor, batch, err);
	p->late.runs &= ok;
	pause = LATE_PAUSE * (clock_mono_us(clock) - mono);
	if (!p->late.runs)
		p->late_at = mono + (pause > least ? pause : least);
	return ok;
}

/* A failure does not fail the step, so that messages are still handled. */
static void read_wakes(struct planner *p, struct batch *batch)
{
	struct clock *clock = p->options.replan.clock;
	int64_t began = clock_mono_us(clock), pause;
	struct err err;

	if (p->retry_at != 0 && began < p->retry_at)
		return;
	if (jobs_report(store_jobs(p->options.replan.store),
			(struct job_run){ .job = "read of the wake queue",
					  .subject = slice_str(p->lane_name) },
			read_due(p, batch, &err) && read_late(p, batch, &err), &err)) {
		p->retry_at = 0;
		return;
	}
	if (p->retry_at == 0)
		log_err(LOG_WARN, &err, "cannot read the wake queue; retrying");
	pause = RETRY_PAUSE * (clock_mono_us(clock) - began);
	p->retry_at =
		clock_mono_us(clock) + (pause > p->options.poll_us ? pause : p->options.poll_us);
}

static int64_t next_read_at(const struct planner *p, int64_t mono_us)
{
	if (p->retry_at != 0)
		return p->retry_at;
	if (p->pass.runs || p->lost)
		return mono_us;
	return reads_late_rows(p) && p->late_at < p->poll_at ? p->late_at : p->poll_at;
}

bool planner_step(struct planner *p, int64_t *due_us, struct err *err)
{
	struct clock *clock = p->options.replan.clock;
	const struct batch_source hints = { .bus = p->options.replan.bus,
					    .topic = BUS_PIN_REQUEST,
					    .lane = p->options.lane.index,
					    .collect = collect };
	const struct replan_item *items;
	struct batch_filled filled;
	struct batch *batch;
	size_t n;

	arena_reset(p->mem);
	batch = batch_new(p->mem);
	*due_us = clock_mono_us(clock) + p->options.poll_us;
	follow_shards(p);
	/* What a pass has not come to yet, it reads. */
	if (bus_overflowed(hints.bus, hints.topic, hints.lane)) {
		p->lost |= !p->pass.runs || p->pass.ahead;
		p->pass.ahead = true;
	}
	if (!batch_fill(batch, &hints, p->options.batch_max, &filled, err))
		return false;
	if (filled.messages > 0) {
		p->hinted_at = clock_mono_us(clock);
		stir(p);
	}
	read_wakes(p, batch);
	items = batch_items(batch, &n);
	if (!replan(p->replanner, items, n, err)) {
		p->began_at = 0; /* their rows lie behind */
		p->failed = true;
		return false;
	}
	*due_us = filled.more ? clock_mono_us(clock) : next_read_at(p, clock_mono_us(clock));
	return true;
}

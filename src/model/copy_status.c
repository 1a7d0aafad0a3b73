#include "model/copy_status.h"

#include <assert.h>
#include <stdio.h>

#include "model/cid.h"

/* ---- checks ---- */

enum copy_check copy_check(const struct copy *copy)
{
	return copy->check == CHECK_DAMAGED || copy->state == COPY_PINNED ? copy->check
									  : CHECK_NONE;
}

const char *copy_check_name(enum copy_check check)
{
	static const char *const names[] = {
		[CHECK_NONE] = "",
		[CHECK_INTACT] = "intact",
		[CHECK_REPAIRED] = "repaired",
		[CHECK_SKIPPED] = "skipped",
		[CHECK_DAMAGED] = "damaged",
	};

	assert(check < ARRAY_LEN(names));
	return names[check];
}

struct copy_text copy_trouble(const struct copy *copy)
{
	const enum copy_check check = copy_check(copy);
	struct copy_text out;

	if (check == CHECK_DAMAGED)
		(void)snprintf(out.text, sizeof(out.text), "damaged: %.*s%s%.*s",
			       SLICE_FMT(copy->finding), copy->error.len > 0 ? "; " : "",
			       SLICE_FMT(copy->error));
	else if (check == CHECK_SKIPPED)
		(void)snprintf(out.text, sizeof(out.text), "not checked: %.*s",
			       SLICE_FMT(copy->finding));
	else
		(void)snprintf(out.text, sizeof(out.text), "%.*s", SLICE_FMT(copy->error));
	return out;
}

/* ---- the state ---- */

enum pin_mode copy_found_mode(const struct copy *copy)
{
	return copy->found == FOUND_DIRECT ? PIN_DIRECT : PIN_RECURSIVE;
}

bool copy_was_uploaded(const struct copy *copy)
{
	return copy->found == FOUND_UPLOADED;
}

static enum copy_order order_of(const struct copy *c)
{
	if (c->desired)
		return COPY_ORDER_KEEP;
	return c->gen > 0 ? COPY_ORDER_REMOVE : COPY_ORDER_NONE;
}

static enum copy_report report_of(const struct copy *c)
{
	if (c->state_gen == c->gen)
		return REPORT_CURRENT;
	if (c->state_gen < c->gen) /* see copy_reason_to_store() */
		return c->desired && c->reason == REASON_CHANGED ? REPORT_CARRIED : REPORT_OUTDATED;
	return c->state == COPY_PINNED && c->found != FOUND_NONE ? REPORT_FOUND : REPORT_AHEAD;
}

static enum copy_holding holding_of(const struct copy *c, enum copy_report report)
{
	const enum copy_holding stated = c->held, ordered = holding_of_mode(c->mode);

	if (c->state == COPY_UNPINNED)
		return HOLDS_NOTHING;
	if (c->state != COPY_PINNED) /* only a finished pin holds a DAG (rule R5) */
		return stated == HOLDS_NOTHING ? HOLDS_NOTHING : HOLDS_ROOT;
	if (report == REPORT_FOUND)
		return holding_of_mode(copy_found_mode(c));
	if (stated == HOLDS_NOTHING)
		return ordered;
	if (report == REPORT_AHEAD)
		return stated;
	/* A DAG behind a direct order is neither measured nor checked, and may go at any time. */
	return stated < ordered ? stated : ordered;
}

static enum copy_health health_of(const struct copy *c, const struct copy_status *s)
{
	const enum copy_check check = copy_check(c);

	/* A planner marks the loss with a new order, which stands until the worker answers. */
	if (c->reason == REASON_LOST && s->report == REPORT_OUTDATED && s->holds != HOLDS_NOTHING)
		return COPY_LOST;
	if (check == CHECK_DAMAGED)
		return COPY_DAMAGED;
	return check == CHECK_SKIPPED && s->report == REPORT_CURRENT ? COPY_UNCHECKED : COPY_SOUND;
}

static enum copy_progress progress_of(const struct copy *c)
{
	switch (copy_state(c)) {
	case COPY_PINNING:
		return PROGRESS_FETCHING;
	case COPY_ERROR:
		return PROGRESS_FAILED;
	case COPY_PINNED:
	case COPY_UNPINNED:
		return copy_settled(c) ? PROGRESS_DONE : PROGRESS_CONTRARY;
	case COPY_QUEUED:
		break;
	}
	return PROGRESS_WAITING;
}

struct copy_status copy_status(const struct copy *copy)
{
	struct copy_status s = {
		.order = order_of(copy),
		.report = report_of(copy),
		.progress = progress_of(copy),
		.was_complete = copy->state == COPY_PINNED,
		.is_gone = copy->state == COPY_UNPINNED && copy->state_gen >= copy->gen,
	};

	s.holds = holding_of(copy, s.report);
	s.health = health_of(copy, &s);
	return s;
}

bool copy_is_kept_unordered(const struct copy *copy)
{
	return !copy->desired && report_of(copy) == REPORT_FOUND && copy_measured_size(copy) > 0;
}

bool copy_is_narrowing(const struct copy *copy)
{
	return report_of(copy) == REPORT_CARRIED && copy->mode == PIN_DIRECT &&
	       copy->state == COPY_PINNED;
}

bool copy_survives_as_dag(const struct copy *copy)
{
	return copy_is_survivor(copy) && copy->held == HOLDS_DAG;
}

bool copy_has_failed(const struct copy *copy)
{
	return copy->state == COPY_ERROR || copy->attempts > 0 || copy->failing_since > 0;
}

bool copy_is_first_fetch(const struct copy *copy)
{
	return copy->state == COPY_PINNING && copy->size == 0 && copy->held == HOLDS_NOTHING;
}

/* ---- the use ---- */

struct copy_need copy_need(uint8_t mode, struct slice cid)
{
	return (struct copy_need){ .mode = (enum pin_mode)mode, .is_one_block = cid_is_raw(cid) };
}

/* What the node is known to keep under the current order (rule R4). */
static enum copy_holding kept_holding(const struct copy *c, const struct copy_status *s)
{
	if (s->health == COPY_DAMAGED || s->health == COPY_LOST)
		return HOLDS_NOTHING;
	if (copy_is_kept_unordered(c))
		return s->holds;
	if (s->order == COPY_ORDER_REMOVE)
		return s->progress == PROGRESS_CONTRARY ? s->holds : HOLDS_NOTHING;
	if (s->order == COPY_ORDER_NONE)
		return HOLDS_NOTHING;
	if (s->report == REPORT_CARRIED) /* one of the orders since may have been direct */
		return s->holds == HOLDS_NOTHING ? HOLDS_NOTHING : HOLDS_ROOT;
	return s->report == REPORT_CURRENT ? s->holds : HOLDS_NOTHING;
}

/* What `size` measures; HOLDS_NOTHING: that is not known. */
static enum copy_holding measured_holding(const struct copy *c, const struct copy_status *s)
{
	if (copy_is_kept_unordered(c))
		return s->holds;
	if (c->held == HOLDS_ROOT && s->health != COPY_DAMAGED)
		return HOLDS_ROOT;
	if (s->order != COPY_ORDER_KEEP || c->mode != PIN_DIRECT)
		return HOLDS_DAG;
	return s->progress == PROGRESS_DONE ? HOLDS_ROOT : HOLDS_NOTHING;
}

/* A copy gets its size when it is pinned, and keeps it through a loss and a repair. */
static bool had_content(const struct copy *c, const struct copy_status *s, enum copy_holding needed)
{
	if (s->health == COPY_DAMAGED)
		return true;
	if (c->held == HOLDS_ROOT)
		return needed == HOLDS_ROOT;
	return s->holds != HOLDS_NOTHING || c->size > 0;
}

/* Blocks outlast the order that has fetched them, until a garbage collection. */
static bool may_have_fetched(const struct copy *c, const struct copy_status *s)
{
	if (s->was_complete)
		return false;
	if (c->partial.bytes > 0)
		return true;
	return s->order == COPY_ORDER_KEEP && (c->state == COPY_PINNING || copy_has_failed(c));
}

struct copy_use copy_use(const struct copy *copy, struct copy_need need)
{
	const struct copy_status s = copy_status(copy);
	const enum copy_holding kept = kept_holding(copy, &s);
	/* The status needs a pin of the request's mode.  Reads and charges need only its bytes. */
	const enum copy_holding pin = holding_of_mode(need.mode);
	const enum copy_holding bytes = need.is_one_block ? HOLDS_ROOT : pin;
	struct copy_use use = {
		.counts = s.order == COPY_ORDER_KEEP && kept >= pin,
		.is_spare = s.progress == PROGRESS_CONTRARY && kept >= pin,
		.is_charged = kept >= bytes,
		.is_source = s.holds >= bytes && !copy_is_damaged(copy),
		.is_lost = s.health == COPY_LOST && s.holds >= bytes,
		.had_content = had_content(copy, &s, bytes),
	};

	/* A worker cannot read a copy whole while it works on it. */
	use.vouches = use.counts && s.progress == PROGRESS_DONE;
	/* A copy that waits for the answer to a new order is most likely still on its node. */
	use.serves = s.order == COPY_ORDER_KEEP ? use.is_source && !use.is_lost : use.is_charged;
	if (s.health == COPY_DAMAGED)
		use.serves_damaged = !s.is_gone && holding_of_mode(copy->mode) >= bytes;
	else if (s.health != COPY_LOST && !use.serves)
		use.serves_unfinished = may_have_fetched(copy, &s);
	if (need.is_one_block || measured_holding(copy, &s) == pin)
		use.size = copy_measured_size(copy);
	return use;
}

bool copy_hides_dag(const struct copy *c)
{
	return c->mode == PIN_DIRECT && copy_settled(c) && c->held == HOLDS_DAG;
}

/* ---- orders and presentation ---- */

enum copy_reason copy_reason_to_store(const struct copy *before, enum copy_reason reason)
{
	if (copy_is_lost(before)) /* only its worker can end that */
		return REASON_LOST;
	if (copy_counts_for(before, PIN_DIRECT))
		return reason == REASON_LOST ? REASON_LOST : REASON_CHANGED;
	if (reason == REASON_CHANGED && copy_status(before).holds != HOLDS_NOTHING)
		return REASON_REQUESTED;
	return reason;
}

/* The copy counts for a direct request, although its order is not carried out. */
static bool is_unsettled_root(const struct copy *c)
{
	if (copy_is_survivor(c))
		return c->held == HOLDS_ROOT && c->mode != PIN_DIRECT;
	return copy_counts_for(c, PIN_DIRECT) && !copy_settled(c);
}

static struct copy as_pinned_root(const struct copy *c)
{
	struct copy shown = *c;

	shown.state = COPY_PINNED;
	shown.state_gen = c->gen;
	shown.size = copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).size;
	shown.partial = (struct copy_partial){ 0 };
	shown.attempts = 0;
	shown.failure = FAILURE_NONE;
	shown.next_at = shown.failing_since = 0;
	shown.is_estimate = false;
	shown.error = (struct slice){ 0 };
	return shown;
}

/* The root block of another request is no part of a recursive request's copy. */
static struct copy without_root(const struct copy *c)
{
	struct copy shown = *c;

	shown.held = HOLDS_NOTHING;
	shown.size = 0;
	if (c->state == COPY_PINNED) {
		shown.state = COPY_QUEUED;
		shown.is_estimate = false;
		shown.error = (struct slice){ 0 };
	}
	return shown;
}

struct copy copy_for_mode(const struct copy *copy, enum pin_mode mode)
{
	if (mode == PIN_DIRECT)
		return is_unsettled_root(copy) ? as_pinned_root(copy) : *copy;
	if (copy->held == HOLDS_ROOT && !copy_is_damaged(copy))
		return without_root(copy);
	return *copy;
}

void copy_show_waiting(struct copy *copy)
{
	copy->state = COPY_QUEUED;
}

void copy_show_fetching(struct copy *copy)
{
	copy->state = COPY_PINNING;
	copy->state_gen = copy->gen;
}

const char *copy_shown_state(const struct copy *copy)
{
	return copy_state_name(copy_state(copy));
}

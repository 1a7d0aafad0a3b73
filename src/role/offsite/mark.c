#include "role/offsite/mark.h"

/* A disk image has the epoch of its original, but does not know the later serials. */
static bool is_ahead(const struct mark_watch *watch, const struct mark_view *v)
{
	if (!v->is_alone || v->reserved_serial == 0)
		return false;
	return v->found.serial > v->reserved_serial && v->found.serial > watch->own_serial;
}

/* A missing mark says nothing to a server that has seen another writer, which will put it back. */
static bool is_foreign(const struct mark_watch *watch, const struct mark_view *v)
{
	if (v->found.serial == 0)
		return watch->is_yielding;
	return v->found.epoch != v->epoch || is_ahead(watch, v);
}

/* The source of a move hands its mark over, unless it has run again since: each start renews the mark. */
static bool is_handed_over(const struct mark_view *v)
{
	if (v->source.serial == 0 || v->known_serial > 0)
		return false;
	return v->found.epoch == v->source.epoch && v->found.serial <= v->source.serial;
}

static bool is_renewal_due(const struct mark_view *v, int64_t still_us)
{
	if (!v->has_lease)
		return still_us >= MARK_STANDBY_US;
	return v->has_news || still_us >= MARK_RENEW_US;
}

static struct mark_step decide(struct mark_watch *watch, const struct mark_view *v)
{
	const bool is_new = !watch->has_seen || watch->epoch != v->found.epoch ||
			    watch->serial != v->found.serial;
	const bool is_start = !watch->has_seen && v->is_alone && v->has_lease;
	const bool is_older = v->found.serial == 0 || v->found.serial < v->known_serial;
	struct mark_step step = { .serial = 1 + (is_older ? v->known_serial : v->found.serial) };
	int64_t still_us;

	if (is_new)
		watch->changed_us = v->now_us;
	watch->has_moved |= is_new && watch->has_seen;
	watch->is_yielding = is_foreign(watch, v);
	watch->has_seen = true;
	watch->epoch = v->found.epoch;
	watch->serial = v->found.serial;
	still_us = v->now_us - watch->changed_us;
	if (watch->is_yielding) {
		const bool may_take =
			v->takes_over || is_handed_over(v) || still_us >= MARK_LAPSE_US;

		step.doubts_files = v->has_lease && may_take;
		step.action = step.doubts_files ? MARK_WRITE : MARK_YIELD;
		return step;
	}
	step.doubts_files = is_new && (is_older || v->found.needs_comparison);
	step.action = is_older || is_start || is_renewal_due(v, still_us) ? MARK_WRITE : MARK_KEEP;
	return step;
}

/* A write that seems to fail may still arrive, so its serial counts from here on. */
struct mark_step mark_decide(struct mark_watch *watch, const struct mark_view *v)
{
	const struct mark_step step = decide(watch, v);

	if (step.action == MARK_WRITE && !watch->is_yielding)
		watch->own_serial = step.serial;
	else if (step.action == MARK_KEEP)
		watch->own_serial = v->found.serial;
	return step;
}

void mark_note_written(struct mark_watch *watch, const struct writer_mark *mark, int64_t now_us)
{
	*watch = (struct mark_watch){ .has_seen = true,
				      .epoch = mark->epoch,
				      .serial = mark->serial,
				      .own_serial = mark->serial,
				      .changed_us = now_us };
}

void mark_note_failure(struct mark_watch *watch, int64_t now_us)
{
	if (watch->is_yielding)
		watch->changed_us = now_us;
}

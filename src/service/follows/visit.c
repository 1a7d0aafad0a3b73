#include "service/follows/visit.h"

#include <inttypes.h>
#include <stdlib.h>

#include "model/utf8.h"
#include "service/follows/current.h"
#include "service/follows/notice.h"
#include "service/recovery.h"

#define AFTER_FAULT_US (5 * US_PER_S)
#define PUBLISH_US \
	(4 * US_PER_S) /* after this, a publish that has made no pin counts as interrupted */

struct visit {
	const struct follow_visitor *by;
	const struct documents *docs;
	struct arena *mem;
	struct follow *f;
	struct follow_schedule schedule;
	bool exists;  /* the follow was not removed in the meantime */
	bool checked; /* this visit has checked the name */
	const struct follow_target *seen;
};

/* A text that was cut to a length may end inside a character. */
static const char *valid_text(const char *text, struct arena *mem)
{
	struct slice valid = slice_str(text ? text : "");
	struct err ignored;

	while (!utf8_check(valid, NULL, &ignored))
		valid.len--;
	return (const char *)arena_copy(mem, valid).ptr;
}

/* The first problem since the start of the last check is the one that is shown. */
static bool note_problem(struct visit *v, enum follow_problem problem, const char *error,
			 const char *detail)
{
	if (v->schedule.problem == FOLLOW_OK) {
		v->schedule.problem = problem;
		v->schedule.error = valid_text(error, v->mem);
		v->schedule.detail = valid_text(detail, v->mem);
	}
	return true;
}

static bool note_refusal(struct visit *v, const char *verb, const struct cid *cid, const char *why)
{
	char text[CID_TEXT_MAX];

	cid_text(cid, 0, text);
	return note_problem(v, FOLLOW_REFUSED,
			    arena_printf(v->mem, "cannot %s %s: %s", verb, text, why), NULL);
}

static bool note_oversized(struct visit *v)
{
	const struct follow *f = v->f;

	return note_refusal(v, "pin", &f->oversized.cid,
			    arena_printf(v->mem,
					 "it has %" PRIu64
					 " bytes, and the follow's --max-size is %" PRIu64,
					 f->oversized.size, f->max_size));
}

static int64_t now_of(const struct visit *v)
{
	return clock_wall_us(v->docs->clock);
}

static bool change(struct visit *v, follow_change_fn *fn, void *ctx, struct err *err)
{
	return follows_change(v->docs, v->f, fn, ctx, v->mem, &v->exists, err);
}

static bool remove_pin(struct visit *v, struct ulid pin, struct pins_result *result,
		       struct err *err)
{
	struct author_call author = { v->by->access, v->by->audit, v->f, ACTION_PINS_DELETE };
	const struct pins_call call = author_pins_call(&author);

	return pins_remove(v->by->pins, &call, &(struct pin_target){ pin }, 1, v->mem, result,
			   &(uint64_t){ 0 }, err);
}

/* ---- pinning a target ---- */

static bool create_pin(struct visit *v, struct pins_result *result, struct err *err)
{
	struct author_call author = { v->by->access, v->by->audit, v->f, ACTION_PINS_WRITE };
	struct pins_call call = author_pins_call(&author);
	struct pin_ask ask;

	if (v->f->n_versions == FOLLOW_VERSIONS_MAX) {
		*result = (struct pins_result){ PINS_QUOTA,
						"too many old versions could not be removed" };
		return true;
	}
	ask = follow_wanted_ask(v->f, &call.leaving, v->mem);
	return pins_create(v->by->pins, &call, &ask, 1, v->mem, result, &(uint64_t){ 0 }, err);
}

static bool pin_wanted(struct visit *v, struct err *err)
{
	struct pins_result result, removal;
	struct follow_made made = { .serial = v->f->serial,
				    .now_us = now_of(v),
				    .result = &result };

	if (!v->exists || v->f->wanted.len == 0)
		return true;
	if (!create_pin(v, &result, err))
		return false;
	if (result.outcome == PINS_KEY_IN_USE) /* by another server, or by one that has died */
		return true;
	if (result.outcome != PINS_DONE)
		note_refusal(v, "pin", &v->f->wanted, result.why);
	if (!change(v, follow_take_made, &made, err))
		return false;
	/* A new pin that no follow lists would stay for ever. */
	return result.outcome != PINS_DONE || result.replayed || made.used ||
	       remove_pin(v, result.request_id, &removal, err);
}

/* Nobody watches a follow, so a failed fetch is tried again for as long as the name points to it. */
static bool retry_newest(struct visit *v, struct err *err)
{
	struct author_call author = { v->by->access, v->by->audit, v->f, ACTION_PINS_WRITE };
	const struct pins_call call = author_pins_call(&author);
	const struct follow_version *newest =
		v->f->n_versions > 0 ? &v->f->versions[v->f->n_versions - 1] : NULL;
	struct pins_result result;

	if (!v->exists || !newest || newest->state != VERSION_FAILED ||
	    !cid_eq(&newest->cid, &v->seen->cid))
		return true;
	return pins_retry(v->by->pins, &call, &(struct pin_target){ newest->pin }, v->mem, &result,
			  &(uint64_t){ 0 }, err) &&
	       (result.outcome == PINS_DONE || result.outcome == PINS_NOT_FOUND ||
		note_refusal(v, "fetch", &newest->cid, result.why));
}

/* ---- checking the name ---- */

struct sighting {
	const struct follow_target *target;
	bool accepted;
};

static void record_target(void *ctx, struct follow *f)
{
	struct sighting *s = ctx;

	s->accepted = follow_see_target(f, s->target);
}

static void keep_record(void *target, struct follow *f)
{
	follow_keep_record(f, target);
}

static bool take_resolution(struct visit *v, struct resolution *r, struct err *err)
{
	struct sighting sighting = { &r->target };

	if (r->error)
		return note_problem(v, r->refused ? FOLLOW_REFUSED : FOLLOW_UNRESOLVED, r->error,
				    r->detail);
	if (follow_needs_size(v->f, &r->target.cid))
		r->target.claimed_size = v->by->measure(v->by->ctx, &r->target.cid);
	if (!change(v, record_target, &sighting, err))
		return false;
	if (!v->exists)
		return true;
	if (!sighting.accepted)
		return note_problem(v, FOLLOW_OLDER_RECORD,
				    "the node found an older IPNS record than before, which was "
				    "ignored",
				    NULL);
	v->seen = &r->target;
	v->schedule.resolved_at = now_of(v);
	if (follow_is_oversized(v->f, &r->target.cid))
		note_oversized(v);
	if (!pin_wanted(v, err) || !retry_newest(v, err))
		return false;
	return !v->exists || r->target.signed_record.bytes.len == 0 ||
	       change(v, keep_record, &r->target, err);
}

static int64_t check_at(const struct visit *v, int64_t now_us)
{
	const int64_t least_us = v->by->min_interval_us;
	const int64_t every_us = site_check_interval(v->f, now_us);

	return follow_check_at(every_us > least_us ? every_us : least_us, &v->schedule, now_us);
}

static bool check_name(struct visit *v, struct err *err)
{
	struct resolution *r = arena_new_of(v->mem, struct resolution);
	const int64_t now_us = now_of(v);

	if (!v->exists || v->f->wanted.len > 0 || check_at(v, now_us) > now_us)
		return true;
	if (!author_has_ended(v->by->access, &v->f->author, &r->error, err))
		return false;
	r->refused = r->error != NULL;
	if (!r->error && !v->by->resolve(v->by->ctx, &v->f->name, v->mem, r, err))
		return false;
	v->schedule.problem = FOLLOW_OK;
	v->schedule.error = v->schedule.detail = "";
	if (!take_resolution(v, r, err))
		return false;
	v->checked = true;
	v->schedule.checked_at = now_of(v);
	return true;
}

/* ---- removing versions ---- */

static void drop_surplus(void *ctx UNUSED, struct follow *f)
{
	site_drop_surplus(f);
}

static bool remove_surplus(struct visit *v, struct err *err)
{
	enum hold hold;

	if (!v->exists || !follow_has_surplus(v->f) ||
	    (v->schedule.problem == FOLLOW_REFUSED && !v->checked))
		return true;
	if (!recovery_hold(v->docs, WORK_RETENTION, &hold, err))
		return false;
	if (!hold && follow_is_site(v->f) && !change(v, drop_surplus, NULL, err))
		return false;
	for (size_t i = 0; i < v->f->n_versions && !hold; i++) {
		struct follow_version *version = &v->f->versions[i];
		struct pins_result result;

		if (follow_is_site(v->f) ? !version->is_dropped : !follow_is_surplus(v->f, i))
			continue;
		if (version->state == VERSION_OVERSIZED && i + 1 == v->f->n_versions)
			note_oversized(v);
		if (!remove_pin(v, version->pin, &result, err))
			return false;
		if (result.outcome == PINS_DONE || result.outcome == PINS_NOT_FOUND)
			version->state = VERSION_GONE;
		else
			note_refusal(v, "remove", &version->cid, result.why);
	}
	return change(v, NULL, NULL, err);
}

/* ---- the whole ---- */

static bool read_states(struct visit *v, struct err *err)
{
	return !v->exists || (follows_read_states(v->docs, v->f, v->mem, NULL, err) &&
			      change(v, NULL, NULL, err));
}

/* A check can take minutes, so the states are read again after it (rule R11). */
static bool update(struct visit *v, struct err *err)
{
	return read_states(v, err) && pin_wanted(v, err) && check_name(v, err) &&
	       (!v->checked || read_states(v, err)) &&
	       (!v->exists || follows_publish(v->docs, v->f, v->seen, &v->schedule, v->mem, err)) &&
	       remove_surplus(v, err);
}

/* The network comes last, because it can take minutes. */
static bool update_site(struct visit *v, struct err *err)
{
	struct site_upkeep u = { .vault = site_vault(v->by->access), .f = v->f, .mem = v->mem };
	const int64_t now_us = now_of(v);

	if (!site_settle(&u, err))
		return false;
	v->exists = !u.is_removed;
	v->checked = u.has_news || check_at(v, now_us) <= now_us;
	if (v->checked) {
		v->schedule.problem = FOLLOW_OK;
		v->schedule.error = v->schedule.detail = "";
	}
	if (llabs(now_us - v->f->site.changed_at) >= PUBLISH_US && !pin_wanted(v, err))
		return false;
	if (!remove_surplus(v, err))
		return false;
	if (!v->checked || !v->exists)
		return true;
	if (!site_check(&u, &v->by->network, v->schedule.checked_at == 0, err))
		return false;
	v->schedule.checked_at = now_of(v);
	return u.problem == FOLLOW_OK || note_problem(v, u.problem, u.error, u.detail);
}

static void plan_next(struct visit *v)
{
	const int64_t now_us = now_of(v);

	if (v->checked) {
		v->schedule.failures = v->schedule.problem ? v->schedule.failures + 1 : 0;
		if (v->by->metrics)
			metrics_add(v->by->metrics, METRIC_FOLLOW_CHECKS, v->schedule.problem, 0,
				    1);
	}
	v->schedule.due_at = v->f->wanted.len > 0
				     ? now_us + AFTER_FAULT_US
				     : follow_visit_at(v->f, check_at(v, now_us), now_us);
}

bool follow_visit(const struct follow_visitor *visitor, struct follow_ref ref, int64_t *next_at,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct visit v = { visitor, &visitor->docs, mem };
	struct err later;
	int64_t checked_before;
	bool hold, taken = false, ok;

	*next_at = 0;
	if (!recovery_doubts_clock(v.docs, &hold, err) ||
	    (!hold &&
	     !schedule_take(v.docs, ref, visitor->lease_us, mem, &v.schedule, &taken, err)))
		return false;
	if (!taken)
		return true;
	checked_before = v.schedule.checked_at;
	ok = follows_get(v.docs, ref, mem, &v.f, err);
	v.exists = v.f != NULL;
	if (ok && v.exists)
		ok = follow_is_site(v.f) ? update_site(&v, err) : update(&v, err);
	if (ok && !v.exists)
		return follows_withdraw(v.docs, ref.name, &v.schedule, err) &&
		       schedule_finish(v.docs, ref, &v.schedule, true, err);
	if (ok)
		plan_next(&v);
	ok = ok && follow_notify(v.docs, v.f, &v.schedule, checked_before, mem, err);
	if (!ok && err->code != ERR_CORRUPT) /* a damaged follow waits for the end of the lease */
		v.schedule.due_at = now_of(&v) + (err->code == ERR_CANCELED ? 0 : AFTER_FAULT_US);
	*next_at = v.schedule.due_at;
	return schedule_finish(v.docs, ref, &v.schedule, false, ok ? err : &later) && ok;
}

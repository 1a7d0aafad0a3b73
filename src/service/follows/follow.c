#include "service/follows/follow.h"

#include <assert.h>
#include <inttypes.h>

#define RETRY_US       (15 * US_PER_S) /* after a failed check; it doubles */
#define WATCH_MIN_US   US_PER_S        /* between visits while a version is fetched */
#define WATCH_MAX_US   US_PER_MIN
#define SKEW_US        US_PER_MIN /* between the clocks of servers */
#define STUCK_FAILURES 3          /* checks in a row */

struct pin_ask follow_pin_ask(const struct follow *f)
{
	struct pin_ask ask = f->pin;

	if (!(ask.given & ASK_NAME))
		ask.name = slice_str(f->name.text);
	ask.given |= ASK_NAME;
	ask.has_gateway_history = true;
	ask.is_site = follow_is_site(f);
	return ask;
}

static bool is_newest(const struct follow *f, const struct cid *cid)
{
	return f->n_versions > 0 && cid_eq(&f->versions[f->n_versions - 1].cid, cid);
}

static bool exceeds_limit(const struct follow *f, uint64_t size)
{
	return f->max_size > 0 && size > f->max_size;
}

bool follow_is_oversized(const struct follow *f, const struct cid *cid)
{
	return cid_eq(&f->oversized.cid, cid) && exceeds_limit(f, f->oversized.size);
}

bool follow_needs_size(const struct follow *f, const struct cid *cid)
{
	return f->max_size > 0 && !is_newest(f, cid) && !follow_is_oversized(f, cid);
}

bool follow_see_target(struct follow *f, const struct follow_target *target)
{
	const bool known = is_newest(f, &target->cid);
	const struct ipns_record last = target->records.n > 0
						? target->records.at[target->records.n - 1]
						: (struct ipns_record){ 0 };

	/* A republished record is newer than its copy on another node, but has the same target. */
	if (ipns_records_cmp(&target->records, &f->records) < 0)
		return known;
	ipns_records_merge(&f->records, &target->records);
	f->first_key = target->records.n > 1 ? target->records.at[0].key : (struct ipns_name){ 0 };
	/* A domain may keep its target, and reach it through another key or none. */
	if (known && strcmp(f->versions[f->n_versions - 1].record.key.text, last.key.text) != 0)
		f->versions[f->n_versions - 1].record = last;
	if (!known && exceeds_limit(f, target->claimed_size))
		f->oversized =
			(struct sized_cid){ .cid = target->cid, .size = target->claimed_size };
	if (!known && f->wanted.len == 0 && !follow_is_oversized(f, &target->cid)) {
		f->wanted = target->cid;
		f->wanted_record = last;
		f->serial++;
	}
	return true;
}

void follow_keep_record(struct follow *f, const struct follow_target *target)
{
	const struct follow_version *served = follow_newest_pinned(f);

	if (!is_newest(f, &target->cid) || ipns_records_cmp(&target->records, &f->records) < 0)
		return;
	f->versions[f->n_versions - 1].signed_record = target->signed_record;
	for (struct follow_version *older = f->versions; served && older < served; older++)
		older->signed_record = (struct signed_record){ 0 };
}

const struct follow_version *follow_find_version(const struct follow *f, const struct ulid *pin)
{
	for (size_t i = 0; i < f->n_versions; i++)
		if (ulid_cmp(&f->versions[i].pin, pin) == 0)
			return &f->versions[i];
	return NULL;
}

bool follow_add_version(struct follow *f, int64_t serial, struct ulid pin, int64_t now_us)
{
	if (follow_find_version(f, &pin))
		return true;
	if (f->wanted.len == 0 || f->serial != serial || f->n_versions == FOLLOW_VERSIONS_MAX)
		return false;
	f->versions[f->n_versions++] = (struct follow_version){ .pin = pin,
								.cid = f->wanted,
								.found_at = now_us,
								.record = f->wanted_record,
								.number = f->site.last_number };
	f->wanted.len = 0;
	return true;
}

void follow_take_made(void *made, struct follow *f)
{
	struct follow_made *m = made;

	m->used = m->result->outcome == PINS_DONE &&
		  follow_add_version(f, m->serial, m->result->request_id, m->now_us);
	if (f->serial == m->serial)
		f->wanted.len = 0;
}

void follow_see_states(struct follow *f, const struct follow *seen)
{
	size_t kept = 0;

	assert(f != seen);
	for (size_t i = 0; i < f->n_versions; i++) {
		struct follow_version version = f->versions[i];
		const struct follow_version *same = follow_find_version(seen, &version.pin);

		version.state = same ? same->state : VERSION_FETCHING;
		version.size = same ? same->size : 0;
		if (version.is_dropped && version.state != VERSION_GONE)
			version.state = VERSION_DROPPED;
		if (version.state == VERSION_OVERSIZED)
			f->oversized =
				(struct sized_cid){ .cid = version.cid, .size = version.size };
		version.was_pinned |= version.state == VERSION_PINNED;
		if (version.state != VERSION_GONE)
			f->versions[kept++] = version;
	}
	f->n_versions = kept;
}

enum version_state version_state_of(const struct owner_pin *pin)
{
	if (!pin)
		return VERSION_GONE;
	if (pin->status == STATUS_PINNED || pin->status == STATUS_EXPIRING)
		return VERSION_PINNED;
	return pin->status == STATUS_FAILED ? VERSION_FAILED : VERSION_FETCHING;
}

/* A version that was accepted once stays, also under a lower limit. */
void follow_see_pin(const struct follow *f, struct follow_version *version,
		    const struct owner_pin *pin)
{
	version->state = version_state_of(pin);
	version->size = pin ? pin->size : 0;
	if (!version->was_pinned && exceeds_limit(f, version->size))
		version->state = VERSION_OVERSIZED;
	if (version->is_dropped && pin)
		version->state = VERSION_DROPPED;
}

const struct follow_version *follow_newest(const struct follow *f)
{
	for (size_t i = f->n_versions; i-- > 0;)
		if (!f->versions[i].is_dropped)
			return &f->versions[i];
	return NULL;
}

const struct follow_version *follow_served(const struct follow *f)
{
	for (size_t i = f->n_versions; i-- > 0;) {
		const struct follow_version *version = &f->versions[i];

		if (version->is_dropped || version->state == VERSION_GONE)
			continue;
		if (version->was_pinned || version->state == VERSION_PINNED)
			return version;
	}
	return NULL;
}

const struct follow_version *follow_newest_pinned(const struct follow *f)
{
	for (size_t i = f->n_versions; i-- > 0;)
		if (f->versions[i].state == VERSION_PINNED)
			return &f->versions[i];
	return NULL;
}

/* Whether a newer pinned version has the same content. */
static bool is_repeated(const struct follow *f, size_t index)
{
	for (size_t i = index + 1; i < f->n_versions; i++)
		if (f->versions[i].state == VERSION_PINNED &&
		    cid_eq(&f->versions[i].cid, &f->versions[index].cid))
			return true;
	return false;
}

/* Of the versions that were never pinned, the newest stays.  So does the oldest running fetch, or a
 * name that changes faster than its content arrives would never get a version. */
static bool is_abandoned(const struct follow *f, size_t index)
{
	if (index + 1 == f->n_versions)
		return false;
	if (f->versions[index].state == VERSION_FAILED)
		return true;
	for (size_t i = index; i-- > 0 && f->versions[i].state != VERSION_PINNED;)
		if (!f->versions[i].was_pinned && f->versions[i].state == VERSION_FETCHING)
			return true;
	return false;
}

bool follow_is_surplus(const struct follow *f, size_t index)
{
	const struct follow_version *version = &f->versions[index];
	int64_t newer = 0;

	assert(index < f->n_versions && f->keep >= 1);
	if (version->state == VERSION_OVERSIZED || version->state == VERSION_DROPPED)
		return true;
	for (size_t i = index + 1; i < f->n_versions; i++)
		newer += f->versions[i].state == VERSION_PINNED && !is_repeated(f, i);
	if (version->was_pinned || version->state == VERSION_PINNED)
		return newer >= f->keep || is_repeated(f, index);
	return newer > 0 || is_abandoned(f, index);
}

bool follow_has_surplus(const struct follow *f)
{
	for (size_t i = 0; i < f->n_versions; i++)
		if (follow_is_surplus(f, i))
			return true;
	return false;
}

struct owner_credit follow_leaving(const struct follow *f, struct ulid *largest, struct arena *mem)
{
	struct follow *after = arena_new_of(mem, struct follow);
	struct owner_credit leaving = { 0 };
	uint64_t largest_size = 0;

	assert(f->n_versions < FOLLOW_VERSIONS_MAX);
	*after = *f;
	after->versions[after->n_versions++] =
		(struct follow_version){ .cid = f->wanted, .state = VERSION_PINNED };
	for (size_t i = 0; i < f->n_versions; i++) {
		if (follow_is_surplus(f, i) || !follow_is_surplus(after, i))
			continue;
		leaving.pins++;
		leaving.bytes += f->versions[i].size;
		if (f->versions[i].size >= largest_size) {
			largest_size = f->versions[i].size;
			*largest = f->versions[i].pin;
		}
	}
	return leaving;
}

struct pin_ask follow_wanted_ask(const struct follow *f, struct owner_credit *leaving,
				 struct arena *mem)
{
	const struct follow_version *previous =
		follow_is_site(f) ? follow_served(f) : follow_newest(f);
	struct pin_ask ask = follow_pin_ask(f);

	*leaving = follow_leaving(f, &ask.replaces, mem);
	if (previous)
		ask.previous_version = previous->pin;
	ask.cid = cid_slice(&f->wanted);
	ask.key = slice_str(arena_printf(mem, "%" PRId64 " %" PRId64, f->id, f->serial));
	if (!follow_is_site(f))
		return ask;
	ask.is_upload = true; /* a visit that repeats an upload's call does not know its nodes */
	if (!(f->pin.given & ASK_NAME))
		ask.name = slice_str(
			arena_printf(mem, "%s@%" PRId64, f->site.label.text, f->site.last_number));
	return ask;
}

/* A name that does not resolve once is common; a refusal does not pass by itself. */
bool follow_is_stuck(const struct follow_schedule *s)
{
	if (s->problem == FOLLOW_REFUSED || s->problem == FOLLOW_UNSERVED ||
	    s->problem == FOLLOW_SUPERSEDED)
		return true;
	return s->problem != FOLLOW_OK && s->failures >= STUCK_FAILURES;
}

int64_t follow_check_at(int64_t every_us, const struct follow_schedule *s, int64_t now_us)
{
	const int64_t retry_us =
		s->failures > 0 && s->failures < 20 ? RETRY_US << (s->failures - 1) : every_us;
	const int64_t at = s->checked_at + (retry_us < every_us ? retry_us : every_us);

	return s->checked_at == 0 || at < now_us || now_us < s->checked_at - SKEW_US ? now_us : at;
}

int64_t follow_visit_at(const struct follow *f, int64_t check_at, int64_t now_us)
{
	const struct follow_version *last = f->n_versions ? &f->versions[f->n_versions - 1] : NULL;
	int64_t wait_us;

	if (!last || last->state == VERSION_PINNED)
		return check_at;
	wait_us = (now_us - last->found_at) / 4;
	wait_us = wait_us < WATCH_MIN_US ? WATCH_MIN_US : wait_us;
	wait_us = wait_us > WATCH_MAX_US ? WATCH_MAX_US : wait_us;
	return now_us + wait_us < check_at ? now_us + wait_us : check_at;
}

bool follow_is_due(const struct follow_schedule *s, int64_t now_us)
{
	return s->due_at <= now_us || now_us < s->written_at - SKEW_US;
}

int64_t follow_rank(const struct follow_listing *own, const struct follow_listing *top, bool fresh)
{
	int order;

	if (!top || cid_eq(&own->cid, &top->cid))
		return own->rank;
	order = ipns_records_cmp(&own->records, &top->records);
	if (order < 0)
		return own->rank < top->rank || top->rank == 0 ? own->rank : top->rank - 1;
	return (order > 0 || fresh) && own->rank <= top->rank ? top->rank + 1 : own->rank;
}

enum follow_status follow_status_of(const struct follow *f, enum follow_problem problem,
				    bool visits_held, bool removals_held)
{
	static const enum follow_status of_problem[] = {
		[FOLLOW_UNRESOLVED] = FOLLOW_IS_UNRESOLVED,
		[FOLLOW_OLDER_RECORD] = FOLLOW_IS_OLDER_RECORD,
		[FOLLOW_REFUSED] = FOLLOW_IS_REFUSED,
		[FOLLOW_UNSERVED] = FOLLOW_IS_UNSERVED,
		[FOLLOW_SUPERSEDED] = FOLLOW_IS_SUPERSEDED,
		[FOLLOW_UNANNOUNCED] = FOLLOW_IS_UNANNOUNCED,
	};
	const enum version_state newest = follow_newest(f) ? follow_newest(f)->state : VERSION_GONE;

	if (visits_held)
		return FOLLOW_IS_HELD;
	if (problem != FOLLOW_OK && (problem != FOLLOW_UNANNOUNCED || newest == VERSION_PINNED))
		return of_problem[problem];
	if (newest == VERSION_GONE)
		return FOLLOW_IS_RESOLVING;
	if (newest != VERSION_PINNED)
		return newest == VERSION_FAILED ? FOLLOW_IS_FAILED : FOLLOW_IS_PINNING;
	return removals_held && follow_has_surplus(f) ? FOLLOW_IS_HELD : FOLLOW_IS_PINNED;
}

const char *follow_status_name(unsigned status)
{
	static const char *const names[] = { "resolving",  "pinning",      "pinned",     "failed",
					     "unresolved", "older_record", "refused",    "held",
					     "unserved",   "superseded",   "unannounced" };

	return status < ARRAY_LEN(names) ? names[status] : NULL;
}

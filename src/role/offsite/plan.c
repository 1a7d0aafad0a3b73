#include "role/offsite/plan.h"

#include <stdlib.h>

#include "base/clock.h"
#include "model/lost_found.h"

#define INDEXED_AS_ENDED 1
#define INDEXED_BUT_LOST \
	2 /* the pin keeps its claim to the files, and its entry is written again */

uint32_t index_fingerprint(const struct index_entry *entry)
{
	uint32_t hash = slice_hash(entry->name);

	if (entry->ended_at != 0)
		return INDEXED_AS_ENDED;
	for (size_t i = 0; i < entry->zones.n; i++)
		hash = 31 * hash + slice_hash(entry->zones.at[i]);
	return hash | 1U << 31;
}

struct offsite_record offsite_with_index(struct offsite_record record,
					 const struct index_entry *entries, size_t n,
					 struct arena *mem)
{
	struct offsite_pin *pins = arena_new_array(mem, struct offsite_pin, record.n_pins + n);
	size_t n_pins = record.n_pins;

	for (size_t i = 0; i < record.n_pins; i++) {
		pins[i] = record.pins[i];
		pins[i].indexed =
			pins[i].indexed && record.files >= FILES_WHOLE ? INDEXED_BUT_LOST : 0;
		pins[i].listed = 0;
	}
	record.pins = pins;
	for (size_t i = 0; i < n; i++) {
		struct offsite_pin *pin = offsite_record_pin(&record, &entries[i].id);

		if (!pin) {
			pin = &pins[n_pins++];
			*pin = (struct offsite_pin){ .id = entries[i].id,
						     .owner = entries[i].owner,
						     .mode = PIN_RECURSIVE };
		}
		pin->indexed = index_fingerprint(&entries[i]);
		pin->listed = entries[i].listed;
		if (entries[i].ended_at > pin->ended_at)
			pin->ended_at = entries[i].ended_at;
	}
	record.n_pins = n_pins;
	offsite_record_sort(&record);
	return record;
}

struct offsite_record offsite_with_malformed(struct offsite_record record, const struct ulid *ids,
					     size_t n, struct arena *mem)
{
	struct offsite_pin *pins = arena_new_array(mem, struct offsite_pin, record.n_pins + n);
	size_t n_pins = record.n_pins;

	for (size_t i = 0; i < record.n_pins; i++)
		pins[i] = record.pins[i];
	record.pins = pins;
	for (size_t i = 0; i < n; i++) {
		struct offsite_pin *pin = offsite_record_pin(&record, &ids[i]);

		if (!pin) {
			pin = &pins[n_pins++];
			*pin = (struct offsite_pin){ .id = ids[i],
						     .owner = SLICE_LIT(LOST_FOUND),
						     .mode = PIN_RECURSIVE };
		}
		pin->indexed = INDEXED_BUT_LOST;
	}
	record.n_pins = n_pins;
	offsite_record_sort(&record);
	return record;
}

/* An entry of lost+found is listed under its former owner, so that a second loss does not forget that. */
static struct index_entry entry_of(const struct offsite_view *v, const struct offsite_pin *pin,
				   const struct request *r)
{
	struct index_entry entry = {
		.id = pin->id, .cid = v->cid, .owner = pin->owner, .ended_at = pin->ended_at
	};
	const struct slice *former;

	if (!r)
		return entry;
	entry.name = r->revision->name;
	entry.zones = r->revision->zones;
	former = pair_list_get(r->revision->meta, SLICE_LIT(META_FORMER_OWNER));
	if (request_is_entry(r) && former && owner_valid(*former))
		entry.owner = *former;
	return entry;
}

static void update_entry(const struct offsite_view *v, const struct offsite_pin *pin,
			 const struct request *r, struct offsite_plan *plan)
{
	const struct index_entry entry = entry_of(v, pin, r);

	if (pin->indexed != index_fingerprint(&entry))
		plan->entries[plan->n_entries++] = entry;
}

static enum offsite_state state_of(const struct offsite_view *v, const struct offsite_request *r,
				   bool is_indexed)
{
	const struct fact *create = r->request->create;
	const bool is_covered = v->record.files >= FILES_WHOLE && v->record.mode >= create->mode;
	const enum offsite_state stored =
		v->record.files == FILES_WHOLE ? OFFSITE_WRITTEN : OFFSITE_DAMAGED;

	if (r->bar == OFFSITE_DENIED)
		return OFFSITE_DENIED;
	if (request_is_entry(r->request) && is_covered)
		return stored;
	/* Its former pin may have named zones, which are known only if it came from the index. */
	if (request_is_entry(r->request) &&
	    !pair_list_get(r->request->revision->meta, SLICE_LIT(META_FORMER_OWNER)))
		return OFFSITE_LEFT_OUT;
	if (!is_covered)
		return r->bar;
	if (is_indexed)
		return stored;
	if (r->bar == OFFSITE_LEFT_OUT || r->bar == OFFSITE_OTHER_ZONE)
		return r->bar;
	return r->copied_at > 0 || offsite_record_serves(&v->record, create->owner)
		       ? stored
		       : OFFSITE_WAITING;
}

static bool needs_write(const struct offsite_request *r, enum offsite_state state)
{
	if (r->copied_at == 0)
		return false;
	if (state == OFFSITE_DAMAGED)
		return r->bar == OFFSITE_WAITING;
	return state == OFFSITE_WAITING;
}

bool offsite_must_supply(const struct offsite_request *r, const struct offsite_record *record)
{
	if (!r->is_open || !request_only_keeps(r->request))
		return false;
	if (r->copied_at > 0 || r->bar == OFFSITE_DENIED)
		return false;
	return record->files >= FILES_WHOLE && record->mode >= r->request->create->mode &&
	       r->request->revision->tags.n < PIN_TAGS_MAX;
}

static void plan_open(const struct offsite_view *v, const struct offsite_request *r,
		      const struct offsite_pin *known, struct offsite_plan *plan)
{
	const struct fact *create = r->request->create;
	struct offsite_pin pin = { .id = create->request_id,
				   .owner = create->owner,
				   .mode = (enum pin_mode)create->mode,
				   .indexed = known ? known->indexed : 0,
				   .listed = known ? known->listed : 0 };

	plan->is_wanted = true;
	plan->supplies_entries |= offsite_must_supply(r, &v->record);
	if (v->record.files == FILES_NONE && r->copied_at == 0)
		return;
	pin.state = state_of(v, r, pin.indexed != 0);
	plan->record.pins[plan->record.n_pins++] = pin;
	if (pin.state == OFFSITE_WRITTEN || pin.state == OFFSITE_DAMAGED)
		update_entry(v, &pin, r->request, plan);
	if (!needs_write(r, pin.state) || (plan->writes && plan->mode >= create->mode))
		return;
	plan->writes = true;
	plan->mode = (enum pin_mode)create->mode;
	plan->owner = create->owner;
	plan->waits_since = r->copied_at;
}

static bool is_expired(const struct offsite_view *v, const struct offsite_pin *pin)
{
	return v->may_delete && pin->ended_at != 0 && v->now_us - pin->ended_at >= v->keep_us;
}

/* A locked file cannot tell when its lock ends, so a refused deletion is tried again each day. */
static bool awaits_lock(const struct offsite_view *v)
{
	return v->record.locked_at != 0 && llabs(v->now_us - v->record.locked_at) < US_PER_DAY;
}

/* The period starts when the end is first seen, because the clock that has dated the record may have been wrong. */
static void plan_ended(const struct offsite_view *v, struct offsite_pin pin,
		       const struct offsite_request *ended, struct offsite_plan *plan)
{
	const struct request *r = ended ? ended->request : NULL;
	const bool is_explained = ended && !ended->is_overdue;

	if (v->record.files == FILES_NONE)
		return;
	if (pin.ended_at == 0 && !is_explained && v->record.files >= FILES_WHOLE)
		plan->orphans[plan->n_orphans++] = pin;
	else if (pin.ended_at == 0 && v->trusts_clock)
		pin.ended_at = v->now_us;
	/* A deletion that a lock has interrupted must not be undone, or it would be locked anew. */
	if (pin.indexed == INDEXED_BUT_LOST && v->record.locked_at != 0 && is_expired(v, &pin))
		pin.indexed = 0;
	if (pin.ended_at != 0 && pin.indexed != 0)
		update_entry(v, &pin, r, plan);
	plan->record.pins[plan->record.n_pins++] = pin;
}

int64_t offsite_extra_ended_at(const struct offsite_record *record)
{
	int64_t last = 0;

	for (size_t i = 0; record->is_extra && i < record->n_pins; i++) {
		const struct offsite_pin *pin = &record->pins[i];

		if (!slice_eq(pin->owner, record->pins[0].owner))
			return 0;
		if (pin->ended_at == 0 && pin->mode >= record->mode)
			return 0;
		if (pin->ended_at > last)
			last = pin->ended_at;
	}
	return last;
}

/* A tenant can deny or zone a pin at will, so those must not hold back the bound on its extra content. */
int64_t offsite_unwritten_since(const struct offsite_request *r,
				const struct offsite_record *record, bool is_in_doubt)
{
	const struct offsite_pin *pin = offsite_record_pin(record, &r->request->create->request_id);

	if (!r->is_open || !pin)
		return INT64_MAX;
	if (pin->state == OFFSITE_DENIED || pin->state == OFFSITE_OTHER_ZONE)
		return INT64_MAX;
	if (pin->state == OFFSITE_WRITTEN ? !is_in_doubt
					  : pin->state != OFFSITE_DAMAGED && r->copied_at == 0)
		return INT64_MAX;
	return r->request->create->created_at;
}

/* Content stays for the whole period once any owner within the limit has had it written. */
static bool is_extra(const struct offsite_view *v, const struct offsite_plan *plan)
{
	for (size_t i = 0; i < v->n_requests; i++) {
		const struct offsite_request *r = &v->requests[i];
		const bool is_writable =
			r->is_open && r->copied_at > 0 && r->bar == OFFSITE_WAITING;

		if (is_writable && !r->is_over_limit)
			return false;
	}
	return v->record.files == FILES_NONE ? plan->writes : v->record.is_extra;
}

/* Whether a pin can do without the files, because a node has its content and it can be written again. */
static bool is_copied(const struct offsite_view *v, const struct offsite_pin *pin)
{
	for (const struct offsite_request *r = v->requests; r < v->requests + v->n_requests; r++)
		if (ulid_cmp(&r->request->create->request_id, &pin->id) == 0)
			return r->is_open && r->copied_at > 0;
	return false;
}

/* The last pins stay in the record until the files are gone, because they are the reason to delete them.  A direct
 * pin does not keep a whole DAG: its block is written again. */
static void plan_deletions(const struct offsite_view *v, struct offsite_plan *plan)
{
	struct offsite_record *record = &plan->record;
	size_t n_kept = 0;
	bool has_expired = false, is_needed = false;

	for (size_t i = 0; i < record->n_pins; i++) {
		has_expired |= is_expired(v, &record->pins[i]);
		is_needed |=
			!is_expired(v, &record->pins[i]) && record->pins[i].mode >= record->mode;
	}
	if (awaits_lock(v))
		return;
	if (v->only_reads || v->delays_deletions) {
		plan->has_delayed_deletion = has_expired && !v->only_reads;
		return;
	}
	plan->deletes = v->is_surplus && v->may_delete && offsite_extra_ended_at(record) != 0;
	for (size_t i = 0; plan->deletes && i < record->n_pins; i++)
		plan->deletes = record->pins[i].ended_at != 0 || is_copied(v, &record->pins[i]);
	if (plan->deletes)
		return;
	if (has_expired && !is_needed) {
		plan->deletes = true;
		for (size_t i = 0; plan->deletes && i < record->n_pins; i++)
			plan->deletes =
				is_expired(v, &record->pins[i]) || is_copied(v, &record->pins[i]);
		return;
	}
	for (size_t i = 0; i < record->n_pins; i++) {
		if (is_expired(v, &record->pins[i]))
			plan->expired[plan->n_expired++] = record->pins[i].id;
		else
			record->pins[n_kept++] = record->pins[i];
	}
	record->n_pins = n_kept;
}

static bool pins_differ(const struct offsite_record *a, const struct offsite_record *b)
{
	if (a->n_pins != b->n_pins)
		return true;
	for (size_t i = 0; i < a->n_pins; i++) {
		const struct offsite_pin *x = &a->pins[i], *y = &b->pins[i];

		if (ulid_cmp(&x->id, &y->id) != 0 || x->state != y->state ||
		    x->ended_at != y->ended_at)
			return true;
	}
	return false;
}

struct offsite_plan offsite_plan(const struct offsite_view *v, struct arena *mem)
{
	const size_t most = v->record.n_pins + v->n_requests + 1;
	const struct offsite_request **request_of =
		arena_new_array(mem, const struct offsite_request *, most);
	struct offsite_plan plan = { .record = v->record,
				     .entries = arena_new_array(mem, struct index_entry, most),
				     .orphans = arena_new_array(mem, struct offsite_pin, most),
				     .expired = arena_new_array(mem, struct ulid, most) };

	plan.record.pins = arena_new_array(mem, struct offsite_pin, most);
	plan.record.n_pins = 0;
	for (size_t i = 0; i < v->n_requests; i++) {
		const struct offsite_request *r = &v->requests[i];
		const struct offsite_pin *known =
			offsite_record_pin(&v->record, &r->request->create->request_id);

		if (known)
			request_of[known - v->record.pins] = r;
		if (r->is_open)
			plan_open(v, r, known, &plan);
	}
	for (size_t i = 0; i < v->record.n_pins; i++)
		if (!request_of[i] || !request_of[i]->is_open)
			plan_ended(v, v->record.pins[i], request_of[i], &plan);
	if (plan.record.n_pins == 0 && v->record.files >= FILES_WHOLE)
		plan.n_orphans = 1;
	if (!plan.writes)
		plan.owner = plan.record.pins[0].owner;
	offsite_record_sort(&plan.record);
	plan.record.is_extra = is_extra(v, &plan);
	plan_deletions(v, &plan);
	if (v->only_reads) {
		plan.writes = false;
		plan.n_entries = 0;
	}
	plan.changes_record =
		pins_differ(&plan.record, &v->record) || plan.record.is_extra != v->record.is_extra;
	return plan;
}

bool offsite_plan_has_work(const struct offsite_plan *plan)
{
	if (plan->changes_record || plan->writes || plan->deletes)
		return true;
	return plan->n_entries + plan->n_orphans > 0 || plan->supplies_entries;
}

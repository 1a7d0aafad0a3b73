#include "migrate/writer.h"

#include "migrate/shards.h"
#include "service/adoption.h"
#include "service/pins/gate.h"

#define CHANGE_MAX 256 /* CIDs in one change of the store */

const char *migrate_outcome_name(unsigned outcome)
{
	static const char *const names[] = {
		[MIGRATE_MISSING] = "missing", [MIGRATE_DIFFERENT] = "different",
		[MIGRATE_SAME] = "same",       [MIGRATE_EXPIRED] = "expired",
		[MIGRATE_REFUSED] = "refused",
	};

	return outcome < ARRAY_LEN(names) ? names[outcome] : NULL;
}

static bool keeps_id(const struct migrate_item *item)
{
	return item->in.original.created_at != 0;
}

static bool is_same_request(const struct fact *fact, const struct migrate_item *item)
{
	return ulid_cmp(&fact->request_id, &item->source.create.request_id) == 0 &&
	       slice_eq(fact->owner, item->in.owner);
}

/* ---- comparing ---- */

/* The records of the request, without its id and the encoded pin.  Peer ids and origins are slow to
 * format and are never compared, so they are converted only for a write. */
static bool make_facts(struct migrate_item *item, bool for_write, struct arena *mem,
		       struct err *err)
{
	struct fact *create = &item->source.create, *revision = &item->source.revision;
	struct cluster_pin pin = item->in.pin;

	if (!for_write)
		pin.allocations.n = pin.migration.holders.n = pin.origins.n = 0;
	if (!reimport_read(&pin, &item->in.settings, mem, &item->source, err))
		return false;
	create->owner = revision->owner = item->in.owner;
	if (keeps_id(item)) {
		const struct pin_original *o = &item->in.original;

		memcpy(&create->request_id, pin.migration.source_id.ptr, sizeof(struct ulid));
		create->created_at = o->created_at;
		create->cid_base = o->cid_base;
		create->origins = o->origins;
		create->replaces = o->replaces;
		if (o->n_copies > 0)
			create->allocations = o->allocations;
		revision->rev = o->rev;
	}
	return true;
}

static const struct request *find_request(const struct cid_view *view,
					  const struct migrate_item *item, struct arena *mem)
{
	const struct pin_migration *wanted = &item->in.pin.migration;
	struct request *requests;

	for (size_t i = requests_fold(view->facts, view->n_facts, mem, &requests); i-- > 0;) {
		struct pin_migration has;

		if (requests[i].life != REQUEST_LIVE ||
		    !slice_eq(requests[i].create->owner, item->in.owner))
			continue;
		has = cluster_pin_migration(requests[i].create, mem);
		if (has.source.len == 0 &&
		    requests[i].create->pin_proto.len > 0) /* `store import` */
			has.source = SLICE_LIT(CLUSTER_SOURCE);
		if (slice_eq(has.source, wanted->source) &&
		    slice_eq(has.source_id, wanted->source_id))
			return &requests[i];
	}
	return NULL;
}

static const char *with_name(const char *names, const char *name, struct arena *mem)
{
	return names ? arena_printf(mem, "%s, %s", names, name) : name;
}

/* Adds to `names` what differs apart from the settings.  Holders and origins are hints and do not
 * count. */
static const char *fixed_differences(const char *names, const struct request *r,
				     const struct migrate_item *item, struct arena *mem)
{
	const struct cluster_pin pin = cluster_pin_imported(r->create, mem);

	if (r->create->mode != item->source.create.mode)
		names = with_name(names, "mode", mem);
	if (pin.timestamp != item->in.pin.timestamp)
		names = with_name(names, "source_created", mem);
	if (!slice_list_eq(pin.migration.owned_names, item->in.pin.migration.owned_names))
		names = with_name(names, "ownership", mem);
	return names;
}

/* The names of the fields that differ from what the source says, or NULL. */
static const char *differences(const struct request *r, const struct migrate_item *item,
			       struct arena *mem)
{
	const unsigned differ =
		pin_settings_diff(&r->revision->settings, &item->source.revision.settings);
	const char *names = NULL;

	FOR_EACH_SETTING (s, differ & item->source.said) {
		names = with_name(names, s->label, mem);
	}
	return fixed_differences(names, r, item, mem);
}

static void refuse(struct migrate_item *item, const char *why, struct arena *mem)
{
	item->outcome = MIGRATE_REFUSED;
	item->detail = arena_printf(mem, "%s", why);
}

static bool admit(struct gate *gate, struct slice cid, const char **refusal, struct err *err)
{
	const struct gate_request request = { .operation = GATE_IMPORT, .cid = cid };
	struct gate_verdict verdict;

	if (!gate_check(gate, &request, &verdict, err))
		return false;
	*refusal = verdict.outcome == PINS_DONE ? NULL : verdict.why;
	return true;
}

bool migrate_admit(struct store *store, struct slice cid, struct arena *mem, const char **refusal,
		   struct err *err)
{
	return admit(&(struct gate){ .store = store, .mem = mem }, cid, refusal, err);
}

/* Returns false only if the store fails. */
static bool validate(struct gate *gate, struct migrate_item *item, struct arena *mem,
		     struct err *err)
{
	const char *refusal;
	struct err why;
	struct cid cid;

	shards_convert(&item->in);
	if (item->in.pin.migration.source.len == 0) {
		refuse(item, "The pin does not name its source.", mem);
	} else if (!cid_decode(item->in.pin.cid, &cid, &why) || !cid_check_pinnable(&cid, &why) ||
		   !make_facts(item, false, mem, &why)) {
		refuse(item, why.text, mem);
	} else if (!keeps_id(item)) { /* the deny list of its own store does not remove a pin */
		if (!admit(gate, item->in.pin.cid, &refusal, err))
			return false;
		if (refusal)
			refuse(item, refusal, mem);
	}
	return true;
}

static bool is_written(const struct migrate_item *item, const struct cid_view *view)
{
	for (size_t i = 0; i < view->n_facts; i++)
		if (is_same_request(&view->facts[i], item))
			return true;
	return false;
}

static bool is_replaced(const struct migrate_item *item)
{
	return item->in.original.replaced.rev != 0;
}

static bool has_ended(const struct migrate_item *item, const struct cid_view *view)
{
	for (size_t i = 0; i < view->n_facts; i++)
		if (is_same_request(&view->facts[i], item) && view->facts[i].kind == FACT_END)
			return true;
	return false;
}

static void compare(struct migrate_item *item, const struct cid_view *view, int64_t now_us,
		    struct arena *mem)
{
	const struct request *r = find_request(view, item, mem);

	if (is_replaced(item)) {
		item->id = item->source.create.request_id;
		item->outcome = has_ended(item, view) ? MIGRATE_SAME : MIGRATE_MISSING;
	} else if (r) {
		item->id = r->create->request_id;
		item->detail = differences(r, item, mem);
		item->outcome = item->detail ? MIGRATE_DIFFERENT : MIGRATE_SAME;
	} else if (item->source.revision.expires_at != 0 &&
		   item->source.revision.expires_at <= now_us) {
		item->outcome = MIGRATE_EXPIRED;
	}
}

bool migrate_compare(struct store *store, int64_t now_us, struct migrate_item *items, size_t n,
		     struct arena *mem, struct err *err)
{
	struct cid_view *views = arena_new_array(mem, struct cid_view, n);
	struct slice *cids = arena_new_array(mem, struct slice, n);
	struct gate gate = { store, mem };
	size_t valid = 0;

	for (size_t i = 0; i < n; i++) {
		if (items[i].outcome != MIGRATE_REFUSED && !validate(&gate, &items[i], mem, err))
			return false;
		if (items[i].outcome != MIGRATE_REFUSED)
			cids[valid++] = items[i].in.pin.cid;
	}
	if (valid > 0 && !store_views(store, cids, valid, mem, views, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (items[i].outcome != MIGRATE_REFUSED)
			compare(&items[i], views++, now_us, mem);
	return true;
}

/* ---- writing ---- */

static bool has_copy_on(const struct cid_view *view, uint32_t peer_no)
{
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == peer_no)
			return true;
	return false;
}

static struct fact end_of(const struct migrate_item *item)
{
	const struct pin_replacement *r = &item->in.original.replaced;

	return (struct fact){ .owner = item->in.owner,
			      .request_id = item->source.create.request_id,
			      .rev = r->rev,
			      .kind = FACT_END,
			      .cause = END_BY_REPLACEMENT,
			      .replaced_by = r->by,
			      .heir_cid = r->cid,
			      .reason = slice_str(r->is_kept ? retention_reason(RETENTION_KEPT)
							     : "") };
}

/* The request keeps its id, and brings the copies that the store does not know.  The planner looks
 * later, so that it sees all requests of the CID. */
static void keep_original(const struct migrate_item *item, const struct request *old,
			  const struct cid_view *view, int64_t now_us, struct arena *mem,
			  struct cid_change *out)
{
	const struct pin_original *o = &item->in.original;
	struct copy *desired = arena_new_array(mem, struct copy, o->n_copies);
	struct copy *observed = arena_new_array(mem, struct copy, o->n_copies);
	struct fact *facts = arena_new_array(mem, struct fact, 3);
	struct wake *wake = arena_new_of(mem, struct wake);
	bool created = false;

	for (size_t i = 0; i < view->n_facts; i++) {
		if (!is_same_request(&view->facts[i], item))
			continue;
		if (view->facts[i].rev >=
		    (is_replaced(item) ? o->replaced.rev
				       : o->rev)) /* it was written, or changed here since */
			return;
		created = true;
	}
	facts[0] = old ? reimport_inherit(&item->source, old, item->source.said, mem).revision
		       : item->source.revision;
	facts[1] = item->source.create;
	*wake = (struct wake){ .due_at = now_us + (o->n_copies > 0 ? US_PER_MIN : 0),
			       .cause = WAKE_REQUEST };
	*out = (struct cid_change){
		facts,
		created && item->outcome != MIGRATE_MISSING ? 1 : 2,
		desired,
		.observed = observed,
		.wake = wake,
		.n_wake = 1,
		.carried_over = true,
	};
	if (is_replaced(item))
		facts[out->n_facts++] = end_of(item);
	for (size_t i = 0; i < o->n_copies; i++) {
		struct copy copy = o->copies[i];

		if (has_copy_on(view, copy.peer_no))
			continue;
		copy.adopted |=
			copy_status(&copy).was_complete; /* it has the old store's name in Kubo */
		desired[out->n_desired++] = copy;
		if (copy.stamp > 0)
			observed[out->n_observed++] = copy;
	}
}

/* The records that replace `old`, which may be NULL; none if the source has nothing new.  A setting
 * that was edited only here keeps the edit, and verification reports it. */
static size_t replace(struct migrate_item *item, const struct request *old, uint64_t rev,
		      struct arena *mem, struct fact out[3])
{
	struct imported *pin = &item->written;

	if (old)
		*pin = reimport_inherit(pin, old, reimport_changed(pin, old, mem), mem);
	out[0] = pin->create;
	out[1] = pin->revision;
	out[1].rev = rev;
	if (!old)
		return 2;
	if (pin_settings_equal(&pin->revision.settings, &old->revision->settings) &&
	    !fixed_differences(NULL, old, item, mem))
		return 0;
	out[2] = (struct fact){ .owner = item->in.owner,
				.request_id = old->create->request_id,
				.rev = rev,
				.kind = FACT_END,
				.cause = END_BY_REPLACEMENT,
				.replaced_by = pin->create.request_id,
				.heir_cid = item->in.pin.cid,
				.reason = SLICE_LIT(ADOPTION_SUPERSEDED) };
	return 3;
}

static bool decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		   struct cid_change *out, struct err *err UNUSED)
{
	struct migrate_item *item = ctx;
	const struct request *old = find_request(view, item, mem);
	struct fact *facts = arena_new_array(mem, struct fact, 3);
	struct wake *wake = arena_new_of(mem, struct wake);
	struct request *requests;
	size_t n;

	if (keeps_id(item)) {
		keep_original(item, old, view, now_us, mem, out);
		return true;
	}
	n = requests_fold(view->facts, view->n_facts, mem, &requests);
	if (is_written(item, view)) { /* a re-read after the write */
		n = reimport_catch_up(&item->written, requests, n, view->next, mem, facts);
	} else {
		item->written = item->source;
		if (!old)
			reimport_keep_private(&item->written, requests, n, mem);
		if (!old && item->gateway_off)
			reimport_opt_out(&item->written, mem);
		n = replace(item, old, view->next, mem, facts);
	}
	*wake = (struct wake){ .due_at = now_us, .cause = WAKE_REQUEST };
	*out = (struct cid_change){ .facts = facts, .n_facts = n, .wake = wake, .n_wake = n > 0 };
	return true;
}

static bool complete_facts(struct store *store, struct migrate_item *item, uint64_t finished,
			   struct arena *mem, struct err *err)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct fact *create = &item->source.create;
	struct cluster_pin pin = item->in.pin;

	if (!make_facts(item, true, mem, err) ||
	    (!keeps_id(item) && !store_new_request_id(store, item->in.owner, &create->request_id,
						      &create->created_at, err)))
		return false;
	item->source.revision.request_id = create->request_id;
	pin.migration.owned_after = pin.migration.owned_names.n > 0 ? finished + 1 : 0;
	if (pin.type == CLUSTER_META) { /* it is an ordinary pin from now on */
		pin.type = CLUSTER_PIN;
		pin.reference = (struct slice){ 0 };
	}
	cluster_pin_encode(&pin, &bytes);
	create->pin_proto = arena_copy(mem, buf_slice(&bytes));
	return true;
}

struct change { /* of distinct CIDs */
	struct slice cids[CHANGE_MAX];
	void *items[CHANGE_MAX];
	size_t n;
};

static bool flush(struct store *store, struct change *change, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t n = change->n;

	change->n = 0;
	return n == 0 || store_change(store, change->cids, change->items, n, decide, mem, err);
}

bool migrate_write(struct store *store, struct migrate_item *items, size_t n, struct arena *mem,
		   struct err *err)
{
	struct change *change = arena_new_of(mem, struct change);
	bool has_parts = false, takes_pins = false;
	uint64_t finished;

	for (size_t i = 0; i < n; i++) {
		if (!migrate_needs_write(&items[i]))
			continue;
		has_parts |= cluster_pin_is_part(&items[i].in.pin);
		takes_pins |= items[i].in.pin.migration.owned_names.n > 0;
	}
	if (!adoption_finished(store, &finished, err) ||
	    (takes_pins && !adoption_begin(store, finished, err)) ||
	    (has_parts && !shards_set_incomplete(store, true, err)))
		return false;
	for (struct migrate_item *item = items; item < items + n; item++) {
		struct slice_list taken = { change->cids, change->n };

		if (!migrate_needs_write(item))
			continue;
		if ((change->n == CHANGE_MAX || slice_list_has(taken, item->in.pin.cid)) &&
		    !flush(store, change, err))
			return false;
		if (!complete_facts(store, item, finished, mem, err))
			return false;
		change->cids[change->n] = item->in.pin.cid;
		change->items[change->n++] = item;
	}
	return flush(store, change, err) && store_sync(store, store_mark(store), err);
}

#include "service/pins/pin_fold.h"

#include "model/version.h"
#include "service/pins/pin_ask.h"
#include "store/derive.h"
#include "store/siphash.h"

struct folding { /* one call of pin_fold_decide() */
	const struct pin_group *group;
	const struct cid_view *view;
	int64_t now_us;
	struct arena *mem;
	const struct request *requests;
	size_t n_requests;
	size_t live;   /* requests of this owner, those made here included */
	size_t kept;   /* facts of this owner, those made here included */
	uint64_t seen; /* highest version in the view, or of a creation */
	struct fact *facts;
	size_t n_facts;
};

static const struct request *find_request(const struct folding *f, const struct ulid *id)
{
	for (size_t i = 0; i < f->n_requests; i++) {
		const struct fact *create = f->requests[i].create;

		if (ulid_cmp(&create->request_id, id) == 0 &&
		    slice_eq(create->owner, f->group->owner))
			return &f->requests[i];
	}
	return NULL;
}

/* False if this server has already used `rev` for the request. */
static bool claim_version(struct used_versions *used, const struct ulid *id, uint64_t rev)
{
	const uint64_t hash = siphash24(id->bytes, (struct slice){ .ptr = (const uint8_t *)&rev,
								   .len = sizeof(rev) });

	return atomic_exchange(&used->slots[hash % ARRAY_LEN(used->slots)], hash) != hash;
}

/*
 * The version is part of a record's key, so two calls of one server must not compute the same one from the same view.
 * The store's next version is unique.  It is skipped only if a wrong clock has put it far ahead, because a
 * record's version is also its time.  The table of used versions covers that case.
 */
static uint64_t make_rev(const struct folding *f, const struct pin_item *item)
{
	uint64_t seen = f->seen, rev;

	for (size_t i = 0; i < f->n_facts; i++)
		if (ulid_cmp(&f->facts[i].request_id, &item->id) == 0 && f->facts[i].rev > seen)
			seen = f->facts[i].rev;
	rev = version_next(seen, f->now_us, f->group->instance);
	if (!f->group->used)
		return rev;
	if (f->view->next > rev && f->view->next - rev < US_PER_MIN)
		rev = f->view->next;
	while (!claim_version(f->group->used, &item->id, rev))
		rev = version_next(rev, f->now_us, f->group->instance);
	return rev;
}

static void add_fact(struct folding *f, const struct pin_item *item, struct fact fact)
{
	fact.cid = f->group->cid;
	fact.owner = f->group->owner;
	fact.request_id = item->id;
	f->facts[f->n_facts++] = fact;
	f->kept++;
}

static void refuse(struct pin_item *item, enum pins_outcome outcome, const char *why)
{
	item->outcome = outcome;
	item->why = why;
}

/* Every look at a CID reads all its facts.  What an owner may add shrinks as it fills, so that a few
 * cannot keep all others out.  An end is never refused. */
static bool too_many_facts(const struct folding *f, struct pin_item *item)
{
	size_t all = f->view->n_facts, room = all < ALL_FACTS_PER_CID ? ALL_FACTS_PER_CID - all : 0;

	if (item->rev > 0 || (f->kept < FACTS_PER_CID && f->kept * 8 < room))
		return false;
	refuse(item, PINS_QUOTA,
	       "this CID has too many requests or recent changes; retry tomorrow");
	return true;
}

/* The item is done and `r` is what holds; its texts are copied, since a view may go. */
static void done(const struct folding *f, struct pin_item *item, const struct request *r)
{
	const struct pin_group *g = f->group;
	struct fact create = fact_copy(g->mem, r->create);
	struct fact revision = fact_copy(g->mem, r->revision);
	struct owner_pin *row = arena_new_of(g->mem, struct owner_pin);
	struct request kept = *r;
	struct request_copies count;

	kept.create = &create;
	kept.revision = &revision;
	count = request_copies(&kept, f->view->copies, f->view->n_copies, g->zones, f->now_us);
	*row = request_row(&kept, count,
			   request_copies_status(&kept, count, f->now_us, g->expiring_us));
	item->outcome = PINS_DONE;
	item->pin = row;
}

/* The same of a request whose newest revision is `revision`, not written yet. */
static void done_with(const struct folding *f, struct pin_item *item, const struct fact *create,
		      const struct fact *revision)
{
	struct request r = { .life = REQUEST_LIVE, .create = create, .revision = revision };

	done(f, item, &r);
}

/* By who began it, or who took it over because we were slow. */
static bool may_be_made(const struct pin_item *item, int64_t now_us)
{
	return item->verb == VERB_CREATE && item->rev == 0 &&
	       (item->again || (item->claimed_until > 0 && now_us >= item->claimed_until));
}

bool pin_fold_asks_forgotten(const struct pin_group *group, int64_t now_us)
{
	for (size_t i = 0; i < group->n; i++)
		if (may_be_made(group->items[i], now_us))
			return true;
	return false;
}

/* Nothing is there of the request: it was never made, or it has ended and its facts are gone, and
 * made now it would come back from the dead.  Its facts are no older than the call: see create().
 */
static bool may_be_forgotten(const struct folding *f, const struct pin_item *item)
{
	return item->rev > 0 || /* we have made it ourselves */
	       (may_be_made(item, f->now_us) &&
		version_next(0, item->now_us, 0) < f->group->forgotten_below);
}

static void create(struct folding *f, struct pin_item *item, const struct request *r)
{
	const struct pin_group *g = f->group;
	struct fact made = { .kind = FACT_CREATE };
	struct pin_ask_context context = {
		.owner = g->owner_row, .rf_min = g->rf_min, .rf_max = g->rf_max, .now_us = f->now_us
	};
	struct revision_change first;
	struct err err = { 0 };
	int64_t from_us = item->created_at;

	/* After a clock was set back created_at goes on from the owner's newest pin, ahead of
	 * it. */
	if (from_us > item->now_us)
		from_us = item->now_us;
	if (r) {
		done(f, item, r);
		return;
	}
	if (may_be_forgotten(f, item)) {
		refuse(item, PINS_KEY_REUSED,
		       "this idempotency key is too old to be replayed safely; use a new one");
		return;
	}
	if (f->live >= REQUESTS_PER_CID) {
		refuse(item, PINS_QUOTA,
		       "this owner already has 1,000 pins of this CID; remove some first");
		return;
	}
	if (too_many_facts(f, item))
		return;
	context.from_us = from_us + g->lag_us;
	if (!pin_ask_apply(&item->ask, NULL, &context, f->mem, &first, &err)) {
		refuse(item, PINS_INVALID, arena_printf(g->mem, "%s", err.text));
		return;
	}
	/* The clock may have been set back since the call began. */
	f->seen = item->rev = version_next(
		f->seen, item->now_us > f->now_us ? item->now_us : f->now_us, g->instance);
	made.created_at = item->created_at;
	made.mode = item->ask.direct ? PIN_DIRECT : PIN_RECURSIVE;
	made.cid_base = (uint8_t)item->ask.cid_base;
	made.origins = item->ask.origins;
	made.allocations = item->ask.allocations;
	made.predecessor_nodes = item->ask.predecessor_nodes;
	made.pin_proto = item->ask.pin_proto;
	made.replaces = item->ask.replaces;
	if (item->ask.read_first)
		made.reason = SLICE_LIT(CREATE_READ_FIRST);
	add_fact(f, item, made);
	add_fact(
		f, item,
		(struct fact){ .kind = FACT_REVISION, .rev = item->rev, .settings = first.values });
	f->live++;
	done_with(f, item, &f->facts[f->n_facts - 2], &f->facts[f->n_facts - 1]);
}

/* Adds the revision that makes `change`, and returns its number. */
static uint64_t add_revision(struct folding *f, struct pin_item *item, const struct request *r,
			     const struct revision_change *change)
{
	const uint64_t rev = make_rev(f, item);

	add_fact(f, item, revision_next(r->revision, change, rev, f->mem));
	done_with(f, item, r->create, &f->facts[f->n_facts - 1]);
	return rev;
}

/* The item is done, and changes nothing more.  Concurrent revisions are stored as one, so that their
 * combination has an ETag of its own. */
static void settle(struct folding *f, struct pin_item *item, const struct request *r)
{
	if (r->combined)
		add_revision(f, item, r, &(struct revision_change){ .sets = 0 });
	else
		done(f, item, r);
}

static bool changes_nothing(const struct request *r, const struct revision_change *change)
{
	if (change->sets & SETTING_RETRY && change->retry_at != r->revision->retry_at)
		return false;
	return !(pin_settings_diff(&change->values, &r->revision->settings) & change->sets);
}

/* Writes `change` unless the request has it already. */
static void revise_to(struct folding *f, struct pin_item *item, const struct request *r,
		      const struct revision_change *change)
{
	if (changes_nothing(r, change)) {
		settle(f, item, r);
		return;
	}
	if (item->forbidden != PINS_DONE) {
		refuse(item, item->forbidden, item->forbidden_why);
		return;
	}
	if (!too_many_facts(f, item))
		item->rev = add_revision(f, item, r, change);
}

static bool fails_condition(const struct pin_item *item, const struct request *r)
{
	return item->if_rev && (r->revision->rev != item->if_rev || r->combined);
}

/* The pin is not as who asks has seen it. */
static void refuse_changed(struct folding *f, struct pin_item *item, const struct request *r)
{
	settle(f, item, r);
	refuse(item, PINS_PRECONDITION, "the pin was changed concurrently; read it again");
}

/* True if a verb that revises has yet to write.  Otherwise the item has its outcome. */
static bool is_pending(struct folding *f, struct pin_item *item, const struct request *r)
{
	if (!r || r->life != REQUEST_LIVE) {
		refuse(item, PINS_NOT_FOUND, "");
		return false;
	}
	if (item->rev)
		settle(f, item, r);
	return item->rev == 0;
}

static void ask_for_retry(struct revision_change *change, const struct request *r, int64_t at_us)
{
	change->sets |= SETTING_RETRY;
	change->retry_at = at_us > r->revision->retry_at ? at_us : r->revision->retry_at;
}

static void revise(struct folding *f, struct pin_item *item, const struct request *r)
{
	const struct pin_group *g = f->group;
	const struct pin_ask_context context = { .owner = g->owner_row,
						 .from_us = item->now_us + g->lag_us,
						 .now_us = f->now_us };
	struct revision_change change;
	struct err err = { 0 };

	item->overtaken = item->rev && r && r->life == REQUEST_REPLACED;
	if (!is_pending(f, item, r))
		return;
	if (!pin_ask_apply(&item->ask, &r->revision->settings, &context, f->mem, &change, &err)) {
		refuse(item, PINS_INVALID, arena_printf(g->mem, "%s", err.text));
		return;
	}
	if (!slice_list_eq(change.values.origins, r->revision->origins))
		ask_for_retry(&change, r, context.from_us);
	if (fails_condition(item, r) && !(item->again && changes_nothing(r, &change))) {
		refuse_changed(f, item, r);
		return;
	}
	change.conditional = item->if_rev != 0;
	item->base_rev = r->revision->rev;
	revise_to(f, item, r, &change);
}

/* That what failed is tried again, the revision tells; what is thought to be pinned workers look at
 * because of the wake (WAKE_RETRY). */
static void retry(struct folding *f, struct pin_item *item, const struct request *r)
{
	struct revision_change change = { .sets = 0 };

	if (!is_pending(f, item, r))
		return;
	ask_for_retry(&change, r, item->now_us);
	revise_to(f, item, r, &change);
}

static void catch_up(struct folding *f, struct pin_item *item, const struct request *r)
{
	if (is_pending(f, item, r))
		item->rev = add_revision(f, item, r, &item->late);
}

static void end(struct folding *f, struct pin_item *item, struct fact fact)
{
	fact.kind = FACT_END;
	fact.rev = item->rev = make_rev(f, item);
	add_fact(f, item, fact);
	item->outcome = PINS_DONE;
}

/* Does an earlier item of the same call end the same request? */
static bool named_before(const struct folding *f, const struct pin_item *item)
{
	for (size_t i = 0; f->group->items[i] != item; i++) {
		if (ulid_cmp(&f->group->items[i]->id, &item->id) == 0)
			return true;
	}
	return false;
}

static void note_adopted(const struct folding *f, struct pin_item *item)
{
	for (size_t i = 0; i < f->view->n_copies; i++)
		item->adopted |= f->view->copies[i].adopted;
}

/* In every release, an end by the owner outranks the end by replacement. */
static void remove_kept(struct folding *f, struct pin_item *item, const struct request *r)
{
	note_adopted(f, item);
	if (r && request_is_kept(r))
		end(f, item,
		    (struct fact){ .cause = END_BY_OWNER, .replaced_by = r->end->replaced_by });
	else if (item->rev)
		item->outcome = PINS_DONE;
	else
		refuse(item, PINS_NOT_FOUND, "");
}

static void remove_request(struct folding *f, struct pin_item *item, const struct request *r)
{
	note_adopted(f, item);
	if (named_before(f, item)) {
		refuse(item, PINS_NOT_FOUND, "");
	} else if (r && r->life == REQUEST_LIVE && fails_condition(item, r)) {
		refuse_changed(f, item, r);
	} else if (r && r->life == REQUEST_LIVE) {
		const struct slice reason =
			item->rolls_back ? SLICE_LIT(END_CALL_REFUSED) : f->group->reason;

		end(f, item, (struct fact){ .cause = END_BY_OWNER, .reason = reason });
		f->live--;
	} else if (r && r->life == REQUEST_ENDED &&
		   (item->rev || (item->again && r->end->cause == END_BY_OWNER))) {
		item->outcome = PINS_DONE;
	} else {
		refuse(item, PINS_NOT_FOUND, "");
	}
}

static void supersede(struct folding *f, struct pin_item *item, const struct request *r)
{
	if (r && r->life == REQUEST_LIVE)
		end(f, item,
		    (struct fact){ .cause = END_BY_REPLACEMENT,
				   .replaced_by = item->heir,
				   .heir_cid = item->heir_cid });
	else if (r && r->life == REQUEST_REPLACED &&
		 ulid_cmp(&r->end->replaced_by, &item->heir) == 0)
		item->outcome = PINS_DONE;
	else
		refuse(item, PINS_NOT_FOUND, "");
	if (r)
		item->last = pin_settings_copy(&r->revision->settings, f->group->mem);
}

/* The end comes first, so that no part of the write shows a live request. */
static void discard(struct folding *f, struct pin_item *item, const struct request *r)
{
	uint64_t rev;

	item->outcome = PINS_DONE;
	if (r || item->rev || too_many_facts(f, item))
		return;
	f->seen = rev = version_next(f->seen, f->now_us, f->group->instance);
	end(f, item, (struct fact){ .cause = END_BY_OWNER, .reason = SLICE_LIT(END_CALL_REFUSED) });
	add_fact(f, item,
		 (struct fact){ .kind = FACT_CREATE,
				.created_at = item->created_at,
				.mode = PIN_RECURSIVE,
				.cid_base = item->cid.ptr[0] == 1 ? 'b' : 'Q',
				.allocations = item->ask.allocations });
	add_fact(f, item,
		 (struct fact){ .kind = FACT_REVISION,
				.rev = rev,
				.settings = { .rf_min = 1, .rf_max = 1 } });
}

static void (*const verbs[])(struct folding *f, struct pin_item *item, const struct request *r) = {
	[VERB_CREATE] = create,           [VERB_REVISE] = revise,       [VERB_RETRY] = retry,
	[VERB_REMOVE] = remove_request,   [VERB_SUPERSEDE] = supersede, [VERB_CATCH_UP] = catch_up,
	[VERB_REMOVE_KEPT] = remove_kept, [VERB_DISCARD] = discard,
};

static void look(struct folding *f)
{
	struct request *requests;

	f->n_requests = requests_fold(f->view->facts, f->view->n_facts, f->mem, &requests);
	f->requests = requests;
	for (size_t i = 0; i < f->view->n_facts; i++) {
		if (f->view->facts[i].rev > f->seen)
			f->seen = f->view->facts[i].rev;
		f->kept += slice_eq(f->view->facts[i].owner, f->group->owner);
	}
	for (size_t i = 0; i < f->n_requests; i++) {
		if (requests[i].life == REQUEST_LIVE &&
		    slice_eq(requests[i].create->owner, f->group->owner))
			f->live++;
	}
}

bool pin_fold_decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		     struct cid_change *out, struct err *err UNUSED)
{
	struct pin_group *group = ctx;
	struct folding f = { .group = group, .view = view, .now_us = now_us, .mem = mem };

	look(&f);
	f.facts = arena_new_array(mem, struct fact, 3 * group->n);
	for (size_t i = 0; i < group->n; i++) {
		struct pin_item *item = group->items[i];

		item->why = "";
		verbs[item->verb](&f, item, find_request(&f, &item->id));
	}
	*out = (struct cid_change){ .facts = f.facts, .n_facts = f.n_facts };
	return true;
}

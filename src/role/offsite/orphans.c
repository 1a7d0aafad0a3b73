/* orphans.c -- a pin of the index that the store does not know becomes an entry of lost+found (rule R17). */
#include "model/lost_found.h"
#include "model/revision.h"
#include "role/offsite/internal.h"
#include "service/lost_found.h"
#include "service/removals.h"

struct orphan {
	struct index_entry pin;
	struct slice id;    /* as text */
	struct fact create; /* of a new entry */
	int64_t ttl_us;
	bool is_overdue;
};

/* The end of a request is purged after a day, but the record of its removal is not. */
static bool find_removal(struct store *store, const struct offsite_pin *pin, bool *found,
			 struct err *err)
{
	struct removal_query query = {
		.owner = pin->owner, .filter = &(struct pin_filter){ 0 }, .id = &pin->id, .limit = 1
	};
	struct removal_page page = { .more = pin->owner.len > 0 };
	struct removal_ref after;

	if (ulid_us(&pin->id) > US_PER_MIN)
		query.since_us = ulid_us(&pin->id) - US_PER_MIN;
	while (page.more && page.n == 0) {
		CLEANUP(arena_free) struct arena *mem = arena_new();

		if (!removals_list(store, &query, mem, &page, err))
			return false;
		after = page.next;
		query.after = &after;
	}
	*found = page.n > 0;
	return true;
}

static struct slice_list with_tag(struct slice_list tags, const char *text, struct arena *mem)
{
	const struct slice tag = slice_str(text);
	struct slice_list all = { .at = arena_new_array(mem, struct slice, tags.n + 1) };

	for (size_t i = 0; i < tags.n; i++)
		if (slice_cmp(tags.at[i], tag) < 0)
			all.at[all.n++] = tags.at[i];
	all.at[all.n++] = tag;
	for (size_t i = 0; i < tags.n; i++)
		if (slice_cmp(tags.at[i], tag) > 0)
			all.at[all.n++] = tags.at[i];
	return all;
}

/* The gateway is off, because the lost pin may have opted out of it. */
static struct pin_settings settings_of(const struct orphan *o, struct slice_list tags,
				       int64_t now_us, struct arena *mem)
{
	struct pair meta[] = {
		{ .key = SLICE_LIT(META_FORMER_ID), .value = o->id },
		{ .key = SLICE_LIT(META_FORMER_OWNER), .value = o->pin.owner },
		{ .key = SLICE_LIT(PIN_META_GATEWAY), .value = SLICE_LIT("off") },
	};

	return (struct pin_settings){
		.name = o->pin.name,
		.meta = pair_list_copy(mem, (struct pair_list){ .at = meta, .n = ARRAY_LEN(meta) }),
		.tags = with_tag(o->is_overdue ? with_tag(tags, ENTRY_TAG_OVERDUE, mem) : tags,
				 ENTRY_TAG_OFFSITE, mem),
		.zones = o->pin.zones,
		.rf_min = 1,
		.rf_max = 1,
		.expires_at = o->ttl_us > 0 ? now_us + o->ttl_us : 0
	};
}

/* Such an entry comes from the inventory check of a node that has survived. */
static bool is_nameless(const struct request *entry, const struct orphan *o)
{
	if (entry->life != REQUEST_LIVE || entry->create->mode < o->create.mode)
		return false;
	return entry->revision->name.len == 0 && entry->revision->meta.n <= 1;
}

static bool decide_entry(void *orphan, const struct cid_view *view, int64_t now_us,
			 struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct fact *facts = arena_new_array(mem, struct fact, 2);
	const struct request *nameless = NULL;
	const struct orphan *o = orphan;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++) {
		const struct slice *former =
			pair_list_get(requests[i].revision->meta, SLICE_LIT(META_FORMER_ID));

		if (!request_is_entry(&requests[i]))
			continue;
		if (former && slice_eq(*former, o->id))
			return true;
		if (is_nameless(&requests[i], o))
			nameless = &requests[i];
	}
	if (nameless) {
		const struct revision_change change = {
			.values = settings_of(o, nameless->revision->tags, now_us, mem),
			.sets = SETTING_NAME | SETTING_META | SETTING_TAGS
		};

		facts[0] = revision_next(nameless->revision, &change, view->next, mem);
		*out = (struct cid_change){ .facts = facts, .n_facts = 1 };
		return true;
	}
	facts[0] = o->create;
	facts[1] =
		(struct fact){ .kind = FACT_REVISION,
			       .owner = o->create.owner,
			       .request_id = o->create.request_id,
			       .rev = view->next,
			       .settings = settings_of(o, (struct slice_list){ 0 }, now_us, mem) };
	*out = (struct cid_change){ .facts = facts, .n_facts = 2 };
	return true;
}

static bool make_entry(struct keeper *k, const struct inspection *seen, struct index_entry pin,
		       bool is_overdue, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct wake wake = { .due_at = keeper_wall_us(k) + US_PER_S, .cause = WAKE_REQUEST };
	const struct owner_row key = { .owner = SLICE_LIT(LOST_FOUND) };
	struct store *store = k->options.docs.store;
	char id[ULID_TEXT_MAX];
	struct orphan o = { .pin = pin,
			    .is_overdue = is_overdue,
			    .id = SLICE_OF(id, ULID_TEXT_LEN),
			    .create = { .kind = FACT_CREATE,
					.owner = key.owner,
					.mode = (uint8_t)seen->view.record.mode,
					.cid_base = cid_version(&seen->view.cid) == 0 ? CID_BASE_V0
										      : 'b' } };
	const void *owner;
	void *ctx = &o;

	ulid_text(&pin.id, id);
	if (!store_row(store, TABLE_OWNERS, &key, mem, &owner, err) ||
	    !store_new_request_id(store, key.owner, &o.create.request_id, &o.create.created_at,
				  err))
		return false;
	o.ttl_us = owner ? ((const struct owner_row *)owner)->ttl_us : 0;
	return store_change_waking(store, &seen->stored.cid, &ctx, 1, &wake, decide_entry, mem,
				   err) &&
	       store_sync(store, store_mark(store), err);
}

static bool is_overdue(const struct offsite_view *view, const struct ulid *id)
{
	for (size_t i = 0; i < view->n_requests; i++)
		if (ulid_cmp(&view->requests[i].request->create->request_id, id) == 0)
			return view->requests[i].is_overdue;
	return false;
}

bool keeper_explain_orphans(struct keeper *k, const struct inspection *seen, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct index_entries index;

	if (!archive_read_entries(keeper_archive(k), &seen->view.cid, mem, &index, err))
		return false;
	for (size_t i = 0; i < seen->plan.n_orphans; i++) {
		const struct offsite_pin *orphan = &seen->plan.orphans[i];
		struct index_entry pin = { .id = orphan->id, .owner = orphan->owner };
		const bool overdue = is_overdue(&seen->view, &orphan->id);
		bool was_removed = false;

		for (size_t e = 0; e < index.n; e++)
			if (ulid_cmp(&index.at[e].id, &orphan->id) == 0)
				pin = index.at[e];
		if (!overdue && !find_removal(k->options.docs.store, orphan, &was_removed, err))
			return false;
		if (!was_removed && !make_entry(k, seen, pin, overdue, err))
			return false;
	}
	return true;
}

static bool tag_entries(void *inspection, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	const struct inspection *seen = inspection;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);
	struct fact *facts = arena_new_array(mem, struct fact, n);

	*out = (struct cid_change){ .facts = facts };
	for (size_t i = 0; i < n; i++) {
		const struct offsite_request r = { .request = &requests[i],
						   .is_open = requests[i].life == REQUEST_LIVE };
		struct revision_change change = { .sets = SETTING_TAGS };

		if (!offsite_must_supply(&r, &seen->view.record))
			continue;
		change.values.tags = with_tag(requests[i].revision->tags, ENTRY_TAG_OFFSITE, mem);
		facts[out->n_facts++] =
			revision_next(requests[i].revision, &change, view->next, mem);
	}
	return true;
}

bool keeper_supply_entries(struct keeper *k, const struct inspection *seen, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct wake wake = { .due_at = keeper_wall_us(k) + US_PER_S, .cause = WAKE_REQUEST };
	struct inspection copy = *seen;

	return store_change_waking(k->options.docs.store, &seen->stored.cid, &(void *){ &copy }, 1,
				   &wake, tag_entries, mem, err);
}

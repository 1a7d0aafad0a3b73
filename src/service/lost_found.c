#include "service/lost_found.h"

#include <inttypes.h>
#include <stdlib.h>

#include "model/revision.h"
#include "service/deny.h"

#define TAG_PREFIX "listed-"

bool lost_found_was_removed(const struct request *r)
{
	if (r->life != REQUEST_ENDED || r->end->cause != END_BY_OWNER)
		return false;
	return !request_is_entry(r) && !slice_eq_str(r->end->reason, END_CALL_REFUSED);
}

/* The time decides only whether a pin is expiring or has failed. */
static bool is_pinned_for_good(const struct request *r, const struct cid_view *view,
			       struct peer_zones zones)
{
	return r->revision->expires_at == 0 &&
	       request_status(r, view->copies, view->n_copies, zones, 0, 0) == STATUS_PINNED;
}

bool lost_found_notes(struct store *store, const struct owner_pin *entry,
		      const struct cid_view *view, struct entry_notes *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct peer_zones zones = store_zones_of(store, view->copies, view->n_copies, mem);
	const struct deny *deny;
	struct request *requests;
	struct cid cid;

	if (!cid_decode(entry->cid, &cid, err) || !deny_find(store, &cid, mem, &deny, err))
		return false;
	*out = (struct entry_notes){ .denied = deny != NULL,
				     .removed = slice_list_has(entry->tags,
							       SLICE_LIT(ENTRY_TAG_REMOVED)) };
	for (size_t i = requests_fold(view->facts, view->n_facts, mem, &requests); i-- > 0;) {
		const struct request *r = &requests[i];

		out->removed |= lost_found_was_removed(r);
		if (r->life != REQUEST_LIVE || request_is_entry(r) || r->create->mode < entry->mode)
			continue;
		out->claimed = true;
		out->redundant |= is_pinned_for_good(r, view, zones);
	}
	return true;
}

struct slice lost_found_tag(uint64_t epoch, struct arena *mem)
{
	return slice_str(arena_printf(mem, TAG_PREFIX "%" PRIu64, epoch));
}

static int compare_tags(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

struct slice_list lost_found_unlisted(struct slice_list tags, struct arena *mem)
{
	struct slice_list out = { .at = arena_new_array(mem, struct slice, tags.n + 1) };

	for (size_t i = 0; i < tags.n; i++)
		if (!slice_starts_with(tags.at[i], TAG_PREFIX))
			out.at[out.n++] = tags.at[i];
	return out;
}

/* `tags` with `tag` in place of the tags of earlier restores. */
static struct slice_list retagged(struct slice_list tags, struct slice tag, struct arena *mem)
{
	struct slice_list out = lost_found_unlisted(tags, mem);

	out.at[out.n++] = tag;
	qsort(out.at, out.n, sizeof(*out.at), compare_tags);
	return out;
}

struct listing { /* of one CID */
	struct slice tag;
	struct found_entry *entry;
	struct arena *mem;
};

static void note_holders(struct listing *l, const struct cid_view *view)
{
	struct found_entry *entry = l->entry;

	entry->peers = arena_new_array(l->mem, uint32_t, view->n_copies);
	entry->n_peers = 0;
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].desired)
			entry->peers[entry->n_peers++] = view->copies[i].peer_no;
}

static bool tag_entries(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct listing *l = ctx;
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);
	struct fact *facts = arena_new_array(mem, struct fact, n);

	note_holders(l, view);
	*out = (struct cid_change){ .facts = facts, .repaired = true };
	for (const struct request *r = requests; r < requests + n; r++) {
		struct revision_change change = { .sets = SETTING_TAGS };

		if (r->life != REQUEST_LIVE || !request_is_entry(r))
			continue;
		change.values.tags = retagged(r->revision->tags, l->tag, mem);
		if (change.values.tags.n <= PIN_TAGS_MAX &&
		    !slice_list_has(r->revision->tags, l->tag))
			facts[out->n_facts++] =
				revision_next(r->revision, &change, view->next, mem);
	}
	return true;
}

static bool has_cid(const struct slice *cids, size_t n, struct slice cid)
{
	return slice_list_has((struct slice_list){ .at = (struct slice *)(uintptr_t)cids, .n = n },
			      cid);
}

bool lost_found_list(struct store *store, uint64_t epoch, struct slice cursor, size_t limit,
		     struct arena *mem, struct found_page *out, struct err *err)
{
	const struct slice tag = lost_found_tag(epoch, mem);
	struct pin_page page;
	struct slice *cids;
	void **ctxs;

	if (!store_list(store, SLICE_LIT(LOST_FOUND), &(struct pin_filter){ 0 }, cursor, limit, mem,
			&page, err))
		return false;
	*out = (struct found_page){ .at = arena_new_array(mem, struct found_entry, page.n),
				    .next = page.next };
	cids = arena_new_array(mem, struct slice, page.n);
	ctxs = arena_new_array(mem, void *, page.n);
	for (const struct owner_pin *pin = page.rows; pin && pin < page.rows + page.n; pin++) {
		struct listing *l = arena_new_of(mem, struct listing);

		if (has_cid(cids, out->n, pin->cid)) /* two servers may each have made an entry */
			continue;
		out->at[out->n].pin = pin;
		*l = (struct listing){ .tag = tag, .entry = &out->at[out->n], .mem = mem };
		cids[out->n] = pin->cid;
		ctxs[out->n++] = l;
	}
	return out->n == 0 || (store_change(store, cids, ctxs, out->n, tag_entries, mem, err) &&
			       store_sync(store, store_mark(store), err));
}

bool lost_found_count(struct store *store, uint64_t *out, struct err *err)
{
	struct owner_usage usage;

	if (!store_usage(store, SLICE_LIT(LOST_FOUND), &usage, err))
		return false;
	*out = 0;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		*out += usage.pins[i];
	return true;
}

bool lost_found_count_listed(struct store *store, uint64_t epoch, uint64_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice tag = lost_found_tag(epoch, mem);
	const struct pin_filter filter = { .tags = { .at = &tag, .n = 1 } };
	size_t n;
	bool cut;

	if (!store_count(store, SLICE_LIT(LOST_FOUND), &filter, PIN_SCAN_BUDGET, &n, &cut, err))
		return false;
	*out = n;
	return true;
}

#include "planning/entries.h"

#include "base/log.h"
#include "model/revision.h"
#include "planning/overdue.h"
#include "reconcile/unexplained.h"
#include "service/billing/accounts.h"
#include "service/lost_found.h"

#define LOG_PAUSE_US US_PER_MIN

static bool read_owner(struct entry_keeper *k, struct arena *mem, struct err *err)
{
	const struct owner_row key = { .owner = SLICE_LIT(LOST_FOUND) }, *owner;
	const void *row;

	if (k->knows_owner)
		return true;
	if (!store_row(k->docs.store, TABLE_OWNERS, &key, mem, &row, err))
		return false;
	owner = row ? row : &key;
	k->ttl_us = owner->ttl_us;
	k->ttl_set_at = owner->updated_at;
	k->knows_owner = true;
	k->has_owner = row != NULL;
	return true;
}

/* Lists the owner of the entries among the owners. */
static bool enter_owner(struct entry_keeper *k, struct err *err)
{
	if (!k->has_owner)
		k->has_owner = accounts_enter_owner(&k->docs, SLICE_LIT(LOST_FOUND), err);
	return k->has_owner;
}

static void log_find(struct entry_keeper *k)
{
	if (clock_mono_us(k->docs.clock) < k->log_at)
		return;
	k->log_at = clock_mono_us(k->docs.clock) + LOG_PAUSE_US;
	log_warn("the nodes hold pins of Pinfold that the store has no record of; they are kept, "
		 "and `pinfold pin ls --owner " LOST_FOUND "` lists them");
}

/* ---- copies that were found ---- */

struct finds {
	int32_t n;
	int32_t held; /* other copies that an entry may keep */
	enum pin_mode mode;
	const char *tag; /* of a new entry; may be NULL */
};

static bool is_member(const struct entries_view *v, uint32_t peer_no)
{
	for (size_t i = 0; i < v->n_peers; i++)
		if (v->peers[i].peer_no == peer_no)
			return v->peers[i].wish != PLACE_FORGOTTEN;
	return true; /* it has only just joined */
}

static struct finds count_finds(const struct entries_view *v, const struct amendments *a)
{
	const struct cid_records records = { .cid = a->cid,
					     .requests = a->requests,
					     .n_requests = a->n_requests,
					     .peers = v->peers,
					     .n_peers = v->n_peers,
					     .restored_at =
						     holds_doubted_before(v->holds, v->now_us) };
	struct finds finds = { .mode = PIN_DIRECT };

	for (const struct copy *c = v->copies; c && c < v->copies + v->n_copies; c++) {
		finds.held += c->desired;
		if (!copy_needs_entry(c, &records) || !is_member(v, c->peer_no))
			continue;
		finds.n++;
		if (copy_found_mode(c) == PIN_RECURSIVE)
			finds.mode = PIN_RECURSIVE;
	}
	for (size_t i = 0; finds.n > 0 && i < a->n_requests; i++)
		if (lost_found_was_removed(a->requests[i].request))
			finds.tag = ENTRY_TAG_REMOVED;
	return finds;
}

static void add_overdue(const struct entries_view *v, const struct request *overdue,
			struct finds *finds)
{
	for (const struct copy *c = v->copies; c && c < v->copies + v->n_copies; c++) {
		const struct copy_status status = copy_status(c);

		if (status.order != COPY_ORDER_KEEP || status.holds == HOLDS_NOTHING)
			continue;
		finds->n++;
		finds->tag = ENTRY_TAG_OVERDUE;
		if (overdue->create->mode == PIN_RECURSIVE && status.holds == HOLDS_DAG)
			finds->mode = PIN_RECURSIVE;
	}
}

static int32_t at_most(int32_t n, int32_t limit)
{
	return n < limit ? n : limit;
}

/* The gateway is off, because the pins that the store has lost may have opted out of it. */
static bool create_entry(struct entry_keeper *k, const struct entries_view *v, struct finds finds,
			 struct amendments *a, struct err *err)
{
	static const struct slice off = SLICE_LIT("off");
	struct slice tag = slice_str(finds.tag ? finds.tag : "");
	const struct pin_settings settings = {
		.tags = slice_list_copy(a->mem,
					(struct slice_list){ .at = &tag, .n = tag.len > 0 }),
		.meta = pin_meta_with_gateway((struct pair_list){ 0 }, &off, a->mem),
		.rf_min = 1,
		.rf_max = at_most(finds.n, PIN_REPLICAS_MAX),
		.expires_at = k->ttl_us > 0 ? v->now_us + k->ttl_us : 0,
	};
	struct fact create = { .owner = SLICE_LIT(LOST_FOUND),
			       .mode = (uint8_t)finds.mode,
			       .cid_base = a->cid.ptr[0] == 1 ? 'b' : 'Q' };

	if (!store_new_request_id(k->docs.store, create.owner, &create.request_id,
				  &create.created_at, err))
		return false;
	amendments_create(a, create, &settings);
	return true;
}

/* ---- live entries ---- */

static bool is_open_entry(const struct amendments *a, size_t i)
{
	const struct request *r = a->requests[i].request;

	return r->life == REQUEST_LIVE && request_is_entry(r) && !amendments_touch(a, i);
}

static bool is_released(const struct request *entry, const struct holds *holds, struct arena *mem)
{
	return holds_release_entries(holds) &&
	       slice_list_has(entry->revision->tags, lost_found_tag(holds->epoch, mem));
}

/* An entry whose expiry was taken off after the owner got its time to live keeps none. */
static bool lacks_expiry(const struct entry_keeper *k, const struct request *entry)
{
	return k->ttl_us > 0 && entry->revision->expires_at == 0 &&
	       revision_set_at(entry->revision, SETTING_EXPIRY) < (uint64_t)k->ttl_set_at;
}

static void revise_entry(const struct entry_keeper *k, const struct entries_view *v,
			 struct finds finds, struct amendments *a, size_t i)
{
	const struct request *entry = a->requests[i].request;
	const int32_t kept = entry->revision->rf_max;
	struct revision_change change = {
		.values = { .rf_min = entry->revision->rf_min,
			    .rf_max =
				    at_most(at_most(finds.held, kept) + finds.n, PIN_REPLICAS_MAX),
			    .expires_at = v->now_us + k->ttl_us },
	};

	if (kept != REPLICAS_EVERYWHERE && change.values.rf_max > kept)
		change.sets |= SETTING_REPLICAS;
	if (lacks_expiry(k, entry))
		change.sets |= SETTING_EXPIRY;
	if (change.sets)
		amendments_add(a, i, revision_next(entry->revision, &change, a->rev, a->mem));
}

bool entries_amend(struct entry_keeper *k, const struct entries_view *v, bool dry_run,
		   struct amendments *a, struct err *err)
{
	const struct request *overdue;
	struct finds finds;

	for (size_t i = 0; i < a->n_requests; i++)
		if (is_open_entry(a, i) && is_released(a->requests[i].request, v->holds, a->mem))
			amendments_end(a, i, (struct fact){ .cause = END_BY_OWNER });
	finds = count_finds(v, a);
	if (!overdue_find(k->docs.store, a, v->holds, v->now_us, &overdue, err))
		return false;
	for (size_t i = 0; i < a->n_requests; i++) {
		const bool covers = a->requests[i].request->create->mode >= finds.mode;

		if (!is_open_entry(a, i))
			continue;
		if (!read_owner(k, a->mem, err))
			return false;
		revise_entry(k, v, covers ? finds : (struct finds){ 0 }, a, i);
		if (covers)
			finds.n = 0;
	}
	if (overdue)
		add_overdue(v, overdue, &finds);
	if (finds.n == 0)
		return true;
	if (!read_owner(k, a->mem, err) || (!dry_run && !enter_owner(k, err)))
		return false;
	if (!dry_run && !overdue)
		log_find(k);
	return create_entry(k, v, finds, a, err);
}

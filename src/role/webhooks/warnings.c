#include "role/webhooks/warnings.h"

#include <inttypes.h>

#include "base/map.h"
#include "service/billing/accounts.h"
#include "service/billing/traffic_cap.h"
#include "service/billing/undelivered.h"
#include "service/billing/usage.h"

#define OWNER_PAGE 200
#define LOST_MAX   10000 /* pins that are counted in one pass */

struct pass {
	const struct warnings_run *run;
	const struct webhook *mail;
	struct map lost; /* int64_t pins by owner */
};

static bool count_lost(struct pass *p, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_page page = { 0 };
	size_t seen = 0;

	do {
		if (!store_list_all(p->run->docs->store, &(struct pin_filter){ .lost = true },
				    page.next, OWNER_PAGE, mem, &page, err))
			return false;
		for (size_t i = 0; i < page.n; i++)
			++*(int64_t *)map_ensure(&p->lost, page.rows[i].owner, sizeof(int64_t));
		seen += OWNER_PAGE;
	} while (page.next.len > 0 && seen < LOST_MAX);
	return true;
}

static int64_t percent_of(uint64_t used, uint64_t limit)
{
	if (limit == 0)
		return 0;
	return used >= limit ? 100 : (int64_t)((__int128)used * 100 / limit);
}

static bool read_facts(const struct pass *p, const struct owner_row *row, struct warning_facts *out,
		       struct err *err)
{
	const struct owner_bounds bounds = owner_bounds_of(p->run->bounds, row);
	const int64_t *lost = map_get(&p->lost, row->owner);
	struct owner_usage usage = { 0 };
	uint64_t pins = 0;

	if ((bounds.max_bytes || bounds.max_pins) &&
	    !store_usage(p->run->docs->store, row->owner, &usage, err))
		return false;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		pins += usage.pins[i];
	*out = (struct warning_facts){ .today = usage_today(p->run->docs),
				       .lost_pins = lost ? *lost : 0,
				       .quota_percent = percent_of(usage.bytes, bounds.max_bytes) };
	if (percent_of(pins, bounds.max_pins) > out->quota_percent)
		out->quota_percent = percent_of(pins, bounds.max_pins);
	return true;
}

struct traffic_use {
	int64_t bytes, cap;
};

static bool read_traffic(const struct pass *p, struct slice owner, struct traffic_use *out,
			 struct err *err)
{
	struct traffic_record record;

	if (!traffic_read(p->run->docs, owner, month_of(usage_today(p->run->docs)), &record, err))
		return false;
	*out = (struct traffic_use){ .bytes = traffic_days_sum(&record.days, 0, TRAFFIC_DAYS) };
	return out->bytes == 0 ||
	       traffic_cap_of(p->run->docs, owner, p->run->max_traffic, &out->cap, err);
}

static bool send_warning(const struct pass *p, struct slice owner, const char *type,
			 const struct warning_facts *facts, int64_t cap, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref)
	json_t *data = json_pack("{ss% sI sI sI}", "owner", owner.ptr, owner.len, "pins",
				 (json_int_t)facts->lost_pins, "percent",
				 (json_int_t)(cap ? facts->traffic_percent : facts->quota_percent),
				 "cap", (json_int_t)cap);
	const struct webhook_event event = { .owner = owner,
					     .type = type,
					     .cause = arena_printf(mem, "%.*s %" PRId64,
								   SLICE_FMT(owner), facts->today),
					     .data = data };

	if (!webhook_enqueue(p->run->docs, p->mail, &event, err))
		return false;
	p->run->queued(p->run->ctx, owner);
	return true;
}

static bool set_warned(void *warned, struct account *account, struct arena *mem UNUSED,
		       struct err *err UNUSED)
{
	account->warned = *(const struct warned *)warned;
	return true;
}

static bool warn_owner(const struct pass *p, const struct owner_row *row, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct warning_facts facts;
	struct traffic_use traffic;
	struct account account;
	struct warned next;

	if (!accounts_get(p->run->docs, row->owner, mem, &account, err))
		return false;
	if (!*account.email)
		return true;
	if (!read_facts(p, row, &facts, err) || !read_traffic(p, row->owner, &traffic, err))
		return false;
	facts.traffic_percent = percent_of((uint64_t)traffic.bytes, (uint64_t)traffic.cap);
	next = warned_step(account.warned, facts);
	if (next.lost_on != account.warned.lost_on &&
	    !send_warning(p, row->owner, "account.pins_lost", &facts, 0, err))
		return false;
	if (next.quota_on != account.warned.quota_on &&
	    !send_warning(p, row->owner, "account.quota", &facts, 0, err))
		return false;
	if (warned_of_traffic(account.warned, next) &&
	    !send_warning(p, row->owner,
			  next.traffic_percent < 100 ? "account.traffic" : "account.traffic_cap",
			  &facts, traffic.cap, err))
		return false;
	return warned_equal(next, account.warned) ||
	       accounts_edit(p->run->docs, row->owner, set_warned, &next, mem, NULL, err);
}

static bool warn_owners(const struct pass *p, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct slice after = { 0 };

	for (size_t n = OWNER_PAGE; n == OWNER_PAGE && !atomic_load(p->run->stopping);) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */
		struct owner_row *rows;

		mem = arena_new();
		if (!store_owners(p->run->docs->store, after, OWNER_PAGE, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			after = rows[i].owner;
			if (!warn_owner(p, &rows[i], err) && !store_unreadable(err))
				return false;
		}
	}
	return true;
}

bool warnings_step(const struct warnings_run *run, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pass p = { .run = run };
	struct webhook *mail;
	bool ok, queued;

	if (!endpoints_get(run->docs, SLICE_LIT(WEBHOOK_MAIL), mem, &mail, err))
		return false;
	p.mail = mail;
	ok = !mail || (count_lost(&p, err) && warn_owners(&p, err));
	map_free(&p.lost);
	if (!ok || !undelivered_review(run->docs, SLICE_LIT(""), &queued, err))
		return false;
	if (queued)
		run->queued(run->ctx, SLICE_LIT(""));
	return true;
}

/* GET /v1/usage/traffic. */
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"

struct traffic_report {
	struct traffic_meter *meter;
	int64_t from, to;
	json_t *rows;
};

/* Sets the bytes of each kind, and their total. */
static void set_bytes(json_t *row, const int64_t bytes[TRAFFIC_KINDS])
{
	int64_t total = 0;

	for (enum traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++) {
		doc_set_int(row, traffic_kind_name(kind), bytes[kind]);
		total += bytes[kind];
	}
	doc_set_int(row, "total", total);
}

/* Sets the owner, its cap and its sums in `summary`.  `days` gets a row for each day, unless it is NULL. */
static bool summarize(const struct traffic_report *r, struct slice owner, json_t *summary,
		      json_t *days, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t sums[TRAFFIC_KINDS] = { 0 }, cap;
	struct traffic_days traffic = { 0 };

	if (!traffic_meter_cap(r->meter, owner, &cap, err))
		return false;
	for (int64_t day = r->from; day <= r->to; day++) {
		const struct month month = month_of(day);
		const bool new_month = day == r->from || day == month.first;
		int64_t bytes[TRAFFIC_KINDS];

		if (new_month && !traffic_meter_read(r->meter, owner, month, &traffic, err))
			return false;
		for (enum traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++) {
			bytes[kind] = traffic.bytes[kind][day - month.first];
			sums[kind] += bytes[kind];
		}
		if (days) {
			json_t *row = json_pack("{ss}", "day", day_text(day, mem));

			set_bytes(row, bytes);
			json_array_append_new(days, row);
		}
	}
	json_object_set_new(summary, "owner", json_stringn((const char *)owner.ptr, owner.len));
	set_bytes(summary, sums);
	doc_set_int(summary, "max_traffic", cap);
	return true;
}

static bool add_owner(const struct documents *docs UNUSED, struct slice owner, void *report,
		      struct err *err)
{
	const struct traffic_report *r = report;
	CLEANUP(json_decref) json_t *row = json_object();

	if (!summarize(r, owner, row, NULL, err))
		return false;
	json_array_append(r->rows, row);
	return true;
}

bool v1_usage_traffic(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_object();
	CLEANUP(json_decref) json_t *rows = json_array();
	struct traffic_report r = { .meter = c->api->options.traffic, .rows = rows };
	struct slice owner;
	bool all;

	if (!owner_or_all(c, &owner))
		return true;
	if (!v1_read_days(c, &r.from, &r.to, err))
		return false;
	all = slice_eq(owner, ALL_OWNERS);
	if (all ? !for_page_of_owners(c, false, add_owner, &r, reply, err)
		: !summarize(&r, c->owner, reply, rows, err))
		return false;
	json_object_set(reply, all ? "owners" : "days", rows);
	return reply_new(c, TAKE(reply));
}

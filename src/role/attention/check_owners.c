/* The checks of what belongs to owners, other than their content. */
#include <inttypes.h>

#include "model/lost_found.h"
#include "role/attention/check.h"
#include "service/billing/accounts.h"
#include "service/billing/open_invoices.h"
#include "service/billing/traffic_cap.h"
#include "service/follows/schedule.h"
#include "service/webhooks/endpoints.h"

#define ROWS_PER_READ 10 /* rows of a listing that cost as much as a read by key */
#define QUEUE_PARTS   16 /* reads of an empty queue of invoices or follows */

/* ---- suspension, quota and failed pins ---- */

/* NULL if the owner may add a pin. */
static const char *why_no_room(const struct owner_usage *usage, struct owner_bounds bounds,
			       struct arena *mem)
{
	uint64_t pins = 0;

	for (size_t i = 0; i < STATUS_COUNT; i++)
		pins += usage->pins[i];
	if (bounds.max_bytes > 0 && usage->bytes >= bounds.max_bytes)
		return arena_printf(mem, "it uses %" PRIu64 " of %" PRIu64 " bytes", usage->bytes,
				    bounds.max_bytes);
	if (bounds.max_pins > 0 && pins >= bounds.max_pins)
		return arena_printf(mem, "it has %" PRIu64 " of %" PRIu64 " pins", pins,
				    bounds.max_pins);
	return NULL;
}

static bool check_traffic(struct check_step *step, struct slice owner, struct err *err)
{
	const struct month month = month_of(clock_wall_us(step->docs.clock) / US_PER_DAY);
	struct subject subject = { .type = SUBJECT_OWNER, .id = owner, .owner = owner };
	struct traffic_record record;
	int64_t used, cap;

	step->reads++;
	if (!traffic_read(&step->docs, owner, month, &record, err))
		return false;
	used = traffic_days_sum(&record.days, 0, TRAFFIC_DAYS);
	if (used == 0)
		return true;
	step->reads += TRAFFIC_CAP_READS;
	if (!traffic_cap_of(&step->docs, owner, step->options->max_traffic, &cap, err))
		return false;
	if (cap > 0 && used >= cap) {
		subject.detail = slice_str(arena_printf(
			step->mem, "it has used %" PRId64 " of %" PRId64 " bytes", used, cap));
		findings_add_subject(step->found, ATTENTION_TRAFFIC_CAP_REACHED, subject);
	}
	return true;
}

static bool check_owner(struct check_step *step, const struct owner_row *row, struct err *err)
{
	struct subject subject = { .type = SUBJECT_OWNER, .id = row->owner, .owner = row->owner };
	struct owner_usage usage;
	struct account account = { 0 };
	const char *no_room;

	if (owner_is_lost_found(row->owner))
		return true;
	step->reads++;
	if (!store_usage(step->docs.store, row->owner, &usage, err))
		return false;
	step->reads += row->disabled;
	if (row->disabled && !accounts_get(&step->docs, row->owner, step->mem, &account, err))
		return false;
	if (row->disabled && !account.closed)
		findings_add_subject(step->found, ATTENTION_OWNERS_SUSPENDED, subject);
	findings_add(step->found, (struct attention_finding){ .code = ATTENTION_PINS_FAILED,
							      .owner = row->owner,
							      .count = usage.pins[STATUS_FAILED] });
	no_room = why_no_room(&usage, owner_bounds_of(&step->options->bounds, row), step->mem);
	if (no_room) {
		subject.detail = slice_str(no_room);
		findings_add_subject(step->found, ATTENTION_QUOTA_REACHED, subject);
	}
	return check_traffic(step, row->owner, err);
}

bool check_owners(struct check_step *step, struct err *err)
{
	struct owner_row *rows;
	size_t n;

	step->reads++;
	if (!store_owners(step->docs.store, buf_slice(&step->cursor->after), step->page, step->mem,
			  &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!check_owner(step, &rows[i], err))
			return false;
	if (n == step->page)
		check_continue_after(step, rows[n - 1].owner);
	return true;
}

/* ---- debt ---- */

static bool add_if_overdue(void *ctx, const struct open_invoice *entry, struct err *err UNUSED)
{
	static const char *const consequences[] = {
		[DEBT_NONE] = "",
		[DEBT_NOTICE] = "",
		[DEBT_RESTRICTED] = "new pins are refused until it is paid",
		[DEBT_DRY_RUN] = "new pins are refused until it is paid",
		[DEBT_UNPINNING] = "the owner's pins are being removed for debt",
	};
	struct check_step *step = ctx;
	const size_t stage = entry->summary.stage;

	step->reads++;
	if (entry->summary.overdue && entry->summary.notice_waits)
		findings_add_subject(step->found, ATTENTION_NOTICES_WAITING,
				     (struct subject){ .type = SUBJECT_INVOICE,
						       .id = entry->ref.number,
						       .name = entry->ref.owner });
	if (entry->summary.overdue)
		findings_add_subject(
			step->found, ATTENTION_INVOICES_OVERDUE,
			(struct subject){ .type = SUBJECT_INVOICE,
					  .id = entry->ref.number,
					  .owner = entry->ref.owner,
					  .detail = slice_str(stage < ARRAY_LEN(consequences)
								      ? consequences[stage]
								      : "") });
	return true;
}

bool check_invoices(struct check_step *step, struct err *err)
{
	const bool ok = open_invoices_each(&step->docs, add_if_overdue, step, err);

	step->reads = QUEUE_PARTS + step->reads / ROWS_PER_READ;
	return ok;
}

/* ---- webhooks ---- */

static void check_webhook(struct check_step *step, const struct webhook *endpoint)
{
	const struct slice owner = slice_str(endpoint->owner);
	const bool disabled = endpoint->disabled;

	if (!disabled && !*endpoint->failure)
		return;
	findings_add_subject(
		step->found, disabled ? ATTENTION_WEBHOOKS_DISABLED : ATTENTION_WEBHOOKS_FAILING,
		(struct subject){
			.type = SUBJECT_WEBHOOK,
			.id = slice_str(endpoint->id),
			.owner = owner,
			.detail = disabled ? SLICE_LIT("") : slice_str(endpoint->failure),
			.remedy = owner.len > 0 ? SLICE_LIT("")
						: SLICE_LIT("It is for all owners, so use "
							    "--all-owners instead of --owner."),
		});
}

bool check_webhooks(struct check_step *step, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *last = "";

	if (!documents_list(&step->docs,
			    endpoint_name(slice_str(
				    arena_printf(step->mem, "%.*s",
						 SLICE_FMT(buf_slice(&step->cursor->after))))),
			    step->page, &page, err))
		return false;
	step->reads += 1 + json_object_size(page) / ROWS_PER_READ;
	for (void *it = json_object_iter(page); it; it = json_object_iter_next(page, it)) {
		struct webhook endpoint;

		if (!webhook_decode(json_object_iter_value(it), step->mem, &endpoint, err))
			return false;
		check_webhook(step, &endpoint);
		last = json_object_iter_key(it);
	}
	if (json_object_size(page) == step->page)
		check_continue_after(step, slice_str(last));
	return true;
}

/* ---- follows ---- */

static enum attention_code code_of_problem(enum follow_problem problem)
{
	if (problem == FOLLOW_UNSERVED)
		return ATTENTION_SITES_UNSERVED;
	if (problem == FOLLOW_SUPERSEDED)
		return ATTENTION_SITES_SUPERSEDED;
	return problem == FOLLOW_UNANNOUNCED ? ATTENTION_SITES_UNANNOUNCED
					     : ATTENTION_FOLLOWS_STUCK;
}

static void add_if_stuck(void *ctx, struct follow_ref ref, const struct follow_schedule *schedule)
{
	struct check_step *step = ctx;

	step->reads++;
	if (follow_is_stuck(schedule))
		findings_add_subject(
			step->found, code_of_problem(schedule->problem),
			(struct subject){
				.type = SUBJECT_FOLLOW,
				.id = ref.name,
				.owner = ref.owner,
				.detail = slice_str(schedule->error ? schedule->error : "") });
}

bool check_follows(struct check_step *step, struct err *err)
{
	const bool ok = schedule_scan(&step->docs, add_if_stuck, step, err);

	step->reads = QUEUE_PARTS + step->reads / ROWS_PER_READ;
	return ok;
}

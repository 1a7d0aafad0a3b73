/* The checks of money and usage that no invoice accounts for. */
#include <inttypes.h>

#include "role/attention/check.h"
#include "service/billing/transfers.h"
#include "service/billing/unbilled.h"

#define ROWS_PER_READ 10 /* rows of a listing that cost as much as a read by key */

static bool add_gap(void *ctx, struct doc_name name, const json_t *body, bool *go_on UNUSED,
		    struct err *err)
{
	struct check_step *step = ctx;
	struct slice period = name.key;
	const struct slice owner = slice_cut(&period, ' ');
	struct unbilled gap = { 0 };
	const char *served = "";

	step->reads++;
	if (!fields_read(&(struct field_context){ .mem = step->mem }, unbilled_fields, body, &gap,
			 err))
		return false;
	if (gap.traffic > 0)
		served = arena_printf(step->mem, " and %" PRId64 " bytes served", gap.traffic);
	findings_add_subject(
		step->found, ATTENTION_USAGE_UNBILLED,
		(struct subject){
			.type = SUBJECT_OWNER,
			.id = owner,
			.detail = slice_str(arena_printf(
				step->mem, "%s byte-seconds%s from %s to %s %s", gap.byte_seconds,
				served, day_text(gap.first, step->mem),
				day_text(gap.last, step->mem),
				gap.after_end ? "lie after the account's end" : "have no price")),
			.remedy =
				gap.after_end
					? SLICE_LIT("First move the end with `pinfold account set "
						    "--end`, or make the owner exempt.")
					: SLICE_LIT("First add a price that is effective on these "
						    "days, or make them free with `pinfold account "
						    "set --start`."),
		});
	return true;
}

static bool add_cancelled(void *ctx, struct doc_name name, const json_t *body UNUSED,
			  bool *go_on UNUSED, struct err *err UNUSED)
{
	struct check_step *step = ctx;
	struct slice period = name.key;
	const struct slice owner = slice_cut(&period, ' ');

	step->reads++;
	findings_add_subject(
		step->found, ATTENTION_MONTHS_CANCELLED,
		(struct subject){ .type = SUBJECT_OWNER,
				  .id = owner,
				  .detail = period,
				  .remedy = SLICE_LIT("If you have waived the month, this ends by "
						      "itself after three months.") });
	return true;
}

bool check_unbilled(struct check_step *step, struct err *err)
{
	const bool ok = documents_walk(&step->docs, unbilled_name(SLICE_LIT(""), "", step->mem),
				       add_gap, step, err) &&
			documents_walk(&step->docs, cancelled_name(SLICE_LIT(""), "", step->mem),
				       add_cancelled, step, err);

	step->reads = 2 + step->reads / ROWS_PER_READ;
	return ok;
}

static bool add_transfer(void *ctx, const struct unmatched_transfer *u, struct err *err UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct transfer *t = &u->transfer;
	struct check_step *step = ctx;

	step->reads++;
	if (u->is_dust) {
		findings_add(step->found, (struct attention_finding){
						  .code = ATTENTION_TRANSFERS_DUST, .count = 1 });
		return true;
	}
	findings_add_subject(
		step->found, ATTENTION_TRANSFERS_UNMATCHED,
		(struct subject){ .type = SUBJECT_TRANSFER,
				  .id = slice_str(transfer_id(t, mem)),
				  .detail = slice_str(arena_printf(
					  mem, "%s %s from %s: %s", transfer_amount_text(t, mem),
					  u->currency, t->from, u->reason)) });
	return true;
}

bool check_transfers(struct check_step *step, struct err *err)
{
	const bool ok = transfers_each(&step->docs, false, add_transfer, step, err) &&
			transfers_each(&step->docs, true, add_transfer, step, err);

	step->reads = 2 + step->reads / ROWS_PER_READ;
	return ok;
}

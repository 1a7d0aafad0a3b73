#include "store/shares.h"

#include <inttypes.h>

struct share share_of(const struct owner_pin *row)
{
	if (!row)
		return (struct share){ 0 };
	return (struct share){ .status = row->status, .is_pin = row_pins(row), .bytes = row->size };
}

bool shares_equal(const struct owner_pin *a, const struct owner_pin *b)
{
	const struct share x = share_of(a), y = share_of(b);

	if (x.is_pin != y.is_pin || x.bytes != y.bytes)
		return false;
	return x.status == y.status || (!x.is_pin && x.bytes == 0);
}

/* ---- the journal ---- */

/* A record's amount is bytes * 512 + status * 2 + is_pin. */
#define BYTES_SHIFT 9

struct slice journal_stream(const struct recount_claim *claim, struct arena *mem)
{
	return slice_str(
		arena_printf(mem, "recount/%" PRIu32 "/%" PRIu64, claim->slot, claim->from));
}

int64_t journal_time(const struct ulid *pin)
{
	return (int64_t)ulid_ms(pin) * US_PER_MS;
}

bool journal_share(const struct event_row *record, struct share *out)
{
	const unsigned __int128 amount = (unsigned __int128)record->amount;

	*out = (struct share){ .status = (uint8_t)(amount >> 1),
			       .is_pin = amount & 1,
			       .bytes = (uint64_t)(amount >> BYTES_SHIFT) };
	return out->status < STATUS_COUNT && amount >> BYTES_SHIFT <= UINT64_MAX;
}

/* The record of a pin's first change must stay, so its version falls as that of the change rises. */
static void journal_write(const struct derivation *d, const struct recount_claim *claim,
			  const struct ulid *pin, struct share was)
{
	const uint64_t since = d->version - claim->from;
	struct event_row *record = arena_new_of(d->out->mem, struct event_row);

	*record = (struct event_row){
		.stream = journal_stream(claim, d->out->mem),
		.hour = hour_of(journal_time(pin)),
		.at = journal_time(pin),
		.id = *pin,
		.amount = (__int128)was.bytes << BYTES_SHIFT | was.status << 1 | was.is_pin,
	};
	write_list_add(d->out, (struct store_write){
				       .table = TABLE_EVENT_LOG,
				       .kind = WRITE_PUT,
				       .version = since < claim->from ? claim->from - since : 1,
				       .row = record });
}

/* ---- the totals ---- */

static const struct recount_claim *claim_on(const struct derivation *d, struct slice owner)
{
	for (size_t i = 0; i < d->claims.n; i++) {
		const struct recount_claim *claim = &d->claims.at[i];

		if (slice_eq(claim->owner, owner))
			return claim->ending || d->version < claim->from ? NULL : claim;
	}
	return NULL;
}

static void total_write(const struct derivation *d, struct owner_total more)
{
	struct owner_total *row;

	if (more.pins == 0 && more.bytes == 0)
		return;
	row = arena_new_of(d->out->mem, struct owner_total);
	*row = more;
	write_list_add(d->out, (struct store_write){ .table = TABLE_OWNER_TOTALS,
						     .kind = WRITE_ADD,
						     .row = row });
}

void share_writes(const struct derivation *d, const struct owner_pin *was,
		  const struct owner_pin *is)
{
	const struct share before = share_of(was), after = share_of(is);
	const struct owner_pin *pin = is ? is : was;
	const struct recount_claim *claim;
	struct owner_total less, more;

	if (shares_equal(was, is) || (d->keeps_shares && !is))
		return;
	claim = claim_on(d, pin->owner);
	if (claim)
		journal_write(d, claim, &pin->request_id, before);
	less = more = (struct owner_total){ .owner = pin->owner, .writer = d->writer };
	less.status = (uint8_t)(before.status + (claim ? TOTAL_ASIDE : 0));
	less.pins = -(int64_t)before.is_pin;
	less.bytes = (int64_t)(0 - before.bytes);
	more.status = (uint8_t)(after.status + (claim ? TOTAL_ASIDE : 0));
	more.pins = after.is_pin;
	more.bytes = (int64_t)after.bytes;
	if (less.status == more.status) {
		more.pins += less.pins;
		more.bytes = (int64_t)(after.bytes - before.bytes);
	} else {
		total_write(d, less);
	}
	total_write(d, more);
}

bool has_total_writes(const struct write_list *list, size_t first)
{
	for (size_t i = first; i < list->n; i++)
		if (list->at[i].kind == WRITE_ADD)
			return true;
	return false;
}

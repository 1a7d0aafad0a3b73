#include "migrate/move.h"

#include <endian.h>

#include "base/buf.h"
#include "service/billing/usage.h"

#define SETTING SLICE_LIT("migration.source")

struct __attribute__((packed)) record { /* big-endian; the source's id follows */
	uint64_t started_at, history;
	uint8_t stage;
};

struct stored {
	const struct setting *row; /* NULL: none */
	struct move_source source;
	struct move move;
};

static bool load(struct store *store, struct arena *mem, struct stored *out, struct err *err)
{
	struct record r;

	*out = (struct stored){ 0 };
	if (!store_setting(store, SETTING, mem, &out->row, err))
		return false;
	if (!out->row)
		return true;
	if (out->row->value.len <= sizeof(r))
		return err_set(err, ERR_CORRUPT, "the stored setting migration.source is damaged");
	memcpy(&r, out->row->value.ptr, sizeof(r));
	out->source = (struct move_source){ SLICE_OF(out->row->value.ptr + sizeof(r),
						     out->row->value.len - sizeof(r)),
					    be64toh(r.history) };
	out->move = (struct move){ true, r.stage < STAGE_VERIFIED ? r.stage : STAGE_VERIFIED,
				   (int64_t)be64toh(r.started_at) };
	return true;
}

static bool save(struct store *store, const struct stored *s, struct err *err)
{
	const struct record r = { htobe64((uint64_t)s->move.started_at), htobe64(s->source.history),
				  (uint8_t)s->move.stage };
	CLEANUP(buf_free) struct buf value = { 0 };
	bool done;

	buf_add_slice(&value, SLICE_OF(&r, sizeof(r)));
	buf_add_slice(&value, s->source.id);
	if (!store_swap_row(store, TABLE_SETTINGS, s->row,
			    &(struct setting){ SETTING, buf_slice(&value) }, &done, err))
		return false;
	return done ? store_sync(store, store_mark(store), err)
		    : err_set(err, ERR_INVALID, "Another migration into this store is running.");
}

static bool find_pin(const struct documents *docs, struct slice owner, void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_page pins = { 0 };
	bool *used = ctx;

	if (!*used && !store_list(docs->store, owner, &(struct pin_filter){ 0 },
				  (struct slice){ 0 }, 1, mem, &pins, err))
		return false;
	*used |= pins.n > 0;
	return true;
}

static bool find_invoice(const struct documents *docs UNUSED, enum document_kind kind,
			 const struct document *row UNUSED, void *used, struct err *err UNUSED)
{
	*(bool *)used |= kind == DOCUMENT_INVOICE;
	return true;
}

static bool find_use(const struct documents *docs, bool *used, struct err *err)
{
	return each_owner(docs, find_pin, used, err) &&
	       (*used || documents_each(docs, find_invoice, used, err));
}

/* The target's own marks would hide the older events that are about to arrive. */
static bool clear_metering(const struct documents *docs, struct slice owner, void *ctx UNUSED,
			   struct err *err)
{
	const struct doc_name names[] = {
		{ DOCUMENT_OPENING_BALANCE, owner, SLICE_LIT("bytes") },
		{ DOCUMENT_STORAGE_USAGE_CURSOR, owner, SLICE_LIT("next") },
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (!documents_delete(docs, names[i], &(bool){ false }, err))
			return false;
	return true;
}

bool move_begin(const struct documents *docs, const struct move_source *source, bool write,
		struct move *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool used = false;
	struct stored s;

	if (!load(docs->store, mem, &s, err) || (!s.row && !find_use(docs, &used, err)))
		return false;
	*out = (struct move){ 0 };
	if (used || (s.row && !slice_eq(s.source.id, source->id)))
		return true;
	if (s.row && (s.move.stage == STAGE_BEGUN || (write && s.move.stage < STAGE_VERIFIED)) &&
	    s.source.history != source->history)
		return err_set(err, ERR_INVALID,
			       "The source has changed since its migration was interrupted. Resume "
			       "from the same state of the source, or start with a new store.");
	if (s.row) {
		*out = s.move;
		return true;
	}
	*out = s.move = (struct move){ true, STAGE_BEGUN, clock_wall_us(docs->clock) };
	s.source = *source;
	return !write ||
	       (each_owner(docs, clear_metering, NULL, err) && save(docs->store, &s, err));
}

bool move_find(struct store *store, struct slice source_id, struct move *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct stored s;

	if (!load(store, mem, &s, err))
		return false;
	*out = s.row && slice_eq(s.source.id, source_id) ? s.move : (struct move){ 0 };
	return true;
}

bool move_is_incomplete(struct store *store, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct stored s;

	if (!load(store, mem, &s, err))
		return false;
	*out = s.row && s.move.whole && s.move.stage < STAGE_COMPLETE;
	return true;
}

bool move_advance(struct store *store, struct slice source_id, enum move_stage stage,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct stored s;

	if (!load(store, mem, &s, err))
		return false;
	if (!s.row || !slice_eq(s.source.id, source_id) || s.move.stage >= stage)
		return true;
	s.move.stage = stage;
	return save(store, &s, err);
}

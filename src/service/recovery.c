#include "service/recovery.h"

#include "base/log.h"
#include "service/number_setting.h"
#include "service/restored.h"

static struct doc_name holds_name(void)
{
	return (struct doc_name){ DOCUMENT_HOLDS, SLICE_LIT("all"), SLICE_LIT("holds") };
}

/* The mark is read first, because a release writes the document before it clears the mark. */
bool recovery_read(const struct documents *docs, struct arena *mem, struct holds *out,
		   struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	int64_t mark;

	if (!restored_at(docs->store, &mark, err) ||
	    !documents_get(docs, holds_name(), &body, err) || !holds_decode(body, mem, out, err))
		return false;
	holds_see_mark(out, mark);
	return true;
}

bool recovery_hold(const struct documents *docs, enum held_work work, enum hold *out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;

	if (!recovery_read(docs, mem, &holds, err))
		return false;
	*out = holds_reason(&holds, work, clock_wall_us(docs->clock));
	return true;
}

bool recovery_doubts_clock(const struct documents *docs, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;

	if (!recovery_read(docs, mem, &holds, err))
		return false;
	*out = holds_doubt_clock(&holds, clock_wall_us(docs->clock));
	return true;
}

/* ---- changes ---- */

struct change {
	bool (*apply)(struct change *c); /* to `holds`; false if it changed nothing */
	int64_t now_us, other_us, max_gap_us;
	uint64_t epoch;
	uint32_t peer_no;
	bool release, bills;

	struct holds holds; /* as stored afterwards */
	bool changed;

	int64_t mark;
	struct arena *mem;
	struct err *err;
	bool damaged;
};

static enum doc_step edit_holds(void *ctx, struct doc_edit *edit)
{
	struct change *c = ctx;
	uint64_t stored_epoch;

	c->damaged = !holds_decode(edit->body, c->mem, &c->holds, c->err);
	if (c->damaged)
		return DOC_KEEP;
	stored_epoch = c->holds.epoch;
	holds_see_mark(&c->holds, c->mark);
	c->changed = c->apply(c) || c->holds.epoch != stored_epoch;
	holds_encode(&c->holds, edit->body);
	return c->changed ? DOC_PUT : DOC_KEEP;
}

static bool change_in(const struct documents *docs, struct change *c, struct arena *mem,
		      struct err *err)
{
	c->now_us = clock_wall_us(docs->clock);
	c->mem = mem;
	c->err = err;
	return restored_at(docs->store, &c->mark, err) &&
	       documents_edit(docs, holds_name(), edit_holds, c, err) && !c->damaged &&
	       (!c->changed || store_sync(docs->store, store_mark(docs->store), err));
}

static bool change(const struct documents *docs, struct change c, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return change_in(docs, &c, mem, err);
}

bool recovery_mark_restored(const struct documents *docs, uint64_t known_epoch, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t now = clock_wall_us(docs->clock), last;
	struct holds holds;

	if (!recovery_read(docs, mem, &holds, err))
		return false;
	last = (int64_t)(holds.epoch > known_epoch ? holds.epoch : known_epoch);
	return restored_mark(docs->store, now > last ? now : last + 1, err);
}

bool recovery_see_directory(const struct documents *docs, uint64_t identity, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice name = SLICE_LIT("directory");
	struct number_setting was;
	int64_t mark;
	bool done;

	if (!number_setting_read(docs->store, name, mem, &was, err) ||
	    !restored_at(docs->store, &mark, err))
		return false;
	if (was.row && was.n == identity)
		return true;
	if (was.row && mark == 0) {
		log_warn("the store's directory was copied or moved since its last start; entering "
			 "restore mode");
		if (!recovery_mark_restored(docs, 0, err))
			return false;
	}
	return number_setting_swap(docs->store, name, &was, identity, &done, err) &&
	       store_sync(docs->store, store_mark(docs->store), err);
}

/* A running server looks for the closure while it sees the mark, and only the mark's end clears it. */
bool recovery_mark_and_close(const struct documents *docs, struct err *err)
{
	return recovery_mark_restored(docs, 0, err) && restored_close(docs->store, err);
}

static bool prepare_end(struct change *c)
{
	if (c->holds.restored_at == 0)
		return false;
	c->holds.released = c->release ? c->holds.epoch : 0;
	c->holds.resumed_at = c->now_us;
	return true;
}

bool recovery_prepare_end(const struct documents *docs, bool release, struct err *err)
{
	return change(docs, (struct change){ .apply = prepare_end, .release = release }, err);
}

static bool note_check(struct change *c)
{
	return c->holds.epoch == c->epoch && holds_see_check(&c->holds, c->peer_no, c->mem);
}

bool recovery_note_check(const struct documents *docs, uint64_t epoch, uint32_t peer_no,
			 struct err *err)
{
	return change(docs,
		      (struct change){ .apply = note_check, .epoch = epoch, .peer_no = peer_no },
		      err);
}

static bool pause_billing(struct change *c)
{
	c->holds.billing_paused = true;
	return true;
}

bool recovery_pause_billing(const struct documents *docs, struct err *err)
{
	return change(docs, (struct change){ pause_billing }, err);
}

static bool unpause_billing(struct change *c)
{
	if (c->holds.epoch != c->epoch)
		return false;
	c->holds.billing_paused = false;
	return true;
}

bool recovery_unpause_billing(const struct documents *docs, uint64_t epoch, struct err *err)
{
	return change(docs, (struct change){ .apply = unpause_billing, .epoch = epoch }, err);
}

static bool trust_now(struct change *c)
{
	c->holds.seen_at = c->holds.expiry_seen_at = c->now_us;
	return true;
}

bool recovery_confirm_time(const struct documents *docs, struct err *err)
{
	return change(docs, (struct change){ trust_now }, err);
}

static bool see_other_clock(struct change *c)
{
	return holds_see_other_clock(&c->holds, c->now_us, c->other_us);
}

bool recovery_compare_clock(const struct documents *docs, int64_t other_us, const char *source,
			    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct change c = { see_other_clock, .other_us = other_us };

	if (!change_in(docs, &c, mem, err))
		return false;
	if (c.changed && !holds_doubt_clock(&c.holds, c.now_us))
		log_info("expiry resumes, because the clock of %s confirms the time", source);
	return true;
}

/* ---- the periodic part ---- */

/* Earlier releases kept no trusted time, but dated the version of each node's last report. */
static bool last_report_time(struct store *store, struct arena *mem, int64_t *out, struct err *err)
{
	struct peer_row *peers;
	size_t n;

	if (!store_peers(store, mem, &peers, &n, err))
		return false;
	*out = 0;
	for (size_t i = 0; i < n; i++)
		if ((int64_t)peers[i].report_version > *out)
			*out = (int64_t)peers[i].report_version;
	return true;
}

static bool see_time(struct change *c)
{
	bool first = c->holds.seen_at == 0;

	if (first)
		c->holds.seen_at = c->holds.expiry_seen_at = c->other_us;
	return holds_see_time(&c->holds, c->now_us, c->max_gap_us) || first;
}

/* Discards credentials, and notes whether the store bills anybody. */
static bool review_restored(const struct documents *docs, enum document_kind kind,
			    const struct document *row, void *bills, struct err *err)
{
	*(bool *)bills |= kind == DOCUMENT_PRICE || kind == DOCUMENT_INVOICE;
	return document_schema(kind)->backup != DOC_BACKUP_DISCARD ||
	       store_swap_row(docs->store, TABLE_DOCUMENTS, row, NULL, &(bool){ false }, err);
}

static bool note_cleaned(struct change *c)
{
	c->holds.cleaned = c->epoch;
	if (!c->bills && c->holds.epoch == c->epoch)
		c->holds.billing_paused = false;
	return true;
}

bool recovery_step(const struct documents *docs, int64_t max_gap_us, struct arena *mem,
		   struct holds *out, struct err *err)
{
	struct change c = { see_time, .max_gap_us = max_gap_us };

	if ((out->seen_at == 0 && !last_report_time(docs->store, mem, &c.other_us, err)) ||
	    !change_in(docs, &c, mem, err))
		return false;
	if (c.holds.cleaned != c.holds.epoch) {
		c = (struct change){ note_cleaned, .epoch = c.holds.epoch };
		if (!documents_each(docs, review_restored, &c.bills, err) ||
		    !change_in(docs, &c, mem, err))
			return false;
	}
	*out = c.holds;
	return true;
}

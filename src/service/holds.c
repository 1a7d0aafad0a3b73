#include "service/holds.h"

#include <assert.h>
#include <stdlib.h>

#include "auth/bytes.h"
#include "base/clock.h"

#define STEP_US  (10 * US_PER_MIN) /* between two writes of a trusted time */
#define TIME_MAX (INT64_C(1) << 60)

int64_t holds_tolerance_us(const struct holds *h)
{
	return h->max_gap_us + 2 * STEP_US;
}

static bool is_doubtful(const struct holds *h, int64_t seen_at, int64_t now_us)
{
	return seen_at > 0 && h->max_gap_us > 0 && llabs(now_us - seen_at) > holds_tolerance_us(h);
}

bool holds_doubt_clock(const struct holds *h, int64_t now_us)
{
	return is_doubtful(h, h->expiry_seen_at, now_us);
}

bool holds_need_clock_confirmed(const struct holds *h, int64_t now_us)
{
	return is_doubtful(h, h->seen_at, now_us);
}

enum hold holds_reason(const struct holds *h, enum held_work work, int64_t now_us)
{
	assert(work < WORK_KINDS);
	if (work == WORK_EXPIRY && holds_doubt_clock(h, now_us))
		return HELD_BY_CLOCK;
	if (work == WORK_BILLING ? h->billing_paused : h->restored_at > 0)
		return HELD_BY_RESTORE;
	if (work == WORK_UNPIN || work == WORK_EXPIRY)
		return NOT_HELD;
	return holds_need_clock_confirmed(h, now_us) ? HELD_BY_CLOCK : NOT_HELD;
}

int64_t holds_expiry_time(const struct holds *h, int64_t now_us)
{
	if (h->restored_at > 0)
		return 0;
	return holds_doubt_clock(h, now_us) && h->expiry_seen_at < now_us ? h->expiry_seen_at
									  : now_us;
}

/* A restore by a clock that was ahead must not put the orders that follow it in doubt. */
uint64_t holds_doubted_before(const struct holds *h, int64_t now_us)
{
	return (int64_t)h->epoch <= now_us ? h->epoch : 0;
}

/* Earlier releases do not store the end of restore mode, and a clock that was ahead stores a wrong one.
 * Its start counts then. */
int64_t holds_overdue_by(const struct holds *h, int64_t now_us)
{
	if (h->resumed_at < (int64_t)h->epoch || h->resumed_at > now_us + CLOCKS_AGREE_US)
		return (int64_t)holds_doubted_before(h, now_us);
	return h->resumed_at;
}

bool holds_release_entries(const struct holds *h)
{
	return h->epoch > 0 && h->released == h->epoch && h->restored_at == 0;
}

const char *held_work_name(enum held_work work)
{
	static const char *const names[WORK_KINDS] = { "unpin", "expiry", "retention", "billing" };

	return names[work];
}

/* ---- nodes ---- */

static bool set_has(struct slice set, uint32_t peer_no)
{
	return peer_no / 8 < set.len && set.ptr[peer_no / 8] >> peer_no % 8 & 1;
}

static bool set_add(struct slice *set, uint32_t peer_no, struct arena *mem)
{
	size_t len = peer_no / 8 < set->len ? set->len : peer_no / 8 + 1;
	uint8_t *bits;

	if (set_has(*set, peer_no) || peer_no > HOLDS_PEER_MAX)
		return false;
	bits = arena_new_array(mem, uint8_t, len);
	if (set->len > 0)
		memcpy(bits, set->ptr, set->len);
	bits[peer_no / 8] |= (uint8_t)(1 << peer_no % 8);
	*set = SLICE_OF(bits, len);
	return true;
}

bool holds_node_is_checked(const struct holds *h, uint32_t peer_no)
{
	return h->epoch == 0 || set_has(h->checked, peer_no);
}

/* ---- changes ---- */

void holds_see_mark(struct holds *h, int64_t restored_at)
{
	h->restored_at = restored_at;
	if (restored_at <= (int64_t)h->epoch)
		return;
	h->epoch = (uint64_t)restored_at;
	h->billing_paused = true;
	h->checked = (struct slice){ 0 };
}

static bool advance(const struct holds *h, int64_t *seen_at, int64_t now_us)
{
	if (is_doubtful(h, *seen_at, now_us) ||
	    (*seen_at > 0 && llabs(now_us - *seen_at) < STEP_US))
		return false;
	*seen_at = now_us;
	return true;
}

bool holds_see_time(struct holds *h, int64_t now_us, int64_t max_gap_us)
{
	bool changed = h->max_gap_us != max_gap_us;

	h->max_gap_us = max_gap_us;
	changed |= advance(h, &h->seen_at, now_us);
	changed |= advance(h, &h->expiry_seen_at, now_us);
	return changed;
}

bool holds_see_other_clock(struct holds *h, int64_t now_us, int64_t other_us)
{
	if (!holds_doubt_clock(h, now_us) || other_us <= now_us - CLOCKS_AGREE_US ||
	    other_us >= now_us + CLOCKS_AGREE_US)
		return false;
	h->expiry_seen_at = now_us;
	return true;
}

bool holds_see_check(struct holds *h, uint32_t peer_no, struct arena *mem)
{
	return h->epoch > 0 && set_add(&h->checked, peer_no, mem);
}

/* ---- the stored document ---- */

static bool read_time(const json_t *body, const char *name, int64_t *out)
{
	const json_t *value = json_object_get(body, name);

	*out = json_integer_value(value);
	return !value || (json_is_integer(value) && *out >= 0 && *out < TIME_MAX);
}

static bool read_set(const json_t *body, const char *name, struct arena *mem, struct slice *out)
{
	const json_t *value = json_object_get(body, name);
	size_t len = json_string_length(value) / 2;
	uint8_t *bits = arena_new_array(mem, uint8_t, len);

	*out = SLICE_OF(bits, len);
	return !value || (json_is_string(value) && hex_parse(json_slice(value), bits, len));
}

bool holds_decode(const json_t *body, struct arena *mem, struct holds *out, struct err *err)
{
	struct holds h = { .billing_paused =
				   json_is_true(json_object_get(body, "billing_paused")) };
	int64_t epoch, cleaned, released;

	if (!read_time(body, "epoch", &epoch) || !read_time(body, "cleaned", &cleaned) ||
	    !read_time(body, "seen_at", &h.seen_at) ||
	    !read_time(body, "expiry_seen_at", &h.expiry_seen_at) ||
	    !read_time(body, "max_gap", &h.max_gap_us) ||
	    !read_time(body, "released_epoch", &released) ||
	    !read_time(body, "resumed_at", &h.resumed_at) ||
	    !read_set(body, "checked", mem, &h.checked))
		return err_set(
			err, ERR_CORRUPT,
			"the store's record of restores and of the last trusted time is damaged");
	h.epoch = (uint64_t)epoch;
	h.cleaned = (uint64_t)cleaned;
	h.released = (uint64_t)released;
	*out = h;
	return true;
}

void holds_encode(const struct holds *h, json_t *body)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	/* Stores of earlier releases have these two sets, which nothing reads. */
	json_object_del(body, "listed");
	json_object_del(body, "released");
	json_object_update_new(
		body,
		json_pack("{sI sI sI sb ss sI sI sI}", "epoch", (json_int_t)h->epoch, "cleaned",
			  (json_int_t)h->cleaned, "released_epoch", (json_int_t)h->released,
			  "billing_paused", h->billing_paused, "checked", hex_text(h->checked, mem),
			  "seen_at", (json_int_t)h->seen_at, "expiry_seen_at",
			  (json_int_t)h->expiry_seen_at, "max_gap", (json_int_t)h->max_gap_us));
	if (h->resumed_at > 0)
		json_object_set_new(body, "resumed_at", json_integer(h->resumed_at));
}

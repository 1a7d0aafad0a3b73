#include "role/worker/pin_sample.h"

#define HALF (PIN_SAMPLE_MAX / 2)

static int count(uint32_t bits)
{
	return __builtin_popcount(bits);
}

/* The index for a row, or PIN_SAMPLE_MAX if the sample has no use for it. */
static unsigned slot_for(const struct pin_sample *s, const struct peer_pin *row)
{
	const bool pinned = row->state == COPY_PINNED;
	const int taken = pinned ? count(s->stored) : (int)s->n - count(s->stored);

	if (!row->desired)
		return PIN_SAMPLE_MAX;
	if (taken < HALF)
		return s->n;
	for (unsigned i = 0; !pinned && row->size > 0 && i < s->n; i++)
		if (!((s->stored | s->former) >> i & 1))
			return i;
	return PIN_SAMPLE_MAX;
}

static void offer(struct pin_sample *s, const struct peer_pin *row)
{
	const unsigned slot = slot_for(s, row);
	struct err malformed;
	struct cid cid;

	if (slot == PIN_SAMPLE_MAX || !cid_decode(row->cid, &cid, &malformed))
		return;
	s->cids[slot] = cid;
	s->n += slot == s->n;
	if (row->state == COPY_PINNED)
		s->stored |= UINT32_C(1) << slot;
	else if (row->size > 0)
		s->former |= UINT32_C(1) << slot;
}

bool pin_sample_draw(pin_page_reader *read, void *ctx, struct pin_sample *out, struct err *err)
{
	const struct peer_pin *after = NULL;
	struct peer_pin *rows;
	size_t n;

	*out = (struct pin_sample){ 0 };
	for (unsigned page = 0; page < PIN_SAMPLE_PAGES; page++) {
		if (!read(ctx, after, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++)
			offer(out, &rows[i]);
		if (n < PIN_SAMPLE_ROWS || count(out->stored | out->former) == PIN_SAMPLE_MAX)
			break;
		after = &rows[n - 1];
	}
	return true;
}

enum newcomer pin_sample_judge(const struct pin_sample *s)
{
	/* A node that has moved may have lost a few pins on the way. */
	if (!s->incumbent_answers)
		return 2 * count(s->newcomer & s->stored) >= count(s->stored) ? NEWCOMER_BETTER
									      : NEWCOMER_CLONE;
	/* A clone that answered first has reported the copies as lost, so all wanted ones count. */
	if (count(s->newcomer) > count(s->incumbent))
		return NEWCOMER_BETTER;
	return s->incumbent & s->stored & ~s->newcomer ? NEWCOMER_CLONE : NEWCOMER_SAME;
}

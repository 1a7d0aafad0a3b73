#include "role/worker/pin_sample.h"

struct pin_sample pin_sample_draw(const struct peer_pin *rows, size_t n)
{
	struct pin_sample s = { 0 };

	for (size_t i = 0; i < n && s.n < PIN_SAMPLE_MAX; i++) {
		if (!rows[i].desired || !cid_decode(rows[i].cid, &s.cids[s.n], &(struct err){ 0 }))
			continue;
		if (rows[i].state == COPY_PINNED)
			s.stored |= UINT32_C(1) << s.n;
		s.n++;
	}
	return s;
}

static int count(uint32_t bits)
{
	return __builtin_popcount(bits);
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

#include "model/revision.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

#define STAMPS ((size_t)__builtin_ctz(SETTINGS_END))

static uint64_t stamp_at(const struct fact *fact, size_t index)
{
	uint64_t stored;

	if (fact->stamps.len == 0)
		return 2 * (fact->kind == FACT_END ? fact->judged_rev : fact->rev);
	if (index >= fact->stamps.len / sizeof(stored)) /* its writer did not know this setting */
		return 0;
	memcpy(&stored, fact->stamps.ptr + index * sizeof(stored), sizeof(stored));
	return be64toh(stored);
}

uint64_t revision_set_at(const struct fact *revision, enum pin_setting_bit setting)
{
	return stamp_at(revision, (size_t)__builtin_ctz(setting)) / 2;
}

bool revision_covers(const struct fact *a, const struct fact *b)
{
	for (size_t i = 0; i < STAMPS; i++)
		if (stamp_at(a, i) < stamp_at(b, i))
			return false;
	return true;
}

static bool covers_all(const struct fact *newest, const struct fact *facts, size_t n)
{
	for (const struct fact *f = facts; f < facts + n; f++) {
		if (f->kind != FACT_REVISION || f == newest)
			continue;
		if (!revision_covers(newest, f))
			return false;
	}
	return true;
}

/* Of equal stamps the newer revision wins, so that purging a covered one changes nothing. */
static const struct fact *last_to_set(const struct fact *facts, size_t n, size_t index)
{
	const struct fact *best = NULL;

	for (const struct fact *f = facts; f < facts + n; f++) {
		if (f->kind != FACT_REVISION)
			continue;
		if (!best || stamp_at(f, index) > stamp_at(best, index))
			best = f;
		else if (stamp_at(f, index) == stamp_at(best, index))
			best = f->rev > best->rev ? f : best;
	}
	assert(best);
	return best;
}

const struct fact *revision_combine(const struct fact *facts, size_t n, const struct fact *newest,
				    struct arena *mem)
{
	struct fact *all;
	uint64_t *stamps;

	if (covers_all(newest, facts, n))
		return newest;
	all = arena_new_of(mem, struct fact);
	stamps = arena_new_array(mem, uint64_t, STAMPS);
	*all = *newest;
	all->stamps = SLICE_OF(stamps, STAMPS * sizeof(*stamps));
	for (size_t i = 0; i < STAMPS; i++) {
		const struct fact *winner = last_to_set(facts, n, i);

		stamps[i] = htobe64(stamp_at(winner, i));
		all->settings = pin_settings_merge(&all->settings, &winner->settings, 1U << i, mem);
		if (1U << i == SETTING_RETRY)
			all->retry_at = winner->retry_at;
	}
	return all;
}

struct fact revision_next(const struct fact *base, const struct revision_change *change,
			  uint64_t rev, struct arena *mem)
{
	uint64_t *stamps = arena_new_array(mem, uint64_t, STAMPS);
	struct fact next = *base;

	assert(base->kind == FACT_REVISION);
	assert(rev > base->rev);
	for (size_t i = 0; i < STAMPS; i++) {
		uint64_t stamp = stamp_at(base, i);

		if (change->sets & 1U << i)
			stamp = change->conditional ? stamp + 1 : 2 * rev;
		stamps[i] = htobe64(stamp);
	}
	next.rev = rev;
	next.stamps = SLICE_OF(stamps, STAMPS * sizeof(*stamps));
	next.settings = pin_settings_merge(&base->settings, &change->values, change->sets, mem);
	if (change->sets & SETTING_RETRY)
		next.retry_at = change->retry_at;
	return next;
}

bool inheritance_catch_up(struct inheritance *inherited, const struct pin_settings *last,
			  struct revision_change *out)
{
	*out = (struct revision_change){
		.values = *last,
		.sets = pin_settings_diff(&inherited->values, last) & inherited->settings,
	};
	inherited->values = *last;
	return out->sets != 0;
}

/* setting_samples_test.h -- values for every row of the table of settings, for tests that walk it. */
#pragma once

#include "base/clock.h"
#include "model/pin_settings.h"

#define SAMPLE_EXPIRY_US (30000 * US_PER_DAY)
#define SAMPLE_PEER      "12D3KooWGRUVh7SGNS5DPyoHWTt3ZVUWZRgBGx6rqG9eBeYDcL1Q"

static inline struct slice_list sample_list(const char *text, struct arena *mem)
{
	struct slice *item = arena_new_of(mem, struct slice);

	*item = slice_str(text);
	return (struct slice_list){ .at = item, .n = 1 };
}

/* Valid settings, of which none is empty.  Those of `n` and `n + 1` differ in every setting, and the
 * gateway is off if `n` is odd.  `n` is 1 to 99. */
static inline struct pin_settings sample_settings(unsigned n, struct arena *mem)
{
	const struct slice off = SLICE_LIT("off");
	struct pin_settings out = { .name = { 0 } };

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		const char *text = arena_printf(mem, "%s-%u", s->name, n);
		void *value = pin_setting_at(s, &out);
		struct pair_list *pairs = value;
		int32_t *numbers = value;

		switch (s->kind) {
		case KIND_TEXT:
			*(struct slice *)value = slice_str(text);
			break;
		case KIND_PAIRS:
			*pairs = (struct pair_list){ .at = arena_new_of(mem, struct pair), .n = 1 };
			*pairs->at =
				(struct pair){ .key = SLICE_LIT("key"), .value = slice_str(text) };
			break;
		case KIND_WORDS:
			*(struct slice_list *)value = sample_list(text, mem);
			break;
		case KIND_ADDRESSES:
			*(struct slice_list *)value = sample_list(
				arena_printf(mem, "/ip4/127.0.0.1/tcp/%u/p2p/" SAMPLE_PEER, n),
				mem);
			break;
		case KIND_RANGE:
			numbers[0] = 1;
			numbers[1] = 1 + (int32_t)n;
			break;
		case KIND_NUMBER:
			numbers[0] = (int32_t)n;
			break;
		case KIND_TIME:
			*(int64_t *)value = SAMPLE_EXPIRY_US + n * US_PER_DAY;
			break;
		case KIND_SWITCH:
			*pairs = pin_meta_with_gateway(*pairs, n % 2 ? &off : NULL, mem);
			break;
		}
	}
	return out;
}

#include "model/duration.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "base/clock.h"
#include "base/text_input.h"
#include "model/decimal.h"
#include "model/excerpt.h"

static const struct unit {
	const char *names[4]; /* the first is printed, and the last also has a plural */
	int64_t us;
} units[] = {
	{ { "y", "yr", "yrs", "year" }, 365 * US_PER_DAY },
	{ { "w", "wk", "wks", "week" }, 7 * US_PER_DAY },
	{ { "d", "d", "d", "day" }, US_PER_DAY },
	{ { "h", "hr", "hrs", "hour" }, US_PER_H },
	{ { "m", "min", "mins", "minute" }, US_PER_MIN },
	{ { "s", "sec", "secs", "second" }, US_PER_S },
	{ { "ms", "msec", "msecs", "millisecond" }, US_PER_MS },
	{ { "us", "\xc2\xb5s", "\xce\xbcs", "microsecond" }, 1 },
};
#define UNITS         ARRAY_LEN(units)
#define FIRST_PRINTED 2

static bool is_word(struct slice text, const char *word)
{
	return text.len > 0 && text.len == strlen(word) &&
	       strncasecmp((const char *)text.ptr, word, text.len) == 0;
}

static size_t unit_find(struct slice name)
{
	struct slice singular = SLICE_OF(name.ptr, name.len - slice_ends_with(name, "s"));

	for (size_t i = 0; i < UNITS; i++) {
		for (size_t k = 0; k < ARRAY_LEN(units[i].names); k++)
			if (is_word(name, units[i].names[k]))
				return i;
		if (is_word(singular, units[i].names[3]))
			return i;
	}
	return UNITS;
}

static struct slice take_unit(struct slice *rest)
{
	size_t n = 0;
	struct slice name;

	while (n < rest->len && !isdigit(rest->ptr[n]))
		n++;
	name = text_trim(SLICE_OF(rest->ptr, n));
	*rest = SLICE_OF(rest->ptr + n, rest->len - n);
	return name;
}

static const char *parse(struct slice rest, int64_t *us)
{
	size_t next = 0; /* units before this one were used or passed */

	*us = 0;
	rest = text_trim(rest);
	do {
		struct decimal count;
		struct slice name;
		int64_t part;
		size_t unit;

		if (!decimal_take(&rest, &count))
			return "expected a number";
		name = take_unit(&rest);
		if (slice_eq_str(name, "M") || slice_starts_with(name, "mo"))
			return "a month has no fixed length, so use d for days or m for minutes";
		unit = unit_find(name);
		if (unit == UNITS)
			return "units are y, w, d, h, m, s, ms and us";
		if (unit < next)
			return "each unit may appear once, the largest first";
		next = unit + 1;
		if (!decimal_times(count, units[unit].us, &part) ||
		    __builtin_add_overflow(*us, part, us))
			return "too long";
		if (part == 0 && count.billionths > 0) /* zero often means "no limit" */
			return "shorter than a microsecond";
	} while (rest.len > 0);
	return NULL;
}

bool duration_is_plain(struct slice text)
{
	while (text.len > 0) {
		struct slice number = text, name;
		struct decimal count;
		size_t unit;

		if (!decimal_take(&text, &count))
			return false;
		number.len -= text.len;
		name = text;
		unit = unit_find(take_unit(&text));
		name.len -= text.len;
		if (slice_count(number, '.') > 0 || (number.len > 1 && number.ptr[0] == '0') ||
		    unit < FIRST_PRINTED || unit == UNITS ||
		    !slice_eq_str(name, units[unit].names[0]))
			return false;
	}
	return true;
}

bool duration_parse(struct slice text, int64_t *us, struct err *err)
{
	int64_t result;
	const char *wrong = parse(text, &result);

	if (wrong)
		return err_set(err, ERR_INVALID, "duration \"%s\": %s; write it like 30s or 1h30m",
			       excerpt(text).text, wrong);
	*us = result;
	return true;
}

void duration_text(int64_t us, char out[DURATION_TEXT_MAX])
{
	size_t n = 0;

	assert(us >= 0);
	for (size_t i = FIRST_PRINTED; i < UNITS; us %= units[i].us, i++)
		if (us >= units[i].us)
			n += (size_t)snprintf(out + n, DURATION_TEXT_MAX - n, "%lld%s",
					      (long long)(us / units[i].us), units[i].names[0]);
	if (n == 0)
		memcpy(out, "0s", sizeof("0s"));
}

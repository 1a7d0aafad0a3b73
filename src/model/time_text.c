#include "model/time_text.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <strings.h>
#include <time.h>

#include "base/clock.h"
#include "base/text_input.h"
#include "model/excerpt.h"

#define TM_YEAR_BASE 1900

/* Takes `n` digits of a value in min..max. */
static bool take_number(struct slice *text, int n, int min, int max, int *out)
{
	int value = 0;

	if (text->len < (size_t)n)
		return false;
	for (int i = 0; i < n; i++) {
		if (text->ptr[i] < '0' || text->ptr[i] > '9')
			return false;
		value = value * 10 + (text->ptr[i] - '0');
	}
	*text = SLICE_OF(text->ptr + n, text->len - (size_t)n);
	*out = value;
	return value >= min && value <= max;
}

static bool take_one_of(struct slice *text, const char *allowed, char *out)
{
	if (text->len == 0 || !text->ptr[0] || !strchr(allowed, text->ptr[0]))
		return false;
	if (out)
		*out = (char)text->ptr[0];
	*text = SLICE_OF(text->ptr + 1, text->len - 1);
	return true;
}

/* Two digits, or one unless `strict`. */
static bool take_short(struct slice *text, bool strict, int min, int max, int *out)
{
	bool two = strict || (text->len > 1 && isdigit(text->ptr[1]));

	return take_number(text, two ? 2 : 1, min, max, out);
}

#define BAD_DATE "the date must be YYYY-MM-DD with a year from 0001 to 9999"

/* *us is the start of the day. */
static bool make_date(int year, int month, int day, int64_t *us)
{
	struct tm date = { .tm_year = year - TM_YEAR_BASE, .tm_mon = month - 1, .tm_mday = day };

	*us = timegm(&date) * US_PER_S;
	return month <= 12 && date.tm_mday == day; /* timegm() moves February 30 into March */
}

/* The functions that take a date return what is wrong with it, or NULL. */

static const char *take_year_first(struct slice *text, bool strict, int64_t *us)
{
	char separator[2] = "";
	int year, month, day;

	if (!take_number(text, 4, 1, 9999, &year) ||
	    !take_one_of(text, strict ? "-" : "-/", separator) ||
	    !take_short(text, strict, 1, 12, &month) || !take_one_of(text, separator, NULL) ||
	    !take_short(text, strict, 1, 31, &day))
		return BAD_DATE;
	return make_date(year, month, day, us) ? NULL : BAD_DATE;
}

static const char *take_year_last(struct slice *text, int64_t *us)
{
	char separator[2] = "";
	int first, second, year;

	if (!take_short(text, false, 1, 31, &first) || !take_one_of(text, "-/.", separator) ||
	    !take_short(text, false, 1, 31, &second) || !take_one_of(text, separator, NULL) ||
	    !take_number(text, 4, 1, 9999, &year))
		return BAD_DATE;
	if (first <= 12 && second <= 12 && first != second)
		return "either the day or the month could come first";
	if (first > 12)
		return make_date(year, second, first, us) ? NULL : BAD_DATE;
	return make_date(year, first, second, us) ? NULL : BAD_DATE;
}

/* "31 March 2028", "31-Mar-2028" or "Mar 31, 2028", as spreadsheets write dates in English. */
static bool take_month_name(struct slice *text, int64_t *us)
{
	static const char *const forms[] = { "%d %b %Y", "%d-%b-%Y", "%b %d, %Y", "%b %d %Y" };
	char start[32];

	(void)snprintf(start, sizeof(start), "%.*s", SLICE_FMT(*text));
	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		struct tm date = { 0 };
		const char *end = strptime(start, forms[i], &date);
		const int year = date.tm_year + TM_YEAR_BASE;

		if (!end || year < 1000) /* two digits do not say which century */
			continue;
		if (!make_date(year, date.tm_mon + 1, date.tm_mday, us))
			return false;
		*text = SLICE_OF(text->ptr + (end - start), text->len - (size_t)(end - start));
		return true;
	}
	return false;
}

static const char *take_date(struct slice *text, bool strict, int64_t *us)
{
	if (strict || text->len <= 2 || (isdigit(text->ptr[1]) && isdigit(text->ptr[2])))
		return take_year_first(text, strict, us);
	return take_month_name(text, us) ? NULL : take_year_last(text, us);
}

static bool take_fraction(struct slice *text, bool strict, int64_t *us)
{
	int64_t scale = US_PER_S, value = 0;
	int n = 0;

	*us = 0;
	if (!take_one_of(text, strict ? "." : ".,", NULL))
		return true;
	for (char digit; take_one_of(text, "0123456789", &digit); n++) {
		scale /= 10; /* 0 from the seventh on */
		value += scale * (digit - '0');
	}
	*us = value;
	return n >= 1 && n <= 9;
}

static bool take_clock(struct slice *text, bool strict, int64_t *us)
{
	int hour, minute, second = 0;
	int64_t fraction = 0;

	if (!take_short(text, strict, 0, 23, &hour) || !take_one_of(text, ":", NULL) ||
	    !take_number(text, 2, 0, 59, &minute))
		return false;
	if (take_one_of(text, ":", NULL) ? !take_number(text, 2, 0, 59, &second) ||
						   !take_fraction(text, strict, &fraction)
					 : strict)
		return false;
	*us = hour * US_PER_H + minute * US_PER_MIN + second * US_PER_S + fraction;
	return true;
}

static bool names_utc(struct slice text)
{
	return text.len == 3 && (strncasecmp((const char *)text.ptr, "UTC", 3) == 0 ||
				 strncasecmp((const char *)text.ptr, "GMT", 3) == 0);
}

/* Go prints the zone's name after the offset, which makes it redundant. */
static bool is_zone_name(struct slice text)
{
	for (size_t i = 1; i < text.len; i++)
		if (!isupper(text.ptr[i]))
			return false;
	return text.len > 3 && text.ptr[0] == ' ';
}

/* `text` is all that follows the time of day. */
static bool read_offset(struct slice text, bool strict, int64_t *us)
{
	int hour, minute = 0;
	bool colon;
	char sign;

	*us = 0;
	if (!strict)
		text = text_trim(text);
	if (!strict && (text.len == 0 || names_utc(text)))
		return true;
	if (take_one_of(&text, "Zz", NULL))
		return text.len == 0;
	if (!take_one_of(&text, "+-", &sign) || !take_number(&text, 2, 0, 23, &hour))
		return false;
	colon = take_one_of(&text, ":", NULL);
	if (strict && !colon)
		return false;
	if ((colon || (text.len > 0 && isdigit(text.ptr[0]))) &&
	    !take_number(&text, 2, 0, 59, &minute))
		return false;
	*us = (hour * US_PER_H + minute * US_PER_MIN) * (sign == '-' ? -1 : 1);
	return text.len == 0 || (!strict && is_zone_name(text));
}

/* What is wrong with the text, or NULL. */
static const char *read_time(struct slice rest, bool strict, int64_t *us)
{
	int64_t date = 0, clock = 0, offset = 0;
	const char *wrong = take_date(&rest, strict, &date);

	if (wrong)
		return wrong;
	if (strict || rest.len > 0) {
		if (!take_one_of(&rest, strict ? "Tt" : "Tt ", NULL))
			return strict ? "the date must be followed by T"
				      : "the date must be followed by T or a space";
		if (!take_clock(&rest, strict, &clock))
			return "the time must be HH:MM:SS with at most 9 fractional digits";
		if (!read_offset(rest, strict, &offset))
			return "it must end in Z or an offset like +01:00";
	}
	*us = date + clock - offset;
	return NULL;
}

static bool parse(struct slice text, bool strict, int64_t *us, struct err *err)
{
	int64_t result;
	const char *what = read_time(strict ? text : text_trim(text), strict, &result);

	if (what)
		return err_set(err, ERR_INVALID,
			       "time \"%s\": %s; write it like 2027-01-31T12:00:00Z",
			       excerpt(text).text, what);
	if (result < TIME_TEXT_MIN || result >= TIME_TEXT_END)
		return err_set(err, ERR_INVALID,
			       "time \"%s\": not in the years 0001 to 9999 in UTC",
			       excerpt(text).text);
	*us = result;
	return true;
}

bool time_text_parse(struct slice text, int64_t *us, struct err *err)
{
	return parse(text, false, us, err);
}

bool time_text_parse_strict(struct slice text, int64_t *us, struct err *err)
{
	return parse(text, true, us, err);
}

/* `n` digits and the character behind them; the next place. */
static char *put(char *to, unsigned value, int n, char behind)
{
	for (int i = n; i-- > 0; value /= 10)
		to[i] = (char)('0' + value % 10);
	to[n] = behind;
	return to + n + 1;
}

/* By hand: listings print several times a row, and snprintf() costs as much as all the rest. */
static void print(int64_t us, int digits, char out[TIME_TEXT_MAX])
{
	unsigned fraction;
	time_t second;
	struct tm t;

	assert(us >= TIME_TEXT_MIN && us < TIME_TEXT_END);
	fraction = (unsigned)((us - TIME_TEXT_MIN) % US_PER_S); /* also right before 1970 */
	second = (us - fraction) / US_PER_S;
	gmtime_r(&second, &t);
	out = put(out, (unsigned)(t.tm_year + TM_YEAR_BASE), 4, '-');
	out = put(out, (unsigned)t.tm_mon + 1, 2, '-');
	out = put(out, (unsigned)t.tm_mday, 2, 'T');
	out = put(out, (unsigned)t.tm_hour, 2, ':');
	out = put(out, (unsigned)t.tm_min, 2, ':');
	out = put(out, (unsigned)t.tm_sec, 2, '.');
	out = put(out, digits == 3 ? fraction / (unsigned)US_PER_MS : fraction, digits, 'Z');
	*out = '\0';
}

void time_text_ms(int64_t us, char out[TIME_TEXT_MAX])
{
	print(us, 3, out);
}

void time_text_us(int64_t us, char out[TIME_TEXT_MAX])
{
	print(us, 6, out);
}

#include "billing/money_fields.h"

#include "billing/amount.h"
#include "model/time_text.h"

static bool read_amount(const struct field_context *c, const struct field *f UNUSED,
			const json_t *value, void *member, struct err *err UNUSED)
{
	return amount_parse(json_slice(value), c->decimals, member);
}

static json_t *write_amount(const struct field_context *c, const struct field *f,
			    const void *member, json_t *old UNUSED)
{
	const __int128 amount = *(const __int128 *)member;

	if (amount == 0 && !field_is_kept(f))
		return NULL;
	return json_string(amount_text(amount, c->decimals, c->mem));
}

static bool read_date(const struct field_context *c UNUSED, const struct field *f,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) &&
	       day_parse(json_slice(value), f->name, member, &(struct err){ 0 });
}

static json_t *write_date(const struct field_context *c, const struct field *f UNUSED,
			  const void *member, json_t *old UNUSED)
{
	const int64_t day = *(const int64_t *)member;

	return day ? json_string(day_text(day, c->mem)) : NULL;
}

static bool read_time(const struct field_context *c UNUSED, const struct field *f UNUSED,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) &&
	       time_text_parse(json_slice(value), member, &(struct err){ 0 });
}

static json_t *write_time(const struct field_context *c UNUSED, const struct field *f UNUSED,
			  const void *member, json_t *old UNUSED)
{
	char text[TIME_TEXT_MAX];

	time_text_ms(*(const int64_t *)member, text);
	return json_string(text);
}

const struct field_type field_amount = { .read = read_amount, .write = write_amount };
const struct field_type field_date = { .read = read_date, .write = write_date };
const struct field_type field_time = { .read = read_time, .write = write_time };

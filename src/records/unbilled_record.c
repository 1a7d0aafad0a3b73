#include "records/unbilled_record.h"

#include "billing/money_fields.h"

#define RECORD struct unbilled
const struct field unbilled_fields[] = {
	FIELD("first", field_date, first, "The first day with such usage."),
	FIELD("last", field_date, last, "The last."),
	FIELD("byte_seconds", field_text, byte_seconds, "That usage, as a decimal string."),
	FIELD("traffic", field_int, traffic, "The bytes served on those days."),
	FIELD("after_end", field_flag, after_end,
	      "True if it lies after the account's end. Otherwise no price applies to it."),
	{ NULL },
};
#undef RECORD

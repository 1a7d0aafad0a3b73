/* money_fields.h -- field types (json/field_table.h) for amounts, dates and times.  Pure. */
#pragma once

#include "json/field_table.h"

/* The types, by the member that holds them. */
extern const struct field_type
	field_amount, /* __int128, as a decimal string; see context->decimals */
	field_date,   /* int64_t days, as YYYY-MM-DD; 0 is none */
	field_time;   /* int64_t us, in RFC 3339 */

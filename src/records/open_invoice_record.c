#include "records/open_invoice_record.h"

#define RECORD struct open_invoice_record
const struct field open_invoice_fields[] = {
	FIELD("due", field_int, due, "The time of the next visit; 0 is at once.",
	      .flags = FIELD_ALWAYS),
	FIELD("held_until", field_int, held_until, "The time until which a server works on it."),
	FIELD("woken_at", field_int, woken_at, "The time at which it was last made due."),
	FIELD("wakes", field_int, wakes,
	      "How often it was made due, so that a change during a visit is noticed."),
	FIELD("failures", field_int, failures, "The number of consecutive failed visits."),
	FIELD("owed", field_int, summary.owed, "1 if the invoice was unpaid at the last visit.",
	      .max = 1),
	FIELD("overdue", field_int, summary.overdue, "1 if it was past due.", .max = 1),
	FIELD("failing", field_int, summary.failing, "1 if its provider had a permanent error.",
	      .max = 1),
	FIELD("notice_waits", field_flag, summary.notice_waits,
	      "True if its owner's final notice had not been accepted."),
	FIELD("stage", field_int, summary.stage, "Its owner's debt stage, as an `enum debt_stage`.",
	      .max = DEBT_UNPINNING),
	{ NULL },
};
#undef RECORD

struct open_invoice_record open_invoice_decode(const json_t *body)
{
	struct open_invoice_record record = { 0 };

	if (fields_read(&(struct field_context){ 0 }, open_invoice_fields, body, &record,
			&(struct err){ 0 }))
		return record;
	return (struct open_invoice_record){ 0 };
}

void open_invoice_encode(const struct open_invoice_record *record, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, open_invoice_fields, record, body);
}

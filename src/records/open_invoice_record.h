/* open_invoice_record.h -- an entry in the queue of invoices that need work.  Pure. */
#pragma once

#include "billing/debt.h"
#include "json/field_table.h"

struct open_invoice_summary { /* as of the last visit, for metrics */
	bool owed, overdue, failing;
	bool notice_waits;     /* its owner's final notice has not been accepted */
	enum debt_stage stage; /* of its owner */
};

struct open_invoice_record { /* times are wall-clock microseconds */
	int64_t due, held_until, woken_at;
	int64_t wakes, failures;
	struct open_invoice_summary summary;
};

/* The stored fields. */
extern const struct field open_invoice_fields[];

/* An entry only schedules work, so a malformed one reads as due at once. */
struct open_invoice_record open_invoice_decode(const json_t *body);
void open_invoice_encode(const struct open_invoice_record *record, json_t *body);

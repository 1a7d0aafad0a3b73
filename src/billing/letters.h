/* letters.h -- what customers are told by e-mail, and when a warning is due.  Pure. */
#pragma once

#include "billing/invoice.h"

#define QUOTA_WARNING_PERCENT 90

struct letter {
	const char *subject; /* NULL: the event is not for customers */
	const char *text;
};

struct letter_facts {
	const char *type; /* of the event */
	const char *owner;
	int64_t pins, percent, removal_day;
	const char *code; /* that confirms an address */
};

/* The letter for an event that is not about an invoice. */
struct letter letter_of_event(const struct letter_facts *facts, struct arena *mem);

/* The letter that carries a settled invoice or credit note. */
struct letter letter_of_invoice(const struct invoice *invoice, struct arena *mem);

struct warned {            /* what an owner was last told */
	int64_t lost_pins; /* how many, less those that have recovered or were removed since */
	int64_t lost_on;   /* day */
	bool near_quota;   /* it has not fallen clearly below the quota since */
	int64_t quota_on;  /* day */
};

struct warning_facts {
	int64_t today, lost_pins, quota_percent;
};

/* The next state.  A warning is due if its day has changed, which happens at most once a day for lost
 * pins, and once a week for the quota. */
struct warned warned_step(struct warned was, struct warning_facts facts);

/* Whether two states are the same. */
bool warned_equal(struct warned a, struct warned b);

/* warned.h -- when a warning by e-mail is due.  Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define QUOTA_WARNING_PERCENT 90

struct warned {            /* what an owner was last told */
	int64_t lost_pins; /* how many, less those that have recovered or were removed since */
	int64_t lost_on;   /* day */
	bool near_quota;   /* it has not fallen clearly below the quota since */
	int64_t quota_on;  /* day */
	int64_t traffic_percent; /* of the cap: 0, QUOTA_WARNING_PERCENT or 100 */
	int64_t traffic_on;      /* day */
};

struct warning_facts {
	int64_t today, lost_pins, quota_percent, traffic_percent;
};

/* The next state.  A warning is due if its day has changed, which happens at most once a day for lost
 * pins, and once a week for the quota. */
struct warned warned_step(struct warned was, struct warning_facts facts);

/* Whether a step calls for a warning of traffic: once a month near the cap and once at it, and again after the cap
 * was raised. */
bool warned_of_traffic(struct warned was, struct warned is);

/* Whether two states are the same. */
bool warned_equal(struct warned a, struct warned b);

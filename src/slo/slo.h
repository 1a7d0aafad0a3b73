/*
 * slo.h -- evaluates the service level objectives from periodic samples of the metrics.
 *
 * The definitions match deploy/prometheus/rules.yml; docs/reference/monitoring.md explains them.
 * Pure.  slo_tracker.h collects the samples.
 */
#pragma once

#include "base/arena.h"
#include "base/clock.h"
#include "base/metrics.h"

#define SLO_WINDOW_US       (30 * US_PER_MIN)
#define SLO_DRIFT_GRACE_US  (2 * US_PER_MIN) /* drift that clears within this time is ignored */
#define SLO_HOT_WINDOW_US   (5 * US_PER_MIN) /* for event rates, and how long one must stay high */
#define SLO_MIN_PINS        20               /* fewer observations give no meaningful p95 */
#define SLO_MIN_FAILURES    10               /* fewer do not breach an availability objective */
#define SLO_OUTAGE_GRACE_US US_PER_MIN       /* of an outage, before its time counts */

enum slo_objective {
	SLO_PIN_LATENCY,
	SLO_ASSIGN_LATENCY,
	SLO_DRIFT,
	SLO_HOT_PREFIX,
	SLO_API_AVAILABILITY,
	SLO_GATEWAY_AVAILABILITY
};
#define SLO_OBJECTIVES (SLO_GATEWAY_AVAILABILITY + 1)

/* "pin_latency" and so on, as in the API and the rules. */
const char *slo_name(enum slo_objective objective);

enum slo_status { SLO_NO_DATA, SLO_MET, SLO_BREACHED };

struct slo_sample { /* all but the copies and `is_refusing` are cumulative since the process started */
	int64_t mono_us;
	struct metric_histogram pin_latency, assign_latency;
	uint64_t desired, drifted, recently_drifted; /* copies */
	bool is_refusing;                            /* every request */
	uint64_t events[METRIC_PREFIXES];
	uint64_t requests[METRIC_SERVICES], failures[METRIC_SERVICES];
};

struct slo_result {
	enum slo_status status;
	double value, target; /* the objective is met while value <= target */
	uint64_t
		count; /* pins, copies, events or requests behind the value; 0: there is no value */
	int prefix;    /* SLO_HOT_PREFIX: the prefix with that value; otherwise -1 */
};

struct slo_report {
	int64_t covered_us; /* less than SLO_WINDOW_US shortly after a start */
	struct slo_result results[SLO_OBJECTIVES];
};

/* Evaluates the window that ends at the last of `n` > 0 samples, which are in time order.  Samples
 * from before the window provide the history for its first minutes. */
struct slo_report slo_evaluate(const struct slo_sample *samples, size_t n);

struct slo_history {                      /* of one server */
	const struct slo_sample *samples; /* in time order; the last one is of now */
	size_t n;                         /* > 0 */
};

/* Sums the histories of `n` > 0 servers at the sample times of the longest one.  The clocks may
 * differ, because samples are matched by their age. */
struct slo_history slo_merge(const struct slo_history *histories, size_t n, struct arena *mem);

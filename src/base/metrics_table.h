/* metrics_table.h -- the table of all metrics, for metrics.c alone. */
#pragma once

#include "base/metrics.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };

enum metric_across {                /* how the values of a deployment's processes combine */
		     ACROSS_SUM,    /* each process counts its own work */
		     ACROSS_SHARDS, /* each server counts its own shards */
		     ACROSS_MAX,    /* each server reports the same thing, as far as it knows */
		     ACROSS_NODE,   /* one server reports all nodes */
		     ACROSS_NONE,   /* it describes one process */
};

enum metric_exporters { BY_SERVERS, BY_WORKERS, BY_BOTH };

#define LABELS_MAX 2

struct metric_label {
	const char *name;          /* NULL: there is no such label */
	const char *const *values; /* NULL: two hex digits for each index */
	unsigned n;                /* values; 0: free, given by a collector */
};

struct metric_def {
	const char *name, *help;
	enum metric_type type;
	struct metric_label labels[LABELS_MAX];
	const int64_t *buckets_us; /* upper bounds of a histogram, rising */
	unsigned n_buckets;
	bool micro; /* kept in millionths, shown as seconds */
	enum metric_across across;
	enum metric_exporters by;
};

extern const struct metric_def metric_defs[METRICS];

/* billing_metrics.h -- the gauges of billing.  They come from the store, so every server has the same. */
#pragma once

#include "base/metrics.h"
#include "service/documents.h"

/* Reads the queue of open invoices, and sets the gauges. */
bool billing_metrics_update(const struct documents *docs, struct metrics *metrics,
			    struct err *err) MUST_CHECK;

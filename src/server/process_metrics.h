/* process_metrics.h -- the metrics that servers and workers have in common. */
#pragma once

#include "base/clock.h"
#include "base/metrics.h"
#include "bus/nats/link.h"

/* Registers the collector of the process_* metrics, and sets the start time. */
void process_metrics_start(struct metrics *metrics, struct clock *clock);

/* Sets the metrics of the bus and of NATS, from a collector.  `nats` is NULL if there is none. */
void process_metrics_bus(struct metrics *metrics, struct bus *bus, struct nats_link *nats);

/* Counts a failed round of this process's worker. */
void process_metrics_round_failed(struct metrics *metrics, const struct err *why);

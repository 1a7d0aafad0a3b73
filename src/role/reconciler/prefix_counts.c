#include "role/reconciler/prefix_counts.h"

static void clamp(struct prefix_counts *counts, unsigned prefix)
{
	if (counts->desired[prefix] < 0)
		counts->desired[prefix] = 0;
	if (counts->drifted[prefix] < 0)
		counts->drifted[prefix] = 0;
}

void prefix_counts_note(struct prefix_counts *counts, uint32_t bucket,
			const struct copy_counts *change)
{
	unsigned prefix = prefix_of_bucket(bucket);

	counts->desired[prefix] += change->desired;
	counts->drifted[prefix] += change->missing + change->surplus;
}

void prefix_counts_apply(struct prefix_counts *totals, uint32_t bucket,
			 const struct copy_counts *change)
{
	prefix_counts_note(totals, bucket, change);
	clamp(totals, prefix_of_bucket(bucket));
}

void prefix_counts_clamp(struct prefix_counts *counts)
{
	for (unsigned i = 0; i < METRIC_PREFIXES; i++)
		clamp(counts, i);
}

void prefix_counts_estimate(struct prefix_counts *totals, uint64_t desired)
{
	for (unsigned i = 0; i < METRIC_PREFIXES; i++) {
		totals->desired[i] =
			(int64_t)(desired / METRIC_PREFIXES) + (i < desired % METRIC_PREFIXES);
		totals->drifted[i] = 0;
	}
}

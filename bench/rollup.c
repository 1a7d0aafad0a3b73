/*
 * rollup -- the time and memory that the daily rollup takes for an owner's usage events.
 *
 *	rollup NEW_DIRECTORY EVENTS
 *
 * Each event is of another pin, as a cluster writes it, which needs the most memory.  Prints the
 * seconds and the growth of the peak resident memory in MiB.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "service/billing/rollups.h"
#include "store/rocksdb/store_rocksdb.h"
#include "store/usage_log.h"

#define BATCH 1000

static bool fill(const struct documents *docs, int64_t n, struct rand *rand, struct err *err)
{
	const int64_t first_us = clock_wall_us(docs->clock) - 33 * US_PER_DAY;

	for (int64_t i = 0; i < n;) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct event_row *rows = arena_new_array(mem, struct event_row, BATCH);

		for (size_t k = 0; k < BATCH; k++, i++) {
			struct usage_event e = { .after = { 1000, 1 }, .may_repeat = true };

			rand_fill(rand, e.pin.bytes, sizeof(e.pin.bytes));
			rows[k] = usage_event_row(SLICE_LIT("acme"), &e,
						  first_us + i * (30 * US_PER_DAY / n), 1, mem);
		}
		if (!store_append(docs->store, rows, BATCH, err))
			return false;
	}
	return true;
}

static double peak_mib(void)
{
	struct rusage used;

	getrusage(RUSAGE_SELF, &used);
	return (double)used.ru_maxrss / 1024;
}

static bool measure(const char *path, int64_t n, struct err *err)
{
	struct rand_seeded rand;
	struct clock clock;
	CLEANUP(store_close) struct store *store = NULL;
	struct store_backend *backend;
	int64_t began;
	double before;

	clock_init_system(&clock);
	rand_init_seeded(&rand, 1);
	if (!store_rocksdb_open(&(struct store_rocksdb_options){ .path = path, .create = true },
				&backend, err) ||
	    !store_open(backend, &(struct store_options){ .clock = &clock, .rand = &rand.base },
			&store, err) ||
	    !fill(&(struct documents){ store, &clock }, n, &rand.base, err))
		return false;
	before = peak_mib();
	began = clock_mono_us(&clock);
	if (!rollups_update(&(struct documents){ store, &clock }, SLICE_LIT("acme"),
			    ROLLUP_NEW_DAYS, err))
		return false;
	printf("%.2f %.1f\n", (double)(clock_mono_us(&clock) - began) / US_PER_S,
	       peak_mib() - before);
	return true;
}

int main(int argc, char **argv)
{
	struct err err;

	if (argc != 3) {
		fputs("usage: rollup NEW_DIRECTORY EVENTS\n", stderr);
		return 2;
	}
	if (measure(argv[1], strtoll(argv[2], NULL, 10), &err))
		return 0;
	fprintf(stderr, "rollup: %s\n", err.text);
	return 1;
}

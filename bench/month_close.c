/*
 * month_close -- the processor time that closing a month takes for one owner.
 *
 *	month_close NEW_DIRECTORY EARLIER_EVENTS embedded|cluster
 *
 * The earlier events lie in the month before, which is closed first.  The measured month has
 * MONTH_EVENTS of its own.  Prints seconds.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/log.h"
#include "role/billing/calculator.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/prices.h"
#include "store/rocksdb/store_rocksdb.h"
#include "store/store_ops.h"
#include "store/usage_log.h"

#define BATCH        1000
#define MONTH_EVENTS 100000
#define JANUARY      22280 /* 2031-01-01 */
#define OWNER        SLICE_LIT("acme")

struct set_clock {
	struct clock base;
	int64_t now_us;
};

static int64_t read_clock(struct clock *clock)
{
	return ((struct set_clock *)clock)->now_us;
}

static void ignore_invoice(void *ctx UNUSED, const struct invoice *invoice UNUSED)
{
}

static bool fill(struct store *store, struct month month, int64_t n, bool cluster,
		 struct rand *rand, struct err *err)
{
	for (int64_t i = 0; i < n;) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct event_row *rows = arena_new_array(mem, struct event_row, BATCH);

		for (size_t k = 0; k < BATCH; k++, i++) {
			struct usage_event e = { .after = { 1 << 20, 1 }, .may_repeat = cluster };

			rand_fill(rand, e.pin.bytes, sizeof(e.pin.bytes));
			rows[k] = usage_event_row(
				OWNER, &e,
				month.first * US_PER_DAY + 1 +
					i * ((month.end - month.first) * US_PER_DAY / n),
				1, mem);
		}
		if (!store_append(store, rows, BATCH, err))
			return false;
	}
	return true;
}

/* The events have no pins, so the owner's pin totals are given to the store directly. */
static bool add_totals(struct store_backend *backend, int64_t n, struct err *err)
{
	const struct owner_total total = {
		.owner = OWNER, .status = STATUS_PINNED, .pins = n, .bytes = n << 20
	};

	return backend->ops->write(backend,
				   &(struct store_write){ .table = TABLE_OWNER_TOTALS,
							  .kind = WRITE_ADD,
							  .row = &total },
				   1, err);
}

static double thread_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static bool measure(const char *path, int64_t earlier, bool cluster, struct err *err)
{
	struct set_clock clock = { { read_clock, read_clock }, JANUARY * US_PER_DAY };
	CLEANUP(json_decref)
	json_t *price = json_pack("{sssssss[{ss}]}", "name", "default", "currency", "USD",
				  "effective", "2031-01-01", "tiers", "rate", "1");
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(store_close) struct store *store = NULL;
	const atomic_bool stopping = false;
	struct billing_role role = { .providers = { &(struct billing_settings){ 0 } },
				     .stopping = &stopping,
				     .invoice_changed = ignore_invoice };
	struct month month = month_of(JANUARY);
	struct store_backend *backend;
	struct rand_seeded rand;
	struct ledger ledger;
	double took = 0;

	rand_init_seeded(&rand, 1);
	if (!store_rocksdb_open(&(struct store_rocksdb_options){ .path = path, .create = true },
				&backend, err) ||
	    !store_open(backend,
			&(struct store_options){ .clock = &clock.base, .rand = &rand.base }, &store,
			err))
		return false;
	role.docs = (struct documents){ store, &clock.base };
	if (!usage_open(&role.docs, err) ||
	    !prices_add(&role.docs, &(struct price_change){ price }, err) ||
	    !accounts_enter_owner(&role.docs, OWNER, err))
		return false;
	for (int i = 0; i < 2; i++, month = month_of(month.end)) {
		if (!fill(store, month, i ? MONTH_EVENTS : earlier, cluster, &rand.base, err) ||
		    !add_totals(backend, i ? MONTH_EVENTS : earlier, err))
			return false;
		clock.now_us = month.end * US_PER_DAY + 2 * US_PER_H;
		took = thread_seconds();
		if (!calculator_step(&role, &(int64_t){ 0 }, err))
			return false;
		took = thread_seconds() - took;
	}
	if (!invoices_read(&role.docs, OWNER, mem, &ledger, err))
		return false;
	printf("%.3f\n", took);
	return ledger.n == 1 + (earlier > 0) ||
	       err_set(err, ERR_INTERNAL, "a month was not invoiced");
}

int main(int argc, char **argv)
{
	struct err err;

	if (argc != 4) {
		fputs("usage: month_close NEW_DIRECTORY EARLIER_EVENTS embedded|cluster\n", stderr);
		return 2;
	}
	log_setup(LOG_WARN, LOG_LOGFMT);
	if (measure(argv[1], strtoll(argv[2], NULL, 10), strcmp(argv[3], "cluster") == 0, &err))
		return 0;
	fprintf(stderr, "month_close: %s\n", err.text);
	return 1;
}

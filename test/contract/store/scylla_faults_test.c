/* The tables in a cluster, when calls fail, rows make no sense, and pages are short. */
#include "store/scylla/store_scylla.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "cql/token.h"
#include "lib/fake_scylla.h"
#include "store/scylla/layout.h"

static struct {
	struct fake_scylla server;
	struct clock clock;
	struct store_backend *store;
	struct cql *db; /* a session beside it */
} rig;

static int setup(void **state UNUSED)
{
	const char *host = "127.0.0.1";
	struct store_scylla_options options = {
		.keyspace = "faults",
		.replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}",
		.create = true,
		.clock = &rig.clock,
	};
	struct err err;

	fake_scylla_start(&rig.server, "--nodes 3 --replicas 3 --page 2");
	clock_init_system(&rig.clock);
	options.cql = (struct cql_options){ .hosts = &host, .n_hosts = 1, .port = rig.server.port };
	if (!store_scylla_open(&options, &rig.store, &err) ||
	    !cql_open(&options.cql, &rig.db, &err))
		fail_msg("%s", err.text);
	return 0;
}

static int teardown(void **state UNUSED)
{
	cql_close(rig.db);
	rig.store->ops->close(rig.store);
	fake_scylla_stop(&rig.server);
	return 0;
}

/* Sets columns of a row whose key is a name, past the store. */
static void update(enum table table, const char *name, const char *columns)
{
	const struct table_schema *schema = table_schema(table);
	const struct setting row = { .name = slice_str(name) };
	uint8_t place[CQL_PLACE_BYTES];
	char hex[2 * sizeof(place) + 1], text[200];
	struct err err;

	cql_place(layout_tokens(table, &row, 1).first, place);
	for (unsigned i = 0; i < sizeof(place); i++)
		snprintf(hex + 2 * i, 3, "%02x", place[i]);
	snprintf(text, sizeof(text),
		 "UPDATE faults.%s" LAYOUT_SUFFIX " SET %s WHERE place = 0x%s AND %s = '%s'",
		 schema->name, columns, hex, schema->columns[0].name, name);
	if (!cql_execute(rig.db, text, &err))
		fail_msg("%s", err.text);
}

/* ---- compare and set ----------------------------------------------------------------------- */

static bool swap(const struct lease *expected, const struct lease *row, struct err *err)
{
	bool done = false;

	return rig.store->ops->swap(rig.store, TABLE_LEASES, expected, row, &done, err) && done;
}

/* What the condition itself suffers, not the look before it. */
static void order_fault(const char *fault)
{
	char order[64];

	fake_scylla_order(&rig.server, "fault op=EXECUTE do=delay ms=0");
	snprintf(order, sizeof(order), "fault op=EXECUTE do=%s", fault);
	fake_scylla_order(&rig.server, order);
}

static void an_unknown_outcome_is_found_out(void **state UNUSED)
{
	static const char *const faults[] = { "after code=4352", "error code=4352", "close" };
	struct lease row = { .name = SLICE_LIT("one"), .holder = SLICE_LIT("a") }, next = row;
	struct err err = { 0 };

	assert_true(swap(NULL, &row, &err));
	for (size_t i = 0; i < ARRAY_LEN(faults); i++, row = next) {
		next.epoch++;
		order_fault(faults[i]);
		if (!swap(&row, &next, &err))
			fail_msg("%s: %s", faults[i], err.text);
		assert_false(swap(&row, &next, &err));
	}
}

static void what_is_never_answered_stays_unknown(void **state UNUSED)
{
	struct lease row = { .name = SLICE_LIT("two"), .holder = SLICE_LIT("a") };
	bool done = true; /* who has a lease must not take it for lost */
	struct err err = { 0 };

	for (unsigned i = 0; i < 3; i++)
		order_fault("error code=4352"); /* write timeout */
	assert_false(rig.store->ops->swap(rig.store, TABLE_LEASES, NULL, &row, &done, &err));
	assert_int_equal(err.code, ERR_TIMEOUT);
	assert_true(done);
	assert_true(swap(NULL, &row, &err));
}

static bool swap_setting(const struct setting *expected, const struct setting *row, bool *done,
			 struct err *err)
{
	return rig.store->ops->swap(rig.store, TABLE_SETTINGS, expected, row, done, err);
}

/* While the second try is delayed. */
static void *be_faster(void *delayed)
{
	while (fake_scylla_count(&rig.server, "delayed") < *(const unsigned *)delayed)
		usleep(1000);
	update(TABLE_SETTINGS, "one", "turn = 5");
	return NULL;
}

/* The first try comes to nothing, and before the second one somebody else was there. */
static void who_was_faster_while_the_outcome_was_not_known_has_won(void **state UNUSED)
{
	const struct setting old = { SLICE_LIT("one"), SLICE_LIT("old") };
	const struct setting next = { SLICE_LIT("one"), SLICE_LIT("next") };
	unsigned delayed;
	pthread_t thread;
	struct err err;
	bool done;

	assert_true(swap_setting(NULL, &old, &done, &err) && done);
	/* As when the session has changed to another replica: statements are prepared again. */
	for (unsigned node = 1; node <= 3; node++) {
		char order[16];

		snprintf(order, sizeof(order), "forget %u", node);
		fake_scylla_order(&rig.server, order);
	}
	order_fault("error code=4352");
	order_fault("delay ms=2000");
	delayed = fake_scylla_count(&rig.server, "delayed") + 1;
	assert_int_equal(pthread_create(&thread, NULL, be_faster, &delayed), 0);
	if (!swap_setting(&old, &next, &done, &err))
		fail_msg("%s", err.text);
	assert_false(done);
	pthread_join(thread, NULL);
}

static void a_row_that_cannot_be_looked_at_is_not_set(void **state UNUSED)
{
	const struct setting row = { SLICE_LIT("two"), SLICE_LIT("") };
	struct err err;
	bool done;

	fake_scylla_order(&rig.server, "fault op=EXECUTE do=error code=8704"); /* invalid */
	assert_false(swap_setting(NULL, &row, &done, &err));
	assert_int_equal(err.code, ERR_INTERNAL);
	/* Nor is it known then what became of it. */
	order_fault("after code=4352");
	fake_scylla_order(&rig.server, "fault op=EXECUTE do=error code=8704");
	assert_false(swap_setting(NULL, &row, &done, &err));
	assert_int_equal(err.code, ERR_TIMEOUT);
}

/* ---- rows ---------------------------------------------------------------------------------- */

static bool count_row(void *ctx, const void *row UNUSED)
{
	++*(unsigned *)ctx;
	return true;
}

static bool read_rows(const struct store_query *q, unsigned *n, struct err *err)
{
	*n = 0;
	return rig.store->ops->read(rig.store, q, count_row, n, err);
}

static unsigned count_rows(const struct store_query *q)
{
	struct err err;
	unsigned n;

	if (!read_rows(q, &n, &err))
		fail_msg("%s", err.text);
	return n;
}

static void write_row(enum table table, enum write_kind kind, const void *row)
{
	const struct store_write w = { .table = table, .kind = kind, .row = row };
	struct err err;

	if (!rig.store->ops->write(rig.store, &w, 1, &err))
		fail_msg("%s", err.text);
}

static void rows_that_make_no_sense_are_refused_or_passed_over(void **state UNUSED)
{
	const struct owner_row good = { .owner = SLICE_LIT("good") }, bad = { SLICE_LIT("bad") };
	struct passed_over passed = { 0 };
	const struct store_query all = { .table = TABLE_OWNERS };
	const struct store_query without = { .table = TABLE_OWNERS, .passed = &passed };
	struct err err;
	bool done;
	unsigned n;

	write_row(TABLE_OWNERS, WRITE_PUT, &good);
	write_row(TABLE_OWNERS, WRITE_PUT, &bad);
	update(TABLE_OWNERS, "bad", "max_fetches = -1"); /* which no program writes */
	assert_false(read_rows(&all, &n, &err));
	assert_int_equal(err.code, ERR_CORRUPT);
	assert_non_null(strstr(err.text, "table owners: column max_fetches"));
	assert_false(rig.store->ops->swap(rig.store, TABLE_OWNERS, &bad, &bad, &done, &err));
	assert_int_equal(err.code, ERR_CORRUPT);
	for (unsigned i = 0; i < 2; i++) {
		passed.remove = i > 0;
		assert_int_equal(count_rows(&without), 1);
		assert_int_equal(passed.n, i + 1);
	}
	assert_int_equal(passed.why.code, ERR_CORRUPT);
	assert_int_equal(count_rows(&all), 1);
}

/* Their pins lie in one range of tokens. */
static void owners_whose_hashes_begin_alike_are_kept_apart(void **state UNUSED)
{
	const struct owner_pin pins[] = {
		{ .owner = SLICE_LIT("owner-6760"), .period = 1 },
		{ .owner = SLICE_LIT("owner-153489"), .period = 2 },
		{ .owner = SLICE_LIT("owner-153489"), .period = 3 },
	};

	assert_int_equal(layout_tokens(TABLE_OWNER_PINS, &pins[0], 1).first,
			 layout_tokens(TABLE_OWNER_PINS, &pins[1], 1).first);
	for (unsigned i = 0; i < ARRAY_LEN(pins); i++)
		write_row(TABLE_OWNER_PINS, WRITE_PUT, &pins[i]);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(count_rows(&(struct store_query){ TABLE_OWNER_PINS, &pins[i], 1 }),
				 i + 1);
}

static void what_is_asked_for_may_begin_behind_a_place_or_end_before_it(void **state UNUSED)
{
	const struct owner_total rows[] = {
		{ .owner = SLICE_LIT("b"), .writer = 1 },
		{ .owner = SLICE_LIT("b"), .writer = 2 },
		{ .owner = SLICE_LIT("b"), .writer = 3 },
	};
	const struct owner_total before = { .owner = SLICE_LIT("a") }, behind = { SLICE_LIT("c") };
	struct store_query q = { TABLE_OWNER_TOTALS, &rows[0], 1, .n_after = 3 };

	for (unsigned i = 0; i < ARRAY_LEN(rows); i++)
		write_row(TABLE_OWNER_TOTALS, WRITE_PUT, &rows[i]);
	q.after = &before;
	assert_int_equal(count_rows(&q), 3);
	q.after = &rows[0];
	assert_int_equal(count_rows(&q), 2);
	q.after = &behind;
	assert_int_equal(count_rows(&q), 0);
}

/* Together with others, of which each has pages of its own. */
static void all_pages_of_each_reading_come(void **state UNUSED)
{
	struct owner_total one = { .owner = SLICE_LIT("pages") };
	const struct store_query q = { TABLE_OWNER_TOTALS, &one, 1 };
	unsigned n[2] = { 0 };
	const struct store_reading readings[] = { { &q, count_row, &n[0] },
						  { &q, count_row, &n[1] } };
	struct err err;

	for (one.writer = 1; one.writer <= 3; one.writer++)
		write_row(TABLE_OWNER_TOTALS, WRITE_PUT, &one);
	if (!rig.store->ops->together(rig.store, NULL, 0, readings, ARRAY_LEN(readings), &err))
		fail_msg("%s", err.text);
	assert_int_equal(n[0], 3);
	assert_int_equal(n[1], 3);
}

static bool keep_pins(void *ctx, const void *row)
{
	*(int64_t *)ctx = ((const struct owner_total *)row)->pins;
	return false;
}

/* What may have been added, and what may not, is in the row. */
static void a_total_in_doubt_is_read_before_it_is_added_to(void **state UNUSED)
{
	static const struct {
		const char *fault;
		int64_t sum;
	} cases[] = { { "fault op=EXECUTE do=after code=4352 times=0", 12 },
		      { "fault op=EXECUTE do=error code=4352 times=0", 8 } };

	for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
		struct owner_total more = { .owner = SLICE_LIT("doubt"), .writer = (uint16_t)i };
		const struct store_write w = { TABLE_OWNER_TOTALS, WRITE_ADD, .row = &more };
		const struct store_query q = { TABLE_OWNER_TOTALS, &more, 3 };
		int64_t stored = 0;
		struct err err;

		more.pins = 3;
		write_row(TABLE_OWNER_TOTALS, WRITE_ADD, &more);
		fake_scylla_order(&rig.server, cases[i].fault);
		more.pins = 4;
		assert_false(rig.store->ops->write(rig.store, &w, 1, &err));
		assert_int_equal(err.code, ERR_TIMEOUT);
		fake_scylla_order(&rig.server, "heal");
		more.pins = 5;
		write_row(TABLE_OWNER_TOTALS, WRITE_ADD, &more);
		assert_true(rig.store->ops->read(rig.store, &q, keep_pins, &stored, &err));
		assert_int_equal(stored, cases[i].sum);
	}
}

static void *move_one_pin(void *queued)
{
	struct owner_total less = *(struct owner_total *)queued, more = less;
	const struct store_write writes[] = {
		{ .table = TABLE_OWNER_TOTALS, .kind = WRITE_ADD, .row = &less },
		{ .table = TABLE_OWNER_TOTALS, .kind = WRITE_ADD, .row = &more },
	};
	struct err err;

	less.pins = -1;
	more.status = STATUS_PINNED;
	return rig.store->ops->write(rig.store, writes, 2, &err) ? queued : NULL;
}

static bool add_pins(void *sum, const void *row)
{
	*(int64_t *)sum += ((const struct owner_total *)row)->pins;
	return true;
}

/* The second writer's sum of queued pins includes the subtraction of the first. */
static void a_failed_change_of_status_removes_no_pin_from_the_totals(void **state UNUSED)
{
	struct owner_total one = { .owner = SLICE_LIT("mover"),
				   .status = STATUS_QUEUED,
				   .pins = 1 };
	const struct store_query all = { .table = TABLE_OWNER_TOTALS, .equal = &one, .n_equal = 1 };
	const unsigned batches = fake_scylla_count(&rig.server, "batch");
	pthread_t thread;
	int64_t sum = 0;
	struct err err;
	void *moved;

	write_row(TABLE_OWNER_TOTALS, WRITE_ADD, &one);
	fake_scylla_order(&rig.server, "fault op=BATCH do=error code=8448 ms=300");
	assert_int_equal(pthread_create(&thread, NULL, move_one_pin, &one), 0);
	while (fake_scylla_count(&rig.server, "batch") == batches)
		usleep(1000);
	write_row(TABLE_OWNER_TOTALS, WRITE_ADD, &one);
	pthread_join(thread, &moved);
	assert_null(moved);
	assert_true(rig.store->ops->read(rig.store, &all, add_pins, &sum, &err));
	assert_int_equal(sum, 2);
}

static int64_t set_to;

static int64_t clock_as_set(struct clock *clock UNUSED)
{
	return set_to;
}

/* Of two with the same time-stamp the larger value would count. */
static void the_last_write_counts_also_when_the_clock_is_set_back(void **state UNUSED)
{
	static const int64_t steps[] = { 0, 0, -US_PER_DAY, 0, US_PER_S, -US_PER_S };
	struct owner_total row = { .owner = SLICE_LIT("dated"), .pins = 100 };
	const struct store_query q = { TABLE_OWNER_TOTALS, &row, 3 };
	const struct clock right = rig.clock;
	int64_t stored = 0;
	struct err err;

	set_to = clock_wall_us(&rig.clock);
	rig.clock.wall_us = clock_as_set;
	for (unsigned i = 0; i < ARRAY_LEN(steps); i++) {
		set_to += steps[i];
		row.pins--;
		write_row(TABLE_OWNER_TOTALS, WRITE_PUT, &row);
		assert_true(rig.store->ops->read(rig.store, &q, keep_pins, &stored, &err));
		assert_int_equal(stored, row.pins);
	}
	write_row(TABLE_OWNER_TOTALS, WRITE_DELETE, &row);
	assert_int_equal(count_rows(&q), 0);
	rig.clock = right;
}

static void a_statement_that_has_become_another_is_prepared_again(void **state UNUSED)
{
	static const char *const orders[] = { "rename", "forget 1", "forget 2", "forget 3" };
	const struct owner_total row = { .owner = SLICE_LIT("changed") };
	const struct store_write w = { .table = TABLE_OWNER_TOTALS, .row = &row };
	struct err err;

	write_row(w.table, WRITE_PUT, &row);
	for (size_t i = 0; i < ARRAY_LEN(orders); i++)
		fake_scylla_order(&rig.server, orders[i]);
	assert_false(rig.store->ops->write(rig.store, &w, 1, &err));
	assert_non_null(strstr(err.text, "the table schema has changed"));
	write_row(w.table, WRITE_PUT, &row);
}

/* Nobody may pin what is denied because the list could not be read. */
static void a_deny_list_that_cannot_be_read_is_not_empty(void **state UNUSED)
{
	const struct deny deny = { .digest = SLICE_LIT("digest") };
	const struct store_query q = { TABLE_DENY_LIST, &deny, 1 };
	struct err err;
	unsigned n;

	fake_scylla_order(&rig.server, "fault op=EXECUTE do=error code=8704");
	assert_false(read_rows(&q, &n, &err));
	assert_int_equal(err.code, ERR_INTERNAL);
	assert_int_equal(count_rows(&q), 0);
}

static void no_user_is_at_fault_for_tables_that_are_not_as_they_were(void **state UNUSED)
{
	const struct owner_total row = { .owner = SLICE_LIT("nobody") };
	const struct store_write write = { .table = TABLE_OWNER_TOTALS, .row = &row };
	const struct store_query query = { TABLE_OWNER_TOTALS, &row, 1 };
	unsigned n = 0;
	const struct store_reading reading = { &query, count_row, &n };
	const struct store_ops *ops = rig.store->ops;
	struct store_backend *store = rig.store;
	struct err errs[5];
	bool done;

	fake_scylla_order(&rig.server, "fault op=EXECUTE do=error code=8704 times=0");
	assert_false(ops->read(store, &query, count_row, &n, &errs[0]));
	assert_false(ops->write(store, &write, 1, &errs[1]));
	assert_false(ops->together(store, &write, 1, &reading, 1, &errs[2]));
	assert_false(ops->swap(store, TABLE_SETTINGS, NULL, &(struct setting){ .name = row.owner },
			       &done, &errs[3]));
	assert_false(ops->drop(store, TABLE_PIN_TTL_QUEUE, &(struct ttl_row){ .ttl_bucket = 2 },
			       &(struct ttl_row){ .ttl_bucket = 7 }, 1, &errs[4]));
	fake_scylla_order(&rig.server, "heal");
	for (size_t i = 0; i < ARRAY_LEN(errs); i++)
		if (errs[i].code != ERR_INTERNAL)
			fail_msg("call %zu: %s", i, errs[i].text);
}

static bool swap_denied(const struct deny *expected, const struct deny *row)
{
	struct err err;
	bool done;

	if (!rig.store->ops->swap(rig.store, TABLE_DENY_LIST, expected, row, &done, &err))
		fail_msg("%s", err.text);
	return done;
}

static void *list_denied(void *nothing)
{
	count_rows(&(struct store_query){ .table = TABLE_DENY_LIST });
	return nothing;
}

static void who_read_an_empty_deny_list_before_does_not_hide_the_first_entry(void **state UNUSED)
{
	const struct deny deny = { .digest = SLICE_LIT("first") };
	const struct store_query q = { TABLE_DENY_LIST, &deny, 1 };
	const unsigned held = fake_scylla_count(&rig.server, "held");
	pthread_t slow;

	list_denied(NULL); /* prepares the statement */
	fake_scylla_order(&rig.server, "fault op=EXECUTE of=schema_version do=hold");
	assert_int_equal(pthread_create(&slow, NULL, list_denied, NULL), 0);
	while (fake_scylla_count(&rig.server, "held") == held)
		usleep(1000);
	assert_true(swap_denied(NULL, &deny));
	assert_int_equal(count_rows(&q), 1);
	fake_scylla_order(&rig.server, "release");
	pthread_join(slow, NULL);
	assert_int_equal(count_rows(&q), 1);
}

/* The server may still go on with the first. */
static void a_second_try_that_is_refused_leaves_the_outcome_unknown(void **state UNUSED)
{
	const struct setting row = { SLICE_LIT("three"), SLICE_LIT("") };
	struct err err;
	bool done;

	order_fault("error code=4352");
	order_fault("error code=8448"); /* unauthorized */
	assert_false(swap_setting(NULL, &row, &done, &err));
	assert_int_equal(err.code, ERR_TIMEOUT);
}

static void *land_late(void *delayed)
{
	while (fake_scylla_count(&rig.server, "delayed") < *(const unsigned *)delayed)
		usleep(1000);
	update(TABLE_SETTINGS, "four", "value = null, turn = null");
	return NULL;
}

static void a_removal_that_may_have_landed_late_has_not_lost(void **state UNUSED)
{
	const struct setting row = { SLICE_LIT("four"), SLICE_LIT("") };
	unsigned delayed;
	pthread_t thread;
	struct err err;
	bool done, ok;

	assert_true(swap_setting(NULL, &row, &done, &err) && done);
	assert_true(swap_setting(&row, NULL, &done, &err) && done); /* all is prepared */
	assert_true(swap_setting(NULL, &row, &done, &err) && done);
	order_fault("error code=4352");
	order_fault("delay ms=2000");
	delayed = fake_scylla_count(&rig.server, "delayed") + 1;
	assert_int_equal(pthread_create(&thread, NULL, land_late, &delayed), 0);
	ok = swap_setting(&row, NULL, &done, &err);
	pthread_join(thread, NULL);
	assert_false(ok);
	assert_int_equal(err.code, ERR_TIMEOUT);
}

#define READERS 16

/* As the facts and the copies of a CID are read. */
static void *read_two_tables(void *found)
{
	const struct owner_row owner = { .owner = SLICE_LIT("hot") };
	const struct owner_total total = { .owner = owner.owner };
	const struct store_query qs[] = { { TABLE_OWNERS, &owner, 1 },
					  { TABLE_OWNER_TOTALS, &total, 1 } };
	const struct store_reading readings[] = { { &qs[0], count_row, found },
						  { &qs[1], count_row, found } };
	struct err err;

	return rig.store->ops->together(rig.store, NULL, 0, readings, 2, &err) ? found : NULL;
}

static void what_many_read_at_once_is_asked_for_once(void **state UNUSED)
{
	const unsigned held = fake_scylla_count(&rig.server, "held");
	unsigned found[READERS] = { 0 }, asked;
	pthread_t threads[READERS];

	write_row(TABLE_OWNER_TOTALS, WRITE_PUT,
		  &(struct owner_total){ .owner = SLICE_LIT("hot") });
	fake_scylla_order(&rig.server, "fault op=EXECUTE do=hold times=0");
	for (unsigned i = 0; i < READERS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, read_two_tables, &found[i]), 0);
	while (fake_scylla_count(&rig.server, "held") < held + 2)
		usleep(1000);
	usleep(200000); /* until the last ones wait */
	asked = fake_scylla_count(&rig.server, "held") - held;
	fake_scylla_order(&rig.server, "heal");
	fake_scylla_order(&rig.server, "release");
	for (unsigned i = 0; i < READERS; i++) {
		void *ok;

		pthread_join(threads[i], &ok);
		assert_non_null(ok);
		assert_int_equal(found[i], 1);
	}
	assert_int_equal(asked, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unknown_outcome_is_found_out),
		cmocka_unit_test(what_is_never_answered_stays_unknown),
		cmocka_unit_test(who_was_faster_while_the_outcome_was_not_known_has_won),
		cmocka_unit_test(a_second_try_that_is_refused_leaves_the_outcome_unknown),
		cmocka_unit_test(a_removal_that_may_have_landed_late_has_not_lost),
		cmocka_unit_test(what_many_read_at_once_is_asked_for_once),
		cmocka_unit_test(a_row_that_cannot_be_looked_at_is_not_set),
		cmocka_unit_test(rows_that_make_no_sense_are_refused_or_passed_over),
		cmocka_unit_test(owners_whose_hashes_begin_alike_are_kept_apart),
		cmocka_unit_test(what_is_asked_for_may_begin_behind_a_place_or_end_before_it),
		cmocka_unit_test(all_pages_of_each_reading_come),
		cmocka_unit_test(a_total_in_doubt_is_read_before_it_is_added_to),
		cmocka_unit_test(a_failed_change_of_status_removes_no_pin_from_the_totals),
		cmocka_unit_test(the_last_write_counts_also_when_the_clock_is_set_back),
		cmocka_unit_test(a_statement_that_has_become_another_is_prepared_again),
		cmocka_unit_test(a_deny_list_that_cannot_be_read_is_not_empty),
		cmocka_unit_test(no_user_is_at_fault_for_tables_that_are_not_as_they_were),
		cmocka_unit_test(who_read_an_empty_deny_list_before_does_not_hide_the_first_entry),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}

/* batch_test.c -- several statements as one call. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "rig.h"

/* Two rows of partition `id`, and a deletion of the second that is older than it. */
struct batch {
	struct buf values;
	struct cql_batch_item items[3];
	struct cql_call call;
};

static void make_batch(struct rig *rig, struct batch *b, int32_t id)
{
	static const char *const texts[] = {
		"INSERT INTO t.list (id, k, n) VALUES (?, ?, 1) USING TIMESTAMP ?",
		"INSERT INTO t.list (id, k, n) VALUES (?, ?, 2) USING TIMESTAMP ?",
		"DELETE FROM t.list USING TIMESTAMP ? WHERE id = ? AND k = ?",
	};
	size_t ends[ARRAY_LEN(texts) + 1] = { 0 };

	*b = (struct batch){ .call = { .batch = b->items, .n_batch = ARRAY_LEN(b->items) } };
	for (int32_t i = 0; i < 3; i++) {
		if (i == 2)
			cql_put_bigint(&b->values, 100);
		cql_put_int(&b->values, id);
		cql_put_int(&b->values, i < 2 ? i : 1);
		if (i < 2)
			cql_put_bigint(&b->values, 100 + i);
		ends[i + 1] = b->values.len;
		must(rig, cql_prepare(rig->db, texts[i], &b->items[i].statement, &rig->err));
	}
	for (unsigned i = 0; i < 3; i++) {
		b->items[i].n_values = 3;
		b->items[i].values = SLICE_OF(b->values.ptr + ends[i], ends[i + 1] - ends[i]);
	}
}

static bool run_batch(struct rig *rig, const struct batch *b)
{
	struct cql_rows rows;

	rig->err = (struct err){ 0 };
	return cql_run(rig->db, &b->call, rig->mem, &rows, &rig->err);
}

static void make_list(struct rig *rig)
{
	must(rig, cql_execute(rig->db,
			      "CREATE TABLE t.list (id int, k int, n bigint, PRIMARY KEY (id, k))",
			      &rig->err));
}

/* How many rows partition `id` has. */
static unsigned count_list(struct rig *rig, int32_t id)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf values = { 0 };
	struct cql_call call = { .n_values = 1 };
	struct cql_rows rows;

	cql_put_int(&values, id);
	call.values = buf_slice(&values);
	must(rig,
	     cql_prepare(rig->db, "SELECT k FROM t.list WHERE id = ?", &call.statement, &rig->err));
	must(rig, cql_run(rig->db, &call, rig->mem, &rows, &rig->err));
	return rows.n;
}

static void a_batch_is_one_request_and_each_part_has_its_time(void **state)
{
	struct rig *rig = *state;
	struct batch b;

	make_list(rig);
	make_batch(rig, &b, 7);
	must(rig, run_batch(rig, &b));
	assert_int_equal(fake_scylla_count(&rig->server, "execute"), 0);
	assert_int_equal(count_list(rig, 7), 2);
	buf_free(&b.values);
}

static void a_batch_stays_in_one_partition(void **state)
{
	struct rig *rig = *state;
	struct batch a, b;

	make_list(rig);
	make_batch(rig, &a, 7);
	make_batch(rig, &b, 8);
	a.items[1] = b.items[1];
	assert_false(run_batch(rig, &a));
	assert_int_equal(rig->err.code, ERR_INVALID);
	assert_non_null(strstr(rig->err.text, "several partitions"));
	must(rig, cql_execute(rig->db,
			      "CREATE TABLE t.other (id int, k int, n bigint, PRIMARY KEY (id, k))",
			      &rig->err));
	buf_free(&a.values);
	make_batch(rig, &a, 7);
	must(rig, cql_prepare(rig->db,
			      "INSERT INTO t.other (id, k, n) VALUES (?, ?, 1) USING TIMESTAMP ?",
			      &a.items[1].statement, &rig->err));
	assert_false(run_batch(rig, &a));
	assert_non_null(strstr(rig->err.text, "several partitions"));
	a.items[1].n_values = 2;
	assert_false(run_batch(rig, &a));
	assert_non_null(strstr(rig->err.text, "2 values were bound to 3 markers"));
	assert_int_equal(fake_scylla_count(&rig->server, "batch"), 0);
	buf_free(&a.values);
	buf_free(&b.values);
}

static void a_batch_is_repeated_only_if_it_says_so(void **state)
{
	struct rig *rig = *state;
	struct batch b;

	make_list(rig);
	make_batch(rig, &b, 7);
	fake_scylla_order(&rig->server, "fault op=BATCH do=after code=4352"); /* write timeout */
	assert_false(run_batch(rig, &b));
	assert_int_equal(rig->err.code, ERR_TIMEOUT);
	b.call.idempotent = true;
	fake_scylla_order(&rig->server, "fault op=BATCH do=after code=4352");
	must(rig, run_batch(rig, &b));
	buf_free(&b.values);
}

static void what_a_batch_needs_is_prepared_again_but_not_for_ever(void **state)
{
	struct rig *rig = *state;
	unsigned prepared;
	struct batch b;

	make_list(rig);
	make_batch(rig, &b, 7);
	forget_all(rig);
	prepared = fake_scylla_count(&rig->server, "prepare");
	must(rig, run_batch(rig, &b));
	assert_int_equal(fake_scylla_count(&rig->server, "prepare") - prepared, 3);
	/* Nodes that know two statements never know these three. */
	fake_scylla_order(&rig->server, "remember 2");
	forget_all(rig);
	prepared = fake_scylla_count(&rig->server, "prepare");
	assert_false(run_batch(rig, &b));
	assert_int_equal(rig->err.code, ERR_UNAVAILABLE);
	assert_int_equal(fake_scylla_count(&rig->server, "prepare") - prepared,
			 4 * 6); /* in each try */
	buf_free(&b.values);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_CLUSTER(a_batch_is_one_request_and_each_part_has_its_time),
		WITH_CLUSTER(a_batch_stays_in_one_partition),
		WITH_CLUSTER(a_batch_is_repeated_only_if_it_says_so),
		WITH_CLUSTER(what_a_batch_needs_is_prepared_again_but_not_for_ever),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}

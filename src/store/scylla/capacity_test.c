#include "store/scylla/capacity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <math.h>

#include "base/attr.h"

/* Kept for 100 days, and made evenly over them; a tenth is one owner's. */
static struct capacity_load load_of(double pins, double peers, double owners)
{
	return (struct capacity_load){
		.pins = pins,
		.peers = peers,
		.owners = owners,
		.largest_owner = owners == 1 ? 1 : 0.1,
		.replicas = 3,
		.kept_days = 100,
		.expiring = 0.2,
		.rate = pins / (100 * 86400),
		.nodes_a_row = 3,
		.node_bytes = 1e12,
	};
}

static struct capacity_table find(const struct capacity *c, const char *name)
{
	for (size_t i = 0; i < c->n; i++)
		if (!strcmp(c->tables[i].name, name))
			return c->tables[i];
	fail_msg("no table %s", name);
	return (struct capacity_table){ 0 };
}

static void assert_near(double is, double want)
{
	if (is < 0.99 * want || is > 1.01 * want)
		fail_msg("%g instead of %g", is, want);
}

static void rows_lie_as_the_layout_has_them(void **state UNUSED)
{
	const struct capacity_load load = load_of(1e9, 100, 1e4);
	struct capacity_table t;
	struct capacity c;

	capacity_of(&load, &c);
	t = find(&c, "pins_by_cid"); /* two facts a pin in 2^26 buckets */
	assert_near(t.partitions, 67108864);
	assert_near(t.mean_rows, 2e9 / 67108864);
	assert_true(t.largest_rows > 1.5 * t.mean_rows && t.largest_rows < 4 * t.mean_rows);
	t = find(&c, "pins_by_peer");
	assert_near(t.partitions, 100 * 4096);
	assert_near(t.beside_bytes, t.mean_bytes * 4096 / 64); /* a shard of a peer */
	t = find(&c, "owner_pins");
	assert_near(t.partitions, 1e9); /* hardly any owner makes two in 8 s, but the largest */
	assert_near(t.largest_rows, 1e9 / 10 / 100 / 10800 / 8); /* it has 8 stripes */
	assert_true(t.beside_bytes > 1e9 / 10 / 8 * 100);
	t = find(&c, "wake"); /* a pin that comes and one that goes, for a quarter of a second */
	assert_near(t.largest_rows, fmax(load.rate / 2 / 64, 1));
	t = find(&c, "op_dedup");
	assert_near(t.partitions, 7e9 / 100);
	assert_near(t.largest_rows, 1);
}

/* minute and due_at of 8 bytes, shard and cause of 2, a CID of 36, a byte for each of the five, 12
 * for the row; 60 for its partition; on three nodes. */
static void a_row_takes_what_its_columns_take(void **state UNUSED)
{
	const struct capacity_load load = load_of(1e9, 100, 1e4);
	struct capacity_table t;
	struct capacity c;

	capacity_of(&load, &c);
	t = find(&c, "wake");
	assert_near(t.mean_bytes, t.mean_rows * (8 + 2 + 8 + 36 + 2 + 5 + 12) + 60);
	assert_near(t.bytes, 3 * t.partitions * t.mean_bytes);
}

static void an_import_fills_partitions_at_its_own_rate(void **state UNUSED)
{
	struct capacity_load load = load_of(1e8, 100, 1e4);
	struct capacity c;

	load.peak_rate = 20000;
	capacity_of(&load, &c);
	assert_near(find(&c, "owner_pins").largest_rows, 160000);
	assert_true(find(&c, "tags_index").too_large);
}

static void what_the_layout_does_not_bear_is_marked(void **state UNUSED)
{
	static const struct {
		double pins, peers, owners;
		const char *large, *near;
	} cases[] = {
		{ 1e6, 10, 1e3, "", "" },
		{ 1e9, 300, 1e5, "", "" },
		{ 2e10, 1e3, 1e5, "", "" },
		{ 1e12, 1e4, 1e6, "", "" },
		{ 1e12, 1e4, 1, "", "event_log/usage " },
		{ 1e13, 1e5, 1e6, "pins_by_cid placements_by_cid event_log/audit ",
		  "pin_ttl_queue event_log/usage " },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct capacity_load load =
			load_of(cases[i].pins, cases[i].peers, cases[i].owners);
		char large[400] = "", near[400] = "";
		struct capacity c;

		capacity_of(&load, &c);
		for (size_t k = 0; k < c.n; k++) {
			const char *name = c.tables[k].name;
			bool marked = c.tables[k].too_large || c.tables[k].too_near;

			if (c.tables[k].too_large)
				snprintf(large + strlen(large), 40, "%s ", name);
			if (c.tables[k].too_near)
				snprintf(near + strlen(near), 40, "%s ", name);
			assert_int_equal(marked, c.tables[k].bearable < 1);
			assert_true(!marked || *c.tables[k].remedy);
		}
		assert_string_equal(large, cases[i].large);
		assert_string_equal(near, cases[i].near);
	}
}

static void of_a_load_that_is_too_much_the_bearable_part_fits(void **state UNUSED)
{
	const struct capacity_load load = load_of(1e13, 1e5, 1e6);
	struct capacity all;

	capacity_of(&load, &all);
	for (size_t i = 0; i < all.n; i++) {
		double share = 0.99 * all.tables[i].bearable;
		struct capacity_load less = load;
		struct capacity c;

		less.pins *= share;
		less.owners = less.owners * share > 10 ? less.owners * share : 10;
		less.rate *= share;
		capacity_of(&less, &c);
		if (c.tables[i].too_large || c.tables[i].too_near)
			fail_msg("%s does not bear %g", c.tables[i].name, share);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rows_lie_as_the_layout_has_them),
		cmocka_unit_test(an_import_fills_partitions_at_its_own_rate),
		cmocka_unit_test(a_row_takes_what_its_columns_take),
		cmocka_unit_test(what_the_layout_does_not_bear_is_marked),
		cmocka_unit_test(of_a_load_that_is_too_much_the_bearable_part_fits),
	};

	return cmocka_run_group_tests_name("store/capacity", tests, NULL, NULL);
}

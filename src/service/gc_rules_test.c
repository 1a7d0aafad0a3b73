#include "service/gc_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/slice.h"

#define GB                    UINT64_C(1000000000)
#define SIZED(used, capacity) .used_bytes = (used) * GB, .capacity_bytes = (capacity) * GB
#define USUAL(used)           .permille = 900, .is_default = true, .is_named = true, SIZED(used, 100)
#define SET(used)             .permille = 500, SIZED(used, 100)
#define EXPIRED               .garbage_bytes = 1, .has_expired = true

static const struct {
	const char *name;
	struct gc_node_facts node;
	struct gc_store_facts store;
	struct gc_verdict verdict;
} rows[] = {
	{ "recent garbage, and room", { USUAL(80) }, { .garbage_bytes = 70 * GB }, { false } },
	{ "nearly full of content", { USUAL(95) }, { .garbage_bytes = GB / 2 }, { false } },
	{ "nearly full of garbage", { USUAL(95) }, { .garbage_bytes = GB }, { true } },
	{ "by the inventory check", { USUAL(95), .unpinned_bytes = GB }, { 0 }, { true } },
	{ "a full disk", { USUAL(9), .is_disk_full = true }, { .garbage_bytes = GB }, { true } },
	{ "keep_free is reached",
	  { USUAL(80) },
	  { .garbage_bytes = GB, .keep_free_bytes = 20 * GB },
	  { true } },
	{ "no undo is left", { USUAL(1) }, { EXPIRED }, { true } },
	{ "a new undo", { USUAL(1), .has_new_unpins = true }, { EXPIRED }, { false } },
	{ "off", { .is_named = true, SIZED(99, 100) }, { EXPIRED }, { true, GC_HOLD_OFF } },
	{ "found", { .permille = 900, .is_default = true }, { EXPIRED }, { true, GC_HOLD_FOUND } },
	{ "foreign",
	  { USUAL(1), .foreign_pins = 1 },
	  { EXPIRED, .has_migrated = true },
	  { true, GC_HOLD_FOREIGN } },
	{ "adopted", { USUAL(1), .adopted_pins = 1 }, { EXPIRED }, { true, GC_HOLD_FOREIGN } },
	{ "damaged", { USUAL(1), .has_damage = true }, { EXPIRED }, { true, GC_HOLD_DAMAGE } },
	{ "migrated",
	  { USUAL(1), .adopted_pins = 1 },
	  { EXPIRED, .has_migrated = true },
	  { true } },
	{ "migrating",
	  { USUAL(1) },
	  { EXPIRED, .is_migrating = true },
	  { true, GC_HOLD_MIGRATION } },
	{ "restoring", { USUAL(1) }, { EXPIRED, .is_restoring = true }, { true, GC_HOLD_RESTORE } },
	{ "a set threshold", { SET(60), .foreign_pins = 1 }, { .is_migrating = true }, { true } },
	{ "below it",
	  { SET(40), .is_named = true, .foreign_pins = 1 },
	  { EXPIRED },
	  { true, GC_HOLD_FOREIGN } },
	{ "another store",
	  { SET(60) },
	  { .has_other_store = true },
	  { true, GC_HOLD_OTHER_STORE } },
	{ "an unknown block store",
	  { SET(60) },
	  { .is_block_store_unknown = true },
	  { true, GC_HOLD_BLOCK_STORE } },
};

static void each_row_is_decided_as_listed(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct gc_verdict got = gc_judge(&rows[i].node, &rows[i].store);

		if (got.is_due != rows[i].verdict.is_due || got.hold != rows[i].verdict.hold)
			fail_msg("%s: due %d, hold %d", rows[i].name, got.is_due, got.hold);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(each_row_is_decided_as_listed) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}

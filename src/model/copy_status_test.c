#include "model/copy_status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define GEN   20
#define STAMP 50

#define KEEP_DAG   .gen = GEN, .desired = true, .mode = PIN_RECURSIVE
#define KEEP_ROOT  .gen = GEN, .desired = true, .mode = PIN_DIRECT
#define REMOVE     .gen = GEN, .mode = PIN_RECURSIVE
#define NOW(s)     .stamp = STAMP, .state_gen = GEN, .state = COPY_##s
#define EARLIER(s) .stamp = STAMP, .state_gen = GEN - 1, .state = COPY_##s
#define AHEAD(s)   .stamp = STAMP, .state_gen = GEN + 1, .state = COPY_##s
#define FOUND(as)  .stamp = STAMP, .state_gen = STAMP, .state = COPY_PINNED, .found = FOUND_##as
#define HELD(h)    .held = HOLDS_##h
#define CHANGED    .reason = REASON_CHANGED
#define LOST       .reason = REASON_LOST
#define TEXT(t)    .error = { .ptr = (const uint8_t *)(t), .len = sizeof(t) - 1 }
#define SIZED      .size = 7
#define DAMAGED    .check = CHECK_DAMAGED

/* The uses for a direct and a recursive request: Vouches, Counts, charged ($), Serves, Relay source, sPare, Lost,
 * Had content, has a siZe, and serves as Damaged or Unfinished. */
#define ROW(reason, direct_uses, recursive_uses, ...)                                   \
	{                                                                               \
		.why = (reason), .uses = { (direct_uses), (recursive_uses) }, .copy = { \
			__VA_ARGS__                                                     \
		}                                                                       \
	}

static const struct {
	const char *why, *uses[2];
	struct copy copy;
} rows[] = {
	ROW("nothing is reported yet", "", "", KEEP_DAG),
	ROW("a fetch holds nothing (R5)", "U", "U", KEEP_DAG, NOW(PINNING)),
	ROW("a DAG includes its root", "VC$SRH", "VC$SRHZ", KEEP_DAG, NOW(PINNED), HELD(DAG),
	    SIZED),
	ROW("a report without `held` has the mode of its order", "VC$SRH", "VC$SRHZ", KEEP_DAG,
	    NOW(PINNED), SIZED),
	ROW("a root is no DAG", "VC$SRHZ", "", KEEP_ROOT, NOW(PINNED), HELD(ROOT), SIZED),
	ROW("a DAG behind a direct order may go at any time", "VC$SRHZ", "H", KEEP_ROOT,
	    NOW(PINNED), HELD(DAG), SIZED),
	ROW("an estimate is not charged", "VC$SRH", "VC$SRH", KEEP_DAG, NOW(PINNED), SIZED,
	    .is_estimate = true),
	ROW("a skipped check is no damage", "VC$SRH", "VC$SRH", KEEP_DAG, NOW(PINNED),
	    .check = CHECK_SKIPPED),
	ROW("a damaged copy is only the last resort of a read", "HD", "HD", KEEP_DAG, NOW(ERROR),
	    DAMAGED),
	ROW("also if it is reported as pinned", "HD", "HD", KEEP_DAG, NOW(PINNED), DAMAGED),
	ROW("a damaged root is no part of a DAG", "HD", "H", KEEP_ROOT, NOW(ERROR), DAMAGED),
	ROW("a damaged copy can be lost", "LH", "LH", KEEP_DAG, LOST, EARLIER(PINNED), DAMAGED),
	ROW("or removed", "H", "H", REMOVE, NOW(UNPINNED), DAMAGED),
	ROW("a failure need not say what has arrived", "U", "U", KEEP_DAG, NOW(ERROR)),
	ROW("a retry deletes no block", "U", "U", KEEP_DAG, EARLIER(ERROR)),
	ROW("nor does a move to another node", "U", "U", REMOVE, EARLIER(ERROR), HELD(NOTHING),
	    .partial.bytes = 1),
	ROW("a size shows that a failed copy was pinned", "HU", "HZU", KEEP_DAG, NOW(ERROR), SIZED),

	ROW("the root outlasts an order for the DAG", "C$SRHZ", "", KEEP_DAG, CHANGED,
	    EARLIER(PINNED), HELD(ROOT), SIZED),
	ROW("and its fetch", "C$SRHZ", "U", KEEP_DAG, NOW(PINNING), HELD(ROOT), SIZED),
	ROW("and its failure", "C$SRHZ", "U", KEEP_DAG, NOW(ERROR), HELD(ROOT), SIZED),
	ROW("and its retry", "C$SRHZ", "U", KEEP_DAG, CHANGED, EARLIER(ERROR), HELD(ROOT), SIZED),
	ROW("a DAG that is being reduced keeps its root, but not its size", "C$SRH", "H", KEEP_ROOT,
	    CHANGED, EARLIER(PINNED), HELD(DAG), SIZED),
	ROW("the reduction may have happened before the DAG was wanted again", "C$SRH", "SRH",
	    KEEP_DAG, CHANGED, EARLIER(PINNED), HELD(DAG)),
	ROW("a removal may have happened, but a read costs only a failover", "SRH", "SRH", KEEP_DAG,
	    EARLIER(PINNED)),
	ROW("a restored store has lost the order", "SRH", "SRH", KEEP_DAG, AHEAD(PINNED)),
	ROW("a relay itself skips nodes that are down", "RLH", "RLH", KEEP_DAG, LOST,
	    EARLIER(PINNED)),
	ROW("a lost root is no loss of the DAG", "RLH", "", KEEP_DAG, LOST, EARLIER(ERROR),
	    HELD(ROOT)),
	ROW("an answer ends the loss", "VC$SRH", "VC$SRH", KEEP_DAG, LOST, NOW(PINNED)),

	ROW("a copy that is about to go may still help a repair", "RH", "RH", REMOVE,
	    EARLIER(PINNED)),
	ROW("two removals never vouch for each other", "$SRPH", "$SRPHZ", REMOVE, NOW(PINNED),
	    SIZED),
	ROW("a root that could not be removed is charged as a root", "$SRPHZ", "", .gen = GEN,
	    NOW(PINNED), HELD(ROOT), SIZED),
	ROW("also behind a recursive order", "$SRPH", "", REMOVE, NOW(PINNED), HELD(ROOT)),
	ROW("a damaged one is not", "HD", "HD", REMOVE, NOW(PINNED), DAMAGED),
	ROW("a removed copy", "", "", REMOVE, NOW(UNPINNED)),

	ROW("a found copy is about to get an order", "RH", "RH", FOUND(RECURSIVE)),
	ROW("without one it is measured, but never scrubbed", "$SRH", "$SRHZ", FOUND(UPLOADED),
	    SIZED),
	ROW("it has the mode that was found", "$SRHZ", "H", FOUND(DIRECT), SIZED),
	ROW("an error text decides nothing", "VC$SRH", "VC$SRH", KEEP_DAG, NOW(PINNED),
	    TEXT("damaged: x")),
};

struct letters {
	char text[12];
};

static struct letters letters_of(struct copy_use use)
{
	const bool flags[] = { use.vouches,        use.counts,           use.is_charged,
			       use.serves,         use.is_source,        use.is_spare,
			       use.is_lost,        use.had_content,      use.size > 0,
			       use.serves_damaged, use.serves_unfinished };
	struct letters out = { 0 };

	for (size_t i = 0, n = 0; i < ARRAY_LEN(flags); i++)
		if (flags[i])
			out.text[n++] = "VC$SRPLHZDU"[i];
	return out;
}

static void each_kind_of_copy_has_its_uses(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		for (enum pin_mode mode = PIN_DIRECT; mode <= PIN_RECURSIVE; mode++) {
			const struct letters got = letters_of(
				copy_use(&rows[i].copy, (struct copy_need){ .mode = mode }));

			if (strcmp(got.text, rows[i].uses[mode]) != 0)
				fail_msg("%s, mode %d: \"%s\", not \"%s\"", rows[i].why, mode,
					 got.text, rows[i].uses[mode]);
		}
	}
}

static void a_direct_pin_of_a_raw_block_has_all_bytes_but_not_the_mode(void **state UNUSED)
{
	const struct copy c = { KEEP_ROOT, NOW(PINNED), HELD(ROOT), SIZED };
	const struct copy_need need = { .mode = PIN_RECURSIVE, .is_one_block = true };
	const struct letters got = letters_of(copy_use(&c, need));

	assert_string_equal(got.text, "$SRHZ");
}

static uint8_t digit(unsigned *number, unsigned base)
{
	const unsigned value = *number % base;

	*number /= base;
	return (uint8_t)value;
}

/* The combinations of all fields that decide.  False beyond the last. */
static bool combination(unsigned number, struct copy *out)
{
	static const uint64_t answered[] = { GEN - 1, GEN, GEN + 1, STAMP };
	static const uint8_t reasons[] = { REASON_REQUESTED, REASON_CHANGED, REASON_LOST };
	const enum copy_order order = digit(&number, 3);

	*out = (struct copy){ .gen = order == COPY_ORDER_NONE ? 0 : GEN,
			      .desired = order == COPY_ORDER_KEEP,
			      .stamp = STAMP };
	out->mode = digit(&number, 2);
	out->reason = reasons[digit(&number, ARRAY_LEN(reasons))];
	out->state_gen = answered[digit(&number, ARRAY_LEN(answered))];
	out->state = digit(&number, COPY_UNPINNED + 1);
	out->check = digit(&number, CHECK_DAMAGED + 1);
	out->found = digit(&number, FOUND_DIRECT + 1);
	out->size = digit(&number, 2);
	out->is_estimate = digit(&number, 2);
	out->held = digit(&number, HOLDS_DAG + 1);
	return number == 0;
}

/* The first six uses of a sound copy that holds what is needed.  A pair that is not listed cannot occur. */
static const char *const uses_by_order_and_report[][REPORT_FOUND + 1] = {
	[COPY_ORDER_NONE] = { [REPORT_AHEAD] = "R", [REPORT_FOUND] = "R" },
	[COPY_ORDER_KEEP] = { [REPORT_OUTDATED] = "SR",
			      [REPORT_CARRIED] = "C$SR",
			      [REPORT_CURRENT] = "VC$SR",
			      [REPORT_AHEAD] = "SR",
			      [REPORT_FOUND] = "SR" },
	[COPY_ORDER_REMOVE] = { [REPORT_OUTDATED] = "R",
				[REPORT_CURRENT] = "$SRP",
				[REPORT_AHEAD] = "R",
				[REPORT_FOUND] = "R" },
};

static const char *expected_uses(const struct copy *c, enum pin_mode mode)
{
	const struct copy_status s = copy_status(c);

	assert_non_null(uses_by_order_and_report[s.order][s.report]);
	if (s.holds < holding_of_mode(mode) || copy_is_damaged(c))
		return "";
	if (s.health == COPY_LOST)
		return "R";
	if (copy_is_kept_unordered(c))
		return "$SR";
	if (s.report == REPORT_CARRIED && mode == PIN_RECURSIVE)
		return "SR";
	if (s.report == REPORT_CURRENT && !s.was_complete)
		return s.order == COPY_ORDER_KEEP ? "C$SR" : "R";
	return uses_by_order_and_report[s.order][s.report];
}

static void every_combination_has_the_uses_of_its_state(void **state UNUSED)
{
	struct copy c;

	for (unsigned i = 0; combination(i, &c); i++) {
		for (enum pin_mode mode = PIN_DIRECT; mode <= PIN_RECURSIVE; mode++) {
			struct letters got =
				letters_of(copy_use(&c, (struct copy_need){ .mode = mode }));

			got.text[strcspn(got.text, "LHZDU")] = '\0';
			assert_string_equal(got.text, expected_uses(&c, mode));
		}
	}
}

static void only_a_loss_changes_whether_a_kept_root_counts(void **state UNUSED)
{
	struct copy before;

	for (unsigned i = 0; combination(i, &before); i++) {
		for (enum copy_reason reason = REASON_REQUESTED; reason <= REASON_LOST; reason++) {
			struct copy after = before;

			after.gen = STAMP + 1;
			after.desired = true;
			after.mode = !before.mode;
			after.reason = (uint8_t)copy_reason_to_store(&before, reason);
			assert_int_equal(copy_counts_for(&after, PIN_DIRECT),
					 reason != REASON_LOST &&
						 copy_counts_for(&before, PIN_DIRECT));
			assert_false(copy_counts_for(&after, PIN_RECURSIVE));
			assert_true(copy_is_lost(&after) || !copy_is_lost(&before));
		}
	}
}

static void each_mode_is_shown_its_own_part_of_a_copy(void **state UNUSED)
{
	const struct copy c = { KEEP_DAG,        NOW(ERROR),    HELD(ROOT),  SIZED,
				TEXT("stalled"), .attempts = 5, .next_at = 9 };
	const struct copy root = copy_for_mode(&c, PIN_DIRECT),
			  dag = copy_for_mode(&c, PIN_RECURSIVE);

	assert_string_equal(copy_shown_state(&root), "pinned");
	assert_int_equal(copy_measured_size(&root), 7);
	assert_int_equal(root.attempts + root.error.len, 0);
	assert_string_equal(copy_shown_state(&dag), "error");
	assert_int_equal(dag.attempts, 5);
	assert_int_equal(dag.size, 0);
}

static void the_trouble_names_the_damage_and_the_failure_of_its_repair(void **state UNUSED)
{
	struct copy c = { KEEP_DAG, NOW(ERROR), TEXT("stalled") };

	assert_string_equal(copy_trouble(&c).text, "stalled");
	c.check = CHECK_DAMAGED;
	c.finding = SLICE_LIT("block b is missing");
	assert_string_equal(copy_trouble(&c).text, "damaged: block b is missing; stalled");
	c.error.len = 0;
	assert_string_equal(copy_trouble(&c).text, "damaged: block b is missing");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_kind_of_copy_has_its_uses),
		cmocka_unit_test(a_direct_pin_of_a_raw_block_has_all_bytes_but_not_the_mode),
		cmocka_unit_test(every_combination_has_the_uses_of_its_state),
		cmocka_unit_test(only_a_loss_changes_whether_a_kept_root_counts),
		cmocka_unit_test(each_mode_is_shown_its_own_part_of_a_copy),
		cmocka_unit_test(the_trouble_names_the_damage_and_the_failure_of_its_repair),
	};

	return cmocka_run_group_tests_name("model/copy_status", tests, NULL, NULL);
}

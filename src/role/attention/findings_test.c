#include "role/attention/findings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/rand.h"

#define SERVICE ((struct slice){ 0 })

static void add(struct findings *all, enum attention_code code, const char *owner, unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		findings_add_subject(all, code,
				     (struct subject){ .id = SLICE_LIT("id"),
						       .owner = slice_str(owner) });
}

static void every_code_has_a_name_a_sentence_and_a_command(void **state UNUSED)
{
	for (enum attention_code code = 0; code < ATTENTION_CODES; code++) {
		const struct attention_kind *kind = attention_kind(code);

		assert_int_equal(strspn(kind->name, "abcdefghijklmnopqrstuvwxyz_"),
				 strlen(kind->name));
		assert_int_equal(kind->one[strlen(kind->one) - 1], '.');
		assert_memory_equal(kind->command, "pinfold ", 8);
		assert_false(kind->tenants_matter && kind->severity != SEVERITY_WARNING);
		for (enum attention_code other = 0; other < code; other++)
			assert_string_not_equal(kind->name, attention_kind(other)->name);
	}
}

static void a_tenant_sees_its_own_items_however_many_others_have(void **state UNUSED)
{
	CLEANUP(findings_free) struct findings *all = findings_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct attention_items items;

	add(all, ATTENTION_PINS_LOST, "big", 50);
	add(all, ATTENTION_PINS_LOST, "small", 1);
	add(all, ATTENTION_NODES_DOWN, "", 1);
	items = findings_items(all, SLICE_LIT("small"), mem);
	assert_int_equal(items.n, 1);
	assert_string_equal(items.at[0].message, "1 pin is lost: no whole copy is left.");
	assert_string_equal(items.at[0].command, "pinfold pin ls --lost");
	assert_int_equal(items.at[0].n_subjects, 1);
	assert_true(slice_eq_str(items.at[0].subjects[0].owner, "small"));
	items = findings_items(all, SERVICE, mem);
	assert_int_equal(items.n, 2);
	assert_string_equal(items.at[0].message, "51 pins are lost: no whole copy is left.");
	assert_int_equal(items.at[0].n_subjects, SUBJECTS_MAX);
}

static void what_a_tenant_can_cause_is_no_warning_for_the_operator(void **state UNUSED)
{
	CLEANUP(findings_free) struct findings *all = findings_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct attention_item item;

	add(all, ATTENTION_WEBHOOKS_DISABLED, "acme", 20);
	assert_int_equal(findings_items(all, SERVICE, mem).at[0].severity, SEVERITY_INFO);
	assert_int_equal(findings_items(all, SLICE_LIT("acme"), mem).at[0].severity,
			 SEVERITY_WARNING);
	add(all, ATTENTION_WEBHOOKS_DISABLED, "", 1);
	add(all, ATTENTION_WEBHOOKS_DISABLED, "admin", 1);
	item = findings_items(all, SERVICE, mem).at[0];
	assert_int_equal(item.severity, SEVERITY_WARNING);
	assert_int_equal(item.by_severity[SEVERITY_WARNING], 2);
	assert_int_equal(item.subjects[0].owner.len, 0);
}

static void an_unfinished_pass_only_raises_a_count(void **state UNUSED)
{
	CLEANUP(findings_free) struct findings *last = findings_new(), *running = findings_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct attention_items items;

	add(last, ATTENTION_PINS_LOST, "a", 3);
	add(running, ATTENTION_PINS_LOST, "a", 2);
	add(running, ATTENTION_PINS_DAMAGED, "a", 2);
	findings_merge(last, running, true);
	items = findings_items(last, SERVICE, mem);
	assert_string_equal(items.at[0].message, "3 pins are lost: no whole copy is left.");
	assert_memory_equal(items.at[1].message, "At least 2 pins", 15);
}

static void the_service_counts_what_its_owners_count_and_sorts_by_severity(void **state UNUSED)
{
	static const char *const owners[] = { "admin", "a", "b", "c" };
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 1);
	for (unsigned round = 0; round < 100; round++) {
		CLEANUP(findings_free) struct findings *all = findings_new();
		CLEANUP(arena_free) struct arena *mem = arena_new();
		uint64_t sums[ATTENTION_CODES] = { 0 };
		struct attention_items items;

		for (unsigned i = 0; i < 20; i++)
			add(all, (enum attention_code)rand_below(&seeded.base, ATTENTION_CODES),
			    owners[rand_below(&seeded.base, ARRAY_LEN(owners))], i % 4);
		for (size_t k = 0; k < ARRAY_LEN(owners); k++) {
			items = findings_items(all, slice_str(owners[k]), mem);
			for (size_t i = 0; i < items.n; i++)
				sums[items.at[i].code] += items.at[i].count;
		}
		items = findings_items(all, SERVICE, mem);
		for (size_t i = 0; i < items.n; i++) {
			assert_true(i == 0 || items.at[i - 1].severity >= items.at[i].severity);
			sums[items.at[i].code] -= items.at[i].count;
		}
		for (enum attention_code code = 0; code < ATTENTION_CODES; code++)
			assert_int_equal(sums[code], 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_code_has_a_name_a_sentence_and_a_command),
		cmocka_unit_test(a_tenant_sees_its_own_items_however_many_others_have),
		cmocka_unit_test(what_a_tenant_can_cause_is_no_warning_for_the_operator),
		cmocka_unit_test(an_unfinished_pass_only_raises_a_count),
		cmocka_unit_test(the_service_counts_what_its_owners_count_and_sorts_by_severity),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "cli/sync/entry_index.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

#define ENTRIES 200
#define CIDS    30
#define NAMES   8

static struct entry_key key_of(uint64_t cid, uint64_t name)
{
	return entry_key_of(SLICE_OF(&cid, sizeof(cid)), SLICE_OF(&name, sizeof(name)));
}

struct model_entry {
	uint64_t cid, name;
	bool is_taken;
};

static void take(struct entry_index *index, struct model_entry *model, struct model_entry wanted)
{
	struct indexed_entry *got = entry_index_find(index, key_of(wanted.cid, wanted.name));
	size_t first = 0;

	while (first < ENTRIES &&
	       (model[first].cid != wanted.cid || model[first].name != wanted.name))
		first++;
	assert_int_equal(got != NULL, first < ENTRIES);
	if (!got)
		return;
	assert_int_equal(got->offset, first);
	got->is_taken = model[first].is_taken = true;
}

static bool is_alike(enum entry_order order, struct model_entry a, struct model_entry b)
{
	return order == ENTRIES_BY_NAME ? a.name == b.name : a.cid == b.cid;
}

static void take_alike(struct entry_index *index, struct model_entry *model,
		       struct model_entry wanted)
{
	const struct indexed_entry *got =
		entry_index_take_alike(index, key_of(wanted.cid, wanted.name));
	bool is_left = false;

	for (size_t i = 0; i < ENTRIES; i++)
		is_left |= is_alike(index->order, model[i], wanted) && !model[i].is_taken;
	assert_int_equal(got != NULL, is_left);
	if (!got)
		return;
	assert_true(is_alike(index->order, model[got->offset], wanted));
	assert_false(model[got->offset].is_taken);
	model[got->offset].is_taken = true;
}

static struct model_entry any_entry(struct rand *rand, uint64_t more)
{
	return (struct model_entry){ .cid = rand_below(rand, CIDS + more),
				     .name = rand_below(rand, NAMES + more) };
}

static void lookups_agree_with_a_linear_search(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 50; seed++) {
		struct model_entry model[ENTRIES];
		struct entry_index index = { 0 };
		struct rand_seeded seeded;
		struct rand *rand = &seeded.base;
		size_t left = 0;

		rand_init_seeded(&seeded, seed);
		for (size_t i = 0; i < ENTRIES; i++) {
			model[i] = any_entry(rand, 0);
			entry_index_add(&index, key_of(model[i].cid, model[i].name), i, 1);
		}
		entry_index_sort(&index, ENTRIES_BY_NAME);
		for (size_t step = 0; step < 5 * seed; step++)
			(rand_below(rand, 2) ? take : take_alike)(&index, model,
								  any_entry(rand, 1));
		entry_index_sort(&index, ENTRIES_BY_CID);
		for (size_t step = 0; step < 2 * seed; step++)
			take_alike(&index, model, any_entry(rand, 1));
		entry_index_sort(&index, ENTRIES_AS_LISTED);
		for (size_t i = 0; i < ENTRIES; i++)
			if (!model[i].is_taken)
				assert_int_equal(index.at[left++].offset, i);
		assert_int_equal(left, index.n);
		entry_index_free(&index);
	}
}

static void an_empty_index_has_nothing(void **state UNUSED)
{
	struct entry_index index = { 0 };

	entry_index_sort(&index, ENTRIES_BY_NAME);
	assert_null(entry_index_find(&index, key_of(1, 1)));
	assert_null(entry_index_take_alike(&index, key_of(1, 1)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lookups_agree_with_a_linear_search),
		cmocka_unit_test(an_empty_index_has_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

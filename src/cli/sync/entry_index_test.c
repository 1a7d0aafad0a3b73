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

static void take(struct entry_index *index, struct model_entry *model, uint64_t cid, uint64_t name)
{
	const struct indexed_entry *got = entry_index_take(index, key_of(cid, name));
	size_t first = 0;

	while (first < ENTRIES && (model[first].cid != cid || model[first].name != name))
		first++;
	assert_int_equal(got != NULL, first < ENTRIES && !model[first].is_taken);
	if (!got)
		return;
	assert_int_equal(got->offset, first);
	model[first].is_taken = true;
}

static void take_named(struct entry_index *index, struct model_entry *model, uint64_t name)
{
	const struct indexed_entry *got = entry_index_take_named(index, key_of(CIDS, name));
	bool is_left = false;

	for (size_t i = 0; i < ENTRIES; i++)
		is_left |= model[i].name == name && !model[i].is_taken;
	assert_int_equal(got != NULL, is_left);
	if (!got)
		return;
	assert_int_equal(model[got->offset].name, name);
	assert_false(model[got->offset].is_taken);
	model[got->offset].is_taken = true;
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
			model[i] = (struct model_entry){ .cid = rand_below(rand, CIDS),
							 .name = rand_below(rand, NAMES) };
			entry_index_add(&index, key_of(model[i].cid, model[i].name), i, 1);
		}
		entry_index_sort(&index);
		for (size_t step = 0; step < 10 * seed; step++) {
			const uint64_t name = rand_below(rand, NAMES + 1);

			if (rand_below(rand, 2))
				take(&index, model, rand_below(rand, CIDS + 1), name);
			else
				take_named(&index, model, name);
		}
		entry_index_keep_untaken(&index);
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

	entry_index_sort(&index);
	assert_null(entry_index_take(&index, key_of(1, 1)));
	assert_null(entry_index_take_named(&index, key_of(1, 1)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lookups_agree_with_a_linear_search),
		cmocka_unit_test(an_empty_index_has_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

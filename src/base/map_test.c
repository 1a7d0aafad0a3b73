#include "base/map.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

#define KEYS 500

static int *ensure(struct map *map, struct slice key)
{
	return map_ensure(map, key, sizeof(int));
}

static void a_zeroed_or_freed_map_is_empty(void **state UNUSED)
{
	struct map map = { 0 };

	for (int round = 0; round < 2; round++) {
		assert_int_equal(map.n, 0);
		assert_null(map_first(&map));
		assert_null(map_get(&map, SLICE_LIT("a")));
		assert_int_equal((*ensure(&map, SLICE_LIT("a")))++, 0);
		map_free(&map);
	}
}

static void any_bytes_are_a_key(void **state UNUSED)
{
	/* The last two have the same FNV-1a hash. */
	const struct slice keys[] = { { 0 },
				      SLICE_LIT("\0"),
				      SLICE_LIT("a"),
				      SLICE_LIT("a\0b"),
				      SLICE_LIT("costarring"),
				      SLICE_LIT("liquid") };
	struct map map = { 0 };

	assert_int_equal(slice_hash(keys[4]), slice_hash(keys[5]));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		*ensure(&map, keys[i]) = (int)i;
	assert_int_equal(map.n, ARRAY_LEN(keys));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		int *value = map_get(&map, keys[i]);

		assert_int_equal(*value, i);
		assert_int_equal((uintptr_t)value % _Alignof(max_align_t), 0);
		assert_true(slice_eq(map_key(value), keys[i]));
		map_remove(&map, value);
		assert_null(map_get(&map, keys[i]));
	}
	map_free(&map);
}

static void the_table_grows_and_shrinks_with_its_entries(void **state UNUSED)
{
	struct map map = { 0 };
	int expected = 0;

	for (int i = 0; i < 100000; i++)
		*ensure(&map, MAP_KEY(i)) = i;
	assert_int_equal(map.bits, 17);
	for (int *value = map_first(&map), *next; value; value = next) {
		next = map_next(value);
		assert_int_equal(*value, expected++);
		map_remove(&map, value);
	}
	assert_int_equal(expected, 100000);
	assert_int_equal(map.bits, 3);
	map_free(&map);
}

struct model {
	int *address[KEYS]; /* by key; NULL: absent */
	int order[KEYS];    /* the keys, oldest first */
	size_t n;
};

static void insert_in_both(struct map *map, struct model *model, int key)
{
	int *value = ensure(map, MAP_KEY(key));

	if (model->address[key]) {
		assert_ptr_equal(value, model->address[key]);
		return;
	}
	assert_int_equal(*value, 0);
	*value = key + 1;
	model->address[key] = value;
	model->order[model->n++] = key;
}

static void remove_from_both(struct map *map, struct model *model, int key)
{
	size_t kept = 0;

	if (!model->address[key])
		return;
	map_remove(map, model->address[key]);
	model->address[key] = NULL;
	for (size_t i = 0; i < model->n; i++)
		if (model->order[i] != key)
			model->order[kept++] = model->order[i];
	model->n = kept;
}

static void assert_same(const struct map *map, const struct model *model)
{
	const int *value = map_first(map);

	assert_int_equal(map->n, model->n);
	for (size_t i = 0; i < model->n; i++, value = map_next(value)) {
		assert_ptr_equal(value, model->address[model->order[i]]);
		assert_int_equal(*value, model->order[i] + 1);
		assert_true(slice_eq(map_key(value), MAP_KEY(model->order[i])));
	}
	assert_null(value);
	for (int key = 0; key < KEYS; key++)
		assert_ptr_equal(map_get(map, MAP_KEY(key)), model->address[key]);
}

static void random_operations_agree_with_an_array(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 10; seed++) {
		struct model model = { 0 };
		struct map map = { 0 };
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (int step = 0; step < 12000; step++) {
			/* Phases that fill the map alternate with phases that drain it. */
			const uint64_t insert_percent = step / 3000 % 2 ? 2 : 80;
			const int key = (int)rand_below(&rand.base, KEYS);

			if (rand_below(&rand.base, 100) < insert_percent)
				insert_in_both(&map, &model, key);
			else
				remove_from_both(&map, &model, key);
			if (step % 50 == 0)
				assert_same(&map, &model);
		}
		map_free(&map);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_zeroed_or_freed_map_is_empty),
		cmocka_unit_test(any_bytes_are_a_key),
		cmocka_unit_test(the_table_grows_and_shrinks_with_its_entries),
		cmocka_unit_test(random_operations_agree_with_an_array),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

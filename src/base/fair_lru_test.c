#include "base/fair_lru.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

enum { OWNERS = 20, ENTRIES = 60 };

struct model {
	struct fair_entry entries[ENTRIES]; /* entry i belongs to owner i % OWNERS */
	size_t bytes[ENTRIES];              /* 0: it is absent */
	unsigned used_at[ENTRIES];
};

static void check_victim(const struct model *m, const struct fair_lru *lru)
{
	const struct fair_entry *entry = fair_lru_victim(lru);
	size_t shares[OWNERS] = { 0 }, total = 0, victim;

	for (size_t i = 0; i < ENTRIES; i++) {
		shares[i % OWNERS] += m->bytes[i];
		total += m->bytes[i];
	}
	assert_int_equal(lru->bytes, total);
	assert_int_equal(entry != NULL, total > 0);
	if (!entry)
		return;
	victim = (size_t)(entry - m->entries);
	for (size_t owner = 0; owner < OWNERS; owner++)
		assert_true(shares[owner] <= shares[victim % OWNERS]);
	for (size_t i = victim % OWNERS; i < ENTRIES; i += OWNERS)
		assert_true(m->bytes[i] == 0 || m->used_at[i] >= m->used_at[victim]);
}

static void the_victim_is_the_oldest_entry_of_the_largest_share(void **state UNUSED)
{
	struct fair_lru lru = { 0 };
	struct model m = { 0 };
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned step = 1; step < 20000; step++) {
		const size_t i = rand_u64(&rand.base) % ENTRIES, owner = i % OWNERS;

		m.used_at[i] = step;
		if (m.bytes[i] == 0) {
			m.bytes[i] = 1 + rand_u64(&rand.base) % 100;
			fair_lru_add(&lru, &m.entries[i], MAP_KEY(owner), m.bytes[i]);
		} else if (step % 4 == 0) {
			fair_lru_touch(&m.entries[i]);
		} else {
			fair_lru_remove(&lru, &m.entries[i]);
			m.bytes[i] = 0;
		}
		check_victim(&m, &lru);
	}
	while (lru.bytes > 0)
		fair_lru_remove(&lru, fair_lru_victim(&lru));
	fair_lru_free(&lru);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_victim_is_the_oldest_entry_of_the_largest_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

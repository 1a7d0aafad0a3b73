#include "dag/car_blocks.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "base/rand.h"

static struct cid inline_cid(uint8_t len)
{
	return (struct cid){ .len = (uint8_t)(4 + len), .bytes = { 1, CODEC_RAW, 0, len } };
}

static void blocks_come_back_wherever_the_bytes_are_cut(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 100; seed++) {
		CLEANUP(buf_free) struct buf car = { 0 };
		CLEANUP(buf_free) struct buf again = { 0 };
		const struct cid root = inline_cid((uint8_t)seed);
		struct car_blocks reader = { 0 };
		struct rand_seeded rand;
		uint8_t data[300];

		rand_init_seeded(&rand, seed);
		rand_fill(&rand.base, data, sizeof(data));
		car_add_header(&car, &root);
		car_add_header(&again, &root);
		for (uint8_t i = 0; i < 10; i++) {
			const struct cid cid = inline_cid(i);

			car_add_block(&car, &cid,
				      SLICE_OF(data, rand_u64(&rand.base) % sizeof(data)));
		}
		for (size_t at = 0, n; at < car.len; at += n) {
			struct car_block block;
			struct err err;
			bool taken;

			n = 1 + rand_u64(&rand.base) % (car.len - at < 400 ? car.len - at : 400);
			buf_add(car_blocks_input(&reader), car.ptr + at, n);
			while (car_blocks_take(&reader, &block, &taken, &err) && taken)
				car_add_block(&again, &block.cid, block.data);
		}
		assert_true(slice_eq(buf_slice(&again), buf_slice(&car)));
		assert_false(car_blocks_has_rest(&reader));
		car_blocks_free(&reader);
	}
}

static void a_huge_block_is_refused_before_it_arrives(void **state UNUSED)
{
	const struct cid root = inline_cid(0);
	struct car_blocks reader = { 0 };
	struct car_block block;
	struct err err;
	bool taken;

	car_add_header(car_blocks_input(&reader), &root);
	buf_add_str(car_blocks_input(&reader), "\xff\xff\xff\x7f");
	assert_false(car_blocks_take(&reader, &block, &taken, &err));
	assert_int_equal(err.code, ERR_TOO_MUCH);
	car_blocks_free(&reader);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(blocks_come_back_wherever_the_bytes_are_cut),
		cmocka_unit_test(a_huge_block_is_refused_before_it_arrives),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

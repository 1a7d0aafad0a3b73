#include "service/follows/ipns_key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "auth/bytes.h"
#include "service/follows/ipns_key_import.h"

/* The first test key of RFC 8032, section 7.1. */
#define SEED   "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"
#define PUBLIC "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"

static void a_key_file_is_read_back_unless_a_byte_is_changed(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ipns_key key;
	uint8_t file[68];
	struct err err;

	assert_true(hex_parse(SLICE_LIT("08011240" SEED PUBLIC), file, sizeof(file)));
	assert_true(ipns_key_import(SLICE_OF(file, sizeof(file)), &key, &err));
	assert_true(slice_eq(ipns_key_export(&key, mem), SLICE_OF(file, sizeof(file))));
	assert_true(slice_starts_with(slice_str(ipns_key_name(&key).text), "k51qzi5uqu5d"));
	for (size_t i = 0; i < sizeof(file); i++) {
		assert_false(ipns_key_import(SLICE_OF(file, i), &key, &err));
		file[i] ^= 1;
		assert_false(ipns_key_import(SLICE_OF(file, sizeof(file)), &key, &err));
		file[i] ^= 1;
	}
}

static void a_sequence_has_its_shortest_form(void **state UNUSED)
{
	static const struct {
		int64_t sequence;
		const char *cbor;
	} rows[] = {
		{ .sequence = 23, .cbor = "17" },
		{ .sequence = 255, .cbor = "18ff" },
		{ .sequence = 256, .cbor = "190100" },
		{ .sequence = UINT32_MAX, .cbor = "1affffffff" },
		{ .sequence = INT64_MAX, .cbor = "1b7fffffffffffffff" },
	};
	const struct cid empty = { .len = 4, .bytes = { 1, CODEC_RAW } };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct signed_record record =
			ipns_key_sign(&(struct ipns_key){ 0 }, &empty, rows[i].sequence, 0, mem);
		const char *member = arena_printf(
			mem, "%s%s68", hex_text(SLICE_LIT("Sequence"), mem), rows[i].cbor);

		assert_non_null(strstr(hex_text(record.bytes, mem), member));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_file_is_read_back_unless_a_byte_is_changed),
		cmocka_unit_test(a_sequence_has_its_shortest_form),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "backup/receiver.h"
#include "base/buf.h"
#include "base/rand.h"
#include "interop/tar.h"

/* sha256sum of "abc" and of an empty file. */
#define SUM_A "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  a\n"
#define SUM_B "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  b\n"

static void add_file(struct buf *tar, const char *name, const char *data)
{
	struct tar_entry entry = { TAR_FILE, .size = strlen(data) };
	uint8_t block[TAR_BLOCK];

	(void)snprintf(entry.name, sizeof(entry.name), "%s", name);
	tar_write_header(&entry, block);
	buf_add(tar, block, sizeof(block));
	buf_add_str(tar, data);
	while (tar->len % TAR_BLOCK)
		buf_add_byte(tar, 0);
}

static struct buf archive(const char *sums)
{
	struct buf tar = { 0 };

	add_file(&tar, "../a", "abc");
	add_file(&tar, "b", "");
	if (sums)
		add_file(&tar, "SHA256SUMS", sums);
	buf_add(&tar, (uint8_t[TAR_BLOCK]){ 0 }, TAR_BLOCK);
	return tar;
}

/* The error's text, or "". */
static struct err receive(struct slice tar, uint64_t seed)
{
	CLEANUP(backup_receiver_free) struct backup_receiver *r = backup_receiver_new(-1);
	struct rand_seeded rand;
	struct err err = { 0 };

	rand_init_seeded(&rand, seed);
	for (size_t at = 0, n; at < tar.len; at += n) {
		n = 1 + (size_t)rand_below(&rand.base, tar.len - at);
		if (!backup_receiver_add(r, SLICE_OF(tar.ptr + at, n), &err))
			return err;
	}
	return backup_receiver_end(r, &err) ? (struct err){ 0 } : err;
}

static void checksums_decide_however_the_stream_is_cut(void **state UNUSED)
{
	static const struct {
		const char *sums, *error;
	} cases[] = { { SUM_A SUM_B, "" },
		      { SUM_B SUM_A, "" },
		      { NULL, "" },
		      { SUM_A, "does not match" },
		      { "", "does not match" },
		      { SUM_A SUM_B SUM_A, "is missing" } };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(buf_free) struct buf tar = archive(cases[i].sums);

		for (uint64_t seed = 0; seed < 50; seed++) {
			const struct err err = receive(buf_slice(&tar), seed);

			assert_int_equal(err.code != ERR_NONE, *cases[i].error != '\0');
			assert_non_null(strstr(err.text, cases[i].error));
		}
	}
}

static void every_cut_and_every_changed_byte_of_a_file_is_noticed(void **state UNUSED)
{
	CLEANUP(buf_free) struct buf tar = archive(SUM_A SUM_B);

	for (size_t len = 0; len < tar.len; len++)
		assert_non_null(strstr(receive(SLICE_OF(tar.ptr, len), len).text, "ends early"));
	for (size_t at = 0; at < TAR_BLOCK + 3; at++) {
		tar.ptr[at] ^= 1;
		assert_int_not_equal(receive(buf_slice(&tar), at).code, ERR_NONE);
		tar.ptr[at] ^= 1;
	}
}

static void sizes_of_any_length_are_read_back(void **state UNUSED)
{
	for (unsigned bits = 0; bits < 60; bits++) {
		const struct tar_entry written = { TAR_FILE, "000012.sst", UINT64_C(1) << bits };
		uint8_t block[TAR_BLOCK];
		struct tar_entry read;
		struct err err;

		tar_write_header(&written, block);
		assert_true(tar_read_header(block, &read, &err));
		assert_int_equal(read.size, written.size);
		assert_string_equal(read.name, written.name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(checksums_decide_however_the_stream_is_cut),
		cmocka_unit_test(every_cut_and_every_changed_byte_of_a_file_is_noticed),
		cmocka_unit_test(sizes_of_any_length_are_read_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "model/ipns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "model/cid.h"

#define KEY  "k51qzi5uqu5dlsr7wl94359tbhaxhacz9ninrkj99zhhs2jdcmoqhujz0n27rh"
#define PEER "12D3KooWQyuJmRET2FhcQAY5D9dVMMkAxbGnZhtFZ5UbD7h7HVRE"
#define A16  "aaaaaaaaaaaaaaaa"

static void every_spelling_has_one_canonical_form(void **state UNUSED)
{
	static const char *const rows[][2] = {
		{ KEY, KEY },
		{ PEER, KEY },
		{ "/ipns/" PEER "/", KEY },
		{ "ipns://" KEY, KEY },
		{ "Docs.Example.ORG.", "docs.example.org" },
		{ "/ipns/_a.xn--bcher-kva.example", "_a.xn--bcher-kva.example" },
	};
	struct ipns_name name;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_true(ipns_name_parse(slice_str(rows[i][0]), &name, &err));
		assert_string_equal(name.text, rows[i][1]);
		assert_int_equal(name.is_key, !strcmp(rows[i][1], KEY));
	}
}

static void other_text_is_refused_with_its_cause(void **state UNUSED)
{
	static const char *const rows[][2] = {
		{ "", "neither" },
		{ "localhost", "neither" },
		{ "a..example", "neither" },
		{ "a.example..", "neither" },
		{ "a.example&recursive=true", "neither" },
		{ "b\xc3\xbc.example", "ASCII" },
		{ A16 A16 A16 A16 ".example", "neither" },
		{ "/ipns/a.example/docs", "path or URL" },
		{ "https://a.example", "path or URL" },
		{ "bafkqaaa", "pin add" },
		{ "/ipfs/bafkqaaa", "pin add" },
	};
	struct ipns_name name;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (ipns_name_parse(slice_str(rows[i][0]), &name, &err) ||
		    !strstr(err.text, rows[i][1]))
			fail_msg("%s", rows[i][0]);
}

static void a_name_in_place_of_a_cid_points_to_follow_add(void **state UNUSED)
{
	static const char *const texts[] = { "/ipns/a.example", "ipns://a.example",
					     "https://gw.example/ipns/a.example/", KEY };
	struct err err;
	struct cid cid;

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		assert_false(cid_parse(slice_str(texts[i]), &cid, NULL, &err) &&
			     cid_check_pinnable(&cid, &err));
		assert_non_null(strstr(err.text, "pinfold follow add"));
	}
}

static struct ipns_record record(char key, int64_t sequence, int64_t valid_until)
{
	return (struct ipns_record){ { true, { key } }, sequence, valid_until };
}

static void records_are_ordered_by_sequence_and_then_validity(void **state UNUSED)
{
	const struct ipns_records known = { { record('a', 5, 100), record('b', 1, 100) }, 2 };
	const struct {
		struct ipns_records seen;
		int order;
	} rows[] = {
		{ { { record('a', 5, 100) }, 1 }, 0 },
		{ { { record('a', 6, 1) }, 1 }, 1 },
		{ { { record('a', 4, 999) }, 1 }, -1 },
		{ { { record('a', 5, 99) }, 1 }, -1 },
		{ { { record('c', 0, 0) }, 1 }, 0 },
		{ { { record('a', 6, 100), record('b', 0, 100) }, 2 }, -1 },
		{ { { record('b', 0, 100), record('a', 6, 100) }, 2 }, -1 },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(ipns_records_cmp(&rows[i].seen, &known), rows[i].order);
}

static void a_merge_keeps_the_newest_records_of_the_latest_keys(void **state UNUSED)
{
	struct ipns_records known = { 0 };

	for (int i = 0; i <= IPNS_RECORDS_MAX; i++)
		ipns_records_merge(&known,
				   &(struct ipns_records){ { record((char)('a' + i), 5, 0) }, 1 });
	ipns_records_merge(&known, &(struct ipns_records){ { record('b', 4, 0) }, 1 });
	assert_int_equal(known.n, IPNS_RECORDS_MAX);
	assert_string_equal(known.at[0].key.text, "b");
	assert_int_equal(known.at[0].sequence, 5);
	assert_string_equal(known.at[IPNS_RECORDS_MAX - 1].key.text, "c");
}

static void a_label_is_neither_a_domain_nor_a_key(void **state UNUSED)
{
	static const char *const refused[] = {
		"",
		"a.b",
		"a b",
		"-a",
		"a/b",
		"\xc3\xa4",
		"k51qzi5uqu5dlsr7wl94359tbhaxhacz9ninrkj99zhhs2jdcmoqhujz0n27rh"
	};
	struct site_label label;
	struct err err;

	assert_true(site_label_parse(SLICE_LIT("My-docs_2"), &label, &err));
	assert_string_equal(label.text, "my-docs_2");
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		assert_false(site_label_parse(slice_str(refused[i]), &label, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_spelling_has_one_canonical_form),
		cmocka_unit_test(other_text_is_refused_with_its_cause),
		cmocka_unit_test(a_name_in_place_of_a_cid_points_to_follow_add),
		cmocka_unit_test(records_are_ordered_by_sequence_and_then_validity),
		cmocka_unit_test(a_merge_keeps_the_newest_records_of_the_latest_keys),
		cmocka_unit_test(a_label_is_neither_a_domain_nor_a_key),
	};

	return cmocka_run_group_tests_name("model/ipns", tests, NULL, NULL);
}

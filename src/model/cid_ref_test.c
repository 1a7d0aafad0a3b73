#include "model/cid_ref.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void only_a_url_has_a_query_and_escapes(void **state UNUSED)
{
	static const struct {
		const char *text, *path;
		bool is_url;
	} rows[] = {
		{ .text = "bafkqaaa/C#", .path = "C#" },
		{ .text = "/ipfs/bafkqaaa/a: b?/%41", .path = "a: b?/%41" },
		{ .text = "/ipfs/bafkqaaa?filename=a/b", .path = "" },
		{ .text = "ipfs://bafkqaaa/%41#top", .path = "%41", .is_url = true },
		{ .text = "dweb:/ipfs/bafkqaaa/a?b", .path = "a", .is_url = true },
		{ .text = "https://bafkqaaa.ipfs.example.org/a?b/c", .path = "a", .is_url = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct cid_ref ref = cid_ref_split(slice_str(rows[i].text));

		assert_true(slice_eq_str(ref.cid, "bafkqaaa"));
		assert_true(slice_eq_str(ref.path, rows[i].path));
		assert_int_equal(ref.is_url, rows[i].is_url);
	}
}

#define CID "QmWzwDNQXtG3zSYgjggSP1a2FzQKA5R7aCdnjgHaU5mM3h"
#define CUT "QmWzwDNQXtG3zSYgjggSP1a2FzQKA5"

static void links_in_metadata_are_told_from_other_text(void **state UNUSED)
{
	static const char *const texts[][12] = {
		[CID_LINK_FOUND] = { CID, " " CID "/2.png", "IPFS://" CID "?a", "ipfs://ipfs/" CID,
				     "ipfs:/" CID, "dweb:/ipfs/" CID, "/ipfs/" CID, "ipfs/" CID,
				     "https://example.com/cdn/ipfs/" CID "/5.png",
				     "https://example.com/ipfs/ipfs/" CID,
				     "https://" CID ".ipfs.example.com" },
		[CID_LINK_UNREADABLE] = { CUT, "ipfs://" CUT, "ipfs://", "/ipfs/1.png",
					  "https://example.com/ipfs/" CUT,
					  "https://" CUT ".ipfs.example.com" },
		[CID_LINK_NAME] = { "ipns://example.com", "/ipns/example.com/a" },
		[CID_LINK_NONE] = { "", "baf253b20f891347a7f8122930309b27db1e3835",
				    "ipfs:// links last", "baffled", "IPFS: a kite", "ipfs/kubo",
				    "https://github.com/ipfs/kubo", "https://docs.ipfs.tech/",
				    "https://example.com/a?b=/ipfs/" },
	};

	for (size_t link = 0; link < ARRAY_LEN(texts); link++) {
		for (const char *const *text = texts[link]; *text; text++) {
			char found[CID_TEXT_MAX];
			struct cid cid;

			assert_int_equal(cid_ref_find_link(slice_str(*text), &cid), link);
			if (link != CID_LINK_FOUND)
				continue;
			cid_text(&cid, 0, found);
			assert_string_equal(found, CID);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_url_has_a_query_and_escapes),
		cmocka_unit_test(links_in_metadata_are_told_from_other_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

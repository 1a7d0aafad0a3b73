/* The formats in which pins, owners and keys travel during a migration. */
#include "migrate/wire.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "migrate/accounts.h"
#include "migrate/shards.h"
#include "json/json_test.h"

static void bytes_are_the_base64_of_rfc_4648(void **state UNUSED)
{
	static const char *const vectors[] = { "",         "Zg==",     "Zm8=",    "Zm9v",
					       "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy" };
	static const char *const bad[] = { "Z",    "Zg",   "Zg=",      "=",    "Zm9-",  "Z m9",
					   "====", "Z===", "Zg==Zg==", "Z=9v", "Zg==\n" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice bytes;
	struct err err;

	for (size_t len = 0; len < ARRAY_LEN(vectors); len++) {
		CLEANUP(buf_free) struct buf text = { 0 };
		struct json_writer w = json_writer(&text);

		json_begin_object(&w);
		wire_write_bytes(&w, "b", SLICE_OF("foobar", len));
		assert_true(slice_eq_str(buf_slice(&text),
					 arena_printf(mem, "{\"b\":\"%s\"", vectors[len])));
		assert_true(wire_read_bytes(slice_str(vectors[len]), "b", mem, &bytes, &err));
		assert_true(slice_eq(bytes, SLICE_OF("foobar", len)));
	}
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (wire_read_bytes(slice_str(bad[i]), "b", mem, &bytes, &err))
			fail_msg("accepted \"%s\" as %zu bytes", bad[i], bytes.len);
}

/* An api.pb.Pin with a CID of 8 bytes, the type 1, the depth -1 and empty options. */
#define PIN "'pin':'CggBVRIEyv4AARABIAEyAA=='"

static void a_pin_is_written_as_it_was_read(void **state UNUSED)
{
	static const char *const cases[] = {
		"{" PIN "}",
		("{'owner':'alice'," PIN ",'tags':['a','b'],'zones':['eu'],'peer_tags':['ssd'],"
		 "'priority':-5,'expires':'2030-01-02T03:04:05.000006Z'}"),
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *json = test_json(cases[i], mem);
		CLEANUP(buf_free) struct buf text = { 0 };
		struct json_writer w = json_writer(&text);
		struct import_pin pin;
		struct err err;

		assert_true(wire_read_pin(json, mem, &pin, &err));
		assert_true(slice_eq(pin.pin.cid, SLICE_LIT("\x01\x55\x12\x04\xca\xfe\x00\x01")));
		assert_int_equal(pin.pin.type, CLUSTER_PIN);
		assert_int_equal(pin.pin.max_depth, CLUSTER_RECURSIVE);
		wire_write_pin(&w, &pin);
		assert_string_equal((const char *)arena_copy(mem, buf_slice(&text)).ptr,
				    (const char *)test_json_text(cases[i], mem).ptr);
	}
}

static void a_malformed_pin_is_refused_with_the_member(void **state UNUSED)
{
	static const struct {
		const char *json, *error;
	} cases[] = {
		{ "{}", "pin" },
		{ "{'pin':'?'}", "pin is not valid base64" },
		{ "{'pin':'Cgg='}", "pin" },
		{ "{" PIN ",'owner':''}", "owner" },
		{ "{" PIN ",'owner':'a b'}", "owner" },
		{ "{" PIN ",'tags':[1]}", "tags" },
		{ "{" PIN ",'priority':'high'}", "priority" },
		{ "{" PIN ",'expires':'soon'}", "expires" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *json = test_json(cases[i].json, mem);
		struct err err = { 0 };
		struct import_pin pin;

		if (wire_read_pin(json, mem, &pin, &err) || !strstr(err.text, cases[i].error))
			fail_msg("%s: %s", cases[i].json, err.text);
	}
}

static void the_root_of_a_sharded_pin_keeps_its_owner_and_the_parts_do_not(void **state UNUSED)
{
	static const struct {
		const char *owner, *source_id;
		int32_t type, depth, new_depth;
	} cases[] = {
		{ "alice", "", CLUSTER_PIN, 0, 0 },
		{ "alice", "", CLUSTER_META, 0, CLUSTER_RECURSIVE },
		{ SHARDS_OWNER, "alice", CLUSTER_DAG, 0, 0 },
		{ SHARDS_OWNER, "alice", CLUSTER_SHARD, 2, 2 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct import_pin pin = { .pin = { .type = cases[i].type,
						   .max_depth = cases[i].depth },
					  .owner = SLICE_LIT("alice") };

		shards_convert(&pin);
		assert_true(slice_eq_str(pin.owner, cases[i].owner));
		assert_true(slice_eq_str(pin.pin.migration.source_id, cases[i].source_id));
		assert_int_equal(pin.pin.max_depth, cases[i].new_depth);
	}
}

#define KEY "'key_id':'AAAAAAAAAAAA','owner':'alice'"
#define HASH                                                                                       \
	"'hash':'"                                                                                 \
	"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==" \
	"'"

static void account_rows_keep_their_members_or_are_refused(void **state UNUSED)
{
	static const struct {
		enum table table;
		const char *json, *error;
	} cases[] = {
		{ TABLE_OWNERS, "{'owner':'alice'}", NULL },
		{ TABLE_OWNERS,
		  "{'owner':'alice','disabled':1,'rf_min':-1,'rf_max':-1,'zones':['eu'],"
		  "'priority':-5,'max_bytes':-1,'max_fetches':4294967295}",
		  NULL },
		{ TABLE_OWNERS, "{}", "invalid name" },
		{ TABLE_OWNERS, "{'owner':7}", "owner must be" },
		{ TABLE_OWNERS, "{'owner':'a','disabled':2}", "disabled must be" },
		{ TABLE_OWNERS, "{'owner':'a','max_fetches':4294967296}", "max_fetches must be" },
		{ TABLE_OWNERS, "{'owner':'a','priority':2147483648}", "priority must be" },
		{ TABLE_OWNERS, "{'owner':'a','zones':'eu'}", "zones must be" },
		{ TABLE_OWNERS, "{'owner':'a','rf_min':3,'rf_max':2}", "replica count" },
		{ TABLE_OWNERS, "{'owner':'a','ttl_us':-1}", "time to live" },
		{ TABLE_API_KEYS, "{" KEY "," HASH ",'scopes':3,'revoked_at':5}", NULL },
		{ TABLE_API_KEYS, "{" KEY "," HASH ",'scopes':0}", "invalid" },
		{ TABLE_API_KEYS, "{" KEY "," HASH ",'scopes':256}", "scopes must be" },
		{ TABLE_API_KEYS, "{" KEY ",'hash':'Zm9v','scopes':3}", "invalid" },
		{ TABLE_API_KEYS, "{" KEY ",'hash':'?','scopes':3}", "hash is not valid base64" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *json = test_json(cases[i].json, mem), *written = NULL;
		CLEANUP(buf_free) struct buf text = { 0 };
		struct json_writer w = json_writer(&text);
		struct err err = { 0 };
		const void *row;
		bool ok = accounts_read_row(json, cases[i].table, mem, &row, &err);

		if (cases[i].error ? ok || !strstr(err.text, cases[i].error) : !ok)
			fail_msg("%s: %s", cases[i].json, err.text);
		if (!ok)
			continue;
		row_json_write(&w, cases[i].table, row);
		written = json_loadb((const char *)text.ptr, text.len, 0, NULL);
		for (void *it = json_object_iter(json); it; it = json_object_iter_next(json, it))
			assert_true(json_equal(json_object_iter_value(it),
					       json_object_get(written, json_object_iter_key(it))));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bytes_are_the_base64_of_rfc_4648),
		cmocka_unit_test(a_pin_is_written_as_it_was_read),
		cmocka_unit_test(a_malformed_pin_is_refused_with_the_member),
		cmocka_unit_test(the_root_of_a_sharded_pin_keeps_its_owner_and_the_parts_do_not),
		cmocka_unit_test(account_rows_keep_their_members_or_are_refused),
	};

	return cmocka_run_group_tests_name("migrate/wire", tests, NULL, NULL);
}

#include "role/api/ipfs_gateway/format.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct http_request request_of(const char *query, const char *accept, struct arena *mem)
{
	struct http_header *header = arena_new_of(mem, struct http_header);

	*header = (struct http_header){ .name = SLICE_LIT("Accept"), .value = slice_str(accept) };
	return (struct http_request){
		.mem = mem, .query = slice_str(query), .headers = header, .n_headers = 1
	};
}

static void the_query_decides_the_format_before_accept(void **state UNUSED)
{
	static const struct {
		const char *query, *accept, *name;
		enum gateway_format format;
	} rows[] = {
		{ "", "text/html", "", FORMAT_WEB },
		{ "", "text/html, application/json", "json", FORMAT_WEB },
		{ "format=webp", "", "", FORMAT_WEB },
		{ "format=webp", "application/x-tar", "tar", FORMAT_TAR },
		{ "a=b&format=raw&format=car", "application/vnd.ipld.car", "raw", FORMAT_RAW },
		{ "format=", "*/*, application/vnd.ipld.car; version=1", "car", FORMAT_CAR },
		{ "format=json", "application/vnd.ipld.raw", "json", FORMAT_WEB },
		{ "", "application/vnd.ipld.dag-cbor, application/vnd.ipld.raw", "dag-cbor",
		  FORMAT_OTHER },
		{ "", "application/vnd.ipld.new, application/vnd.ipld.raw", "", FORMAT_OTHER },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct http_request req = request_of(rows[i].query, rows[i].accept, mem);
		const struct gateway_form form = gateway_form_of(&req);

		assert_int_equal(form.format, rows[i].format);
		assert_string_equal(form.name, rows[i].name);
	}
}

static void accept_becomes_a_sorted_query(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct http_request req = request_of("z=a+b&a=%0A&a=1&raw-x=own",
						   "application/vnd.ipld.raw; y=\"2\"; x=1", mem);
	const struct gateway_form form = gateway_form_of(&req);

	assert_string_equal(gateway_form_query(&form, &req),
			    "?a=%0A&a=1&format=raw&raw-x=own&raw-y=2&z=a+b");
}

static void entity_bytes_select_a_range_of_a_file(void **state UNUSED)
{
	static const struct {
		const char *query;
		enum car_scope scope;
		uint64_t offset, length;
	} rows[] = {
		{ "entity-bytes=1:2", CAR_SCOPE_ALL },
		{ "dag-scope=block", CAR_SCOPE_BLOCK },
		{ "dag-scope=entity", CAR_SCOPE_ENTITY, 0, 100 },
		{ "dag-scope=entity&entity-bytes=10:19", CAR_SCOPE_ENTITY, 10, 10 },
		{ "dag-scope=entity&entity-bytes=-5:*", CAR_SCOPE_ENTITY, 95, 5 },
		{ "dag-scope=entity&entity-bytes=-500:-10", CAR_SCOPE_ENTITY, 0, 91 },
		{ "dag-scope=entity&entity-bytes=0:9223372036854775807", CAR_SCOPE_ENTITY, 0, 100 },
		{ "dag-scope=entity&entity-bytes=100:*", CAR_SCOPE_BLOCK, 100 },
		{ "dag-scope=entity&entity-bytes=0:-500", CAR_SCOPE_BLOCK },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct http_request req =
			request_of(rows[i].query, "application/vnd.ipld.car; dups=y", mem);
		const struct gateway_form form = gateway_form_of(&req);
		struct download_part part;

		assert_string_equal(
			gateway_car_of(&form, &req,
				       &(struct dag_node){ .type = DAG_FILE, .size = 100 }, &part),
			"application/vnd.ipld.car; version=1; order=dfs; dups=y");
		assert_int_equal(part.scope, rows[i].scope);
		assert_int_equal(part.offset, rows[i].offset);
		assert_int_equal(part.length, rows[i].length);
	}
}

static void a_file_name_stays_text(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(
		gateway_disposition("inline", SLICE_LIT("\"\r\n\xc3\xa4+.txt"), mem),
		"inline; filename=\"%22%0D%0A_+.txt\"; filename*=UTF-8''%22%0D%0A%C3%A4+.txt");
}

static void a_nodes_reply_must_stay_within_what_was_verified(void **state UNUSED)
{
	static const struct {
		const char *etag;
		enum dag_type type;
		unsigned status;
		bool is_verified;
	} rows[] = {
		{ "\"c\"", DAG_FILE, 200, false },
		{ "\"c\"", DAG_FILE, 206, false },
		{ "\"c\"", DAG_FILE, 400, true },
		{ "\"c.dag-json\"", DAG_FILE, 200, true },
		{ "\"c.dag-json\"", DAG_ABSENT, 200, false },
		{ "\"c\"", DAG_DIRECTORY, 200, false },
		{ "W/\"c.x-tar\"", DAG_DIRECTORY, 200, false },
		{ "\"DirIndex-1_CID-c\"", DAG_DIRECTORY, 200, true },
		{ "\"c\"", DAG_SYMLINK, 200, true },
		{ "W/\"c.car.1\"", DAG_BLOCK, 200, false },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct http_header etag = { .name = SLICE_LIT("Etag"),
						  .value = slice_str(rows[i].etag) };
		const struct gateway_head head = { .status = rows[i].status,
						   .headers = &etag,
						   .n_headers = 1 };

		assert_int_equal(gateway_reply_is_verified(&head, rows[i].type),
				 rows[i].is_verified);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_query_decides_the_format_before_accept),
		cmocka_unit_test(accept_becomes_a_sorted_query),
		cmocka_unit_test(entity_bytes_select_a_range_of_a_file),
		cmocka_unit_test(a_file_name_stays_text),
		cmocka_unit_test(a_nodes_reply_must_stay_within_what_was_verified),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

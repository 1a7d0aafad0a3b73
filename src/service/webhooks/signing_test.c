#include "service/webhooks/endpoints.h"

#include "service/store_test.h"

static const char *stored_header(const struct signing *signing, struct doc_name name,
				 bool *in_clear, struct arena *mem)
{
	const struct signed_message message = { SLICE_LIT("id"), SLICE_LIT("1"), SLICE_LIT("{}") };
	CLEANUP(json_decref) json_t *endpoint = NULL;
	const char *header = NULL;
	struct webhook decoded;
	struct err err;

	assert_true(documents_get(&signing->docs, name, &endpoint, &err));
	*in_clear = strstr((const char *)arena_copy(mem, documents_encode(endpoint, mem)).ptr,
			   "whsec_") != NULL;
	assert_true(webhook_decode(endpoint, mem, &decoded, &err));
	assert_true(signing_header(signing, &decoded, &message, mem, &header, &err));
	return header;
}

static void refresh(const struct signing *signing)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct endpoints all;
	struct err err;

	assert_true(endpoints_list(&signing->docs, mem, &all, &err) &&
		    signing_refresh(signing, all.at, all.n, &err));
}

static void a_secret_in_clear_is_encrypted_and_signs_as_before(void **state UNUSED)
{
	const struct endpoint_request request = { SLICE_LIT("acme"),
						  SLICE_LIT("https://example.org/"),
						  .destinations = &(struct destinations){ 0 } };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *stored = NULL;
	struct webhook endpoint;
	struct signing signing;
	struct doc_name name;
	struct test_store s;
	const char *header;
	bool in_clear;
	struct rand rand;
	struct err err;

	test_store_open(&s, NULL);
	rand_init_system(&rand);
	signing = (struct signing){ { s.store, &s.clock }, .rand = &rand };
	assert_true(keys_open(s.store, &s.clock, &rand, &signing.keys, &err));
	assert_true(endpoints_add(&signing, &request, mem, &endpoint, &err));
	name = endpoint_name(slice_str(endpoint.id));
	header = stored_header(&signing, name, &in_clear, mem);
	assert_false(in_clear);

	/* The reply has the form that the previous release stored. */
	stored = webhook_view(&endpoint);
	doc_set_text(stored, "secret", endpoint.secret);
	assert_true(documents_put(&signing.docs, name, stored, 0, &err));
	assert_string_equal(stored_header(&signing, name, &in_clear, mem), header);
	assert_true(in_clear);

	refresh(&signing);
	assert_string_equal(stored_header(&signing, name, &in_clear, mem), header);
	assert_false(in_clear);
	keys_free(signing.keys);
	test_store_close(&s);
}

int main(void)
{
	static const struct CMUnitTest tests[] = { cmocka_unit_test(
		a_secret_in_clear_is_encrypted_and_signs_as_before) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}

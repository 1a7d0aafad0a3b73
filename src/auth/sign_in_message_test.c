#include "auth/sign_in_message.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/clock.h"

static void a_written_message_parses_to_the_same_fields(void **state UNUSED)
{
	static const char *const keys[] = {
		"did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp",
		"did:key:zQ3shokFTS3brHcDQrn82RUDfCZESWL1ZdCEJwekUDPQiYBme",
		"did:key:zDnaexhwt5EdJEnhM7od5VWEjgw6ZRon65ZYJfRjr7LfN9RB7",
		"did:web:example.com",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;
	struct err err;

	rand_init_seeded(&rand, 1);
	for (size_t i = 0; i < 200; i++) {
		const char *did =
			i < ARRAY_LEN(keys)
				? keys[i]
				: arena_printf(mem, "did:pkh:eip155:%zu:0x%s", i,
					       hex_random(&rand.base, ETH_ADDRESS_LEN, mem));
		struct sign_in_message parsed, message = {
			.domain = SLICE_LIT("pins.example.com:8443"),
			.uri = SLICE_LIT("https://pins.example.com:8443"),
			.nonce = slice_str(hex_random(&rand.base, 16, mem)),
			.issued_at = US_PER_S * (1 + (int64_t)rand_below(&rand.base, UINT32_MAX)),
		};

		message.expires_at = message.issued_at + US_PER_MIN;
		assert_true(did_parse(slice_str(did), mem, &message.did, &err));
		if (!sign_in_message_parse(slice_str(sign_in_message_text(&message, mem)), mem,
					   &parsed, &err))
			fail_msg("%s: %s", did, err.text);
		assert_string_equal(parsed.did.text, did);
		assert_true(slice_eq(parsed.domain, message.domain));
		assert_true(slice_eq(parsed.nonce, message.nonce));
		assert_int_equal(parsed.expires_at, message.expires_at);
	}
}

static void malformed_dids_are_refused(void **state UNUSED)
{
	static const char *const bad[] = {
		"did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooW",
		"did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp#key",
		"did:key:1:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp",
		"did:pkh:eip155:01:0x2c7536E3605D9C16a7a3D7b1898e529396a65c23",
		"did:pkh:eip155:1:0x2c7536",
		"did:pkh:tezos:1:tz1",
		"did:web:example.com/../admin",
		"did:WEB:example.com",
		"did:web:",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct did did;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (did_parse(slice_str(bad[i]), mem, &did, &err))
			fail_msg("accepted %s", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_written_message_parses_to_the_same_fields),
		cmocka_unit_test(malformed_dids_are_refused),
	};

	return cmocka_run_group_tests_name("auth/sign_in_message", tests, NULL, NULL);
}

#include "auth/did.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "auth/bytes.h"
#include "model/multibase.h"
#include "json/json_test.h"

#define ED25519      "z6MkmjY8GnV5i9YTDtPETC2uUAW6ejw3nk5mXF5yci5ab7th"
#define SECP256K1    "zQ3shokFTS3brHcDQrn82RUDfCZESWL1ZdCEJwekUDPQiYBme"
#define SOLANA_CHAIN "solana:4sGjMW1sUnHzSxGspuhpqLDx6wiyjNtZ"
#define SOLANA_KEY   "CKg5d12Jhpej1JqtmxLJgaFqqeYjxgPqToJ4LBdvG9Ev"
#define ADDRESS      "0x2c7536E3605D9C16a7a3D7b1898e529396a65c23"
#define HELLO_CBOR   "\xa1\x65hello\x65world"

static struct did parsed(const char *text, struct arena *mem)
{
	struct err err;
	struct did did;

	if (!did_parse(slice_str(text), mem, &did, &err))
		fail_msg("%s: %s", text, err.text);
	return did;
}

static void published_dids_hold_their_keys(void **state UNUSED)
{
	static const struct {
		const char *did, *base58;
		enum did_kind kind;
		enum signature_alg alg;
	} cases[] = {
		/* test-vectors/secp256k1.json of github.com/w3c-ccg/did-method-key */
		{ "did:key:" SECP256K1, "23o6Sau8NxxzXcgSc3PLcNxrzrZpbLeBn1izfv3jbKhuv", DID_KEY,
		  ALG_ES256K },
		{ "did:key:zQ3shZc2QzApp2oymGvQbzP8eKheVshBHbU4ZYjeXqwSKEn6N",
		  "oesQ92MLiAkt2pjBcJFbW7H4DvzKJv22cotjYbmC2JEe", DID_KEY, ALG_ES256K },
		/* did/tests/test_dids.py of github.com/openwallet-foundation/acapy */
		{ "did:key:" ED25519, "8HH5gYEeNc3z7PYXmd54d4x6qAfCNrqQqEB3nS7Zfu7K", DID_KEY,
		  ALG_EDDSA },
		{ "did:pkh:" SOLANA_CHAIN ":" SOLANA_KEY, SOLANA_KEY, DID_SOLANA, ALG_EDDSA },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct did did = parsed(cases[i].did, mem);
		uint8_t key[MULTIBASE_BYTES_MAX];
		struct err err;
		size_t len;

		assert_true(
			multibase_decode_digits('z', slice_str(cases[i].base58), key, &len, &err));
		assert_true(slice_eq(did.key.material, SLICE_OF(key, len)));
		assert_int_equal(did.kind, cases[i].kind);
		assert_int_equal(did.key.alg, cases[i].alg);
		assert_string_equal(did.text, cases[i].did);
	}
}

static void an_ethereum_address_has_one_subject_in_either_case(void **state UNUSED)
{
	static const char lower[] = "did:pkh:eip155:137:0x2c7536e3605d9c16a7a3d7b1898e529396a65c23";
	const char *const spellings[] = { lower, "did:pkh:eip155:137:" ADDRESS };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(spellings); i++) {
		const struct did did = parsed(spellings[i], mem);

		assert_int_equal(did.kind, DID_ETHEREUM);
		assert_string_equal(did.text, lower);
		assert_true(slice_eq_str(did.chain, "eip155:137"));
		assert_true(slice_eq_str(did.account, ADDRESS));
	}
}

static void a_signature_verifies_only_for_its_did_and_message(void **state UNUSED)
{
	static const struct {
		const char *did, *message, *signature;
	} cases[] = {
		/* interop-test-files/crypto/signature-fixtures.json of
		 * github.com/bluesky-social/atproto, converted to base64url. */
		{ "did:key:zDnaembgSGUhZULN2Caob4HLJPaxBh92N7rtH21TErzqf8HQo", HELLO_CBOR,
		  "2vZNsG3UKvvO_"
		  "CDlrdvyZRISOFylinBh0Jupc6KcWoJWExHptCfduPleDbG3rko3YZnn9Lw0IjpixVmexJDegg" },
		{ "did:key:zQ3shqwJEJyMBsBXCWyCBpUBMqxcon9oHB7mCvx4sSpMdLJwc", HELLO_CBOR,
		  "5WpdIuEUUfVUYaozsi8G0B3cWO09cgZbIIwg1t2YKdUn_FEznOndsz_"
		  "qgiYb89zwxYCbB71f7yQK5Lr7NasfoA" },
		/* The example of web3.eth.accounts.sign() in the web3.js documentation, likewise. */
		{ "did:pkh:eip155:1:" ADDRESS, "Some data",
		  "uRRn5XCmRmqp6YdsvNATuroCkAuJedQ_4gikpPM59f1gB-dM2C4De4ABhkIvwtoWfHR-8EXl0Ypf"
		  "XUMA-OGgKRw" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct did unresolved = parsed("did:web:example.com", mem);
	const struct did stranger =
		parsed("did:pkh:eip155:1:0xb9c5714089478a327f09197987f16f9e5d936e8a", mem);

	assert_int_equal(unresolved.kind, DID_OTHER);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct slice message = slice_str(cases[i].message);
		struct slice signature;

		assert_true(base64url_parse(slice_str(cases[i].signature), mem, &signature));
		for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
			const struct did did = parsed(cases[k].did, mem);

			assert_int_equal(did_verify(&did, message, signature), k == i);
			assert_false(did_verify(&did, SLICE_LIT("another message"), signature));
		}
		assert_false(did_verify(&unresolved, message, signature));
		assert_false(did_verify(&stranger, message, signature));
	}
}

static void malformed_and_unsupported_dids_are_refused(void **state UNUSED)
{
	static const char *const bad[] = {
		"",
		"did:web",
		"did::a",
		"did:web:",
		"did:web:a:",
		"DID:web:a",
		"did:Web:a",
		"did:web:a/path",
		"did:web:a?query",
		"did:web:a#fragment",
		"did:key:z6LShLeXRTzevtwcfehaGEzCMyL3bNsAeKCwcqwJxyCo63yE", /* X25519 */
		"did:key:z6MkmjY8GnV5i9YTDtPETC2uUAW6ejw3nk5mXF5yci5ab7t",
		"did:key:z0",
		"did:pkh:eip155:1",
		"did:pkh:eip155:1:0x2c75",
		("did:pkh:eip155:01:" ADDRESS),
		("did:pkh:eip155:main:" ADDRESS),
		("did:pkh:" SOLANA_CHAIN ":CKg5d12J"),
		("did:pkh:bip122:000000000019d6689c085ae165831e93:"
		 "128Lkh3S7CkDTBZ8W7BbpsN3YYizJMp8p6"),
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;
	struct did did;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		if (did_parse(slice_str(bad[i]), mem, &did, &err) || err.code != ERR_INVALID)
			fail_msg("accepted %s", bad[i]);
}

#define METHODS                                                     \
	"'id':'did:web:a','verificationMethod':["                   \
	"{'id':'did:web:a#ed','publicKeyMultibase':'" ED25519 "'}," \
	"{'id':'#k1','publicKeyMultibase':'" SECP256K1 "'}]"

static void only_keys_for_authentication_are_taken_from_a_document(void **state UNUSED)
{
	static const struct {
		const char *document, *algorithms; /* NULL: refused */
	} cases[] = {
		{ "{" METHODS ",'authentication':['#ed','did:web:a#k1']}", "EdDSA ES256K " },
		{ "{" METHODS ",'authentication':['#k1'],'assertionMethod':['#ed']}", "ES256K " },
		{ "{" METHODS ",'authentication':['#none','did:web:b#ed',7]}", "" },
		{ "{" METHODS "}", "" },
		{ "{'id':'did:web:a','authentication':[{'publicKeyJwk':{'kty':'OKP','crv':'Ed25519'"
		  ","
		  "'x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'}}]}",
		  "EdDSA " },
		{ "{'didDocument':{" METHODS ",'authentication':['#ed']}}", "EdDSA " },
		{ "{'didDocument':{" METHODS "},'didDocumentMetadata':{'deactivated':true}}",
		  NULL },
		{ "{'didDocument':null}", NULL },
		{ "{'id':'did:web:ab'}", NULL },
		{ "{", NULL },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *found = "";
		struct public_key *keys;
		struct err err;
		size_t n = 0;

		assert_int_equal(did_document_keys(test_json_text(cases[i].document, mem),
						   "did:web:a", mem, &keys, &n, &err),
				 cases[i].algorithms != NULL);
		for (size_t k = 0; k < n; k++)
			found = arena_printf(mem, "%s%s ", found, signature_alg_name(keys[k].alg));
		assert_string_equal(found, cases[i].algorithms ? cases[i].algorithms : "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(published_dids_hold_their_keys),
		cmocka_unit_test(an_ethereum_address_has_one_subject_in_either_case),
		cmocka_unit_test(a_signature_verifies_only_for_its_did_and_message),
		cmocka_unit_test(malformed_and_unsupported_dids_are_refused),
		cmocka_unit_test(only_keys_for_authentication_are_taken_from_a_document),
	};

	return cmocka_run_group_tests_name("auth/did", tests, NULL, NULL);
}

/* Kept apart from the parser, which libpinfold contains: that library must link without libargon2. */
#include <argon2.h>
#include <assert.h>
#include <openssl/crypto.h>

#include "auth/bytes.h"
#include "auth/password.h"
#include "base/alloc.h"
#include "base/percent.h"

/* The minimum that OWASP's Password Storage Cheat Sheet recommends. */
#define MEMORY_KIB 19456
#define PASSES     2

static void derive(const struct password_user *user, struct slice password,
		   uint8_t out[PASSWORD_HASH_LEN])
{
	int result =
		argon2id_hash_raw(user->passes, user->memory_kib, 1, password.ptr, password.len,
				  user->salt, sizeof(user->salt), out, PASSWORD_HASH_LEN);

	if (result == ARGON2_MEMORY_ALLOCATION_ERROR)
		alloc_failed((size_t)user->memory_kib * 1024);
	assert(result == ARGON2_OK);
}

const char *password_user_text(struct slice name, struct slice password, struct rand *rand,
			       struct arena *mem)
{
	struct password_user user = { .memory_kib = MEMORY_KIB, .passes = PASSES };
	const char *encoded = percent_encode(name, mem);

	if (name.len == 0 || strlen(encoded) > PASSWORD_NAME_MAX || password.len > PASSWORD_MAX)
		return NULL;
	rand_fill(rand, user.salt, sizeof(user.salt));
	derive(&user, password, user.hash);
	return arena_printf(mem, "%s:argon2id:%u:%u:%s:%s", encoded, user.memory_kib, user.passes,
			    hex_text(SLICE_OF(user.salt, sizeof(user.salt)), mem),
			    hex_text(SLICE_OF(user.hash, sizeof(user.hash)), mem));
}

bool password_matches(const struct password_user *user, struct slice password)
{
	uint8_t hash[PASSWORD_HASH_LEN];

	derive(user, password, hash);
	return CRYPTO_memcmp(hash, user->hash, sizeof(hash)) == 0;
}

#include "auth/password.h"

#include <argon2.h>
#include <assert.h>
#include <openssl/crypto.h>

#include "auth/bytes.h"
#include "base/alloc.h"
#include "base/percent.h"

/* The minimum that OWASP's Password Storage Cheat Sheet recommends. */
#define MEMORY_KIB 19456
#define PASSES     2

#define MEMORY_KIB_MAX (256 * 1024)
#define PASSES_MAX     16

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

	if (name.len == 0 || strlen(encoded) > PASSWORD_NAME_MAX)
		return NULL;
	rand_fill(rand, user.salt, sizeof(user.salt));
	derive(&user, password, user.hash);
	return arena_printf(mem, "%s:argon2id:%u:%u:%s:%s", encoded, user.memory_kib, user.passes,
			    hex_text(SLICE_OF(user.salt, sizeof(user.salt)), mem),
			    hex_text(SLICE_OF(user.hash, sizeof(user.hash)), mem));
}

static bool parse_number(struct slice text, uint32_t least, uint32_t most, uint32_t *out)
{
	*out = 0;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9' || *out > most)
			return false;
		*out = *out * 10 + (uint32_t)(text.ptr[i] - '0');
	}
	return *out >= least && *out <= most;
}

bool password_user_parse(struct slice text, struct password_user *out)
{
	out->name = slice_cut(&text, ':');
	for (size_t i = 0; i < out->name.len; i++)
		if (out->name.ptr[i] <= ' ' || out->name.ptr[i] > '~')
			return false;
	if (out->name.len == 0 || out->name.len > PASSWORD_NAME_MAX ||
	    !slice_eq_str(slice_cut(&text, ':'), "argon2id") ||
	    !parse_number(slice_cut(&text, ':'), ARGON2_MIN_MEMORY, MEMORY_KIB_MAX,
			  &out->memory_kib) ||
	    !parse_number(slice_cut(&text, ':'), 1, PASSES_MAX, &out->passes) ||
	    !hex_parse(slice_cut(&text, ':'), out->salt, sizeof(out->salt)))
		return false;
	return hex_parse(text, out->hash, sizeof(out->hash));
}

bool password_matches(const struct password_user *user, struct slice password)
{
	uint8_t hash[PASSWORD_HASH_LEN];

	derive(user, password, hash);
	return CRYPTO_memcmp(hash, user->hash, sizeof(hash)) == 0;
}

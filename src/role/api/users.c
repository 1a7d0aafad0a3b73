#include "role/api/users.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <pthread.h>
#include <stdatomic.h>

#include "auth/password.h"
#include "base/alloc.h"

struct user {
	struct password_user stored;
	atomic_bool known;                    /* `digest` is set, and does not change any more */
	uint8_t digest[SHA256_DIGEST_LENGTH]; /* of the right password, under the key below */
};

struct users {
	pthread_mutex_t hashing;
	uint8_t key[32];
	struct user *at;
	size_t n;
};

struct users *users_new(const char *const *texts, size_t n)
{
	struct users *users = xcalloc(1, sizeof(*users));
	struct rand rand;

	pthread_mutex_init(&users->hashing, NULL);
	rand_init_system(&rand);
	rand_fill(&rand, users->key, sizeof(users->key));
	users->at = xcalloc(n + 1, sizeof(*users->at));
	users->n = n;
	for (size_t i = 0; i < n; i++) {
		bool valid = password_user_parse(slice_str(texts[i]), &users->at[i].stored);

		assert(valid);
	}
	return users;
}

void users_free(struct users *users)
{
	if (!users)
		return;
	pthread_mutex_destroy(&users->hashing);
	xfree(users->at);
	xfree(users);
}

static struct user *find(const struct users *users, struct slice name)
{
	for (size_t i = 0; i < users->n; i++)
		if (slice_eq(users->at[i].stored.name, name))
			return &users->at[i];
	return NULL;
}

bool users_has(const struct users *users, struct slice name)
{
	return find(users, name) != NULL;
}

bool users_check(struct users *users, struct slice name, struct slice password)
{
	struct user *user = find(users, name);
	uint8_t digest[SHA256_DIGEST_LENGTH];

	if (!user)
		return false;
	if (!HMAC(EVP_sha256(), users->key, sizeof(users->key), password.ptr, password.len, digest,
		  NULL))
		alloc_failed(sizeof(digest));
	if (!user->known) {
		pthread_mutex_lock(&users->hashing);
		if (!user->known && password_matches(&user->stored, password)) {
			memcpy(user->digest, digest, sizeof(digest));
			user->known = true;
		}
		pthread_mutex_unlock(&users->hashing);
	}
	return user->known && CRYPTO_memcmp(user->digest, digest, sizeof(digest)) == 0;
}

#include "content/memo.h"

#include <pthread.h>

#include "auth/bytes.h"
#include "base/alloc.h"

#define SLOTS 16384

struct hashed_key { /* the start of its SHA-256 */
	uint64_t slot, tag;
};

struct memo {
	struct clock *clock;
	pthread_mutex_t lock;
	struct entry {
		uint64_t tag;
		int64_t until; /* mono */
		uint32_t value;
	} at[SLOTS];
};

struct memo *memo_new(struct clock *clock)
{
	struct memo *memo = xcalloc(1, sizeof(*memo));

	memo->clock = clock;
	pthread_mutex_init(&memo->lock, NULL);
	return memo;
}

void memo_free(struct memo *memo)
{
	if (!memo)
		return;
	pthread_mutex_destroy(&memo->lock);
	xfree(memo);
}

static struct hashed_key hash(struct slice key)
{
	const struct digest digest = digest_of(key);
	struct hashed_key hashed;

	memcpy(&hashed, digest.bytes, sizeof(hashed));
	hashed.slot %= SLOTS;
	return hashed;
}

bool memo_get(struct memo *memo, struct slice key, uint32_t *value)
{
	const struct hashed_key hashed = hash(key);
	struct entry entry;

	pthread_mutex_lock(&memo->lock);
	entry = memo->at[hashed.slot];
	pthread_mutex_unlock(&memo->lock);
	*value = entry.value;
	return entry.tag == hashed.tag && clock_mono_us(memo->clock) < entry.until;
}

void memo_put(struct memo *memo, struct slice key, uint32_t value, int64_t ttl_us)
{
	const struct hashed_key hashed = hash(key);
	const int64_t until = clock_mono_us(memo->clock) + ttl_us;

	pthread_mutex_lock(&memo->lock);
	memo->at[hashed.slot] = (struct entry){ .tag = hashed.tag, .until = until, .value = value };
	pthread_mutex_unlock(&memo->lock);
}

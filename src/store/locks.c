#include "store/locks.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"

#define FEW 16 /* buckets of one call that need no memory */

void bucket_locks_init(struct bucket_locks *locks)
{
	memset(locks, 0, sizeof(*locks));
	for (size_t i = 0; i < LOCK_GATES; i++) {
		pthread_mutex_init(&locks->gates[i].mutex, NULL);
		pthread_cond_init(&locks->gates[i].freed, NULL);
	}
}

void bucket_locks_destroy(struct bucket_locks *locks)
{
	assert(!memchr(locks->held, true, sizeof(locks->held)));
	for (size_t i = 0; i < LOCK_GATES; i++) {
		pthread_cond_destroy(&locks->gates[i].freed);
		pthread_mutex_destroy(&locks->gates[i].mutex);
	}
}

static int stripe_cmp(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

/* The stripes of some buckets in rising order, each once; *few is used if they fit. */
static uint32_t *stripes_of(const uint32_t *buckets, size_t *n, uint32_t few[FEW])
{
	uint32_t *stripes = *n <= FEW ? few : xcalloc(*n, sizeof(*stripes));
	size_t kept = 0;

	for (size_t i = 0; i < *n; i++)
		stripes[i] = buckets[i] % LOCK_STRIPES;
	if (*n > 1)
		qsort(stripes, *n, sizeof(*stripes), stripe_cmp);
	for (size_t i = 0; i < *n; i++)
		if (kept == 0 || stripes[kept - 1] != stripes[i])
			stripes[kept++] = stripes[i];
	*n = kept;
	return stripes;
}

/* Always in rising order and each stripe once, so two callers never wait for each
 * other. */
void bucket_locks_take(struct bucket_locks *locks, const uint32_t *buckets, size_t n)
{
	uint32_t few[FEW], *stripes = stripes_of(buckets, &n, few);

	for (size_t i = 0; i < n; i++) {
		struct lock_gate *g = &locks->gates[stripes[i] % LOCK_GATES];

		pthread_mutex_lock(&g->mutex);
		g->waiting++;
		while (locks->held[stripes[i]])
			pthread_cond_wait(&g->freed, &g->mutex);
		g->waiting--;
		locks->held[stripes[i]] = true;
		pthread_mutex_unlock(&g->mutex);
	}
	if (stripes != few)
		xfree(stripes);
}

void bucket_locks_release(struct bucket_locks *locks, const uint32_t *buckets, size_t n)
{
	uint32_t few[FEW], *stripes = stripes_of(buckets, &n, few);

	for (size_t i = 0; i < n; i++) {
		struct lock_gate *g = &locks->gates[stripes[i] % LOCK_GATES];

		pthread_mutex_lock(&g->mutex);
		assert(locks->held[stripes[i]]);
		locks->held[stripes[i]] = false;
		if (g->waiting > 0)
			pthread_cond_broadcast(&g->freed);
		pthread_mutex_unlock(&g->mutex);
	}
	if (stripes != few)
		xfree(stripes);
}

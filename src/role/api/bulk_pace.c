#include "role/api/bulk_pace.h"

#include <pthread.h>

#include "base/alloc.h"

#define SENDERS          64 /* those with the most lines */
#define MESSAGES_PER_PIN 4  /* a hint, and the reports of three copies */

struct sender {
	uint64_t owner; /* a hash of its name */
	uint64_t lines;
};

struct bulk_pace {
	pthread_mutex_t lock;
	struct sender senders[SENDERS];
	int64_t period; /* in half-lives, to which the counts are reduced */
};

struct bulk_pace *bulk_pace_new(void)
{
	struct bulk_pace *pace = xcalloc(1, sizeof(*pace));

	pthread_mutex_init(&pace->lock, NULL);
	return pace;
}

void bulk_pace_free(struct bulk_pace *pace)
{
	if (pace)
		pthread_mutex_destroy(&pace->lock);
	xfree(pace);
}

static void decay(struct bulk_pace *pace, int64_t now_us)
{
	const int64_t halvings = now_us / BULK_HALF_LIFE_US - pace->period;

	if (halvings <= 0)
		return;
	for (struct sender *s = pace->senders; s < pace->senders + SENDERS; s++)
		s->lines = halvings < 64 ? s->lines >> halvings : 0;
	pace->period += halvings;
}

/* The owner's entry, or else the one with the fewest lines. */
static struct sender *find(struct bulk_pace *pace, uint64_t owner)
{
	struct sender *least = pace->senders;

	for (struct sender *s = pace->senders; s < pace->senders + SENDERS; s++) {
		if (s->owner == owner)
			return s;
		if (s->lines < least->lines)
			least = s;
	}
	return least;
}

void bulk_pace_add(struct bulk_pace *pace, struct slice owner, size_t lines, int64_t now_us)
{
	const uint64_t hash = slice_hash(owner);
	struct sender *s;

	pthread_mutex_lock(&pace->lock);
	decay(pace, now_us);
	s = find(pace, hash);
	if (s->owner != hash)
		*s = (struct sender){ .owner = hash };
	s->lines += lines;
	pthread_mutex_unlock(&pace->lock);
}

bool bulk_pace_delays(struct bulk_pace *pace, struct slice owner, uint64_t waiting, int64_t now_us)
{
	const uint64_t hash = slice_hash(owner);
	const struct sender *s;
	uint64_t lines;

	if (waiting < BULK_BACKLOG_MIN)
		return false;
	pthread_mutex_lock(&pace->lock);
	decay(pace, now_us);
	s = find(pace, hash);
	lines = s->owner == hash ? s->lines : 0;
	pthread_mutex_unlock(&pace->lock);
	return lines * MESSAGES_PER_PIN >= waiting;
}

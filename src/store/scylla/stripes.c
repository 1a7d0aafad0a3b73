#include "store/scylla/stripes.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "cql/token.h"
#include "store/scylla/log_stripes.h"

#define STEPS 8 /* counts of 2, 4, ... STRIPES_MAX */

struct schedule {
	struct slice owner;
	int64_t from_ms[STEPS]; /* of 2 << i stripes; INT64_MAX: never */
	unsigned additions;     /* to its totals by this process */
};

struct stripes {
	uint8_t key[SIPHASH_KEY_LEN];
	pthread_mutex_t mutex; /* guards all below */
	struct arena *mem;
	struct schedule *schedules; /* sorted by owner */
	size_t n, cap;
};

unsigned stripes_for(uint64_t pins, uint64_t pins_per_stripe)
{
	unsigned count = 1;

	while (count < STRIPES_MAX && pins > count * pins_per_stripe)
		count *= 2;
	return count;
}

struct stripes *stripes_new(void)
{
	struct stripes *s = xcalloc(1, sizeof(*s));

	pthread_mutex_init(&s->mutex, NULL);
	s->mem = arena_new();
	return s;
}

void stripes_free(struct stripes *s)
{
	if (!s)
		return;
	pthread_mutex_destroy(&s->mutex);
	arena_free(s->mem);
	xfree(s);
}

void stripes_set_key(struct stripes *s, const uint8_t key[SIPHASH_KEY_LEN])
{
	memcpy(s->key, key, sizeof(s->key));
}

/* Returns NULL if the owner has no schedule; *at is then where it would be inserted. */
static struct schedule *find(const struct stripes *s, struct slice owner, size_t *at)
{
	size_t end = s->n;

	for (*at = 0; *at < end;) {
		size_t middle = *at + (end - *at) / 2;
		int order = slice_cmp(s->schedules[middle].owner, owner);

		if (order == 0)
			return &s->schedules[middle];
		if (order < 0)
			*at = middle + 1;
		else
			end = middle;
	}
	return NULL;
}

static struct schedule *insert(struct stripes *s, struct slice owner, size_t at)
{
	struct schedule *schedule;

	s->schedules = arena_grow(s->mem, s->schedules, s->n, &s->cap, sizeof(*s->schedules));
	schedule = &s->schedules[at];
	memmove(schedule + 1, schedule, (s->n++ - at) * sizeof(*schedule));
	*schedule = (struct schedule){ .owner = arena_copy(s->mem, owner) };
	for (unsigned i = 0; i < STEPS; i++)
		schedule->from_ms[i] = INT64_MAX;
	return schedule;
}

void stripes_add(struct stripes *s, struct slice owner, struct stripe_step step)
{
	struct schedule *schedule;
	size_t at;

	pthread_mutex_lock(&s->mutex);
	schedule = find(s, owner, &at);
	if (!schedule)
		schedule = insert(s, owner, at);
	for (unsigned i = 0; i < STEPS; i++)
		if (step.count == 2U << i && schedule->from_ms[i] == INT64_MAX)
			schedule->from_ms[i] = step.from_ms;
	pthread_mutex_unlock(&s->mutex);
}

static struct stripe_step step_at(const struct schedule *schedule, int64_t ms)
{
	for (unsigned i = STEPS; schedule && i-- > 0;)
		if (schedule->from_ms[i] <= ms && schedule->from_ms[i] != INT64_MAX)
			return (struct stripe_step){ 2U << i, schedule->from_ms[i] };
	return (struct stripe_step){ 1, 0 };
}

struct stripe_step stripes_at(struct stripes *s, struct slice owner, int64_t ms)
{
	struct stripe_step step;
	size_t at;

	pthread_mutex_lock(&s->mutex);
	step = step_at(find(s, owner, &at), ms);
	pthread_mutex_unlock(&s->mutex);
	return step;
}

uint16_t stripes_next_writer(struct stripes *s, struct slice owner, uint16_t writer, int64_t now_ms)
{
	struct schedule *schedule;
	unsigned slot = 0;
	size_t at;

	pthread_mutex_lock(&s->mutex);
	schedule = find(s, owner, &at);
	if (schedule) {
		unsigned count = step_at(schedule, now_ms).count;

		count = count < SHARDS ? count : SHARDS;
		slot = schedule->additions++ % count * (SHARDS / count);
	}
	pthread_mutex_unlock(&s->mutex);
	return (uint16_t)(writer | slot << TOTAL_WRITER_BITS);
}

uint8_t stripes_of_id(const struct ulid *id, unsigned count)
{
	uint64_t hash = (uint64_t)cql_token(SLICE_OF(id->bytes, sizeof(id->bytes)));

	return (uint8_t)(hash >> 56 & ~(STRIPES_MAX / count - 1));
}

static uint8_t stripe_of_pin(struct stripes *s, struct slice owner, const struct ulid *id)
{
	return stripes_of_id(id, stripes_at(s, owner, ulid_ms(id)).count);
}

static uint8_t stripe_of_cid(const struct stripes *s, struct slice cid)
{
	return layout_shard_stripe(bucket_shard(cid_bucket(s->key, cid)));
}

uint8_t stripes_of_row(struct stripes *s, enum table table, const void *row)
{
	const struct owner_pin *pin = row;
	const struct tag_pin *tag = row;

	if (table == TABLE_WAKE)
		return stripe_of_cid(s, ((const struct wake *)row)->cid);
	if (table == TABLE_PIN_TTL_QUEUE)
		return stripe_of_cid(s, ((const struct ttl_row *)row)->cid);
	if (table == TABLE_OWNER_PINS)
		return stripe_of_pin(s, pin->owner, &pin->request_id);
	if (table == TABLE_TAGS_INDEX)
		return stripe_of_pin(s, tag->owner, &tag->request_id);
	if (table == TABLE_EVENT_LOG)
		return log_copies_of(s, row).stripes[0];
	return layout_key_stripe(table, row);
}

int64_t stripes_token(struct stripes *s, enum table table, const void *row)
{
	return layout_in_stripe(table, layout_tokens(table, row, table_schema(table)->n_key).first,
				stripes_of_row(s, table, row));
}

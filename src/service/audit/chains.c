#include "service/audit/chains.h"

#include <endian.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"

struct chain {
	struct chain *next; /* in the idle list */
	char id[17];
	uint8_t unique[8]; /* the bytes of `id` */
	uint8_t shard;
	int64_t seq, at; /* of the last record; seq 0: the next record starts a chain */
	struct digest hash;
};

struct head { /* of a chain, not yet in a checkpoint */
	char id[17];
	int64_t seq, at;
	struct digest hash;
};

struct chains {
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct secrets *secrets;
	pthread_mutex_t lock; /* guards the idle lists, the count and the heads */
	struct chain *idle[AUDIT_SHARDS];
	uint64_t records; /* that were begun, from a random start; it selects the shard */
	struct buf heads; /* of struct head */
	struct event_row checkpoint; /* the key of the last one; `at` 0: there is none */
};

struct chains *chains_new(struct store *store, struct clock *clock, struct rand *rand,
			  struct secrets *secrets)
{
	struct chains *chains = xcalloc(1, sizeof(*chains));

	*chains = (struct chains){ store, clock, rand, secrets };
	pthread_mutex_init(&chains->lock, NULL);
	return chains;
}

void chains_free(struct chains *chains)
{
	if (!chains)
		return;
	for (size_t shard = 0; shard < AUDIT_SHARDS; shard++)
		while (chains->idle[shard]) {
			struct chain *chain = chains->idle[shard];

			chains->idle[shard] = chain->next;
			xfree(chain);
		}
	buf_free(&chains->heads);
	pthread_mutex_destroy(&chains->lock);
	xfree(chains);
}

/* Called with the lock held.  Keeps the newest head of each chain. */
static void note_head(struct chains *chains, const struct head *head)
{
	struct head *heads = (void *)chains->heads.ptr;

	for (size_t i = chains->heads.len / sizeof(*head); i-- > 0;) {
		if (strcmp(heads[i].id, head->id) != 0)
			continue;
		if (head->seq > heads[i].seq)
			heads[i] = *head;
		return;
	}
	buf_add(&chains->heads, head, sizeof(*head));
}

static struct chain *take_chain(struct chains *chains)
{
	struct chain *chain;
	uint8_t shard;

	pthread_mutex_lock(&chains->lock);
	if (chains->records == 0)
		chains->records = rand_below(chains->rand, AUDIT_SHARDS) * AUDIT_SHARD_RECORDS;
	shard = (uint8_t)(chains->records++ / AUDIT_SHARD_RECORDS % AUDIT_SHARDS);
	chain = chains->idle[shard];
	if (chain)
		chains->idle[shard] = chain->next;
	pthread_mutex_unlock(&chains->lock);
	if (!chain) {
		chain = xcalloc(1, sizeof(*chain));
		chain->shard = shard;
	}
	return chain;
}

static void return_chain(struct chains *chains, struct chain *chain)
{
	struct head head = { .seq = chain->seq, .at = chain->at, .hash = chain->hash };

	memcpy(head.id, chain->id, sizeof(head.id));
	pthread_mutex_lock(&chains->lock);
	if (head.seq > 0)
		note_head(chains, &head);
	chain->next = chains->idle[chain->shard];
	chains->idle[chain->shard] = chain;
	pthread_mutex_unlock(&chains->lock);
}

static struct event_row row_at(uint8_t shard, int64_t at, const uint8_t random[8])
{
	return (struct event_row){
		.stream = AUDIT_STREAM,
		.shard = shard,
		.at = at,
		.id = ulid_make(at / US_PER_MS, (unsigned)(at % US_PER_MS), 0, random),
	};
}

/* Moves the chain to its next record, or starts a new chain. */
static void advance(struct chains *chains, struct chain *chain)
{
	int64_t now = clock_wall_us(chains->clock);
	int64_t at = now > chain->at ? now : chain->at + 1;

	if (chain->seq == 0 || audit_hour_start(at) != audit_hour_start(chain->at) ||
	    audit_hour_start(at) != audit_hour_start(now)) {
		uint64_t id = rand_u64(chains->rand);

		*chain = (struct chain){ .shard = chain->shard };
		snprintf(chain->id, sizeof(chain->id), "%016" PRIx64, id);
		id = htobe64(id);
		memcpy(chain->unique, &id, sizeof(id));
		at = now;
	}
	chain->seq++;
	chain->at = at;
}

struct chain *chains_begin(struct chains *chains, struct slice owner, struct slice object,
			   struct arena *mem, struct event_row *row)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	struct chain *chain = take_chain(chains);

	advance(chains, chain);
	*row = row_at(chain->shard, chain->at, chain->unique);
	row->subject = owner;
	buf_reserve(&body, object.len + 128);
	buf_printf(&body, "{\"chain\":\"%s\",\"seq\":%" PRIi64 ",", chain->id, chain->seq);
	buf_add(&body, object.ptr + 1, object.len - 1);
	chain->hash = audit_record_hash(&chain->hash, row, buf_slice(&body));
	buf_add_slice(&body, digest_slice(&chain->hash));
	row->body = arena_copy(mem, buf_slice(&body));
	return chain;
}

void chains_end(struct chains *chains, struct chain *chain, bool written)
{
	if (!written)
		chain->seq = 0;
	return_chain(chains, chain);
}

bool chains_append(struct chains *chains, struct slice owner, struct slice object, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row row;
	struct chain *chain = chains_begin(chains, owner, object, mem, &row);
	bool ok = store_append(chains->store, &row, 1, err);

	chains_end(chains, chain, ok);
	return ok;
}

/* Lists the heads of one hour, and names the previous checkpoint so that its removal shows. */
static bool write_checkpoint(struct chains *chains, const struct head *heads, size_t n,
			     struct err *err)
{
	const struct versioned_key key = secrets_current(chains->secrets, SECRET_AUDIT_KEY);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf body = { 0 };
	char previous[ULID_TEXT_MAX];
	struct event_row row;
	struct digest mac;
	uint8_t random[8];
	int64_t at = 0;

	buf_printf(&body, "{\"key_version\":%u,", key.version);
	if (chains->checkpoint.at > 0) {
		ulid_text(&chains->checkpoint.id, previous);
		buf_printf(&body, "\"previous\":\"%s\",", previous);
	}
	buf_add_str(&body, "\"heads\":{");
	for (size_t i = 0; i < n; i++) {
		buf_printf(&body, "%s\"%s\":{\"seq\":%" PRIi64 ",\"hash\":\"%s\"}", i ? "," : "",
			   heads[i].id, heads[i].seq, hex_text(digest_slice(&heads[i].hash), mem));
		at = heads[i].at > at ? heads[i].at : at;
	}
	buf_add_str(&body, "}}");
	rand_fill(chains->rand, random, sizeof(random));
	row = row_at(AUDIT_CHECKPOINT_SHARD, at, random);
	mac = audit_checkpoint_seal(&key.key, &row, buf_slice(&body));
	buf_add_slice(&body, digest_slice(&mac));
	row.body = buf_slice(&body);
	if (!store_append(chains->store, &row, 1, err))
		return false;
	chains->checkpoint = (struct event_row){ .at = row.at, .id = row.id };
	return true;
}

static int compare_heads(const void *a, const void *b)
{
	int64_t x = ((const struct head *)a)->at, y = ((const struct head *)b)->at;

	return (x > y) - (x < y);
}

bool chains_checkpoint(struct chains *chains, struct err *err)
{
	CLEANUP(buf_free) struct buf taken = { 0 };
	struct head *heads;
	size_t n, done = 0;

	pthread_mutex_lock(&chains->lock);
	taken = chains->heads;
	chains->heads = (struct buf){ 0 };
	pthread_mutex_unlock(&chains->lock);
	heads = (void *)taken.ptr;
	n = taken.len / sizeof(*heads);
	if (n == 0)
		return true;
	qsort(heads, n, sizeof(*heads), compare_heads);
	while (done < n) {
		size_t end = done;

		while (end < n &&
		       audit_hour_start(heads[end].at) == audit_hour_start(heads[done].at))
			end++;
		if (!write_checkpoint(chains, heads + done, end - done, err))
			break;
		done = end;
	}
	pthread_mutex_lock(&chains->lock);
	for (size_t i = done; i < n; i++)
		note_head(chains, &heads[i]);
	pthread_mutex_unlock(&chains->lock);
	return done == n;
}

#include "role/worker/read_queue.h"

#include "base/alloc.h"
#include "model/copy_status.h"

struct recent {
	int64_t until_us; /* mono */
	enum pin_mode mode;
	enum recent_read result;
};

static struct slice key_of(const struct read_queue *q, const struct cid *cid,
			   struct salted_cid *key)
{
	return salted_cid(q->salt, cid_slice(cid), key);
}

void read_queue_init(struct read_queue *q, uint64_t salt)
{
	*q = (struct read_queue){ .salt = salt };
	turn_init(&q->turn, NULL, NULL);
}

void read_queue_clear(struct read_queue *q)
{
	while (q->queued.n > 0)
		read_queue_remove(q, map_first(&q->queued));
	map_free(&q->queued);
	map_free(&q->recent);
	turn_deinit(&q->turn);
	turn_init(&q->turn, NULL, NULL);
}

struct queued_read *read_queue_find(const struct read_queue *q, const struct cid *cid)
{
	struct salted_cid key;

	return map_get(&q->queued, key_of(q, cid, &key));
}

static bool any_entry(const struct turn_entry *e UNUSED)
{
	return true;
}

struct queued_read *read_queue_add(struct read_queue *q, const struct cid *cid,
				   const struct copy *copy, struct slice owner, size_t max)
{
	struct queued_read *read = read_queue_find(q, cid);
	struct turn_entry *spare;
	struct salted_cid key;

	if (read)
		return read;
	spare = q->queued.n >= max ? turn_spare(&q->turn, any_entry) : NULL;
	if (spare)
		read_queue_remove(q, CONTAINER_OF(spare, struct queued_read, turn));
	read = map_ensure(&q->queued, key_of(q, cid, &key), sizeof(*read));
	*read = (struct queued_read){ .cid = *cid,
				      .gen = copy->gen,
				      .mode = (enum pin_mode)copy->mode,
				      .was_skipped = copy_check(copy) == CHECK_SKIPPED };
	turn_add_fresh(&q->turn, &read->turn, owner, 0, copy->assigned_at);
	return read;
}

void read_queue_attach(struct queued_read *read, const struct bus_confirm *query)
{
	size_t i = 0;

	while (i < read->n_queries && read->queries[i].sender != query->sender)
		i++;
	if (i == read->n_queries)
		read->queries = xrealloc(read->queries, ++read->n_queries * sizeof(*query));
	read->queries[i] = *query;
}

struct queued_read *read_queue_next(struct read_queue *q)
{
	struct turn_entry *e = turn_next(&q->turn, 0, TURN_OF_ALL);

	return e ? CONTAINER_OF(e, struct queued_read, turn) : NULL;
}

void read_queue_remove(struct read_queue *q, struct queued_read *read)
{
	turn_remove(&q->turn, &read->turn);
	xfree(read->queries);
	map_remove(&q->queued, read);
}

void recent_note(struct read_queue *q, const struct cid *cid, enum pin_mode mode,
		 enum recent_read result, int64_t now_us)
{
	struct recent *entry;
	struct salted_cid key;

	recent_forget(q, cid);
	while ((entry = map_first(&q->recent)) &&
	       (entry->until_us < now_us || q->recent.n >= READS_RECENT_MAX))
		map_remove(&q->recent, entry);
	entry = map_ensure(&q->recent, key_of(q, cid, &key), sizeof(*entry));
	*entry = (struct recent){
		.until_us = now_us + (result == RECENT_WHOLE ? READ_WHOLE_US : READ_FAILED_US),
		.mode = mode,
		.result = result,
	};
}

enum recent_read recent_find(const struct read_queue *q, const struct cid *cid, enum pin_mode mode,
			     int64_t now_us)
{
	struct salted_cid key;
	const struct recent *entry = map_get(&q->recent, key_of(q, cid, &key));

	if (!entry || entry->until_us < now_us || entry->mode < mode)
		return RECENT_NONE;
	return entry->result;
}

void recent_forget(struct read_queue *q, const struct cid *cid)
{
	struct recent *entry;
	struct salted_cid key;

	if (!cid) {
		map_free(&q->recent);
		return;
	}
	entry = map_get(&q->recent, key_of(q, cid, &key));
	if (entry)
		map_remove(&q->recent, entry);
}

#include "store/write_merger.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/map.h"

struct merged_partition { /* exists while it has a group in flight */
	struct write_group
		*flying; /* the last that was sent, so a stuck one holds up only one other */
	struct write_group *waiting; /* may be NULL */
};

struct write_merger {
	size_t max_statements, max_bytes;
	pthread_mutex_t lock;
	struct map partitions;
};

bool write_merger_applies(enum table table)
{
	if (table == TABLE_OWNER_PINS || table == TABLE_TAGS_INDEX)
		return true;
	return table == TABLE_OWNER_TOTALS || table == TABLE_EVENT_LOG;
}

struct write_merger *write_merger_new(size_t max_statements, size_t max_bytes)
{
	struct write_merger *merger = xcalloc(1, sizeof(*merger));

	merger->max_statements = max_statements;
	merger->max_bytes = max_bytes;
	pthread_mutex_init(&merger->lock, NULL);
	return merger;
}

void write_merger_free(struct write_merger *merger)
{
	if (!merger)
		return;
	assert(merger->partitions.n == 0);
	map_free(&merger->partitions);
	pthread_mutex_destroy(&merger->lock);
	xfree(merger);
}

static void join(struct write_group *group, struct write_part *part)
{
	STAILQ_INSERT_TAIL(&group->parts, part, link);
	group->n_parts++;
	group->statements += part->statements;
	group->bytes += part->bytes;
}

struct write_group *write_group_of(struct write_part *part)
{
	struct write_group *group = xcalloc(1, sizeof(*group));

	STAILQ_INIT(&group->parts);
	join(group, part);
	return group;
}

/* Whether the part fits beside so many statements and bytes. */
static bool fits(const struct write_merger *merger, const struct write_part *part,
		 size_t statements, size_t bytes)
{
	return statements + part->statements <= merger->max_statements &&
	       bytes + part->bytes <= merger->max_bytes;
}

static struct write_group *send_waiting(struct merged_partition *partition)
{
	struct write_group *group = TAKE(partition->waiting);
	struct write_part *part;

	STAILQ_FOREACH(part, &group->parts, link)
	{
		part->waits_in = NULL;
	}
	if (partition->flying)
		partition->flying->partition = NULL;
	return partition->flying = group;
}

struct write_group *write_merger_add(struct write_merger *merger, struct slice key,
				     struct write_part *part)
{
	struct write_group *to_send = NULL, *waiting;
	struct merged_partition *partition;

	part->waits_in = NULL;
	if (!fits(merger, part, part->statements, part->bytes)) /* waiting would gain little */
		return write_group_of(part);
	pthread_mutex_lock(&merger->lock);
	partition = map_ensure(&merger->partitions, key, sizeof(*partition));
	waiting = partition->waiting;
	if (waiting && !fits(merger, part, waiting->statements, waiting->bytes))
		to_send = send_waiting(partition);
	if (partition->waiting) {
		join(partition->waiting, part);
	} else {
		partition->waiting = write_group_of(part);
		partition->waiting->partition = partition;
	}
	part->waits_in = partition->waiting;
	waiting = partition->waiting;
	/* The next part is probably as large as this one. */
	if (!partition->flying || !fits(merger, part, waiting->statements, waiting->bytes))
		to_send = send_waiting(partition);
	pthread_mutex_unlock(&merger->lock);
	return to_send;
}

struct write_group *write_merger_hurry(struct write_merger *merger, struct write_part *part)
{
	struct write_group *group = NULL;

	pthread_mutex_lock(&merger->lock);
	if (part->waits_in)
		group = send_waiting(part->waits_in->partition);
	pthread_mutex_unlock(&merger->lock);
	return group;
}

struct write_group *write_merger_landed(struct write_merger *merger, struct write_group *group)
{
	struct merged_partition *partition;
	struct write_group *next = NULL;

	pthread_mutex_lock(&merger->lock);
	partition = group->partition;
	assert(!partition || partition->flying == group);
	if (partition && partition->waiting)
		next = send_waiting(partition);
	else if (partition)
		map_remove(&merger->partitions, partition);
	pthread_mutex_unlock(&merger->lock);
	return next;
}

#include "store/scylla/merged_writes.h"

#include <errno.h>
#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"

/* Writes that replace each other never fill a batch.  Without this limit their callers would wait for most of a
 * round trip, which at 20 ms costs a tenth of the rate. */
#define OVERWRITERS_MAX 4

struct group_call { /* of one group */
	struct cql_call call;
	struct cql *db;
	struct write_merger *merger;
	struct write_group *group;
	struct cql_batch_item items[];
};

void call_set_items(struct cql_call *call, const struct cql_batch_item *items, size_t n)
{
	if (n > 1) {
		call->batch = items;
		call->n_batch = (uint16_t)n;
	} else {
		call->statement = items->statement;
		call->values = items->values;
		call->n_values = items->n_values;
	}
}

static struct merged_part *part_of(struct write_part *part)
{
	return CONTAINER_OF(part, struct merged_part, part);
}

static bool is_overwritten(const struct write_group *group, uint32_t row, int64_t version)
{
	struct write_part *each;

	STAILQ_FOREACH(each, &group->parts, link)
	{
		const struct merged_part *other = part_of(each);

		for (size_t i = 0; other->rows && other->version > version && i < other->n_items;
		     i++)
			if (other->rows[i] == row)
				return true;
	}
	return false;
}

static void answered(struct cql_call *call, struct cql_rows *rows, const struct err *err);

/* `group` may be NULL. */
static void send_group(struct cql *db, struct write_merger *merger, struct write_group *group)
{
	struct write_part *each;
	struct group_call *r;
	size_t n = 0;

	if (!group)
		return;
	STAILQ_FOREACH(each, &group->parts, link)
	{
		n += part_of(each)->n_items;
	}
	r = xmalloc(sizeof(*r) + n * sizeof(*r->items));
	*r = (struct group_call){ .call = { .idempotent = true, .done = answered },
				  .db = db,
				  .merger = merger,
				  .group = group };
	n = 0;
	STAILQ_FOREACH(each, &group->parts, link)
	{
		const struct merged_part *p = part_of(each);

		for (size_t i = 0; i < p->n_items; i++)
			if (!p->rows || !is_overwritten(group, p->rows[i], p->version))
				r->items[n++] = p->items[i];
	}
	call_set_items(&r->call, r->items, n);
	cql_start(db, &r->call);
}

/* The part may be gone when this returns. */
static void finish(struct merged_part *part, const struct err *err)
{
	struct merged_writes *w = part->writes;

	pthread_mutex_lock(&w->lock);
	if (err && (!w->err.code || err->code == ERR_TIMEOUT))
		w->err = *err;
	if (--w->left == 0)
		pthread_cond_signal(&w->landed);
	pthread_mutex_unlock(&w->lock);
}

static void answered(struct cql_call *call, struct cql_rows *rows UNUSED, const struct err *err)
{
	struct group_call *r = CONTAINER_OF(call, struct group_call, call);
	const bool splits = err && err->code == ERR_INVALID && r->group->n_parts > 1;
	struct write_part *each;

	send_group(r->db, r->merger, write_merger_landed(r->merger, r->group));
	while ((each = STAILQ_FIRST(&r->group->parts))) {
		STAILQ_REMOVE_HEAD(&r->group->parts, link);
		if (splits)
			send_group(r->db, r->merger, write_group_of(each));
		else
			finish(part_of(each), err);
	}
	xfree(r->group);
	xfree(r);
}

static int64_t mono_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * US_PER_S + now.tv_nsec / 1000;
}

void merged_writes_start(struct merged_writes *w)
{
	pthread_condattr_t monotonic;

	pthread_mutex_init(&w->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&w->landed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	w->left = w->n;
	w->err.code = ERR_NONE;
	w->hurry_at = mono_us() + MERGE_WAIT_MAX_US;
	for (struct merged_part *p = w->parts; p < w->parts + w->n; p++) {
		p->writes = w;
		p->part = (struct write_part){ 0 };
		p->part.statements = p->rows ? BATCH_MAX / OVERWRITERS_MAX : 0;
		for (size_t i = 0; !p->rows && i < p->n_items; i++) {
			p->part.statements++;
			p->part.bytes += p->items[i].values.len;
		}
		send_group(w->db, w->merger, write_merger_add(w->merger, p->partition, &p->part));
	}
}

/* Returns false if `until` has passed first.  It may be NULL. */
static bool await_parts(struct merged_writes *w, const struct timespec *until)
{
	bool done;
	int rc = 0;

	pthread_mutex_lock(&w->lock);
	while (w->left > 0 && rc != ETIMEDOUT)
		rc = until ? pthread_cond_timedwait(&w->landed, &w->lock, until)
			   : pthread_cond_wait(&w->landed, &w->lock);
	done = w->left == 0;
	pthread_mutex_unlock(&w->lock);
	return done;
}

bool merged_writes_wait(struct merged_writes *w, struct err *err)
{
	const struct timespec until = { .tv_sec = w->hurry_at / US_PER_S,
					.tv_nsec = w->hurry_at % US_PER_S * 1000 };

	if (!await_parts(w, &until)) {
		for (size_t i = 0; i < w->n; i++)
			send_group(w->db, w->merger,
				   write_merger_hurry(w->merger, &w->parts[i].part));
		await_parts(w, NULL);
	}
	pthread_cond_destroy(&w->landed);
	pthread_mutex_destroy(&w->lock);
	if (w->err.code)
		*err = w->err;
	return !w->err.code;
}

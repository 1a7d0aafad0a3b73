#include "store/scylla/backend.h"

#include <unistd.h>

#include "base/log.h"
#include "store/scylla/among.h"
#include "store/scylla/grants.h"
#include "store/scylla/layout.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/merge.h"
#include "store/scylla/notes.h"
#include "store/scylla/tables.h"

#define DENIED_US US_PER_S

bool scylla_may_write(const struct store_scylla *s, struct err *err)
{
	return !s->may_write || s->may_write(s->may_write_ctx, err);
}

/* Users were told before what is wrong with what they ask for.  What the database finds invalid is up
 * to its operator: a table is not as it was made, or a guardrail is lower than our limits. */
bool scylla_answered(bool ok, struct err *err)
{
	if (!ok && err->code == ERR_INVALID)
		err->code = ERR_INTERNAL;
	return ok || grants_explain(err);
}

/* Each new pin asks whether its CID is on the deny list, and most clusters have none: whether it was
 * ever used is asked once a second, and before each listing. */
static bool may_be_there(struct store_scylla *s, const struct store_query *q, bool *may,
			 struct err *err)
{
	int64_t now, used;

	*may = q->table != TABLE_DENY_LIST || s->deny_used;
	if (*may)
		return true;
	now = clock_mono_us(s->clock);
	if (q->n_equal > 0 && now < s->deny_unused_until)
		return true;
	if (!note_get(s->db, s->keyspace, NOTE_DENY_LIST_USED, &used, err))
		return false;
	*may = used != 0;
	if (*may)
		s->deny_used = true;
	else
		s->deny_unused_until = now + DENIED_US;
	return true;
}

bool scylla_deny_list_used(struct store_backend *b, bool *used, struct err *err)
{
	const struct store_query lookup = { .table = TABLE_DENY_LIST, .n_equal = 1 };

	return scylla_answered(may_be_there(scylla_of(b), &lookup, used, err), err);
}

static bool has_stripe_counts(struct store_scylla *s, enum table table, struct err *err)
{
	return layout_striping(table) != STRIPED_BY_OWNER ||
	       stripe_table_refresh(&s->stripe_table, err);
}

bool scylla_has_stream_stripes(struct store_scylla *s, const struct event_row *key, struct err *err)
{
	return log_schedule(key->stream).len == 0 || stripe_table_refresh(&s->stripe_table, err);
}

bool scylla_prepare_read(struct store_scylla *s, const struct store_query *q, struct err *err)
{
	if (q->table == TABLE_EVENT_LOG && q->n_equal > 0)
		return scylla_has_stream_stripes(s, q->equal, err);
	return has_stripe_counts(s, q->table, err);
}

bool scylla_prepare_write(struct store_scylla *s, enum table table, struct err *err)
{
	if (table != TABLE_DENY_LIST)
		return has_stripe_counts(s, table, err);
	if (s->deny_noted)
		return true;
	if (!note_set(s->db, s->keyspace, NOTE_DENY_LIST_USED, 1, err))
		return false;
	usleep(DENIED_US); /* until no other process believes that the list is unused */
	s->deny_noted = s->deny_used = true;
	return true;
}

bool scylla_read(struct store_backend *b, const struct store_query *q, store_row_fn *each,
		 void *ctx, struct err *err)
{
	const struct store_reading what = { q, each, ctx };
	struct store_scylla *s = scylla_of(b);
	bool may;

	if (q->among)
		return scylla_answered(among_read(&s->source, &what, err), err);
	return scylla_answered(scylla_prepare_read(s, q, err) && may_be_there(s, q, &may, err) &&
				       (!may || merge_read(&s->source, &what, err)),
			       err);
}

int64_t scylla_next_timestamp(struct store_scylla *s)
{
	int64_t now = clock_wall_us(s->clock);

	pthread_mutex_lock(&s->lock);
	s->dated = now > s->dated ? now : s->dated + 1;
	now = s->dated;
	pthread_mutex_unlock(&s->lock);
	return now;
}

#include "store/scylla/spread.h"

#include "base/log.h"
#include "cql/token.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/raw.h"

#define SAMPLES_PER_STRIPE 1024
#define SKEW_US            (30 * US_PER_MIN) /* between two processes, as start-up allows */

static bool add_pins(void *ctx, const void *row)
{
	*(int64_t *)ctx += ((const struct owner_total *)row)->pins;
	return true;
}

static bool count_pins(const struct spread *s, struct slice owner, uint64_t *out, struct err *err)
{
	const struct owner_total key = { .owner = owner };
	const struct store_query query = { .table = TABLE_OWNER_TOTALS,
					   .equal = &key,
					   .n_equal = 1 };
	int64_t pins = 0;

	if (!s->store->ops->read(s->store, &query, add_pins, &pins, err))
		return false;
	*out = pins > 0 ? (uint64_t)pins : 0;
	return true;
}

static bool move_past_pin(void *ctx, const void *row)
{
	int64_t *from_ms = ctx, ms = ulid_ms(&((const struct owner_pin *)row)->request_id);

	if (ms >= *from_ms)
		*from_ms = ms + 1;
	return false;
}

/* When a step can start: after the delay, and after the newest pin, in case that is dated in the
 * future. */
static bool find_start(const struct spread *s, struct slice owner, int64_t delay_us,
		       int64_t *from_ms, struct err *err)
{
	const struct owner_pin key = { .owner = owner };
	const struct store_query newest = {
		.table = TABLE_OWNER_PINS, .equal = &key, .n_equal = 1, .limit = 1
	};

	*from_ms = (clock_wall_us(s->table->clock) + delay_us) / US_PER_MS;
	return s->store->ops->read(s->store, &newest, move_past_pin, from_ms, err);
}

static void log_step(struct slice owner, unsigned count, bool delayed)
{
	log_info("the pins of owner %.*s will be spread over %u token ranges%s", SLICE_FMT(owner),
		 count, delayed ? " once all processes know of them" : "");
}

static bool add_delayed_step(const struct spread *s, struct slice owner, unsigned count,
			     struct err *err)
{
	struct stripe_step step = { .count = count };

	if (!find_start(s, owner, STRIPE_DELAY_US, &step.from_ms, err) ||
	    !stripe_table_add(s->table, owner, step, err))
		return false;
	log_step(owner, count, true);
	return true;
}

/* *count is 0 if the owner has enough stripes for `more` further pins. */
static bool stripes_needed(const struct spread *s, struct slice owner, uint64_t more,
			   unsigned *count, struct err *err)
{
	uint64_t pins;

	if (!count_pins(s, owner, &pins, err))
		return false;
	*count = stripes_for(pins + more, s->stripe_pins);
	if (*count <= stripes_at(s->table->stripes, owner, INT64_MAX).count)
		*count = 0;
	return true;
}

static bool is_sampled(const struct spread *s, const struct store_write *w)
{
	const struct owner_pin *pin = w->row;

	return w->table == TABLE_OWNER_PINS && w->kind == WRITE_PUT &&
	       (uint64_t)cql_token(SLICE_OF(&pin->request_id, sizeof(pin->request_id))) %
			       (s->stripe_pins / SAMPLES_PER_STRIPE + 1) ==
		       0;
}

static void spread_owners(const struct spread *s, const struct store_write *writes, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct owner_pin *pin = writes[i].row;
		unsigned count;
		struct err err;

		if (!is_sampled(s, &writes[i]))
			continue;
		if (!stripes_needed(s, pin->owner, 0, &count, &err) ||
		    (count > 0 && !add_delayed_step(s, pin->owner, count, &err)))
			log_err(LOG_WARN, &err, "cannot update the stripes of an owner");
		return;
	}
}

/* A step is final, so the database's clock dates it, in case this machine's is wrong. */
static bool add_audit_step(const struct spread *s, unsigned count, struct err *err)
{
	struct stripe_step step = { .count = count };
	int64_t now_us;

	if (!raw_time(s->table->db, &now_us, err))
		return false;
	step.from_ms = (now_us + STRIPE_DELAY_US) / US_PER_MS;
	if (!stripe_table_add(s->table, AUDIT_SCHEDULE, step, err))
		return false;
	log_info("the audit log will have %u stripes once all processes know of them", count);
	return true;
}

static void spread_audit_log(struct spread *s)
{
	const int64_t now_us = clock_mono_us(s->table->clock);
	int64_t due_us = s->audit_due_us;
	struct cql_counters counters;
	unsigned count;
	struct err err;

	if (now_us < due_us ||
	    !atomic_compare_exchange_strong(&s->audit_due_us, &due_us, now_us + US_PER_MIN))
		return;
	cql_counters(s->table->db, &counters);
	count = log_audit_stripes(counters.nodes_up);
	if (count <= stripes_at(s->table->stripes, AUDIT_SCHEDULE, INT64_MAX).count)
		return;
	if (!add_audit_step(s, count, &err))
		log_err(LOG_WARN, &err, "cannot update the stripes of the audit log");
}

static bool is_audit_record(const struct store_write *w)
{
	const struct event_row *record = w->row;

	return w->table == TABLE_EVENT_LOG &&
	       slice_eq(log_schedule(record->stream), AUDIT_SCHEDULE);
}

void spread_after_writes(struct spread *s, const struct store_write *writes, size_t n)
{
	spread_owners(s, writes, n);
	if (n > 0 && is_audit_record(&writes[0])) /* they are appended by themselves */
		spread_audit_log(s);
}

struct processes {
	int64_t now_us;
	unsigned n;
};

static bool count_process(void *ctx, const void *row)
{
	const struct lease *lease = row;
	struct processes *p = ctx;

	p->n += slice_starts_with(lease->name, INSTANCE_LEASE) &&
		lease->until > p->now_us - SKEW_US;
	return true;
}

/* The step applies at once if no other process holds a lease; stripe_table.h explains the order. */
static bool add_earliest_step(const struct spread *s, struct slice owner, unsigned count,
			      struct err *err)
{
	const struct store_query leases = { .table = TABLE_LEASES };
	struct processes open = { .now_us = clock_wall_us(s->table->clock) };
	struct stripe_step proposed = { .count = count };
	int64_t from_ms;

	if (!find_start(s, owner, STRIPE_DELAY_US, &proposed.from_ms, err) ||
	    !stripe_table_propose(s->table, owner, proposed, err) ||
	    !s->store->ops->read(s->store, &leases, count_process, &open, err))
		return false;
	from_ms = proposed.from_ms;
	/* The caller holds one of the leases. */
	if ((open.n <= 1 && !find_start(s, owner, 0, &from_ms, err)) ||
	    !stripe_table_decide(s->table, owner, proposed, from_ms, err))
		return false;
	log_step(owner, count,
		 stripes_at(s->table->stripes, owner, proposed.from_ms - 1).count < count);
	return true;
}

bool spread_expect(const struct spread *s, struct slice owner, uint64_t pins,
		   struct owner_stripes *out, struct err *err)
{
	struct stripe_step step;
	unsigned count;

	if (!stripes_needed(s, owner, pins, &count, err) ||
	    (count > 0 && !add_earliest_step(s, owner, count, err)))
		return false;
	step = stripes_at(s->table->stripes, owner, INT64_MAX);
	*out = (struct owner_stripes){ step.count, step.from_ms * US_PER_MS };
	return true;
}

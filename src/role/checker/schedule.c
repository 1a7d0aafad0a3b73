#include "role/checker/schedule.h"

#include "base/backoff.h"

#define SETTLE_US US_PER_S /* for the report with the node's addresses to reach the store */

static void make_all_due(struct check_schedule *s, int64_t now_us)
{
	s->all_at = s->connections_at = s->gateway_at = now_us + SETTLE_US;
	s->misses = 0;
	s->repeats_until = 0;
}

void check_schedule_see(struct check_schedule *s, bool up, unsigned clones, int64_t now_us)
{
	if (up && (!s->up || clones != s->clones))
		make_all_due(s, now_us);
	s->up = up;
	s->clones = clones;
}

void check_schedule_see_collection(struct check_schedule *s, int64_t failed_at, int64_t now_us)
{
	if (failed_at != 0 && failed_at != s->gc_failed_at)
		make_all_due(s, now_us);
	s->gc_failed_at = failed_at;
}

int64_t check_schedule_next(const struct check_schedule *s, bool alone, enum checkup_scope *scope)
{
	const enum checkup_scope all = s->all_at < s->repeats_until ? CHECKUP_REPEAT : CHECKUP_ALL;
	int64_t at;

	*scope = alone || s->all_at <= s->connections_at ? all : CHECKUP_CONNECTIONS;
	if (!s->up)
		return INT64_MAX;
	at = *scope == CHECKUP_CONNECTIONS ? s->connections_at : s->all_at;
	if (!s->has_gateway || at <= s->gateway_at)
		return at;
	*scope = CHECKUP_GATEWAY;
	return s->gateway_at;
}

static int64_t paced(int64_t interval_us, size_t n_nodes)
{
	return n_nodes > CHECK_PACED_NODES ? interval_us / CHECK_PACED_NODES * (int64_t)n_nodes
					   : interval_us;
}

void check_schedule_done(struct check_schedule *s, enum checkup_scope scope,
			 enum checkup_outcome outcome, size_t n_nodes, int64_t now_us)
{
	static const struct backoff retries = { .first = 2 * US_PER_S,
						.max = 10 * US_PER_MIN,
						.factor = 2 };

	if (scope != CHECKUP_CONNECTIONS)
		s->gateway_at = now_us + paced(CHECK_GATEWAY_US, n_nodes);
	if (scope == CHECKUP_GATEWAY) {
		if (outcome == CHECKUP_UNSETTLED) /* only the whole check stores a result */
			s->all_at = now_us;
		return;
	}
	if (scope != CHECKUP_CONNECTIONS && outcome == CHECKUP_UNREACHED) {
		s->all_at = s->connections_at = now_us + backoff_delay(retries, s->misses++);
		return;
	}
	if (scope == CHECKUP_ALL)
		s->repeats_until = now_us + CHECK_DAILY_US;
	if (scope != CHECKUP_CONNECTIONS) {
		s->misses = 0;
		s->all_at =
			now_us + (outcome == CHECKUP_SETTLED ? CHECK_DAILY_US
							     : paced(CHECK_UNSETTLED_US, n_nodes));
	}
	s->connections_at = now_us + paced(CHECK_CONNECT_US, n_nodes);
}

#include "pair.h"

#include <limits.h>

#include "base/alloc.h"
#include "service/billing/usage.h"

#define START_US (20000 * US_PER_DAY)
#define NEVER_US (365 * US_PER_DAY)

static const struct health_policy health = { NEVER_US, NEVER_US, NEVER_US };
static const struct replan_policy policy = {
	.reconcile = { .republish_us = US_PER_MIN,
		       .forget_us = US_PER_DAY,
		       .recheck_us = 5 * US_PER_MIN },
	.peers_refresh_us = 5 * US_PER_S,
	.guard = { .permille = 1000, .least = 1000000, .window_us = US_PER_MIN },
};

void pair_expect(struct server_pair *p, bool holds, const char *fault)
{
	if (!holds && !p->fault)
		p->fault = arena_printf(p->mem, "%s", fault);
}

static void must(struct server *s, bool ok, const struct err *err)
{
	pair_expect(s->pair, ok || s->killed, err->text);
}

static int64_t mono_us(struct clock *clock)
{
	return CONTAINER_OF(clock, struct server, clock)->pair->now_us;
}

static int64_t wall_us(struct clock *clock)
{
	return mono_us(clock) + CONTAINER_OF(clock, struct server, clock)->ahead_us;
}

static enum store_mem_fate fate(void *ctx UNUSED, void *instance, enum store_mem_call call UNUSED,
				const struct store_write *write UNUSED)
{
	struct server *s = instance;

	if (s->fiber && !s->killed)
		fiber_yield();
	if (s->times_out_in > 0 && --s->times_out_in == 0)
		return FATE_LOST;
	return s->killed ? FATE_KILLED : FATE_LAND;
}

static size_t pick(void *pair, size_t n)
{
	return ((const struct server_pair *)pair)->reversed ? n - 1 : 0;
}

static uint64_t settled_shards(void *server)
{
	return ((const struct server *)server)->unsettled ? 0 : SHARDS_ALL;
}

static void open_store(struct server_pair *p, struct server *s, unsigned instance)
{
	struct err err = { 0 };
	const struct store_options options = { .instance = instance,
					       .clock = &s->clock,
					       .rand = &s->rand.base,
					       .expiring_us = US_PER_S,
					       .memos_max = PAIR_MEMOS_MAX };

	*s = (struct server){ .pair = p, .clock = { wall_us, mono_us } };
	rand_init_seeded(&s->rand, instance);
	must(s, store_open(store_mem_attach(p->data, &s->clock, 0, s), &options, &s->store, &err),
	     &err);
}

static void add_nodes(struct server *s)
{
	for (unsigned i = 0; i < PAIR_NODES; i++) {
		struct peer_row row = { .peer_id = slice_str(arena_printf(s->pair->mem, "n%u", i)),
					.report_version = START_US,
					.last_seen = START_US };
		struct err err = { 0 };

		must(s,
		     store_peer_no(s->store, row.peer_id, &row.peer_no, &err) &&
			     store_peer_report(s->store, &row, &err),
		     &err);
	}
}

/* Time passes only when the test says so. */
static void note_pause(struct clock *clock, int64_t us UNUSED)
{
	CONTAINER_OF(clock, struct server, clock)->pair->paused = true;
}

static void start(struct server_pair *p, struct server *s, unsigned instance)
{
	struct replan_options replan;

	open_store(p, s, instance);
	store_remember_changes(s->store);
	s->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 100000 });
	s->watch = peer_watch_new(&health, &s->clock);
	s->reservations = reservations_new(s->store, &s->clock);
	replan = (struct replan_options){ .store = s->store,
					  .bus = s->bus,
					  .clock = &s->clock,
					  .watch = s->watch,
					  .reservations = s->reservations,
					  .instance = instance,
					  .policy = &policy,
					  .shards = { .ctx = s, .settled = settled_shards } };
	s->pins = pins_new(&(struct pins_options){ .store = s->store,
						   .bus = s->bus,
						   .clock = &s->clock,
						   .instance = instance,
						   .shared = p->shared,
						   .pause = note_pause,
						   .expiring_us = US_PER_S });
	s->replanner = replanner_new(&replan);
	s->planner = planner_new(&(struct planner_options){
		.replan = replan, .poll_us = 5 * US_PER_S, .batch_max = 10000 });
	s->reconciler = reconciler_new(&(struct reconciler_options){ .replan = replan,
								     .peers_us = 5 * US_PER_S,
								     .sweep_us = NEVER_US,
								     .batch_max = 10000 });
}

static struct server_pair *make_pair(bool shared)
{
	struct server_pair *p = xcalloc(1, sizeof(*p));

	p->shared = shared;
	p->now_us = START_US;
	p->mem = arena_new();
	p->data = store_mem_new_loose(
		&(struct store_mem_loose){ .fate = fate, .pick = pick, .ctx = p });
	open_store(p, &p->judge, 3);
	add_nodes(&p->judge);
	start(p, &p->first, 1);
	start(p, &p->other, 2);
	p->ask.cid = pair_cid(p, 0);
	return p;
}

struct server_pair *pair_new(void)
{
	struct server_pair *p = make_pair(false);

	pair_run(p, 10 * US_PER_S);
	return p;
}

struct server_pair *pair_new_shared(void)
{
	return make_pair(true);
}

static void stop(struct server *s)
{
	pair_kill(s);
	reconciler_free(s->reconciler);
	planner_free(s->planner);
	replanner_free(s->replanner);
	pins_free(s->pins);
	reservations_free(s->reservations);
	peer_watch_free(s->watch);
	bus_close(s->bus);
	store_close(s->store);
}

void pair_free(struct server_pair *p)
{
	if (!p)
		return;
	stop(&p->first);
	stop(&p->other);
	stop(&p->judge);
	store_mem_free(p->data);
	arena_free(p->mem);
	xfree(p);
}

struct slice pair_cid(struct server_pair *p, unsigned n)
{
	static const uint8_t head[] = { 1, 0x55, 0x12, 32 };
	uint8_t *cid = arena_alloc(p->mem, sizeof(head) + 32);

	memcpy(cid, head, sizeof(head));
	memcpy(cid + sizeof(head), &n, sizeof(n));
	return SLICE_OF(cid, sizeof(head) + 32);
}

/* ---- actions ---- */

struct call {
	struct pins_call call;
	struct pins_result result;
	struct err err;
	uint64_t mark;
};

static struct call new_call(void)
{
	return (struct call){ .call = { .owner = PAIR_OWNER, .route = SLICE_LIT("test") } };
}

static bool is_done(struct server *s, bool ok, const struct call *c)
{
	must(s, ok, &c->err);
	return ok && c->result.outcome == PINS_DONE;
}

void pair_create(struct server *s)
{
	const struct pin_ask ask = s->pair->ask;
	struct call c = new_call();

	if (is_done(s,
		    pins_create(s->pins, &c.call, &ask, 1, s->pair->mem, &c.result, &c.mark,
				&c.err),
		    &c))
		s->pair->id = c.result.request_id;
}

void pair_delete(struct server *s)
{
	const struct pin_target target = { .id = s->pair->id };
	struct call c = new_call();

	s->pair->deleted |= is_done(s,
				    pins_remove(s->pins, &c.call, &target, 1, s->pair->mem,
						&c.result, &c.mark, &c.err),
				    &c);
}

void pair_rename(struct server *s)
{
	const struct pin_ask ask = { .given = ASK_NAME, .name = SLICE_LIT("renamed") };
	struct call c = new_call();

	must(s,
	     pins_revise(s->pins, &c.call, s->pair->id, 0, &ask, s->pair->mem, &c.result, &c.mark,
			 &c.err),
	     &c.err);
}

void pair_pass(struct server *s)
{
	struct err err = { 0 };

	must(s, replan(s->replanner, &(struct replan_item){ .cid = s->pair->ask.cid }, 1, &err),
	     &err);
}

void pair_plan(struct server *s)
{
	struct err err = { 0 };
	int64_t due;

	must(s, s->killed || planner_step(s->planner, &due, &err), &err);
}

void pair_reconcile(struct server *s)
{
	struct err err = { 0 };
	int64_t due;

	must(s, s->killed || reconciler_lane_step(s->reconciler, 0, &due, &err), &err);
	must(s, s->killed || reconciler_step(s->reconciler, &due, &err), &err);
}

/* ---- workers ---- */

struct answering {
	struct server_pair *pair;
	int64_t now_us;
	struct bus_msg *at;
	size_t n, cap;
};

static void answer(void *ctx, const struct bus_msg *assigned)
{
	struct answering *a = ctx;
	const struct copy *copy = &assigned->copy;
	uint64_t stamp = (uint64_t)a->now_us + a->n;

	a->at = arena_grow(a->pair->mem, a->at, a->n, &a->cap, sizeof(*a->at));
	a->at[a->n++] = (struct bus_msg){
		.topic = BUS_PIN_STATUS,
		.cid = arena_copy(a->pair->mem, assigned->cid),
		.peer_no = assigned->peer_no,
		.copy = { .stamp = stamp > copy_version(copy) ? stamp : copy_version(copy) + 1,
			  .state_gen = copy->gen,
			  .state = copy->desired ? COPY_PINNED : COPY_UNPINNED,
			  .size = PAIR_SIZE,
			  .observed_at = a->pair->now_us },
	};
}

size_t pair_answers(struct server *s, int64_t ahead_us, struct bus_msg **reports)
{
	struct answering a = { s->pair, s->pair->now_us + ahead_us };
	struct err err = { 0 };
	size_t n;

	for (uint32_t peer = 1; peer <= PAIR_NODES; peer++)
		must(s, bus_take(s->bus, BUS_PIN_ASSIGN, peer, 100000, answer, &a, &n, &err), &err);
	*reports = a.at;
	return a.n;
}

void pair_report(struct server *s, const struct bus_msg *reports, size_t n)
{
	bus_local_deliver(s->bus, reports, n);
}

void pair_finish_open_copies(struct server *s)
{
	struct answering a = { s->pair, s->pair->now_us + US_PER_S };
	const struct cid_view view = pair_view(s->pair);

	for (size_t i = 0; i < view.n_copies; i++)
		if (!copy_settled(&view.copies[i]))
			answer(&a, &(struct bus_msg){ .cid = view.cid,
						      .peer_no = view.copies[i].peer_no,
						      .copy = view.copies[i] });
	pair_report(s, a.at, a.n);
}

void pair_run(struct server_pair *p, int64_t us)
{
	struct server *const servers[] = { &p->first, &p->other };

	for (int64_t end = p->now_us + us; p->now_us < end; p->now_us += 5 * US_PER_S)
		for (size_t i = 0; i < ARRAY_LEN(servers); i++) {
			struct bus_msg *reports;
			size_t n;

			pair_plan(servers[i]);
			n = pair_answers(servers[i], US_PER_S, &reports);
			pair_report(servers[i], reports, n);
			pair_reconcile(servers[i]);
		}
}

/* ---- checks ---- */

const struct owner_pin *pair_row(struct server_pair *p)
{
	const struct owner_pin *row = NULL;
	struct err err = { 0 };

	must(&p->judge, store_find(p->judge.store, PAIR_OWNER, p->id, p->mem, &row, &err), &err);
	return row;
}

struct cid_view pair_view(struct server_pair *p)
{
	struct cid_view view = { 0 };
	struct err err = { 0 };

	must(&p->judge, store_view(p->judge.store, p->ask.cid, p->mem, &view, &err), &err);
	return view;
}

static void check_usage(struct server_pair *p)
{
	const struct documents docs = { p->judge.store, &p->judge.clock };
	struct day_usage *metered = NULL;
	struct err err = { 0 };
	__int128 held[2] = { 0 };
	int64_t day;

	p->judge.ahead_us = US_PER_H; /* after every event */
	day = usage_today(&docs);
	must(&p->judge,
	     usage_days(&docs, PAIR_OWNER, day, day, p->mem, &metered, &err) &&
		     usage_of_pins(&docs, PAIR_OWNER, held, &err),
	     &err);
	pair_expect(p, metered && metered->bytes[0] == held[0] && metered->bytes[1] == held[1],
		    "the metered usage differs from the listed pins");
}

void pair_check_rows(struct server_pair *p)
{
	struct err err = { 0 };
	size_t wrong = 0;

	check_usage(p);
	/* The judge's clock is ahead, so it makes no allowance for deferred rows. */
	must(&p->judge, store_repair(p->judge.store, &p->ask.cid, 1, true, &wrong, &err), &err);
	pair_expect(p, wrong == 0, "a derived row is wrong");
}

void pair_check_totals(struct server_pair *p)
{
	struct owner_usage usage = { 0 };
	uint64_t bytes = 0;
	struct err err = { 0 };

	must(&p->judge, store_usage(p->judge.store, PAIR_OWNER, &usage, &err), &err);
	for (unsigned status = 0; status < STATUS_COUNT; status++) {
		const struct pin_filter filter = { .statuses = 1U << status };
		struct pin_page page = { 0 };

		must(&p->judge,
		     store_list(p->judge.store, PAIR_OWNER, &filter, (struct slice){ 0 }, 1000,
				p->mem, &page, &err),
		     &err);
		pair_expect(p, usage.pins[status] == page.n, "the totals differ from a recount");
		for (size_t i = 0; i < page.n; i++)
			bytes += page.rows[i].size;
	}
	pair_expect(p, usage.bytes == bytes, "the total of bytes differs from a recount");
}

/* ---- interleaving ---- */

static void run_action(void *arg)
{
	struct server *s = arg;

	s->action(s);
}

static bool resume(struct server *s)
{
	if (s->fiber && !fiber_resume(s->fiber))
		fiber_free(TAKE(s->fiber));
	if (s->pair->deleted && s != &s->pair->judge)
		pair_expect(s->pair, !pair_row(s->pair), "a deleted pin is listed");
	return s->fiber != NULL;
}

void pair_begin(struct server *s, void (*action)(struct server *s))
{
	s->action = action;
	s->fiber = fiber_new(run_action, s);
	resume(s); /* up to its first statement */
}

bool pair_advance(struct server *s, unsigned n)
{
	while (n-- > 0 && s->fiber)
		resume(s);
	return s->fiber != NULL;
}

void pair_finish(struct server *s)
{
	pair_advance(s, UINT_MAX);
}

void pair_kill(struct server *s)
{
	s->killed = true;
	pair_finish(s);
}

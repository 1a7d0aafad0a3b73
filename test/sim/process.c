/* process.c -- the processes of the world and the roles that run in them. */
#include <stdio.h>

#include "model/version.h"
#include "sim.h"

static int64_t process_wall(struct clock *clock)
{
	struct process *p = CONTAINER_OF(clock, struct process, clock);

	return sim_wall(p->sim) + p->skew;
}

static int64_t process_mono(struct clock *clock)
{
	return CONTAINER_OF(clock, struct process, clock)->sim->now;
}

static void run_role(void *arg)
{
	struct role_fiber *rf = arg;

	rf->run(rf);
}

static struct role_fiber *add_role(struct process *p, const char *name,
				   void (*run)(struct role_fiber *rf))
{
	struct role_fiber *rf = &p->roles[p->n_roles++];

	*rf = (struct role_fiber){ .process = p, .name = name, .run = run };
	rf->fiber = fiber_new(run_role, rf);
	p->n_running++;
	return rf;
}

/* ---- roles -------------------------------------------------------------------------------- */

static const struct health_policy health_policy = { .suspect_us = 12 * US_PER_S,
						    .down_us = 25 * US_PER_S,
						    .grace_us = 30 * US_PER_S };
#define REPLAN_POLICY(guard_permille, guard_least)            \
	{                                                     \
		.reconcile = { .republish_us = 40 * US_PER_S, \
			       .forget_us = SIM_FORGET_US,    \
			       .recheck_us = 40 * US_PER_S }, \
		.peers_refresh_us = US_PER_S,                 \
		.guard = { .permille = (guard_permille),      \
			   .least = (guard_least),            \
			   .window_us = 60 * US_PER_S },      \
	}
static const struct replan_policy replan_policy = REPLAN_POLICY(1000, 1000000);
/* What is held back now goes in a later pass: before the world has to be at rest. */
static const struct replan_policy guarded_policy = REPLAN_POLICY(10, 2);

static struct shard_source shards_of(struct process *p)
{
	return p->members ? roster_shard_source(p->members) : (struct shard_source){ 0 };
}

struct replan_options sim_replan_options(struct process *p)
{
	return (struct replan_options){
		.store = p->store,
		.bus = p->bus,
		.clock = &p->clock,
		.watch = p->watch,
		.reservations = p->reservations,
		.views = p->views,
		.instance = p->instance,
		.events = { .ctx = p, .waiting = p->relay ? sim_relay_hint : NULL },
		.policy = p->sim->shape.guarded ? &guarded_policy : &replan_policy,
		.shards = shards_of(p)
	};
}

/* A role's step failed: the real loop logs it and tries again, and so do we. */
static int64_t after_failure(struct role_fiber *rf, const struct err *err)
{
	struct sim *sim = rf->process->sim;

	if (!rf->process->killed)
		sim_trace(sim, "%s %u %s: %s", rf->process->kind, rf->process->number, rf->name,
			  err->text);
	if (strcmp(rf->name, "reports") == 0)
		sim_note_lost_report(sim);
	if (err->code == ERR_DENIED && sim->restore.phase >= RESTORED)
		return sim->now + US_PER_S; /* a worker's number is outdated */
	if (err->code != ERR_TIMEOUT && err->code != ERR_UNAVAILABLE && err->code != ERR_CANCELED)
		sim_violated(sim, "%s: %s fault: %s", rf->name, err_code_name(err->code),
			     err->text);
	return sim->now + US_PER_S;
}

#define STEP_LOOP(rf, call)                              \
	do {                                             \
		struct err err = { 0 };                  \
		int64_t due;                             \
                                                         \
		if (!(call))                             \
			due = after_failure((rf), &err); \
		if (!sim_wait((rf), due))                \
			break;                           \
	} while (1)

static void run_planner(struct role_fiber *rf)
{
	struct planner_options options = {
		.replan = sim_replan_options(rf->process),
		.poll_us = 5 * US_PER_S,
		.batch_max = 4,
		.shards = shards_of(rf->process),
		.lane = { .index = rf->lane, .count = sim_lanes(rf->process->sim) },
	};
	CLEANUP(planner_free) struct planner *p = NULL;

	options.replan.role = rf->process->planner_role;
	p = planner_new(&options);
	STEP_LOOP(rf, planner_step(p, &due, &err));
}

/* An operator's word reaches one of the cores. */
static bool take_order(struct sim *sim, struct reconciler *r, struct err *err)
{
	bool rebalance = sim->rebalance;
	bool force = sim->release || (rebalance && rand_below(&sim->rand.base, 4) == 0);

	sim->rebalance = sim->release = false;
	if (force)
		sim_note_release(sim);
	return !(rebalance || force) || reconciler_order_sweep(r, rebalance, force, err);
}

static void run_reconciler(struct role_fiber *rf)
{
	struct reconciler *r = rf->process->reconciler;

	STEP_LOOP(rf, take_order(rf->process->sim, r, &err) && reconciler_step(r, &due, &err));
}

static void run_reports(struct role_fiber *rf)
{
	STEP_LOOP(rf, reconciler_lane_step(rf->process->reconciler, rf->lane, &due, &err));
}

static void wake_reports(void *process)
{
	sim_knock(process, "reports");
}

static void add_lanes(struct process *p)
{
	p->views = node_views_new();
	p->planner_role = replan_role_new();
	p->reconciler =
		reconciler_new(&(struct reconciler_options){ .replan = sim_replan_options(p),
							     .peers_us = 5 * US_PER_S,
							     .sweep_us = SIM_SWEEP_US,
							     .pace_us = US_PER_S,
							     .lanes = sim_lanes(p->sim),
							     .wake_lanes = wake_reports,
							     .wake_lanes_ctx = p,
							     .batch_max = 4 });
	for (unsigned lane = 0; lane < sim_lanes(p->sim); lane++) {
		add_role(p, "planner", run_planner)->lane = lane;
		add_role(p, "reports", run_reports)->lane = lane;
	}
}

static void run_relay(struct role_fiber *rf)
{
	STEP_LOOP(rf, sim_relay_step(rf->process->relay, &due));
}

static void run_relay_search(struct role_fiber *rf)
{
	STEP_LOOP(rf, sim_relay_search(rf->process->relay, &due, &err));
}

static void add_relay(struct process *p)
{
	p->relay = sim_relay_new(p, shards_of(p));
	add_role(p, "relay", run_relay);
	add_role(p, "relay", run_relay);
	add_role(p, "relay search", run_relay_search);
}

static void run_ttl(struct role_fiber *rf)
{
	CLEANUP(ttl_free)
	struct ttl *t = ttl_new(&(struct ttl_options){ .replan = sim_replan_options(rf->process),
						       .scan_us = SIM_EXPIRING_US,
						       .batch_max = 8,
						       .shards = shards_of(rf->process) });

	STEP_LOOP(rf, ttl_step(t, &due, &err));
}

static void run_billing(struct role_fiber *rf)
{
	CLEANUP(pins_free) struct pins *pins = sim_pins_new(rf->process);

	STEP_LOOP(rf, sim_bill(rf->process, pins, &due, &err));
}

#define LEASE_US (30 * US_PER_S)

static bool step_members(struct process *p, int64_t *due, struct err *err)
{
	const struct shard_source source = shards_of(p);
	uint64_t before = shards_owned(&source), shared;

	if (!roster_step(p->members, due, err))
		return false;
	if (sim_chance(p->sim, p->sim->fault.stall))
		*due += (int64_t)rand_below(&p->sim->rand.base, 3 * LEASE_US);
	if (shards_owned(&source) == before)
		return true;
	for (struct process *other = p->sim->processes; other < p->sim->processes + SIM_PROCESSES;
	     other++) {
		const struct shard_source theirs = shards_of(other);

		shared = shards_owned(&source) & shards_owned(&theirs);
		if (other != p && other->members && shared)
			sim_trace(p->sim, "shards %016llx have two owners",
				  (unsigned long long)shared);
	}
	sim_trace(p->sim, "core %u owns shards %016llx", p->number,
		  (unsigned long long)shards_owned(&source));
	sim_knock(p, "reconciler");
	sim_knock(p, "ttl");
	return true;
}

static void run_members(struct role_fiber *rf)
{
	STEP_LOOP(rf, step_members(rf->process, &due, &err));
}

static void join_cluster(struct process *p)
{
	static const char *const addresses[SIM_CORES] = { "http://a", "http://b" };

	p->members = roster_new(&(struct roster_options){
		p->store, &p->clock, &p->rand.base, addresses[p->number % SIM_CORES], LEASE_US });
	add_role(p, "members", run_members);
}

static int64_t scrub_period(const struct sim_shape *shape)
{
	if (shape->unnoticed)
		return 3 * SIM_SWEEP_US;
	return shape->rots || shape->restores ? SIM_SWEEP_US : 0;
}

static struct worker_policy worker_policy(const struct sim *sim)
{
	return (struct worker_policy){
		.max_fetches = 3,
		.max_patient = 3,
		.max_dials = 4,
		.patience_us = 2 * US_PER_S,
		.stall_us = 30 * US_PER_S,
		.retry = { .min_us = US_PER_S, .max_us = 60 * US_PER_S },
		.unpin_grace_us = US_PER_S,
		.heartbeat_us = 5 * US_PER_S,
		.heartbeat_timeout_us = 5 * US_PER_S,
		.report_us = 5 * US_PER_S,
		.compare_us = SIM_SWEEP_US,
		.claim_us = SIM_CLAIM_US,
		.scrub_us = scrub_period(&sim->shape),
		.scrub_rate = 1 << 20,
		.resync_us = 40 * US_PER_S,
		.journal_max = 4, /* small, so that sync in parts is tried */
		.take_adopted = sim->shape.take_adopted,
	};
}

struct worker *sim_worker_new(struct process *p, struct cluster *cluster, struct worker_site *site)
{
	struct worker *w = NULL;
	struct err err = { 0 };
	const struct worker_options options = {
		.kubo = sim_kubo_attach(p),
		.cluster = cluster,
		.bus = p->bus,
		.clock = &p->clock,
		.rand = &p->rand.base,
		.store_id = SIM_STORE_ID,
		.policy = &site->policy,
		.nodes = site->nodes,
		.n_nodes = p->n_nodes,
	};

	site->policy = worker_policy(p->sim);
	for (unsigned i = 0; i < p->n_nodes; i++) {
		/* A node that is there twice has two URLs. */
		snprintf(site->urls[i], sizeof(site->urls[i]), "fake:%0*u", (int)i + 1,
			 p->nodes[i]);
		site->nodes[i] = (struct worker_node_options){ .kubo.url = site->urls[i] };
		site->nodes[i].is_found = p->sim->seed % 16 == 3 && !p->sim->scenario;
		if (p->sim->shape.zoned)
			site->nodes[i].zone = SIM_ZONE_NAME(p->nodes[i] % SIM_ZONES);
	}
	if (!worker_new(&options, &w, &err))
		sim_violated(p->sim, "a worker cannot be made: %s", err.text);
	return w;
}

/* An operator, or a node that is nearly full. */
static bool collect_now_and_then(struct sim *sim, struct worker *w)
{
	if (!sim->quiet && !sim->scenario && rand_below(&sim->rand.base, 100) == 0)
		worker_order_gc(w, 1 + (uint32_t)rand_below(&sim->rand.base, SIM_NODES), false);
	return true;
}

static void run_worker(struct role_fiber *rf)
{
	struct process *p = rf->process;
	struct worker_site site = { 0 };
	CLEANUP(worker_free) struct worker *w = sim_worker_new(p, p->remote, &site);

	p->worker = w;
	STEP_LOOP(rf, collect_now_and_then(p->sim, w) && worker_step(w, p->sim->now, &due, &err));
	p->worker = NULL;
}

/* ---- processes ------------------------------------------------------------------------------ */

bool sim_open_server(struct process *p, struct err *err)
{
	struct store_backend *backend =
		store_mem_attach(p->is_twin ? p->sim->twin.store : p->sim->mem, &p->clock, 0, p);

	/* With each number of lanes. */
	if (!p->sim->shape.serial && !p->is_twin && p->sim->seed / 12 % 2 == 0)
		sim_merge_writes(p, backend);
	if (!store_open(backend,
			&(struct store_options){ .instance = p->instance,
						 .clock = &p->clock,
						 .rand = &p->rand.base,
						 .expiring_us = SIM_EXPIRING_US,
						 .write_us = 30 * US_PER_S },
			&p->store, err))
		return false;
	p->watch = peer_watch_new(&health_policy, &p->clock);
	p->reservations = reservations_new(p->store, &p->clock);
	p->cluster = p->wire.server = cluster_new(p->store, &p->clock, p->watch, p->instance);
	cluster_set_default_quota(p->cluster, p->sim->quota);
	p->wire.docs = (struct documents){ p->store, &p->clock };
	return true;
}

void sim_close_server(struct process *p)
{
	p->wire.server = NULL;
	cluster_free(TAKE(p->cluster));
	peer_watch_free(TAKE(p->watch));
	reservations_free(TAKE(p->reservations));
	store_close(TAKE(p->store));
}

static void run_start(struct role_fiber *rf)
{
	struct process *p = rf->process;
	struct sim *sim = p->sim;
	struct err err = { 0 };

	if (!sim_open_server(p, &err)) {
		after_failure(rf, &err);
		p->killed = true; /* it starts again later, as under a supervisor */
		return;
	}
	if (strcmp(p->kind, "api") == 0 && sim->scenario) {
		if (p->number == 0)
			add_role(p, "user", sim->scenario->story);
	} else if (strcmp(p->kind, "api") == 0) {
		add_role(p, "user", sim_user);
		if (!sim->shape.combined)
			add_role(p, "user", sim_user);
		if (sim->seed % 3 == 0)
			add_role(p, "editor", sim_editor);
		if (p->number == 0)
			add_role(p, "operator", sim_operator);
	} else if (strcmp(p->kind, "core") == 0) {
		store_remember_changes(p->store);
		if (sim->shape.combined && !sim->scenario)
			add_role(p, "user", sim_user);
		if (sim->shape.sharded)
			join_cluster(p);
		if (sim->shape.relays)
			add_relay(p);
		add_lanes(p);
		add_role(p, "reconciler", run_reconciler);
		add_role(p, "ttl", run_ttl);
		if (sim->shape.restores)
			add_role(p, "billing", run_billing);
	} else {
		p->remote = sim_cluster_attach(p);
		add_role(p, "worker", run_worker);
	}
}

void sim_process_prepare(struct sim *sim, struct process *p)
{
	int64_t skew = sim->fault.skew_us;

	p->skew = skew > 0 ? (int64_t)rand_below(&sim->rand.base, (uint64_t)(2 * skew)) - skew : 0;
	p->clock = (struct clock){ .wall_us = process_wall, .mono_us = process_mono };
	rand_init_seeded(&p->rand, rand_u64(&sim->rand.base));
	p->instance = ++sim->next_instance % (INSTANCE_MAX + 1);
}

void sim_process_start(struct sim *sim, struct process *p)
{
	p->alive = true;
	p->killed = false;
	p->fresh_bus = ~0U;
	sim_process_prepare(sim, p);
	p->bus = sim_bus_attach(sim->bus, p);
	p->n_roles = p->n_running = 0;
	add_role(p, "start", run_start);
	sim_trace(sim, "%s %u starts as instance %u, clock %+lld ms", p->kind, p->number,
		  p->instance, (long long)(p->skew / 1000));
}

/* All its fibers have returned. */
void sim_process_bury(struct sim *sim, struct process *p)
{
	for (unsigned i = 0; i < p->n_roles; i++)
		fiber_free(p->roles[i].fiber);
	p->n_roles = 0;
	reconciler_free(TAKE(p->reconciler));
	sim_relay_free(TAKE(p->relay));
	replan_role_free(TAKE(p->planner_role));
	node_views_free(TAKE(p->views));
	roster_free(p->members);
	cluster_free(TAKE(p->remote));
	sim_close_server(p);
	bus_close(p->bus);
	p->members = NULL;
	p->bus = NULL;
	p->alive = false;
	p->start_at = sim->now + (int64_t)rand_below(&sim->rand.base, 40 * US_PER_S);
}

void sim_process_kill(struct sim *sim, struct process *p)
{
	if (!p->alive || p->killed)
		return;
	sim_trace(sim, "%s %u is killed", p->kind, p->number);
	p->killed = true;
}

void sim_knock(struct process *p, const char *role)
{
	for (unsigned i = 0; i < p->n_roles; i++)
		if (strcmp(p->roles[i].name, role) == 0)
			p->roles[i].knocked = true;
}

void sim_resume(struct sim *sim, struct role_fiber *rf)
{
	struct process *p = rf->process;

	sim->running = rf;
	sim->steps++;
	sim->hash =
		(sim->hash ^ (uint64_t)(p - sim->processes) ^ (uint64_t)sim->now) * 1099511628211u;
	if (fiber_resume(rf->fiber))
		return;
	fiber_free(rf->fiber);
	rf->fiber = NULL;
	if (--p->n_running == 0 && p->killed)
		sim_process_bury(sim, p);
}

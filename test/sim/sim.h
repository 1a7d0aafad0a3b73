/*
 * sim.h -- the whole system in one thread, from one seed.
 *
 * A world has one store (loose, as bad as a CQL cluster; in one world of eight serial), one
 * bus that loses, repeats and reorders, some Kubo nodes in memory, and processes: API
 * instances with users and an operator, cores (planner, reconciler, TTL) and workers, of
 * which some have several nodes and some share one.  Every role is a fiber.  Every call of
 * the store, the bus and Kubo hands control to the scheduler, so runs interleave between any
 * two calls; clocks differ between processes and jump by a day; calls fail, time out before
 * and after taking effect, and land late; processes are killed between any two calls
 * and started again; Kubos restart, hang, fill up, lose pins and whole repositories; peers
 * are drained, paused and resumed; content appears that nobody had.
 *
 * In half of the worlds copies rot, and the providers of one CID leave.  In half of those no scrub finds
 * the damage while users act.  In a quarter one node dies for good.
 *
 * In half of the worlds the cores divide the shards by leases.  A core may stall until its lease
 * expires and still work on its old shards, which then have two owners.  Workers' calls get lost.
 *
 * Planners and reconcilers run in one to three lanes, each of which is a fiber.  In half of the worlds a
 * process merges its concurrent writes to one partition, which then fail or time out together.
 *
 * In four worlds of eleven the cores run the relay, which alone can bring two of the CIDs (sim_relay.c).
 *
 * Every bus message and worker call passes through its encoder, decoder and checks (lib/wire.h).  In a
 * quarter of the worlds billing runs, and the store is backed up and later restored (restore.c).
 * In half of those it is rolled back instead, without billing, and only the claims on the nodes can show that.
 * In one world of eleven a copy of the store runs beside it (twin.c).
 *
 * Then the faults stop.  sim_check() (check.c) tells whether actual == desired and every
 * acknowledged request, change and deletion is honoured; the world has come to rest when
 * it finds nothing twice, with a whole sweep and a whole comparison in between, and
 * a world that does not within QUIET_US has failed.  While it runs, every pin/rm is checked
 * against what users were promised, and every write against the DELETEs that were answered.
 */
#pragma once

#include "base/clock.h"
#include "base/rand.h"
#include "fiber.h"
#include "lib/fake_kubo.h"
#include "lib/wire.h"
#include "role/planner/planner.h"
#include "role/reconciler/reconciler.h"
#include "role/ttl/ttl.h"
#include "role/worker/worker.h"
#include "service/pins/pins.h"
#include "store/mem/store_mem.h"
#include "store/roster.h"

#define SIM_STORE_ID  "00000000000000000000000051"
#define SIM_PIN_NAME  "pinfold/" SIM_STORE_ID
#define SIM_NODES     4
#define SIM_CIDS      12
#define SIM_OWNERS    3
#define SIM_API       2
#define SIM_CORES     2
#define SIM_WORKERS   5
#define SIM_PROCESSES (SIM_API + SIM_CORES + SIM_WORKERS)
#define SIM_WISHES    512
#define SIM_ZONES     2
#define SIM_LANES     3 /* at most */

#define SIM_EXPIRING_US (30 * US_PER_S)  /* between two looks for what expires */
#define SIM_FORGET_US   (240 * US_PER_S) /* after which rows of what ended go */
#define SIM_SWEEP_US    (180 * US_PER_S) /* between two sweeps, and two comparisons */
#define SIM_CLAIM_US    (15 * US_PER_S)  /* between two tokens of a claim */

struct sim;
struct process;

enum known { /* what a user knows of a call of his */
	     KNOWN_NO,
	     KNOWN_YES,
	     KNOWN_MAYBE, /* it failed: it may have happened, or may yet */
};

struct wish_set { /* what a user may change, but for the expiry */
	int32_t rf_min, rf_max, priority;
	unsigned zone; /* 1 + its number; 0 = any */
	unsigned tag;
};

struct wish_versions { /* the highest that a cluster store has written for a pin */
	uint64_t listed, unlisted;
	uint64_t billed, unbilled;
};

struct wish { /* a request as its user remembers it */
	struct ulid id;
	unsigned owner, cid;
	unsigned key; /* of the call that makes it; 0 = none */
	bool direct;
	struct wish_set asked, now; /* when it was made; by the newest change */
	bool unsure;                /* a change may have been done, or another was meanwhile */
	unsigned running;           /* changes that are not answered */
	int64_t changed_at;         /* mono; of the last answer */
	int64_t asked_expiry;       /* when it was made */
	enum known made, ended;
	bool deleted; /* a DELETE was answered with success */
	struct wish_versions versions;
	bool repeated; /* several calls make it: what one of them did not do another may have */
	int64_t asked_at, made_at, ended_at;   /* mono; of question, answer, question */
	int64_t soonest_expiry, latest_expiry; /* over all that may count; 0 = never expires */
};

struct role_fiber {
	struct fiber *fiber;
	struct process *process;
	const char *name;
	unsigned lane; /* of a planner, or of a fiber that records reports */
	void (*run)(struct role_fiber *rf);
	int64_t wait_until; /* mono */
	bool knocked;
};

struct process {
	struct sim *sim;
	const char *kind;
	unsigned number;
	bool alive, killed;
	bool is_twin;       /* see twin.c; it has no fibers */
	int64_t start_at;   /* mono; when it is not alive */
	struct clock clock; /* the world's, with this process's error */
	int64_t skew;
	unsigned nodes[2 * SIM_NODES], n_nodes; /* of a worker */
	struct rand_seeded rand;
	unsigned instance;
	unsigned fresh_bus; /* a bit for each lane that the bus has yet to tell "overflowed" */
	struct store *store;
	struct bus *bus;
	struct kubo *kubo; /* of a worker that runs; else NULL */
	struct cluster *cluster;
	struct wire wire;       /* to `cluster`, which stands for a server */
	struct cluster *remote; /* a worker's view of it */
	struct peer_watch *watch;
	struct reservations *reservations;
	struct roster *members; /* of a core in a sharded world; else NULL */
	struct node_views *views;
	struct replan_role *planner_role; /* of a core; else NULL */
	struct reconciler *reconciler;    /* likewise */
	struct sim_relay *relay;          /* of a core in a world with deliveries; else NULL */
	struct worker *worker;            /* of a worker that runs; else NULL */
	int64_t claim_asked_at;           /* mono; when its last call about a claim began */
	struct role_fiber roles[9 + 2 * SIM_LANES];
	unsigned n_roles, n_running;
};

struct sim_fault {                          /* per million calls, but for times */
	unsigned unknown, late, lost, fail; /* of store calls */
	unsigned drop, repeat;              /* of bus messages */
	unsigned call;                      /* of each direction of a worker's calls */
	unsigned stall;                     /* of lease renewals */
	int64_t delay_us;                   /* of bus messages, at most */
	int64_t skew_us;                    /* of clocks, at most, either way */
	int64_t kill_us;                    /* a process dies about so often; 0 = never */
	int64_t kubo_us; /* something happens to a Kubo about so often; 0 = never */
	int64_t jump_us; /* a clock jumps by a day about so often; 0 = never */
};

struct sim_shape {   /* what kind of world it is */
	bool serial; /* the store is; then its calls never fail */
	bool zoned;
	bool take_adopted;
	bool guarded; /* against many unpins that no end of a request explains */
	bool sharded; /* the cores hold leases and divide the shards; otherwise each has all */
	bool restores;
	bool unmarked;  /* the restore is a rollback that nobody announces */
	bool copies;    /* see twin.c */
	bool rots;      /* and workers scrub */
	bool unnoticed; /* but not before the faults have stopped */
	bool dies;      /* one node, for good */
	bool limited;   /* see limits.c */
	bool relays;    /* see sim_relay.c */
	bool combined;  /* half of the users call the cores, which then plan from memory */
};

enum restore_phase { BEFORE_BACKUP, BACKED_UP, STOPPING, RESTORED, RELEASED };

struct sim_restore {
	enum restore_phase phase;
	int64_t next_at;                   /* mono; of the backup, the restore or the release */
	int64_t backed_up_at, restored_at; /* mono */
	bool is_witnessed[SIM_NODES]; /* the node has got a token that the backup cannot know */
	struct store_mem *backup;
	struct wish wishes[SIM_WISHES]; /* as they were at the backup */
	unsigned n_wishes;
	int64_t wanted_until[SIM_CIDS];   /* wall; by acknowledged requests, at the restore */
	bool orphan[SIM_CIDS][SIM_NODES]; /* check_found.c */
	bool listed;                      /* the operator has listed the entries, to release them */
	bool billing;                     /* a core is in the emitter */
};

struct twin_node {                /* what the original has done there; times are mono */
	char token[CID_TEXT_MAX]; /* its last one */
	int64_t token_at;
	int64_t driven_since;    /* with no long pause between two tokens */
	int64_t witnessed_since; /* by tokens that the copy cannot know; 0: it is not */
};

struct sim_twin {
	struct store_mem *store;                /* NULL before the copy and after the stop */
	struct twin_server *server;             /* NULL unless it runs */
	int64_t copied_at, started_at, next_at; /* mono */
	bool is_resumed, must_stop;
	struct twin_node nodes[SIM_NODES];
	bool fetched_dag[SIM_CIDS]
			[SIM_NODES]; /* it has pinned that recursively, for its own requests */
};

struct sim_change { /* a call that changes settings of a request */
	struct sim_change *earlier;
	const struct wish *wish;
	unsigned sets;
	struct pin_settings values;
	uint64_t begun, answered; /* ticks */
};

struct sim_changes {
	struct arena *mem;
	struct sim_change *newest;
	uint64_t ticks, restored; /* the store went back to a backup at that tick */
};

struct sim_bus;
struct sim_scenario;

/* What workers have reported of the last removal of a copy. */
struct sim_removal {
	uint64_t begun_gen, done_gen;
	bool is_raced;  /* an older order was reported as pinned after it began */
	bool is_undone; /* that pin has outlasted it, and no further removal has begun */
};

struct sim {
	uint64_t seed;
	bool trace;
	struct rand_seeded rand;
	struct clock clock;                  /* the world's */
	int64_t now;                         /* mono and wall of the world, us */
	const struct sim_scenario *scenario; /* NULL: users and faults by chance */
	struct sim_fault fault;
	struct sim_shape shape;
	int64_t wall_off;   /* the world's wall clock is so far ahead of `now` */
	int64_t wall_high;  /* no clock has shown or will show more than this beside skew_us */
	bool operator_done; /* at most one peer is not active */
	bool told;          /* the scenario's story is at its end */
	bool drop_asked[SIM_NODES]; /* the error of a copy there names the command to go on */
	bool rebalance;             /* an operator's order that no core has taken yet */
	bool release;               /* likewise */
	bool frozen;                /* the scheduler itself uses the store */
	const enum store_mem_fate *group_fate; /* of the merged write that is landing; else NULL */
	struct sim_restore restore;
	struct sim_twin twin;
	struct sim_changes changes;
	int64_t began; /* mono */
	struct role_fiber *running;
	int64_t gateway_paused_until; /* mono */
	unsigned next_key;
	bool judging; /* sim_check() may find what is not at rest yet */
	bool quiet;   /* the faults have stopped, users too */
	struct store_mem *mem;
	struct sim_bus *bus;
	struct fake_kubo *kubos;
	struct process processes[SIM_PROCESSES];
	unsigned next_instance;
	struct cid cids[SIM_CIDS];
	char texts[SIM_CIDS][CID_TEXT_MAX];
	uint64_t quota; /* of the first owner, for its fetches; 0: none */
	bool unfetchable[SIM_CIDS];
	enum known denied[SIM_CIDS];
	bool own[SIM_CIDS][SIM_NODES]; /* pins that a user of the node made himself */
	bool dead[SIM_NODES];
	bool allowed_fewer[SIM_NODES]; /* it was drained with --allow-fewer at some time */
	struct wish wishes[SIM_WISHES];
	unsigned n_wishes;
	int64_t probed_at[SIM_CIDS][SIM_NODES]; /* mono; the last look before a removal */
	/* mono; the last pin/ls before the world took the pin away; 0: it never did */
	int64_t probed_before_loss[SIM_CIDS][SIM_NODES];
	int64_t read_whole_at[SIM_CIDS][SIM_NODES]; /* mono; 0: never */
	uint64_t repair_op[SIM_CIDS][SIM_NODES];    /* the running export that fetches; 0: none */
	struct sim_removal removals[SIM_CIDS][SIM_NODES];
	bool pinned_late[SIM_CIDS];      /* after such a removal, for an earlier generation */
	bool late_pin_unheard[SIM_CIDS]; /* the report of that pin may have been lost */
	char violation[400];             /* the first promise that was broken; empty = none */
	uint64_t steps, hash;            /* of the schedule, to compare runs */
};

/* A line of the story, when it is told; the first promise that was broken. */
void sim_trace(struct sim *sim, const char *fmt, ...) PRINTF(2, 3);
void sim_violated(struct sim *sim, const char *fmt, ...) PRINTF(2, 3);

/* How many lanes a core has.  A scenario, whose schedule is scripted, has two. */
static inline unsigned sim_lanes(const struct sim *sim)
{
	return sim->scenario ? 2 : 1 + (unsigned)(sim->seed / 4 % SIM_LANES);
}

/* There is something to do for a role of that process, if it has it. */
void sim_knock(struct process *p, const char *role);
/* From inside a role: lets others run. */
void sim_yield(struct sim *sim);
/* The world's wall clock. */
int64_t sim_wall(const struct sim *sim);
#define SIM_ZONE_NAME(i)  slice_str((const char *const[SIM_ZONES]){ "east", "west" }[i])
#define SIM_OWNER_NAME(i) slice_str((const char *const[SIM_OWNERS]){ "ada", "bob", "eve" }[i])
/* The number of a CID of this world. */
unsigned sim_cid_of(const struct sim *sim, struct slice cid);
/* The node that a peer is, by its id; SIM_NODES: none. */
unsigned sim_node_of_peer(struct slice peer_id);
/* True `ppm` times in a million. */
bool sim_chance(struct sim *sim, unsigned ppm);

/* Lets others run, and then decides what happens to a store call of the process. */
enum store_mem_fate sim_draw_fate(struct process *p, enum store_mem_call call,
				  const struct store_write *write);
/* Has a loose back end merge the concurrent writes of a process (sim_merge.c). */
void sim_merge_writes(struct process *p, struct store_backend *backend);

/* A bus handle of one process on the world's lossy bus. */
struct sim_bus *sim_bus_new(struct sim *sim);
void sim_bus_free(struct sim_bus *bus);
struct bus *sim_bus_attach(struct sim_bus *bus, struct process *process);

/* Drops the reports and confirmations that are on their way. */
void sim_bus_drop_reports(struct sim_bus *bus);

/* A worker's view of process->wire, through a network that loses calls. */
struct cluster *sim_cluster_attach(struct process *process);

/* A Kubo client of one process, which it keeps in process->kubo: yields, dies with the process,
 * tells of removals. */
struct kubo *sim_kubo_attach(struct process *process);
/* When something happens to a call of the process, in mono time; INT64_MAX: never. */
int64_t sim_kubo_due(const struct process *process);

/* The body of a user's fiber: asks for pins, changes and ends them. */
void sim_user(struct role_fiber *rf);
/* The body of an editor's fiber.  All editors change one pin at the same moments. */
void sim_editor(struct role_fiber *rf);
/* The body of an operator's fiber: drains, pauses and resumes peers, rebalances, denies CIDs. */
void sim_operator(struct role_fiber *rf);
/* From inside a role: until `until` (mono) or a knock; false when killed. */
bool sim_wait(struct role_fiber *rf, int64_t until);

/* The call that makes a request. */
struct pin_ask sim_ask_of(struct sim *sim, const struct wish *w, struct arena *mem);
/* Notes a change before its call, and its outcome afterwards; then checks the answer. */
struct sim_change *sim_begin_change(struct sim *sim, const struct wish *w,
				    const struct pin_ask *ask);
void sim_end_change(struct sim *sim, struct sim_change *change, enum known known,
		    const struct pins_result *result);
/* Checks that a request has every acknowledged change that no later one has replaced. */
void sim_check_settings(struct sim *sim, const struct wish *w, const struct request *r);
/* After a restore, each earlier change may or may not count. */
void sim_doubt_changes(struct sim *sim);

/* A removal of a pin has begun (or was answered): was anybody promised that copy? */
void sim_removal(struct sim *sim, unsigned node, const char *cid);
/* The node silently loses its pin of CID `c`. */
void sim_lose_pin(struct sim *sim, unsigned node, unsigned c);
void sim_probe(struct sim *sim, unsigned node, const char *cid);
/* No worker can know of a pin that was lost after the confirming pin/ls. */
bool sim_lost_after_confirmation(const struct sim *sim, unsigned c, unsigned node);
/* The node begins an export of `target`, which is a CID or its root block. */
void sim_read(struct sim *sim, unsigned node, const struct kubo_op *op, uint64_t id);
void sim_read_done(struct sim *sim, unsigned node, uint64_t id);
void sim_note_report(struct sim *sim, const struct bus_msg *report);
/* The bus has dropped a report, or a server has failed to handle some. */
void sim_note_lost_report(struct sim *sim);
/* The node is about to unpin the wanted CID `c`. */
void sim_check_whole(struct sim *sim, unsigned node, unsigned c);

/* Runs one seed from beginning to end; false if a promise was broken (then
 * sim->violation says which).  With a scenario nothing happens by chance but the schedule. */
bool sim_run(struct sim *sim, uint64_t seed, const struct sim_scenario *scenario, bool trace);
/* The same in a world that is certain to have a restore. */
bool sim_run_restore(struct sim *sim, uint64_t seed, bool trace);

/* Compares the users' memories, the store, its listings and the Kubos. */
void sim_check(struct sim *sim);

/* ---- shared by the checks (check.c) ---- */
struct wanted_request;
struct truth { /* of one CID */
	struct cid_view view;
	struct wanted_request *requests;
	size_t n;
};
/* The listings alone: they tell what the facts and copies of the CIDs, SIM_CIDS, tell. */
bool sim_check_lists(struct sim *sim, struct store *store, const struct truth *truths,
		     struct arena *mem, struct err *err);
/* Metering agrees with the pins. */
bool sim_check_usage(struct sim *sim, struct store *store, struct arena *mem, struct err *err);
/* Records a write to a cluster store that takes effect, and checks its pin with the next function. */
void sim_note_write(struct sim *sim, const struct store_write *write);
/* A pin whose DELETE was answered is neither listed nor billed. */
void sim_check_deleted(struct sim *sim, const struct wish *w);

/* Has every plan checked against rule R15, in this world (check_tenants.c). */
void sim_watch_plans(struct sim *sim);

/* ---- large content and its limits (limits.c) ---- */
/* Makes three CIDs large, and gives the nodes a StorageMax and the first owner a quota. */
void sim_make_limits(struct sim *sim);
/* The node is within its limit. */
void sim_check_room(struct sim *sim, unsigned node);
/* The time that a fetch of CID `c` takes: `us` unless it is large. */
int64_t sim_fetch_time(const struct sim *sim, unsigned c, int64_t us);
/* A delivery has imported a block.  It does not pass a quota that is all that wants the content. */
void sim_check_delivery(struct sim *sim, unsigned node, unsigned c);
/* No limit refuses a lost pin whose blocks are all there. */
void sim_check_limit_report(struct sim *sim, const struct bus_msg *report);
/* The quota stops only first fetches of its owner.  Once that holds, it is lifted. */
void sim_check_quota(struct sim *sim, const struct truth *truths,
		     const uint32_t peer_nos[SIM_NODES]);

/* ---- deliveries (sim_relay.c) ---- */
/* Leaves two CIDs to the relay. */
void sim_make_relayed(struct sim *sim);
/* The relay of a core, and the steps of its roles. */
struct sim_relay *sim_relay_new(struct process *p, struct shard_source shards);
void sim_relay_free(struct sim_relay *relay); /* NULL is fine */
bool sim_relay_step(struct sim_relay *relay, int64_t *due_us);
bool sim_relay_search(struct sim_relay *relay, int64_t *due_us, struct err *err);
/* A replan_events.waiting. */
void sim_relay_hint(void *process, struct slice cid, const struct wanted_request *requests,
		    size_t n);

/* ---- lost+found (check_found.c) ---- */
/* Finds the pins that the restored `store` does not explain. */
bool sim_note_orphans(struct sim *sim, struct store *store, struct err *err);
/* A user asks for CID `c`, so that its pins are orphans no more. */
void sim_note_request(struct sim *sim, unsigned c);
/* The removal of a pin has begun. */
void sim_check_orphan(struct sim *sim, unsigned node, unsigned c);
/* Whether only entries want the CID, so that nobody fetches it. */
bool sim_is_only_kept(const struct truth *t);
/* There is no entry unless the store went back. */
void sim_check_entries(struct sim *sim, const struct truth *t, unsigned c);

/* ---- what a user does (users.c) ---- */
struct pins *sim_pins_new(struct process *process);
/* A wish to be filled in and asked for; NULL: there are too many. */
struct wish *sim_new_wish(struct sim *sim, unsigned owner, unsigned cid);
void sim_ask(struct sim *sim, struct pins *pins, struct wish *w, struct arena *mem);
void sim_end(struct sim *sim, struct pins *pins, struct wish *w, struct arena *mem);
enum known sim_renew(struct sim *sim, struct pins *pins, struct wish *w, int64_t expires_at,
		     struct arena *mem);
void sim_revise(struct sim *sim, struct pins *pins, struct wish *w, const struct wish_set *set,
		struct arena *mem);
void sim_expires(struct wish *w, int64_t at, bool certain);
/* An operator's word for the peer that a node is. */
bool sim_set_wish(struct process *p, unsigned node, enum peer_wish wish, struct arena *mem,
		  struct err *err);
/* The same for a drain with --allow-fewer. */
bool sim_drain_fewer(struct process *p, unsigned node, struct arena *mem, struct err *err);
/* And for a CID. */
bool sim_deny(struct process *p, unsigned cid, bool deny, struct arena *mem, struct err *err);

/* ---- a backup and its restore (restore.c) ---- */
/* For the scheduler: does what is due. */
void sim_restore_step(struct sim *sim);
/* Whether servers may start. */
static inline bool sim_servers_run(const struct sim *sim)
{
	return sim->restore.phase != STOPPING;
}
/* An operator's order to release is about to be given. */
void sim_note_release(struct sim *sim);
/* A node has taken a token that was asked for at that time (mono). */
void sim_note_token(struct sim *sim, unsigned node, int64_t asked_at);
/* R25: no claim starts restore mode unless the store went back. */
bool sim_check_alarms(struct sim *sim, struct store *store, struct arena *mem, struct err *err);
/* R13: a removal of CID `c`, which was checked at `checked_at` (mono), has begun. */
void sim_check_restore(struct sim *sim, unsigned node, unsigned c, int64_t checked_at);
/* The operator's part: releases, and resumes billing.  *done: nothing is left to do. */
bool sim_recover(struct process *p, bool *done, struct err *err);
/* One step of a core's invoice processing. */
bool sim_bill(struct process *p, struct pins *pins, int64_t *due_us, struct err *err);

/* ---- a copy of the store (twin.c) ---- */
/* For the scheduler: chooses the moment of the copy, does what is due, and ends the twin. */
void sim_twin_plan(struct sim *sim);
void sim_twin_step(struct sim *sim);
void sim_twin_stop(struct sim *sim);
/* A node has taken a token of the original, which was asked for at that time (mono). */
void sim_twin_note_token(struct sim *sim, unsigned node, const char *cid, int64_t asked_at);
/* R25: checks a call of the twin, and refuses one that would take the node. */
bool sim_twin_may_call(struct sim *sim, unsigned node, const struct kubo_op *op, struct err *err);
/* Whether the nodes may have pins that another history of the store has ordered. */
static inline bool sim_has_other_history(const struct sim *sim)
{
	return sim->shape.restores || sim->shape.copies;
}

/* ---- scenarios (scenarios.c): stories that are told again and again ---- */
struct sim_scenario {
	const char *name, *what;
	struct sim_shape shape;
	void (*story)(struct role_fiber *rf); /* of the only user; sets sim->told at its end */
};
extern const struct sim_scenario sim_scenarios[];
extern const unsigned sim_n_scenarios;

/* ---- the world's parts (world.c) and its processes (process.c), for the scheduler ---- */
struct sim_fault sim_some_faults(struct sim *sim);
struct sim_shape sim_some_shape(struct sim *sim);
void sim_make_content(struct sim *sim);
void sim_give_nodes(struct sim *sim); /* to the workers */
void sim_jump(struct sim *sim);       /* a clock, or all */
void sim_provide(struct sim *sim, unsigned c);
void sim_provide_root(struct sim *sim, unsigned c); /* and none of its other blocks */
void sim_withdraw(struct sim *sim, unsigned c);     /* nobody provides it any more */
void sim_node_dies(struct sim *sim, unsigned node);
void sim_trouble_a_kubo(struct sim *sim);
void sim_calm_kubos(struct sim *sim);
void sim_process_prepare(struct sim *sim, struct process *p); /* its clock, seed and instance */
struct replan_options sim_replan_options(struct process *p);
struct worker_site { /* what a worker's options point to */
	struct worker_policy policy;
	struct worker_node_options nodes[2 * SIM_NODES];
	char urls[2 * SIM_NODES][16];
};
struct worker *sim_worker_new(struct process *p, struct cluster *cluster, struct worker_site *site);
void sim_process_start(struct sim *sim, struct process *p);
bool sim_open_server(struct process *p, struct err *err); /* its store and its coordinator */
void sim_close_server(struct process *p);
void sim_process_kill(struct sim *sim, struct process *p);
void sim_process_bury(struct sim *sim, struct process *p); /* whose fibers have returned */
void sim_resume(struct sim *sim, struct role_fiber *rf);

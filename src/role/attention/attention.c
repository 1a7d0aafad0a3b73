#include "role/attention/attention.h"

#include <pthread.h>
#include <time.h>

#include "base/alloc.h"
#include "base/log.h"
#include "role/attention/check.h"

#define URGENT_US   (10 * US_PER_S)
#define USUAL_US    US_PER_MIN
#define FRESH_US    US_PER_S /* for a tenant */
#define CHEAP_READS 200      /* of a pass that is repeated for every request of an operator */
#define TICK_US     US_PER_S /* until a pass that a reader has begun goes on */
#define WAIT_S      2        /* of a reader, for a step that another thread runs */

/* A request to a cluster counts as so many reads of an embedded store. */
#define CLUSTER_WEIGHT    10
#define PAUSE_US_PER_READ 100 /* between two pages */
#define REST_US_PER_READ  500 /* between two passes */
#define EMBEDDED_PAGE     1000
#define CLUSTER_PAGE      250

static const struct check {
	const char *name;
	check_fn *run;
	int64_t every_us;
	bool follows_nodes; /* a pass starts again when a node goes down or comes back */
} checks[] = {
	{ .name = "lost pins", .run = check_lost, .every_us = URGENT_US },
	{ .name = "unavailable pins",
	  .run = check_unavailable,
	  .every_us = URGENT_US,
	  .follows_nodes = true },
	{ .name = "damaged pins", .run = check_damage, .every_us = URGENT_US },
	{ .name = "missing copies", .run = check_short_of_nodes, .every_us = USUAL_US },
	{ .name = "unfinished pins", .run = check_unfinished, .every_us = USUAL_US },
	{ .name = "lost+found", .run = check_lost_found, .every_us = USUAL_US },
	{ .name = "workers", .run = check_refused_workers, .every_us = USUAL_US },
	{ .name = "nodes", .run = check_nodes, .every_us = URGENT_US },
	{ .name = "jobs", .run = check_jobs, .every_us = URGENT_US },
	{ .name = "jobs of other processes", .run = check_stored_jobs, .every_us = USUAL_US },
	{ .name = "node setup", .run = check_node_setup, .every_us = URGENT_US },
	{ .name = "other stores", .run = check_other_stores, .every_us = USUAL_US },
	{ .name = "garbage", .run = check_garbage, .every_us = USUAL_US },
	{ .name = "drains", .run = check_drains, .every_us = USUAL_US },
	{ .name = "held work", .run = check_holds, .every_us = URGENT_US },
	{ .name = "store", .run = check_store, .every_us = URGENT_US },
	{ .name = "servers", .run = check_servers, .every_us = USUAL_US },
	{ .name = "off-site copy", .run = check_offsite, .every_us = URGENT_US },
	{ .name = "backlog", .run = check_backlog, .every_us = URGENT_US },
	{ .name = "owners", .run = check_owners, .every_us = USUAL_US },
	{ .name = "invoices", .run = check_invoices, .every_us = USUAL_US },
	{ .name = "webhooks", .run = check_webhooks, .every_us = USUAL_US },
	{ .name = "mail", .run = check_mail, .every_us = USUAL_US },
	{ .name = "unbilled usage", .run = check_unbilled, .every_us = USUAL_US },
	{ .name = "transfers", .run = check_transfers, .every_us = USUAL_US },
	{ .name = "follows", .run = check_follows, .every_us = USUAL_US },
	{ .name = "gateway", .run = check_gateway_url, .every_us = USUAL_US },
	{ .name = "opt-outs", .run = check_opt_outs, .every_us = USUAL_US },
	/* It comes last, because it looks at the findings of the others. */
	{ .name = "objectives", .run = check_objectives, .every_us = USUAL_US },
};

/* For whom the checks run.  Each has its own rest between two passes. */
enum occasion { ON_TIMER, FOR_TENANT, FOR_OPERATOR, OCCASIONS };

struct check_state {
	struct findings *last;    /* of the last whole pass; may be NULL */
	struct findings *running; /* NULL between passes */
	bool current; /* `last` is of the nodes as they are, and no pass has failed since */
	struct check_cursor cursor;
	uint64_t reads;            /* of the running pass */
	int64_t due_at[OCCASIONS]; /* mono */
	struct err failure;        /* of the last step; its code is 0 if there was none */
};

struct attention {
	struct attention_options options;
	int64_t started_at; /* mono */

	pthread_mutex_t stepping; /* guards what follows, and is held while the store is read */
	struct check_state states[ARRAY_LEN(checks)];
	struct backlog_meter backlog;
	struct buf nodes_down; /* their numbers, at the last step */
	bool logged[ATTENTION_CODES];
	enum severity logged_severity[ATTENTION_CODES];

	pthread_mutex_t lock;   /* guards what follows */
	struct findings *shown; /* NULL before the first step */
	bool complete;
};

/* ---- the metric and the log ---- */

/* A series is there before its item, so that an alert can tell 0 from unknown. */
static void collect(void *attention, struct metrics *metrics)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	uint64_t counts[ATTENTION_CODES][SEVERITIES] = { 0 };
	struct attention_items items = { 0 };
	struct attention *a = attention;
	bool known;

	pthread_mutex_lock(&a->lock);
	known = a->shown != NULL;
	if (known)
		items = findings_items(a->shown, (struct slice){ 0 }, mem);
	pthread_mutex_unlock(&a->lock);
	for (size_t i = 0; i < items.n; i++)
		memcpy(counts[items.at[i].code], items.at[i].by_severity, sizeof(counts[0]));
	for (enum attention_code code = 0; known && code < ATTENTION_CODES; code++) {
		const struct attention_kind *kind = attention_kind(code);

		metrics_show_with(metrics, METRIC_ATTENTION, kind->name, kind->severity,
				  (int64_t)counts[code][kind->severity]);
		if (kind->tenants_matter)
			metrics_show_with(metrics, METRIC_ATTENTION, kind->name, SEVERITY_INFO,
					  (int64_t)counts[code][SEVERITY_INFO]);
	}
}

/* It names nothing that belongs to an owner. */
static void log_begin(const struct attention_item *item, struct arena *mem)
{
	const struct subject *first = &item->subjects[0];
	const bool named = item->n_subjects > 0 && subject_is_of_service(first->type);
	const char *example = "";
	LOG_FIELD("attention", "%s", attention_kind(item->code)->name);
	LOG_FIELD("severity", "%s", severity_name(item->severity));

	if (named)
		example = arena_printf(mem, " (%s %.*s: %.*s)", subject_type_name(first->type),
				       SLICE_FMT(first->name.len > 0 ? first->name : first->id),
				       SLICE_FMT(first->detail));
	log_at(item->severity == SEVERITY_INFO ? LOG_INFO : LOG_WARN, __FILE__, __LINE__,
	       "needs attention: %s%s Run `%s`.", item->message, example, item->command);
}

static void log_changes(struct attention *a, const struct findings *all)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct attention_items items = findings_items(all, (struct slice){ 0 }, mem);
	bool present[ATTENTION_CODES] = { 0 };

	for (size_t i = 0; i < items.n; i++) {
		const struct attention_item *item = &items.at[i];

		if (!a->logged[item->code] || item->severity > a->logged_severity[item->code])
			log_begin(item, mem);
		present[item->code] = true;
		a->logged_severity[item->code] = item->severity;
	}
	for (enum attention_code code = 0; code < ATTENTION_CODES; code++) {
		LOG_FIELD("attention", "%s", attention_kind(code)->name);

		if (a->logged[code] && !present[code])
			log_info("no longer needs attention: %s", attention_kind(code)->name);
		a->logged[code] = present[code];
	}
}

/* ---- running the checks ---- */

static void publish(struct attention *a)
{
	struct findings *all = findings_new(), *old;
	bool complete = true;

	for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
		CLEANUP(findings_free) struct findings *own = findings_new();
		const struct check_state *state = &a->states[i];

		complete &= state->current;
		if (state->last)
			findings_merge(own, state->last, false);
		if (state->running)
			findings_merge(own, state->running, true);
		findings_add_all(all, own);
		if (state->failure.code)
			findings_add_subject(
				all, ATTENTION_CHECKS_FAILED,
				(struct subject){ .type = SUBJECT_CHECK,
						  .id = slice_str(checks[i].name),
						  .detail = slice_str(state->failure.text) });
	}
	log_changes(a, all);
	pthread_mutex_lock(&a->lock);
	old = a->shown;
	a->shown = all;
	a->complete = complete;
	pthread_mutex_unlock(&a->lock);
	findings_free(old);
}

static void abandon_pass(struct check_state *state)
{
	findings_free(TAKE(state->running));
	buf_free(&state->cursor.after);
	state->cursor = (struct check_cursor){ 0 };
	state->reads = 0;
}

static int64_t longer(int64_t a_us, int64_t b_us)
{
	return a_us > b_us ? a_us : b_us;
}

static void set_due(struct check_state *state, int64_t at_us)
{
	for (enum occasion occasion = 0; occasion < OCCASIONS; occasion++)
		state->due_at[occasion] = at_us;
}

static int64_t weighted(const struct attention *a, uint64_t reads)
{
	return (int64_t)reads * (store_is_atomic(a->options.store) ? 1 : CLUSTER_WEIGHT);
}

/* An operator's script must see the effect of the command that it has just run. */
static void rest(struct attention *a, size_t i)
{
	struct check_state *state = &a->states[i];
	const int64_t now_us = clock_mono_us(a->options.clock);
	const int64_t rest_us = weighted(a, state->reads) * REST_US_PER_READ;

	state->due_at[ON_TIMER] = now_us + longer(checks[i].every_us, rest_us);
	state->due_at[FOR_TENANT] = now_us + longer(FRESH_US, rest_us);
	state->due_at[FOR_OPERATOR] = state->reads <= CHEAP_READS ? now_us : now_us + rest_us;
	abandon_pass(state);
}

/* What the pass has found so far stays, because the rows that follow may never become readable. */
static void fail_pass(struct attention *a, size_t i, const struct err *why)
{
	struct check_state *state = &a->states[i];

	if (state->running && !state->last)
		state->last = findings_new();
	if (state->running)
		findings_merge(state->last, state->running, true);
	state->failure = *why;
	state->current = false;
	rest(a, i);
}

static void list_present(const struct attention *a, bool present[ATTENTION_CODES])
{
	for (size_t i = 0; i < ARRAY_LEN(checks); i++)
		for (enum attention_code code = 0; a->states[i].last && code < ATTENTION_CODES;
		     code++)
			present[code] |= findings_have(a->states[i].last, code);
}

static void run_page(struct attention *a, size_t i, struct node_list nodes)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct attention_options *o = &a->options;
	struct check_state *state = &a->states[i];
	struct check_step step = { .options = o,
				   .docs = { .store = o->store, .clock = o->clock },
				   .nodes = nodes,
				   .page = store_is_atomic(o->store) ? EMBEDDED_PAGE : CLUSTER_PAGE,
				   .mem = mem,
				   .backlog = &a->backlog,
				   .cursor = &state->cursor };
	struct err err = { 0 };
	bool ok;

	if (!state->running)
		state->running = findings_new();
	step.found = state->running;
	list_present(a, step.present);
	ok = checks[i].run(&step, &err);
	state->reads += step.reads;
	if (!ok) {
		fail_pass(a, i, &err);
	} else if (step.more) {
		set_due(state,
			clock_mono_us(o->clock) + weighted(a, step.reads) * PAUSE_US_PER_READ);
	} else {
		findings_free(state->last);
		state->last = findings_new();
		findings_merge(state->last, state->running, step.partial);
		state->failure = (struct err){ 0 };
		state->current = true;
		rest(a, i);
	}
}

static void follow_nodes(struct attention *a, struct node_list nodes)
{
	struct buf down = { 0 };

	for (size_t i = 0; i < nodes.n; i++)
		if (node_list_is_down(&nodes.rows[i], nodes))
			buf_add(&down, &nodes.rows[i].peer_no, sizeof(nodes.rows[i].peer_no));
	for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
		struct check_state *state = &a->states[i];

		if (!checks[i].follows_nodes ||
		    slice_eq(buf_slice(&down), buf_slice(&a->nodes_down)))
			continue;
		abandon_pass(state);
		state->current = false;
		set_due(state, 0);
	}
	buf_free(&a->nodes_down);
	a->nodes_down = down;
}

static int64_t first_due(const struct attention *a, enum occasion occasion)
{
	int64_t first = INT64_MAX;

	for (size_t i = 0; i < ARRAY_LEN(checks); i++)
		if (a->states[i].due_at[occasion] < first)
			first = a->states[i].due_at[occasion];
	return first;
}

/* After a start the workers get the usual time to report, before their silence counts. */
static struct liveness liveness_of(const struct attention *a)
{
	const struct attention_options *o = &a->options;

	if (clock_mono_us(o->clock) - a->started_at < o->peer_up_us)
		return (struct liveness){ 0 };
	return (struct liveness){ .since = clock_wall_us(o->clock) - o->peer_up_us,
				  .watch = o->peer_watch };
}

/* The caller holds `stepping`. */
static void run_due(struct attention *a, enum occasion occasion)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	const struct attention_options *o = &a->options;
	const int64_t now_us = clock_mono_us(o->clock);
	struct node_list nodes = { .liveness = liveness_of(a) };
	struct peer_row *rows = NULL;
	struct err err;
	bool ok;

	if (now_us < first_due(a, occasion))
		return;
	mem = arena_new();
	ok = store_peers(o->store, mem, &rows, &nodes.n, &err);
	nodes.rows = rows;
	if (ok)
		follow_nodes(a, nodes);
	for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
		if (now_us < a->states[i].due_at[occasion])
			continue;
		if (ok)
			run_page(a, i, nodes);
		else
			fail_pass(a, i, &err);
	}
	publish(a);
}

int64_t attention_step(struct attention *a)
{
	int64_t due_us, tick_us;

	pthread_mutex_lock(&a->stepping);
	run_due(a, ON_TIMER);
	due_us = first_due(a, ON_TIMER);
	pthread_mutex_unlock(&a->stepping);
	tick_us = clock_mono_us(a->options.clock) + TICK_US;
	return due_us < tick_us ? due_us : tick_us;
}

struct attention_list attention_read(struct attention *a, struct slice owner, struct arena *mem)
{
	struct attention_list list = { 0 };
	struct timespec until;
	bool ran;

	/* A slow store must not collect a queue of readers. */
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += WAIT_S;
	ran = pthread_mutex_timedlock(&a->stepping, &until) == 0;
	if (ran) {
		run_due(a, owner.len > 0 ? FOR_TENANT : FOR_OPERATOR);
		pthread_mutex_unlock(&a->stepping);
	}
	pthread_mutex_lock(&a->lock);
	if (a->shown)
		list = (struct attention_list){ .items = findings_items(a->shown, owner, mem),
						.complete = ran && a->complete };
	pthread_mutex_unlock(&a->lock);
	return list;
}

struct backlog_sample attention_copies(struct attention *a)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct attention_options *o = &a->options;
	struct backlog_sample copies = o->copies ? o->copies(o->ctx) : (struct backlog_sample){ 0 };

	if (o->unplaced)
		copies.waiting += o->unplaced(o->ctx, 0, mem).copies;
	return copies;
}

struct attention *attention_new(const struct attention_options *options)
{
	struct attention *a = xcalloc(1, sizeof(*a));

	a->options = *options;
	a->started_at = clock_mono_us(options->clock);
	pthread_mutex_init(&a->stepping, NULL);
	pthread_mutex_init(&a->lock, NULL);
	/* The start has other work to do. */
	for (size_t i = 0; i < ARRAY_LEN(checks); i++)
		a->states[i].due_at[ON_TIMER] = clock_mono_us(options->clock) + URGENT_US;
	if (options->metrics)
		metrics_collect(options->metrics, collect, a);
	return a;
}

void attention_free(struct attention *a)
{
	if (!a)
		return;
	for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
		abandon_pass(&a->states[i]);
		findings_free(a->states[i].last);
	}
	findings_free(a->shown);
	buf_free(&a->nodes_down);
	pthread_mutex_destroy(&a->lock);
	pthread_mutex_destroy(&a->stepping);
	xfree(a);
}

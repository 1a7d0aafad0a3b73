#include "server/worker_process.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "bus/local/bus_local.h"
#include "config/config_nats.h"
#include "kubo/kubo_curl.h"
#include "remote/agent/agent.h"
#include "remote/agent/remote_cluster.h"
#include "server/job_watch.h"
#include "server/policies.h"
#include "server/process_metrics.h"
#include "server/runtime/role_thread.h"
#include "server/tracing_env.h"
#include "server/worker_metrics.h"

#define LOG_PAUSE_US (5 * US_PER_S)
#define RETRY_US     (600 * US_PER_MS)

struct worker_process {
	const struct config *config;
	struct arena *mem;
	struct clock clock;
	struct rand rand;
	struct metrics *metrics;
	struct worker_metrics *listener; /* NULL: off */
	struct tracer *tracer;
	struct policies policies;
	struct uplink *uplink;
	const PbWelcome *welcome;
	struct bus *bus;
	struct cluster *cluster;
	struct worker *worker;
	struct agent *agent;
	struct job_watch *job_watch;
	struct role_thread *worker_thread, *receiver, *sender;
};

static const char *or_null(const char *text)
{
	return *text ? text : NULL;
}

static bool open_uplink(struct worker_process *p, struct err *err)
{
	const struct config *c = p->config;
	const struct uplink_options options = {
		.urls = c->worker.servers.items,
		.n_urls = c->worker.servers.n,
		.client = { .token = or_null(c->worker.key),
			    .ca_file = or_null(c->tls.ca_file),
			    .cert_file = or_null(c->tls.cert_file),
			    .key_file = or_null(c->tls.key_file) },
		.clock = &p->clock,
		.rand = &p->rand,
	};

	return uplink_new(&options, &p->uplink, err);
}

static bool greet(struct worker_process *p, bool (*stop)(void), struct err *err)
{
	struct err logged = { 0 };
	int64_t ahead_us, next_log_at = 0;

	while (!p->welcome) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const PbWelcome *welcome = uplink_hello(p->uplink, mem, err);

		if (welcome) {
			p->welcome = grpc_unpack(PB_TYPE(welcome), grpc_pack(&welcome->base, mem),
						 p->mem);
			break;
		}
		if (err->code != ERR_UNAVAILABLE && err->code != ERR_TIMEOUT)
			return false;
		if (clock_mono_us(&p->clock) >= next_log_at &&
		    strcmp(err->text, logged.text) != 0) {
			log_err(LOG_WARN, err, "waiting for a server");
			logged = *err;
			next_log_at = clock_mono_us(&p->clock) + LOG_PAUSE_US;
		}
		if (stop())
			return err_set(
				err, ERR_CANCELED,
				"the worker was stopped while it waited for a server to answer");
		usleep(RETRY_US);
	}
	ahead_us = clock_wall_us(&p->clock) - p->welcome->time;
	if (llabs(ahead_us) > US_PER_MIN)
		log_warn(
			"this machine's clock is %lld s %s the server's; synchronise both with NTP",
			llabs(ahead_us) / US_PER_S, ahead_us > 0 ? "ahead of" : "behind");
	return true;
}

static bool watch_jobs(struct worker_process *p, struct err *err)
{
	const struct job_watch_options options = { .config = p->config,
						   .kind = PROCESS_WORKER,
						   .jobs = worker_jobs(p->worker),
						   .clock = &p->clock,
						   .rand = &p->rand };

	return job_watch_start(&options, &p->job_watch, err);
}

static bool make_worker(struct worker_process *p, struct err *err)
{
	const struct config *c = p->config;
	struct kubo *kubo;

	p->bus =
		bus_local_new(&(struct bus_local_options){ .queue_max = (size_t)c->bus.queue_max });
	p->cluster = remote_cluster_new(p->uplink, &p->clock);
	if (!kubo_curl_new(&p->clock, &kubo, err))
		return false;
	kubo_set_tracer(kubo, p->tracer);
	p->policies.worker.resync_us = c->worker.resync_us;
	return worker_new(&(struct worker_options){ .kubo = kubo,
						    .cluster = p->cluster,
						    .bus = p->bus,
						    .clock = &p->clock,
						    .rand = &p->rand,
						    .store_id = p->welcome->store_id,
						    .policy = &p->policies.worker,
						    .nodes = policies_nodes(c, p->mem),
						    .n_nodes = (unsigned)c->n_kubo },
			  &p->worker, err) &&
	       watch_jobs(p, err) &&
	       agent_new(&(struct agent_options){ .uplink = p->uplink,
						  .welcome = p->welcome,
						  .bus = p->bus,
						  .worker = p->worker,
						  .process = job_watch_process(p->job_watch),
						  .clock = &p->clock,
						  .tracer = p->tracer,
						  .nats = config_nats(c),
						  .queue_max = (size_t)c->bus.queue_max,
						  .enlarge_us = c->worker.resync_us },
			 &p->agent, err);
}

static bool step_worker(void *process, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct worker_process *p = process;

	if (worker_step(p->worker, until_us, due_us, err))
		return true;
	process_metrics_round_failed(p->metrics, err);
	return false;
}

static void knock_worker(void *process)
{
	worker_knock(((struct worker_process *)process)->worker);
}

static bool step_receiver(void *process, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct worker_process *p = process;
	const bool ok = agent_receive(p->agent, until_us, due_us, err);

	metrics_set(p->metrics, METRIC_WORKER_CONNECTED, 0, 0, ok);
	return ok;
}

static void stop_receiver(void *process)
{
	agent_stop_receiving(((struct worker_process *)process)->agent);
}

static bool start_threads(struct worker_process *p, struct err *err)
{
	/* This process has no handlers to yield to. */
	const struct role_thread_options receiver = { .name = "receiver",
						      .role = p,
						      .step = step_receiver,
						      .knock = stop_receiver,
						      .clock = &p->clock,
						      .is_urgent = true };
	const struct role_thread_options sender = { .name = "sender",
						    .role = p->agent,
						    .step = agent_send,
						    .knock = agent_knock_sender,
						    .clock = &p->clock,
						    .is_urgent = true };
	const struct role_thread_options worker = { .name = "worker",
						    .role = p,
						    .step = step_worker,
						    .knock = knock_worker,
						    .clock = &p->clock,
						    .jobs = worker_jobs(p->worker),
						    .is_urgent = true };

	metrics_set(p->metrics, METRIC_WORKER_CONNECTED, 0, 0, 1);
	worker_metrics_watch(p->listener, (struct worker_parts){ p->worker, p->bus, p->agent });
	return role_thread_start(&receiver, &p->receiver, err) &&
	       role_thread_start(&sender, &p->sender, err) &&
	       role_thread_start(&worker, &p->worker_thread, err);
}

bool worker_process_start(const struct config *config, bool (*stop)(void),
			  struct worker_process **out, struct err *err)
{
	struct worker_process *p = xcalloc(1, sizeof(*p));

	p->config = config;
	p->mem = arena_new();
	p->metrics = metrics_new_for_worker();
	clock_init_system(&p->clock);
	rand_init_system(&p->rand);
	if (!policies_read(config, p->mem, &p->policies, err) || !open_uplink(p, err) ||
	    !worker_metrics_start(config->worker.metrics_listen, p->metrics, &p->clock,
				  &p->listener, err) ||
	    !greet(p, stop, err) || !tracing_from_env(p->mem, p->metrics, &p->tracer, err) ||
	    !make_worker(p, err) || !start_threads(p, err)) {
		worker_process_free(p);
		return false;
	}
	*out = p;
	return true;
}

void worker_process_free(struct worker_process *p)
{
	if (!p)
		return;
	worker_metrics_free(p->listener);
	role_thread_stop(p->worker_thread);
	if (p->worker_thread)
		worker_stop(p->worker);
	role_thread_stop(p->receiver);
	role_thread_stop(p->sender);
	agent_free(p->agent);
	job_watch_free(p->job_watch);
	worker_free(p->worker);
	cluster_free(p->cluster);
	bus_close(p->bus);
	uplink_free(p->uplink);
	tracer_stop(p->tracer);
	metrics_free(p->metrics);
	arena_free(p->mem);
	xfree(p);
}

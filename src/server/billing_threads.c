#include "server/billing_threads.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/log.h"
#include "config/config_nats.h"
#include "role/billing/calculator.h"
#include "role/webhooks/courier.h"
#include "role/webhooks/expiry_notices.h"
#include "role/webhooks/mailer.h"
#include "role/webhooks/missed_notices.h"
#include "role/webhooks/pin_notices.h"
#include "role/webhooks/warnings.h"
#include "server/billing_bus.h"
#include "server/billing_metrics.h"
#include "server/runtime/role_thread.h"
#include "service/bindings.h"
#include "service/recovery.h"

#define POLLS_PER_COUNT 6
#define FLUSH_US        (200 * US_PER_MS) /* between flushes of pin events while pins keep changing */

/* Other threads wake it through `wakeup`, which outlives the thread. */
struct task {
	struct billing_threads *all;
	bool (*step)(struct billing_threads *all, int64_t *wait_us, struct err *err);
	struct wakeup wakeup;
	struct role_thread *thread;
};

enum { NOTICES, GAUGES, EXPIRIES, WARNINGS, COURIER, EMITTER, CALCULATOR, TASKS };

struct billing_threads {
	struct billing_role role;
	struct emitter_state emitter;
	struct courier courier;
	struct pin_notices *notices;
	struct billing_bus *bus;
	struct metrics *metrics;
	char id[17]; /* of this process's mark */
	int64_t expiring_us;
	struct owner_bounds bounds; /* of owners that have none of their own */
	int64_t max_traffic;        /* likewise */
	int64_t starts_at;          /* mono; of invoicing and debt collection */
	atomic_bool stopping;
	struct task tasks[TASKS];
};

static bool step_notices(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	bool busy, ok = pin_notices_flush(b->notices, &busy, billing_webhooks_queued, b, err);

	*wait_us = busy ? FLUSH_US : NOTICE_MARK_BEAT_US;
	return ok;
}

static bool step_gauges(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	*wait_us = POLLS_PER_COUNT * b->courier.poll_us;
	return !b->metrics || billing_metrics_update(&b->role.docs, b->metrics, err);
}

static bool step_expiries(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	bool queued = false, more = false;
	bool hold;
	bool ok =
		recovery_doubts_clock(&b->role.docs, &hold, err) &&
		(hold || (expiry_notices_step(&b->role.docs, b->expiring_us, &queued, &more, err) &&
			  missed_notices_step(&b->role.docs, b->id, &b->stopping, &queued, err)));

	if (queued)
		billing_webhooks_queued(b, SLICE_LIT(""));
	*wait_us = more ? 0 : b->courier.poll_us;
	return ok;
}

/* With a wrong clock the courier would take the queued messages for expired. */
static bool step_courier(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	bool hold;

	*wait_us = b->courier.poll_us;
	return recovery_doubts_clock(&b->role.docs, &hold, err) &&
	       (hold || courier_step(&b->courier, wait_us, err));
}

static bool step_warnings(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	const struct warnings_run run = { .docs = &b->role.docs,
					  .bounds = &b->bounds,
					  .max_traffic = b->max_traffic,
					  .stopping = &b->stopping,
					  .queued = billing_webhooks_queued,
					  .ctx = b };
	bool hold;

	*wait_us = b->role.providers.settings->check_us;
	if (!*b->courier.mail.url)
		return true;
	return recovery_doubts_clock(&b->role.docs, &hold, err) &&
	       (hold || warnings_step(&run, err));
}

static bool must_wait(const struct billing_threads *b, int64_t *wait_us)
{
	*wait_us = b->starts_at - clock_mono_us(b->role.docs.clock);
	return *wait_us > 0;
}

static bool step_emitter(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	return must_wait(b, wait_us) || emitter_step(&b->role, &b->emitter, wait_us, err);
}

static bool step_calculator(struct billing_threads *b, int64_t *wait_us, struct err *err)
{
	return must_wait(b, wait_us) || calculator_step(&b->role, wait_us, err);
}

/* Remote workers get time to report first, because they notice a restore that nobody marked. */
static bool delay_start(struct billing_threads *b, const struct config *config, struct err *err)
{
	bool remote;

	if (!binding_any(&b->role.docs, &remote, err))
		return false;
	b->starts_at = clock_mono_us(b->role.docs.clock) + (remote ? config->peer.suspect_us : 0);
	return true;
}

static bool run_task(void *ctx, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct task *task = ctx;
	int64_t wait_us = 0;

	wakeup_wait(&task->wakeup, until_us);
	if (!atomic_load(&task->all->stopping) && !task->step(task->all, &wait_us, err))
		return false;
	*due_us = clock_mono_us(task->all->role.docs.clock) + wait_us;
	return true;
}

static void wake_task(void *task)
{
	wakeup_knock(&((struct task *)task)->wakeup);
}

void billing_invoice_changed(void *threads, const struct invoice *invoice)
{
	struct billing_threads *b = threads;

	if (invoice)
		billing_bus_publish(b->bus, invoice);
	wake_task(&b->tasks[EMITTER]);
}

void billing_webhooks_queued(void *threads, struct slice owner)
{
	struct billing_threads *b = threads;

	courier_hint(&b->courier, owner);
}

void billing_pin_changed(struct billing_threads *b, const struct owner_pin *pin)
{
	if (pin_notices_add(b->notices, pin))
		wake_task(&b->tasks[NOTICES]);
}

static struct billing_threads *make(const struct billing_threads_options *o)
{
	struct billing_threads *b = xcalloc(1, sizeof(*b));
	const struct config *c = o->config;

	b->role = (struct billing_role){
		.docs = o->docs,
		.providers = { &c->billing.settings, c->billing.evm_tokens.items,
			       c->billing.evm_tokens.n, c->billing.ca_file,
			       .minimums = { c->billing.unpin_minimums.items,
					     c->billing.unpin_minimums.n } },
		.fetcher = fetcher_new(c->billing.ca_file),
		.pins = o->pins,
		.stopping = &b->stopping,
		.ctx = b,
		.invoice_changed = billing_invoice_changed,
		.webhooks_queued = billing_webhooks_queued,
		.audit = o->identity->audit,
	};
	b->courier =
		(struct courier){ .docs = o->docs,
				  .signing = { o->docs, o->identity->keys, o->identity->secrets,
					       o->identity->options.rand },
				  .fetcher = fetcher_new(c->billing.ca_file),
				  .poll_us = c->billing.settings.poll_us,
				  .retry_us = c->webhooks.retry_us,
				  .timeout_us = c->webhooks.timeout_us,
				  .stopping = &b->stopping,
				  .mail = { .url = c->mail.url,
					    .password = c->mail.password,
					    .from = c->mail.from,
					    .ca_file = c->billing.ca_file },
				  .wake = wake_task,
				  .ctx = &b->tasks[COURIER] };
	pthread_mutex_init(&b->courier.lock, NULL);
	b->bounds = (struct owner_bounds){ .max_pins = (uint64_t)c->owner.quota_pins,
					   .max_bytes = c->owner.quota_bytes };
	b->max_traffic = (int64_t)c->owner.max_traffic;
	b->courier.billing = &c->billing.settings;
	b->tasks[WARNINGS] = (struct task){ b, step_warnings };
	fetcher_filter(b->courier.fetcher, destination_check, &o->identity->webhook_destinations);
	if (o->work && c->webhooks.inherits_allow)
		log_warn("webhooks may reach the private networks in origins.allow; set "
			 "webhooks.allow to choose their networks, or to an empty list for none");
	snprintf(b->id, sizeof(b->id), "%016" PRIx64, rand_u64(o->identity->options.rand));
	b->notices = pin_notices_new(&o->docs, b->id);
	b->tasks[NOTICES] = (struct task){ b, step_notices };
	b->metrics = o->metrics;
	b->tasks[GAUGES] = (struct task){ b, step_gauges };
	b->expiring_us = c->webhooks.expiring_us;
	b->tasks[EXPIRIES] = (struct task){ b, step_expiries };
	b->tasks[COURIER] = (struct task){ b, step_courier };
	b->tasks[EMITTER] = (struct task){ b, step_emitter };
	b->tasks[CALCULATOR] = (struct task){ b, step_calculator };
	for (size_t i = 0; i < TASKS; i++)
		wakeup_init(&b->tasks[i].wakeup);
	return b;
}

bool billing_threads_start(const struct billing_threads_options *o, struct billing_threads **out,
			   struct err *err)
{
	static const char *const names[TASKS] = { "pin-events",    "billing-gauges", "pin-expiries",
						  "mail-warnings", "webhooks",       "invoices",
						  "usage" };
	struct billing_threads *b = make(o);
	const struct billing_bus_options bus = {
		config_nats(o->config), (unsigned)o->config->nats.replicas,
		o->docs.clock,          o->work ? wake_task : NULL,
		&b->tasks[EMITTER],     .jobs = store_jobs(o->docs.store)
	};
	bool ok = delay_start(b, o->config, err) && mailer_open(&b->courier, err) &&
		  (bus.target.n_urls == 0 || billing_bus_start(&bus, &b->bus, err));
	struct err why;

	if (!step_notices(b, &(int64_t){ 0 }, &why)) /* the mark precedes the first change */
		log_err(LOG_WARN, &why, "cannot prepare the queuing of pin events; retrying");
	for (size_t i = 0; ok && i < (o->work ? TASKS : GAUGES + 1); i++)
		ok = role_thread_start(
			&(struct role_thread_options){ names[i], &b->tasks[i], run_task, wake_task,
						       .clock = o->docs.clock,
						       .jobs = store_jobs(o->docs.store) },
			&b->tasks[i].thread, err);
	if (ok)
		*out = b;
	else
		billing_threads_free(b);
	return ok;
}

void billing_threads_stop(struct billing_threads *b)
{
	if (!b)
		return;
	atomic_store(&b->stopping, true);
	for (size_t i = 0; i < TASKS; i++)
		role_thread_stop(TAKE(b->tasks[i].thread));
	courier_finish(&b->courier);
}

void billing_threads_free(struct billing_threads *b)
{
	struct err err;

	if (!b)
		return;
	billing_threads_stop(b);
	if (!step_notices(b, &(int64_t){ 0 }, &err) ||
	    !notice_mark_delete(&b->role.docs, b->id, &err))
		log_err(LOG_WARN, &err, "cannot queue the last pin events for webhooks");
	billing_bus_free(b->bus);
	pin_notices_free(b->notices);
	fetcher_free(b->role.fetcher);
	fetcher_free(b->courier.fetcher);
	courier_free(&b->courier);
	for (size_t i = 0; i < TASKS; i++)
		wakeup_deinit(&b->tasks[i].wakeup);
	xfree(b);
}

#include "server/billing_bus.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "billing/money.h"
#include "bus/nats/streams.h"
#include "server/runtime/role_thread.h"
#include "service/fields.h"

#define SUBJECT      "billing.event"
#define STREAM_SIZE  (UINT64_C(64) << 20) /* or nats.stream_size, if that is less */
#define WAITING_MAX  10000
#define PULL_US      (20 * US_PER_S)
#define RECONNECT_US (5 * US_PER_S)

struct billing_bus {
	struct billing_bus_options options;
	struct role_thread *thread;
	struct wakeup retry;
	int wake_fd;
	struct nats_connection *connection;
	int64_t pull_at, connect_at; /* mono */
	pthread_mutex_t lock;        /* guards `waiting` */
	json_t *waiting;
};

static bool create(struct billing_bus *b, const char *subject, const char *body, struct err *err)
{
	int code;
	CLEANUP(json_decref)
	json_t *result = nats_api_call(b->connection,
				       &(struct nats_outgoing){ subject, .body = slice_str(body) },
				       &code, err);

	return result || code == NATS_STREAM_EXISTS;
}

/* NATS refuses to repeat a creation unless it has room for a second copy, so this looks first. */
static bool ensure_stream(struct billing_bus *b, struct arena *mem, struct err *err)
{
	const uint64_t size = b->options.target.stream_size;
	const struct nats_stream_settings settings = { b->options.replicas,
						       size && size < STREAM_SIZE ? size
										  : STREAM_SIZE };
	const struct nats_outgoing inspect = { .subject = "$JS.API.STREAM.INFO.BILLING" };
	const struct nats_outgoing creation = {
		.subject = "$JS.API.STREAM.CREATE.BILLING",
		.body = slice_str(
			arena_printf(mem,
				     "{\"name\":\"BILLING\",\"subjects\":[\"" SUBJECT "\"],"
				     "\"storage\":\"file\",\"max_age\":%lld,\"max_bytes\":%llu,"
				     "\"num_replicas\":%u}",
				     35LL * US_PER_DAY * 1000, (unsigned long long)settings.size,
				     settings.replicas)),
	};
	int code;
	CLEANUP(json_decref) json_t *result = nats_api_call(b->connection, &inspect, &code, err);

	if (result || code != NATS_NO_STREAM)
		return result != NULL;
	result = nats_api_call(b->connection, &creation, &code, err);
	if (result || code == NATS_STREAM_EXISTS)
		return true;
	nats_explain_refusal("BILLING", settings, code, err);
	return false;
}

static bool connect_and_create(struct billing_bus *b, struct arena *mem, struct err *err)
{
	b->pull_at = 0;
	return nats_open(&b->options.target, &b->connection, err) && ensure_stream(b, mem, err) &&
	       (!b->options.wake ||
		create(b, "$JS.API.CONSUMER.CREATE.BILLING.emitters." SUBJECT,
		       "{\"stream_name\":\"BILLING\",\"config\":{\"durable_name\":\"emitters\","
		       "\"filter_subject\":\"" SUBJECT "\",\"ack_policy\":\"explicit\"}}",
		       err));
}

static void send_waiting(struct billing_bus *b, struct arena *mem)
{
	CLEANUP(json_decref) json_t *events = NULL;

	pthread_mutex_lock(&b->lock);
	events = b->waiting;
	b->waiting = json_array();
	pthread_mutex_unlock(&b->lock);
	for (size_t i = 0; i < json_array_size(events); i++) {
		const json_t *event = json_array_get(events, i);
		const char *const headers[] = { "Nats-Msg-Id",
						arena_printf(mem, "%s:%s",
							     doc_string(event, "invoice_id"),
							     doc_string(event, "status")),
						NULL };

		nats_publish(b->connection,
			     &(struct nats_outgoing){ SUBJECT, .headers = headers,
						      .body = documents_encode(event, mem) });
	}
}

/* Each pull asks for one message, so that the events are spread over the emitters. */
static bool exchange(struct billing_bus *b, struct arena *mem, struct err *err)
{
	const int64_t now = clock_mono_us(b->options.clock);
	natsMsg *msg;

	send_waiting(b, mem);
	if (b->options.wake && now >= b->pull_at) {
		nats_publish(b->connection,
			     &(struct nats_outgoing){ "$JS.API.CONSUMER.MSG.NEXT.BILLING.emitters",
						      "pull",
						      .body = slice_str(arena_printf(
							      mem, "{\"batch\":1,\"expires\":%lld}",
							      PULL_US * 1000LL)) });
		b->pull_at = now + PULL_US;
	}
	if (!nats_wait(b->connection,
		       (int)((b->options.wake ? b->pull_at - now : PULL_US) / US_PER_MS),
		       b->wake_fd, err))
		return false;
	for (; (msg = nats_next(b->connection)); natsMsg_Destroy(msg)) {
		if (!b->options.wake || !natsMsg_GetReply(msg) || nats_body(msg).len == 0)
			continue;
		nats_publish(b->connection, &(struct nats_outgoing){ natsMsg_GetReply(msg) });
		b->options.wake(b->options.ctx);
		b->pull_at = 0;
	}
	return true;
}

static bool step(void *ctx, int64_t until_us UNUSED, int64_t *due_us UNUSED, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct billing_bus *b = ctx;
	eventfd_t count;
	const struct job_run run = { .job = "billing events through NATS" };

	if (!b->connection && clock_mono_us(b->options.clock) < b->connect_at) {
		wakeup_wait(&b->retry, b->connect_at);
		return true;
	}
	if ((b->connection || connect_and_create(b, mem, err)) && exchange(b, mem, err)) {
		(void)eventfd_read(b->wake_fd, &count);
		jobs_clear(b->options.jobs, run);
		return true;
	}
	nats_close(TAKE(b->connection));
	b->connect_at = clock_mono_us(b->options.clock) + RECONNECT_US;
	jobs_fail(b->options.jobs, run, err->text);
	return err_wrap(err, "cannot use NATS for " SUBJECT);
}

static void knock(void *ctx)
{
	struct billing_bus *b = ctx;

	(void)eventfd_write(b->wake_fd, 1);
	wakeup_knock(&b->retry);
}

bool billing_bus_start(const struct billing_bus_options *options, struct billing_bus **out,
		       struct err *err)
{
	int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	struct billing_bus *b;

	if (fd < 0)
		return err_set(err, ERR_INTERNAL, "eventfd: %s", strerror(errno));
	b = xcalloc(1, sizeof(*b));
	*b = (struct billing_bus){ *options, .wake_fd = fd, .waiting = json_array() };
	pthread_mutex_init(&b->lock, NULL);
	wakeup_init(&b->retry);
	if (!role_thread_start(&(struct role_thread_options){ "billing-bus", b, step, knock,
							      .clock = options->clock },
			       &b->thread, err)) {
		billing_bus_free(b);
		return false;
	}
	*out = b;
	return true;
}

void billing_bus_publish(struct billing_bus *b, const struct invoice *invoice)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	__int128 used;

	if (!b)
		return;
	mem = arena_new();
	if (!decimal_parse(slice_str(invoice->byte_seconds), 0, &used) ||
	    !rounded_ratio(used, 1000000, 1, GIB_MONTH, 1, &used))
		used = 0;
	pthread_mutex_lock(&b->lock);
	if (json_array_size(b->waiting) < WAITING_MAX)
		json_array_append_new(
			b->waiting,
			json_pack("{sissssssssssssssss}", "v", 1, "invoice_id", invoice->id,
				  "owner", invoice->owner, "number", invoice->number, "period",
				  invoice->period, "gib_months", decimal_text(used, 6, mem), "cost",
				  amount_text(invoice->total, invoice->decimals, mem), "currency",
				  invoice->currency, "status",
				  invoice_status_name(invoice_shown_status(
					  invoice, clock_wall_us(b->options.clock) / US_PER_DAY))));
	pthread_mutex_unlock(&b->lock);
	knock(b);
}

void billing_bus_free(struct billing_bus *b)
{
	if (!b)
		return;
	role_thread_stop(b->thread);
	nats_close(b->connection);
	json_decref(b->waiting);
	pthread_mutex_destroy(&b->lock);
	wakeup_deinit(&b->retry);
	close(b->wake_fd);
	xfree(b);
}

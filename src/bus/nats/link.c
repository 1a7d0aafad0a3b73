#include "bus/nats/link.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "bus/bus_json.h"
#include "bus/nats/greeting.h"
#include "bus/nats/streams.h"

#define IN_FLIGHT_MAX 4096
#define BATCH         256
#define PULL_MS       3000
#define ACK_US        (2 * US_PER_S) /* also how late the end of a pull may be */
#define CREATE_US     (5 * US_PER_S)
#define RETRY_US      US_PER_S
#define STREAMS_US    (5 * US_PER_S) /* between two checks that the streams exist */
#define SILENCE_US    (15 * US_PER_S)
#define TICK_MS       100

struct outgoing {
	TAILQ_ENTRY(outgoing) link;
	uint64_t number;
	int64_t sent_at;
	const char *subject, *id, *trace; /* in `bytes`, after the body */
	size_t len;
	char bytes[];
};
TAILQ_HEAD(outgoing_list, outgoing);

enum consumer_state { CONSUMER_MISSING, CONSUMER_CREATING, CONSUMER_IDLE, CONSUMER_PULLING };

struct consumer {
	enum bus_topic topic;
	uint32_t key;
	enum consumer_state state;
	uint64_t request; /* the number of its open request */
	unsigned left;    /* messages of the open pull */
	int64_t due_at;   /* of the request's timeout, or of the next request */
};

struct nats_link {
	struct nats_link_options options;
	struct clock clock;
	pthread_t thread;
	bool running;
	int wake_fd;
	atomic_bool stopping, up;
	atomic_uint n_outgoing;
	_Atomic uint64_t failures, dead_letters;

	pthread_mutex_t lock; /* of the next group */
	struct outgoing_list queued;
	struct buf wanted[NATS_DLQ]; /* keys, by topic */
	bool wanted_changed;
	struct sockaddr_storage server; /* of the latest connection */
	char version[NATS_VERSION_MAX]; /* of that server; empty until somebody asks */

	/* The thread's own. */
	struct nats_connection *conn;
	struct arena *mem; /* of one round */
	struct outgoing_list in_flight;
	struct consumer *consumers;
	size_t n_consumers;
	uint64_t requests;
	unsigned streams_found;   /* a bit for each stream that exists */
	unsigned streams_updated; /* likewise, once the options were applied on this connection */
	int64_t heard_at, streams_at, failed_at;
	char said[sizeof(((struct err *)0)->text)]; /* the last problem that was logged */
};

static int64_t now_us(struct nats_link *l)
{
	return clock_mono_us(&l->clock);
}

static const struct job_run link_job = { .job = JOB_NATS };

static void complain(struct nats_link *l, const struct err *err)
{
	l->failures++;
	l->failed_at = now_us(l);
	l->up = false;
	jobs_fail(l->options.jobs, link_job, err->text);
	if (strcmp(l->said, err->text) != 0)
		log_err(LOG_WARN, err, "sending bus messages over gRPC for now");
	memcpy(l->said, err->text, sizeof(l->said));
}

/* The tag of a reply is a letter for the kind of request, and the request's number. */
static uint64_t request(struct nats_link *l, char kind, struct nats_outgoing out)
{
	out.reply_tag = arena_printf(l->mem, "%c%llu", kind, (unsigned long long)++l->requests);
	nats_publish(l->conn, &out);
	return l->requests;
}

/* ---- sending ---- */

bool nats_link_send(struct nats_link *l, const struct bus_msg *msg, unsigned shard)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct buf bytes = { 0 };
	struct outgoing *o;
	size_t len;
	bool idle;

	if (!nats_link_is_up(l) || msg->topic == BUS_PIN_CONFIRM || l->n_outgoing >= IN_FLIGHT_MAX)
		return false;
	mem = arena_new();
	bus_json_write(msg, &bytes);
	len = bytes.len;
	buf_printf(&bytes, "%s%c%s%c%.*s%c", nats_subject(msg, shard, mem), 0,
		   nats_message_id(msg, mem), 0, (int)msg->trace.len,
		   msg->trace.len ? (const char *)msg->trace.ptr : "", 0);
	o = xmalloc(sizeof(*o) + bytes.len);
	memcpy(o->bytes, bytes.ptr, bytes.len);
	buf_free(&bytes);
	o->len = len;
	o->subject = o->bytes + len;
	o->id = strchr(o->subject, 0) + 1;
	o->trace = strchr(o->id, 0) + 1;
	l->n_outgoing++;
	pthread_mutex_lock(&l->lock);
	idle = TAILQ_EMPTY(&l->queued);
	TAILQ_INSERT_TAIL(&l->queued, o, link);
	pthread_mutex_unlock(&l->lock);
	if (idle)
		eventfd_write(l->wake_fd, 1);
	return true;
}

static void settle(struct nats_link *l, struct outgoing *o, bool stored)
{
	struct bus_msg msg;
	struct err ignored;

	TAILQ_REMOVE(&l->in_flight, o, link);
	if (!stored && bus_json_read(SLICE_OF(o->bytes, o->len), l->mem, &msg, &ignored))
		l->options.undelivered(l->options.ctx, &msg);
	xfree(o);
	l->n_outgoing--;
}

static void send_queued(struct nats_link *l)
{
	struct outgoing *first;

	pthread_mutex_lock(&l->lock);
	first = TAILQ_FIRST(&l->queued);
	TAILQ_CONCAT(&l->in_flight, &l->queued, link);
	pthread_mutex_unlock(&l->lock);
	for (struct outgoing *o = first; o && l->conn; o = TAILQ_NEXT(o, link)) {
		const char *const headers[] = {
			"Nats-Msg-Id", o->id, NATS_STORE_HEADER, l->options.store_id, "traceparent",
			o->trace,      NULL
		};

		o->sent_at = now_us(l);
		o->number = request(l, 'p',
				    (struct nats_outgoing){ o->subject, NULL, headers,
							    SLICE_OF(o->bytes, o->len) });
	}
}

static void take_ack(struct nats_link *l, uint64_t number, natsMsg *msg)
{
	struct outgoing *o = TAILQ_FIRST(&l->in_flight);
	json_auto_t *ack = NULL;
	struct err err;
	int code;

	while (o && o->number < number)
		o = TAILQ_NEXT(o, link);
	if (!o || o->number != number)
		return;
	ack = nats_api_result(msg, &code, &err);
	if (!ack)
		complain(l, &err);
	settle(l, o, ack && !json_is_true(json_object_get(ack, "duplicate")));
}

/* Without a connection, everything is overdue. */
static void return_overdue(struct nats_link *l)
{
	struct outgoing *next;
	struct err err;

	for (struct outgoing *o = TAILQ_FIRST(&l->in_flight); o; o = next) {
		if (l->conn && now_us(l) - o->sent_at < ACK_US)
			return;
		if (l->conn && !err_set(&err, ERR_TIMEOUT, "NATS did not acknowledge a message"))
			complain(l, &err);
		next = TAILQ_NEXT(o, link);
		settle(l, o, false);
	}
}

/* ---- consumers ---- */

void nats_link_follow(struct nats_link *l, enum bus_topic topic, const uint32_t *keys, size_t n)
{
	if (!l)
		return;
	pthread_mutex_lock(&l->lock);
	if (!slice_eq(buf_slice(&l->wanted[topic]), SLICE_OF(keys, n * sizeof(*keys)))) {
		l->wanted[topic].len = 0;
		buf_add(&l->wanted[topic], keys, n * sizeof(*keys));
		l->wanted_changed = true;
	}
	pthread_mutex_unlock(&l->lock);
}

static struct consumer *find_consumer(struct nats_link *l, enum bus_topic topic, uint32_t key)
{
	for (size_t i = 0; i < l->n_consumers; i++)
		if (l->consumers[i].topic == topic && l->consumers[i].key == key)
			return &l->consumers[i];
	return NULL;
}

static void update_consumers(struct nats_link *l)
{
	struct buf all = { 0 };

	pthread_mutex_lock(&l->lock);
	for (unsigned topic = 0; l->wanted_changed && topic < NATS_DLQ; topic++) {
		for (size_t at = 0; at < l->wanted[topic].len; at += sizeof(uint32_t)) {
			struct consumer fresh = { .topic = (enum bus_topic)topic };
			const struct consumer *old;

			memcpy(&fresh.key, l->wanted[topic].ptr + at, sizeof(fresh.key));
			old = find_consumer(l, fresh.topic, fresh.key);
			buf_add(&all, old ? old : &fresh, sizeof(fresh));
		}
	}
	if (l->wanted_changed) {
		xfree(l->consumers);
		l->consumers = (struct consumer *)(void *)all.ptr;
		l->n_consumers = all.len / sizeof(*l->consumers);
	}
	l->wanted_changed = false;
	pthread_mutex_unlock(&l->lock);
}

static void move(struct nats_link *l, struct consumer *c, enum consumer_state state, int64_t in_us)
{
	c->state = state;
	c->due_at = now_us(l) + in_us;
}

/* A pull that is never answered means that its consumer is gone. */
static void step_consumer(struct nats_link *l, struct consumer *c)
{
	if (now_us(l) < c->due_at)
		return;
	if (c->state != CONSUMER_IDLE) {
		c->request = request(l, 'c', nats_create_consumer(c->topic, c->key, l->mem));
		move(l, c, CONSUMER_CREATING, CREATE_US);
	} else if (l->options.room(l->options.ctx, c->topic, c->key) > 0) {
		c->request = request(l, 'c', nats_pull(c->topic, c->key, BATCH, PULL_MS, l->mem));
		c->left = BATCH;
		move(l, c, CONSUMER_PULLING, PULL_MS * US_PER_MS + ACK_US);
	}
}

static void take_consumer_reply(struct nats_link *l, uint64_t number, natsMsg *msg)
{
	struct consumer *c = NULL;
	json_auto_t *created = NULL;
	struct err err;
	int code;

	for (size_t i = 0; i < l->n_consumers && !c; i++)
		if (l->consumers[i].request == number)
			c = &l->consumers[i];
	if (!c)
		return;
	c->request = 0;
	if (c->state != CONSUMER_CREATING) {
		move(l, c,
		     strcmp(nats_header(msg, "Status"), "408") ? CONSUMER_MISSING : CONSUMER_IDLE,
		     0);
		return;
	}
	created = nats_api_result(msg, &code, &err);
	move(l, c, created ? CONSUMER_IDLE : CONSUMER_MISSING, created ? 0 : RETRY_US);
	if (created)
		l->options.lost(l->options.ctx, c->topic, c->key);
	else if (code != NATS_NO_STREAM || l->options.replicas == 0)
		complain(l, &err);
}

/* ---- receiving ---- */

static bool deliver(struct nats_link *l, natsMsg *raw, enum bus_topic topic, uint32_t key,
		    struct err *err)
{
	const char *subject = natsMsg_GetSubject(raw);
	struct bus_msg msg;

	if (!bus_json_read(nats_body(raw), l->mem, &msg, err))
		return false;
	if (strcmp(nats_header(raw, NATS_STORE_HEADER), l->options.store_id) != 0)
		return err_set(err, ERR_INVALID,
			       "the message is from another Pinfold installation: its %s header "
			       "has a different store id",
			       NATS_STORE_HEADER);
	/* Permissions restrict a worker by subject, so the body must agree with it. */
	if (msg.topic != topic || strcmp(nats_subject(&msg, key, l->mem), subject) != 0)
		return err_set(err, ERR_INVALID,
			       "the message's type or node does not match the NATS subject that it "
			       "was published on");
	return l->options.deliver(l->options.ctx, &msg, err);
}

static void dead_letter(struct nats_link *l, natsMsg *raw, enum bus_topic topic, struct err *why)
{
	const char *const headers[] = { NATS_REASON_HEADER,
					why->text,
					NATS_SUBJECT_HEADER,
					natsMsg_GetSubject(raw),
					NATS_STORE_HEADER,
					nats_header(raw, NATS_STORE_HEADER),
					NULL };

	log_err(LOG_WARN, why, "moved a NATS message to the dead letters (`pinfold bus dlq ls`)");
	for (char *c = why->text; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	nats_publish(l->conn, &(struct nats_outgoing){
				      arena_printf(l->mem, "pin.dlq.%s", nats_stream_name(topic)),
				      NULL, headers, nats_body(raw) });
}

static void take_message(struct nats_link *l, natsMsg *raw)
{
	const char *ack = natsMsg_GetReply(raw);
	enum bus_topic topic;
	struct consumer *c;
	struct err why;
	uint32_t key;

	if (!ack || !nats_parse_subject(natsMsg_GetSubject(raw), &topic, &key))
		return;
	/* An outdated message needs nobody's attention, because the store has all that it says (rule R1). */
	if (!deliver(l, raw, topic, key, &why) && !bus_json_is_outdated(nats_body(raw)))
		dead_letter(l, raw, topic, &why);
	nats_publish(l->conn, &(struct nats_outgoing){ .subject = ack, .body = SLICE_LIT("+ACK") });
	c = find_consumer(l, topic, key);
	if (c && c->state == CONSUMER_PULLING && --c->left == 0) {
		c->request = 0;
		move(l, c, CONSUMER_IDLE, 0);
	}
}

/* ---- streams ---- */

#define ALL_STREAMS ((1U << NATS_STREAMS) - 1)

static struct nats_stream_settings settings_of(const struct nats_link *l)
{
	return (struct nats_stream_settings){ l->options.replicas, l->options.target.stream_size };
}

/* These tags have the stream's index instead of a request number. */
static void request_stream(struct nats_link *l, char kind, unsigned stream,
			   struct nats_outgoing out)
{
	out.reply_tag = arena_printf(l->mem, "%c%u", kind, stream);
	nats_publish(l->conn, &out);
}

/* The options are applied once, so that servers whose options differ do not take turns. */
static void found_stream(struct nats_link *l, unsigned stream, const json_t *info)
{
	const json_t *messages = json_object_get(json_object_get(info, "state"), "messages");
	struct nats_outgoing update;

	l->streams_found |= 1U << stream;
	if (stream == NATS_DLQ)
		l->dead_letters = (uint64_t)json_integer_value(messages);
	if ((!(l->streams_updated >> stream & 1) &&
	     nats_update_stream(stream, info, settings_of(l), l->mem, &update)) ||
	    nats_lift_consumer_limit(stream, info, l->mem, &update))
		request_stream(l, 'u', stream, update);
	l->streams_updated |= 1U << stream;
}

/* `kind` is 'i' for an inspection, 's' for a creation and 'u' for an update.  Only a missing stream is
 * created, because NATS refuses even to repeat a creation unless it has room for a second copy. */
static void take_stream_reply(struct nats_link *l, char kind, uint64_t number, natsMsg *msg)
{
	const unsigned stream = (unsigned)number;
	json_auto_t *result = NULL;
	struct err err;
	int code;

	if (number >= NATS_STREAMS || l->options.replicas == 0)
		return;
	result = nats_api_result(msg, &code, &err);
	if (result) {
		found_stream(l, stream, result);
	} else if (kind == 'i' && code == NATS_NO_STREAM) {
		l->streams_found &= ~(1U << stream);
		request_stream(l, 's', stream, nats_create_stream(stream, settings_of(l), l->mem));
	} else if (kind == 'i') {
		complain(l, &err);
	} else if (kind == 'u' && code == NATS_CONSUMER_LIMIT) {
		log_debug("the NATS account limits the consumers of %s", nats_stream_name(stream));
	} else if (code != NATS_STREAM_EXISTS) { /* another server was faster */
		/* One message for all missing streams, so that it is not logged again and again. */
		const bool first = (unsigned)__builtin_ctz(~l->streams_found) == stream;

		nats_explain_refusal(nats_stream_name(stream), settings_of(l), code, &err);
		if (kind == 'u')
			log_err(LOG_WARN, &err, "a NATS stream keeps its old settings");
		else if (first)
			complain(l, &err);
	}
}

/* ---- the thread ---- */

static void take_all(struct nats_link *l)
{
	for (natsMsg *msg; (msg = nats_next(l->conn)); natsMsg_Destroy(msg)) {
		const char *tag = nats_reply_tag(l->conn, msg);

		l->heard_at = now_us(l);
		if (!tag)
			take_message(l, msg);
		else if (*tag == 'p')
			take_ack(l, strtoull(tag + 1, NULL, 10), msg);
		else if (*tag == 'c')
			take_consumer_reply(l, strtoull(tag + 1, NULL, 10), msg);
		else
			take_stream_reply(l, *tag,
					  *tag ? strtoull(tag + 1, NULL, 10) : NATS_STREAMS, msg);
	}
}

static void make_requests(struct nats_link *l)
{
	bool ready = l->heard_at > l->failed_at + RETRY_US;

	if (l->options.replicas > 0 && now_us(l) >= l->streams_at) {
		for (unsigned i = 0; i < NATS_STREAMS; i++)
			request_stream(l, 'i', i, nats_inspect_stream(i, l->mem));
		l->streams_at = now_us(l) + STREAMS_US;
	}
	ready &= l->options.replicas == 0 || l->streams_found == ALL_STREAMS;
	update_consumers(l);
	for (size_t i = 0; i < l->n_consumers; i++) {
		step_consumer(l, &l->consumers[i]);
		ready &= l->consumers[i].state >= CONSUMER_IDLE;
	}
	if (ready && !l->up) {
		log_info("sending bus messages through NATS");
		jobs_clear(l->options.jobs, link_job);
		l->said[0] = '\0';
	}
	l->up = ready;
}

static bool connect_link(struct nats_link *l, struct err *err)
{
	if (!nats_open(&l->options.target, &l->conn, err))
		return false;
	pthread_mutex_lock(&l->lock);
	l->server = nats_server_address(l->conn);
	l->version[0] = '\0';
	pthread_mutex_unlock(&l->lock);
	l->heard_at = now_us(l);
	l->failed_at = l->heard_at - RETRY_US; /* up with the first reply */
	l->streams_at = 0;
	l->streams_found = l->streams_updated = 0;
	for (size_t i = 0; i < l->n_consumers; i++)
		move(l, &l->consumers[i], CONSUMER_MISSING, 0);
	return true;
}

static bool exchange(struct nats_link *l, struct err *err)
{
	eventfd_t ignored;

	make_requests(l);
	send_queued(l);
	if (!nats_wait(l->conn, TICK_MS, l->wake_fd, err))
		return false;
	eventfd_read(l->wake_fd, &ignored);
	take_all(l);
	return now_us(l) - l->heard_at < SILENCE_US ||
	       (l->n_consumers == 0 && l->options.replicas == 0) ||
	       err_set(err, ERR_TIMEOUT, "NATS has not answered for 15 s");
}

static void disconnect(struct nats_link *l)
{
	l->up = false;
	nats_close(l->conn);
	l->conn = NULL;
	send_queued(l);
	return_overdue(l);
}

static void *run(void *arg)
{
	struct nats_link *l = arg;
	struct err err;

	pthread_setname_np(pthread_self(), "nats");
	while (!l->stopping) {
		arena_reset(l->mem);
		if ((l->conn || connect_link(l, &err)) && exchange(l, &err)) {
			return_overdue(l);
			continue;
		}
		complain(l, &err);
		disconnect(l);
		for (int ms = 0; ms < RETRY_US / US_PER_MS && !l->stopping; ms += TICK_MS)
			poll(NULL, 0, TICK_MS);
	}
	disconnect(l);
	nats_ReleaseThreadMemory();
	return NULL;
}

bool nats_link_start(const struct nats_link_options *options, struct nats_link **out,
		     struct err *err)
{
	const uint64_t size = options->target.stream_size;
	struct nats_link *l;
	bool ok;

	if (size > 0 && size < NATS_STREAM_SIZE_MIN)
		return err_set(err, ERR_INVALID,
			       "nats.stream_size is %llu bytes; it must be 0 or at least 1MiB",
			       (unsigned long long)size);
	l = xcalloc(1, sizeof(*l));
	l->options = *options;
	l->mem = arena_new();
	clock_init_system(&l->clock);
	pthread_mutex_init(&l->lock, NULL);
	TAILQ_INIT(&l->queued);
	TAILQ_INIT(&l->in_flight);
	l->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	ok = connect_link(l, err) || err->code != ERR_INVALID;
	l->running = ok && l->wake_fd >= 0 && pthread_create(&l->thread, NULL, run, l) == 0;
	if (!l->running) {
		if (ok)
			err_set(err, ERR_INTERNAL, "cannot start the NATS thread");
		nats_link_free(l);
		return false;
	}
	*out = l;
	return true;
}

void nats_link_stop(struct nats_link *l)
{
	if (!l || !l->running)
		return;
	l->stopping = true;
	eventfd_write(l->wake_fd, 1);
	pthread_join(l->thread, NULL);
	l->running = false;
}

void nats_link_free(struct nats_link *l)
{
	if (!l)
		return;
	nats_link_stop(l);
	nats_close(l->conn);
	for (struct outgoing *o = TAILQ_FIRST(&l->queued), *next; o; o = next) {
		next = TAILQ_NEXT(o, link);
		xfree(o);
	}
	for (unsigned i = 0; i < NATS_DLQ; i++)
		buf_free(&l->wanted[i]);
	if (l->wake_fd >= 0)
		close(l->wake_fd);
	xfree(l->consumers);
	arena_free(l->mem);
	pthread_mutex_destroy(&l->lock);
	xfree(l);
}

bool nats_link_is_up(struct nats_link *l)
{
	return l && l->up;
}

uint64_t nats_link_failures(struct nats_link *l)
{
	return l ? l->failures : 0;
}

uint64_t nats_link_dead_letters(struct nats_link *l)
{
	return l ? l->dead_letters : 0;
}

const char *nats_link_version(struct nats_link *l, struct arena *mem)
{
	char *version = arena_alloc(mem, NATS_VERSION_MAX);
	struct sockaddr_storage server;

	if (!nats_link_is_up(l))
		return "";
	pthread_mutex_lock(&l->lock);
	server = l->server;
	memcpy(version, l->version, NATS_VERSION_MAX);
	pthread_mutex_unlock(&l->lock);
	if (*version)
		return version;
	nats_ask_version(&server, version);
	pthread_mutex_lock(&l->lock);
	memcpy(l->version, version, NATS_VERSION_MAX);
	pthread_mutex_unlock(&l->lock);
	return version;
}

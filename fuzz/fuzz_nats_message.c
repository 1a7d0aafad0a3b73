/*
 * What NATS delivers to a link.  Each line is a message: "SUBJECT STATUS STORE BODY", with the values
 * of two headers.  A subject "_INBOX.TAG" is a reply.  The subject "send" makes the link publish the body.
 * The linker replaces the connection, and the link's own thread runs the input.
 */
#include "fuzz_target.h"

#include <errno.h>
#include <poll.h>
#include <semaphore.h>
#include <unistd.h>

#include "base/log.h"
#include "bus/bus_json.h"
#include "bus/nats/link.h"
#include "bus/nats/streams.h"

#define INBOX "_INBOX."
#define STORE "store"

static struct run {
	struct nats_link *link;
	sem_t started, finished;
	struct arena *mem;
	struct slice input;
	bool following, done;
	natsMsg *next;
	const char *subject, *store; /* of the current message */
	unsigned received, delivered, dead, outdated, acknowledged, sent, returned;
} run;

bool __wrap_nats_open(const struct nats_target *target, struct nats_connection **out,
		      struct err *err);
void __wrap_nats_close(struct nats_connection *c);
struct sockaddr_storage __wrap_nats_server_address(const struct nats_connection *c);
void __wrap_nats_publish(struct nats_connection *c, const struct nats_outgoing *out);
bool __wrap_nats_wait(struct nats_connection *c, int ms, int wake_fd, struct err *err);
natsMsg *__wrap_nats_next(struct nats_connection *c);
const char *__wrap_nats_reply_tag(const struct nats_connection *c, natsMsg *msg);

bool __wrap_nats_open(const struct nats_target *target UNUSED, struct nats_connection **out,
		      struct err *err UNUSED)
{
	*out = (struct nats_connection *)&run;
	return true;
}

struct sockaddr_storage __wrap_nats_server_address(const struct nats_connection *c UNUSED)
{
	return (struct sockaddr_storage){ 0 };
}

void __wrap_nats_close(struct nats_connection *c UNUSED)
{
}

void __wrap_nats_publish(struct nats_connection *c UNUSED, const struct nats_outgoing *out)
{
	assert(!strpbrk(out->subject, " \t\r\n"));
	for (const char *const *header = out->headers; header && *header; header++)
		assert(!strpbrk(*header, "\r\n"));
	run.dead += slice_starts_with(slice_str(out->subject), "pin.dlq.");
	run.acknowledged += strcmp(out->subject, "ack") == 0;
}

/* The protocol ends these fields at a carriage return too. */
static const char *next_field(struct slice *line)
{
	struct slice field = slice_cut(line, ' ');

	return (const char *)arena_copy(run.mem, slice_cut(&field, '\r')).ptr;
}

static void take_line(struct slice line)
{
	const char *status;
	enum bus_topic topic;
	struct bus_msg msg;
	struct err err;
	uint32_t key;

	run.subject = next_field(&line);
	status = next_field(&line);
	run.store = next_field(&line);
	if (strcmp(run.subject, "send") == 0) {
		if (bus_json_read(line, run.mem, &msg, &err)) {
			msg.trace.len = 0; /* the sender sets its own */
			run.sent += nats_link_send(run.link, &msg, 0);
		}
		return;
	}
	if (natsMsg_Create(&run.next, run.subject, "ack", (const char *)line.ptr, (int)line.len) !=
	    NATS_OK)
		return;
	if (*status)
		natsMsgHeader_Set(run.next, "Status", status);
	if (*run.store)
		natsMsgHeader_Set(run.next, NATS_STORE_HEADER, run.store);
	if (!nats_parse_subject(run.subject, &topic, &key))
		return;
	run.received++;
	run.outdated += bus_json_is_outdated(line);
}

bool __wrap_nats_wait(struct nats_connection *c UNUSED, int ms, int wake_fd, struct err *err UNUSED)
{
	if (!run.following) {
		TEMP_FAILURE_RETRY(sem_wait(&run.started));
		nats_link_follow(run.link, BUS_PIN_ASSIGN, &(uint32_t){ 1 }, 1);
		run.following = true;
	} else if (run.input.len > 0) {
		take_line(slice_cut(&run.input, '\n'));
	} else if (!run.done) {
		run.done = true;
		sem_post(&run.finished);
	} else {
		poll(&(struct pollfd){ wake_fd, POLLIN }, 1, ms > 1 ? 1 : ms);
	}
	return true;
}

natsMsg *__wrap_nats_next(struct nats_connection *c UNUSED)
{
	return TAKE(run.next);
}

const char *__wrap_nats_reply_tag(const struct nats_connection *c UNUSED, natsMsg *msg)
{
	const char *subject = natsMsg_GetSubject(msg);

	return slice_starts_with(slice_str(subject), INBOX) ? subject + strlen(INBOX) : NULL;
}

/* Permissions restrict a worker by subject, so that must name the message's peer. */
static bool deliver(void *ctx UNUSED, const struct bus_msg *msg, struct err *err UNUSED)
{
	const char *prefix = arena_printf(run.mem, "%s.", bus_topic_name(msg->topic));

	assert(strcmp(run.store, STORE) == 0 && slice_starts_with(slice_str(run.subject), prefix));
	assert(msg->topic == BUS_PIN_REQUEST ||
	       strcmp(strrchr(run.subject, '.'), arena_printf(run.mem, ".%u", msg->peer_no)) == 0);
	run.delivered++;
	return true;
}

static void undelivered(void *ctx UNUSED, const struct bus_msg *msg UNUSED)
{
	run.returned++;
}

static void lost(void *ctx UNUSED, enum bus_topic topic, uint32_t key)
{
	assert(topic == BUS_PIN_ASSIGN && key == 1);
}

static size_t room(void *ctx UNUSED, enum bus_topic topic UNUSED, uint32_t key UNUSED)
{
	return 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct nats_link_options options = { .store_id = STORE,
						   .replicas = 1,
						   .deliver = deliver,
						   .undelivered = undelivered,
						   .lost = lost,
						   .room = room };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;
	bool ok;

	nats_Open(-1); /* messages need the library, which a real connection would open */
	log_setup(LOG_ERROR, LOG_LOGFMT);
	run = (struct run){ .mem = mem, .input = SLICE_OF(data, size) };
	sem_init(&run.started, 0, 0);
	sem_init(&run.finished, 0, 0);
	ok = nats_link_start(&options, &run.link, &err);
	assert(ok);
	sem_post(&run.started);
	TEMP_FAILURE_RETRY(sem_wait(&run.finished));
	nats_link_free(run.link);
	assert(run.acknowledged == run.received &&
	       run.delivered + run.dead + run.outdated == run.received);
	assert(run.returned <= run.sent);
	return 0;
}

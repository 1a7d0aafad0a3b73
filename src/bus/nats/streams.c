#include "bus/nats/streams.h"

#include <inttypes.h>
#include <stdlib.h>

#include "bus/bus_json.h"
#include "model/cid.h"

#define NS_PER_S INT64_C(1000000000)

static const struct {
	const char *name, *prefix;
	const char *consumer; /* its name without the key */
	const char *suffix;   /* of its filter, after the key */
} streams[NATS_STREAMS] = {
	[BUS_PIN_REQUEST] = { "PIN_REQ", "pin.request.", "shard-", "" },
	[BUS_PIN_ASSIGN] = { "PIN_ASSIGN", "pin.assign.", "peer-", "" },
	[BUS_PIN_STATUS] = { "PIN_STATUS", "pin.status.", "shard-", ".*" },
	[NATS_DLQ] = { "PIN_DLQ", "pin.dlq." },
};

const char *nats_stream_name(unsigned stream)
{
	return streams[stream].name;
}

struct nats_outgoing nats_create_stream(unsigned stream, unsigned replicas, struct arena *mem)
{
	bool dead = stream == NATS_DLQ;

	return (struct nats_outgoing){
		.subject = arena_printf(mem, "$JS.API.STREAM.CREATE.%s", streams[stream].name),
		.body = slice_str(arena_printf(
			mem,
			"{\"name\":\"%s\",\"subjects\":[\"%s>\"],\"retention\":\"%s\","
			"\"discard\":\"%s\",\"storage\":\"file\",\"max_age\":%" PRId64 ","
			"\"max_bytes\":%d,\"max_msg_size\":%d,\"duplicate_window\":%" PRId64 ","
			"\"num_replicas\":%u}",
			streams[stream].name, streams[stream].prefix, dead ? "limits" : "workqueue",
			dead ? "old" : "new", (dead ? 14 * 24 : 1) * 3600 * NS_PER_S, 256 << 20,
			(dead ? 2 : 1) * BUS_JSON_MAX, 120 * NS_PER_S, replicas)),
	};
}

/* The filter is part of the subject, so that permissions can restrict it. */
struct nats_outgoing nats_create_consumer(enum bus_topic topic, uint32_t key, struct arena *mem)
{
	const char *name = arena_printf(mem, "%s%u", streams[topic].consumer, key);
	const char *filter =
		arena_printf(mem, "%s%u%s", streams[topic].prefix, key, streams[topic].suffix);

	return (struct nats_outgoing){
		.subject = arena_printf(mem, "$JS.API.CONSUMER.CREATE.%s.%s.%s",
					streams[topic].name, name, filter),
		.body = slice_str(arena_printf(
			mem,
			"{\"stream_name\":\"%s\",\"config\":{\"durable_name\":\"%s\","
			"\"filter_subject\":\"%s\",\"ack_policy\":\"explicit\",\"ack_wait\":"
			"%" PRId64 ",\"max_ack_pending\":4096,\"mem_storage\":true,\"inactive_"
			"threshold\":%" PRId64 "}}",
			streams[topic].name, name, filter, 10 * NS_PER_S, 24 * 3600 * NS_PER_S)),
	};
}

struct nats_outgoing nats_pull(enum bus_topic topic, uint32_t key, unsigned batch, unsigned ms,
			       struct arena *mem)
{
	return (struct nats_outgoing){
		.subject = arena_printf(mem, "$JS.API.CONSUMER.MSG.NEXT.%s.%s%u",
					streams[topic].name, streams[topic].consumer, key),
		.body = slice_str(
			arena_printf(mem, "{\"batch\":%u,\"expires\":%u000000}", batch, ms)),
	};
}

const char *nats_subject(const struct bus_msg *msg, unsigned shard, struct arena *mem)
{
	const char *prefix = streams[msg->topic].prefix;

	if (msg->topic == BUS_PIN_STATUS)
		return arena_printf(mem, "%s%u.%u", prefix, shard, msg->peer_no);
	return arena_printf(mem, "%s%u", prefix,
			    msg->topic == BUS_PIN_ASSIGN ? msg->peer_no : shard);
}

bool nats_parse_subject(const char *subject, enum bus_topic *topic, uint32_t *key)
{
	for (unsigned i = 0; i < NATS_DLQ; i++) {
		if (!slice_starts_with(slice_str(subject), streams[i].prefix))
			continue;
		*topic = (enum bus_topic)i;
		*key = (uint32_t)strtoul(subject + strlen(streams[i].prefix), NULL, 10);
		return true;
	}
	return false;
}

/* A report's stamp is left out, because a repeated report has a new one. */
const char *nats_message_id(const struct bus_msg *msg, struct arena *mem)
{
	const struct copy *c = &msg->copy;
	char text[CID_TEXT_MAX] = "";
	struct err ignored;
	struct cid cid;

	if (cid_decode(msg->cid, &cid, &ignored))
		cid_text(&cid, 0, text);
	if (msg->topic == BUS_PIN_REQUEST)
		return arena_printf(mem, "%s:%" PRId64 ":%u", text, msg->due_at, msg->cause);
	if (msg->topic == BUS_PIN_ASSIGN)
		return arena_printf(mem, "%s:%u:%" PRIu64, text, msg->peer_no, c->gen);
	return arena_printf(mem, "%s:%u:%" PRIu64 ":%u", text, msg->peer_no, c->state_gen,
			    c->state);
}

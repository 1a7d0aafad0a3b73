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

struct nats_outgoing nats_create_stream(unsigned stream, struct nats_stream_settings settings,
					struct arena *mem)
{
	bool dead = stream == NATS_DLQ;

	return (struct nats_outgoing){
		.subject = arena_printf(mem, "$JS.API.STREAM.CREATE.%s", streams[stream].name),
		.body = slice_str(arena_printf(
			mem,
			"{\"name\":\"%s\",\"subjects\":[\"%s>\"],\"retention\":\"%s\","
			"\"discard\":\"%s\",\"storage\":\"file\",\"max_age\":%" PRId64 ","
			"\"max_bytes\":%" PRIu64
			",\"max_msg_size\":%d,\"duplicate_window\":%" PRId64 ","
			"\"num_replicas\":%u}",
			streams[stream].name, streams[stream].prefix, dead ? "limits" : "workqueue",
			dead ? "old" : "new", (dead ? 14 * 24 : 1) * 3600 * NS_PER_S,
			settings.size ? settings.size : NATS_STREAM_SIZE,
			(dead ? 2 : 1) * BUS_JSON_MAX, 120 * NS_PER_S, settings.replicas)),
	};
}

struct nats_outgoing nats_inspect_stream(unsigned stream, struct arena *mem)
{
	return (struct nats_outgoing){ .subject = arena_printf(mem, "$JS.API.STREAM.INFO.%s",
							       streams[stream].name) };
}

/* An update replaces the whole configuration, so the other settings are sent back as they are. */
static struct nats_outgoing update_request(unsigned stream, const json_t *config, struct arena *mem)
{
	const size_t len = json_dumpb(config, NULL, 0, JSON_COMPACT);
	char *text = arena_alloc(mem, len);

	return (struct nats_outgoing){
		.subject = arena_printf(mem, "$JS.API.STREAM.UPDATE.%s", streams[stream].name),
		.body = SLICE_OF(text, json_dumpb(config, text, len, JSON_COMPACT)),
	};
}

bool nats_update_stream(unsigned stream, const json_t *info, struct nats_stream_settings settings,
			struct arena *mem, struct nats_outgoing *out)
{
	const json_t *old = json_object_get(info, "config");
	json_auto_t *config = json_is_object(old) ? json_deep_copy(old) : NULL;

	if (!config)
		return false;
	if (settings.size)
		json_object_set_new(config, "max_bytes", json_integer((json_int_t)settings.size));
	if (json_integer_value(json_object_get(old, "num_replicas")) < settings.replicas)
		json_object_set_new(config, "num_replicas", json_integer(settings.replicas));
	if (json_equal(config, old))
		return false;
	*out = update_request(stream, config, mem);
	return true;
}

/* NATS before 2.15 has no default limit, and some versions refuse to change this setting. */
bool nats_lift_consumer_limit(unsigned stream, const json_t *info, struct arena *mem,
			      struct nats_outgoing *out)
{
	const json_t *old = json_object_get(info, "config");
	const char *version =
		json_string_value(json_object_get(json_object_get(old, "metadata"), "_nats.ver"));
	json_auto_t *config = NULL;

	if (!streams[stream].consumer || !version || strverscmp(version, "2.15") < 0)
		return false;
	if (json_integer_value(json_object_get(old, "max_consumers")) > 0)
		return false;
	config = json_deep_copy(old);
	json_object_set_new(config, "max_consumers", json_integer(INT32_MAX));
	*out = update_request(stream, config, mem);
	return true;
}

static const char *remedy(int code)
{
	switch (code) {
	case 10002: /* the account's limits */
	case 10023: /* the cluster's resources */
	case 10047: /* the server's storage */
	case 10122: /* the account's limit for one stream */
		return "; lower nats.stream_size, or raise JetStream's storage limit";
	case 10005: /* no suitable peers */
		return "; nats.replicas NATS servers must be up, each with room for "
		       "nats.stream_size";
	case 10074: /* replicas without a cluster */
		return "; set nats.replicas to 1, or run a NATS cluster";
	default:
		return "";
	}
}

void nats_explain_refusal(const char *stream, struct nats_stream_settings settings, int code,
			  struct err *err)
{
	const struct err cause = *err;

	err_set(err, cause.code,
		"cannot set up the stream %s (%" PRIu64 " MiB, %u replica%s): %s%s", stream,
		(settings.size ? settings.size : NATS_STREAM_SIZE) >> 20, settings.replicas,
		settings.replicas == 1 ? "" : "s", cause.text, remedy(code));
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
		return arena_printf(mem, "%s:%u:%" PRIu64 "%s", text, msg->peer_no, c->gen,
				    msg->root_first ? ":root" : "");
	return arena_printf(mem, "%s:%u:%" PRIu64 ":%u%s", text, msg->peer_no, c->state_gen,
			    c->state, c->held == HOLDS_ROOT ? ":root" : "");
}

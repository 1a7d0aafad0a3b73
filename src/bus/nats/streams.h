/*
 * streams.h -- the names and settings of Pinfold's JetStream objects.  Pure.
 *
 *	stream      subjects                   consumers
 *	PIN_REQ     pin.request.SHARD          shard-SHARD
 *	PIN_ASSIGN  pin.assign.PEER            peer-PEER
 *	PIN_STATUS  pin.status.SHARD.PEER      shard-SHARD
 *	PIN_DLQ     pin.dlq.STREAM             none
 *
 * The first three are work queues: an acknowledged message is deleted.
 */
#pragma once

#include "bus/bus.h"
#include "bus/nats/connection.h"

#define NATS_DLQ     3 /* the index of the dead letters; that of the others is their bus topic */
#define NATS_STREAMS 4

/* The headers of a dead letter, and the one that names the store of any message. */
#define NATS_REASON_HEADER  "Pinfold-Reason"
#define NATS_SUBJECT_HEADER "Pinfold-Subject"
#define NATS_STORE_HEADER   "Pinfold-Store"

#define NATS_CONSUMER_LIMIT 10026 /* of the account, which then applies to its streams */
#define NATS_STREAM_EXISTS  10058 /* with other settings */
#define NATS_NO_STREAM      10059
#define NATS_NO_MESSAGE     10037

#define NATS_STREAM_SIZE     (UINT64_C(256) << 20) /* unless nats.stream_size is set */
#define NATS_STREAM_SIZE_MIN (UINT64_C(1) << 20)

struct nats_stream_settings {
	unsigned replicas;
	uint64_t size; /* bytes; 0: NATS_STREAM_SIZE for a new stream, and no change to others */
};

/* "PIN_REQ" and so on. */
const char *nats_stream_name(unsigned stream);

/* The idempotent requests that create a stream, and the consumer of a shard or peer. */
struct nats_outgoing nats_create_stream(unsigned stream, struct nats_stream_settings settings,
					struct arena *mem);
struct nats_outgoing nats_create_consumer(enum bus_topic topic, uint32_t key, struct arena *mem);

/* The request for a stream's settings and state. */
struct nats_outgoing nats_inspect_stream(unsigned stream, struct arena *mem);

/* The request that gives an existing stream the size, and at least the replicas, of `settings`.
 * `info` is the reply to nats_inspect_stream().  False if nothing has to change. */
bool nats_update_stream(unsigned stream, const json_t *info, struct nats_stream_settings settings,
			struct arena *mem, struct nats_outgoing *out);

/* From 2.15 on, NATS allows 1,000 consumers unless the stream or its account has a limit.  This is
 * the request that sets the highest limit.  False if the stream of `info` does not need it. */
bool nats_lift_consumer_limit(unsigned stream, const json_t *info, struct arena *mem,
			      struct nats_outgoing *out);

/* Adds to *err, which NATS returned with `code`, the stream and the option to change. */
void nats_explain_refusal(const char *stream, struct nats_stream_settings settings, int code,
			  struct err *err);

/* A request for up to `batch` messages that stays open for `ms`. */
struct nats_outgoing nats_pull(enum bus_topic topic, uint32_t key, unsigned batch, unsigned ms,
			       struct arena *mem);

/* The subject of a message whose CID is in `shard`. */
const char *nats_subject(const struct bus_msg *msg, unsigned shard, struct arena *mem);

/* The topic and the consumer's key of a subject.  False if it is none of ours. */
bool nats_parse_subject(const char *subject, enum bus_topic *topic, uint32_t *key);

/* The same for equal messages, so that JetStream reports a repetition as a duplicate. */
const char *nats_message_id(const struct bus_msg *msg, struct arena *mem);

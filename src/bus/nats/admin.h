/* admin.h -- reads the state of the streams, and manages the dead letters. */
#pragma once

#include "bus/nats/streams.h"

struct nats_stream_state {
	bool exists;
	uint64_t messages, bytes, consumers, replicas;
};

/* `stream` is an index of streams.h. */
bool nats_stream_state(struct nats_connection *c, unsigned stream, struct nats_stream_state *out,
		       struct err *err) MUST_CHECK;

struct dead_letter {
	uint64_t number; /* 0: there is none */
	const char *time, *subject, *reason, *store_id;
	struct slice body;
};

/* The first dead letter from `number` on, in `mem`. */
bool nats_dead_letter(struct nats_connection *c, uint64_t number, struct arena *mem,
		      struct dead_letter *out, struct err *err) MUST_CHECK;

/* Publishes a dead letter on its original subject, and waits until that is stored. */
bool nats_republish(struct nats_connection *c, const struct dead_letter *letter,
		    struct err *err) MUST_CHECK;

/* Deletes a dead letter. */
bool nats_drop_letter(struct nats_connection *c, uint64_t number, struct err *err) MUST_CHECK;

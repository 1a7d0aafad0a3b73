/*
 * streams.h -- which call waits for the answer on which stream of a connection.
 *
 * A call that gives up leaves its stream taken until the answer comes after all, if ever: given out
 * again, the stream would bring the next call the rows of the last one.  A server may drop requests
 * without a word (ScyllaDB does under load), so such streams are counted, and a connection with too
 * many is replaced.  Stream 0 is never given out: ScyllaDB tells there that it gives the connection up,
 * and may answer the calls that it has read after that.  Pure; used by one thread.
 */
#pragma once

#include "base/attr.h"
#include "cql/frame.h"

struct cql_streams {
	void **calls;  /* by stream: the call, `calls` itself if it was given up, NULL if free */
	int16_t *free; /* a stack of what is free below n */
	unsigned n, n_free; /* streams there is memory for, and how many of them are free */
	unsigned n_given_up;
	unsigned gave_up; /* as many ever were, modulo 2^32 */
};

void cql_streams_free(struct cql_streams *s); /* leaves it empty, as a zeroed one is */

/* A stream for `call`, which is not NULL; negative: all are taken. */
int cql_streams_take(struct cql_streams *s, void *call);

/* Nobody waits for the answer any more. */
void cql_streams_give_up(struct cql_streams *s, int stream);

enum cql_stream_state {
	CQL_STREAM_CALL,  /* *call waits for it; the stream is free again */
	CQL_STREAM_LATE,  /* it had been given up; free again */
	CQL_STREAM_WRONG, /* nobody has asked on this stream: the connection is lost */
};

/* An answer has come. */
enum cql_stream_state cql_streams_answer(struct cql_streams *s, int stream, void **call);

/* Takes out a call that waits, for when the connection has ended; NULL: none is left.  *from is
 * where to look, 0 at first. */
void *cql_streams_next(struct cql_streams *s, unsigned *from);

/* How many calls wait. */
static inline unsigned cql_streams_busy(const struct cql_streams *s)
{
	return s->n > 0 ? s->n - 1 - s->n_free - s->n_given_up : 0;
}

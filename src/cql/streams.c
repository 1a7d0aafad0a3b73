#include "cql/streams.h"

#include <assert.h>

#include "base/alloc.h"

#define FIRST_STREAMS 128

void cql_streams_free(struct cql_streams *s)
{
	xfree(s->calls);
	xfree(s->free);
	*s = (struct cql_streams){ 0 };
}

/* Twice as many, all that are new being free; lower ones are given out first. */
static void grow(struct cql_streams *s)
{
	unsigned n = s->n ? 2 * s->n : FIRST_STREAMS;
	void **old = s->calls;

	s->calls = xcalloc(n, sizeof(*s->calls));
	for (unsigned i = 0; i < s->n; i++) /* the mark has moved */
		s->calls[i] = old[i] == (void *)old ? (void *)s->calls : old[i];
	xfree(old);
	s->free = xrealloc(s->free, n * sizeof(*s->free));
	for (unsigned i = n - 1; i >= s->n && i > 0; i--)
		s->free[s->n_free++] = (int16_t)i;
	s->n = n;
}

int cql_streams_take(struct cql_streams *s, void *call)
{
	int stream;

	assert(call);
	if (s->n_free == 0) {
		if (s->n == CQL_STREAMS)
			return -1;
		grow(s);
	}
	stream = s->free[--s->n_free];
	s->calls[stream] = call;
	return stream;
}

static bool waits(const struct cql_streams *s, unsigned stream)
{
	return s->calls[stream] && s->calls[stream] != (void *)s->calls;
}

static void release(struct cql_streams *s, unsigned stream)
{
	s->calls[stream] = NULL;
	s->free[s->n_free++] = (int16_t)stream;
}

void cql_streams_give_up(struct cql_streams *s, int stream)
{
	assert(stream >= 0 && (unsigned)stream < s->n && waits(s, (unsigned)stream));
	s->calls[stream] = (void *)s->calls;
	s->n_given_up++;
	s->gave_up++;
}

enum cql_stream_state cql_streams_answer(struct cql_streams *s, int stream, void **call)
{
	if (stream < 0 || (unsigned)stream >= s->n || !s->calls[stream])
		return CQL_STREAM_WRONG;
	if (!waits(s, (unsigned)stream)) {
		s->n_given_up--;
		release(s, (unsigned)stream);
		return CQL_STREAM_LATE;
	}
	*call = s->calls[stream];
	release(s, (unsigned)stream);
	return CQL_STREAM_CALL;
}

void *cql_streams_next(struct cql_streams *s, unsigned *from)
{
	for (; *from < s->n; ++*from) {
		if (waits(s, *from)) {
			void *call = s->calls[*from];

			release(s, *from);
			return call;
		}
	}
	return NULL;
}

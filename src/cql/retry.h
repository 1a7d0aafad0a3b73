/*
 * retry.h -- what to do when a statement was not answered as hoped: again, elsewhere, or not. Pure.
 *
 * A statement that may have been carried out is only repeated if that does no harm (it names all it
 * writes; the time of writing is the same for all tries), and a conditional one never: that its
 * condition does not hold the second time may mean that the first one has won.  Whoever gets
 * ERR_TIMEOUT has to read what became of it.
 *
 * What a lost connection has cut off goes elsewhere at once.  After an answer that says no there is
 * a pause, and the session counts: a cluster that is in trouble is not to be asked ever more.
 */
#pragma once

#include "base/err.h"
#include "base/rand.h"
#include "cql/response.h"

enum cql_fate {
	CQL_NOT_SENT, /* no byte of it has left */
	CQL_CUT_OFF,  /* the connection has ended, or the answer made no sense */
	CQL_REFUSED,  /* the server answered with an error */
};

struct cql_try {
	enum cql_fate fate;
	const struct cql_error *error; /* CQL_REFUSED */
	unsigned retries;              /* how many there were before this one */
	unsigned retries_max;          /* how many there may be */
	bool has_time;                 /* for a pause before its deadline */
	bool no_more_now;              /* no time is left for a pause, or too many are retried */
	unsigned prepared_again;       /* how often on this node, because it did not know it */
	bool maybe_done;               /* an earlier one may have been carried out */
	bool idempotent;               /* once more does no harm */
	bool conditional;              /* it has an IF */
	unsigned statements; /* different ones that the server must know; 0: it was sent as text */
	int32_t rate_limit;  /* code by which this server says that it was too often; 0: none */
};

enum cql_next {
	CQL_GIVE_UP,
	CQL_SAME_NODE,
	CQL_OTHER_NODE,    /* after a pause if the server has refused it */
	CQL_PREPARE_AGAIN, /* on the same node */
};

/* CQL_GIVE_UP: *err says why.  ERR_UNAVAILABLE: it was not carried out; ERR_TIMEOUT: nobody knows;
 * ERR_INVALID, ERR_DENIED: it never will be; ERR_EXHAUSTED: too often; ERR_TOO_MUCH: a read has
 * met too many deleted rows.  If any try may have been carried out it is ERR_TIMEOUT. */
enum cql_next cql_retry(const struct cql_try *t, struct err *err);

/* May this one have been carried out?  For `maybe_done` of the next. */
bool cql_try_maybe_done(const struct cql_try *t);

/* The pause before a retry, the first being number 0: anything between `min_ms` and twice as much,
 * then four times as much, and so on up to `max_ms`, so that clients do not come all at once. */
uint64_t cql_pause_ms(uint32_t min_ms, uint32_t max_ms, unsigned number, struct rand *rand);

/* How many calls of a session may still be repeated after a server has said no: one for every ten
 * that are made, and some at first. */
#define CQL_BUDGET_FULL  10000 /* in tenths: a thousand */
#define CQL_BUDGET_RETRY 10

static inline void cql_budget_earn(unsigned *budget)
{
	*budget += *budget < CQL_BUDGET_FULL;
}

#include "cql/retry.h"

#include "base/backoff.h"

#define PREPARED_AGAIN_MAX 2 /* times each: two statements may push each other out for ever */

enum meaning {
	MAYBE_DONE, /* also whatever is not listed */
	NOT_DONE,
	NOT_READ,
	WRONG,
	FORBIDDEN,
	TOO_OFTEN,
	TOO_MUCH,
	NOT_PREPARED,
};

static const struct {
	int32_t code;
	enum meaning meaning;
} meanings[] = {
	{ CQL_UNAVAILABLE, NOT_DONE },    { CQL_BOOTSTRAPPING, NOT_DONE },
	{ CQL_READ_TIMEOUT, NOT_READ },   { CQL_READ_FAILURE, NOT_READ },
	{ CQL_SYNTAX_ERROR, WRONG },      { CQL_INVALID, WRONG },
	{ CQL_CONFIG_ERROR, WRONG },      { CQL_ALREADY_EXISTS, WRONG },
	{ CQL_FUNCTION_FAILURE, WRONG },  { CQL_PROTOCOL_ERROR, WRONG },
	{ CQL_UNAUTHORIZED, FORBIDDEN },  { CQL_BAD_CREDENTIALS, FORBIDDEN },
	{ CQL_UNPREPARED, NOT_PREPARED },
};

/* What has no number of its own.  They go before the others. */
static const struct {
	int32_t code;
	enum meaning meaning;
	const char *words;
} worded[] = {
	{ CQL_READ_FAILURE, TOO_MUCH, "READ_TOO_MANY_TOMBSTONES" },
	/* ScyllaDB, when it shuts down while it reads the request */
	{ CQL_PROTOCOL_ERROR, NOT_DONE, "truncated frame" },
	/* ScyllaDB, to who has not asked for the number */
	{ CQL_CONFIG_ERROR, TOO_OFTEN, "rate limit reached" },
};

static bool says(const struct cql_error *e, const char *words)
{
	return e->message.len > 0 && memmem(e->message.ptr, e->message.len, words, strlen(words));
}

/* ScyllaDB's rate limit tells in a byte each whether it was a write, and whether the node that was
 * asked has refused it.  Else some replicas have, and others may have taken it. */
static bool replicas_refused_a_write(const struct cql_error *e)
{
	if (e->code == CQL_CONFIG_ERROR)
		return says(e, " for write ") && says(e, "rejected by replicas");
	return e->rest.len >= 2 && e->rest.ptr[0] == 1 && e->rest.ptr[1] == 0;
}

static enum meaning meaning_of(const struct cql_try *t)
{
	int32_t code = t->error->code;

	if (t->rate_limit && code == t->rate_limit)
		return TOO_OFTEN;
	for (unsigned i = 0; i < ARRAY_LEN(worded); i++)
		if (worded[i].code == code && says(t->error, worded[i].words))
			return worded[i].meaning;
	/* The condition was decided on already where the replicas are missing that should learn of
	 * it. */
	if (code == CQL_UNAVAILABLE && t->conditional && t->error->consistency != CQL_SERIAL &&
	    t->error->consistency != CQL_LOCAL_SERIAL)
		return MAYBE_DONE;
	for (unsigned i = 0; i < ARRAY_LEN(meanings); i++)
		if (meanings[i].code == code)
			return meanings[i].meaning;
	return MAYBE_DONE;
}

/* These have effects that a second time would repeat. */
static bool repeatable(const struct cql_try *t)
{
	return t->idempotent && !t->conditional &&
	       !(t->fate == CQL_REFUSED && slice_eq_str(t->error->write_type, "COUNTER"));
}

static const char *name_of(const struct cql_try *t)
{
	return meaning_of(t) == TOO_OFTEN ? "too many attempts" : cql_error_name(t->error->code);
}

static enum cql_next give_up(const struct cql_try *t, enum err_code code, struct err *err)
{
	const struct cql_error *e = t->error;

	if (t->maybe_done || cql_try_maybe_done(t)) /* whatever the last answer says */
		code = ERR_TIMEOUT;
	if (t->fate != CQL_REFUSED)
		err_set(err, code, "%s",
			t->fate == CQL_NOT_SENT ? "no database node is reachable"
						: "the connection to the database was closed");
	else if (e->required > 0)
		err_set(err, code, "%s at %s, %d of %d replicas: %.*s", name_of(t),
			cql_consistency_name(e->consistency), e->received, e->required,
			SLICE_FMT(e->message));
	else
		err_set(err, code, "%s: %.*s", name_of(t), SLICE_FMT(e->message));
	if (t->fate == CQL_REFUSED && e->code == CQL_READ_TIMEOUT)
		err->cause = ERR_CAUSE_READ_TIMEOUT;
	return CQL_GIVE_UP;
}

static bool has_more(const struct cql_try *t)
{
	return t->retries < t->retries_max && !(t->no_more_now && t->fate == CQL_REFUSED);
}

/* It may have been carried out. */
static enum cql_next unknown(const struct cql_try *t, struct err *err)
{
	return has_more(t) && repeatable(t) ? CQL_OTHER_NODE : give_up(t, ERR_TIMEOUT, err);
}

/* A node forgets its statements whenever their table changes, which goes on for a while in a new keyspace. */
static enum cql_next not_prepared(const struct cql_try *t, struct err *err)
{
	if (t->statements == 0)
		return give_up(t, ERR_UNAVAILABLE, err);
	if (t->prepared_again < PREPARED_AGAIN_MAX * t->statements)
		return CQL_PREPARE_AGAIN;
	if (repeatable(t) ? t->has_time && !t->no_more_now : has_more(t))
		return CQL_OTHER_NODE;
	return give_up(t, ERR_UNAVAILABLE, err);
}

static enum cql_next refused(const struct cql_try *t, struct err *err)
{
	const struct cql_error *e = t->error;
	bool more = has_more(t);

	switch (meaning_of(t)) {
	case NOT_DONE:
		return more ? CQL_OTHER_NODE : give_up(t, ERR_UNAVAILABLE, err);
	case NOT_READ:
		if (!more)
			return give_up(t, ERR_UNAVAILABLE, err);
		/* All have answered, and only the one that was to send the rows was late.  Else a
		 * replica has died, and this node has not noticed yet: the next one may ask others.
		 * */
		return e->code == CQL_READ_TIMEOUT && e->received >= e->required && !e->data_present
			       ? CQL_SAME_NODE
			       : CQL_OTHER_NODE;
	case NOT_PREPARED:
		return not_prepared(t, err);
	case WRONG:
		return give_up(t, ERR_INVALID, err);
	case FORBIDDEN:
		return give_up(t, ERR_DENIED, err);
	case TOO_OFTEN:
		return give_up(t, ERR_EXHAUSTED, err);
	case TOO_MUCH:
		give_up(t, ERR_TOO_MUCH, err);
		err_wrap(err, "the read met more tombstones than tombstone_failure_threshold in "
			      "cassandra.yaml allows");
		return CQL_GIVE_UP;
	case MAYBE_DONE:
		return unknown(t, err);
	}
	return CQL_GIVE_UP;
}

enum cql_next cql_retry(const struct cql_try *t, struct err *err)
{
	if (t->fate == CQL_REFUSED)
		return refused(t, err);
	if (t->fate == CQL_CUT_OFF)
		return unknown(t, err);
	return has_more(t) ? CQL_OTHER_NODE : give_up(t, ERR_UNAVAILABLE, err);
}

bool cql_try_maybe_done(const struct cql_try *t)
{
	if (t->fate != CQL_REFUSED)
		return t->fate == CQL_CUT_OFF;
	return meaning_of(t) == MAYBE_DONE ||
	       (meaning_of(t) == TOO_OFTEN && replicas_refused_a_write(t->error));
}

uint64_t cql_pause_ms(uint32_t min_ms, uint32_t max_ms, unsigned number, struct rand *rand)
{
	const struct backoff backoff = { 2 * (int64_t)min_ms, max_ms, 2 };

	return (uint64_t)backoff_jitter(min_ms, backoff_delay(backoff, number), rand_u64(rand));
}

/* call_retry.h -- whether and when a command repeats a request to the server (rule R6).  Pure. */
#pragma once

#include "http_client/retry.h"

enum call_effect {
	CALL_KEYED, /* a change, under an Idempotency-Key */
	CALL_READS, /* no change, whatever its method is */
	CALL_LINES, /* a bulk change, whose lines have no further effect when they are repeated */
	CALL_ONCE,  /* a change without a key */
};

struct call_attempt {
	struct http_attempt http;
	const char *code, *detail; /* of Pinfold's refusal; empty: it is none */
	const char *subcode;       /* of that refusal; NULL: it has none */
	bool has_key;
	bool was_sent_whole;
	bool server_has_replied; /* to an earlier request of this command */
};

/* Whether the server may have made a change although the attempt has failed. */
bool call_outcome_is_unknown(const struct call_attempt *attempt);

/* Whether a later attempt may succeed.  `made` counts the attempts so far, including this one. */
bool call_is_transient(const struct call_attempt *attempt, unsigned made);

/* Whether the server has answered that it will not do this, as opposed to failing or asking for a wait. */
bool call_is_refusal(const struct call_attempt *attempt);

/* Whether the server has refused a repetition because it does not keep a reply with a secret. */
bool call_secret_is_lost(const struct call_attempt *attempt);

struct call_history {
	enum call_effect effect; /* CALL_KEYED becomes CALL_ONCE if the server takes no key */
	unsigned made;
	bool may_be_done; /* the outcome of some attempt to make a change is unknown */
};

enum call_next {
	CALL_ENDS,
	CALL_AGAIN,             /* after a wait */
	CALL_AGAIN_WITHOUT_KEY, /* at once */
};

/* Adds an attempt to the history, and decides what follows it. */
enum call_next call_retry_decide(struct call_history *history, const struct call_attempt *last);

struct call_limits { /* times are monotonic */
	int64_t started_us;
	int64_t wait_until_us; /* when --timeout is over, once the command waits; otherwise 0 */
	int64_t timeout_us;    /* --timeout; negative if it is not given */
	int64_t request_timeout_us; /* 0: none */
	bool is_for_note;           /* the command goes on without the reply */
};

/* The time after which no attempt starts.  `status` is that of the last attempt. */
int64_t call_retry_deadline(const struct call_limits *limits, long status);

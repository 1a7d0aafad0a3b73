/*
 * retry.h -- when to repeat an HTTP call that is safe to repeat (rule R6).  Pure.
 *
 * Transient failures are the statuses 429, 502 to 504 and 52x, and a connection that breaks before
 * the reply is complete.  A refused connection, a timeout and a TLS failure are not.
 */
#pragma once

#include <curl/curl.h>

#include "base/backoff.h"
#include "base/slice.h"

#define HTTP_RETRY_NEVER INT64_C(-1)

/* How one attempt ended. */
struct http_attempt {
	CURLcode code;
	long status;            /* 0: no reply */
	int64_t retry_after_us; /* 0: the reply asked for no wait */
	long earlier_status;    /* the last error status of the attempts before it, or 0 */
};

/* Whether it is a transient failure. */
bool http_is_transient(struct http_attempt attempt);

/* A caller's own schedule. */
struct http_retry_policy {
	struct backoff backoff_us;
	unsigned attempts;          /* in all, including the first */
	int64_t retry_after_max_us; /* a reply that asks for a longer wait is final */
};

/* The wait that a Retry-After value asks for: a number of seconds, or an HTTP date.  A date counts
 * from `date`, the reply's Date header, or from `now_us` if that is unreadable.  The result is 0 for
 * a malformed value or a past date, and at most a year. */
int64_t http_retry_after_us(const char *value, const char *date, int64_t now_us);

/* The wait after `earlier` earlier waits: between half of the back-off and all of it, or
 * `retry_after_us` plus up to half of the first delay if that is longer. */
int64_t http_retry_wait_us(struct backoff backoff_us, uint64_t earlier, int64_t retry_after_us,
			   uint64_t random);

/* The wait before the next attempt, or HTTP_RETRY_NEVER.  `made` counts the attempts so far, of
 * which `last` is the latest, and `left_us` is the time until the caller's deadline. */
int64_t http_retry_next_us(const struct http_retry_policy *policy, struct http_attempt last,
			   unsigned made, int64_t left_us, uint64_t random);

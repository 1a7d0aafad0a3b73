/*
 * readiness.h -- whether a server takes requests, for its health checks and its listeners.
 *
 * Thread-safe.  NULL stands for a server that is always ready.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>

#define READINESS_NO_DATABASE "the database is unreachable or has no quorum"

struct http_response;

struct readiness {
	atomic_bool starting;    /* requests wait until this ends */
	atomic_bool stopping;    /* requests are still served */
	atomic_bool no_database; /* requests are refused */
};

/* Why a load balancer should send no requests; NULL if it should. */
const char *readiness_problem(const struct readiness *readiness);

/* Whether requests that need the store are refused now.  Does not block. */
bool readiness_refuses(const struct readiness *readiness);

/* Waits until the server has started.  False if the request must be refused, which it also must if it
 * came by HTTP_AT_ONCE because of readiness_refuses(). */
bool readiness_admit(const struct readiness *readiness, struct http_response *res);

/*
 * fetch.h -- short, blocking HTTP calls to identity providers, OPA and Vault.
 *
 * Redirects are not followed, and replies are limited to 256 KiB.  Connections are reused.  Any
 * thread.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"

struct fetcher;

/* `ca_file` replaces the system's certificate authorities unless it is NULL or empty. */
struct fetcher *fetcher_new(const char *ca_file);
void fetcher_free(struct fetcher *fetcher); /* NULL is fine */
DEFINE_CLEANUP(struct fetcher, fetcher_free)

struct fetch_request {
	const char *url;
	const char *header; /* one extra line, or NULL */
	struct slice body;  /* not empty: a POST */
	int64_t timeout_us; /* 0: 5 s */
};

struct fetch_reply {
	long status;
	struct slice body; /* in `mem` */
};

/* ERR_UNAVAILABLE if no complete reply arrived. */
bool fetch_url(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
	       struct fetch_reply *out, struct err *err) MUST_CHECK;

/* The same, and also ERR_UNAVAILABLE unless the status is 200. */
bool fetch_body(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
		struct slice *out, struct err *err) MUST_CHECK;

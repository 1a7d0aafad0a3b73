/*
 * fetch.h -- short, blocking HTTP calls to identity and payment providers, OPA, Vault and webhooks.
 *
 * Redirects are not followed, and replies are limited in size.  Connections are reused.  Any
 * thread.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "model/origin_filter.h"

struct fetcher;

/* `ca_file` replaces the system's certificate authorities unless it is NULL or empty. */
struct fetcher *fetcher_new(const char *ca_file);
void fetcher_free(struct fetcher *fetcher); /* NULL is fine */
DEFINE_CLEANUP(struct fetcher, fetcher_free)

/* From now on it uses no proxy, and connects only to addresses that origin_filter_ip() allows.
 * `allowed` outlives the fetcher. */
void fetcher_filter(struct fetcher *fetcher, const struct ip_net *allowed, size_t n);

/* ERR_INVALID unless this is an http or https URL whose host is a name or an allowed address. */
bool fetch_check_url(const char *url, const struct ip_net *allowed, size_t n,
		     struct err *err) MUST_CHECK;

struct fetch_request {
	const char *url;
	const char *header;         /* one extra line, or NULL */
	struct slice body;          /* not empty: a POST */
	int64_t timeout_us;         /* 0: 5 s */
	bool post;                  /* also with an empty body */
	const char *const *headers; /* more lines, then NULL; may be NULL */
	const char *name;           /* replaces the URL in errors, if that may hold a secret */
	size_t max_reply;           /* bytes; 0: 256 KiB */
	bool repeatable; /* up to 3 attempts within the timeout, by the rule of retry.h */
};

struct fetch_reply {
	long status;
	struct slice body;      /* in `mem` */
	int64_t retry_after_us; /* 0: the reply asked for no wait */
};

/* ERR_UNAVAILABLE if no complete reply arrived. */
bool fetch_url(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
	       struct fetch_reply *out, struct err *err) MUST_CHECK;

/* The same, and also ERR_UNAVAILABLE unless the status is 200. */
bool fetch_body(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
		struct slice *out, struct err *err) MUST_CHECK;

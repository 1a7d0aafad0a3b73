/*
 * fetch.h -- blocking HTTP calls to identity and payment providers, OPA, Vault, webhooks, gateways, buckets
 * and the sources of a migration.
 *
 * Redirects are not followed, and replies are limited in size.  Connections are reused.  Any
 * thread.
 */
#pragma once

#include <stdatomic.h>

#include "base/arena.h"
#include "base/err.h"
#include "model/origin_filter.h"

struct fetcher;
struct http_retry_policy;

/* `ca_file` replaces the system's certificate authorities unless it is NULL or empty. */
struct fetcher *fetcher_new(const char *ca_file);
void fetcher_free(struct fetcher *fetcher); /* NULL is fine */
DEFINE_CLEANUP(struct fetcher, fetcher_free)

/* Decides whether a resolved address may be dialled. */
typedef bool fetch_filter_fn(const void *ctx, const struct ip *ip, uint16_t port, struct err *err);

/* From now on it uses no proxy, and connects only to addresses that `filter` allows. */
void fetcher_filter(struct fetcher *fetcher, fetch_filter_fn *filter, const void *ctx);

struct host_port {
	const char *host; /* an IPv6 address has no brackets */
	uint16_t port;    /* 0: the URL has none, and its scheme no default */
};

/* The host and port of a URL of any scheme.  False if it is malformed. */
bool fetch_url_host(const char *url, struct arena *mem, struct host_port *out) MUST_CHECK;

/* A long transfer has no deadline, and fails if it stays below 1 KiB/s for a minute. */
struct fetch_transfer {
	const char *method;
	const atomic_bool *stopping; /* ends it with ERR_CANCELED; may be NULL */
	/* Takes the body of a reply with status 200 as it arrives, and may fail the call.  The body of any other reply
	 * is cut at `max_reply`. */
	bool (*take)(void *ctx, struct slice bytes, struct err *err);
	/* Is called about once a second even while nothing arrives, and may fail the call.  May be NULL. */
	bool (*goes_on)(void *ctx, struct err *err);
	/* Takes each header and trailer line of the reply.  May be NULL. */
	void (*take_header)(void *ctx, struct slice line);
	/* If it is set, transient failures start the transfer again on this schedule. */
	const struct http_retry_policy *retry_policy;
	/* Is called before each such wait, to discard what was taken.  False gives up. */
	bool (*restart)(void *ctx, long status, const char *cause, int64_t wait_us);
	long silence_s; /* if it is set, the transfer may be slow, and fails only after this silence */
	void *ctx;
};

struct fetch_request {
	const char *url;
	const char *header;         /* one extra line, or NULL */
	struct slice body;          /* not empty: a POST */
	int64_t timeout_us;         /* 0: 5 s */
	bool post;                  /* also with an empty body */
	const char *const *headers; /* more lines, then NULL; may be NULL */
	const char *name;           /* replaces the URL in errors, if that may hold a secret */
	size_t max_reply;           /* bytes; 0: 256 KiB */
	bool ignore_body; /* only the status matters: the body may be of any size, or cut */
	bool repeatable;  /* up to 3 attempts within the timeout, by the rule of retry.h */
	bool has_secret;  /* see struct transport_options */
	const struct fetch_transfer *transfer; /* NULL: a short call */
};

struct fetch_reply {
	long status;
	struct slice body;      /* in `mem` */
	int64_t retry_after_us; /* 0: the reply asked for no wait */
	const char *location;   /* the absolute URL of a redirect, in `mem`; else NULL */
	bool is_transient; /* by the rule of retry.h; like the status, it is also set after a failure */
	bool has_timed_out,
		is_unreachable; /* why it failed; the latter covers the name and the connection */
};

/* ERR_UNAVAILABLE if no complete reply arrived. */
bool fetch_url(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
	       struct fetch_reply *out, struct err *err) MUST_CHECK;

/* The same, and also ERR_UNAVAILABLE unless the status is 200. */
bool fetch_body(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
		struct slice *out, struct err *err) MUST_CHECK;

/*
 * transport.h -- the libcurl settings that all outgoing HTTP calls share, and their retries.
 *
 * Only http and https are spoken, redirects are not followed, no signal is used, and a loopback
 * host is never reached through a proxy.
 */
#pragma once

#include "base/err.h"
#include "http_client/retry.h"

struct transport_options {
	const char *url;     /* NULL: the caller sets it later, and no proxy is used */
	bool direct;         /* ignore the proxy variables of the environment for any host */
	bool has_secret;     /* with an http URL, connect to no public address */
	const char *ca_file; /* replaces the system's authorities unless it is NULL or empty */
	int64_t connect_us;  /* 0: libcurl's default of 300 s */
	int64_t timeout_us;  /* for a whole transfer; 0: no limit */
};

/* Applies the shared settings to a handle that is new or has been reset. */
void transport_setup(CURL *curl, const struct transport_options *options);

/* Fails if `url` is plain HTTP to a host that has only public addresses.  It resolves the name, so that
 * it also covers a call through a proxy, of which `has_secret` sees only the first hop. */
bool transport_check_secret_url(const char *url, struct err *err) MUST_CHECK;

struct transport_retries {
	const struct http_retry_policy *policy;
	int64_t timeout_us; /* for all attempts and waits together; 0: no limit */
	/* Called before each wait, to discard what the attempt received.  False gives up. */
	bool (*discard)(void *ctx, struct http_attempt failed, int64_t wait_us);
	void *ctx;
};

/* Performs the transfer of a handle once. */
struct http_attempt transport_perform(CURL *curl);

/* Describes the handle's last transfer, which has ended with `code`. */
struct http_attempt transport_attempt(CURL *curl, CURLcode code);

/* Performs a transfer that is safe to repeat, sleeping between attempts.  Returns the last one. */
struct http_attempt transport_repeat(CURL *curl, const struct transport_retries *retries);

/* Why the handle's last transfer has failed with `code`, such as "its certificate has expired".  Static text. */
const char *transport_error_text(CURL *curl, CURLcode code);

/*
 * transport.h -- the libcurl settings that all outgoing HTTP calls share.
 *
 * Only http and https are spoken, redirects are not followed, no signal is used, and a loopback
 * host is never reached through a proxy.
 */
#pragma once

#include <curl/curl.h>
#include <stdbool.h>
#include <stdint.h>

struct transport_options {
	const char *url;     /* NULL: the caller sets it later, and no proxy is used */
	bool direct;         /* ignore the proxy variables of the environment for any host */
	const char *ca_file; /* replaces the system's authorities unless it is NULL or empty */
	int64_t connect_us;  /* 0: libcurl's default of 300 s */
	int64_t timeout_us;  /* for a whole transfer; 0: no limit */
};

/* Applies the shared settings to a handle that is new or has been reset. */
void transport_setup(CURL *curl, const struct transport_options *options);

/* Limits the next transfers of a handle, rounding up to a millisecond; 0 removes the limit. */
void transport_set_timeout(CURL *curl, int64_t timeout_us);

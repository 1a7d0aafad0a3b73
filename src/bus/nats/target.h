/* target.h -- how to reach a NATS cluster. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct nats_target {             /* "" is a text that is not set */
	const char *const *urls; /* nats://host:port or tls://host:port */
	size_t n_urls;
	const char *user, *password;
	const char *credentials_file; /* a user JWT and its seed */
	const char *ca_file, *cert_file, *key_file;
	uint64_t stream_size; /* bytes of each stream that this process creates; 0: not set */
};

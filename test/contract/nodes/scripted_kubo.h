/*
 * scripted_kubo.h -- an HTTP server in the test's process that a worker takes for a Kubo node, and whose
 * streamed calls behave as their query says:
 *
 *	add?echo              replies with the body while it arrives
 *	add?count             replies with the object {"Bytes": N} after the body
 *	add?refuse            replies with Kubo's error before it has read the body
 *	dag/export?whole      SCRIPTED_BYTES of scripted_byte()
 *	dag/export?endless    the same without an end
 *	dag/export?trailer    some bytes, and then an error in the trailer
 *	dag/export?cut        some bytes, and then the connection closes
 *	dag/export?silent     no bytes, and no end
 *	dag/export?proxy      status 502
 *	dag/stat?late-error   an object, and then an object that reports an error
 *
 * It lists SCRIPTED_PINS recursive pins, and has a pin and a block for the argument "held".
 */
#pragma once

#include <stdatomic.h>

#include "net/http_server.h"

#define SCRIPTED_BYTES ((size_t)5 << 20)
#define SCRIPTED_PINS  5000

struct scripted_kubo {
	struct http_server *http;
	char url[32];
	atomic_size_t exported;  /* bytes of all exports */
	atomic_uint streams;     /* adds and exports that are open */
	atomic_uint collections; /* calls of repo/gc */
};

/* Starts and stops the server, on a free loopback port.  *k is zeroed at first. */
void scripted_kubo_start(struct scripted_kubo *k);
void scripted_kubo_stop(struct scripted_kubo *k);

/* Binary data whose period is no power of two. */
static inline uint8_t scripted_byte(size_t offset)
{
	return (uint8_t)(offset % 257 + offset / 65521);
}

/* socket_stats.h -- the kernel's counters of a TCP socket.  Their header conflicts with the one that libuv uses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct socket_stats {
	uint64_t
		sent; /* bytes that it has put on the wire, each counted once; a reset keeps the count */
	bool sends_more; /* it has further bytes, and has not been reset */
};

/* False if the kernel does not say. */
bool socket_stats_read(int fd, struct socket_stats *out);

/* socket_stats.h -- the kernel's counters of a TCP socket.  Their header conflicts with the one that libuv uses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The bytes that it has put on the wire, each counted once, even after a reset.  False if the kernel does not say. */
bool socket_bytes_sent(int fd, uint64_t *out);

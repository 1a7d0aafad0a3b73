/* connect.h -- opens a TCP connection to the first address of a name that answers (RFC 8305). */
#pragma once

#include <netdb.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/err.h"

/* Tries the next address whenever the earlier ones have failed or are slow, and keeps waiting for
 * those.  Sets *fd to a non-blocking socket.  ERR_CANCELED once `cancel_fd` is readable, and
 * ERR_TIMEOUT at `until_us`, a time of channel_now_us(). */
bool connect_first(const struct addrinfo *addresses, int cancel_fd, int64_t until_us, int *fd,
		   struct err *err) MUST_CHECK;

#include "net/socket_stats.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stddef.h>
#include <sys/socket.h>

#define STATE_CLOSED 7 /* TCP_CLOSE, which only the conflicting header names */

bool socket_stats_read(int fd, struct socket_stats *out)
{
	struct tcp_info info = { 0 };
	socklen_t len = sizeof(info);

	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
		return false;
	if (len <= offsetof(struct tcp_info, tcpi_bytes_retrans) || info.tcpi_segs_in == 0)
		return false; /* before Linux 4.19, or in a sandbox that does not count */
	out->sent = info.tcpi_bytes_sent - info.tcpi_bytes_retrans;
	out->sends_more = info.tcpi_notsent_bytes > 0 && info.tcpi_state != STATE_CLOSED;
	return true;
}

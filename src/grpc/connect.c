#include "grpc/connect.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "grpc/channel.h"

#define NEXT_ATTEMPT_US (250 * US_PER_MS)
#define ATTEMPTS_MAX    16 /* at once */

struct race {
	struct pollfd fds[1 + ATTEMPTS_MAX]; /* the first one cancels */
	size_t n;
	const struct addrinfo *next;
	int64_t next_at;
	int error; /* of the last attempt that failed */
};

static void start_next(struct race *r, int64_t now)
{
	const struct addrinfo *a = r->next;
	int fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	r->next = a->ai_next;
	if (fd >= 0 && (connect(fd, a->ai_addr, a->ai_addrlen) == 0 || errno == EINPROGRESS)) {
		r->fds[r->n++] = (struct pollfd){ fd, POLLOUT };
		r->next_at = now + NEXT_ATTEMPT_US;
		return;
	}
	r->error = errno;
	if (fd >= 0)
		close(fd);
}

/* Removes the attempts that have ended, up to the first that succeeded.  Returns its socket, or -1. */
static int take_winner(struct race *r)
{
	for (size_t i = r->n - 1; i > 0; i--) {
		const int fd = r->fds[i].fd;
		socklen_t len = sizeof(r->error);

		if (!r->fds[i].revents)
			continue;
		r->fds[i] = r->fds[--r->n];
		if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &r->error, &len) == 0 && r->error == 0)
			return fd;
		close(fd);
		r->next_at = 0;
	}
	return -1;
}

static bool run_race(struct race *r, int64_t until_us, int *fd, struct err *err)
{
	for (*fd = -1; *fd < 0;) {
		const int64_t now = channel_now_us();
		const bool has_next = r->next && r->n < ARRAY_LEN(r->fds);
		const int64_t wake_at = has_next && r->next_at < until_us ? r->next_at : until_us;

		if (!r->next && r->n == 1)
			return err_set(err, ERR_UNAVAILABLE, "%s", strerror(r->error));
		if (now >= until_us)
			return err_set(err, ERR_TIMEOUT, "no reply in time");
		if (now >= wake_at) {
			start_next(r, now);
		} else if (poll(r->fds, r->n, (int)((wake_at - now) / US_PER_MS) + 1) > 0) {
			if (r->fds[0].revents)
				return err_set(err, ERR_CANCELED, "the gRPC call was cancelled");
			*fd = take_winner(r);
		}
	}
	return true;
}

bool connect_first(const struct addrinfo *addresses, int cancel_fd, int64_t until_us, int *fd,
		   struct err *err)
{
	struct race r = { { { cancel_fd, POLLIN } }, 1, addresses };
	bool ok = run_race(&r, until_us, fd, err);

	while (r.n > 1)
		close(r.fds[--r.n].fd);
	if (ok)
		setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	return ok;
}

#include "grpc/connect.h"

#include <arpa/inet.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "grpc/channel.h"

enum behaviour { ANSWERS, REFUSES, SILENT };

struct endpoint {
	int fd, filler;
	struct sockaddr_in address;
	struct addrinfo info;
};

/* Linux drops connection requests to a listener whose backlog is full. */
static void open_endpoint(struct endpoint *e, enum behaviour behaviour, struct endpoint *next)
{
	struct sockaddr *address = (struct sockaddr *)&e->address;
	socklen_t len = sizeof(e->address);

	*e = (struct endpoint){ socket(AF_INET, SOCK_STREAM, 0),
				socket(AF_INET, SOCK_STREAM, 0),
				{ AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } },
				{ .ai_family = AF_INET,
				  .ai_addrlen = len,
				  .ai_addr = address,
				  .ai_next = next ? &next->info : NULL } };
	assert_int_equal(bind(e->fd, address, len), 0);
	assert_int_equal(getsockname(e->fd, address, &len), 0);
	if (behaviour != REFUSES)
		assert_int_equal(listen(e->fd, 0), 0);
	if (behaviour == SILENT) {
		assert_int_equal(connect(e->filler, address, len), 0);
		assert_int_equal(poll(&(struct pollfd){ e->fd, POLLIN }, 1, -1), 1);
	}
}

/* Connects to three addresses, of which only the last may answer. */
static enum err_code attempt(enum behaviour first, enum behaviour second, enum behaviour third,
			     int64_t timeout_us, unsigned cancelled)
{
	int cancel_fd = eventfd(cancelled, 0), fd;
	struct sockaddr_in peer = { 0 };
	socklen_t len = sizeof(peer);
	struct err err = { 0 };
	struct endpoint e[3];

	open_endpoint(&e[2], third, NULL);
	open_endpoint(&e[1], second, &e[2]);
	open_endpoint(&e[0], first, &e[1]);
	if (connect_first(&e[0].info, cancel_fd, channel_now_us() + timeout_us, &fd, &err)) {
		assert_int_equal(getpeername(fd, (struct sockaddr *)&peer, &len), 0);
		assert_int_equal(peer.sin_port, e[2].address.sin_port);
		close(fd);
	}
	for (size_t i = 0; i < ARRAY_LEN(e); i++) {
		close(e[i].fd);
		close(e[i].filler);
	}
	close(cancel_fd);
	return err.code;
}

static void a_silent_address_does_not_hide_a_healthy_one(void **state UNUSED)
{
	assert_int_equal(attempt(SILENT, SILENT, ANSWERS, US_PER_MIN, 0), ERR_NONE);
	assert_int_equal(attempt(REFUSES, SILENT, ANSWERS, US_PER_MIN, 0), ERR_NONE);
	assert_int_equal(attempt(SILENT, REFUSES, ANSWERS, US_PER_MIN, 0), ERR_NONE);
}

static void a_failure_says_why(void **state UNUSED)
{
	assert_int_equal(attempt(REFUSES, REFUSES, REFUSES, US_PER_MIN, 0), ERR_UNAVAILABLE);
	assert_int_equal(attempt(REFUSES, SILENT, REFUSES, 400 * US_PER_MS, 0), ERR_TIMEOUT);
	assert_int_equal(attempt(SILENT, SILENT, SILENT, US_PER_MIN, 1), ERR_CANCELED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_silent_address_does_not_hide_a_healthy_one),
		cmocka_unit_test(a_failure_says_why),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

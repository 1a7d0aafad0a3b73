#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

#include "fuzz_target.h"
#include "kubo/kubo_curl.h"

#define REPLY_MAX 32768 /* fits into the socket's buffer */

static int listen_on_loopback(char *url, size_t size)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(address);
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	bool ok = bind(fd, (struct sockaddr *)&address, len) == 0 && listen(fd, 1) == 0 &&
		  getsockname(fd, (struct sockaddr *)&address, &len) == 0;

	assert(ok);
	snprintf(url, size, "http://127.0.0.1:%u", ntohs(address.sin_port));
	return fd;
}

/* The input is the whole HTTP reply of a local node to pin/add. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct linger reset = { .l_onoff = 1 }; /* leaves no port in TIME_WAIT */
	struct kubo_op op = { .kind = KUBO_PIN_ADD, .cid = "bafkreia", .type = KUBO_RECURSIVE };
	char url[40];
	int listener = listen_on_loopback(url, sizeof(url)), fd;
	struct kubo_done done;
	struct clock clock;
	struct kubo *kubo;
	struct err err;
	uint64_t id;
	bool ok;

	clock_init_system(&clock);
	ok = kubo_curl_new(&clock, &kubo, &err) &&
	     kubo_add_node(kubo, &(struct kubo_node){ .url = url }, &op.node, &err) &&
	     kubo_start(kubo, &op, &id, &err);
	assert(ok);
	fd = accept(listener, NULL, NULL);
	ok = send(fd, data, size < REPLY_MAX ? size : REPLY_MAX, 0) >= 0 &&
	     shutdown(fd, SHUT_WR) == 0 && kubo_next(kubo, INT64_MAX / 2, &done);
	assert(ok && done.id == id);
	assert((done.outcome == KUBO_OK) == (done.text[0] == 0));
	assert(done.outcome != KUBO_OK || done.http_status == 200);
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	close(fd);
	close(listener);
	kubo_free(kubo);
	return 0;
}

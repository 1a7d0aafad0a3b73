/*
 * What a client sends after HTTP/2's preface, to a real server on loopback.  Handlers see only requests
 * that keep the promises of net/http.h, and the server sends only frames and then closes.
 */
#include "fuzz_target.h"

#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "grpc/server.h"
#include "net/url.h"

#define PREFACE   "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define INPUT_MAX 16000 /* with its replies, it fits the sockets' buffers */
#define MAX_HEAD  1024
#define MAX_BODY  512

static void check_request(const struct http_request *req)
{
	size_t head = req->path.len + req->query.len;

	assert(req->http2 && req->method <= METHOD_OPTIONS && req->body.len <= MAX_BODY);
	assert(slice_starts_with(req->path, "/") && url_path_ok(req->path));
	for (size_t i = 0; i < req->n_headers; i++) {
		const struct http_header *h = &req->headers[i];

		assert(h->name.len > 0 && h->name.ptr[0] != ':');
		for (size_t k = 0; k < h->value.len; k++)
			assert(!strchr("\r\n", h->value.ptr[k])); /* also finds a NUL */
		head += h->name.len + h->value.len;
	}
	assert(head <= MAX_HEAD);
}

static enum http_way way(void *ctx UNUSED, struct http_request *req)
{
	check_request(req);
	if (slice_starts_with(req->path, "/upload"))
		return HTTP_STREAM;
	return slice_starts_with(req->path, "/pool") ? HTTP_USUAL : HTTP_ON_LOOP;
}

static bool echo(void *arg UNUSED, struct slice bytes, bool last UNUSED, struct buf *out,
		 struct err *err UNUSED)
{
	buf_add_slice(out, bytes);
	return true;
}

static void handle(void *ctx UNUSED, struct http_request *req, struct http_response *res)
{
	static const struct http_consume_ops ops = { echo };

	check_request(req);
	res->status = 200;
	if (req->body_stream)
		http_response_consume(res, &ops, NULL);
	else
		buf_add_slice(&res->body, req->body);
}

/* One server takes all inputs, and lives until the process ends. */
static uint16_t server_port(void)
{
	static struct grpc_server grpc;
	static struct http_server *server;
	struct err err;
	bool ok;

	if (server)
		return http_server_port(server);
	log_setup(LOG_ERROR, LOG_LOGFMT);
	grpc_server_init(&grpc, &(struct http_app){ .handler = handle, .way = way });
	ok = http_server_start(&(struct http_server_options){ grpc_server_app(&grpc), .workers = 1,
							      .max_head = MAX_HEAD,
							      .max_body = MAX_BODY },
			       &server, &err);
	assert(ok);
	return http_server_port(server);
}

static void check_frames(struct slice out)
{
	enum { SETTINGS = 4, PUSH_PROMISE = 5, CONTINUATION = 9, HEAD = 9 };

	for (size_t at = 0; at + HEAD <= out.len;) {
		const uint8_t *head = out.ptr + at;

		assert(at > 0 || head[3] == SETTINGS);
		assert(head[3] <= CONTINUATION && head[3] != PUSH_PROMISE);
		assert(head[8] % 2 == 1 || memcmp(head + 5, "\0\0\0\0", 4) == 0);
		at += HEAD + (size_t)(head[0] << 16 | head[1] << 8 | head[2]);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct sockaddr_in address = { AF_INET,
					     htons(server_port()),
					     { htonl(INADDR_LOOPBACK) } };
	const struct linger reset = { 1, 0 };
	CLEANUP(buf_free) struct buf bytes = { 0 };
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	uint8_t piece[4096];
	bool ok;

	buf_add_str(&bytes, PREFACE);
	buf_add(&bytes, data, size < INPUT_MAX ? size : INPUT_MAX);
	ok = setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0 &&
	     connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
	     send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL) > 0;
	assert(ok);
	shutdown(fd, SHUT_WR);
	bytes.len = 0;
	for (ssize_t n; (n = TEMP_FAILURE_RETRY(recv(fd, piece, sizeof(piece), 0))) > 0;)
		buf_add(&bytes, piece, (size_t)n);
	close(fd);
	check_frames(buf_slice(&bytes));
	return 0;
}

/*
 * What a server sends to the gRPC client.  An input that starts with a NUL is the connection's bytes.
 * Any other is "STATUS\nMESSAGE\nBODY", which is sent in valid HTTP/2 frames.
 */
#include "fuzz_target.h"

#include <pinfold/v1/cluster.pb-c.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "grpc/client.h"

#define INPUT_MAX 16000 /* fits one frame, and a socket's buffer */
#define VALUE_MAX 126   /* has a length of one byte in HPACK */

static struct slice server_bytes;
static int server_fd = -1;

static void close_server(void)
{
	if (server_fd >= 0)
		close(server_fd);
	server_fd = -1;
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len);

/* Replaces the socket with one end of a pair, whose other end has already sent everything. */
int __wrap_connect(int fd, const struct sockaddr *address UNUSED, socklen_t len UNUSED)
{
	int pair[2] = { -1, -1 };
	bool ok = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0 &&
		  dup2(pair[0], fd) == fd && close(pair[0]) == 0 &&
		  write(pair[1], server_bytes.ptr, server_bytes.len) == (ssize_t)server_bytes.len &&
		  shutdown(pair[1], SHUT_WR) == 0;

	assert(ok);
	close_server();
	server_fd = pair[1];
	return 0;
}

static void add_frame(struct buf *out, uint8_t type, uint8_t flags, uint8_t stream,
		      struct slice payload)
{
	const uint8_t head[9] = {
		0, (uint8_t)(payload.len >> 8), (uint8_t)payload.len, type, flags, [8] = stream
	};

	buf_add(out, head, sizeof(head));
	buf_add_slice(out, payload);
}

static void add_field(struct buf *out, const char *name, struct slice value)
{
	buf_printf(out, "%c%c%s%c", 0, (int)strlen(name), name, (int)value.len);
	buf_add_slice(out, value);
}

static void frame_reply(struct buf *out, struct slice status, struct slice text, struct slice body)
{
	enum { DATA = 0, HEADERS = 1, SETTINGS = 4, END_STREAM = 1, END_HEADERS = 4 };
	CLEANUP(buf_free) struct buf trailers = { 0 };

	add_field(&trailers, "grpc-status", status);
	add_field(&trailers, "grpc-message", text);
	add_frame(out, SETTINGS, 0, 0, SLICE_LIT(""));
	add_frame(out, HEADERS, END_HEADERS, 1, SLICE_LIT("\x88")); /* :status 200 */
	add_frame(out, DATA, 0, 1, body);
	add_frame(out, HEADERS, END_HEADERS | END_STREAM, 1, buf_slice(&trailers));
}

static bool is_zero(struct slice status)
{
	size_t zeros = 0;

	while (zeros < status.len && status.ptr[zeros] == '0')
		zeros++;
	return zeros > 0 && zeros == status.len;
}

static bool invoke(struct slice bytes, struct arena *mem)
{
	static const Pinfold__V1__Nothing request = PINFOLD__V1__NOTHING__INIT;
	const struct grpc_unary call = { "/s/m", &request.base, &pinfold__v1__batch__descriptor,
					 US_PER_H };
	CLEANUP(grpc_client_free) struct grpc_client *client = NULL;
	const ProtobufCMessage *reply;
	struct err err = { 0 };
	bool ok = grpc_client_new(&(struct grpc_client_options){ "http://127.0.0.1:1" }, &client,
				  &err);

	assert(ok);
	server_bytes = bytes;
	reply = grpc_invoke(client, &call, mem, &err);
	close_server();
	assert(reply ? protobuf_c_message_check(reply) : err.code != ERR_NONE && *err.text);
	return reply != NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf frames = { 0 };
	struct slice body = SLICE_OF(data, size), status, text, message;
	bool valid, accepted;

	if (size == 0 || size > INPUT_MAX)
		return 0;
	if (data[0] == 0) {
		(void)invoke(body, mem);
		return 0;
	}
	status = slice_cut(&body, '\n');
	text = slice_cut(&body, '\n');
	if (status.len > VALUE_MAX || text.len > VALUE_MAX)
		return 0;
	frame_reply(&frames, status, text, body);
	accepted = invoke(buf_slice(&frames), mem);
	valid = is_zero(status) && grpc_next_frame(&body, &message) == GRPC_FRAME_WHOLE &&
		body.len == 0 && grpc_unpack(&pinfold__v1__batch__descriptor, message, mem);
	assert(accepted == valid || (valid && text.len > 0)); /* HTTP/2 may refuse the text */
	return 0;
}

#include "grpc/channel.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "grpc/connect.h"
#include "grpc/wire.h"
#include "model/origin_filter.h"

#define WINDOW (4 * 1024 * 1024)

struct channel {
	int fd, cancel_fd;
	struct tls *tls; /* NULL: plain */
	nghttp2_session *ng;
	struct buf out;   /* bytes for the socket */
	struct buf plain; /* scratch */
	/* of the running exchange */
	struct slice body;
	struct channel_reply *reply;
	bool closed;
	uint32_t close_code;
};

int64_t channel_now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * US_PER_S + now.tv_nsec / 1000;
}

static bool wait_for(const struct channel *ch, short events, int64_t until_us, struct err *err)
{
	struct pollfd fds[] = { { ch->fd, events }, { ch->cancel_fd, POLLIN } };
	int64_t left_us = until_us - channel_now_us();
	int n = left_us > 0 ? poll(fds, 2, (int)(left_us / US_PER_MS) + 1) : 0;

	if (n == 0)
		return err_set(err, ERR_TIMEOUT, "no reply in time");
	return n < 0 || !fds[1].revents ||
	       err_set(err, ERR_CANCELED, "the gRPC call was cancelled");
}

/* ---- bytes ---- */

static bool send_some(struct channel *ch, struct err *err)
{
	ssize_t n = ch->out.len ? send(ch->fd, ch->out.ptr, ch->out.len, MSG_NOSIGNAL) : 0;

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		return err_set(err, ERR_UNAVAILABLE, "%s", strerror(errno));
	buf_drop(&ch->out, n > 0 ? (size_t)n : 0);
	return true;
}

static bool decrypt(struct channel *ch, struct slice *in, struct err *err)
{
	const char *why;

	ch->plain.len = 0;
	if (tls_read(ch->tls, *in, &ch->plain, &ch->out) != TLS_BAD) {
		*in = buf_slice(&ch->plain);
		return true;
	}
	why = tls_distrust(ch->tls) ? tls_distrust(ch->tls) : tls_refusal(ch->tls);
	return err_set(err, ERR_UNAVAILABLE, "TLS failed: %s",
		       why ? why : "the server does not speak TLS");
}

static bool receive_some(struct channel *ch, bool *got, struct err *err)
{
	uint8_t bytes[32 * 1024];
	ssize_t n = recv(ch->fd, bytes, sizeof(bytes), 0);
	struct slice in = SLICE_OF(bytes, n > 0 ? (size_t)n : 0);

	*got = n > 0;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (n <= 0)
		return err_set(err, ERR_UNAVAILABLE, "%s",
			       n ? strerror(errno) : "the server closed the connection");
	if (ch->tls && !decrypt(ch, &in, err))
		return false;
	return in.len == 0 || nghttp2_session_mem_recv(ch->ng, in.ptr, in.len) >= 0 ||
	       err_set(err, ERR_UNAVAILABLE, "the reply is not valid HTTP/2, or is too large");
}

static bool queue_frames(struct channel *ch, struct err *err)
{
	struct buf *to = ch->tls ? &ch->plain : &ch->out;
	const uint8_t *bytes;
	ssize_t n;

	ch->plain.len = 0;
	while ((n = nghttp2_session_mem_send(ch->ng, &bytes)) > 0)
		buf_add(to, bytes, (size_t)n);
	if (n < 0 || (ch->tls && !tls_write(ch->tls, buf_slice(&ch->plain), &ch->out)))
		return err_set(err, ERR_UNAVAILABLE, "the gRPC connection failed while sending");
	return true;
}

static bool transfer(struct channel *ch, int64_t until_us, struct err *err)
{
	bool got;

	return send_some(ch, err) &&
	       wait_for(ch, ch->out.len ? POLLIN | POLLOUT : POLLIN, until_us, err) &&
	       receive_some(ch, &got, err);
}

/* ---- the session ---- */

/* Anything but a number counts as UNKNOWN, so that it cannot be mistaken for success. */
static int parse_status(const char *text)
{
	size_t digits = strspn(text, "0123456789");
	unsigned long status = strtoul(text, NULL, 10);

	return digits > 0 && !text[digits] && status <= INT_MAX ? (int)status : GRPC_UNKNOWN;
}

static int on_header(nghttp2_session *ng UNUSED, const nghttp2_frame *frame UNUSED,
		     const uint8_t *name, size_t name_len, const uint8_t *value, size_t value_len,
		     uint8_t flags UNUSED, void *ctx)
{
	struct channel_reply *reply = ((struct channel *)ctx)->reply;
	const struct slice field = SLICE_OF(name, name_len);

	if (!reply)
		return 0;
	/* nghttp2 terminates values with NUL. */
	if (slice_eq_str(field, ":status"))
		reply->http_status = (unsigned)strtoul((const char *)value, NULL, 10);
	else if (slice_eq_str(field, "grpc-status"))
		reply->grpc_status = parse_status((const char *)value);
	else if (slice_eq_str(field, "grpc-message") && reply->message.len == 0)
		buf_add(&reply->message, value, value_len);
	return 0;
}

static int on_data(nghttp2_session *ng UNUSED, uint8_t flags UNUSED, int32_t id UNUSED,
		   const uint8_t *data, size_t len, void *ctx)
{
	struct channel_reply *reply = ((struct channel *)ctx)->reply;

	if (!reply || reply->body.len + len > CHANNEL_REPLY_MAX)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	buf_add(&reply->body, data, len);
	return 0;
}

static int on_close(nghttp2_session *ng UNUSED, int32_t id UNUSED, uint32_t code, void *ctx)
{
	struct channel *ch = ctx;

	ch->closed = true;
	ch->close_code = code;
	return 0;
}

static ssize_t read_body(nghttp2_session *ng UNUSED, int32_t id UNUSED, uint8_t *to, size_t room,
			 uint32_t *flags, nghttp2_data_source *source UNUSED, void *ctx)
{
	struct slice *body = &((struct channel *)ctx)->body;
	size_t n = body->len < room ? body->len : room;

	memcpy(to, body->ptr, n);
	*body = SLICE_OF(body->ptr + n, body->len - n);
	if (body->len == 0)
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	return (ssize_t)n;
}

static void start_session(struct channel *ch)
{
	const nghttp2_settings_entry settings[] = {
		{ NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
		{ NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW },
	};
	nghttp2_session_callbacks *callbacks;

	if (nghttp2_session_callbacks_new(&callbacks) != 0)
		alloc_failed(sizeof(*ch));
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
	if (nghttp2_session_client_new(&ch->ng, callbacks, ch) != 0)
		alloc_failed(sizeof(*ch));
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(ch->ng, 0, settings, ARRAY_LEN(settings));
	nghttp2_session_set_local_window_size(ch->ng, 0, 0, WINDOW);
}

/* ---- connecting ---- */

/* Copies the entries that are not public, and returns the first or NULL. */
static const struct addrinfo *without_public(const struct addrinfo *a, struct arena *mem)
{
	struct addrinfo *first = NULL, **next = &first;

	for (; a; a = a->ai_next) {
		if (socket_is_public(a->ai_addr))
			continue;
		*next = arena_new_of(mem, struct addrinfo);
		**next = *a;
		next = &(*next)->ai_next;
	}
	*next = NULL;
	return first;
}

static bool connect_any(struct channel *ch, const struct channel_target *target, int64_t until_us,
			struct err *err)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
	int e = getaddrinfo(target->host, target->port, &hints, &found);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct addrinfo *usable;
	bool ok;

	if (e != 0)
		return err_set(err, ERR_UNAVAILABLE, "%s", gai_strerror(e));
	usable = target->has_secret && !target->tls ? without_public(found, mem) : found;
	ok = usable ? connect_first(usable, ch->cancel_fd, until_us, &ch->fd, err)
		    : err_set(err, ERR_UNAVAILABLE, PLAIN_HTTP_REFUSAL);
	freeaddrinfo(found);
	return ok;
}

static bool handshake(struct channel *ch, const struct channel_target *target, int64_t until_us,
		      struct err *err)
{
	struct slice nothing = { 0 };
	bool ok;

	ch->tls = tls_new_to(target->tls, target->host);
	tls_offer_http2(ch->tls);
	ok = decrypt(ch, &nothing, err);
	while (ok && !tls_established(ch->tls))
		ok = transfer(ch, until_us, err);
	return ok;
}

bool channel_open(const struct channel_target *target, int64_t until_us, struct channel **out,
		  struct err *err)
{
	struct channel *ch = xcalloc(1, sizeof(*ch));

	ch->fd = -1;
	ch->cancel_fd = target->cancel_fd;
	start_session(ch);
	if (!connect_any(ch, target, until_us, err) ||
	    (target->tls && !handshake(ch, target, until_us, err))) {
		channel_close(ch);
		return false;
	}
	*out = ch;
	return true;
}

void channel_close(struct channel *ch)
{
	if (!ch)
		return;
	if (ch->fd >= 0)
		close(ch->fd);
	nghttp2_session_del(ch->ng);
	tls_free(ch->tls);
	buf_free(&ch->out);
	buf_free(&ch->plain);
	xfree(ch);
}

/* ---- calls ---- */

bool channel_is_usable(struct channel *ch)
{
	struct err ignored;
	bool got = true;

	while (got)
		if (!receive_some(ch, &got, &ignored))
			return false;
	return nghttp2_session_check_request_allowed(ch->ng);
}

static bool run_stream(struct channel *ch, int64_t until_us, struct err *err)
{
	while (!ch->closed) {
		if (!queue_frames(ch, err))
			return false;
		if (!nghttp2_session_want_read(ch->ng) && !ch->closed)
			return err_set(err, ERR_UNAVAILABLE,
				       "the server does not speak HTTP/2, or requires TLS");
		if (!ch->closed && !transfer(ch, until_us, err))
			return false;
	}
	ch->reply->unprocessed = ch->close_code == NGHTTP2_REFUSED_STREAM;
	return ch->close_code == NGHTTP2_NO_ERROR ||
	       err_set(err, ERR_UNAVAILABLE, "the server reset the call: %s",
		       nghttp2_http2_strerror(ch->close_code));
}

bool channel_exchange(struct channel *ch, const nghttp2_nv *headers, size_t n, struct slice body,
		      int64_t until_us, struct channel_reply *reply, struct err *err)
{
	const nghttp2_data_provider provider = { .read_callback = read_body };
	bool ok;

	reply->grpc_status = -1;
	ch->reply = reply;
	ch->body = body;
	ch->closed = false;
	if (nghttp2_submit_request(ch->ng, NULL, headers, n, &provider, NULL) < 0)
		ok = err_set(err, ERR_UNAVAILABLE,
			     "the gRPC connection is shutting down and takes no more calls");
	else
		ok = run_stream(ch, until_us, err);
	ch->reply = NULL;
	return ok;
}

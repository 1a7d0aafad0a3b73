#include "kubo/local_http.h"

#include <arpa/inet.h>
#include <errno.h>
#include <llhttp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/loopback.h"

#define READ_BYTES       16384
#define HEADER_BYTES_MAX 65536 /* of all headers and trailers of a reply */

struct local_conn {
	int fd;
	struct curl_node *node;
	struct local_conn *next;   /* among the node's idle ones */
	struct transfer *transfer; /* NULL: idle */
	llhttp_t parser;
	struct buf header; /* "Name:value", so far */
	size_t header_bytes;
	bool reused, answered, complete, reusable;
	bool refused; /* the transfer did not accept the body */
};

struct local_http {
	int epoll_fd;
	llhttp_settings_t settings;
	struct local_conn **by_fd;
	size_t n_fds;
	struct buf request;
};

/* ---- the reply --------------------------------------------------------------------------- */

static int on_header_part(llhttp_t *parser, const char *at, size_t len)
{
	struct local_conn *c = parser->data;

	c->header_bytes += len;
	if (c->header_bytes > HEADER_BYTES_MAX)
		return HPE_USER;
	buf_add(&c->header, at, len);
	return HPE_OK;
}

static int on_header_name_end(llhttp_t *parser)
{
	return on_header_part(parser, ":", 1);
}

static int on_header_end(llhttp_t *parser)
{
	struct local_conn *c = parser->data;

	transfer_stream_error(buf_slice(&c->header), c->transfer->trailer);
	c->header.len = 0;
	return HPE_OK;
}

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
	struct local_conn *c = parser->data;

	c->refused = !transfer_take_body(c->transfer, parser->status_code, SLICE_OF(at, len));
	return c->refused ? HPE_USER : HPE_OK;
}

static int on_message_end(llhttp_t *parser)
{
	struct local_conn *c = parser->data;

	if (parser->status_code / 100 == 1) /* an interim reply */
		return HPE_OK;
	c->complete = true;
	c->reusable = llhttp_should_keep_alive(parser);
	return HPE_PAUSED;
}

/* ---- connections ------------------------------------------------------------------------- */

struct local_http *local_http_new(int epoll_fd)
{
	struct local_http *http = xcalloc(1, sizeof(*http));

	http->epoll_fd = epoll_fd;
	llhttp_settings_init(&http->settings);
	http->settings.on_header_field = http->settings.on_header_value = on_header_part;
	http->settings.on_header_field_complete = on_header_name_end;
	http->settings.on_header_value_complete = on_header_end;
	http->settings.on_body = on_body;
	http->settings.on_message_complete = on_message_end;
	return http;
}

static void close_conn(struct local_http *http, struct local_conn *c)
{
	http->by_fd[c->fd] = NULL;
	epoll_ctl(http->epoll_fd, EPOLL_CTL_DEL, c->fd, NULL);
	close(c->fd);
	buf_free(&c->header);
	xfree(c);
}

void local_http_free(struct local_http *http)
{
	if (!http)
		return;
	for (size_t fd = 0; fd < http->n_fds; fd++)
		if (http->by_fd[fd])
			close_conn(http, http->by_fd[fd]);
	xfree(http->by_fd);
	buf_free(&http->request);
	xfree(http);
}

static struct local_conn *open_conn(struct local_http *http, struct curl_node *node)
{
	const struct sockaddr *address = (const struct sockaddr *)&node->local.address;
	int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct epoll_event event = { .events = EPOLLIN, .data.fd = fd };

	if (fd < 0)
		return NULL;
	if ((connect(fd, address, node->local.address_len) < 0 && errno != EINPROGRESS) ||
	    epoll_ctl(http->epoll_fd, EPOLL_CTL_ADD, fd, &event) < 0) {
		close(fd);
		return NULL;
	}
	if ((size_t)fd >= http->n_fds) {
		http->by_fd = xrealloc(http->by_fd, ((size_t)fd + 1) * sizeof(struct local_conn *));
		while (http->n_fds <= (size_t)fd)
			http->by_fd[http->n_fds++] = NULL;
	}
	http->by_fd[fd] = xcalloc(1, sizeof(struct local_conn));
	*http->by_fd[fd] = (struct local_conn){ .fd = fd, .node = node };
	return http->by_fd[fd];
}

static void close_idle(struct local_http *http, struct local_conn *c)
{
	struct local_conn **link = &c->node->local.idle;

	while (*link != c)
		link = &(*link)->next;
	*link = c->next;
	close_conn(http, c);
}

/* ---- nodes ------------------------------------------------------------------------------- */

static bool unix_address(const char *path, struct local_node *out)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	if (strlen(path) >= sizeof(address.sun_path))
		return false;
	memcpy(address.sun_path, path, strlen(path) + 1);
	memcpy(&out->address, &address, sizeof(address));
	out->address_len = sizeof(address);
	return true;
}

/* `authority` is valid, because libcurl has normalised the URL. */
static bool loopback_address(struct slice authority, struct local_node *out)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT };
	char host[64], *colon;

	snprintf(host, sizeof(host), "%.*s", SLICE_FMT(authority));
	colon = strrchr(host, ':');
	if (!colon)
		return false;
	*colon = '\0';
	v4.sin_port = v6.sin6_port = htons((uint16_t)strtoul(colon + 1, NULL, 10));
	if (!host_is_loopback(slice_str(host)))
		return false;
	if (strcmp(host, "[::1]") == 0) {
		memcpy(&out->address, &v6, sizeof(v6));
		out->address_len = sizeof(v6);
	} else if (inet_pton(AF_INET, host, &v4.sin_addr) == 1) {
		memcpy(&out->address, &v4, sizeof(v4));
		out->address_len = sizeof(v4);
	}
	return out->address_len > 0;
}

void local_http_add_node(struct curl_node *node)
{
	const struct slice base = buf_slice(&node->base);
	const size_t from = strlen("http://");
	struct local_node *local = &node->local;
	struct slice authority;

	if (node->user_password || !slice_starts_with(base, "http://"))
		return;
	for (local->path_at = from; base.ptr[local->path_at] != '/';)
		local->path_at++;
	authority = SLICE_OF(base.ptr + from, local->path_at - from);
	if (node->socket_path ? !unix_address(node->socket_path, local)
			      : !loopback_address(authority, local))
		return;
	buf_printf(&local->headers, "Host: %.*s\r\nContent-Length: 0\r\n", SLICE_FMT(authority));
	for (const struct curl_slist *h = node->headers; h; h = h->next)
		if (strchr(h->data, ':')[1] != '\0') /* empty ones only suppress libcurl's own */
			buf_printf(&local->headers, "%s\r\n", h->data);
}

/* ---- requests ---------------------------------------------------------------------------- */

static void format_request(const struct transfer *t, struct buf *out)
{
	const struct local_node *local = &t->node->local;

	out->len = 0;
	buf_add_str(out, "POST ");
	buf_add_str(out, (const char *)t->url.ptr + local->path_at);
	buf_add_str(out, " HTTP/1.1\r\n");
	buf_add_slice(out, buf_slice(&local->headers));
	if (t->span.tracer)
		buf_printf(out, "%s\r\n", t->traceparent);
	buf_add_str(out, "\r\n");
}

bool local_http_start(struct local_http *http, struct transfer *t)
{
	struct local_node *local = &t->node->local;
	struct local_conn *c = local->idle;

	if (local->address_len == 0 || (t->op.kind != KUBO_PIN_LS && t->op.kind != KUBO_PIN_ADD))
		return false;
	if (c)
		local->idle = c->next;
	else if (!(c = open_conn(http, t->node)))
		return false;
	format_request(t, &http->request);
	if (send(c->fd, http->request.ptr, http->request.len, MSG_NOSIGNAL) !=
	    (ssize_t)http->request.len) {
		close_conn(http, c);
		return false;
	}
	llhttp_init(&c->parser, HTTP_RESPONSE, &http->settings);
	c->parser.data = c;
	c->header.len = c->header_bytes = 0;
	c->answered = c->complete = c->reusable = false;
	c->transfer = t;
	t->local = c;
	return true;
}

void local_http_abort(struct local_http *http, struct transfer *t)
{
	close_conn(http, TAKE(t->local));
}

/* Parses what recv() returned.  False: the reply goes on. */
static bool parse(struct local_conn *c, const char *bytes, ssize_t n, CURLcode *code)
{
	llhttp_errno_t result = n > 0    ? llhttp_execute(&c->parser, bytes, (size_t)n)
				: n == 0 ? llhttp_finish(&c->parser)
					 : HPE_OK;

	c->answered |= n > 0;
	c->reusable = c->reusable && n > 0 && llhttp_get_error_pos(&c->parser) == bytes + n;
	if (c->complete)
		*code = CURLE_OK;
	else if (c->refused)
		*code = CURLE_WRITE_ERROR;
	else if (n < 0)
		*code = CURLE_RECV_ERROR;
	else if (n == 0)
		*code = c->answered ? CURLE_PARTIAL_FILE : CURLE_GOT_NOTHING;
	else if (result != HPE_OK)
		*code = CURLE_WEIRD_SERVER_REPLY;
	else
		return false;
	return true;
}

bool local_http_read(struct local_http *http, int fd, struct local_result *out)
{
	struct local_conn *c = (size_t)fd < http->n_fds ? http->by_fd[fd] : NULL;
	char bytes[READ_BYTES];
	ssize_t n;

	*out = (struct local_result){ 0 };
	if (!c)
		return false;
	n = recv(fd, bytes, sizeof(bytes), 0);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (!c->transfer) {
		close_idle(http, c);
		return true;
	}
	if (!parse(c, bytes, n, &out->code))
		return true;
	out->transfer = TAKE(c->transfer);
	out->transfer->local = NULL;
	out->status = c->parser.status_code;
	out->resend = c->reused && !c->answered;
	if (!c->reusable) {
		close_conn(http, c);
		return true;
	}
	c->reused = true;
	c->next = c->node->local.idle;
	c->node->local.idle = c;
	return true;
}

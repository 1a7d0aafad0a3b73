#include "grpc/client.h"

#include <curl/curl.h>
#include <errno.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "grpc/channel.h"
#include "net/url.h"

#define IDLE_MAX 8 /* connections that are kept */

struct grpc_client {
	struct arena *mem;
	const char *url, *authority, *authorization;
	struct channel_target target;
	pthread_mutex_t lock;
	struct channel *idle[IDLE_MAX];
	unsigned n_idle;
};

static const char *url_part(CURLU *url, CURLUPart which, struct arena *mem)
{
	const char *copy;
	char *part;

	if (curl_url_get(url, which, &part, CURLU_DEFAULT_PORT) != CURLUE_OK)
		return "";
	copy = arena_printf(mem, "%s", part);
	curl_free(part);
	return copy;
}

static bool parse_url(struct grpc_client *c, bool *secure, struct err *err)
{
	CURLU *url = curl_url();
	bool ok = url && curl_url_set(url, CURLUPART_URL, c->url, 0) == CURLUE_OK;

	if (ok) {
		const char *scheme = url_part(url, CURLUPART_SCHEME, c->mem);
		const char *host = url_part(url, CURLUPART_HOST, c->mem);

		*secure = strcmp(scheme, "https") == 0;
		ok = (*secure || strcmp(scheme, "http") == 0) &&
		     strcmp(url_part(url, CURLUPART_PATH, c->mem), "/") == 0;
		c->target.port = url_part(url, CURLUPART_PORT, c->mem);
		c->authority = arena_printf(c->mem, "%s:%s", host, c->target.port);
		c->target.host = host;
		if (*host == '[')
			c->target.host =
				arena_printf(c->mem, "%.*s", (int)strlen(host) - 2, host + 1);
	}
	curl_url_cleanup(url);
	return ok ||
	       err_set(err, ERR_INVALID,
		       "\"%s\" is not a server URL; use http://HOST:PORT or https://HOST:PORT",
		       c->url);
}

bool grpc_client_new(const struct grpc_client_options *options, struct grpc_client **out,
		     struct err *err)
{
	CLEANUP(grpc_client_free) struct grpc_client *c = xcalloc(1, sizeof(*c));
	bool secure = false;

	c->mem = arena_new();
	c->url = arena_printf(c->mem, "%s", options->url);
	if (options->token)
		c->authorization = arena_printf(c->mem, "Bearer %s", options->token);
	c->target.has_secret = options->token != NULL;
	pthread_mutex_init(&c->lock, NULL);
	c->target.cancel_fd = eventfd(0, EFD_CLOEXEC);
	if (c->target.cancel_fd < 0)
		return err_set(err, ERR_INTERNAL, "eventfd: %s", strerror(errno));
	if (!parse_url(c, &secure, err) ||
	    (secure && !tls_client_new(options->ca_file, options->cert_file, options->key_file,
				       &c->target.tls, err)))
		return false;
	*out = c;
	c = NULL;
	return true;
}

void grpc_client_free(struct grpc_client *client)
{
	if (!client)
		return;
	while (client->n_idle > 0)
		channel_close(client->idle[--client->n_idle]);
	if (client->target.cancel_fd >= 0)
		close(client->target.cancel_fd);
	tls_context_unref(client->target.tls);
	pthread_mutex_destroy(&client->lock);
	arena_free(client->mem);
	xfree(client);
}

void grpc_client_cancel(struct grpc_client *client)
{
	eventfd_write(client->target.cancel_fd, 1);
}

/* ---- connections ---- */

static bool borrow_channel(struct grpc_client *c, int64_t until_us, struct channel **out,
			   struct err *err)
{
	for (;;) {
		pthread_mutex_lock(&c->lock);
		*out = c->n_idle > 0 ? c->idle[--c->n_idle] : NULL;
		pthread_mutex_unlock(&c->lock);
		if (!*out)
			return channel_open(&c->target, until_us, out, err);
		if (channel_is_usable(*out))
			return true;
		channel_close(*out);
	}
}

static void return_channel(struct grpc_client *c, struct channel *ch)
{
	pthread_mutex_lock(&c->lock);
	if (c->n_idle < IDLE_MAX) {
		c->idle[c->n_idle++] = ch;
		ch = NULL;
	}
	pthread_mutex_unlock(&c->lock);
	channel_close(ch);
}

/* ---- calls ---- */

static nghttp2_nv field(const char *name, const char *value)
{
	return (nghttp2_nv){ (uint8_t *)grpc_cstr(name), (uint8_t *)grpc_cstr(value), strlen(name),
			     strlen(value), NGHTTP2_NV_FLAG_NONE };
}

static bool exchange(struct grpc_client *c, const struct grpc_unary *call, struct slice body,
		     struct arena *mem, struct channel_reply *reply, struct err *err)
{
	int64_t until_us = channel_now_us() + call->timeout_us;
	nghttp2_nv headers[9] = {
		field(":method", "POST"),
		field(":scheme", c->target.tls ? "https" : "http"),
		field(":authority", c->authority),
		field(":path", call->path),
		field("content-type", GRPC_CONTENT_TYPE),
		field("te", "trailers"),
		field("grpc-timeout",
		      arena_printf(mem, "%lldm", (long long)(call->timeout_us / US_PER_MS))),
	};
	size_t n = 7;

	if (c->authorization)
		headers[n++] = field("authorization", c->authorization);
	if (call->header)
		headers[n++] = field(call->header, call->header_value);
	for (int attempt = 0; attempt == 0 || (attempt == 1 && reply->unprocessed); attempt++) {
		struct channel *ch;

		if (!borrow_channel(c, until_us, &ch, err))
			return false;
		if (channel_exchange(ch, headers, n, body, until_us, reply, err)) {
			return_channel(c, ch);
			return true;
		}
		channel_close(ch);
	}
	return false;
}

static void *decode(const struct grpc_unary *call, const struct channel_reply *reply,
		    struct arena *mem, struct err *err)
{
	struct slice rest = buf_slice(&reply->body), text = buf_slice(&reply->message), bytes;
	void *message = NULL;

	if (reply->http_status == 413) {
		err_set(err, ERR_INVALID,
			"a proxy refused the request as too large (HTTP status 413); raise its "
			"body limit");
		err_because(err, ERR_CAUSE_REQUEST_TOO_LARGE);
	} else if (reply->grpc_status < 0) {
		err_set(err, ERR_UNAVAILABLE, "the reply is not gRPC (HTTP status %u)",
			reply->http_status);
	} else if (reply->grpc_status != GRPC_OK) {
		if (!url_decode(mem, text, &text, err) || text.len == 0)
			text = slice_str(arena_printf(mem, "gRPC status %d", reply->grpc_status));
		err_set(err, grpc_status_to_err((unsigned)reply->grpc_status), "%.*s",
			SLICE_FMT(text));
	} else {
		if (grpc_next_frame(&rest, &bytes) == GRPC_FRAME_WHOLE && rest.len == 0)
			message = grpc_unpack(call->output, bytes, mem);
		if (!message)
			err_set(err, ERR_INTERNAL, "the reply is not a valid %s",
				call->output->name);
	}
	return message;
}

void *grpc_invoke(struct grpc_client *client, const struct grpc_unary *call, struct arena *mem,
		  struct err *err)
{
	struct channel_reply reply = { 0 };
	struct buf body = { 0 };
	void *message = NULL;

	grpc_add_frame(&body, call->request);
	/* A proxy may reset the stream after it has refused the body. */
	if (exchange(client, call, buf_slice(&body), mem, &reply, err) || reply.http_status == 413)
		message = decode(call, &reply, mem, err);
	else
		err_wrap(err, "cannot reach %s", client->url);
	buf_free(&body);
	buf_free(&reply.body);
	buf_free(&reply.message);
	return message;
}

bool grpc_was_too_large(const struct err *err)
{
	return err->cause == ERR_CAUSE_REQUEST_TOO_LARGE;
}

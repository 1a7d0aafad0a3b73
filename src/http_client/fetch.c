#include "http_client/fetch.h"

#include <curl/curl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/clock.h"
#include "http_client/transport.h"

#define BODY_MAX   ((size_t)256 * 1024)
#define IDLE_MAX   16
#define TIMEOUT_US (5 * US_PER_S)
#define CONNECT_US (2 * US_PER_S)

#define TRANSFER_CONNECT_MS 15000L
#define TRANSFER_RATE_MIN   1024L
#define TRANSFER_STALL_S    60L

/* The waits are short, because the caller may be a handler thread. */
static const struct http_retry_policy retry_policy = {
	.backoff_us = { 100 * US_PER_MS, US_PER_S, 2 },
	.attempts = 3,
	.retry_after_max_us = US_PER_S,
};

struct fetcher {
	const char *ca_file;
	pthread_mutex_t lock;
	CURL *idle[IDLE_MAX];
	size_t n_idle;
	fetch_filter_fn *filter; /* NULL: any address */
	const void *filter_ctx;
};

struct exchange {
	const struct fetcher *fetcher;
	struct buf *body;
	size_t max_reply;
	struct err refused; /* by the address filter */
	const struct fetch_transfer *transfer;
	CURL *curl;
	struct err aborted; /* by the caller of a transfer */
};

struct fetcher *fetcher_new(const char *ca_file)
{
	struct fetcher *fetcher = xcalloc(1, sizeof(*fetcher));

	curl_global_init(CURL_GLOBAL_DEFAULT);
	fetcher->ca_file = ca_file;
	pthread_mutex_init(&fetcher->lock, NULL);
	return fetcher;
}

void fetcher_free(struct fetcher *fetcher)
{
	if (!fetcher)
		return;
	while (fetcher->n_idle > 0)
		curl_easy_cleanup(fetcher->idle[--fetcher->n_idle]);
	pthread_mutex_destroy(&fetcher->lock);
	xfree(fetcher);
	curl_global_cleanup();
}

void fetcher_filter(struct fetcher *fetcher, fetch_filter_fn *filter, const void *ctx)
{
	fetcher->filter = filter;
	fetcher->filter_ctx = ctx;
}

bool fetch_url_host(const char *url, struct arena *mem, struct host_port *out)
{
	CURLU *parts = curl_url();
	char *host = NULL, *port = NULL;
	bool ok = curl_url_set(parts, CURLUPART_URL, url, CURLU_NON_SUPPORT_SCHEME) == CURLUE_OK &&
		  curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK;

	if (ok) {
		const int bracket = *host == '[';

		out->host =
			arena_printf(mem, "%.*s", (int)strlen(host) - 2 * bracket, host + bracket);
		out->port =
			curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK
				? (uint16_t)strtoul(port, NULL, 10)
				: 0;
	}
	curl_free(host);
	curl_free(port);
	curl_url_cleanup(parts);
	return ok;
}

/* Sees the resolved address, so a name cannot lead around the filter. */
static curl_socket_t open_filtered(void *ctx, curlsocktype purpose UNUSED, struct curl_sockaddr *to)
{
	const void *address = &to->addr;
	struct exchange *x = ctx;
	const in_port_t port = to->family == AF_INET
				       ? ((const struct sockaddr_in *)address)->sin_port
				       : ((const struct sockaddr_in6 *)address)->sin6_port;
	const struct ip ip = ip_from_socket(&to->addr);

	if (!x->fetcher->filter(x->fetcher->filter_ctx, &ip, ntohs(port), &x->refused))
		return CURL_SOCKET_BAD;
	return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

static CURL *take_handle(struct fetcher *fetcher)
{
	CURL *curl = NULL;

	pthread_mutex_lock(&fetcher->lock);
	if (fetcher->n_idle > 0)
		curl = fetcher->idle[--fetcher->n_idle];
	pthread_mutex_unlock(&fetcher->lock);
	return curl ? curl : curl_easy_init();
}

static void return_handle(struct fetcher *fetcher, CURL *curl)
{
	curl_easy_reset(curl);
	pthread_mutex_lock(&fetcher->lock);
	if (fetcher->n_idle < IDLE_MAX)
		fetcher->idle[fetcher->n_idle++] = TAKE(curl);
	pthread_mutex_unlock(&fetcher->lock);
	curl_easy_cleanup(curl);
}

static size_t take_body(char *bytes, size_t size, size_t n, void *ctx)
{
	struct exchange *x = ctx;

	if (x->body->len + size * n > x->max_reply)
		return 0;
	buf_add(x->body, bytes, size * n);
	return size * n;
}

static size_t take_transfer(char *bytes, size_t size, size_t n, void *ctx)
{
	struct exchange *x = ctx;
	long status = 0;
	struct err why;

	curl_easy_getinfo(x->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status != 200)
		return take_body(bytes, size, n, ctx);
	if (x->transfer->take(x->transfer->ctx, SLICE_OF(bytes, size * n), &why))
		return size * n;
	x->aborted = why;
	return 0;
}

static size_t take_header(char *bytes, size_t size, size_t n, void *ctx)
{
	const struct exchange *x = ctx;

	if (x->transfer->take_header)
		x->transfer->take_header(x->transfer->ctx, SLICE_OF(bytes, size * n));
	return size * n;
}

static int check_stopping(void *ctx, curl_off_t to_receive UNUSED, curl_off_t received UNUSED,
			  curl_off_t to_send UNUSED, curl_off_t sent UNUSED)
{
	struct exchange *x = ctx;

	if (!x->transfer->stopping || !atomic_load(x->transfer->stopping))
		return x->transfer->goes_on && !x->transfer->goes_on(x->transfer->ctx, &x->aborted);
	err_set(&x->aborted, ERR_CANCELED, "the server is stopping");
	return 1;
}

static void configure_transfer(struct exchange *x, const struct fetch_transfer *transfer,
			       CURL *curl)
{
	x->transfer = transfer;
	x->curl = curl;
	curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, transfer->method);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, TRANSFER_CONNECT_MS);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT,
			 transfer->silence_s ? 1L : TRANSFER_RATE_MIN);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME,
			 transfer->silence_s ? transfer->silence_s : TRANSFER_STALL_S);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, x);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_transfer);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, check_stopping);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, x);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
}

static const char *location_of(CURL *curl, struct arena *mem)
{
	char *url = NULL;

	curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &url);
	return url ? arena_printf(mem, "%s", url) : NULL;
}

static bool discard_body(void *body, struct http_attempt failed UNUSED, int64_t wait_us UNUSED)
{
	((struct buf *)body)->len = 0;
	return true;
}

static bool restart_transfer(void *ctx, struct http_attempt failed, int64_t wait_us)
{
	const struct exchange *x = ctx;

	x->body->len = 0;
	return x->transfer->restart(x->transfer->ctx, failed.status,
				    transport_error_text(x->curl, failed.code), wait_us);
}

static int64_t timeout_of(const struct fetch_request *request)
{
	return request->timeout_us ? request->timeout_us : TIMEOUT_US;
}

static void configure(const struct fetcher *fetcher, const struct fetch_request *request,
		      CURL *curl)
{
	transport_setup(curl, &(struct transport_options){
				      .url = request->url,
				      .direct = fetcher->filter != NULL,
				      .has_secret = request->has_secret,
				      .ca_file = fetcher->ca_file,
				      .connect_us = CONNECT_US,
				      .timeout_us = timeout_of(request),
			      });
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
	if (fetcher->filter)
		curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_filtered);
	if (request->body.len > 0 || request->post) {
		curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request->body.len);
		curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body.ptr);
	}
}

static struct http_attempt perform(const struct fetch_request *request, CURL *curl,
				   struct exchange *x)
{
	if (request->transfer && request->transfer->retry_policy)
		return transport_repeat(curl, &(struct transport_retries){
						      .policy = request->transfer->retry_policy,
						      .discard = restart_transfer,
						      .ctx = x });
	if (request->repeatable)
		return transport_repeat(
			curl, &(struct transport_retries){ .policy = &retry_policy,
							   .timeout_us = timeout_of(request),
							   .discard = discard_body,
							   .ctx = x->body });
	return transport_perform(curl);
}

bool fetch_url(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
	       struct fetch_reply *out, struct err *err)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	struct exchange x = { fetcher, &body, request->max_reply ? request->max_reply : BODY_MAX };
	const char *name = request->name ? request->name : request->url;
	CURL *curl = take_handle(fetcher);
	struct curl_slist *headers;
	struct http_attempt last;
	const char *cause;

	if (!curl)
		return err_set(err, ERR_INTERNAL, "cannot create an HTTP client");
	headers = curl_slist_append(NULL, "Expect:");
	if (request->header)
		headers = curl_slist_append(headers, request->header);
	for (const char *const *line = request->headers; line && *line; line++)
		headers = curl_slist_append(headers, *line);
	configure(fetcher, request, curl);
	if (request->transfer)
		configure_transfer(&x, request->transfer, curl);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, &x);
	curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, &x);
	last = perform(request, curl, &x);
	out->status = last.status;
	out->retry_after_us = last.retry_after_us;
	out->location = location_of(curl, mem);
	out->is_transient = http_is_transient(last);
	out->has_timed_out = last.code == CURLE_OPERATION_TIMEDOUT;
	out->is_unreachable =
		last.code == CURLE_COULDNT_CONNECT || last.code == CURLE_COULDNT_RESOLVE_HOST;
	cause = transport_error_text(curl, last.code);
	return_handle(fetcher, curl);
	curl_slist_free_all(headers);
	if (x.aborted.code != ERR_NONE) {
		*err = x.aborted;
		return false;
	}
	if (request->transfer && last.code == CURLE_WRITE_ERROR)
		last.code = CURLE_OK;
	if (request->ignore_body && last.status >= 200) {
		out->body = (struct slice){ 0 };
		return true;
	}
	if (last.code == CURLE_WRITE_ERROR)
		return err_set(err, ERR_UNAVAILABLE, "%s: the reply exceeds %zu KiB", name,
			       x.max_reply / 1024);
	if (last.code != CURLE_OK && last.earlier_status && !x.refused.code)
		return err_set(err, ERR_UNAVAILABLE,
			       "%s: HTTP status %ld, and the retry failed: %s", name,
			       last.earlier_status, cause);
	if (last.code != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "%s: %s", name,
			       x.refused.code ? x.refused.text : cause);
	out->body = arena_copy(mem, buf_slice(&body));
	return true;
}

bool fetch_body(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
		struct slice *out, struct err *err)
{
	struct fetch_reply reply = { 0 };

	if (!fetch_url(fetcher, request, mem, &reply, err))
		return false;
	*out = reply.body;
	return reply.status == 200 ||
	       err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld",
		       request->name ? request->name : request->url, reply.status);
}

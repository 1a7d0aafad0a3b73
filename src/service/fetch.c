#include "service/fetch.h"

#include <curl/curl.h>
#include <pthread.h>

#include "auth/issuer.h"
#include "base/alloc.h"
#include "base/buf.h"
#include "base/clock.h"

#define BODY_MAX   ((size_t)256 * 1024)
#define IDLE_MAX   16
#define TIMEOUT_US (5 * US_PER_S)
#define CONNECT_MS 2000L

struct fetcher {
	const char *ca_file;
	pthread_mutex_t lock;
	CURL *idle[IDLE_MAX];
	size_t n_idle;
};

struct fetcher *fetcher_new(const char *ca_file)
{
	struct fetcher *fetcher = xcalloc(1, sizeof(*fetcher));

	curl_global_init(CURL_GLOBAL_DEFAULT);
	fetcher->ca_file = ca_file && *ca_file ? ca_file : NULL;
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
	struct buf *body = ctx;

	if (body->len + size * n > BODY_MAX)
		return 0;
	buf_add(body, bytes, size * n);
	return size * n;
}

static void configure(const struct fetcher *fetcher, const struct fetch_request *request,
		      CURL *curl)
{
	int64_t timeout_us = request->timeout_us ? request->timeout_us : TIMEOUT_US;

	curl_easy_setopt(curl, CURLOPT_URL, request->url);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(timeout_us / US_PER_MS));
	curl_easy_setopt(curl, CURLOPT_USERAGENT, "pinfold/" PINFOLD_VERSION);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
	if (url_is_loopback(request->url))
		curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	if (fetcher->ca_file)
		curl_easy_setopt(curl, CURLOPT_CAINFO, fetcher->ca_file);
	if (request->body.len > 0) {
		curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)request->body.len);
		curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body.ptr);
	}
}

bool fetch_url(struct fetcher *fetcher, const struct fetch_request *request, struct arena *mem,
	       struct fetch_reply *out, struct err *err)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	CURL *curl = take_handle(fetcher);
	struct curl_slist *headers;
	CURLcode code;

	if (!curl)
		return err_set(err, ERR_INTERNAL, "cannot create an HTTP client");
	headers = curl_slist_append(NULL, "Expect:");
	if (request->header)
		headers = curl_slist_append(headers, request->header);
	configure(fetcher, request, curl);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
	code = curl_easy_perform(curl);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &out->status);
	return_handle(fetcher, curl);
	curl_slist_free_all(headers);
	if (code != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "%s: %s", request->url,
			       code == CURLE_WRITE_ERROR ? "the reply exceeds 256 KiB"
							 : curl_easy_strerror(code));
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
	       err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld", request->url, reply.status);
}

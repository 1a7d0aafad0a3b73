#include "http_client/transport.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/x509_vfy.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/ca_bundle.h"
#include "base/clock.h"
#include "base/loopback.h"
#include "base/rand.h"
#include "model/origin_filter.h"

static long milliseconds(int64_t us)
{
	return (long)(us / US_PER_MS + (us % US_PER_MS > 0));
}

/* libcurl's own parser decides which host it would connect to.  The caller passes the result to
 * curl_free(). */
static char *host_of(const char *url)
{
	CURLU *parts = curl_url();
	char *host = NULL;

	if (parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK)
		curl_url_get(parts, CURLUPART_HOST, &host, 0);
	curl_url_cleanup(parts);
	return host;
}

static bool leads_to_loopback(const char *url)
{
	char *host = host_of(url);
	const bool loopback = host && host_is_loopback(slice_str(host));

	curl_free(host);
	return loopback;
}

static bool is_plain(const char *url)
{
	return strncasecmp(url, "http:", strlen("http:")) == 0;
}

bool transport_check_secret_url(const char *url, struct err *err)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	char *host = is_plain(url) ? host_of(url) : NULL;
	struct addrinfo *found;
	bool is_public = false;

	if (!host)
		return true;
	host[strcspn(host, "]")] = '\0';
	if (getaddrinfo(host + (*host == '['), NULL, &hints, &found) == 0) {
		is_public = true;
		for (const struct addrinfo *a = found; a; a = a->ai_next)
			is_public &= socket_is_public(a->ai_addr);
		freeaddrinfo(found);
	}
	curl_free(host);
	return !is_public || err_set(err, ERR_DENIED, PLAIN_HTTP_REFUSAL);
}

/* libcurl goes on with the name's next address. */
static curl_socket_t open_unless_public(void *ctx UNUSED, curlsocktype purpose UNUSED,
					struct curl_sockaddr *to)
{
	if (socket_is_public(&to->addr))
		return CURL_SOCKET_BAD;
	return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

static void trust_system(CURL *curl)
{
	const char *bundle = getenv("SSL_CERT_FILE");

	if (!bundle || access(bundle, R_OK) != 0)
		bundle = ca_bundle_instead_of(curl_version_info(CURLVERSION_NOW)->cainfo);
	if (bundle) {
		curl_easy_setopt(curl, CURLOPT_CAINFO, bundle);
		curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, bundle);
	}
}

void transport_setup(CURL *curl, const struct transport_options *options)
{
	curl_easy_setopt(curl, CURLOPT_URL, options->url);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
	curl_easy_setopt(curl, CURLOPT_USERAGENT, "pinfold/" PINFOLD_VERSION);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, milliseconds(options->connect_us));
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, milliseconds(options->timeout_us));
	if (options->direct || !options->url || leads_to_loopback(options->url))
		curl_easy_setopt(curl, CURLOPT_PROXY, "");
	if (options->has_secret && is_plain(options->url))
		curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_unless_public);
	trust_system(curl);
	if (options->ca_file && *options->ca_file)
		curl_easy_setopt(curl, CURLOPT_CAINFO, options->ca_file);
}

/* Empty if the reply has no such header.  The text is valid until the next transfer. */
static const char *reply_header(CURL *curl, const char *name)
{
	struct curl_header *header;

	return curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK
		       ? header->value
		       : "";
}

struct http_attempt transport_perform(CURL *curl)
{
	return transport_attempt(curl, curl_easy_perform(curl));
}

struct http_attempt transport_attempt(CURL *curl, CURLcode code)
{
	struct http_attempt attempt = { .code = code };
	struct clock clock;

	clock_init_system(&clock);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &attempt.status);
	if (attempt.status >= 400)
		attempt.retry_after_us =
			http_retry_after_us(reply_header(curl, "Retry-After"),
					    reply_header(curl, "Date"), clock_wall_us(&clock));
	return attempt;
}

static void sleep_us(int64_t us)
{
	struct timespec left = { us / US_PER_S, us % US_PER_S * 1000 };

	while (nanosleep(&left, &left) != 0 && errno == EINTR)
		continue;
}

struct http_attempt transport_repeat(CURL *curl, const struct transport_retries *retries)
{
	int64_t left_us = retries->timeout_us, deadline_us;
	long earlier_status = 0;
	struct clock clock;
	struct rand rand;

	clock_init_system(&clock);
	rand_init_system(&rand);
	deadline_us = retries->timeout_us ? clock_mono_us(&clock) + retries->timeout_us : INT64_MAX;
	for (unsigned made = 1;; made++) {
		struct http_attempt attempt;
		int64_t wait_us;

		if (retries->timeout_us) /* 0 would remove the limit */
			curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS,
					 milliseconds(left_us > 0 ? left_us : 1));
		attempt = transport_perform(curl);
		attempt.earlier_status = earlier_status;
		if (attempt.status >= 400)
			earlier_status = attempt.status;
		wait_us = http_retry_next_us(retries->policy, attempt, made,
					     deadline_us - clock_mono_us(&clock), rand_u64(&rand));
		if (wait_us == HTTP_RETRY_NEVER ||
		    !retries->discard(retries->ctx, attempt, wait_us))
			return attempt;
		sleep_us(wait_us);
		left_us = deadline_us - clock_mono_us(&clock);
	}
}

const char *transport_error_text(CURL *curl, CURLcode code)
{
	long result = X509_V_OK;

	if (code == CURLE_PEER_FAILED_VERIFICATION)
		curl_easy_getinfo(curl, CURLINFO_SSL_VERIFYRESULT, &result);
	if (result == X509_V_ERR_CERT_HAS_EXPIRED)
		return "its certificate has expired";
	if (result == X509_V_ERR_CERT_NOT_YET_VALID)
		return "its certificate is not valid yet";
	return curl_easy_strerror(code);
}

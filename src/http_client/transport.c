#include "http_client/transport.h"

#include "base/clock.h"
#include "base/loopback.h"

static long milliseconds(int64_t us)
{
	return (long)(us / US_PER_MS + (us % US_PER_MS > 0));
}

/* libcurl's own parser decides which host it would connect to. */
static bool leads_to_loopback(const char *url)
{
	CURLU *parts = curl_url();
	char *host = NULL;
	const bool loopback = parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
			      curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
			      host_is_loopback(slice_str(host));

	curl_free(host);
	curl_url_cleanup(parts);
	return loopback;
}

void transport_set_timeout(CURL *curl, int64_t timeout_us)
{
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, milliseconds(timeout_us));
}

void transport_setup(CURL *curl, const struct transport_options *options)
{
	curl_easy_setopt(curl, CURLOPT_URL, options->url);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
	curl_easy_setopt(curl, CURLOPT_USERAGENT, "pinfold/" PINFOLD_VERSION);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, milliseconds(options->connect_us));
	transport_set_timeout(curl, options->timeout_us);
	if (options->direct || !options->url || leads_to_loopback(options->url))
		curl_easy_setopt(curl, CURLOPT_PROXY, "");
	if (options->ca_file && *options->ca_file)
		curl_easy_setopt(curl, CURLOPT_CAINFO, options->ca_file);
}

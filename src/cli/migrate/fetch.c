#include "cli/migrate/fetch.h"

#include <curl/curl.h>
#include <jansson.h>
#include <strings.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/text_input.h"
#include "cli/migrate/temp_file.h"
#include "cli/table.h"
#include "http_client/transport.h"
#include "kubo/address.h"
#include "model/excerpt.h"

#define TEXT_MAX    ((size_t)64 << 20)
#define REFUSAL_MAX 4096
#define CONNECT_S   30
#define SILENCE_S   600

static const struct http_retry_policy retry_policy = {
	.backoff_us = { US_PER_S, US_PER_MIN, 2 },
	.attempts = 12,
	.retry_after_max_us = US_PER_H,
};

bool remote_init(const char *url, const char *token_file, struct arena *mem, struct remote *out,
		 struct err *err)
{
	struct slice base = slice_str(*url == '/' ? kubo_address_url(slice_str(url), mem) : url);
	const char *host, *at;

	if (!slice_starts_with(base, "http://") && !slice_starts_with(base, "https://"))
		return err_set(err, ERR_INVALID,
			       "The source must be a URL that starts with http:// or https://, or "
			       "a multiaddr such as /ip4/127.0.0.1/tcp/9094.");
	while (slice_ends_with(base, "/") && !slice_ends_with(base, "://"))
		base.len--;
	*out = (struct remote){ .url = (const char *)arena_copy(mem, base).ptr };
	host = strstr(out->url, "://") + 3;
	at = memrchr(host, '@', strcspn(host, "/"));
	out->shown =
		arena_printf(mem, "%.*s%s", (int)(host - out->url), out->url, at ? at + 1 : host);
	return !token_file || text_read_value(token_file, mem, &out->token, err) ||
	       err_wrap(err, "--token-file %s", token_file);
}

struct transfer {
	const struct remote *remote;
	CURL *curl;
	FILE *file; /* NULL: the body goes to `text` */
	struct buf text;
	char stream_error[160];
	long status;
};

static size_t on_body(char *bytes, size_t size, size_t n, void *ctx)
{
	struct transfer *t = ctx;

	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &t->status);
	if (t->status / 100 == 2 && t->file)
		return fwrite(bytes, 1, size * n, t->file);
	if (t->text.len > (t->status / 100 == 2 ? TEXT_MAX : REFUSAL_MAX))
		return 0;
	buf_add(&t->text, bytes, size * n);
	return size * n;
}

static size_t on_header(char *bytes, size_t size, size_t n, void *ctx)
{
	static const char name[] = "X-Stream-Error:";
	const size_t len = sizeof(name) - 1;
	struct transfer *t = ctx;

	if (size * n > len && !t->stream_error[0] && strncasecmp(bytes, name, len) == 0)
		snprintf(t->stream_error, sizeof(t->stream_error), "%.*s",
			 SLICE_FMT(text_trim(SLICE_OF(bytes + len, size * n - len))));
	return size * n;
}

static bool discard_attempt(void *ctx, struct http_attempt failed, int64_t wait_us)
{
	const double wait_s = (double)wait_us / US_PER_S;
	struct transfer *t = ctx;

	if (t->file && (fseek(t->file, 0, SEEK_SET) != 0 || ftruncate(fileno(t->file), 0) != 0))
		return false;
	t->text.len = 0;
	t->stream_error[0] = '\0';
	if (failed.status >= 300)
		fprintf(stderr, "%s answered HTTP %ld. Retrying in %.1f s.\n", t->remote->shown,
			failed.status, wait_s);
	else
		fprintf(stderr, "Cannot read from %s: %s. Retrying in %.1f s.\n", t->remote->shown,
			curl_easy_strerror(failed.code), wait_s);
	return true;
}

static CURLcode download(const struct remote *remote, const char *path, struct transfer *t)
{
	const struct transport_retries retries = { &retry_policy, .discard = discard_attempt,
						   .ctx = t };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CURL *curl = t->curl = curl_easy_init();
	struct http_attempt last;

	if (!curl)
		return CURLE_FAILED_INIT;
	transport_setup(curl, &(struct transport_options){
				      .url = arena_printf(mem, "%s%s", remote->url, path),
				      .connect_us = CONNECT_S * US_PER_S,
			      });
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)SILENCE_S);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, t);
	if (remote->token) {
		curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
		curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, remote->token);
	}
	last = transport_repeat(curl, &retries);
	t->status = last.status;
	curl_easy_cleanup(curl);
	return last.code;
}

/* The service's own words: of a Pinning Service API error, of a similar object, or its whole reply. */
static const char *reason_in(struct slice body, struct arena *mem)
{
	static const char *const names[] = { "reason", "error", "message", "details", "detail" };
	json_auto_t *reply = json_loadb((const char *)body.ptr, body.len, 0, NULL);
	const json_t *error = json_object_get(reply, "error");
	const char *reason = "";

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const char *text = json_string_value(
			json_object_get(json_is_object(error) ? error : reply, names[i]));

		if (text && *text)
			reason = arena_printf(mem, "%s%s%s", reason, *reason ? ": " : "", text);
	}
	if (!*reason)
		reason = (const char *)arena_copy(mem, text_trim(body)).ptr;
	return *reason ? text_cleaned(reason, mem) : "no reason given";
}

static bool outcome(const struct remote *remote, const struct transfer *t, CURLcode code,
		    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (t->status == 401 || t->status == 403)
		return err_set(err, ERR_DENIED,
			       "%s refused access (HTTP %ld): %s. Check --token-file or the URL's "
			       "USER:PASSWORD.",
			       remote->shown, t->status, reason_in(buf_slice(&t->text), mem));
	if (t->status != 0 && t->status / 100 != 2)
		return err_set(err,
			       t->status == 400 || t->status == 422 ? ERR_INVALID : ERR_CORRUPT,
			       "%s answered HTTP %ld: %s", remote->shown, t->status,
			       reason_in(buf_slice(&t->text), mem));
	if (code == CURLE_WRITE_ERROR)
		return t->file ? temp_file_failed(err)
			       : err_set(err, ERR_TOO_MUCH, "%s sent more than 64 MiB.",
					 remote->shown);
	if (code != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "Cannot read from %s: %s.", remote->shown,
			       curl_easy_strerror(code));
	return !t->stream_error[0] ||
	       err_set(err, ERR_CORRUPT, "%s ended its list with an error: %s", remote->shown,
		       excerpt(slice_str(t->stream_error)).text);
}

static bool get(const struct remote *remote, const char *path, struct transfer *t, struct err *err)
{
	t->remote = remote;
	return outcome(remote, t, download(remote, path, t), err);
}

bool fetch_to_file(const struct remote *remote, const char *path, FILE *out, struct err *err)
{
	struct transfer t = { .file = out };
	bool ok = get(remote, path, &t, err);

	buf_free(&t.text);
	return ok;
}

bool fetch_text(const struct remote *remote, const char *path, struct arena *mem, struct slice *out,
		struct err *err)
{
	struct transfer t = { 0 };
	bool ok = get(remote, path, &t, err);

	if (ok)
		*out = arena_copy(mem, buf_slice(&t.text));
	buf_free(&t.text);
	return ok;
}

#include "cli/migrate/fetch.h"

#include <jansson.h>
#include <strings.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/text_input.h"
#include "cli/migrate/temp_file.h"
#include "cli/table.h"
#include "http_client/fetch.h"
#include "http_client/transport.h"
#include "kubo/address.h"
#include "model/excerpt.h"

#define TEXT_MAX  ((size_t)64 << 20)
#define SILENCE_S 600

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
	out->has_secret = token_file || at;
	if (out->has_secret && !transport_check_secret_url(out->url, err))
		return err_wrap(err, "Refusing to call %s", out->shown);
	return !token_file || text_read_value(token_file, mem, &out->token, err) ||
	       err_wrap(err, "--token-file %s", token_file);
}

struct transfer {
	const struct remote *remote;
	FILE *file; /* NULL: the body goes to `text` */
	struct buf text;
	char stream_error[160];
};

static bool take_body(void *ctx, struct slice bytes, struct err *err)
{
	struct transfer *t = ctx;

	if (t->file)
		return fwrite(bytes.ptr, 1, bytes.len, t->file) == bytes.len ||
		       temp_file_failed(err);
	buf_add_slice(&t->text, bytes);
	return t->text.len <= TEXT_MAX ||
	       err_set(err, ERR_TOO_MUCH, "%s sent more than 64 MiB.", t->remote->shown);
}

static void take_header(void *ctx, struct slice line)
{
	static const char name[] = "X-Stream-Error:";
	const size_t len = sizeof(name) - 1;
	struct transfer *t = ctx;

	if (line.len > len && !t->stream_error[0] &&
	    strncasecmp((const char *)line.ptr, name, len) == 0)
		snprintf(t->stream_error, sizeof(t->stream_error), "%.*s",
			 SLICE_FMT(text_trim(SLICE_OF(line.ptr + len, line.len - len))));
}

static bool restart(void *ctx, long status, const char *cause, int64_t wait_us)
{
	const double wait_s = (double)wait_us / US_PER_S;
	struct transfer *t = ctx;

	if (t->file && (fseek(t->file, 0, SEEK_SET) != 0 || ftruncate(fileno(t->file), 0) != 0))
		return false;
	t->text.len = 0;
	t->stream_error[0] = '\0';
	if (status >= 300)
		fprintf(stderr, "%s answered HTTP %ld. Retrying in %.1f s.\n", t->remote->shown,
			status, wait_s);
	else
		fprintf(stderr, "Cannot read from %s: %s. Retrying in %.1f s.\n", t->remote->shown,
			cause, wait_s);
	return true;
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

static bool outcome(const struct transfer *t, const struct fetch_reply *reply, struct arena *mem,
		    struct err *err)
{
	const char *shown = t->remote->shown;
	const long status = reply->status;

	if (status == 401 || status == 403)
		return err_set(err, ERR_DENIED,
			       "%s refused access (HTTP %ld): %s. Check --token-file or the URL's "
			       "USER:PASSWORD.",
			       shown, status, reason_in(reply->body, mem));
	if (status != 200)
		return err_set(err, status == 400 || status == 422 ? ERR_INVALID : ERR_CORRUPT,
			       "%s answered HTTP %ld: %s", shown, status,
			       reason_in(reply->body, mem));
	return !t->stream_error[0] ||
	       err_set(err, ERR_CORRUPT, "%s ended its list with an error: %s", shown,
		       excerpt(slice_str(t->stream_error)).text);
}

static bool get(const struct remote *remote, const char *path, struct transfer *t, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(fetcher_free) struct fetcher *fetcher = fetcher_new(NULL);
	const struct fetch_transfer transfer = { .method = "GET",
						 .take = take_body,
						 .take_header = take_header,
						 .retry_policy = &retry_policy,
						 .restart = restart,
						 .silence_s = SILENCE_S,
						 .ctx = t };
	struct fetch_request request = { .url = arena_printf(mem, "%s%s", remote->url, path),
					 .name = arena_printf(mem, "Cannot read from %s",
							      remote->shown),
					 .has_secret = remote->has_secret,
					 .transfer = &transfer };
	struct fetch_reply reply;

	if (remote->token)
		request.header = arena_printf(mem, "Authorization: Bearer %s", remote->token);
	t->remote = remote;
	return fetch_url(fetcher, &request, mem, &reply, err) && outcome(t, &reply, mem, err);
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

#include "offsite/s3_call.h"

#include <openssl/evp.h>

#include "base/log.h"
#include "base/text_input.h"
#include "base/wakeup.h"
#include "offsite/s3_reply.h"
#include "offsite/s3_retry.h"

#define HEADERS_MAX 5 /* that are signed */

static bool take_reply(void *reply, struct slice bytes, struct err *err)
{
	struct buf *out = reply;

	if (out && out->len + bytes.len > OBJECT_MAX)
		return err_set(err, ERR_CORRUPT, "an object is larger than 64 MiB");
	if (out)
		buf_add_slice(out, bytes);
	return true;
}

static int64_t wall_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_wall_us(&clock);
}

static int64_t mono_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_mono_us(&clock);
}

static const char *current_value(struct credential c, struct arena *mem)
{
	const char *line;

	if (c.file && text_read_value(c.file, mem, &line, &(struct err){ 0 }))
		return line;
	return c.value;
}

/* A bucket with Object Lock requires it.  NULL if OpenSSL has no MD5, as in FIPS mode. */
static const char *content_md5(struct slice body, struct arena *mem)
{
	uint8_t digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
	unsigned len;

	if (!EVP_Digest(body.ptr, body.len, digest, &len, EVP_md5(), NULL))
		return NULL;
	EVP_EncodeBlock(text, digest, (int)len);
	return arena_printf(mem, "%s", (const char *)text);
}

static void add_header(struct pair_list *headers, const char *name, const char *value)
{
	if (value && *value)
		headers->at[headers->n++] =
			(struct pair){ .key = slice_str(name), .value = slice_str(value) };
}

/* Sorted by name, as the signature requires. */
static struct pair_list signed_headers(const struct objects *o, const struct s3_call *call,
				       struct arena *mem)
{
	const struct digest digest = call->sha256 ? *call->sha256 : digest_of(call->body);
	struct pair_list headers = { .at = arena_new_array(mem, struct pair, HEADERS_MAX) };

	if (call->body.len > 0)
		add_header(&headers, "content-md5", content_md5(call->body, mem));
	add_header(&headers, "host", o->address.host);
	add_header(&headers, "x-amz-content-sha256", hex_text(digest_slice(&digest), mem));
	add_header(&headers, "x-amz-date", s3_time(wall_us(), mem));
	add_header(&headers, "x-amz-security-token", current_value(o->options.session_token, mem));
	return headers;
}

static bool send_once(struct objects *o, const struct s3_call *call, struct arena *mem,
		      struct fetch_reply *out, struct err *err)
{
	const struct s3_signed request = { .method = call->method,
					   .path = call->path,
					   .query = call->query ? call->query : "",
					   .headers = signed_headers(o, call, mem) };
	const struct s3_credentials credentials = {
		.access_key = current_value(o->options.access_key, mem),
		.secret_key = current_value(o->options.secret_key, mem),
		.region = o->address.region
	};
	const struct fetch_transfer transfer = { .method = call->method,
						 .stopping = o->options.stopping,
						 .take = take_reply,
						 .ctx = call->reply };
	/* The first line removes libcurl's default. */
	const char *lines[HEADERS_MAX + 2] = { "Content-Type:" };

	for (size_t i = 0; i < request.headers.n; i++)
		lines[i + 1] = arena_printf(mem, "%.*s: %.*s", SLICE_FMT(request.headers.at[i].key),
					    SLICE_FMT(request.headers.at[i].value));
	if (call->reply)
		call->reply->len = 0;
	return fetch_url(
		o->fetcher,
		&(struct fetch_request){
			.url = arena_printf(mem, "%s://%s%s%s%s", o->address.scheme,
					    o->address.host, request.path, call->query ? "?" : "",
					    request.query),
			.header = arena_printf(mem, "Authorization: %s",
					       s3_authorization(&request, &credentials, mem)),
			.headers = lines,
			.body = call->body,
			.name = o->address.host,
			.transfer = &transfer,
		},
		mem, out, err);
}

/* A proxy's 404 and a missing bucket must not make the copy look empty. */
static bool judge_reply(const struct s3_call *call, struct fetch_reply *reply, struct arena *mem,
			struct err *err)
{
	const struct s3_error error = s3_error_parse(reply->body, mem);
	const bool is_missing = reply->status == 404 && strcmp(error.code, "NoSuchKey") == 0;

	if (call->found)
		*call->found = !is_missing;
	if (reply->status / 100 == 2 || (call->found && is_missing))
		return true;
	reply->is_transient |= s3_error_is_transient(reply->status, error);
	err_set(err, ERR_UNAVAILABLE, "the bucket answers %s with HTTP status %ld%s%s%s%s",
		call->method, reply->status, *error.code ? ": " : "", error.code,
		*error.message ? ": " : "", error.message);
	if (s3_error_is_lock(error))
		err->cause = ERR_CAUSE_OBJECT_LOCKED;
	return false;
}

static enum s3_failure failure_of(const struct objects *o, const struct fetch_reply *reply)
{
	if (reply->is_transient)
		return S3_BUSY;
	if (reply->has_timed_out)
		return S3_TIMED_OUT;
	if (reply->is_unreachable)
		return S3_UNREACHABLE;
	if (reply->status == 400 || reply->status == 403)
		return o->options.secret_key.file ? S3_DENIED : S3_REFUSED;
	return S3_REFUSED;
}

/* Returns since when the calls have failed (mono), or 0. */
static int64_t note_outcome(struct objects *o, bool is_answered)
{
	int64_t since = 0;

	if (is_answered) {
		o->has_answered = true;
		o->is_pausing = false;
		o->failing_since = 0;
		return 0;
	}
	if (mono_us() - atomic_exchange(&o->failed_at, mono_us()) > S3_PATIENCE_US)
		o->failing_since = 0; /* nothing shows that the earlier outage has lasted */
	atomic_compare_exchange_strong(&o->failing_since, &since, mono_us());
	return since;
}

static void warn_of_pause(struct objects *o, const struct err *why)
{
	int64_t last = o->warned_at;

	if (last != 0 && mono_us() - last < US_PER_MIN)
		return;
	if (atomic_compare_exchange_strong(&o->warned_at, &last, mono_us()))
		log_warn("off-site copy: %s; retrying for up to %d minutes", why->text,
			 (int)(S3_PATIENCE_US / US_PER_MIN));
}

bool s3_send(struct objects *o, const struct s3_call *call, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct s3_attempt attempt = { .is_patient = !o->options.is_impatient };
	int64_t failing_since = 0;

	for (attempt.made = 1;; attempt.made++) {
		struct fetch_reply reply = { 0 };
		int64_t others_since, wait_us;

		arena_reset(mem);
		if (send_once(o, call, mem, &reply, err) && judge_reply(call, &reply, mem, err)) {
			(void)note_outcome(o, true);
			return true;
		}
		attempt.failure = object_is_locked(err) ? S3_REFUSED : failure_of(o, &reply);
		others_since = note_outcome(o, reply.status > 0 && attempt.failure <= S3_DENIED);
		if (attempt.made == 1)
			failing_since = others_since ? others_since : mono_us();
		attempt.failing_us = mono_us() - failing_since;
		attempt.retry_after_us = reply.retry_after_us;
		attempt.has_answered = o->has_answered;
		wait_us = s3_retry_wait_us(attempt, (uint64_t)wall_us());
		o->is_pausing = s3_is_pause(attempt);
		if (call->is_refused)
			*call->is_refused = reply.status >= 400 && !reply.is_transient;
		if (wait_us == HTTP_RETRY_NEVER)
			return false;
		if (attempt.made >= S3_ATTEMPTS || attempt.failure == S3_TIMED_OUT)
			warn_of_pause(o, err);
		if (!sleep_unless_stopping(wait_us, o->options.stopping))
			return err_set(err, ERR_CANCELED, "the server is stopping");
		if (strcmp(call->method, "GET") != 0 && !objects_may_write(o, err))
			return false;
	}
}

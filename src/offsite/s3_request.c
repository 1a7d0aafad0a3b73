#include "offsite/s3_request.h"

#include <assert.h>
#include <openssl/hmac.h>
#include <time.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/clock.h"
#include "model/origin_url.h"

#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._/"

static const char *text_of(struct slice bytes, struct arena *mem)
{
	return (const char *)arena_copy(mem, bytes).ptr;
}

/* Names of regions have a hyphen, which tells them from other labels. */
static const char *region_in(struct slice host, struct arena *mem)
{
	bool follows_s3 = false;

	while (slice_count(host, '.') >= 2) {
		const struct slice label = slice_cut(&host, '.');

		if (follows_s3 && slice_count(label, '-') > 0)
			return text_of(label, mem);
		follows_s3 |= slice_eq_str(label, "s3");
	}
	return "us-east-1";
}

bool s3_address_parse(const char *url, struct arena *mem, struct s3_address *out, struct err *err)
{
	struct s3_address a = { .bucket_path = "", .prefix = "" };
	struct slice rest = slice_str(url), host;
	bool needs_bucket;

	if (!origin_url_check(rest, err))
		return err_set(
			err, ERR_INVALID,
			"it must be file:///DIRECTORY or https://HOST/BUCKET, without credentials");
	a.scheme = text_of(slice_cut(&rest, ':'), mem);
	rest = SLICE_OF(rest.ptr + 2, rest.len - 2);
	host = slice_cut(&rest, '/');
	a.host = text_of(host, mem);
	a.region = region_in(host, mem);
	needs_bucket = !slice_ends_with(host, ".amazonaws.com") || !strstr(a.host, ".s3.");
	if (strspn(text_of(rest, mem), KEY_CHARACTERS) != rest.len)
		return err_set(err, ERR_INVALID,
			       "its path may have only letters, digits and - . _ /");
	while (rest.len > 0) {
		const struct slice name = slice_cut(&rest, '/');

		if (slice_count(name, '.') == name.len)
			return err_set(err, ERR_INVALID,
				       "its path has an empty segment, or one of dots");
		if (needs_bucket)
			a.bucket_path = arena_printf(mem, "/%.*s", SLICE_FMT(name));
		else
			a.prefix = arena_printf(mem, "%s%.*s/", a.prefix, SLICE_FMT(name));
		needs_bucket = false;
	}
	if (needs_bucket)
		return err_set(err, ERR_INVALID, "it names no bucket; write https://HOST/BUCKET");
	*out = a;
	return true;
}

static struct digest signing_key(const char *secret_key, struct slice scope, struct arena *mem)
{
	const char *first = arena_printf(mem, "AWS4%s", secret_key);
	const struct slice date = slice_cut(&scope, '/');
	struct digest key;

	if (!HMAC(EVP_sha256(), first, (int)strlen(first), date.ptr, date.len, key.bytes, NULL))
		alloc_failed(sizeof(key));
	while (scope.len > 0)
		key = digest_keyed(&key, slice_cut(&scope, '/'));
	return key;
}

const char *s3_authorization(const struct s3_signed *request,
			     const struct s3_credentials *credentials, struct arena *mem)
{
	const struct slice *payload =
		pair_list_get(request->headers, SLICE_LIT("x-amz-content-sha256"));
	const struct slice *time = pair_list_get(request->headers, SLICE_LIT("x-amz-date"));
	CLEANUP(buf_free) struct buf canonical = { 0 };
	const char *names = "", *scope, *to_sign;
	struct digest digest, key;

	assert(payload && time);
	buf_printf(&canonical, "%s\n%s\n%s\n", request->method, request->path, request->query);
	for (size_t i = 0; i < request->headers.n; i++) {
		const struct pair *header = &request->headers.at[i];

		buf_printf(&canonical, "%.*s:%.*s\n", SLICE_FMT(header->key),
			   SLICE_FMT(header->value));
		names = arena_printf(mem, "%s%s%.*s", names, i > 0 ? ";" : "",
				     SLICE_FMT(header->key));
	}
	buf_printf(&canonical, "\n%s\n%.*s", names, SLICE_FMT(*payload));
	digest = digest_of(buf_slice(&canonical));
	scope = arena_printf(mem, "%.8s/%s/s3/aws4_request", (const char *)time->ptr,
			     credentials->region);
	to_sign = arena_printf(mem, "AWS4-HMAC-SHA256\n%.*s\n%s\n%s", SLICE_FMT(*time), scope,
			       hex_text(digest_slice(&digest), mem));
	key = signing_key(credentials->secret_key, slice_str(scope), mem);
	digest = digest_keyed(&key, slice_str(to_sign));
	return arena_printf(mem,
			    "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
			    credentials->access_key, scope, names,
			    hex_text(digest_slice(&digest), mem));
}

const char *s3_time(int64_t wall_us, struct arena *mem)
{
	const time_t seconds = wall_us / US_PER_S;
	char text[32] = "";
	struct tm tm;

	(void)strftime(text, sizeof(text), "%Y%m%dT%H%M%SZ", gmtime_r(&seconds, &tm));
	return arena_printf(mem, "%s", text);
}

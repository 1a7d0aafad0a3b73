#include "offsite/s3_request.h"

#include <assert.h>
#include <openssl/hmac.h>
#include <time.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/clock.h"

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

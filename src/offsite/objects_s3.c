/* objects_s3.c -- objects in a bucket, by PutObject, GetObject, DeleteObject and ListObjectsV2. */
#include "base/clock.h"
#include "base/percent.h"
#include "base/wakeup.h"
#include "http_client/retry.h"
#include "offsite/objects_backend.h"
#include "offsite/s3_reply.h"

#define ATTEMPTS           3
#define RETRY_AFTER_MAX_US US_PER_MIN

struct s3_call {
	const char *method;
	const char *key;   /* NULL: the bucket itself */
	const char *query; /* may be NULL */
	struct slice body;
	const struct digest *sha256; /* of the body, or NULL */
	struct buf *reply;           /* may be NULL */
	bool *found;                 /* NULL: a missing object is an error */
};

static bool take_reply(void *reply, struct slice bytes, struct err *err)
{
	struct buf *out = reply;

	if (out && out->len + bytes.len > OBJECT_MAX)
		return err_set(err, ERR_CORRUPT, "an object is larger than 64 MiB");
	if (out)
		buf_add_slice(out, bytes);
	return true;
}

static const char *path_of(const struct s3_address *a, const char *key, struct arena *mem)
{
	if (key)
		return arena_printf(mem, "%s/%s%s", a->bucket_path, a->prefix, key);
	return *a->bucket_path ? a->bucket_path : "/";
}

static int64_t wall_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_wall_us(&clock);
}

static bool send_once(struct objects *o, const struct s3_call *call, struct arena *mem,
		      struct fetch_reply *out, struct err *err)
{
	const struct digest digest = call->sha256 ? *call->sha256 : digest_of(call->body);
	struct pair headers[] = {
		{ .key = SLICE_LIT("host"), .value = slice_str(o->address.host) },
		{ .key = SLICE_LIT("x-amz-content-sha256"),
		  .value = slice_str(hex_text(digest_slice(&digest), mem)) },
		{ .key = SLICE_LIT("x-amz-date"), .value = slice_str(s3_time(wall_us(), mem)) },
	};
	const struct s3_signed request = { .method = call->method,
					   .path = path_of(&o->address, call->key, mem),
					   .query = call->query ? call->query : "",
					   .headers = { .at = headers, .n = ARRAY_LEN(headers) } };
	const struct fetch_transfer transfer = { .method = call->method,
						 .stopping = o->stopping,
						 .take = take_reply,
						 .ctx = call->reply };
	const char *lines[ARRAY_LEN(headers) + 2] = {
		"Content-Type:"
	}; /* removes libcurl's default */

	for (size_t i = 0; i < ARRAY_LEN(headers); i++)
		lines[i + 1] = arena_printf(mem, "%.*s: %.*s", SLICE_FMT(headers[i].key),
					    SLICE_FMT(headers[i].value));
	if (call->reply)
		call->reply->len = 0;
	return fetch_url(
		o->fetcher,
		&(struct fetch_request){
			.url = arena_printf(mem, "%s://%s%s%s%s", o->address.scheme,
					    o->address.host, request.path, call->query ? "?" : "",
					    request.query),
			.header = arena_printf(mem, "Authorization: %s",
					       s3_authorization(&request, &o->credentials, mem)),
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
	return err_set(err, ERR_UNAVAILABLE, "the bucket answers %s with HTTP status %ld%s%s%s%s",
		       call->method, reply->status, *error.code ? ": " : "", error.code,
		       *error.message ? ": " : "", error.message);
}

static bool send_call(struct objects *o, const struct s3_call *call, struct err *err)
{
	static const struct backoff pauses = { .first = 250 * US_PER_MS,
					       .max = US_PER_S,
					       .factor = 4 };
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (unsigned made = 1;; made++) {
		struct fetch_reply reply = { 0 };

		if (send_once(o, call, mem, &reply, err) && judge_reply(call, &reply, mem, err))
			return true;
		if (!reply.is_transient || made == ATTEMPTS ||
		    reply.retry_after_us > RETRY_AFTER_MAX_US)
			return false;
		if (!sleep_unless_stopping(http_retry_wait_us(pauses, made - 1,
							      reply.retry_after_us,
							      (uint64_t)wall_us()),
					   o->stopping))
			return err_set(err, ERR_CANCELED, "the server is stopping");
	}
}

static bool put_object(struct objects *o, const char *key, struct slice bytes,
		       const struct digest *sha256, struct err *err)
{
	return send_call(
		o,
		&(struct s3_call){ .method = "PUT", .key = key, .body = bytes, .sha256 = sha256 },
		err);
}

static bool get_object(struct objects *o, const char *key, struct buf *out, bool *found,
		       struct err *err)
{
	*found = false;
	return send_call(
		o, &(struct s3_call){ .method = "GET", .key = key, .reply = out, .found = found },
		err);
}

static bool delete_object(struct objects *o, const char *key, struct err *err)
{
	return send_call(
		o, &(struct s3_call){ .method = "DELETE", .key = key, .found = &(bool){ false } },
		err);
}

static bool list_objects(struct objects *o, const char *folder, struct object_cursor *cursor,
			 struct arena *mem, struct object_page *page, struct err *err)
{
	const char *prefix = arena_printf(mem, "%s%s", o->address.prefix, folder);
	const char *query = arena_printf(mem, "delimiter=%%2F&list-type=2&prefix=%s",
					 percent_encode(slice_str(prefix), mem));
	CLEANUP(buf_free) struct buf xml = { 0 };
	struct s3_listing listing;

	if (cursor->token.len > 0)
		query = arena_printf(mem, "continuation-token=%s&%s",
				     percent_encode(buf_slice(&cursor->token), mem), query);
	if (!send_call(o, &(struct s3_call){ .method = "GET", .query = query, .reply = &xml },
		       err) ||
	    !s3_listing_parse(buf_slice(&xml), prefix, mem, &listing, err))
		return false;
	if (*listing.token && slice_eq_str(buf_slice(&cursor->token), listing.token))
		return err_set(err, ERR_UNAVAILABLE, "the bucket repeats a page of a listing");
	for (size_t i = 0; i < listing.page.n; i++)
		object_page_add(page, listing.page.at[i], mem);
	cursor->token.len = 0;
	buf_add_str(&cursor->token, listing.token);
	cursor->is_done = cursor->token.len == 0;
	return true;
}

const struct objects_ops s3_ops = {
	.put = put_object, .get = get_object, .remove = delete_object, .list = list_objects
};

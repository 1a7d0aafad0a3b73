#include "role/api/errors.h"

#include "net/readiness.h"
#include "json/json_writer.h"

static const struct row {
	unsigned status;
	const char *code;   /* /v1 */
	const char *reason; /* /pins */
	const char *title;
	const char *detail;  /* where there is nothing better to say */
	const char *retry;   /* seconds, as text */
	const char *subcode; /* may be NULL */
} rows[API_ERRORS] = {
	[API_INVALID] = { 400, "invalid", "BAD_REQUEST", "Invalid request", "", NULL },
	[API_TOO_BROAD] = { 400, "filter_too_broad", "FILTER_TOO_BROAD", "The filter is too broad",
			    "no match among the newest pins; narrow the filter with before, after, "
			    "status or an exact name",
			    NULL },
	[API_UNAUTHORIZED] = { 401, "unauthorized", "UNAUTHORIZED", "Not authenticated",
			       "Access token is missing or invalid", NULL },
	[API_STEP_UP] = { 401, "step_up_required", "STEP_UP_REQUIRED",
			  "A second factor is required", "", NULL },
	[API_FORBIDDEN] = { 403, "forbidden", "FORBIDDEN", "Not allowed",
			    "the caller lacks the required role", NULL },
	[API_DENIED] = { 403, "denied", "DENIED", "Content is denied", "", NULL },
	[API_DISABLED] = { 403, "owner_disabled", "OWNER_DISABLED", "The owner is disabled", "",
			   NULL },
	[API_NOT_FOUND] = { 404, "not_found", "NOT_FOUND", "Not found",
			    "The specified resource was not found", NULL },
	[API_METHOD] = { 405, "method_not_allowed", "METHOD_NOT_ALLOWED", "Method not allowed",
			 "the Allow header lists the supported methods", NULL },
	[API_CONFLICT] = { 409, "conflict", "CONFLICT", "Conflict with the current state", "",
			   NULL },
	[API_QUOTA] = { 409, "quota_exceeded", "INSUFFICIENT_FUNDS", "Quota exceeded", "", NULL },
	[API_KEY_IN_USE] = { 409, "idempotency_key_in_use", "IDEMPOTENCY_KEY_IN_USE",
			     "The idempotency key is in use", "", "1" },
	[API_PRECONDITION] = { 412, "precondition_failed", "PRECONDITION_FAILED",
			       "The pin has changed", "", NULL },
	[API_TOO_LARGE] = { 413, "too_large", "BODY_TOO_LARGE", "The body is too large", "", NULL },
	[API_URI_TOO_LONG] = { 414, "uri_too_long", "URI_TOO_LONG", "The request line is too long",
			       "", NULL },
	[API_MEDIA_TYPE] = { 415, "media_type", "UNSUPPORTED_MEDIA_TYPE", "Unsupported media type",
			     "", NULL },
	[API_KEY_REUSED] = { 422, "idempotency_key_reused", "IDEMPOTENCY_KEY_REUSED",
			     "The idempotency key cannot be used for this request", "", NULL },
	[API_RATE] = { 429, "too_many_requests", "TOO_MANY_REQUESTS", "Too many requests",
		       "rate limit exceeded; retry after the time in the Retry-After header", "1" },
	[API_HEADERS_TOO_LARGE] = { 431, "headers_too_large", "HEADERS_TOO_LARGE",
				    "The headers are too large", "", NULL },
	[API_SLOW] = { 408, "request_timeout", "REQUEST_TIMEOUT", "Request timeout", "", NULL },
	[API_INTERNAL] = { 500, "internal", "INTERNAL_SERVER_ERROR", "Internal server error",
			   "the error was logged; you can retry the request", NULL },
	[API_NOT_HERE] = { 501, "not_implemented", "NOT_IMPLEMENTED", "Not implemented", "", NULL },
	[API_HTTP_VERSION] = { 505, "http_version", "HTTP_VERSION_NOT_SUPPORTED",
			       "HTTP version not supported", "", NULL },
	[API_UNAVAILABLE] = { 503, "unavailable", "SERVICE_UNAVAILABLE", "Service unavailable",
			      "nothing was changed; retry later. The server log has the cause",
			      "5" },
	[API_UNKNOWN] = { 504, "outcome_unknown", "OUTCOME_UNKNOWN", "Outcome unknown",
			  "the change may or may not have been applied; check, or retry with the "
			  "same Idempotency-Key",
			  "5" },
	[API_NO_SPACE] = { 507, "no_space", "INSUFFICIENT_STORAGE", "The server's disk is full",
			   "nothing was changed; retry after the operator has freed disk space",
			   "60" },
	[API_NO_NODE] = { 503, "no_node", "SERVICE_UNAVAILABLE", "There is no Kubo node", "",
			  NULL },
	[API_NODE_REFUSED] = { 500, "node_refused", "INTERNAL_SERVER_ERROR",
			       "A Kubo node refuses the call", "", NULL },
	[API_KEY_UNSUPPORTED] = { 400, "invalid", "BAD_REQUEST", "Invalid request",
				  "this route does not support Idempotency-Key",
				  .subcode = "idempotency_key_unsupported" },
	[API_SECRET_LOST] = { 409, "conflict", "CONFLICT", "Conflict with the current state", "",
			      .subcode = "secret_not_replayed" },
	[API_CAR_MISMATCH] = { 400, "invalid", "BAD_REQUEST", "Invalid request", "",
			       .subcode = "car_mismatch" },
	[API_NO_DATABASE] = { 503, "unavailable", "SERVICE_UNAVAILABLE", "Service unavailable",
			      READINESS_NO_DATABASE "; nothing was changed", "5",
			      .subcode = "no_database" },
};

unsigned api_error_status(enum api_error error)
{
	return rows[error].status;
}

const char *api_error_code(enum api_error error)
{
	return rows[error].code;
}

const char *api_error_retry(enum api_error error)
{
	return rows[error].retry;
}

enum api_error api_error_outcome(enum pins_outcome outcome)
{
	static const enum api_error errors[PINS_OUTCOMES] = {
		[PINS_DONE] = API_INTERNAL,
		[PINS_INVALID] = API_INVALID,
		[PINS_NOT_FOUND] = API_NOT_FOUND,
		[PINS_DENIED] = API_DENIED,
		[PINS_DISABLED] = API_DISABLED,
		[PINS_QUOTA] = API_QUOTA,
		[PINS_PRECONDITION] = API_PRECONDITION,
		[PINS_KEY_IN_USE] = API_KEY_IN_USE,
		[PINS_KEY_REUSED] = API_KEY_REUSED,
		[PINS_FORBIDDEN] = API_FORBIDDEN,
	};

	return errors[outcome];
}

enum api_error api_error_fault(enum err_code code)
{
	switch (code) {
	case ERR_INVALID:
		return API_INVALID;
	case ERR_EXHAUSTED:
		return API_RATE;
	case ERR_NO_SPACE:
		return API_NO_SPACE;
	case ERR_TIMEOUT:
		return API_UNKNOWN;
	case ERR_DENIED: /* to us: a cluster says so while it cannot read who we are */
	case ERR_UNAVAILABLE:
	case ERR_TOO_MUCH:
	case ERR_CANCELED:
		return API_UNAVAILABLE;
	case ERR_NONE:
	case ERR_CORRUPT:
	case ERR_INTERNAL:
		break;
	}
	return API_INTERNAL;
}

enum api_error api_error_http(unsigned status)
{
	for (unsigned i = 0; i < API_ERRORS; i++) {
		if (rows[i].status == status)
			return (enum api_error)i;
	}
	return status < 500 ? API_INVALID : API_INTERNAL;
}

const char *api_error_detail(enum api_error error, const struct err *fault)
{
	return error == API_INVALID && fault ? fault->text : rows[error].detail;
}

static void write_psa(struct json_writer *w, const struct row *row, const char *detail)
{
	json_key(w, "error");
	json_begin_object(w);
	json_key_cstr(w, "reason", row->reason);
	if (*detail)
		json_key_cstr(w, "details", detail);
	json_end_object(w);
}

static void write_problem(struct json_writer *w, const struct row *row, unsigned status,
			  const char *detail)
{
	json_key_cstr(w, "type", "about:blank");
	json_key_cstr(w, "title", row->title);
	json_key_u64(w, "status", status);
	if (*detail)
		json_key_cstr(w, "detail", detail);
	json_key_cstr(w, "code", row->code);
	if (row->subcode)
		json_key_cstr(w, "subcode", row->subcode);
}

const char *api_error_body(enum api_shape shape, enum api_error error, unsigned status,
			   const char *detail, struct buf *out)
{
	const struct row *row = &rows[error];
	struct json_writer w = json_writer(out);

	if (!detail || !*detail)
		detail = row->detail;
	json_begin_object(&w);
	if (shape == API_SHAPE_IPFS_CLUSTER) {
		json_key_u64(&w, "code", status);
		json_key_cstr(&w, "message", detail);
	}
	if (shape == API_SHAPE_KUBO) {
		json_key_cstr(&w, "Message", *detail ? detail : row->title);
		json_key_u64(&w, "Code", 0);
		json_key_cstr(&w, "Type", "error");
	}
	if (shape == API_SHAPE_PSA || shape == API_SHAPE_BOTH)
		write_psa(&w, row, detail);
	if (shape == API_SHAPE_PROBLEM || shape == API_SHAPE_BOTH)
		write_problem(&w, row, status, detail);
	json_end_object(&w);
	return shape == API_SHAPE_PROBLEM ? "application/problem+json" : "application/json";
}

/* The replies that handlers share, and holding a reply until its change is durable. */
#include "model/excerpt.h"
#include "role/api/call.h"

void reply_header(struct call *c, const char *name, const char *value)
{
	http_response_header(c->res, name, slice_str(value));
}

bool reply_error(struct call *c, enum api_error error, const char *detail)
{
	enum api_shape shape = c->ipfs_proxy     ? API_SHAPE_KUBO
			       : c->ipfs_cluster ? API_SHAPE_IPFS_CLUSTER
			       : c->psa          ? API_SHAPE_PSA
						 : API_SHAPE_PROBLEM;
	const char *retry = api_error_retry(error);

	c->refused = api_error_code(error);
	c->res->body.len = 0;
	/* Kubo's clients take every 404 for an unknown command, and drop its text. */
	c->res->status = c->ipfs_proxy && error == API_NOT_FOUND ? 400 : api_error_status(error);
	c->res->content_type = api_error_body(shape, error, c->res->status, detail, &c->res->body);
	if (retry && error != API_RATE)
		reply_header(c, "Retry-After", retry);
	if (error == API_UNAUTHORIZED)
		reply_header(c, "WWW-Authenticate",
			     c->ipfs_cluster ? "Basic realm=\"Pinfold\"" : "Bearer");
	if (error == API_STEP_UP) /* RFC 9470 */
		reply_header(c, "WWW-Authenticate",
			     "Bearer error=\"insufficient_user_authentication\"");
	return true;
}

bool reply_missing(struct call *c, const char *what)
{
	return reply_error(c, API_NOT_FOUND,
			   c->psa ? ""
				  : arena_printf(c->mem, "%s \"%s\" not found", what,
						 excerpt(c->params[0]).text));
}

bool reply_outcome(struct call *c, const struct pins_result *result)
{
	if (result->outcome == PINS_NOT_FOUND && c->params[0].len > 0 && !*result->why)
		return reply_missing(c, "pin");
	return reply_error(c, api_error_outcome(result->outcome), result->why);
}

bool reply_json(struct call *c, unsigned status)
{
	c->res->status = status;
	c->res->content_type = "application/json";
	return true;
}

bool reply_empty(struct call *c, unsigned status)
{
	c->res->status = status;
	return true;
}

/* Kubo's API uses POST for every command. */
static bool only_reads(const struct call *c)
{
	return c->route->method == METHOD_GET ||
	       (c->ipfs_proxy && !action_info(c->route->action)->mutates);
}

enum api_error call_error(const struct call *c, const struct err *fault)
{
	const enum api_error error = api_error_fault(fault->code);

	return error == API_UNKNOWN && only_reads(c) ? API_UNAVAILABLE : error;
}

void reply_fault(struct call *c, const struct err *err)
{
	enum api_error error = call_error(c, err);

	/* That the disk is full the store has said once. */
	if (error != API_INVALID && error != API_NO_SPACE)
		log_err(error == API_INTERNAL ? LOG_ERROR : LOG_WARN, err, c->route->pattern);
	availability_fault(&c->counted, err);
	reply_error(c, error, api_error_detail(error, err));
}

/* ---- durability ------------------------------------------------------------------------- */

static void not_durable(struct http_token *token, enum api_shape shape, const struct err *failed)
{
	unsigned status = api_error_status(API_UNKNOWN);
	struct buf body = { 0 };
	const char *type = api_error_body(shape, API_UNKNOWN, status, "", &body);

	log_err(LOG_ERROR, failed, "cannot make a write durable");
	http_token_reply(token, status, type, buf_slice(&body));
	buf_free(&body);
}

static void durable_psa(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_PSA, failed);
	else
		http_token_release(ctx);
}

static void durable_v1(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_PROBLEM, failed);
	else
		http_token_release(ctx);
}

static void durable_ipfs_cluster(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_IPFS_CLUSTER, failed);
	else
		http_token_release(ctx);
}

static void durable_ipfs_proxy(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_KUBO, failed);
	else
		http_token_release(ctx);
}

void reply_when_durable(struct call *c, uint64_t mark)
{
	store_when_durable(c->api->options.store, mark,
			   c->ipfs_proxy     ? durable_ipfs_proxy
			   : c->ipfs_cluster ? durable_ipfs_cluster
			   : c->psa          ? durable_psa
					     : durable_v1,
			   http_response_hold(c->res));
}

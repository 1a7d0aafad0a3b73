/* Authenticates and authorises the calls of workers, and audits those that are refused. */
#include <stdio.h>

#include "remote/hub/routing.h"

static struct ip address_of(const struct grpc_call *call)
{
	const struct hub *hub = call->ctx;

	return hub->options.client_address(hub->options.ctx, call->req);
}

void hub_audit_refusal(struct grpc_call *call, const struct principal *who, const char *why)
{
	const struct hub *hub = call->ctx;
	const struct slice path = call->req->path;

	audit_queue(hub->options.audit, &(struct audit_event){
						.who = who,
						.action = ACTION_WORKER_CALL,
						.operation = SLICE_OF(path.ptr + 1, path.len - 1),
						.owner = SLICE_LIT(""),
						.address = address_of(call),
						.reason = why,
						.outcome = who ? "forbidden" : "unauthorized",
					});
}

void worker_call_failed(struct grpc_call *call, const struct err *err)
{
	const struct worker_caller *caller = call->caller;

	if (err->code == ERR_DENIED && caller->credential)
		hub_audit_refusal(call, &caller->who, err->text);
}

static bool refuse(struct grpc_call *call, const struct principal *who, const char *why)
{
	hub_audit_refusal(call, who, why);
	return grpc_fail(call, who ? GRPC_PERMISSION_DENIED : GRPC_UNAUTHENTICATED, why);
}

/* *credential stays NULL if the request has no valid one. */
static bool identify(struct grpc_call *call, struct principal *who, const char **credential,
		     struct err *err)
{
	const struct slice *header = http_header_get(call->req, "authorization");
	struct slice text = header ? *header : SLICE_LIT("");
	const struct hub *hub = call->ctx;
	struct key_identity key;
	bool good = false;

	if (!header && call->req->client_name.len > 0) {
		*credential =
			arena_printf(call->mem, "cert:%.*s", SLICE_FMT(call->req->client_name));
		*who = (struct principal){ .method = AUTH_CERTIFICATE,
					   .grants.scopes = SCOPE_WORKER };
		snprintf(who->subject, sizeof(who->subject), "%s", *credential);
		return true;
	}
	if (http_name_is(slice_cut(&text, ' '), "bearer") &&
	    !keys_verify(hub->options.keys, text, &key, &good, err))
		return false;
	if (good) {
		*who = access_key_principal(&key);
		*credential = who->subject;
	}
	return true;
}

bool worker_authenticate(struct grpc_call *call, struct worker_caller *caller, struct err *err)
{
	const struct hub *hub = call->ctx;
	const char *credential = NULL, *denied;

	if (!identify(call, &caller->who, &credential, err))
		return false;
	if (!credential)
		return refuse(call, NULL,
			      "the worker's key is missing, invalid, expired or revoked");
	if (!grants_allow(caller->who.grants, ACTION_WORKER_CALL))
		return refuse(call, &caller->who,
			      "a worker needs a key from `pinfold key create --scope worker`");
	denied =
		access_check_worker(hub->options.access, &caller->who, address_of(call), call->mem);
	if (denied)
		return refuse(call, &caller->who, denied);
	caller->credential = credential;
	return true;
}

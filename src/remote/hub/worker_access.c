/* Authenticates and authorises the calls of workers, and audits those that are refused. */
#include <stdio.h>

#include "base/locked.h"
#include "base/log.h"
#include "remote/hub/routing.h"
#include "service/refusals.h"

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

/* A refused worker calls several times a second. */
static bool is_record_due(struct hub *hub, const char *worker)
{
	const int64_t now = clock_mono_us(hub->options.clock);
	LOCKED(&hub->lock);

	if (now >= hub->forget_refused_at) {
		map_free(&hub->refused);
		hub->forget_refused_at = now + REFUSAL_WRITE_US;
	}
	if (map_get(&hub->refused, slice_str(worker)))
		return false;
	(void)map_ensure(&hub->refused, slice_str(worker), 1);
	return true;
}

/* With UNAVAILABLE the worker keeps its reports, tries its other servers, and waits. */
bool worker_refuse_protocol(struct grpc_call *call, uint32_t protocol)
{
	struct hub *hub = call->ctx;
	const struct documents docs = { .store = hub->options.store, .clock = hub->options.clock };
	const struct ip ip = address_of(call);
	const struct ip_text address = ip_text(&ip);
	const struct worker_refusal refusal = {
		.credential = ((const struct worker_caller *)call->caller)->credential,
		.address = address.text,
		.protocol = protocol,
		.at_us = clock_wall_us(docs.clock),
	};
	const char *worker = arena_printf(call->mem, "%s (%s)", address.text, refusal.credential);
	struct err err;

	if (is_record_due(hub, worker) && !refusals_put(&docs, &refusal, &err))
		log_err(LOG_WARN, &err, "cannot record that a worker was refused");
	return grpc_fail(call, GRPC_UNAVAILABLE,
			 refusal_text(protocol, PINFOLD_PROTOCOL, call->mem));
}

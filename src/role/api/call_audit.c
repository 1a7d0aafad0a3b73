/* Turns requests into audit records. */
#include "role/api/call.h"

/* A caller without a role for the owner that it names is recorded under its own owner. */
static bool is_stranger(const struct call *c)
{
	return c->decision.grants.here == 0 && c->decision.grants.everywhere == 0;
}

static struct audit_event event_of(const struct call *c, struct slice target, struct arena *mem)
{
	struct slice owner = c->target_owner.len > 0 ? c->target_owner : c->owner;
	bool known = *c->who.subject;

	return (struct audit_event){
		.who = known ? &c->who : NULL,
		.action = c->route->action,
		.operation = slice_str(arena_printf(
			mem, "%s %s", http_method_name(c->route->method), c->route->pattern)),
		.owner = is_stranger(c) || owner.len == 0 ? slice_str(c->who.owner) : owner,
		.target = target,
		.address = c->address,
		.granted = c->decision.verdict == VERDICT_GRANTED,
		.reason = c->decision.why ? c->decision.why : "access could not be checked",
		.outcome = c->refused ? c->refused : "ok",
	};
}

bool call_audit_change(struct call *c, struct slice target, struct arena *mem, struct err *err)
{
	const struct audit_event event = event_of(c, target, mem);

	c->audited = true;
	return audit_append(c->api->options.audit, &event, err);
}

bool call_audit_effect(struct call *c, enum action action, struct slice owner, struct slice target,
		       struct err *err)
{
	struct audit_event event = event_of(c, target, c->mem);

	event.action = action;
	event.owner = slice_eq(owner, ALL_OWNERS) ? SLICE_LIT("") : owner;
	return audit_append(c->api->options.audit, &event, err);
}

static void count_decision(const struct call *c)
{
	enum metric_access result = c->decision.verdict == VERDICT_GRANTED ? ACCESS_GRANTED
				    : !c->decision.why                     ? ACCESS_FAILED
				    : *c->who.subject                      ? ACCESS_DENIED
									   : ACCESS_UNAUTHENTICATED;

	metrics_add(c->api->options.metrics, METRIC_ACCESS_DECISIONS, result, 0, 1);
}

/* Pins are recorded by the verbs, through call_guard(), and streams record each of their pieces. */
static bool has_unrecorded_change(const struct call *c)
{
	enum action action = c->route->action;

	return !c->refused && !c->route->stream && action != ACTION_PINS_WRITE &&
	       action != ACTION_PINS_DELETE &&
	       (action_info(action)->mutates || action == ACTION_SIGN_IN);
}

void call_audit(struct call *c)
{
	const struct api_options *o = &c->api->options;
	struct slice target = c->target ? slice_str(c->target) : c->params[0];
	struct audit_event event;
	struct err err;

	if (c->route->action == ACTION_PUBLIC ||
	    (c->route->action == ACTION_SIGN_IN && !c->decision.why))
		return;
	count_decision(c);
	if (c->audited)
		return;
	if (!has_unrecorded_change(c)) {
		event = event_of(c, target, c->mem);
		audit_queue(o->audit, &event);
	} else if (!call_audit_change(c, target, c->mem, &err) ||
		   !store_sync(o->store, store_mark(o->store), &err)) {
		log_err(LOG_WARN, &err, c->route->pattern);
		reply_error(c, API_UNKNOWN, "");
	}
}

static struct slice pin_target(const struct pin_attributes *pin, struct arena *mem)
{
	char *text = arena_alloc(mem, CID_TEXT_MAX);
	struct err ignored;
	struct cid cid;

	if (pin->cid.len > 0 && cid_decode(pin->cid, &cid, &ignored))
		cid_text(&cid, cid_version(&cid) == 0 ? CID_BASE_V0 : 'b', text);
	return slice_str(text);
}

static bool permit_pin(void *ctx, enum action action, const struct pin_attributes *pin,
		       struct arena *mem, const char **denied, struct err *err)
{
	struct call *c = ctx;
	const struct access_request request = { action, c->owner, c->address, pin };
	struct decision decision;
	struct audit_event event;

	if (!access_authorize(c->api->options.access, &c->who, &request, mem, &decision, err))
		return false;
	*denied = decision.verdict == VERDICT_GRANTED ? NULL : decision.why;
	if (!*denied)
		return true;
	event = event_of(c, pin_target(pin, mem), mem);
	event.action = action;
	event.granted = false;
	event.reason = decision.why;
	event.outcome = api_error_code(API_FORBIDDEN);
	audit_queue(c->api->options.audit, &event);
	c->audited = true;
	return true;
}

static bool record_pins(void *ctx, struct slice pins, struct arena *mem, struct err *err)
{
	return call_audit_change(ctx, pins, mem, err);
}

static bool prepare_record(void *ctx, struct slice pins, struct arena *mem,
			   const struct event_row **row, struct err *err)
{
	struct call *c = ctx;
	const struct audit_event event = event_of(c, pins, mem);

	if (!audit_prepare(c->api->options.audit, &event, mem, &c->record, err))
		return false;
	*row = c->record.chain ? &c->record.row : NULL;
	return true;
}

static void commit_record(void *ctx, bool written)
{
	struct call *c = ctx;

	c->audited |= written;
	audit_commit(c->api->options.audit, &c->record, written);
}

struct pins_guard call_guard(struct call *c)
{
	return (struct pins_guard){ c, permit_pin, record_pins, prepare_record, commit_record };
}

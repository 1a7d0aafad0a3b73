/* Turns requests into audit records. */
#include "role/api/call.h"
#include "service/access/members.h"

#define PARAM_MAX 512 /* bytes of a path's parameter in a record */

void call_note_grants(struct call *c, struct slice owner, struct grants grants)
{
	c->has_wide_role |= grants.everywhere != 0;
	if (grants.here && !slice_eq(owner, ALL_OWNERS))
		c->role_owner = arena_copy(c->mem, owner);
}

bool call_affects_subject(struct call *c, struct slice subject, struct err *err)
{
	const size_t prefix = strlen(KEY_SUBJECT);
	struct api_key wanted = { 0 };
	const void *key = NULL;

	c->target_owner = slice_starts_with(subject, "oidc:") ? subject : SLICE_LIT("");
	if (slice_starts_with(subject, "did:") &&
	    !members_default_owner(c->api->options.access, subject, c->mem, &c->target_owner, err))
		return false;
	if (slice_starts_with(subject, KEY_SUBJECT)) {
		wanted.key_id = SLICE_OF(subject.ptr + prefix, subject.len - prefix);
		if (!store_row(c->api->options.store, TABLE_API_KEYS, &wanted, c->mem, &key, err))
			return false;
	}
	if (key)
		c->target_owner = ((const struct api_key *)key)->owner;
	c->target_owner =
		c->target_owner.len > 0 ? arena_copy(c->mem, c->target_owner) : ALL_OWNERS;
	return true;
}

/* A record belongs to the owner that it affects, and one about the service to none.  A caller cannot
 * write to the log of an owner for which it has no role. */
static struct slice owner_of(const struct call *c)
{
	const struct slice own = slice_str(c->who.owner);
	struct slice affected = c->target_owner;

	if (affected.len == 0)
		affected = action_info(c->route->action)->service_wide ? ALL_OWNERS : c->owner;
	if (slice_eq(affected, ALL_OWNERS))
		return SLICE_LIT("");
	if (!*c->who.subject) /* a payment provider, or nobody */
		return c->decision.verdict == VERDICT_GRANTED ? affected : SLICE_LIT("");
	if (affected.len > 0 && (c->has_wide_role || slice_eq(affected, own)))
		return affected;
	return c->role_owner.len > 0 ? c->role_owner : own;
}

static struct audit_event event_of(const struct call *c, struct slice target, struct arena *mem)
{
	bool known = *c->who.subject;

	return (struct audit_event){
		.who = known ? &c->who : NULL,
		.action = c->route->action,
		.operation = slice_str(arena_printf(
			mem, "%s %s", http_method_name(c->route->method), c->route->pattern)),
		.owner = owner_of(c),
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
	/* Another tenant learns what happened, but not who did it or from where. */
	if (event.owner.len > 0 && !c->has_wide_role && !slice_eq(owner, c->owner)) {
		event.who = NULL;
		event.address = (struct ip){ 0 };
		event.reason = "an effect of a call for another owner";
	}
	return audit_append(c->api->options.audit, &event, err);
}

void call_audit_failure(struct call *c, struct slice targets, const char *outcome)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct audit_event event = event_of(c, targets, mem);

	event.outcome = outcome;
	c->audited = true;
	do { /* in pieces of whole lines */
		const uint8_t *end = targets.len > AUDIT_TARGET_MAX
					     ? memrchr(targets.ptr, '\n', AUDIT_TARGET_MAX)
					     : NULL;
		const size_t len = end ? (size_t)(end - targets.ptr) : targets.len;

		event.target = SLICE_OF(targets.ptr, len);
		audit_queue(c->api->options.audit, &event);
		targets = end ? SLICE_OF(end + 1, targets.len - len - 1) : SLICE_LIT("");
	} while (targets.len > 0);
}

void call_audit_progress(struct call *c, const char *outcome)
{
	const struct api_options *o = &c->api->options;
	struct audit_event event = event_of(c, slice_str(c->target), c->mem);
	struct err err;

	event.outcome = outcome;
	c->audited = true;
	if (audit_append(o->audit, &event, &err) &&
	    store_sync(o->store, store_mark(o->store), &err))
		return;
	log_err(LOG_WARN, &err, c->route->pattern);
	audit_queue(o->audit, &event);
}

void call_audit_stream_end(struct call *c, const char *outcome)
{
	if (!c->audited)
		call_audit_failure(c, SLICE_LIT(""), outcome);
}

static void count_decision(const struct call *c)
{
	enum metric_access result = c->decision.verdict == VERDICT_GRANTED ? ACCESS_GRANTED
				    : !c->decision.why                     ? ACCESS_FAILED
				    : *c->who.subject                      ? ACCESS_DENIED
									   : ACCESS_UNAUTHENTICATED;

	metrics_add(c->api->options.metrics, METRIC_ACCESS_DECISIONS, result, 0, 1);
}

/* Pins are recorded by the verbs, through call_guard(). */
static bool has_unrecorded_change(const struct call *c)
{
	enum action action = c->route->action;

	return !c->refused && action != ACTION_PINS_WRITE && action != ACTION_PINS_DELETE &&
	       (action_info(action)->mutates || action == ACTION_SIGN_IN);
}

static struct slice target_of(const struct call *c)
{
	const struct slice param = c->params[0];

	return c->target ? slice_str(c->target)
			 : SLICE_OF(param.ptr, param.len < PARAM_MAX ? param.len : PARAM_MAX);
}

void call_audit(struct call *c)
{
	const struct api_options *o = &c->api->options;
	struct audit_event event;
	struct err err;

	if (c->route->action == ACTION_PUBLIC ||
	    (c->route->action == ACTION_SIGN_IN && !c->decision.why))
		return;
	count_decision(c);
	if (c->audited || (c->route->stream && !c->refused)) /* a stream records its own pieces */
		return;
	if (has_unrecorded_change(c)) {
		if (call_audit_change(c, target_of(c), c->mem, &err) &&
		    store_sync(o->store, store_mark(o->store), &err))
			return;
		log_err(LOG_WARN, &err, c->route->pattern);
		/* A store that takes no writes must still be checked, backed up and exported. */
		if (c->route->action != ACTION_STORE_READ) {
			availability_fault(&c->counted, &err);
			reply_error(c, API_UNKNOWN, "");
			return;
		}
	}
	event = event_of(c, target_of(c), c->mem);
	audit_queue(o->audit, &event);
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
	if (!*denied || pin->is_tentative)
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

static void record_failure(void *ctx, struct slice pins, enum pins_outcome outcome,
			   const struct err *fault)
{
	call_audit_failure(ctx, pins,
			   api_error_code(fault ? api_error_fault(fault->code)
						: api_error_outcome(outcome)));
}

struct pins_guard call_guard(struct call *c)
{
	return (struct pins_guard){ c,
				    permit_pin,
				    record_pins,
				    prepare_record,
				    commit_record,
				    record_failure,
				    c->who.subject };
}

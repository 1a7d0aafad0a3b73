#include "service/follows/author.h"

#include "base/buf.h"
#include "service/access/revocations.h"
#include "service/removal.h"

struct follow_author follow_author_of(const struct principal *who, struct ip address,
				      int64_t now_us)
{
	struct follow_author author = { *who, address };

	/* Revocations by subject cover tokens and sessions, but not the key itself. */
	author.who.issued_at = *who->key_id && !*who->session_id ? 0 : now_us;
	author.who.expires_at = 0;
	memset(author.who.session_id, 0, sizeof(author.who.session_id));
	return author;
}

bool author_has_ended(struct access *access, const struct follow_author *author, const char **why,
		      struct err *err)
{
	const struct principal *who = &author->who;
	bool key_holds = true, revoked = false;

	/* No rotation ends after INT64_MAX, so only the state of the key counts. */
	if ((*who->key_id &&
	     !keys_stamp_holds(access->options.keys, slice_str(who->key_id),
			       (struct key_stamp){ 0 }, INT64_MAX, 0, &key_holds, err)) ||
	    (who->issued_at &&
	     !revocations_cover(access, who->subject, who->issued_at, &revoked, err)))
		return false;
	*why = key_holds && !revoked
		       ? NULL
		       : "the credential that added this follow was revoked or has expired; add "
			 "the follow again, or publish again if it is a site";
	return true;
}

static struct audit_event event_of(const struct author_call *call, struct slice target,
				   struct arena *mem)
{
	const struct follow *f = call->follow;

	return (struct audit_event){
		.who = &f->author.who,
		.action = call->action,
		.operation = slice_str(arena_printf(mem, "follow %s", f->name.text)),
		.owner = f->owner,
		.target = target,
		.address = f->author.address,
		.granted = true,
		.reason = call->role ? call->role : "follow",
		.outcome = "ok",
	};
}

static bool permit(void *ctx, enum action action, const struct pin_attributes *pin,
		   struct arena *mem, const char **denied, struct err *err)
{
	struct author_call *call = ctx;
	const struct follow *f = call->follow;
	const struct access_request request = { action, f->owner, f->author.address, pin };
	CLEANUP(buf_free) struct buf target = { 0 };
	struct decision decision;
	struct audit_event event;

	if (!author_has_ended(call->access, &f->author, denied, err))
		return false;
	if (!*denied) {
		if (!access_authorize(call->access, &f->author.who, &request, mem, &decision, err))
			return false;
		if (decision.verdict == VERDICT_GRANTED) {
			call->role = decision.why;
			return true;
		}
		*denied = decision.why;
	}
	if (pin->is_tentative)
		return true;
	pins_add_line(&target, NULL, pin->cid);
	event = event_of(call, buf_slice(&target), mem);
	event.action = action;
	event.granted = false;
	event.reason = *denied;
	event.outcome = "forbidden";
	audit_queue(call->audit, &event);
	return true;
}

static bool record(void *ctx, struct slice pins, struct arena *mem, struct err *err)
{
	const struct author_call *call = ctx;
	const struct audit_event event = event_of(call, pins, mem);

	return audit_append(call->audit, &event, err);
}

/* The codes that the API gives for the same outcomes. */
static const char *code_of(enum pins_outcome outcome, const struct err *fault)
{
	if (fault)
		return fault->code == ERR_TIMEOUT ? "outcome_unknown" : "unavailable";
	if (outcome == PINS_QUOTA)
		return "quota_exceeded";
	return outcome == PINS_DISABLED ? "owner_disabled" : pins_outcome_name(outcome);
}

static void record_failure(void *ctx, struct slice pins, enum pins_outcome outcome,
			   const struct err *fault)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct author_call *call = ctx;
	struct audit_event event = event_of(call, pins, mem);

	event.outcome = code_of(outcome, fault);
	audit_queue(call->audit, &event);
}

struct pins_call author_pins_call(struct author_call *call)
{
	return (struct pins_call){
		.owner = call->follow->owner,
		.route = SLICE_LIT(FOLLOW_ROUTE),
		.reason = SLICE_LIT(REASON_FOLLOW),
		.guard = { .ctx = call,
			   .permit = permit,
			   .record = record,
			   .failed = record_failure,
			   .subject = call->follow->author.who.subject },
	};
}

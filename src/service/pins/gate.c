#include "service/pins/gate.h"

#include <assert.h>

#include "model/lost_found.h"
#include "service/pins/pin_ask.h"
#include "store/kept.h"

enum guard { /* in the order in which they are applied */
	     ENABLED = 1 << 0,
	     NO_DEBT = 1 << 1,
	     NOT_DENIED = 1 << 2,
	     MAY_DELETE = 1 << 3,
	     MAY_WRITE = 1 << 4,
	     IN_QUOTA = 1 << 5,
};

/* Only a policy blocks a removal, so an owner can always lower its usage and its bill. */
static const unsigned guards_of[GATE_OPERATIONS] = {
	[GATE_CREATE] = ENABLED | NO_DEBT | NOT_DENIED | MAY_WRITE | IN_QUOTA,
	[GATE_REPLACE] = ENABLED | NO_DEBT | NOT_DENIED | MAY_DELETE | MAY_WRITE | IN_QUOTA,
	[GATE_REVISE] = ENABLED | MAY_DELETE | MAY_WRITE, /* MAY_DELETE if it ends the pin sooner */
	[GATE_RETRY] = ENABLED | NOT_DENIED | MAY_WRITE,
	[GATE_REMOVE] = MAY_DELETE,
	[GATE_IMPORT] = NOT_DENIED,
};

typedef bool guard_fn(struct gate *gate, const struct gate_request *request,
		      struct gate_verdict *out, struct err *err);

static bool refuse(struct gate_verdict *out, enum pins_outcome outcome, const char *why)
{
	*out = (struct gate_verdict){ .outcome = outcome, .why = why };
	return true;
}

static bool makes_request(const struct gate_request *request)
{
	return request->operation == GATE_CREATE || request->operation == GATE_REPLACE;
}

static bool check_enabled(struct gate *gate, const struct gate_request *request,
			  struct gate_verdict *out, struct err *err UNUSED)
{
	if (owner_is_lost_found(gate->call->owner) && makes_request(request) &&
	    !gate->call->restores)
		return refuse(out, PINS_DISABLED,
			      "the owner " LOST_FOUND " takes no new pins; choose another owner");
	return !gate->owner->disabled ||
	       refuse(out, PINS_DISABLED, "this owner is disabled and cannot change pins");
}

static bool check_debt(struct gate *gate, const struct gate_request *request UNUSED,
		       struct gate_verdict *out, struct err *err)
{
	const struct pins_options *o = gate->options;
	bool in_debt = false;

	if (o->in_debt && !o->in_debt(o->in_debt_ctx, gate->call->owner, &in_debt, err))
		return false;
	return !in_debt ||
	       refuse(out, PINS_QUOTA,
		      "this owner has an overdue invoice and cannot add pins until it is paid");
}

static bool check_deny_list(struct gate *gate, const struct gate_request *request,
			    struct gate_verdict *out, struct err *err)
{
	const struct deny *deny;
	struct cid cid;

	if (request->cid.len == 0)
		return true;
	if (!cid_decode(request->cid, &cid, err) ||
	    !deny_find_in(gate->store, &gate->deny, &cid, gate->mem, &deny, err))
		return false;
	return !deny || refuse(out, PINS_DENIED,
			       arena_printf(gate->mem, "this content is on the deny list%s%.*s",
					    deny->reason.len ? ": " : "", SLICE_FMT(deny->reason)));
}

bool gate_settings(const struct gate *gate, const struct gate_request *request,
		   struct pin_settings *out, struct err *err)
{
	const struct pin_ask_context context = { .owner = gate->owner,
						 .rf_min = gate->options->rf_min,
						 .rf_max = gate->options->rf_max,
						 .from_us = request->asked_at,
						 .now_us = gate->now_us };
	struct revision_change change;

	*out = request->old ? request->old->settings : (struct pin_settings){ 0 };
	if (request->operation == GATE_RETRY)
		return true;
	if (!pin_ask_apply(request->ask, makes_request(request) ? NULL : out, &context, gate->mem,
			   &change, err))
		return false;
	*out = change.values;
	return true;
}

struct pin_attributes gate_attributes(struct slice cid, const struct pin_settings *settings,
				      int64_t now_us)
{
	return (struct pin_attributes){
		.cid = cid,
		.name = settings->name,
		.tags = settings->tags,
		.zones = settings->zones,
		.replicas = settings->rf_max == REPLICAS_EVERYWHERE ? POLICY_UNLIMITED
								    : settings->rf_max,
		.ttl_us = settings->expires_at ? settings->expires_at - now_us : POLICY_UNLIMITED,
		.priority = settings->priority,
	};
}

/* Without `settings` the pin is unknown. */
static bool ask_policy(struct gate *gate, enum action action, struct slice cid,
		       const struct pin_settings *settings, struct gate_verdict *out,
		       struct err *err)
{
	const struct pins_guard *caller = &gate->call->guard;
	const struct pin_attributes pin = settings ? gate_attributes(cid, settings, gate->now_us)
						   : (struct pin_attributes){ .unknown = true };
	const char *denied;

	if (!caller->permit(caller->ctx, action, &pin, gate->mem, &denied, err))
		return false;
	return !denied || refuse(out, PINS_FORBIDDEN, denied);
}

/* Invalid settings are left for the next guard to refuse.  A replay cannot see the expiry that was
 * replaced, so for another subject every new expiry counts. */
static bool ends_sooner(const struct gate *gate, const struct gate_request *request)
{
	const int64_t was = request->old->expires_at;
	struct pin_settings next;
	struct err ignored;

	if (request->foreign && request->ask->given & ASK_EXPIRY)
		return !gate_settings(gate, request, &next, &ignored) || next.expires_at != 0;
	return gate_settings(gate, request, &next, &ignored) && next.expires_at != 0 &&
	       (was == 0 || next.expires_at < was);
}

static bool check_may_delete(struct gate *gate, const struct gate_request *request,
			     struct gate_verdict *out, struct err *err)
{
	if (!gate->call->guard.permit)
		return true;
	if (!request->old)
		return !request->foreign ||
		       (request->operation == GATE_REVISE && !(request->ask->given & ASK_EXPIRY)) ||
		       ask_policy(gate, ACTION_PINS_DELETE, request->cid, NULL, out, err);
	if (request->operation == GATE_REVISE && !ends_sooner(gate, request))
		return true;
	return ask_policy(gate, ACTION_PINS_DELETE, request->old->cid, &request->old->settings, out,
			  err);
}

bool gate_may_lower_copies(const struct pin_ask *ask, bool is_new,
			   const struct pin_settings *settings)
{
	if (settings->rf_max <= settings->rf_min)
		return false;
	return ask->has_default_max || (is_new && !(pin_ask_sets(ask) & SETTING_REPLICAS));
}

/* A rule or OPA can set a cap in many ways, so this tries each count, the highest first. */
static bool ask_policy_to_write(struct gate *gate, const struct gate_request *request,
				struct pin_settings next, struct gate_verdict *out, struct err *err)
{
	const struct pins_guard *caller = &gate->call->guard;

	for (;; next.rf_max--) {
		struct pin_attributes pin = gate_attributes(request->cid, &next, gate->now_us);
		const char *denied;

		pin.is_tentative =
			request->operation != GATE_RETRY &&
			gate_may_lower_copies(request->ask, makes_request(request), &next);
		if (!caller->permit(caller->ctx, ACTION_PINS_WRITE, &pin, gate->mem, &denied, err))
			return false;
		if (!denied)
			return true;
		if (!pin.is_tentative)
			return refuse(out, PINS_FORBIDDEN, denied);
		out->rf_min = next.rf_min;
		out->rf_max = next.rf_max - 1;
	}
}

static bool check_may_write(struct gate *gate, const struct gate_request *request,
			    struct gate_verdict *out, struct err *err)
{
	struct pin_settings next;
	struct err why;

	if (!gate->call->guard.permit)
		return true;
	if (!makes_request(request) && !request->old)
		return !request->foreign ||
		       ask_policy(gate, ACTION_PINS_WRITE, request->cid, NULL, out, err);
	if (!gate_settings(gate, request, &next, &why))
		return request->replay ||
		       refuse(out, PINS_INVALID, arena_printf(gate->mem, "%s", why.text));
	return ask_policy_to_write(gate, request, next, out, err);
}

/* *found: the request goes back to the content that its pin still keeps, which is counted already. */
static bool find_way_back(struct gate *gate, const struct gate_request *request, bool *found,
			  struct err *err)
{
	const struct owner_pin *kept = NULL;

	if (request->operation == GATE_REPLACE && request->old &&
	    !store_find_kept(gate->options->store, request->old, gate->mem, &kept, err))
		return false;
	*found = kept && slice_eq(kept->cid, request->cid) &&
		 (kept->mode == PIN_RECURSIVE || request->ask->direct);
	return true;
}

/* What goes once the request is pinned, and so does not count against the quota.  An unfinished pin may keep
 * a chain of versions.  Only one of them is credited, or repeated replacements would have no bound.  What a
 * pinned pin still keeps is about to go in any case. */
static bool read_credit(const struct gate *gate, const struct owner_pin *replaced,
			struct owner_credit *out, struct err *err)
{
	const struct owner_pin *kept;
	uint64_t kept_bytes;

	*out = gate->call->leaving;
	if (!replaced || owners_bounds(gate->owners, gate->owner).max_bytes == 0)
		return true;
	if (replaced->status == STATUS_PINNED) {
		if (!store_kept_bytes(gate->store, replaced, gate->mem, &kept_bytes, err))
			return false;
		out->bytes += replaced->size + kept_bytes;
		return true;
	}
	if (!store_find_kept(gate->store, replaced, gate->mem, &kept, err))
		return false;
	out->bytes += kept && kept->size > replaced->size ? kept->size : replaced->size;
	return true;
}

/* Each call makes the budget more exact.  The second one reads the owner's unmeasured pins. */
static bool read_budget(struct gate *gate, struct err *err)
{
	struct byte_budget *budget = &gate->budget;
	struct quota_left left;
	uint64_t unmeasured;

	assert(budget->state != BUDGET_EXACT);
	budget->state = budget->state == BUDGET_UNREAD ? BUDGET_ESTIMATED : BUDGET_EXACT;
	if (budget->state == BUDGET_EXACT &&
	    !pending_bytes_refresh(gate->pending_bytes, gate->store, gate->call->owner, err))
		return false;
	if (!gate_bytes_left(gate, NULL, &left, err))
		return false;
	unmeasured = pending_bytes_sum(gate->pending_bytes, gate->call->owner);
	budget->left = unmeasured < left.bytes ? left.bytes - unmeasured : 0;
	return true;
}

static bool budget_covers(const struct byte_budget *budget, uint64_t bytes)
{
	return budget->spent <= budget->left && bytes <= budget->left - budget->spent;
}

static bool check_known_size(struct gate *gate, const struct gate_request *request,
			     struct gate_verdict *out, struct err *err)
{
	const uint64_t bytes = request->ask->known_size;

	if (bytes == 0 || owners_bounds(gate->owners, gate->owner).max_bytes == 0)
		return true;
	while (!budget_covers(&gate->budget, bytes)) {
		if (gate->budget.state == BUDGET_EXACT)
			return refuse(out, PINS_QUOTA,
				      "this pin does not fit into the storage quota; remove some "
				      "pins or ask for a higher quota");
		if (!read_budget(gate, err))
			return false;
	}
	gate->budget.spent += bytes;
	return true;
}

/* A replacement needs no further pin, and neither does a create that has a reservation. */
static bool check_quota(struct gate *gate, const struct gate_request *request,
			struct gate_verdict *out, struct err *err)
{
	struct pins_reservation *held = gate->call->reservation;
	size_t wanted = request->operation == GATE_CREATE;
	size_t taken = held && held->pins > 0 ? wanted : 0;
	const uint64_t max_leftover = gate->options->max_leftover;
	const struct owner_row *quotas;
	struct owner_credit credit;
	enum owners_room room;
	uint64_t leftover = 0;
	bool goes_back = false;

	if (max_leftover > 0 &&
	    !leftovers_sum(gate->options->leftovers, gate->call->owner, 0, &leftover, err))
		return false;
	if (leftover > max_leftover)
		return refuse(out, PINS_QUOTA,
			      "this owner's failed fetches and uploads have left more than "
			      "owner.max_leftover on the nodes; an administrator must run `pinfold "
			      "node gc`");
	if (!read_credit(gate, request->old, &credit, err))
		return false;
	quotas = owners_with_credit(gate->owners, gate->owner, credit, gate->mem);
	if (gate->options->shared && wanted > taken && !gate->usage_is_fresh) {
		if (!owners_refresh(gate->owners, quotas, err))
			return false;
		gate->usage_is_fresh = true;
	}
	if (!owners_reserve(gate->owners, quotas, wanted - taken, &room, err))
		return false;
	if (room == OWNERS_NO_BYTES && credit.bytes > 0) {
		/* The cached usage may count versions that have left, and so have got no credit. */
		if (!owners_reread(gate->owners, gate->call->owner, err) ||
		    !owners_reserve(gate->owners, quotas, wanted - taken, &room, err))
			return false;
	}
	if (room == OWNERS_NO_PINS)
		return refuse(out, PINS_QUOTA,
			      "pin quota exceeded; remove some pins or ask for a higher quota");
	if (room == OWNERS_NO_BYTES && !find_way_back(gate, request, &goes_back, err))
		return false;
	if (room == OWNERS_NO_BYTES && !goes_back)
		return refuse(out, PINS_QUOTA,
			      "storage quota exceeded; remove some pins or ask for a higher quota");
	if (taken)
		held->pins--;
	gate->reserved += wanted;
	return true;
}

bool gate_check(struct gate *gate, const struct gate_request *request, struct gate_verdict *out,
		struct err *err)
{
	/* The quota comes last, because it reserves. */
	static const struct {
		enum guard guard;
		guard_fn *check;
	} checks[] = {
		{ ENABLED, check_enabled },      { NO_DEBT, check_debt },
		{ NOT_DENIED, check_deny_list }, { MAY_DELETE, check_may_delete },
		{ MAY_WRITE, check_may_write },  { IN_QUOTA, check_known_size },
		{ IN_QUOTA, check_quota },
	};
	const unsigned guards =
		guards_of[request->operation] & (request->replay ? MAY_DELETE | MAY_WRITE : ~0U);

	*out = (struct gate_verdict){ PINS_DONE, "" };
	for (size_t i = 0; i < ARRAY_LEN(checks) && out->outcome == PINS_DONE; i++) {
		if (!(guards & checks[i].guard))
			continue;
		assert(gate->call || checks[i].guard == NOT_DENIED);
		if (!checks[i].check(gate, request, out, err))
			return false;
	}
	return true;
}

/* The usage is read first, so that a version that leaves meanwhile is not credited twice. */
bool gate_bytes_left(const struct gate *gate, const struct owner_pin *replaced,
		     struct quota_left *out, struct err *err)
{
	const uint64_t max = owners_bounds(gate->owners, gate->owner).max_bytes;
	struct owner_credit credit;
	struct owner_usage usage;
	uint64_t staying;

	*out = (struct quota_left){ .bytes = UINT64_MAX };
	if (max == 0)
		return true;
	if (!store_usage(gate->store, gate->call->owner, &usage, err) ||
	    !read_credit(gate, replaced, &credit, err))
		return false;
	staying = usage.bytes > credit.bytes ? usage.bytes - credit.bytes : 0;
	*out = (struct quota_left){ .bytes = staying < max ? max - staying : 0,
				    .credited = usage.bytes - staying };
	return true;
}

#include "content/upload.h"

#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/percent.h"
#include "content/upload_steps.h"
#include "model/excerpt.h"

#define IDLE_THREADS_MAX 64

struct upload_shared *upload_shared_new(struct clock *clock)
{
	struct upload_shared *shared = xmalloc(sizeof(*shared));

	*shared = (struct upload_shared){ .import_settings = import_settings_new(clock),
					  .failed_nodes = memo_new(clock),
					  .threads = thread_cache_new(IDLE_THREADS_MAX) };
	return shared;
}

void upload_shared_free(struct upload_shared *shared)
{
	import_settings_free(shared->import_settings);
	memo_free(shared->failed_nodes);
	thread_cache_free(shared->threads);
	xfree(shared);
}

bool upload_option(struct upload_options *o, struct slice name, struct slice value,
		   struct arena *mem, bool *known, struct err *err)
{
	static const char *const passed_on[] = { "cid-version", "raw-leaves", "hash", "chunker",
						 "trickle" };

	*known = true;
	if (slice_eq_str(name, "format")) {
		o->car = slice_eq_str(value, "car");
		return o->car || value.len == 0 || slice_eq_str(value, "unixfs") ||
		       err_set(err, ERR_INVALID, "format is \"%s\"; it must be unixfs or car",
			       excerpt(value).text);
	}
	if (slice_eq_str(name, "wrap-with-directory")) {
		o->wrap = slice_eq_str(value, "true");
		return o->wrap || slice_eq_str(value, "false") ||
		       err_set(err, ERR_INVALID, "wrap-with-directory must be true or false");
	}
	for (size_t i = 0; i < ARRAY_LEN(passed_on); i++) {
		if (!slice_eq_str(name, passed_on[i]))
			continue;
		if (slice_count(value, ' ') > 0)
			return err_set(err, ERR_INVALID, "%s must not contain a space",
				       passed_on[i]);
		if (value.len > 0)
			o->add_query =
				arena_printf(mem, "%s&%s=%s", o->add_query ? o->add_query : "",
					     passed_on[i], percent_encode(value, mem));
		return true;
	}
	*known = false;
	return true;
}

/* ---- refusals ---- */

bool upload_refuse(struct upload *u, enum upload_state state, const char *why)
{
	u->status.state = state;
	u->status.result.why = why;
	upload_claim_close(&u->claim);
	if (state == UPLOAD_UNAVAILABLE || state == UPLOAD_NODE_REFUSED)
		u->status.nodes_have_failed |= u->node_failed && !u->is_blamed_by_words;
	return true;
}

bool upload_refuse_for_quota(struct upload *u, const char *why)
{
	u->status.result.outcome = PINS_QUOTA;
	return upload_refuse(u, UPLOAD_REFUSED, why);
}

bool upload_refuse_as_collected(struct upload *u)
{
	return upload_refuse(
		u, UPLOAD_UNAVAILABLE,
		"a garbage collection that was started on the Kubo node removed uploaded blocks "
		"before they were pinned; upload again");
}

/* The gate's operation for imports applies the deny list and nothing else. */
void upload_check_denied(struct upload *u, const struct cid *cid, struct slice name)
{
	const struct gate_request request = { GATE_IMPORT, cid_slice(cid) };
	struct gate_verdict verdict;
	char text[CID_TEXT_MAX];
	struct err err;

	if (!upload_is_running(u) || u->request.options.only_hash || u->fault.code != ERR_NONE)
		return;
	arena_reset(u->deny_gate.mem);
	if (!gate_check(&u->deny_gate, &request, &verdict, &err)) {
		u->fault = err;
		return;
	}
	if (verdict.outcome == PINS_DONE)
		return;
	cid_text(cid, 0, text);
	u->status.result.outcome = verdict.outcome;
	u->status.denied_cid = arena_printf(u->mem, "%s", text);
	upload_refuse(u, UPLOAD_REFUSED,
		      arena_printf(u->mem, "%s (%s%s%s)", verdict.why, excerpt(name).text,
				   name.len > 0 ? ", " : "", text));
}

static const char *quota_refusal(const struct upload *u, struct claim_room room)
{
	const char *remedy = u->request.options.is_version
				     ? "; earlier versions count too, so a lower `keep` may help"
				     : "";

	if (room.of_others > 0)
		remedy = arena_printf(u->mem,
				      "; other running uploads have reserved %" PRIu64 " bytes",
				      room.of_others);
	return arena_printf(u->mem,
			    "the upload is larger than the %" PRIu64 " bytes left in the quota%s",
			    room.bytes, remedy);
}

/* An upload that waits for a slot has no claim yet. */
static bool find_room(struct upload *u, uint64_t bytes, bool is_final, struct claim_room *out,
		      struct err *err)
{
	*out = (struct claim_room){ .fits = bytes <= u->prospect.bytes_left,
				    .bytes = u->prospect.bytes_left };
	return !upload_claim_is_open(&u->claim) ||
	       upload_claim_raise(&u->claim, bytes, is_final, out, err);
}

static bool require_room(struct upload *u, uint64_t bytes, bool is_final)
{
	struct claim_room room;
	struct err err;

	if (!find_room(u, bytes, is_final, &room, &err)) {
		log_err(LOG_WARN, &err, "cannot read the quota of an upload");
		upload_refuse(u, UPLOAD_UNAVAILABLE,
			      "the store cannot tell whether the quota has room");
	} else if (!room.fits) {
		upload_refuse_for_quota(u, quota_refusal(u, room));
	}
	return upload_is_running(u);
}

bool upload_fits_quota(struct upload *u, uint64_t bytes)
{
	return require_room(u, bytes, false);
}

bool upload_settles_quota(struct upload *u)
{
	return require_room(u, 0, true);
}

bool upload_holds_quota(struct upload *u, uint64_t bytes)
{
	struct claim_room room;

	return find_room(u, bytes, true, &room, &(struct err){ 0 }) && room.fits;
}

bool upload_files_fit(struct upload *u, uint64_t bytes)
{
	const uint64_t max = u->request.options.max_file_bytes;

	if (max > 0 && bytes > max)
		upload_refuse(u, UPLOAD_TOO_LARGE,
			      arena_printf(u->mem,
					   "the upload is larger than its limit of %llu bytes",
					   (unsigned long long)max));
	return upload_is_running(u);
}

/* A link's holder gets no more room than the link lets it store, whatever length it announces. */
static bool body_fits_quota(struct upload *u, uint64_t bytes)
{
	const uint64_t max = u->request.options.max_file_bytes;

	if (max > 0 && bytes > max && bytes - max > UPLOAD_ENTRIES_FREE)
		bytes = max + UPLOAD_ENTRIES_FREE;
	return upload_fits_quota(u, bytes);
}

bool upload_fits(struct upload *u, uint64_t bytes)
{
	const uint64_t framing_max = (uint64_t)16 << 20; /* the names and boundaries of a form */

	if (bytes > framing_max && !upload_files_fit(u, bytes - framing_max))
		return false;
	if (bytes <= u->request.max_bytes)
		return body_fits_quota(u, bytes);
	upload_refuse(u, UPLOAD_TOO_LARGE,
		      arena_printf(u->mem, "the upload is larger than %llu bytes (upload.max_size)",
				   (unsigned long long)u->request.max_bytes));
	return false;
}

/* Kubo reports the failures of its node as it does a bad request. */
bool upload_blame_node(struct upload *u, const struct err *err)
{
	enum kubo_outcome outcome = kubo_classify(500, exchange_error_text(err));

	if (err->code == ERR_DENIED) {
		log_err(LOG_WARN, err, "upload failed");
		u->node_failed = true;
		return upload_refuse(u, UPLOAD_NODE_REFUSED, arena_printf(u->mem, "%s", err->text));
	}
	if (err->cause == ERR_CAUSE_NODE_FAULT) {
		u->node_failed = true;
		return upload_refuse(u, UPLOAD_UNAVAILABLE,
				     arena_printf(u->mem, "%s; a retry prefers another node",
						  err->text));
	}
	if (err->code != ERR_INVALID)
		return false;
	if (outcome == KUBO_NOT_LOCAL)
		return upload_refuse_as_collected(u);
	u->node_failed = outcome == KUBO_DISK_FULL || outcome == KUBO_RESTARTING;
	u->is_blamed_by_words = u->node_failed;
	if (outcome == KUBO_DISK_FULL)
		return upload_refuse(u, UPLOAD_UNAVAILABLE, "the disk of the Kubo node is full");
	return outcome == KUBO_RESTARTING &&
	       upload_refuse(u, UPLOAD_UNAVAILABLE, "the Kubo node stopped during the upload");
}

/* ---- the end ---- */

const struct upload_status *upload_status(const struct upload *u)
{
	return &u->status;
}

/* A node keeps what it was sent until its next garbage collection.  That is held against the owner only if the upload has failed. */
static void note_leftover(const struct upload *u, const struct target *t)
{
	const struct pins_options *o = pins_options_of(u->request.pins);
	const bool is_pinned = u->status.state == UPLOAD_DONE && !u->has_unpinned;
	struct leftover left = { .owner = u->request.call.owner };
	uint64_t sent = t->state == TARGET_UNNEEDED ? 0 : u->sent;
	struct err err;

	if (u->push)
		sent = push_sent(u->push, t);
	if (!o->leftovers || sent == 0 || upload_stores_nothing(u))
		return;
	if (u->status.result.outcome == PINS_KEY_IN_USE) /* another attempt pins the same blocks */
		return;
	if (u->node_failed || (is_pinned && t->state != TARGET_UNNEEDED))
		return;
	if (is_pinned)
		left.removed = sent;
	else
		left.bytes = (int64_t)sent;
	if (!leftovers_add(&(struct documents){ o->store, o->clock }, t->loan.peer_no,
			   (struct leftovers_news){ .changes = &left, .n = 1 }, &err))
		log_err(LOG_WARN, &err, "cannot count what a failed upload has left");
	leftovers_forget(o->leftovers);
}

static void log_dropout(const struct target *t)
{
	if (t->state == TARGET_FAILED || t->state == TARGET_BEHIND)
		log_warn("node %u dropped out of an upload: %s", t->loan.peer_no,
			 t->state == TARGET_FAILED ? t->why.text
						   : "it was far behind another node");
}

void upload_close(struct upload *u)
{
	upload_claim_close(&u->claim);
	node_call_free(TAKE(u->call));
	for (size_t i = 0; i < u->targets.n; i++) {
		note_leftover(u, &u->targets.at[i]);
		if (u->status.state == UPLOAD_DONE || (u->node_failed && u->targets.n > 1))
			log_dropout(&u->targets.at[i]);
	}
	push_free(TAKE(u->push));
	targets_close(&u->targets);
	for (size_t i = 0; i < u->n_roots; i++)
		pins_release(u->request.pins, u->request.call.owner, &u->roots[i].reservation);
	kubo_objects_free(&u->entries);
	form_dag_free(TAKE(u->dag));
	upload_body_free(TAKE(u->body));
	arena_free(TAKE(u->deny_gate.mem));
	buf_free(&u->blocks);
	buf_free(&u->name);
	buf_free(&u->cid);
}

/* ---- before the body -------------------------------------------------------------------- */

struct upload *upload_new(const struct upload_request *request, struct arena *mem)
{
	struct upload *u = arena_new_of(mem, struct upload);

	*u = (struct upload){
		.request = *request,
		.mem = mem,
		.deny_gate = { pins_options_of(request->pins)->store, arena_new() },
	};
	return u;
}

static bool has_predecessor(const struct upload_options *o)
{
	return o->replaced || !ulid_is_zero(&o->ask.previous_version);
}

static const char *conflict_in(const struct upload_options *o)
{
	if (o->car && o->wrap)
		return "a CAR cannot be wrapped in a directory";
	if (o->only_hash && (o->car || o->replaced))
		return "only-hash cannot be combined with format=car or replace";
	if (o->is_version && (o->only_hash || o->replaced))
		return "publish cannot be combined with only-hash or replace";
	if (o->delta && (!o->car || !has_predecessor(o)))
		return "delta requires format=car and replace, or a site that has a version";
	if (!o->car && (o->root || o->name_roots))
		return "root and name-roots require format=car";
	return o->root && root_is_placeholder(o->root)
		       ? "root is the placeholder of a CAR without a root"
		       : NULL;
}

/* Kubo can compute only the CIDs of files without storing them. */
static bool may_repeat_over_quota(const struct upload_options *o)
{
	return o->repeat_over_quota && o->kind == UPLOAD_FILES && !o->car;
}

bool upload_check(struct upload *u, struct err *err)
{
	const struct upload_request *r = &u->request;

	if (conflict_in(&r->options))
		return err_set(err, ERR_INVALID, "%s", conflict_in(&r->options));
	u->prospect = (struct pins_prospect){ .bytes_left = UINT64_MAX };
	u->over_quota = NULL;
	if (!pins_key_is_done(r->pins, &r->call, r->options.ask.key, u->mem, &u->is_replay, err))
		return false;
	if (u->is_replay)
		u->prospect.settings = r->options.ask.settings;
	if (!upload_stores_nothing(u)) {
		if (!pins_check_create(r->pins, &r->call, r->options.replaced, &r->options.ask,
				       u->mem, &u->status.result, &u->prospect, err))
			return false;
		if (u->status.result.outcome == PINS_QUOTA && may_repeat_over_quota(&r->options))
			u->over_quota = u->status.result.why;
		else if (u->status.result.outcome != PINS_DONE)
			return upload_refuse(u, UPLOAD_REFUSED, u->status.result.why);
	}
	upload_fits(u, r->announced_bytes);
	return true;
}

const char *upload_add_options(const struct upload *u)
{
	const struct upload_options *o = &u->request.options;

	return import_profile_query(o->profile, o->add_query ? o->add_query : "", u->mem);
}

static struct node_needs needs_of(const struct upload *u)
{
	const struct slice_list allocations = u->request.options.ask.allocations;
	uint32_t avoided;

	if (u->request.options.delta ||
	    !memo_get(u->request.shared->failed_nodes, u->request.call.owner, &avoided))
		avoided = 0;
	return (struct node_needs){
		.avoided = avoided,
		.zones = u->prospect.settings.zones,
		.tags = u->prospect.settings.peer_tags,
		.preferred = allocations.n > 0 ? allocations : u->prospect.predecessor_nodes,
		.bytes = upload_stores_nothing(u) ? 0 : u->request.announced_bytes + 1,
		/* The requests of a delta upload differ in size, and must reach the same node. */
		.is_exact = u->request.announced_bytes > 0 && !u->request.options.delta,
	};
}

static size_t targets_wanted(const struct upload *u)
{
	const int32_t copies = u->prospect.settings.rf_max;

	if (upload_stores_nothing(u) || u->request.options.kind != UPLOAD_FILES)
		return 1;
	assert(copies > 0 || copies == REPLICAS_EVERYWHERE);
	return copies == REPLICAS_EVERYWHERE || copies > TARGETS_MAX ? TARGETS_MAX : (size_t)copies;
}

static bool refuse_without_node(struct upload *u, const struct node_loan *loan)
{
	u->status.nodes_have_failed = loan->all_are_down;
	return upload_refuse(u, loan->never_had_node ? UPLOAD_NO_NODE : UPLOAD_UNAVAILABLE,
			     loan->refusal);
}

static bool borrow_targets(struct upload *u, struct err *err)
{
	const struct upload_request *r = &u->request;
	const struct further_needs further = { .n = targets_wanted(u) - 1,
					       .allocations = r->options.ask.allocations,
					       .keep_free_bytes = r->keep_free_bytes };
	const struct slice_list holders = u->prospect.predecessor_nodes;
	const struct node_needs needs = needs_of(u);
	struct node_loan loans[TARGETS_MAX];
	size_t n;

	if (!node_pool_borrow_several(r->pool, &needs, further, u->mem, loans, &n, err))
		return false;
	if (n == 0)
		return refuse_without_node(u, loans);
	targets_init(&u->targets, loans, n, r->shared->threads);
	FOR_EACH_TARGET (t, &u->targets)
		if (r->options.delta && holders.n > 0 && !slice_list_has(holders, t->loan.peer_id))
			target_drop(t, TARGET_UNNEEDED);
	return targets_next(&u->targets, NULL) ||
	       upload_refuse(u, UPLOAD_INCOMPLETE,
			     "no node of the replaced pin can take the new version");
}

struct settings_step {
	struct import_settings *settings;
	const char *given;
	struct build_options options[TARGETS_MAX];
	bool applies[TARGETS_MAX];
};

static enum step_result read_settings(struct target *t, void *ctx)
{
	struct settings_step *s = ctx;

	return import_settings_read(s->settings, &t->loan, s->given, &s->options[t->index],
				    &s->applies[t->index], &t->why)
		       ? STEP_DONE
		       : STEP_LACKING;
}

/* The options with which the builder gives the CIDs of all targets.  If there are none, only the first target stays. */
static const struct build_options *choose_builder(struct upload *u)
{
	struct settings_step *s = arena_new_of(u->mem, struct settings_step);
	const struct target *first;
	struct err unanswered; /* Kubo's add then fails too, or does not need the settings */
	bool are_recalled = true, agree;

	*s = (struct settings_step){ .settings = u->request.shared->import_settings,
				     .given = upload_add_options(u) };
	FOR_EACH_TARGET (t, &u->targets)
		are_recalled &=
			import_settings_recall(s->settings, &t->loan, s->given,
					       &s->options[t->index], &s->applies[t->index]);
	agree = are_recalled ||
		targets_run(&u->targets, read_settings, s, &unanswered) == STEP_DONE;
	first = targets_next(&u->targets, NULL);
	if (!first) {
		u->status.nodes_have_failed = true;
		upload_refuse(u, UPLOAD_UNAVAILABLE, arena_printf(u->mem, "%s", unanswered.text));
		return NULL;
	}
	FOR_EACH_TARGET (t, &u->targets)
		agree &= s->applies[t->index] &&
			 build_options_eq(&s->options[t->index], &s->options[first->index]);
	if (agree)
		return &s->options[first->index];
	while (targets_next(&u->targets, first))
		target_drop(targets_next(&u->targets, first), TARGET_UNNEEDED);
	return NULL;
}

static bool claim_quota(struct upload *u, struct err *err)
{
	const struct upload_request *r = &u->request;

	if (upload_stores_nothing(u) || u->prospect.bytes_left == UINT64_MAX)
		return true;
	u->claim = (struct upload_claim){ .pins = r->pins,
					  .call = &r->call,
					  .replaced = r->options.replaced };
	if (!upload_claim_open(&u->claim, r->options.ask.key, err))
		return false;
	body_fits_quota(u, r->announced_bytes);
	return true;
}

bool upload_start(struct upload *u, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	const struct build_options *build = NULL;

	assert(upload_is_running(u) && u->targets.n == 0);
	if (!claim_quota(u, err))
		return false;
	if (!upload_is_running(u))
		return true;
	if (!borrow_targets(u, err))
		return false;
	if (upload_is_running(u) && o->kind == UPLOAD_FILES && !o->car)
		build = choose_builder(u);
	targets_return_unneeded(&u->targets);
	return !upload_is_running(u) || upload_feed_open(u, build, err);
}

bool upload_build_options(struct upload *u, struct build_options *out, bool *applies,
			  struct err *err)
{
	const struct upload_request *r = &u->request;
	const struct node_needs needs = needs_of(u);
	struct node_loan loan;
	bool ok;

	assert(upload_is_running(u));
	if (!node_pool_take(r->pool, r->call.owner, &needs, u->mem, &loan, err))
		return false;
	if (!loan.link)
		return refuse_without_node(u, &loan);
	ok = import_settings_read(r->shared->import_settings, &loan, upload_add_options(u), out,
				  applies, err);
	node_loan_return(&loan);
	return ok;
}

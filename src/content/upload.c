#include "content/upload.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/percent.h"
#include "content/root_pin.h"
#include "model/excerpt.h"
#include "service/pins/gate.h"

#define SAMPLES_MAX 32

struct root {
	struct cid cid;
	struct slice text;
	struct pin_ask ask;
	struct pins_reservation reservation;
	struct upload_entry entry;
	bool incomplete; /* of a partial CAR */
};

struct upload {
	struct upload_request request;
	struct arena *mem;
	struct upload_status status;
	struct pin_settings settings; /* of the pins */
	struct slice_list predecessor_nodes;
	struct node_loan loan;
	struct node_call *call;
	struct upload_body *body; /* NULL: it is passed on verbatim */
	struct kubo_objects entries;
	struct gate deny_gate;
	struct err entry_fault; /* of take_entry() */
	uint64_t received, sent, quota_left;
	const char *over_quota; /* why only a repetition is accepted; NULL: there is room */
	bool node_failed;       /* so what is left is not the owner's fault */
	bool has_unpinned;      /* a root that is not pinned yet */
	struct buf name, cid;   /* of the newest entry, which is the root in the end */
	uint64_t size;
	size_t n_top_level;
	struct root *roots;
	size_t n_roots, roots_cap;
	struct cid *samples; /* blocks 1, 2, 4, 8 and so on of the CARs */
	size_t n_samples;
	uint64_t n_blocks;
	struct upload_imported imported;
};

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
		if (value.len > 0)
			o->add_query =
				arena_printf(mem, "%s&%s=%s", o->add_query ? o->add_query : "",
					     passed_on[i], percent_encode(value, mem));
		return true;
	}
	*known = false;
	return true;
}

/* ---- the body --------------------------------------------------------------------------- */

static bool is_running(const struct upload *u)
{
	return u->status.state == UPLOAD_RUNNING;
}

static bool refuse(struct upload *u, enum upload_state state, const char *why)
{
	u->status.state = state;
	u->status.result.why = why;
	return true;
}

static bool refuse_for_quota(struct upload *u, const char *why)
{
	u->status.result.outcome = PINS_QUOTA;
	return refuse(u, UPLOAD_REFUSED, why);
}

static bool stores_nothing(const struct upload *u)
{
	return u->request.options.only_hash || u->over_quota;
}

static bool refuse_as_collected(struct upload *u)
{
	return refuse(
		u, UPLOAD_UNAVAILABLE,
		"a garbage collection that was started on the Kubo node removed uploaded blocks "
		"before they were pinned; upload again");
}

/* The gate's operation for imports applies the deny list and nothing else. */
static bool check_denied(struct upload *u, const struct cid *cid, struct slice name,
			 struct err *err)
{
	const struct gate_request request = { GATE_IMPORT, cid_slice(cid) };
	struct gate_verdict verdict;
	char text[CID_TEXT_MAX];

	if (!is_running(u) || u->request.options.only_hash)
		return true;
	arena_reset(u->deny_gate.mem);
	if (!gate_check(&u->deny_gate, &request, &verdict, err))
		return false;
	if (verdict.outcome == PINS_DONE)
		return true;
	cid_text(cid, 0, text);
	u->status.result.outcome = verdict.outcome;
	u->status.denied_cid = arena_printf(u->mem, "%s", text);
	return refuse(u, UPLOAD_REFUSED,
		      arena_printf(u->mem, "%s (%s%s%s)", verdict.why, excerpt(name).text,
				   name.len > 0 ? ", " : "", text));
}

static struct upload_entry newest(const struct upload *u)
{
	return (struct upload_entry){ buf_slice(&u->name), buf_slice(&u->cid), u->size };
}

static struct root *add_root(struct upload *u, const struct cid *cid)
{
	char text[CID_TEXT_MAX];

	u->roots = arena_grow(u->mem, u->roots, u->n_roots, &u->roots_cap, sizeof(*u->roots));
	u->roots[u->n_roots] =
		(struct root){ *cid, arena_copy(u->mem, SLICE_OF(text, cid_text(cid, 0, text))),
			       u->request.options.ask };
	u->roots[u->n_roots].entry.cid = u->roots[u->n_roots].text;
	return &u->roots[u->n_roots++];
}

static bool has_room_for_root(const struct upload *u, struct err *err)
{
	return u->n_roots < UPLOAD_ROOTS_MAX ||
	       err_set(err, ERR_INVALID, "an upload may have at most %d roots", UPLOAD_ROOTS_MAX);
}

static void add_entry_root(struct upload *u, const struct cid *cid, struct upload_entry entry)
{
	add_root(u, cid)->entry =
		(struct upload_entry){ arena_copy(u->mem, entry.name),
				       arena_copy(u->mem, entry.cid), entry.size };
}

/* False if `object` is not an entry of Kubo's reply to the upload's command. */
static bool read_entry(enum upload_kind kind, const json_t *object, struct upload_entry *out)
{
	const json_t *name = json_object_get(object, "Name"),
		     *size = json_object_get(object, "Size");
	const json_t *cid = kind == UPLOAD_FILES ? json_object_get(object, "Hash")
			    : kind == UPLOAD_BLOCKS
				    ? json_object_get(object, "Key")
				    : json_object_get(json_object_get(object, "Cid"), "/");

	*out = (struct upload_entry){ json_is_string(name) ? json_slice(name) : SLICE_LIT(""),
				      json_slice(cid),
				      json_is_string(size)
					      ? strtoull(json_string_value(size), NULL, 10)
					      : (uint64_t)json_integer_value(size) };
	return json_is_string(cid) && (kind != UPLOAD_FILES || json_is_string(name));
}

static void report_entry(struct upload *u, const struct upload_entry *entry)
{
	if (entry->cid.len > 0 && u->request.entry && is_running(u) &&
	    !u->request.entry(u->request.ctx, entry))
		refuse(u, UPLOAD_TOO_LARGE, "the upload has too many files for a buffered reply");
}

static void take_stats(struct upload *u, const json_t *stats)
{
	if (!stats)
		return;
	u->imported.blocks = (uint64_t)json_integer_value(json_object_get(stats, "BlockCount"));
	u->imported.bytes = (uint64_t)json_integer_value(json_object_get(stats, "BlockBytesCount"));
}

static void take_entry(void *ctx, const json_t *object)
{
	struct upload *u = ctx;
	const struct upload_options *o = &u->request.options;
	const struct upload_entry previous = newest(u);
	struct upload_entry entry;
	struct cid parsed;
	struct err err;
	bool top_level;

	take_stats(u, json_object_get(object, "Stats"));
	if (!read_entry(o->kind, object, &entry) || u->entry_fault.code != ERR_NONE)
		return;
	if (!cid_parse(entry.cid, &parsed, NULL, &err) ||
	    !check_denied(u, &parsed, entry.name, &err)) {
		u->entry_fault = err;
		return;
	}
	top_level = !memchr(entry.name.ptr, '/', entry.name.len);
	if (o->several_roots && !o->wrap) {
		if (!top_level)
			report_entry(u, &entry);
		else if (has_room_for_root(u, &u->entry_fault))
			add_entry_root(u, &parsed, entry);
		return;
	}
	report_entry(u, &previous);
	u->name.len = u->cid.len = 0;
	buf_add_slice(&u->name, entry.name);
	buf_add_slice(&u->cid, entry.cid);
	u->size = entry.size;
	u->n_top_level += top_level;
}

/* Tools write bafkqaaa where the format demands a root and they have none. */
static bool is_placeholder(const struct cid *cid)
{
	return slice_eq(cid_multihash(cid), SLICE_LIT("\0\0"));
}

static bool take_car_root(void *ctx, const struct cid *cid, struct slice filename, struct err *err)
{
	struct upload *u = ctx;
	const struct upload_options *o = &u->request.options;
	struct root *root;

	if (o->root || is_placeholder(cid))
		return true;
	for (size_t i = 0; i < u->n_roots; i++)
		if (cid_eq(&u->roots[i].cid, cid))
			return true;
	if (!has_room_for_root(u, err))
		return false;
	root = add_root(u, cid);
	if (o->name_roots && filename.len > 0) {
		root->ask.name = arena_copy(u->mem, filename);
		root->ask.given |= ASK_NAME;
	}
	return true;
}

static bool take_car_block(void *ctx, const struct cid *cid, struct err *err)
{
	struct upload *u = ctx;

	u->n_blocks++;
	if ((u->n_blocks & (u->n_blocks - 1)) == 0 && u->n_samples < SAMPLES_MAX)
		u->samples[u->n_samples++] = *cid;
	return check_denied(u, cid, SLICE_LIT(""), err);
}

/* Refuses the upload unless it may have this many bytes. */
static bool fits(struct upload *u, uint64_t bytes)
{
	if (bytes > u->request.max_bytes) {
		refuse(u, UPLOAD_TOO_LARGE,
		       arena_printf(u->mem,
				    "the upload is larger than %llu bytes (upload.max_size)",
				    (unsigned long long)u->request.max_bytes));
	} else if (bytes > u->quota_left) {
		refuse_for_quota(
			u,
			arena_printf(u->mem,
				     "the upload is larger than the %llu bytes left in the quota",
				     (unsigned long long)u->quota_left));
	}
	return is_running(u);
}

/* Kubo reports the failures of its node as it does a bad request. */
static bool blame_node(struct upload *u, const struct err *err)
{
	enum kubo_outcome outcome = kubo_classify(500, exchange_error_text(err));

	if (err->code == ERR_DENIED) {
		log_err(LOG_WARN, err, "upload failed");
		u->node_failed = true;
		return refuse(u, UPLOAD_NODE_REFUSED, arena_printf(u->mem, "%s", err->text));
	}
	if (err->code == ERR_UNAVAILABLE && slice_starts_with(slice_str(err->text), NODE_FAULT)) {
		u->node_failed = true;
		return refuse(u, UPLOAD_UNAVAILABLE,
			      arena_printf(u->mem, "%s; a retry prefers another node", err->text));
	}
	if (err->code != ERR_INVALID)
		return false;
	if (outcome == KUBO_NOT_LOCAL)
		return refuse_as_collected(u);
	u->node_failed = outcome == KUBO_DISK_FULL || outcome == KUBO_RESTARTING;
	if (outcome == KUBO_DISK_FULL)
		return refuse(u, UPLOAD_UNAVAILABLE, "the disk of the Kubo node is full");
	return outcome == KUBO_RESTARTING &&
	       refuse(u, UPLOAD_UNAVAILABLE, "the Kubo node stopped during the upload");
}

/* ---- after the body --------------------------------------------------------------------- */

static bool find_roots(struct upload *u, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	struct cid cid;

	if (o->root)
		add_root(u, o->root);
	if (o->car && u->n_roots == 0)
		return err_set(err, ERR_INVALID,
			       "the CAR names no root; name one with root=CID (--root), or send it "
			       "together with the part that does");
	if (o->replaced && u->n_roots > 1)
		return err_set(err, ERR_INVALID,
			       "%zu roots cannot replace one pin; name one with root=CID (--root)",
			       u->n_roots);
	if (u->n_roots > 0)
		return true;
	if (u->cid.len == 0)
		return err_set(err, ERR_INVALID, "the upload contains no file");
	if (u->n_top_level > 1 && !o->wrap)
		return err_set(err, ERR_INVALID,
			       "the upload has several top-level entries; send one, or set "
			       "wrap-with-directory=true");
	if (!cid_parse(buf_slice(&u->cid), &cid, NULL, err))
		return false;
	add_entry_root(u, &cid, newest(u));
	return true;
}

/* The CAR is not to blame if the node lacks a block that it was sent. */
static bool check_car(struct upload *u, struct root *root, struct err *err)
{
	const char *missing;
	bool has = true;

	if (!root_check(u->loan.link, root->text, u->mem, &missing, err))
		return blame_node(u, err);
	for (size_t i = 0; missing && has && i < u->n_samples; i++)
		if (!root_has_block(u->loan.link, &u->samples[i], &has, err))
			return blame_node(u, err);
	if (!has)
		return refuse_as_collected(u);
	root->incomplete = missing != NULL;
	u->has_unpinned |= root->incomplete;
	return !missing || u->request.options.partial ||
	       err_set(err, ERR_INVALID,
		       "the uploaded content is incomplete; send all of its CARs together: %s",
		       missing);
}

/* The node that has the content is the first to be asked for a copy. */
static void prefer_node(const struct upload *u, struct slice_list *allocations)
{
	struct slice *peers;

	if (slice_list_has(*allocations, u->loan.peer_id))
		return;
	peers = arena_new_array(u->mem, struct slice, allocations->n + 1);
	peers[0] = u->loan.peer_id;
	for (size_t i = 0; i < allocations->n; i++)
		peers[i + 1] = allocations->at[i];
	*allocations = (struct slice_list){ peers, allocations->n + 1 };
}

static bool request_pin(struct upload *u, struct root *root, bool dry_run, struct err *err)
{
	struct pins_call call = u->request.call;

	call.dry_run = dry_run;
	call.reservation = &root->reservation;
	if (!u->request.pin(u->request.ctx, &call, &root->ask, &u->status.result, err))
		return false;
	if (u->status.result.outcome != PINS_DONE)
		u->status.state = UPLOAD_REFUSED;
	return true;
}

/* Sets *held if the request will change a pin whose copies are complete. */
static bool is_held(const struct upload *u, const struct root *root, bool *held, struct err *err)
{
	const struct owner_pin *pin = NULL;

	if (u->request.options.reuses_pin &&
	    !store_find_cid(pins_options_of(u->request.pins)->store, u->request.call.owner,
			    root->ask.cid, u->mem, &pin, err))
		return false;
	*held = pin && pin->mode != PIN_DIRECT &&
		(pin->status == STATUS_PINNED || pin->status == STATUS_EXPIRING);
	return true;
}

static bool admit_root(struct upload *u, struct root *root, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	bool held;

	root->ask.cid = cid_slice(&root->cid);
	if (!is_held(u, root, &held, err))
		return false;
	if (!held && u->over_quota)
		return refuse_for_quota(u, u->over_quota);
	if (!held)
		prefer_node(u, &root->ask.allocations);
	return ((!o->car && o->kind == UPLOAD_FILES) || check_car(u, root, err)) &&
	       (!is_running(u) || request_pin(u, root, true, err));
}

static bool keep_root(struct upload *u, struct root *root, struct err *err)
{
	const char *missing = NULL;

	if (!root->incomplete && !u->over_quota &&
	    !root_pin(u->loan.link, root->text, pins_options_of(u->request.pins)->clock, u->mem,
		      &missing, err))
		return blame_node(u, err);
	return missing ? refuse_as_collected(u) : request_pin(u, root, false, err);
}

/* A client must not take this for a failure without effect, which it would repeat. */
static bool fail_midway(struct upload *u, size_t n_pinned, bool ok, const struct err *err)
{
	const char *why = ok ? u->status.result.why : err_code_name(err->code);

	return refuse(u, UPLOAD_PARTLY_DONE,
		      arena_printf(u->mem, "only the first %zu of %zu roots were pinned: %s",
				   n_pinned, u->n_roots, why));
}

static bool finish(struct upload *u, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	struct upload_root *roots;

	if (!find_roots(u, err))
		return false;
	for (size_t i = 0; i < u->n_roots && is_running(u) && !o->only_hash; i++)
		if (!admit_root(u, &u->roots[i], err))
			return false;
	if (!is_running(u))
		return true;
	roots = arena_new_array(u->mem, struct upload_root, u->n_roots);
	for (size_t i = 0; i < u->n_roots; i++) {
		bool ok = o->only_hash || keep_root(u, &u->roots[i], err);

		if (!ok || !is_running(u))
			return i == 0 ? ok : fail_midway(u, i, ok, err);
		roots[i] = (struct upload_root){ .entry = u->roots[i].entry,
						 .pin = u->status.result.pin,
						 .imported = u->imported };
	}
	u->status.state = UPLOAD_DONE;
	u->status.roots = roots;
	u->status.n_roots = u->n_roots;
	return true;
}

bool upload_write(struct upload *u, struct slice bytes, bool last, struct err *err)
{
	assert(is_running(u) && u->call);
	u->received += bytes.len;
	if (!fits(u, u->received))
		return true;
	if (u->body && !upload_body_feed(u->body, bytes, last, &bytes, err))
		return false;
	u->sent += is_running(u) ? bytes.len : 0;
	if (is_running(u) && !node_call_send(u->call, bytes, last, &u->entries, err))
		return !is_running(u) || blame_node(u, err);
	if (u->entry_fault.code != ERR_NONE) {
		*err = u->entry_fault;
		return false;
	}
	return !last || !is_running(u) || finish(u, err);
}

const struct upload_status *upload_status(const struct upload *u)
{
	return &u->status;
}

/* The node keeps what it was sent until its next garbage collection. */
static void note_leftover(const struct upload *u)
{
	const struct pins_options *o = pins_options_of(u->request.pins);
	const struct leftover sent = { u->request.call.owner, (int64_t)u->sent };
	struct err err;

	if (!o->leftovers || u->sent == 0 || u->node_failed || stores_nothing(u) ||
	    (u->status.state == UPLOAD_DONE && !u->has_unpinned))
		return;
	if (!leftovers_add(&(struct documents){ o->store, o->clock }, u->loan.peer_no, false, &sent,
			   1, &err))
		log_err(LOG_WARN, &err, "cannot count what a failed upload has left");
	leftovers_forget(o->leftovers);
}

void upload_close(struct upload *u)
{
	node_call_free(TAKE(u->call));
	note_leftover(u);
	u->sent = 0;
	node_loan_return(&u->loan);
	for (size_t i = 0; i < u->n_roots; i++)
		pins_release(u->request.pins, u->request.call.owner, &u->roots[i].reservation);
	kubo_objects_free(&u->entries);
	upload_body_free(TAKE(u->body));
	arena_free(TAKE(u->deny_gate.mem));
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
		.entries = { take_entry, u },
		.deny_gate = { pins_options_of(request->pins)->store, arena_new() },
		.quota_left = UINT64_MAX,
	};
	return u;
}

static const char *conflict_in(const struct upload_options *o)
{
	if (o->car && o->wrap)
		return "a CAR cannot be wrapped in a directory";
	if (o->only_hash && (o->car || o->replaced))
		return "only-hash cannot be combined with format=car or replace";
	if (!o->car && (o->root || o->name_roots))
		return "root and name-roots require format=car";
	return o->root && is_placeholder(o->root)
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
	struct pins_prospect prospect;

	if (conflict_in(&r->options))
		return err_set(err, ERR_INVALID, "%s", conflict_in(&r->options));
	if (!r->options.only_hash) {
		if (!pins_check_create(r->pins, &r->call, r->options.replaced, &r->options.ask,
				       u->mem, &u->status.result, &prospect, err))
			return false;
		u->over_quota = NULL;
		if (u->status.result.outcome == PINS_QUOTA && may_repeat_over_quota(&r->options)) {
			u->over_quota = u->status.result.why;
			prospect = (struct pins_prospect){ .bytes_left = UINT64_MAX };
		} else if (u->status.result.outcome != PINS_DONE) {
			return refuse(u, UPLOAD_REFUSED, u->status.result.why);
		}
		u->quota_left = prospect.bytes_left;
		u->settings = prospect.settings;
		u->predecessor_nodes = prospect.predecessor_nodes;
	}
	fits(u, r->announced_bytes);
	return true;
}

static const char *command_of(const struct upload_options *o, bool only_hash, struct arena *mem)
{
	if (o->car)
		return "dag/import?pin-roots=false&stats=true";
	if (o->kind != UPLOAD_FILES)
		return arena_printf(mem, "%s/put?pin=false%s",
				    o->kind == UPLOAD_BLOCKS ? "block" : "dag",
				    o->add_query ? o->add_query : "");
	return arena_printf(mem, "add?pin=false&progress=false&wrap-with-directory=%s%s%s",
			    o->wrap ? "true" : "false", only_hash ? "&only-hash=true" : "",
			    import_profile_query(o->profile, o->add_query ? o->add_query : "",
						 mem));
}

bool upload_start(struct upload *u, struct err *err)
{
	const struct upload_request *r = &u->request;
	const struct upload_options *o = &r->options;
	const struct upload_body_options body = {
		slice_str(r->content_type), o->names, o->car, u, take_car_root, take_car_block
	};
	const struct node_needs needs = { .zones = u->settings.zones,
					  .tags = u->settings.peer_tags,
					  .preferred = o->ask.allocations.n > 0
							       ? o->ask.allocations
							       : u->predecessor_nodes,
					  .bytes = stores_nothing(u) ? 0 : r->announced_bytes + 1 };
	struct rand rand;

	assert(is_running(u) && !u->call);
	rand_init_system(&rand);
	if (o->car)
		u->samples = arena_new_array(u->mem, struct cid, SAMPLES_MAX);
	if (((o->car || !o->verbatim) && !upload_body_new(&body, &rand, &u->body, err)) ||
	    !node_pool_borrow(r->pool, &needs, u->mem, &u->loan, err))
		return false;
	if (!u->loan.link)
		return refuse(u, u->loan.never_had_node ? UPLOAD_NO_NODE : UPLOAD_UNAVAILABLE,
			      u->loan.refusal);
	return node_call_open(u->loan.link,
			      &(struct kubo_request){ command_of(o, stores_nothing(u), u->mem),
						      u->body ? upload_body_type(u->body)
							      : r->content_type,
						      ROOT_PIN_IDLE_US },
			      &u->call, err);
}

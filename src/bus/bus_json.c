#include "bus/bus_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "model/cid.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

#define VERSION   2
#define TIME_MAX  (INT64_C(1) << 53)
#define BYTES_MAX (INT64_C(1) << 60)

/* Indexed by the values of the enums. */
static const char *const topics[] = { "pin.request", "pin.assign", "pin.status", "pin.confirm",
				      NULL };
static const char *const actions[] = { "none", "change", "recheck", "peer", "retry", NULL };
static const char *const ops[] = { "unpin", "pin", NULL };
static const char *const modes[] = { "direct", "recursive", NULL };
static const char *const confirmations[] = { "query", "present", "absent", NULL };
static const char *const checks[] = { "pin", "whole", "block", "doubt", NULL };
static const char *const states[] = { "queued", "pinning", "pinned", "error", "unpinned", NULL };
static const char *const failures[] = { "none",    "stalled", "unreachable", "refused", "no-space",
					"invalid", "other",   "denied",      "quota",   NULL };
static const char *const reasons[] = { "none",       "requested", "replaced", "rebalanced",
				       "everywhere", "ended",     "surplus",  "drained",
				       "changed",    "lost",      NULL };

static const char *const partial_states[] = { "unknown",     "none",        "kept",
					      "unprotected", "undecodable", "oversized",
					      "collected",   NULL };
static const char *const fetch_limits[] = { "none", "room", "quota", NULL };
static const char *const results[] = { "none", "intact", "repaired", "skipped", "damaged", NULL };
static const char *const finds[] = { "none", "recursive", "direct", "uploaded", NULL };

const char *bus_topic_name(enum bus_topic topic)
{
	return topics[topic];
}

/* ---- writing ---- */

static void write_partial(struct json_writer *w, struct copy_partial partial)
{
	if (partial.state == PARTIAL_UNKNOWN)
		return;
	json_key_cstr(w, "partial_state", partial_states[partial.state]);
	json_key_cstr(w, "fetch_limit", fetch_limits[partial.limit]);
	json_key_u64(w, "partial_bytes", partial.bytes);
	json_key_u64(w, "min_size", partial.min_size);
}

static void write_observed(struct json_writer *w, const struct copy *c)
{
	json_key_u64(w, "gen", c->state_gen);
	json_key_u64(w, "stamp", c->stamp);
	json_key_cstr(w, "state", states[c->state]);
	json_key_bool(w, "success", c->state == COPY_PINNED || c->state == COPY_UNPINNED);
	json_key_u64(w, "size", c->size);
	json_key_u64(w, "attempt", c->attempts);
	json_key_cstr(w, "failure", failures[c->failure]);
	json_key_str(w, "error", c->error);
	json_key_bool(w, "adopted", c->adopted);
	json_key_i64(w, "next_at", c->next_at);
	json_key_i64(w, "failing_since", c->failing_since);
	json_key_i64(w, "observed_at", c->observed_at);
	if (c->held != HOLDS_NOTHING)
		json_key_cstr(w, "held", modes[c->held == HOLDS_DAG ? PIN_RECURSIVE : PIN_DIRECT]);
	write_partial(w, c->partial);
	if (c->check != CHECK_NONE) {
		json_key_cstr(w, "last_check", results[c->check]);
		json_key_str(w, "finding", c->finding);
	}
	if (c->found != FOUND_NONE)
		json_key_cstr(w, "found", finds[c->found]);
	if (c->is_estimate)
		json_key_bool(w, "is_estimate", true);
}

static void write_assignment(struct json_writer *w, const struct bus_msg *msg)
{
	json_key_cstr(w, "op", ops[msg->copy.desired]);
	json_key_u64(w, "gen", msg->copy.gen);
	json_key_cstr(w, "mode", modes[msg->copy.mode]);
	json_key_i64(w, "priority", msg->copy.priority);
	json_key_cstr(w, "reason", reasons[msg->copy.reason]);
	json_key_i64(w, "assigned_at", msg->copy.assigned_at);
	json_key_str(w, "owner", msg->owner);
	json_key_i64(w, "asked_at", msg->asked_at);
	if (msg->read_first)
		json_key_bool(w, "read_first", true);
	if (msg->root_first)
		json_key_bool(w, "root_first", true);
	if (msg->is_migrated)
		json_key_bool(w, "migrated", true);
	json_key(w, "origins");
	json_begin_array(w);
	for (size_t i = 0; i < msg->origins.n; i++)
		json_str(w, msg->origins.at[i]);
	json_end_array(w);
	if (msg->copy.stamp == 0)
		return;
	json_key(w, "observed");
	json_begin_object(w);
	write_observed(w, &msg->copy);
	json_end_object(w);
}

static void write_confirm(struct json_writer *w, const struct bus_confirm *confirm)
{
	char token[17];

	snprintf(token, sizeof(token), "%016" PRIx64, confirm->token);
	json_key_u64(w, "sender", confirm->sender);
	json_key_cstr(w, "kind", confirmations[confirm->kind]);
	json_key_cstr(w, "mode", modes[confirm->mode]);
	json_key_cstr(w, "token", token);
	if (confirm->check != CONFIRM_PIN)
		json_key_cstr(w, "check", checks[confirm->check]);
}

void bus_json_write(const struct bus_msg *msg, struct buf *out)
{
	struct json_writer w = json_writer(out);
	char text[CID_TEXT_MAX] = "";
	struct err ignored; /* the reader refuses the empty CID */
	struct cid cid;

	if (cid_decode(msg->cid, &cid, &ignored))
		cid_text(&cid, 0, text);
	json_begin_object(&w);
	json_key_cstr(&w, "type", topics[msg->topic]);
	json_key_u64(&w, "v", VERSION);
	json_key_cstr(&w, "cid", text);
	if (msg->topic != BUS_PIN_REQUEST)
		json_key_u64(&w, "peer", msg->peer_no);
	switch (msg->topic) {
	case BUS_PIN_REQUEST:
		json_key_cstr(&w, "action", actions[msg->cause]);
		json_key_i64(&w, "due_at", msg->due_at);
		if (msg->checked)
			json_key_bool(&w, "checked", true);
		break;
	case BUS_PIN_ASSIGN:
		write_assignment(&w, msg);
		break;
	case BUS_PIN_STATUS:
		write_observed(&w, &msg->copy);
		break;
	case BUS_PIN_CONFIRM:
		write_confirm(&w, &msg->confirm);
		break;
	}
	if (!bus_topic_per_peer(msg->topic) && msg->owner.len > 0)
		json_key_str(&w, "owner", msg->owner);
	if (msg->sender_id.len > 0)
		json_key_str(&w, "sender_id", msg->sender_id);
	if (msg->trace.len > 0)
		json_key_str(&w, "traceparent", msg->trace);
	json_end_object(&w);
}

/* ---- reading; after the first error, the functions return zeros ---- */

struct reader {
	const json_t *object;
	struct arena *mem;
	struct err *err;
	bool failed;
};

static void refuse(struct reader *r, const char *name, const char *wanted)
{
	const json_t *value = json_object_get(r->object, name);
	char shown[JSON_SHOWN_MAX];

	if (!r->failed)
		err_set(r->err, ERR_INVALID, "%s is %s; it must be %s", name,
			value ? json_shown(value, shown) : "missing", wanted);
	r->failed = true;
}

static int64_t number(struct reader *r, const char *name, int64_t min, int64_t max)
{
	const json_t *value = json_object_get(r->object, name);
	int64_t n = json_integer_value(value);

	if (json_is_integer(value) && n >= min && n <= max)
		return n;
	refuse(r, name, arena_printf(r->mem, "an integer from %" PRId64 " to %" PRId64, min, max));
	return 0;
}

static struct slice text(struct reader *r, const char *name, size_t max)
{
	const json_t *value = json_object_get(r->object, name);

	if (json_is_string(value) && json_string_length(value) <= max)
		return arena_copy(r->mem, json_slice(value));
	refuse(r, name, arena_printf(r->mem, "a string of at most %zu bytes", max));
	return SLICE_LIT("");
}

static uint8_t choice(struct reader *r, const char *name, const char *const *names)
{
	const char *given = json_string_value(json_object_get(r->object, name));

	for (uint8_t i = 0; given && names[i]; i++)
		if (strcmp(given, names[i]) == 0)
			return i;
	refuse(r, name, "one of the values in the schema");
	return 0;
}

static struct copy_partial read_partial(struct reader *r)
{
	struct copy_partial partial = { .state = choice(r, "partial_state", partial_states) };

	if (partial.state == PARTIAL_UNKNOWN)
		return partial;
	partial.limit = choice(r, "fetch_limit", fetch_limits);
	partial.bytes = (uint64_t)number(r, "partial_bytes", 0, BYTES_MAX);
	partial.min_size = (uint64_t)number(r, "min_size", 0, BYTES_MAX);
	return partial;
}

static struct slice copy_text(struct reader *r, const char *name)
{
	struct slice s = text(r, name, 3 * (size_t)COPY_TEXT_MAX); /* each bad byte became U+FFFD */

	for (size_t end = COPY_TEXT_MAX; s.len > COPY_TEXT_MAX; end--)
		if (end == 0 || (s.ptr[end] & 0xc0) != 0x80)
			s.len = end;
	return s;
}

static void read_observed(struct reader *r, struct copy *c)
{
	c->state_gen = (uint64_t)number(r, "gen", 0, TIME_MAX);
	c->stamp = (uint64_t)number(r, "stamp", 1, TIME_MAX);
	c->state = choice(r, "state", states);
	c->size = (uint64_t)number(r, "size", 0, BYTES_MAX);
	c->attempts = (uint16_t)number(r, "attempt", 0, UINT16_MAX);
	c->failure = choice(r, "failure", failures);
	c->error = copy_text(r, "error");
	c->adopted = json_is_true(json_object_get(r->object, "adopted"));
	c->next_at = number(r, "next_at", 0, TIME_MAX);
	c->failing_since = number(r, "failing_since", 0, TIME_MAX);
	c->observed_at = number(r, "observed_at", 0, TIME_MAX);
	if (json_object_get(r->object, "held"))
		c->held = holding_of_mode(choice(r, "held", modes));
	if (json_object_get(r->object, "partial_state"))
		c->partial = read_partial(r);
	if (json_object_get(r->object, "last_check"))
		c->check = choice(r, "last_check", results);
	if (c->check != CHECK_NONE)
		c->finding = copy_text(r, "finding");
	if (json_object_get(r->object, "found"))
		c->found = choice(r, "found", finds);
	c->is_estimate = json_is_true(json_object_get(r->object, "is_estimate"));
}

static void read_assignment(struct reader *r, struct bus_msg *msg)
{
	const json_t *origins = json_object_get(r->object, "origins");
	const json_t *observed = json_object_get(r->object, "observed");

	msg->copy.desired = choice(r, "op", ops);
	msg->copy.gen = (uint64_t)number(r, "gen", 0, TIME_MAX);
	msg->copy.mode = choice(r, "mode", modes);
	msg->copy.priority = (int32_t)number(r, "priority", INT32_MIN, INT32_MAX);
	msg->copy.reason = choice(r, "reason", reasons);
	msg->copy.assigned_at = number(r, "assigned_at", 0, TIME_MAX);
	msg->owner = text(r, "owner", OWNER_MAX);
	msg->asked_at = number(r, "asked_at", 0, TIME_MAX);
	msg->read_first = json_is_true(json_object_get(r->object, "read_first"));
	msg->root_first = json_is_true(json_object_get(r->object, "root_first"));
	msg->is_migrated = json_is_true(json_object_get(r->object, "migrated"));
	if (!json_is_array(origins))
		refuse(r, "origins", "an array");
	r->failed = r->failed || !json_strings(origins, "origins", PIN_ORIGINS_MAX, r->mem,
					       &msg->origins.at, &msg->origins.n, r->err);
	if (!r->failed)
		msg->origins = slice_list_copy(r->mem, msg->origins);
	if (observed) {
		r->object = observed;
		read_observed(r, &msg->copy);
	}
}

static void read_confirm(struct reader *r, struct bus_confirm *confirm)
{
	const char *token = (const char *)text(r, "token", 16).ptr;

	if (strspn(token, "0123456789abcdef") != 16)
		refuse(r, "token", "16 hex digits");
	confirm->token = strtoull(token, NULL, 16);
	confirm->sender = (uint32_t)number(r, "sender", 1, UINT32_MAX);
	confirm->kind = choice(r, "kind", confirmations);
	confirm->mode = choice(r, "mode", modes);
	if (json_object_get(r->object, "check"))
		confirm->check = choice(r, "check", checks);
}

static void read_message(struct reader *r, struct bus_msg *msg)
{
	struct cid cid;

	(void)number(r, "v", VERSION, VERSION);
	msg->topic = choice(r, "type", topics);
	msg->cid = text(r, "cid", CID_TEXT_MAX);
	r->failed = r->failed || !cid_parse(msg->cid, &cid, NULL, r->err);
	if (r->failed)
		return;
	msg->cid = arena_copy(r->mem, cid_slice(&cid));
	if (!bus_topic_per_peer(msg->topic) && json_object_get(r->object, "owner"))
		msg->owner = text(r, "owner", OWNER_MAX);
	if (json_object_get(r->object, "sender_id"))
		msg->sender_id = text(r, "sender_id", 128);
	if (json_object_get(r->object, "traceparent"))
		msg->trace = text(r, "traceparent", 128);
	if (msg->topic != BUS_PIN_REQUEST)
		msg->copy.peer_no = msg->peer_no = (uint32_t)number(r, "peer", 1, UINT32_MAX);
	switch (msg->topic) {
	case BUS_PIN_REQUEST:
		msg->cause = choice(r, "action", actions);
		msg->due_at = number(r, "due_at", 0, TIME_MAX);
		msg->checked = json_is_true(json_object_get(r->object, "checked"));
		break;
	case BUS_PIN_ASSIGN:
		read_assignment(r, msg);
		break;
	case BUS_PIN_STATUS:
		read_observed(r, &msg->copy);
		break;
	case BUS_PIN_CONFIRM:
		read_confirm(r, &msg->confirm);
		break;
	}
}

static const struct json_limits limits = { .max_bytes = BUS_JSON_MAX, .max_depth = 8 };

bool bus_json_is_outdated(struct slice json)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	json_int_t version;

	if (!json_parse(json, &limits, &doc, &(struct err){ 0 }))
		return false;
	version = json_integer_value(json_object_get(json_root(doc), "v"));
	return version > 0 && version < VERSION;
}

bool bus_json_read(struct slice json, struct arena *mem, struct bus_msg *out, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct reader r = { .mem = mem, .err = err };

	*out = (struct bus_msg){ 0 };
	if (!json_parse(json, &limits, &doc, err))
		return false;
	r.object = json_root(doc);
	read_message(&r, out);
	return !r.failed;
}

bool bus_check_report(const struct bus_msg *msg, int64_t now_us, uint64_t stored, struct err *err)
{
	const struct copy *c = &msg->copy;

	/* They are equal in the report of a stray, which answers no command. */
	if (c->stamp < c->state_gen)
		return err_set(err, ERR_INVALID,
			       "a worker's status report is stale: its version (stamp) must not be "
			       "below that of the command that it answers (gen)");
	if (((int64_t)c->stamp > now_us + BUS_REPORT_AHEAD_US && c->stamp > stored + US_PER_S) ||
	    c->observed_at > now_us + BUS_REPORT_AHEAD_US)
		return err_set(
			err, ERR_INVALID,
			"the report is dated more than two days ahead; set the worker's clock");
	return true;
}

/* The attention list: GET /v1/attention, and /v1/summary with the figures that follow it. */
#include "backup/sender.h"
#include "role/api/pin_json.h"
#include "role/api/v1/v1_risks.h"
#include "service/lost_server.h"
#include "service/node_checks.h"
#include "service/offsite_state.h"

#define SUMMARY_EXAMPLES 5

/* A switch, so that the compiler asks for the action of a new type. */
static enum action action_to_see(enum subject_type type)
{
	switch (type) {
	case SUBJECT_NODE:
	case SUBJECT_CHECK:
	case SUBJECT_JOB:
	case SUBJECT_CERTIFICATE:
	case SUBJECT_OBJECTIVE:
	case SUBJECT_WORKER:
		return ACTION_CLUSTER_READ;
	case SUBJECT_OWNER:
		return ACTION_USAGE_READ;
	case SUBJECT_INVOICE:
	case SUBJECT_TRANSFER:
		return ACTION_BILLING_READ;
	case SUBJECT_WEBHOOK:
		return ACTION_WEBHOOKS_READ;
	case SUBJECT_PIN:
	case SUBJECT_COPY:
	case SUBJECT_FOLLOW:
	case SUBJECT_TYPES:
		break;
	}
	return ACTION_PINS_READ;
}

static bool may_see(struct call *c, const struct subject *subject, bool *out, struct err *err)
{
	return call_may(c, action_to_see(subject->type),
			subject->owner.len > 0 ? subject->owner : ALL_OWNERS, out, err);
}

/* The list of an owner, or with an empty one of the service.  What it may not read is counted, but not named. */
static bool read_list(struct call *c, struct slice owner, struct attention_list *out,
		      struct err *err)
{
	*out = attention_read(c->api->options.attention, owner, c->mem);
	for (size_t i = 0; i < out->items.n; i++) {
		struct attention_item *item = &out->items.at[i];
		size_t kept = 0;
		bool visible;

		for (size_t k = 0; k < item->n_subjects; k++) {
			if (!may_see(c, &item->subjects[k], &visible, err))
				return false;
			if (visible)
				item->subjects[kept++] = item->subjects[k];
		}
		item->n_subjects = kept;
	}
	return true;
}

static void write_subjects(struct json_writer *w, const char *key, bool typed,
			   const struct subject *subjects, size_t n)
{
	json_key(w, key);
	json_begin_array(w);
	for (size_t i = 0; i < n; i++) {
		const struct subject *s = &subjects[i];

		json_begin_object(w);
		if (typed)
			json_key_cstr(w, "type", subject_type_name(s->type));
		json_key_str(w, "id", s->id);
		json_key_str_if(w, "owner", s->owner);
		json_key_str_if(w, "cid", s->cid);
		json_key_str_if(w, "name", s->name);
		json_key_str_if(w, "detail", s->detail);
		json_key_str_if(w, "remedy", s->remedy);
		json_end_object(w);
	}
	json_end_array(w);
}

static void write_item(struct json_writer *w, const struct attention_item *item, bool lacks_rights)
{
	json_begin_object(w);
	json_key_cstr(w, "code", attention_kind(item->code)->name);
	json_key_cstr(w, "severity", severity_name(item->severity));
	json_key_cstr(w, "message", item->message);
	json_key_u64(w, "count", item->count);
	if (item->at_least)
		json_key_bool(w, "at_least", true);
	write_subjects(w, "affected", true, item->subjects, item->n_subjects);
	json_key_cstr(w, "command", item->command);
	if (lacks_rights && attention_kind(item->code)->needs_admin)
		json_key_bool(w, "needs_admin", true);
	json_end_object(w);
}

bool v1_attention(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct attention_list list;
	bool of_service, reads_all = true;

	/* The route's own decision omits the roles of a key whose scope was enough. */
	if (!call_may(c, ACTION_CLUSTER_READ, ALL_OWNERS, &of_service, err) ||
	    !read_list(c, of_service ? SLICE_LIT("") : c->owner, &list, err))
		return false;
	if (of_service && !call_may(c, ACTION_PINS_READ, ALL_OWNERS, &reads_all, err))
		return false;
	json_begin_object(&w);
	json_key_bool(&w, "whole_service", of_service);
	json_key(&w, "items");
	json_begin_array(&w);
	for (size_t i = 0; i < list.items.n; i++)
		write_item(&w, &list.items.at[i], !reads_all);
	json_end_array(&w);
	json_key_bool(&w, "complete", list.complete);
	json_end_object(&w);
	return reply_json(c, 200);
}

static struct documents docs_of(const struct call *c)
{
	return (struct documents){ .store = c->api->options.store, .clock = c->api->options.clock };
}

static bool dismiss_lost_server(struct call *c, struct err *err)
{
	return lost_server_dismiss(c->api->options.store, err);
}

static bool dismiss_offsite(struct call *c, struct err *err)
{
	const struct documents docs = docs_of(c);

	return offsite_status_dismiss(&docs, err);
}

static bool dismiss_corrupt_blocks(struct call *c, struct err *err)
{
	const struct documents docs = docs_of(c);
	struct worker_node node;
	struct peer_row *rows;
	size_t n;

	if (!store_peers(docs.store, c->mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!nodes_get(c->api->options.nodes, rows[i].peer_no, &node) ||
		    node.corrupt_blocks == 0)
			continue;
		if (!node_findings_dismiss(
			    &docs, rows[i].peer_no,
			    (struct node_dismissed){ .corrupt_blocks = node.corrupt_blocks }, err))
			return false;
	}
	return true;
}

/* Only on the nodes that have it now, so that a later node is reported again. */
static bool dismiss_check(struct call *c, enum node_check check, struct err *err)
{
	const struct node_dismissed more = { .checks = UINT32_C(1) << check };
	const struct documents docs = docs_of(c);
	struct node_findings *all;
	size_t n;

	if (!node_findings_list(&docs, c->mem, &all, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (node_check_needs_attention(&all[i], check) &&
		    !node_findings_dismiss(&docs, all[i].peer, more, err))
			return false;
	return true;
}

static bool dismiss_unfindable(struct call *c, struct err *err)
{
	return dismiss_check(c, NODE_CHECK_FINDABLE, err);
}

static bool dismiss_no_browsers(struct call *c, struct err *err)
{
	return dismiss_check(c, NODE_CHECK_BROWSERS, err);
}

bool v1_dismiss_attention(struct call *c, struct err *err)
{
	static const struct {
		enum attention_code code;
		typeof(dismiss_lost_server) *dismiss;
	} items[] = {
		{ .code = ATTENTION_SERVERS_MISSING, .dismiss = dismiss_lost_server },
		{ .code = ATTENTION_OFFSITE_TURNED_OFF, .dismiss = dismiss_offsite },
		{ .code = ATTENTION_NODES_CORRUPT_BLOCKS, .dismiss = dismiss_corrupt_blocks },
		{ .code = ATTENTION_NODES_UNFINDABLE, .dismiss = dismiss_unfindable },
		{ .code = ATTENTION_NODES_NO_BROWSERS, .dismiss = dismiss_no_browsers },
	};

	for (size_t i = 0; i < ARRAY_LEN(items); i++) {
		const char *code = attention_kind(items[i].code)->name;

		if (!slice_eq_str(c->params[0], code))
			continue;
		if (!items[i].dismiss(c, err))
			return false;
		order_log(c, "dismiss", code, "", "");
		reply_when_durable(c, store_mark(c->api->options.store));
		return reply_empty(c, 204);
	}
	return reply_error(c, API_INVALID,
			   "Only servers_missing, offsite_turned_off, nodes_corrupt_blocks, "
			   "nodes_unfindable and nodes_no_browser_address can be dismissed. Every "
			   "other item ends when its cause is removed.");
}

static void write_danger(struct json_writer *w, const char *key, struct attention_items items,
			 enum attention_code code)
{
	static const struct attention_item none;
	const struct attention_item *item = &none;

	for (size_t i = 0; i < items.n; i++)
		if (items.at[i].code == code)
			item = &items.at[i];
	json_key(w, key);
	json_begin_object(w);
	json_key_u64(w, "count", item->count);
	write_subjects(w, "examples", false, item->subjects,
		       item->n_subjects < SUMMARY_EXAMPLES ? item->n_subjects : SUMMARY_EXAMPLES);
	json_end_object(w);
}

static bool write_nodes(struct call *c, struct json_writer *w, struct err *err)
{
	uint64_t members = 0, up = 0, used = 0, free = 0;
	struct node_list nodes;

	if (!v1_read_nodes(c, &nodes, err))
		return false;
	for (size_t i = 0; i < nodes.n; i++) {
		const struct peer_row *row = &nodes.rows[i];

		members += row->wish != PEER_FORGOTTEN;
		if (!node_list_is_up(row, nodes))
			continue;
		up++;
		used += row->used_bytes;
		if (free < KUBO_STORAGE_UNLIMITED)
			free += row->free_bytes;
	}
	json_key(w, "nodes");
	json_begin_object(w);
	json_key_u64(w, "total", members);
	json_key_u64(w, "up", up);
	json_key_u64(w, "used_bytes", used);
	json_key_u64(w, "free_bytes", free);
	json_end_object(w);
	return true;
}

static void write_copies(struct call *c, struct json_writer *w)
{
	const struct backlog_sample copies = attention_copies(c->api->options.attention);

	if (!copies.is_counted)
		return;
	json_key(w, "copies");
	json_begin_object(w);
	json_key_u64(w, "pinned", copies.pinned);
	json_key_u64(w, "missing", copies.waiting);
	json_key_bool(w, "estimated", copies.is_estimate);
	json_end_object(w);
}

static bool write_backup(struct call *c, struct json_writer *w, struct err *err)
{
	int64_t last_us;

	if (!c->api->options.store_dir)
		return true;
	if (!backup_last_time(c->api->options.store, &last_us, err))
		return false;
	json_key(w, "backup");
	json_begin_object(w);
	json_key_time_if(w, "last", last_us);
	json_end_object(w);
	return true;
}

bool v1_summary(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	const struct slice everybody = { 0 };
	struct attention_list list;
	struct owner_usage usage;

	if (!store_usage(c->api->options.store, everybody, &usage, err) ||
	    !read_list(c, everybody, &list, err))
		return false;
	json_begin_object(&w);
	v1_write_totals(&w, &usage);
	write_copies(c, &w);
	if (!write_nodes(c, &w, err) || !write_backup(c, &w, err))
		return false;
	write_danger(&w, "lost", list.items, ATTENTION_PINS_LOST);
	write_danger(&w, "unavailable", list.items, ATTENTION_PINS_UNAVAILABLE);
	write_danger(&w, "damaged", list.items, ATTENTION_PINS_DAMAGED);
	json_key_bool(&w, "complete", list.complete);
	json_end_object(&w);
	return reply_json(c, 200);
}

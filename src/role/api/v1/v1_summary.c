/* What needs attention in the whole service: GET /v1/summary and /v1/billing/overdue. */
#include "role/api/pin_json.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_risks.h"
#include "service/billing/open_invoices.h"
#include "service/endangered.h"

void v1_write_totals(struct json_writer *w, const struct owner_usage *usage)
{
	json_key(w, "pins");
	json_begin_object(w);
	for (unsigned i = 0; i < STATUS_COUNT; i++)
		json_key_u64(w, pin_status_name((enum pin_status)i), usage->pins[i]);
	json_end_object(w);
	json_key_u64(w, "bytes", usage->bytes);
}

static void write_danger(struct json_writer *w, const struct endangered *found, enum danger danger)
{
	json_key(w, danger_name(danger));
	json_begin_object(w);
	json_key_u64(w, "count", found->counts[danger]);
	json_key(w, "examples");
	json_begin_array(w);
	for (size_t i = 0; i < found->counts[danger] && i < ENDANGERED_SHOWN; i++) {
		const struct endangered_pin *pin = &found->shown[danger][i];
		char id[ULID_TEXT_MAX];

		ulid_text(&pin->id, id);
		json_begin_object(w);
		json_key_cstr(w, "id", id);
		json_key_str(w, "owner", pin->owner);
		json_key_cid(w, pin->cid, pin->cid_base);
		json_key_str_if(w, "name", pin->name);
		json_end_object(w);
	}
	json_end_array(w);
	json_end_object(w);
}

bool v1_summary(struct call *c, struct err *err)
{
	struct store *store = c->api->options.store;
	struct json_writer w = reply_writer(c);
	const struct slice everybody = { 0 };
	struct endangered found;
	struct owner_usage usage;
	struct node_list nodes;

	if (!v1_read_nodes(c, &nodes, err) || !store_usage(store, everybody, &usage, err) ||
	    !endangered_find(store, nodes, c->mem, &found, err))
		return false;
	json_begin_object(&w);
	v1_write_totals(&w, &usage);
	for (enum danger danger = 0; danger < DANGER_NONE; danger++)
		write_danger(&w, &found, danger);
	json_key_bool(&w, "complete", found.complete);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool count_overdue(void *count, const struct open_invoice *entry, struct err *err UNUSED)
{
	*(json_int_t *)count += entry->summary.overdue;
	return true;
}

/* Reads the queue of unsettled invoices, as the metric does, instead of each owner's ledger. */
bool v1_count_overdue(struct call *c, struct err *err)
{
	json_int_t count = 0;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	return open_invoices_each(DOCS(c), count_overdue, &count, err) &&
	       reply_new(c, json_pack("{sI}", "invoices", count));
}

#include "role/api/v1/v1_kept.h"

#include "role/api/kept_copies.h"
#include "role/api/pin_reply.h"
#include "store/damage_index.h"
#include "store/kept.h"
#include "store/shown.h"

bool v1_write_kept(struct call *c, struct json_writer *w, const struct owner_pin *row,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct store *store = c->api->options.store;
	const struct owner_pin *keeper;
	bool lost;

	if (!store_find_keeper(store, request_ref_of_row(row), mem, &keeper, err) ||
	    !store_pin_is_lost(store, row, &lost, err))
		return false;
	json_begin_object(w);
	v1_write_content(w, row);
	json_key_str(w, "owner", row->owner);
	json_key_cstr(w, "status", "kept");
	json_key_u64(w, "pinned_copies", shown_pinned(row));
	if (keeper)
		json_key_ulid(w, "kept_by", &keeper->request_id);
	if (lost)
		json_key_bool(w, "lost", true);
	json_end_object(w);
	return true;
}

bool v1_remove_kept(struct call *c, struct err *err)
{
	struct pin_reply reply = { .call = c, .status = 204 };
	const struct pins_call call = call_pins(c);
	struct ulid id;

	if (!call_ulid(c, &id))
		return true;
	if (!pins_remove_kept(c->api->options.pins, &call, id, c->mem, &reply.result, &reply.mark,
			      err))
		return false;
	if (reply.result.outcome == PINS_NOT_FOUND)
		return reply_missing(c, "kept content");
	if (reply.result.outcome == PINS_PRECONDITION)
		return reply_error(c, API_CONFLICT, reply.result.why);
	kept_copies_headers(c, &reply.result);
	return pin_reply_result(&reply);
}

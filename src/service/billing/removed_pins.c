#include "service/billing/removed_pins.h"

#include "model/cid.h"
#include "model/pin.h"
#include "service/fields.h"

static json_t *string_of(struct slice text)
{
	return json_stringn(text.len > 0 ? (const char *)text.ptr : "", text.len);
}

static void set_list(json_t *object, const char *name, struct slice_list list)
{
	if (list.n > 0)
		json_object_set_new(object, name, json_array());
	for (size_t i = 0; i < list.n; i++)
		json_array_append_new(json_object_get(object, name), string_of(list.at[i]));
}

static json_t *request_of(const struct owner_pin *pin, const char *cid)
{
	json_t *request = json_pack("{sssssi}", "cid", cid, "mode",
				    pin->mode == PIN_DIRECT ? "direct" : "recursive", "priority",
				    pin->priority);

	if (pin->name.len > 0)
		json_object_set_new(request, "name", string_of(pin->name));
	set_list(request, "tags", pin->tags);
	set_list(request, "zones", pin->zones);
	set_list(request, "peer_tags", pin->peer_tags);
	set_list(request, "origins", pin->origins);
	if (pin->meta.n > 0)
		json_object_set_new(request, "meta", json_object());
	for (size_t i = 0; i < pin->meta.n; i++)
		json_object_setn_new(json_object_get(request, "meta"),
				     (const char *)pin->meta.at[i].key.ptr, pin->meta.at[i].key.len,
				     string_of(pin->meta.at[i].value));
	json_object_set_new(request, "replicas",
			    pin->rf_min == REPLICAS_EVERYWHERE
				    ? json_string("all")
				    : json_pack("{sisi}", "min", pin->rf_min, "max", pin->rf_max));
	if (pin->expires_at)
		json_object_set_new(request, "expires", doc_time(pin->expires_at));
	return request;
}

bool removed_pins_add(const struct documents *docs, const struct owner_pin *pin, struct err *err)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX];
	CLEANUP(json_decref) json_t *body = NULL;
	struct cid cid;

	if (!cid_decode(pin->cid, &cid, err))
		return false;
	cid_text(&cid, (char)pin->cid_base, text);
	ulid_text(&pin->request_id, id);
	body = json_pack("{soso}", "removed", doc_time(clock_wall_us(docs->clock)), "pin",
			 request_of(pin, text));
	return documents_put(docs,
			     (struct doc_name){ DOCUMENT_REMOVED_PIN, pin->owner, slice_str(id) },
			     body, 0, err);
}

bool removed_pins_list(const struct documents *docs, struct slice owner, struct slice after,
		       size_t limit, json_t **out, struct err *err)
{
	return documents_list(docs, (struct doc_name){ DOCUMENT_REMOVED_PIN, owner, after }, limit,
			      out, err);
}

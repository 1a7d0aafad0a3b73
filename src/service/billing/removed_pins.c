#include "service/billing/removed_pins.h"

#include "interop/settings_json.h"
#include "model/cid.h"
#include "model/pin.h"
#include "service/fields.h"

static json_t *request_of(const struct owner_pin *pin, const char *cid)
{
	const bool everywhere = pin->rf_min == REPLICAS_EVERYWHERE;
	CLEANUP(buf_free) struct buf text = { 0 };
	struct json_writer w = json_writer(&text);
	unsigned shown = settings_json_shown(&pin->settings);

	json_begin_object(&w);
	json_key_cstr(&w, "cid", cid);
	json_key_cstr(&w, "mode", pin->mode == PIN_DIRECT ? "direct" : "recursive");
	if (everywhere) {
		json_key_cstr(&w, "replicas", "all");
		shown &= ~(unsigned)SETTING_REPLICAS;
	}
	settings_json_write(&w, &pin->settings, shown);
	json_end_object(&w);
	return json_loadb((const char *)text.ptr, text.len, JSON_ALLOW_NUL, NULL);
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

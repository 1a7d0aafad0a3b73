/* The steps of a verb that write the caller's audit record. */
#include "interop/settings_json.h"
#include "model/time_text.h"
#include "service/pins/pin_verb.h"
#include "json/json_writer.h"

void pins_add_line(struct buf *out, const struct ulid *id, struct slice cid)
{
	char id_text[ULID_TEXT_MAX] = "", text[CID_TEXT_MAX] = "";
	struct err ignored;
	struct cid decoded;

	if (id)
		ulid_text(id, id_text);
	if (cid.len > 0 && cid_decode(cid, &decoded, &ignored))
		cid_text(&decoded, cid_version(&decoded) == 0 ? CID_BASE_V0 : 'b', text);
	buf_printf(out, "%s%s%s%s", out->len > 0 ? "\n" : "", id_text, id && *text ? " " : "",
		   id || *text ? text : "-");
}

/* Appends the settings of `pin` that differ from those of `other`, as JSON.  Of the metadata, which
 * can be large, it gives the keys. */
static void add_settings(struct buf *out, const struct owner_pin *pin,
			 const struct owner_pin *other)
{
	const unsigned own_form = SETTING_EXPIRY | SETTING_REPLICAS | SETTING_META;
	const unsigned differ = pin_settings_diff(&pin->settings, &other->settings);
	struct json_writer w = json_writer(out);
	char expires[TIME_TEXT_MAX] = "never";

	if (pin->expires_at)
		time_text_us(pin->expires_at, expires);
	json_begin_object(&w);
	if (differ & SETTING_EXPIRY)
		json_key_cstr(&w, "expires", expires);
	if (differ & SETTING_REPLICAS) {
		json_key_i64(&w, "min_replicas", pin->rf_min);
		json_key_i64(&w, "max_replicas", pin->rf_max);
	}
	settings_json_write(&w, &pin->settings, differ & ~own_form);
	if (differ & (SETTING_META | SETTING_GATEWAY)) {
		json_key(&w, "meta_keys");
		json_begin_array(&w);
		for (size_t i = 0; i < pin->meta.n; i++)
			json_str(&w, pin->meta.at[i].key);
		json_end_array(&w);
	}
	json_end_object(&w);
}

static void add_line(struct buf *out, const struct entry *e, const struct ulid *request_id)
{
	char id[ULID_TEXT_MAX];

	pins_add_line(out, request_id, e->item.cid);
	if (e->result->replayed) {
		buf_add_str(out, " replayed");
	} else if (e->row && e->item.verb == VERB_CREATE) {
		ulid_text(&e->about, id);
		buf_printf(out, " replaces %s", id);
	} else if (e->row && e->result->pin && e->item.verb == VERB_REVISE) {
		buf_add_str(out, " was ");
		add_settings(out, e->row, e->result->pin);
		buf_add_str(out, " now ");
		add_settings(out, e->result->pin, e->row);
	}
}

bool verb_carry_record(struct verb_call *v, struct cid_change *change, struct err *err)
{
	const struct pins_guard *guard = &v->call->guard;
	const struct entry *e = &v->entries[0];
	CLEANUP(buf_free) struct buf pins = { 0 };

	if (!v->may_carry_record || v->n > 1 || !guard->prepare || e->item.outcome != PINS_DONE ||
	    !store_is_atomic(v->pins->options.store))
		return true;
	add_line(&pins, e, &e->item.id);
	v->carries_record =
		guard->prepare(guard->ctx, buf_slice(&pins), v->mem, &change->event, err);
	return v->carries_record;
}

bool verb_record(struct verb_call *v, struct err *err)
{
	const struct pins_guard *guard = &v->call->guard;
	CLEANUP(buf_free) struct buf pins = { 0 };

	for (size_t i = 0; i < v->n && guard->record && !v->carries_record; i++)
		if (v->entries[i].result->outcome == PINS_DONE)
			add_line(&pins, &v->entries[i], &v->entries[i].result->request_id);
	return pins.len == 0 || guard->record(guard->ctx, buf_slice(&pins), v->mem, err);
}

static void record_outcome(struct verb_call *v, enum pins_outcome outcome, const struct err *fault)
{
	static const struct ulid none;
	CLEANUP(buf_free) struct buf pins = { 0 };

	for (const struct entry *e = v->entries; e < v->entries + v->n; e++)
		if (e->result->outcome == outcome)
			pins_add_line(&pins, ulid_cmp(&e->about, &none) != 0 ? &e->about : NULL,
				      e->item.cid.len > 0 ? e->item.cid : e->asked_cid);
	if (pins.len > 0)
		v->call->guard.failed(v->call->guard.ctx, buf_slice(&pins), outcome, fault);
}

void verb_record_failures(struct verb_call *v, const struct err *fault)
{
	if (!v->call->guard.failed)
		return;
	if (fault)
		record_outcome(v, PINS_DONE, fault);
	for (enum pins_outcome outcome = 0; outcome < PINS_OUTCOMES; outcome++)
		if (outcome != PINS_DONE && outcome != PINS_FORBIDDEN)
			record_outcome(v, outcome, NULL);
}

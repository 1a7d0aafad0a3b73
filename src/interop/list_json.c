/* list_json.c -- JSON entries of a list: the bulk API's own objects and the listings of IPFS tools. */
#include "interop/flag_names.h"
#include "interop/list_parts.h"
#include "json/json_reader.h"

static struct slice text_of(const json_t *object, const char *name)
{
	const json_t *value = json_object_get(object, name);

	if (json_is_object(value)) /* a CID as {"/": "..."} */
		value = json_object_get(value, "/");
	return json_slice(value);
}

/* {"Cid", "Type", "Name"} of `ipfs pin ls`, `ipfs pin remote ls` and `ipfs add`. */
static void read_kubo(struct list_reader *r, struct slice cid, const json_t *object)
{
	json_t *fields = json_object();

	list_set(fields, "mode", text_of(object, "Type"));
	list_set(fields, "name", text_of(object, "Name"));
	if (json_object_size(object) > json_object_size(fields) + 2 ||
	    json_object_get(object, "Status"))
		list_note(r, "Read only the CID, type and name of Kubo's listing");
	list_emit(r, cid, fields);
}

static void read_cluster(struct list_reader *r, const json_t *object)
{
	const json_t *depth = json_object_get(object, "max_depth");
	json_t *fields = json_object();

	list_set(fields, "name", text_of(object, "name"));
	if (depth ? json_is_integer(depth) && json_integer_value(depth) == 0
		  : slice_eq_str(text_of(object, "mode"), "direct"))
		list_set(fields, "mode", SLICE_LIT("direct"));
	if (r->use == LIST_PIN_ADD)
		list_note(r, "Read only the CID, name and mode. To keep the other fields, pass "
			     "this file to "
			     "`pinfold store import`");
	list_emit(r, text_of(object, "cid"), fields);
}

/* Whether this is a row of a Pinfold listing.  Kept content has no revision. */
static bool is_listed(const json_t *object)
{
	if (!json_object_get(object, "id"))
		return false;
	return json_object_get(object, "revision") ||
	       slice_eq_str(text_of(object, "status"), "kept");
}

/* Removes what a Pinfold listing says about a pin's state, which a new pin cannot be given. */
static void drop_state(struct list_reader *r, json_t *fields)
{
	static const char *const state[] = { "status",
					     "created",
					     "source_created",
					     "size",
					     "size_estimated",
					     "copies",
					     "pinned_copies",
					     "revision",
					     "missing_copies",
					     "lacks_minimum",
					     "kept",
					     "had_content",
					     "entry",
					     "kept_by",
					     "left_out",
					     "lost",
					     "url",
					     "other_roots",
					     "unfinished",
					     "offsite",
					     "origin_status" };

	for (size_t i = 0; i < ARRAY_LEN(state); i++)
		json_object_del(fields, state[i]);
	json_object_del(fields, "id");
	if (json_object_del(fields, "owner") == 0 && r->use == LIST_PIN_ADD)
		list_note(r, "Ignored the owner; `pinfold store import` keeps it");
	if (r->use == LIST_PIN_ADD)
		list_note(r, "Ignored the ID and state that the pins had in the listing");
}

/* An object of the bulk API, or a pin as Pinfold lists it. */
static void read_native(struct list_reader *r, json_t *object)
{
	static const char *const targets[][3] = {
		[LIST_PIN_ADD] = { "cid" },
		[LIST_PIN_RM] = { "id", "requestid", "cid" },
		[LIST_DENY] = { "cid", "digest" },
	};
	json_t *fields = json_copy(object), *value;
	struct slice target = { 0 };
	const char *name;
	void *next;

	if (is_listed(object))
		drop_state(r, fields);
	json_object_foreach_safe(fields, next, name,
				 value) if (json_is_null(value) &&
					    strcmp(name, "expires") !=
						    0) /* there it means "never" */
		json_object_del(fields, name);
	for (size_t i = 0; i < ARRAY_LEN(targets[0]) && targets[r->use][i]; i++) {
		if (target.len == 0)
			target = text_of(object, targets[r->use][i]);
		json_object_del(fields, targets[r->use][i]);
	}
	if (r->use == LIST_DENY && target.len == 0 && text_of(object, "anchor").len > 0) {
		/* An entry of Bad Bits in its JSON form. */
		target = slice_str(
			arena_printf(r->mem, "//%.*s", SLICE_FMT(text_of(object, "anchor"))));
		json_object_del(fields, "anchor");
	}
	flag_names_convert(fields);
	list_emit(r, text_trim(target), fields);
}

/* One pin in any of the known shapes. */
static void read_pin(struct list_reader *r, json_t *value, bool foreign)
{
	json_t *psa_pin =
		json_object_get(value, "requestid") ? json_object_get(value, "pin") : NULL;
	char shown[JSON_SHOWN_MAX];

	if (json_is_string(value))
		list_emit(r, text_trim(json_slice(value)), NULL);
	else if (!json_is_object(value))
		list_refuse(r, "Expected a CID or an object, but found %s.",
			    json_shown(value, shown));
	else if (json_object_get(value, "Cid") || json_object_get(value, "Hash"))
		read_kubo(r, text_of(value, json_object_get(value, "Cid") ? "Cid" : "Hash"), value);
	else if (json_object_get(value, "replication_factor_min") ||
		 json_object_get(value, "peer_map"))
		read_cluster(r, value);
	else if (list_provider_is_pin(value) || (foreign && !psa_pin))
		list_provider_pin(r, value);
	else if (json_is_object(psa_pin) &&
		 list_is_unpinned_status(json_slice(json_object_get(value, "status"))) &&
		 list_skips_unpinned(r))
		return;
	else
		read_native(r, json_is_object(psa_pin) && r->use != LIST_PIN_RM ? psa_pin : value);
}

/* A pin, or a whole listing: {"Keys": {...}} of Kubo, or a page of any service. */
static void read_value(struct list_reader *r, json_t *value)
{
	bool foreign = false, more = false;
	json_t *keys = json_object_get(value, "Keys"), *page = list_page(value, &foreign, &more),
	       *pin;
	const char *cid;
	size_t i;

	if (json_is_object(keys) && !json_object_get(value, "cid")) {
		json_object_foreach(keys, cid, pin) read_kubo(r, slice_str(cid), pin);
	} else if (json_is_array(page)) {
		json_array_foreach(page, i, pin) read_pin(r, pin, foreign);
		r->lacks_pages |= more;
		if (more)
			list_note(r, "Read one page of a longer listing");
	} else {
		read_pin(r, page ? page : value, page != NULL);
	}
}

void list_json_value(struct list_reader *r, struct slice text)
{
	json_error_t error;
	json_t *value = json_loadb((const char *)text.ptr, text.len,
				   JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);

	if (value)
		read_value(r, value);
	else
		list_refuse(r, "Invalid JSON: %s.", error.text);
	json_decref(value);
}

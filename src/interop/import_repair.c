#include "interop/import_repair.h"

#include <stdlib.h>

#include "interop/cluster_pin_json.h"

/* The members that only Pinfold has, such as `expires` and `tags`, are never dropped: the pin is refused instead. */
static const char *const optional[] = { "name",        "metadata",   "meta",      "origins",
					"allocations", "pin_update", "reference", "timestamp",
					"created",     "expire_at",  "shard_size" };

struct repair {
	struct arena *mem;
	int64_t now_us;
	const char *warning;
};

static void warn(struct repair *r, const char *what)
{
	r->warning = r->warning ? arena_printf(r->mem, "%s; %s", r->warning, what) : what;
}

/* Texts in the store cannot contain NUL.  The replacement character has an escape of equal length. */
static struct slice replace_nul(struct repair *r, struct slice text)
{
	char *copy = arena_alloc(r->mem, text.len + 1);
	bool found = false;

	for (size_t i = 0; i < text.len; i++)
		copy[i] = (char)text.ptr[i];
	for (size_t i = 0; i < text.len; i++) {
		if (copy[i] != '\\' || strncmp(copy + ++i, "u0000", 5) != 0)
			continue;
		copy[i + 1] = copy[i + 2] = copy[i + 3] = 'f';
		copy[i + 4] = 'd';
		found = true;
	}
	if (found)
		warn(r, "replaced NUL characters with U+FFFD");
	return SLICE_OF(copy, text.len);
}

static bool read_object(const json_t *object, int64_t now_us, struct arena *mem,
			struct import_pin *out, struct err *err)
{
	char *text = json_dumps(object, JSON_COMPACT);
	bool ok = import_pin_read(slice_str(text ? text : ""), now_us, mem, out, err);

	free(text);
	return ok;
}

/* Whether a pin with only this member can be read.  Takes over the reference to `value`. */
static bool is_usable(const char *name, json_t *value, struct err *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *alone = json_pack("{ssso}", "cid", "bafkqaaa", name, value);
	struct import_pin pin;
	bool ok = read_object(alone, 0, mem, &pin, why);

	json_decref(alone);
	return ok;
}

/* The entries of an array or object that are usable by themselves, or NULL for other values. */
static json_t *usable_entries(const char *name, json_t *value)
{
	json_t *kept = json_is_array(value)    ? json_array()
		       : json_is_object(value) ? json_object()
					       : NULL;
	struct err ignored;
	const char *key;
	json_t *entry;
	size_t i;

	json_array_foreach(value, i, entry) if (is_usable(name, json_pack("[O]", entry), &ignored))
		json_array_append(kept, entry);
	json_object_foreach(value, key, entry)
	{
		if (json_object_size(kept) < PIN_META_MAX && json_is_string(entry))
			json_object_set(kept, key, entry);
	}
	return kept;
}

static void repair_member(struct repair *r, json_t *object, const char *name)
{
	json_t *value = json_object_get(object, name), *kept;
	struct err why, ignored;

	if (!value || is_usable(name, json_incref(value), &why))
		return;
	kept = usable_entries(name, value);
	if (kept && is_usable(name, json_incref(kept), &ignored)) {
		json_object_set(object, name, kept);
		warn(r, arena_printf(r->mem, "dropped entries of %s (%s)", name, why.text));
	} else {
		json_object_del(object, name);
		warn(r, arena_printf(r->mem, "dropped %s (%s)", name, why.text));
	}
	json_decref(kept);
}

static bool read_repaired(struct repair *r, struct slice text, struct import_pin *out,
			  struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;

	if (!cluster_pin_json_parse(replace_nul(r, text), &doc, err))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(optional); i++)
		repair_member(r, json_root_to_change(doc), optional[i]);
	return read_object(json_root(doc), r->now_us, r->mem, out, err);
}

/* An opt-out of the gateway always stays. */
static void fit_metadata(struct repair *r, struct pair_list *meta)
{
	const bool opts_out = pin_meta_opts_out(*meta);
	size_t bytes = opts_out ? strlen(PIN_META_GATEWAY "off") : 0, kept = 0;

	for (size_t i = 0; i < meta->n; i++) {
		const bool is_opt_out = opts_out && slice_eq_str(meta->at[i].key, PIN_META_GATEWAY);
		const size_t size = is_opt_out ? 0 : meta->at[i].key.len + meta->at[i].value.len;

		if (bytes + size > PIN_META_BYTES_MAX)
			continue;
		bytes += size;
		meta->at[kept++] = meta->at[i];
	}
	if (kept < meta->n)
		warn(r, arena_printf(r->mem,
				     "dropped %zu metadata entries to fit the limit of %d bytes",
				     meta->n - kept, PIN_META_BYTES_MAX));
	meta->n = kept;
}

bool import_pin_repair(struct slice text, int64_t now_us, struct arena *mem, struct import_pin *out,
		       const char **warning, struct err *err)
{
	struct repair r = { .mem = mem, .now_us = now_us };

	if (!import_pin_read(text, now_us, mem, out, err) && !read_repaired(&r, text, out, err))
		return false;
	if (out->unread)
		warn(&r, out->unread);
	fit_metadata(&r, &out->pin.metadata);
	*warning = r.warning;
	return true;
}

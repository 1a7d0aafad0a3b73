/* list_entry.c -- turns what a list names into the entry that its command needs. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "interop/list_parts.h"
#include "model/cid_ref.h"
#include "model/deny_key.h"
#include "model/root_block.h"
#include "model/ulid.h"

static size_t find_note(const struct list_reader *r, const char *text)
{
	size_t i = 0;

	while (i < r->n_notes && strcmp(r->notes[i].text, text) != 0)
		i++;
	return i;
}

void list_note(struct list_reader *r, const char *fmt, ...)
{
	struct list_note note = { .first_line = r->line };
	size_t i;
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(note.text, sizeof(note.text), fmt, args);
	va_end(args);
	i = find_note(r, note.text);
	if (i == r->n_notes &&
	    i >= LIST_NOTES_MAX - 1) { /* the last one stands for all further kinds */
		(void)snprintf(note.text, sizeof(note.text), "Ignored other fields");
		i = LIST_NOTES_MAX - 1;
	}
	if (i == r->n_notes)
		r->notes[r->n_notes++] = note;
	r->notes[i].count++;
}

void list_refuse(struct list_reader *r, const char *fmt, ...)
{
	char why[400];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(why, sizeof(why), fmt, args);
	va_end(args);
	r->handler.refused(r->handler.ctx, r->line, why);
}

static bool is_cid(struct slice text)
{
	struct err ignored;
	struct cid cid;

	return cid_parse(text, &cid, NULL, &ignored);
}

/* `ipfs pin ls` lists them beside the content that they keep. */
static bool is_holder(struct slice text)
{
	struct err ignored;
	struct cid cid;

	return slice_starts_with(text, "bafyqa") && cid_parse(text, &cid, NULL, &ignored) &&
	       root_block_is_holder(&cid);
}

/* Some tools print digests in upper case. */
static struct slice lower_hex(const struct list_reader *r, struct slice text)
{
	size_t prefix = slice_starts_with(text, "//") ? 2 : 0;
	char *lower;

	if (r->use != LIST_DENY || text.len != prefix + (size_t)2 * DENY_DIGEST_LEN)
		return text;
	lower = arena_alloc(r->mem, text.len);
	for (size_t i = 0; i < text.len; i++) {
		if (i >= prefix && !isxdigit(text.ptr[i]))
			return text;
		lower[i] = (char)tolower(text.ptr[i]);
	}
	return SLICE_OF(lower, text.len);
}

/* The field of the bulk API that `text` belongs in.  What is malformed goes there too, so that the
 * server's message says what is wrong with it. */
static const char *field_of(const struct list_reader *r, struct slice text)
{
	struct deny_key key;
	struct err ignored;

	if (r->use == LIST_PIN_RM && text.len <= ULID_TEXT_LEN && !is_cid(text))
		return "id";
	if (r->use == LIST_DENY &&
	    (slice_starts_with(text, "//") || deny_key_parse(text, &key, &ignored)))
		return "digest";
	return "cid";
}

bool list_is_target(const struct list_reader *r, struct slice text)
{
	const char *field = field_of(r, lower_hex(r, text));
	struct err ignored;
	struct ulid id;

	if (strcmp(field, "id") == 0)
		return ulid_parse(text, &id, &ignored);
	return strcmp(field, "digest") == 0 || is_cid(cid_ref_split(text).cid);
}

void list_set(json_t *fields, const char *name, struct slice text)
{
	if (text.len > 0)
		json_object_set_new(fields, name, json_stringn((const char *)text.ptr, text.len));
}

static bool is_used(enum list_use use, const char *field)
{
	return use == LIST_PIN_ADD || strcmp(field, use == LIST_PIN_RM ? "key" : "reason") == 0;
}

static bool admit(struct list_reader *r, struct cid_ref ref, json_t *fields)
{
	const size_t n_roots = r->roots.n;

	if (!r->handler.takes_roots) {
		if (ref.path.len > 0)
			list_refuse(r, CID_REF_HAS_PATH "%s",
				    r->use == LIST_PIN_ADD ? " To pin its root instead, use "
							     "`pinfold pin add - --roots`."
							   : "");
		return ref.path.len == 0;
	}
	(void)map_ensure(&r->roots, ref.cid, 1);
	if (r->roots.n == n_roots)
		list_note(r, "Skipped entries whose root was listed before");
	else if (ref.path.len > 0 && json_object_del(fields, "name") == 0)
		list_note(r, "Ignored the names of paths, because their roots are pinned");
	return r->roots.n > n_roots;
}

static void emit(struct list_reader *r, struct slice target, json_t *fields)
{
	const char *mode = json_string_value(json_object_get(fields, "mode")), *name;
	struct cid_ref ref = cid_ref_split(lower_hex(r, target));
	bool dropped = false;
	json_t *value;
	void *next;

	if (mode && slice_starts_with(slice_str(mode), "indirect")) {
		list_note(r, "Skipped indirect pins, which their recursive root covers");
		return;
	}
	if (r->use == LIST_PIN_ADD && is_holder(ref.cid)) {
		list_note(r, "Skipped holders, which are Pinfold's own pins of other content");
		return;
	}
	if (target.len == 0) {
		list_refuse(r, "The %s is missing.",
			    r->use == LIST_PIN_RM ? "pin ID or CID" : "CID");
		return;
	}
	if (!admit(r, ref, fields))
		return;
	json_object_foreach_safe(fields, next, name, value) if (!is_used(r->use, name)) dropped =
		json_object_del(fields, name) == 0;
	if (dropped)
		list_note(r, "Ignored fields that this command does not use");
	r->has_fields |= json_object_size(fields) > 0;
	list_set(fields, field_of(r, ref.cid), ref.cid);
	r->handler.entry(r->handler.ctx, r->line, fields);
}

void list_emit(struct list_reader *r, struct slice target, json_t *fields)
{
	if (!fields)
		fields = json_object();
	emit(r, target, fields);
	json_decref(fields);
}

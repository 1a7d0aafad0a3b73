/* list_text.c -- lines without a header: CIDs, listings of IPFS tools, and denylist rules. */
#include <inttypes.h>

#include "interop/list_parts.h"
#include "model/cid_ref.h"
#include "model/deny_key.h"
#include "model/excerpt.h"
#include "model/ipns.h"
#include "model/multibase.h"
#include "model/multihash.h"
#include "model/ulid.h"

static struct slice next_word(struct slice *rest)
{
	struct slice word = slice_cut(rest, ' ');

	*rest = text_trim(*rest);
	return word;
}

static struct slice unquoted(struct slice text)
{
	bool quoted = text.len >= 2 && (text.ptr[0] == '"' || text.ptr[0] == '\'') &&
		      text.ptr[text.len - 1] == text.ptr[0];

	return quoted ? text_trim(SLICE_OF(text.ptr + 1, text.len - 2)) : text;
}

static bool is_mode(struct slice word)
{
	return slice_eq_str(word, "recursive") || slice_eq_str(word, "direct") ||
	       slice_eq_str(word, "indirect");
}

static bool is_remote_status(struct slice word)
{
	return slice_eq_str(word, "queued") || slice_eq_str(word, "pinning") ||
	       slice_eq_str(word, "pinned") || slice_eq_str(word, "failed");
}

static bool is_rule(const struct list_reader *r, struct slice line)
{
	return r->use == LIST_DENY &&
	       (slice_starts_with(line, "/") || slice_starts_with(line, "!") ||
		slice_starts_with(line, "+/"));
}

bool list_text_has_entry(const struct list_reader *r, struct slice line)
{
	size_t start = 0;

	for (size_t i = 0; i <= line.len; i++) {
		if (i < line.len && !strchr(" \t,;|\"'", line.ptr[i]))
			continue;
		if (list_is_target(r, text_trim(SLICE_OF(line.ptr + start, i - start))))
			return true;
		start = i + 1;
	}
	return is_rule(r, line);
}

/* ---- the IPFS compact denylist format ---- */

/* True for a well-formed hashed rule whose hash function is not SHA-256. */
static bool has_other_hash(struct slice rule)
{
	uint8_t bytes[MULTIBASE_BYTES_MAX];
	struct multihash hash;
	struct deny_key key;
	struct err ignored;
	size_t len;

	return !deny_key_parse(rule, &key, &ignored) &&
	       multibase_decode_digits('z', SLICE_OF(rule.ptr + 2, rule.len - 2), bytes, &len,
				       &ignored) &&
	       multihash_decode(SLICE_OF(bytes, len), &hash, &ignored);
}

static const char *unsupported_name(struct slice rule, struct arena *mem, struct slice *target)
{
	struct ipns_name name;

	rule.len -= slice_ends_with(rule, "*");
	if (!ipns_name_parse(rule, &name, &(struct err){ 0 }) || !name.is_key)
		return "IPNS rules for a domain or a path (only whole keys can be denied)";
	*target = arena_copy(mem, slice_str(name.text));
	return NULL;
}

/* NULL if the rule can be enforced; then *target names its entry. */
static const char *unsupported(struct slice rule, struct arena *mem, struct slice *target)
{
	struct cid_ref ref;

	*target = rule;
	if (slice_starts_with(rule, "//"))
		return has_other_hash(rule) ? "hashed rules that do not use SHA-256" : NULL;
	if (!slice_starts_with(rule, "/"))
		return "allow rules (the deny list has no exceptions)";
	if (slice_starts_with(rule, "/ipns/"))
		return unsupported_name(rule, mem, target);
	if (!slice_starts_with(rule, "/ipfs/"))
		return "rules that name no CID";
	rule.len -= slice_ends_with(rule, "*");
	ref = cid_ref_split(rule);
	*target = ref.cid;
	return ref.path.len > 0 ? "rules for a path inside a DAG (pins name whole DAGs)" : NULL;
}

static void read_rule(struct list_reader *r, struct slice line)
{
	struct slice target;
	const char *skipped = unsupported(next_word(&line), r->mem, &target);

	if (skipped) {
		list_note(r, "Skipped %s", skipped);
		return;
	}
	if (line.len > 0 && line.ptr[0] != '#')
		list_note(r, "Ignored the hints after rules");
	list_emit(r, target, NULL);
}

/* ---- listings ---- */

/* "CID | name | PIN | Repl. Factor: ... | Recursive | ...", or "CID | name:" of `status`. */
static void read_cluster_line(struct list_reader *r, struct slice cid, struct slice rest)
{
	static const char *const types[] = { "| PIN |", "| META-PIN |", "| CLUSTERDAG-PIN |",
					     "| SHARD-PIN |" };
	const char *text = (const char *)arena_copy(r->mem, rest).ptr, *end = NULL;
	json_t *fields = json_object();

	for (size_t i = 0; i < ARRAY_LEN(types) && !end; i++)
		end = strstr(text, types[i]);
	rest.len = end ? (size_t)(end - text) : rest.len - slice_ends_with(rest, ":");
	if (rest.len > 0)
		list_set(fields, "name", text_trim(SLICE_OF(rest.ptr + 1, rest.len - 1)));
	if (end && strstr(end, "| Direct"))
		list_set(fields, "mode", SLICE_LIT("direct"));
	if (r->use == LIST_PIN_ADD)
		list_note(r, "Read only the CID, name and mode. To keep the other fields, pass the "
			     "output of "
			     "`ipfs-cluster-ctl --enc=json pin ls` to `pinfold store import`");
	list_emit(r, cid, fields);
}

/* A row of `pinfold pin ls`, whose columns are padded with spaces. */
static void read_aligned(struct list_reader *r, struct slice line)
{
	struct slice id = next_word(&line);

	if (r->use != LIST_PIN_RM)
		list_note(
			r,
			"Read only the CID. To keep the other fields, use `pinfold pin ls --json`");
	list_emit(r, r->use == LIST_PIN_RM ? id : next_word(&line), NULL);
}

/* A line that can be read in several ways.  As the first entry it stands for the whole list. */
static bool ambiguous(struct list_reader *r, const char *why, struct err *err)
{
	if (!r->started)
		return err_set(err, ERR_INVALID, "line %" PRIu64 ": %s", r->line, why);
	list_refuse(r, "%s", why);
	return true;
}

/* ---- several entries on one line ---- */

/* The next text between separators of any kind; empty at the end. */
static struct slice next_item(struct slice *rest)
{
	struct slice item = { 0 };

	while (item.len == 0 && rest->len > 0) {
		size_t n = 0;

		while (n < rest->len && !strchr(" \t,;|", rest->ptr[n]))
			n++;
		item = text_trim(SLICE_OF(rest->ptr, n));
		n += n < rest->len;
		*rest = SLICE_OF(rest->ptr + n, rest->len - n);
	}
	return item;
}

/* True if the line starts with two targets, of which the second is not a name: a pin is often named
 * after its own CID, and quotes around the second alone make it a name. */
static bool starts_with_two_targets(const struct list_reader *r, struct slice line)
{
	const struct slice first = next_item(&line), second = next_item(&line);
	const bool first_quoted = unquoted(first).len < first.len;
	struct slice third;

	if (second.len == 0 || !list_is_target(r, unquoted(second)) ||
	    !list_is_target(r, unquoted(first)))
		return false;
	third = next_item(&line);
	if (third.len > 0) /* ipfs-cluster-ctl prints "CID | name | PIN | ..." */
		return !slice_ends_with(third, "PIN");
	return !slice_eq(first, second) && (first_quoted || unquoted(second).len == second.len);
}

/* NULL if each item of the line is an entry.  A removal cannot be undone, and a CID in second place
 * may be a name or a replacement, so a removal takes only pin IDs in this form. */
static const char *why_not_entries(const struct list_reader *r, struct slice line)
{
	for (struct slice item; (item = unquoted(next_item(&line))).len > 0;) {
		struct err ignored;
		struct ulid id;

		if (r->use == LIST_PIN_RM && !ulid_parse(item, &id, &ignored))
			return "Only pin IDs can share a line. Put one CID on each line, or add a "
			       "header row that names the column to use \"cid\".";
		if (!list_is_target(r, item))
			return arena_printf(
				r->mem,
				"The line has several CIDs, but \"%s\" is not one. Correct it, or "
				"add a header row that names the column to use \"cid\".",
				excerpt(item).text);
	}
	return NULL;
}

static bool read_several(struct list_reader *r, struct slice line, struct err *err)
{
	const char *why = why_not_entries(r, line);

	if (why)
		return ambiguous(r, why, err);
	for (struct slice item; (item = unquoted(next_item(&line))).len > 0;) {
		if (is_rule(r, item))
			read_rule(r, item);
		else
			list_emit(r, item, NULL);
	}
	return true;
}

/* ---- one entry on a line ---- */

/* Moves the mode that `ipfs pin ls` prints after a CID from *rest to `fields`.  A name can start
 * with the same words.  False if "direct" could be either, since a direct pin keeps only one block. */
static bool take_mode(struct list_reader *r, struct slice *rest, json_t *fields)
{
	struct slice name = *rest, mode = next_word(&name), after = name;
	bool bare = name.len == 0 || slice_starts_with(name, "# ");

	if (!is_mode(mode))
		return true;
	if (slice_eq_str(mode, "indirect") && !bare &&
	    !(slice_eq_str(next_word(&after), "through") && list_is_target(r, after)))
		return true;
	if (slice_eq_str(mode, "direct") && !bare && !r->pin_ls)
		return false;
	r->pin_ls = true;
	list_set(fields, "mode", mode);
	*rest = name;
	return true;
}

/* "CID", "CID name", "CID recursive name" of `ipfs pin ls`, or "added CID name" of `ipfs add`. */
static void read_words(struct list_reader *r, struct slice line)
{
	struct slice rest = line, target = unquoted(next_word(&rest));
	bool added = slice_eq_str(target, "added");
	json_t *fields;

	if (added)
		target = next_word(&rest);
	target.len -= slice_ends_with(target, ":");
	if (!list_is_target(r, target)) {
		list_emit(r, unquoted(line), NULL);
		return;
	}
	if (!added && slice_starts_with(rest, "|")) {
		read_cluster_line(r, target, rest);
		return;
	}
	fields = json_object();
	if (!added && !take_mode(r, &rest, fields) && r->use == LIST_PIN_ADD) {
		list_refuse(r, "The word \"direct\" can be the pin mode or part of the name. Put "
			       "quotes around the name, or use `ipfs pin ls --enc=json`.");
		json_decref(fields);
		return;
	}
	if (slice_starts_with(rest, "# "))
		list_note(r, "Ignored comments after entries");
	else
		list_set(fields, "name", unquoted(rest));
	list_emit(r, target, fields);
}

/* Whether the text could be a CID with a typing error.  Names that long have a space or a dot. */
static bool resembles_cid(struct slice text)
{
	const size_t shortest = 40;

	return text.len >= shortest && slice_count(text, ' ') + slice_count(text, '.') == 0;
}

/* A removal takes no such row, because its first cell could be a damaged pin ID. */
static bool is_name_and_cid(const struct list_reader *r, const struct list_row *row)
{
	if (r->use != LIST_PIN_ADD || row->n != 2 || !list_is_target(r, row->cells[1]))
		return false;
	return !list_is_target(r, row->cells[0]) && !resembles_cid(row->cells[0]);
}

/* "CID,name", "name,CID", or "CID<tab>status<tab>name" of `ipfs pin remote ls`. */
static bool read_cells(struct list_reader *r, struct list_row *row, struct err *err)
{
	size_t name = 1;
	json_t *fields;

	while (row->n > 1 && row->cells[row->n - 1].len == 0)
		row->n--;
	if (is_name_and_cid(r, row)) {
		fields = json_object();
		list_set(fields, "name", row->cells[0]);
		list_emit(r, row->cells[1], fields);
		return true;
	}
	if (row->n > 1 && (is_remote_status(row->cells[1]) || is_mode(row->cells[1])))
		name = 2;
	if (!list_is_target(r, row->cells[0]) || row->n > name + 1)
		return ambiguous(
			r,
			"The list has several columns but no header. Add a first row that names "
			"them, such as \"cid,name\".",
			err);
	fields = json_object();
	if (name == 2 && is_mode(row->cells[1]))
		list_set(fields, "mode", row->cells[1]);
	else if (name == 2)
		list_note(r, "Ignored the status that the pins had elsewhere");
	if (row->n > name)
		list_set(fields, "name", row->cells[name]);
	list_emit(r, row->cells[0], fields);
	return true;
}

/* True if the line splits at some delimiter into cells of which one is a target. */
static bool split_at_target(struct list_reader *r, struct slice line, struct list_row *row)
{
	for (const char *delimiter = "\t,;"; *delimiter; delimiter++) {
		if (!memchr(line.ptr, *delimiter, line.len) ||
		    !list_split(r, line, (uint8_t)*delimiter, row))
			continue;
		for (size_t i = 0; i < row->n; i++)
			if (!memchr(row->cells[i].ptr, ' ', row->cells[i].len) &&
			    list_is_target(r, row->cells[i]))
				return true;
	}
	return false;
}

bool list_text_line(struct list_reader *r, struct slice line, struct err *err)
{
	struct list_row *row = &r->table.row; /* no table is open */

	if (r->aligned)
		read_aligned(r, line);
	else if (slice_starts_with(line, "> "))
		list_note(r, "Skipped the per-peer lines of `ipfs-cluster-ctl status`");
	else if (starts_with_two_targets(r, line))
		return read_several(r, line, err);
	else if (split_at_target(r, line, row))
		return read_cells(r, row, err);
	else if (is_rule(r, line))
		read_rule(r, line);
	else
		read_words(r, line);
	return true;
}

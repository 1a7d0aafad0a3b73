#include "role/api/ipfs_gateway/redirects.h"

#include <stdio.h>
#include <strings.h>

#include "base/percent.h"
#include "model/excerpt.h"
#include "net/url.h"
#include "role/api/ipfs_gateway/target.h"

#define UTF8_BOM "\xef\xbb\xbf"

struct rule {
	struct slice from, to;
	unsigned status;
};

static struct slice after(struct slice text, size_t n)
{
	return SLICE_OF(text.ptr + n, text.len - n);
}

/* ---- parsing ---- */

static bool is_blank(uint8_t c)
{
	return c == ' ' || c == '\t';
}

/* A line ends with LF, CRLF or CR. */
static struct slice take_line(struct slice *file)
{
	struct slice line = SLICE_OF(file->ptr, 0);

	while (line.len < file->len && file->ptr[line.len] != '\r' && file->ptr[line.len] != '\n')
		line.len++;
	*file = after(*file, line.len);
	*file = after(*file, slice_starts_with(*file, "\r\n") ? 2 : file->len > 0);
	return line;
}

static struct slice without_bom(struct slice file)
{
	return slice_starts_with(file, UTF8_BOM) ? after(file, strlen(UTF8_BOM)) : file;
}

/* Empty at the end of the line. */
static struct slice take_field(struct slice *line)
{
	struct slice field;
	size_t n = 0;

	while (line->len > 0 && is_blank(line->ptr[0]))
		*line = after(*line, 1);
	while (n < line->len && !is_blank(line->ptr[n]))
		n++;
	field = SLICE_OF(line->ptr, n);
	*line = after(*line, n);
	return field;
}

static bool parse_status(struct slice text, unsigned *out, struct err *err)
{
	static const unsigned allowed[] = { 200, 301, 302, 303, 307, 308, 404, 410, 451 };

	if (slice_ends_with(text, "!"))
		return err_set(err, ERR_INVALID, "forced rules (with !) are not supported");
	for (size_t i = 0; i < ARRAY_LEN(allowed); i++) {
		char digits[16];

		(void)snprintf(digits, sizeof(digits), "%u", allowed[i]);
		*out = allowed[i];
		if (slice_eq_str(text, digits))
			return true;
	}
	return err_set(err, ERR_INVALID,
		       "the status is \"%s\"; use 200, 301, 302, 303, 307, 308, 404, 410 or 451",
		       excerpt(text).text);
}

static bool is_target(struct slice to)
{
	static const char *const starts[] = { "/", "http://", "https://", "ipfs://", "ipns://" };

	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		if (slice_starts_with(to, starts[i]))
			return true;
	return false;
}

/* out->from is empty for a blank line or a comment. */
static bool parse_rule(struct slice line, struct rule *out, struct err *err)
{
	const struct slice from = take_field(&line), to = take_field(&line);
	const struct slice status = take_field(&line);

	*out = (struct rule){ 0 };
	if (from.len == 0 || from.ptr[0] == '#')
		return true;
	if (to.len == 0 || take_field(&line).len > 0)
		return err_set(err, ERR_INVALID, "expected FROM TO [STATUS]");
	if (from.ptr[0] != '/')
		return err_set(err, ERR_INVALID, "the first path must start with /");
	if (slice_count(from, '*') > (size_t)slice_ends_with(from, "*"))
		return err_set(err, ERR_INVALID, "* is allowed only at the end of the first path");
	if (!is_target(to))
		return err_set(
			err, ERR_INVALID,
			"the target must start with / or be an http, https, ipfs or ipns URL");
	*out = (struct rule){ .from = from, .to = to, .status = 301 };
	return status.len == 0 || parse_status(status, &out->status, err);
}

/* ---- matching ---- */

struct binding {
	struct slice name, value; /* the name has its colon */
};

struct bindings {
	struct binding *at;
	size_t n, cap;
};

static void bind_name(struct bindings *all, struct binding binding, struct arena *mem)
{
	all->at = arena_grow(mem, all->at, all->n, &all->cap, sizeof(*all->at));
	all->at[all->n++] = binding;
}

/* A rule may spell a name with or without escapes. */
static bool names_segment(struct slice pattern, struct slice segment, struct arena *mem)
{
	struct slice decoded;
	struct err ignored;

	return slice_eq(pattern, segment) ||
	       (url_decode(mem, pattern, &decoded, &ignored) && slice_eq(decoded, segment));
}

static bool matches(struct slice from, struct slice path, struct arena *mem, struct bindings *out)
{
	out->n = 0;
	slice_cut(&from, '/');
	slice_cut(&path, '/');
	while (from.len > 0) {
		const struct slice pattern = slice_cut(&from, '/');
		struct slice segment;

		if (slice_eq_str(pattern, "*")) {
			bind_name(out,
				  (struct binding){ .name = SLICE_LIT(":splat"), .value = path },
				  mem);
			return true;
		}
		segment = slice_cut(&path, '/');
		if (segment.len == 0)
			return false;
		if (pattern.len > 1 && pattern.ptr[0] == ':')
			bind_name(out, (struct binding){ .name = pattern, .value = segment }, mem);
		else if (!names_segment(pattern, segment, mem))
			return false;
	}
	return path.len == 0;
}

/* The longest placeholder at the start of `text`, or NULL. */
static const struct binding *placeholder_at(struct slice text, const struct bindings *all)
{
	const struct binding *found = NULL;

	for (size_t i = 0; text.ptr[0] == ':' && i < all->n; i++) {
		const struct slice name = all->at[i].name;

		if (name.len > text.len || !slice_eq(name, SLICE_OF(text.ptr, name.len)))
			continue;
		if (!found || name.len > found->name.len)
			found = &all->at[i];
	}
	return found;
}

/* The segments are not empty and get escaped, so a visitor cannot make a path into another host. */
static void add_segments(struct buf *out, struct slice value)
{
	while (value.len > 0) {
		percent_add(out, slice_cut(&value, '/'), PERCENT_KEEP_UNRESERVED);
		if (value.len > 0)
			buf_add_byte(out, '/');
	}
}

static bool expand(struct slice to, const struct bindings *all, struct arena *mem,
		   struct slice *out, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	while (to.len > 0 && text.len <= REDIRECT_TARGET_MAX) {
		const struct binding *placeholder = placeholder_at(to, all);

		if (placeholder)
			add_segments(&text, placeholder->value);
		else if (to.ptr[0] == '#')
			buf_add_byte(&text, '#');
		else
			gateway_add_escaped(&text, SLICE_OF(to.ptr, 1));
		to = after(to, placeholder ? placeholder->name.len : 1);
	}
	if (text.len > REDIRECT_TARGET_MAX)
		return err_set(err, ERR_INVALID, "the target exceeds %d bytes",
			       REDIRECT_TARGET_MAX);
	*out = arena_copy(mem, buf_slice(&text));
	return true;
}

bool redirects_match(struct slice file, struct slice path, struct arena *mem, struct redirect *out,
		     struct err *err)
{
	struct bindings bindings = { 0 };

	*out = (struct redirect){ 0 };
	if (file.len > REDIRECTS_MAX)
		return err_set(err, ERR_INVALID, "redirects file size cannot exceed %d bytes",
			       REDIRECTS_MAX);
	file = without_bom(file);
	for (unsigned line = 1; file.len > 0; line++) {
		struct rule rule;

		if (!parse_rule(take_line(&file), &rule, err))
			return err_wrap(err, "line %u", line);
		if (out->status != 0 || rule.from.len == 0)
			continue;
		if (!matches(rule.from, path, mem, &bindings))
			continue;
		out->status = rule.status;
		if (!expand(rule.to, &bindings, mem, &out->to, err))
			return err_wrap(err, "line %u", line);
	}
	return true;
}

/* ---- published sites ---- */

/* The whole lines within the limit. */
static struct slice readable_part(struct slice file)
{
	if (file.len <= REDIRECTS_MAX)
		return without_bom(file);
	file.len = REDIRECTS_MAX;
	while (file.len > 0 && file.ptr[file.len - 1] != '\n' && file.ptr[file.len - 1] != '\r')
		file.len--;
	return without_bom(file);
}

static bool parse_published_rule(struct slice line, struct rule *out, struct err *err)
{
	if (!parse_rule(line, out, err))
		return false;
	if (out->from.len == 0 || out->status / 100 == 3)
		return true;
	return (out->to.ptr[0] == '/' && !slice_starts_with(out->to, "//")) ||
	       err_set(err, ERR_INVALID,
		       "the gateway is no proxy, so only a redirect can lead to another site");
}

bool redirects_path_is_asset(struct slice path)
{
	static const char *const suffixes[] = { ".js", ".mjs", ".css" };

	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
		const size_t len = strlen(suffixes[i]);

		if (path.len > len &&
		    strncasecmp((const char *)path.ptr + path.len - len, suffixes[i], len) == 0)
			return true;
	}
	return false;
}

static bool is_catch_all(const struct rule *rule)
{
	if (rule->status != 200 || !slice_ends_with(rule->from, "*"))
		return false;
	return !memmem(rule->to.ptr, rule->to.len, ":splat", strlen(":splat"));
}

struct redirect redirects_match_published(struct slice file, struct slice path, bool accepts_html,
					  struct arena *mem)
{
	const bool wants_asset = !accepts_html && redirects_path_is_asset(path);
	struct bindings bindings = { 0 };
	struct err ignored;

	for (file = readable_part(file); file.len > 0;) {
		struct rule rule;
		struct slice to;

		if (!parse_published_rule(take_line(&file), &rule, &ignored) || rule.from.len == 0)
			continue;
		if (wants_asset && is_catch_all(&rule))
			continue;
		if (matches(rule.from, path, mem, &bindings) &&
		    expand(rule.to, &bindings, mem, &to, &ignored))
			return (struct redirect){ .status = rule.status, .to = to };
	}
	return (struct redirect){ 0 };
}

void redirects_list_skipped(struct slice file, redirects_skip_fn *each, void *ctx)
{
	unsigned line = 1;
	struct rule rule;
	struct err why;

	for (struct slice rest = readable_part(file); rest.len > 0; line++)
		if (!parse_published_rule(take_line(&rest), &rule, &why))
			each(ctx, line, why.text);
	if (file.len > REDIRECTS_MAX)
		each(ctx, line,
		     "only the first 64 KiB are read, so all later lines are skipped too");
}

unsigned redirects_lone_cr(struct slice file)
{
	for (unsigned line = 1; file.len > 0; line++) {
		take_line(&file);
		if (file.len > 0 && file.ptr[-1] == '\r')
			return line;
	}
	return 0;
}

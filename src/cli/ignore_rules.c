#include "cli/ignore_rules.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <uninorm.h>

#include "model/utf8.h"

struct segments {
	const char **at;
	size_t n;
};

struct ignore_rule {
	struct segments pattern;
	const char *text;
	bool negated, only_directories, used;
};

/* macOS stores names decomposed, and people type them composed.  A name that is not UTF-8 stays as it is. */
static const char *composed(struct slice name, struct arena *mem)
{
	size_t len = 0, points = 0;
	const bool is_ascii_or_binary =
		!utf8_check(name, &points, &(struct err){ 0 }) || points == name.len;
	uint8_t *normal = is_ascii_or_binary
				  ? NULL
				  : u8_normalize(UNINORM_NFC, name.ptr, name.len, NULL, &len);
	const struct slice out = arena_copy(mem, normal ? SLICE_OF(normal, len) : name);

	free(normal);
	return (const char *)out.ptr;
}

/* With room for one more at each end. */
static struct segments split(struct slice path, bool at_any_depth, struct arena *mem)
{
	struct segments out = { arena_new_array(mem, const char *, slice_count(path, '/') + 3) };

	if (at_any_depth)
		out.at[out.n++] = "**";
	while (path.len > 0) {
		struct slice segment = slice_cut(&path, '/');

		if (segment.len > 0)
			out.at[out.n++] = composed(segment, mem);
	}
	return out;
}

static void add_rule(struct ignore_rules *rules, struct slice line, struct arena *mem)
{
	struct ignore_rule rule = { .negated = slice_starts_with(line, "!") };

	line.len -= slice_ends_with(line, "\r");
	while (slice_ends_with(line, " ") && !slice_ends_with(line, "\\ "))
		line.len--;
	if (line.len == 0 || line.ptr[0] == '#')
		return;
	rule.text = (const char *)arena_copy(mem, line).ptr;
	line = SLICE_OF(line.ptr + rule.negated, line.len - rule.negated);
	rule.only_directories = slice_ends_with(line, "/");
	line.len -= rule.only_directories;
	if (line.len == 0)
		return;
	rule.pattern = split(line, slice_count(line, '/') == 0, mem);
	if (slice_ends_with(line, "/**")) /* what is inside, but not the directory */
		rule.pattern.at[rule.pattern.n++] = "*";
	rules->at = arena_grow(mem, rules->at, rules->n, &rules->cap, sizeof(*rules->at));
	rules->at[rules->n++] = rule;
}

bool ignore_rules_add(struct ignore_rules *rules, struct slice text, struct arena *mem,
		      struct err *err)
{
	for (size_t number = 1; text.len > 0; number++) {
		const struct slice line = slice_cut(&text, '\n');
		const bool is_text =
			utf8_check(line, NULL, &(struct err){ 0 }) || slice_starts_with(line, "#");

		if (!is_text || slice_count(line, '\0') > 0)
			return err_set(err, ERR_INVALID,
				       "Line %zu is not UTF-8 text. Save the whole file as UTF-8.",
				       number);
		add_rule(rules, line, mem);
	}
	return true;
}

/* After a mismatch, the latest "**" takes one more segment. */
static bool matches(struct segments pattern, struct segments path)
{
	size_t p = 0, s = 0, after_stars = 0, resume = 0;

	while (s < path.n) {
		if (p < pattern.n && !strcmp(pattern.at[p], "**")) {
			after_stars = ++p;
			resume = s;
		} else if (p < pattern.n && fnmatch(pattern.at[p], path.at[s], 0) == 0) {
			p++;
			s++;
		} else if (after_stars > 0) {
			p = after_stars;
			s = ++resume;
		} else {
			return false;
		}
	}
	return p == pattern.n;
}

bool ignore_rules_match(struct ignore_rules *rules, const char *path, bool is_directory)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct segments segments = split(slice_str(path), false, mem);
	bool is_ignored = false;

	for (struct ignore_rule *rule = rules->at; rule && rule < rules->at + rules->n; rule++) {
		if ((rule->only_directories && !is_directory) || !matches(rule->pattern, segments))
			continue;
		rule->used = true;
		is_ignored = !rule->negated;
	}
	return is_ignored;
}

const char *ignore_rules_unused(const struct ignore_rules *rules, size_t i)
{
	return rules->at[i].used ? NULL : rules->at[i].text;
}

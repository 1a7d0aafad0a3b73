/* ignore_rules.h -- patterns in the syntax of .gitignore, for `pinfold add`.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

struct ignore_rules { /* zeroed, it ignores nothing */
	struct ignore_rule *at;
	size_t n, cap;
};

/* Adds each line of `text` that is not blank or a comment.  Later rules win.  A rule that is not
 * UTF-8 would never match, so it is ERR_INVALID. */
bool ignore_rules_add(struct ignore_rules *rules, struct slice text, struct arena *mem,
		      struct err *err) MUST_CHECK;

/* `path` is relative to the uploaded directory, and none of its parents is ignored.  Each rule that
 * matches is marked as used. */
bool ignore_rules_match(struct ignore_rules *rules, const char *path, bool is_directory);

/* The text of rule `i` if it has matched nothing, or else NULL. */
const char *ignore_rules_unused(const struct ignore_rules *rules, size_t i);

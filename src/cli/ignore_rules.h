/* ignore_rules.h -- patterns in the syntax of .gitignore, for `pinfold add`.  Pure. */
#pragma once

#include "base/arena.h"

struct ignore_rules { /* zeroed, it ignores nothing */
	struct ignore_rule *at;
	size_t n, cap;
};

/* Adds each line of `text` that is not blank or a comment.  Later rules win. */
void ignore_rules_add(struct ignore_rules *rules, struct slice text, struct arena *mem);

/* `path` is relative to the uploaded directory, and none of its parents is ignored. */
bool ignore_rules_match(const struct ignore_rules *rules, const char *path, bool is_directory);

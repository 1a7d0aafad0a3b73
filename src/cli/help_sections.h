/* help_sections.h -- how `pinfold help` groups the commands by task. */
#pragma once

#include <stddef.h>

/* The commands that share a first word.  `pinfold help` gives them one line with the summary, or a
 * line each if that is NULL. */
struct help_topic {
	const char *word, *summary;
};

#define HELP_TOPICS_MAX 12

struct help_section {
	const char *title;
	struct help_topic topics[HELP_TOPICS_MAX + 1]; /* ends with word NULL */
};

extern const struct help_section help_sections[];
extern const size_t n_help_sections;

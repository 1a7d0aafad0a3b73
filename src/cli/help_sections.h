/* help_sections.h -- how `pinfold help` groups the commands by task. */
#pragma once

#include <stddef.h>

#define HELP_TOPICS_MAX 12

struct help_section {
	const char *title;
	const char
		*topics[HELP_TOPICS_MAX + 1]; /* commands, or their first words; ends with NULL */
};

extern const struct help_section help_sections[];
extern const size_t n_help_sections;

struct help_starter { /* a line of the short help; an empty one separates groups */
	const char *usage, *summary;
};

extern const struct help_starter help_starters[];
extern const size_t n_help_starters;

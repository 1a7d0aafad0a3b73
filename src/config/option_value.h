/* option_value.h -- the text of an option into its value, by its type. */
#pragma once

#include "config/config.h"

#define SIZE_UNLIMITED (INT64_C(1) << 60) /* 1 EiB, which sums cannot overflow */

/* A number of bytes with an optional unit in any letter case, or "unlimited".  As in Kubo, G and GB
 * are powers of 1000, and Gi and GiB powers of 1024. */
bool size_parse(const char *text, uint64_t *out) MUST_CHECK;

/* True for "unlimited", which some limits store as 0. */
bool size_is_unlimited(const char *text);

/* Fills the option's member of *config; not for OPTION_KUBO.  False: the text is not
 * allowed. */
bool option_set(const struct option_row *row, const char *text, struct arena *mem,
		struct config *config) MUST_CHECK;

/* "a duration such as 90s, from 1s to 24h". */
const char *option_allowed(const struct option_row *row, struct arena *mem);

/* The items of a comma-separated text, without the blanks around them. */
struct texts texts_split(const char *text, struct arena *mem);

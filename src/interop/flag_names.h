/* flag_names.h -- a pin in a list may name its settings as the command line does.  Pure. */
#pragma once

#include <jansson.h>

#include "base/slice.h"

/* Gives members such as `copies` and `zone` the names and forms of the API.  One whose setting is given under both names
 * stays as it is, for the reader to refuse. */
void flag_names_convert(json_t *pin);

/* --origin takes multiaddrs and URLs alike.  This moves the URLs in `origins` to their own member, unless that exists. */
void flag_separate_urls(json_t *pin);

/* A number if the text is one, else that text for the reader to refuse. */
json_t *flag_number(struct slice text);

/* "2", "2-3" or "all", as --copies takes them, in the form of the API. */
json_t *flag_copies(struct slice text);

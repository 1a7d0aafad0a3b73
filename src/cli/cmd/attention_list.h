/* attention_list.h -- prints the replies of /v1/attention and /v1/summary. */
#pragma once

#include "cli/client.h"

/* Prints the items, or that there are none. */
void print_attention(struct arena *mem, const json_t *list);

/* Whether an item has this severity. */
bool attention_has(const json_t *list, const char *severity);

/* Prints the nodes, space, pins, copies and last backup of a reply of /v1/summary, which may be NULL. */
void print_summary(struct arena *mem, const json_t *summary);

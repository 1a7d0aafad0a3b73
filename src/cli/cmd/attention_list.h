/* attention_list.h -- prints a reply of /v1/attention. */
#pragma once

#include "cli/client.h"

/* Prints the items, or that there are none. */
void print_attention(struct arena *mem, const json_t *list);

/* Whether an item is critical. */
bool attention_is_critical(const json_t *list);

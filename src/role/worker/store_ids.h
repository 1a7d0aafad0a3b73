/* store_ids.h -- a short list of the ids of Pinfold stores.  Pure. */
#pragma once

#include <stdbool.h>

#include "base/slice.h"

#define STORE_ID_LEN 26

struct store_ids {
	char text[8 * (STORE_ID_LEN + 1) +
		  1]; /* each is followed by a space; those that do not fit are left out */
};

/* False if the list has it already, or is full. */
bool store_ids_add(struct store_ids *list, struct slice id);

/* Empty beyond the last one. */
struct slice store_ids_at(const struct store_ids *list, size_t i);

/* deny_hits.h -- reports the pins that new entries of the deny list concern. */
#pragma once

#include <jansson.h>
#include <stdint.h>

struct deny_hits {
	uint64_t pins, named;
	uint64_t uncounted; /* entries for which the server gave no count */
};

/* Counts the reply to one entry, and lists its pins on stderr. */
void deny_hits_add(struct deny_hits *hits, const json_t *reply);

/* Prints the totals on stderr. */
void deny_hits_report(const struct deny_hits *hits);

/* v1_risks.h -- what other replies share with /v1/risks and /v1/summary. */
#pragma once

#include "role/api/call.h"
#include "service/redundancy.h"

/* Reads the nodes and their state, into the arena of the request. */
bool v1_read_nodes(struct call *c, struct node_list *out, struct err *err) MUST_CHECK;

/* Writes the members "pins", by status, and "bytes". */
void v1_write_totals(struct json_writer *w, const struct owner_usage *usage);

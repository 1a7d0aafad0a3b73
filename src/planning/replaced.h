/*
 * replaced.h -- records whether the content of a replaced request is still kept (rules R14 and R17).
 *
 * That depends on its replacement, which has another CID.  These records bring the answer into the old
 * CID's own view, from which its charge and its share of the quota are derived.
 */
#pragma once

#include "planning/amendments.h"

/* Marks each replaced request as kept while it is wanted, and as released afterwards. */
void replaced_amend(struct amendments *a);

/* objectives.h -- which items explain a breached objective, so that it needs none of its own.  Pure. */
#pragma once

#include "role/attention/codes.h"
#include "slo/slo.h"

/* `present` has an entry for each code. */
bool objective_is_explained(enum slo_objective objective, const bool present[ATTENTION_CODES]);

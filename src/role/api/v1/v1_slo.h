/* v1_slo.h -- the words of /v1/slo. */
#pragma once

#include "slo/slo.h"

/* The values of "name", "unit" and "status" in a reply. */
const char *v1_slo_name(enum slo_objective objective);
const char *v1_slo_unit(enum slo_objective objective);
const char *v1_slo_status_name(enum slo_status status);

/* v1_move.h -- the routes by which `pinfold migrate --from-store` moves what is not a pin. */
#pragma once

#include "role/api/call.h"

/* POST /v1/migration/source and /v1/migration/rows. */
bool v1_migration_source(struct call *c, struct err *err) MUST_CHECK;
bool v1_migration_rows(struct call *c, struct err *err) MUST_CHECK;

/* service_json.h -- converts the service.json of ipfs-cluster to a Pinfold configuration.  Pure. */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "base/rand.h"

/*
 * Returns {"config": the configuration, "not_converted": [{"setting", "reason", "important"}...]},
 * which the caller releases.  `rand` gives the salts of passwords.
 *  Every setting of the input is either converted or listed; values are not listed,
 * because some are secret.  Relative paths are resolved against `dir`.  `service` is consumed: the
 * converted settings are removed from it.
 */
bool service_json_convert(json_t *service, const char *dir, struct rand *rand, json_t **out,
			  struct err *err) MUST_CHECK;

/* service_json.h -- converts the service.json of ipfs-cluster to a Pinfold configuration.  Pure. */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "base/rand.h"

/*
 * Returns {"config": the configuration, "not_converted": [{"setting", "reason", "important"}...]},
 * which the caller releases.  `rand` gives the salts of passwords.  The CLUSTER_* variables of
 * `environment`, which is like `environ`, override the file, as they do in ipfs-cluster.
 * Every setting of the input is either converted or listed; values are not listed,
 * because some are secret.  Relative paths are resolved against `dir`.  `service` is consumed: the
 * converted settings are removed from it.
 */
bool service_json_convert(json_t *service, const char *dir, char *const *environment,
			  struct rand *rand, json_t **out, struct err *err) MUST_CHECK;

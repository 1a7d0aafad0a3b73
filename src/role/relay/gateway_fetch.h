/*
 * gateway_fetch.h -- fetches what a node lacks of a DAG from a trustless gateway.
 *
 * It asks for the CAR of the first missing block, and for that block alone if the CAR does not bring it.  Only
 * dag/frontier.h decides what is missing, because a CAR that was cut can look complete.
 *
 * Specification: https://specs.ipfs.tech/http-gateways/trustless-gateway/
 */
#pragma once

#include "role/relay/intake.h"

/* Sets *is_unusable if the gateway cannot be reached or refuses the caller.  A failure of the intake is in its
 * `failure`. */
bool gateway_fetch(const struct gateway *gateway, struct intake *in, bool *is_unusable,
		   struct err *err) MUST_CHECK;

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

struct gateway_turn {
	bool may_give_way; /* if it is slow, because other gateways wait */

	/* Results; false at first. */
	bool gave_way;
	bool is_unusable; /* the failure is not about this CID */
	int64_t pause_us; /* that the gateway has asked for, which has ended the fetch */
};

/* True if the target has the whole DAG now.  A failure of the intake is in its `failure`. */
bool gateway_fetch(const struct gateway *gateway, struct intake *in, struct gateway_turn *turn,
		   struct err *err) MUST_CHECK;

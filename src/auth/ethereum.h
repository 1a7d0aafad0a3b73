/* ethereum.h -- Ethereum addresses (EIP-55) and signed messages (EIP-191).  Pure. */
#pragma once

#include "auth/bytes.h"

#define ETH_ADDRESS_LEN 20

struct eth_address {
	uint8_t bytes[ETH_ADDRESS_LEN];
};

/* Keccak-256, which pads differently from SHA3-256. */
struct digest keccak256(struct slice bytes);

/* "0x" and 40 hex digits in any case. */
bool eth_address_parse(struct slice text, struct eth_address *out) MUST_CHECK;
/* With the checksum of EIP-55. */
const char *eth_address_text(const struct eth_address *address, struct arena *mem);

/* The address that signed `message` with personal_sign.  False for a malformed signature, and for
 * the malleable form with a high s. */
bool eth_recover(struct slice message, struct slice signature, struct eth_address *out) MUST_CHECK;

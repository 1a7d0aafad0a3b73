/* ipns_key_import.h -- reads the key of an IPNS name from a file that another tool has written.  Pure. */
#pragma once

#include "service/follows/ipns_key.h"

/* Reads either format of `ipfs key export`, also in base64.  ERR_INVALID never quotes the file. */
bool ipns_key_import(struct slice file, struct ipns_key *out, struct err *err) MUST_CHECK;

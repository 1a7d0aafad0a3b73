/*
 * ipns.h -- mutable names, and the order of IPNS records.  Pure.
 *
 * A name is the hash of a public key (IPNS) or a domain with a DNSLink record.  Its canonical text is
 * a CIDv1 in base36 or the domain in lower case, so that equal names compare equal.
 *
 * Source: https://specs.ipfs.tech/ipns/ipns-record/.
 */
#pragma once

#include "base/err.h"
#include "base/slice.h"

#define IPNS_NAME_MAX    253 /* bytes, as in DNS */
#define IPNS_RECORDS_MAX 8   /* the longest chain of names that is resolved */

struct ipns_name {
	bool is_key;
	char text[IPNS_NAME_MAX + 1];
};

/* Accepts a name alone, or after /ipns/ or ipns://.  ERR_INVALID names the value and the remedy. */
bool ipns_name_parse(struct slice text, struct ipns_name *out, struct err *err) MUST_CHECK;

/* The name of a key, from its binary peer id. */
struct ipns_name ipns_name_of_peer(struct slice id);

#define SITE_LABEL_MAX 40 /* shorter than a key in any usual base */

struct site_label { /* what an owner calls a name that it publishes; in lower case, and without dots */
	char text[SITE_LABEL_MAX + 1];
};

/* ERR_INVALID says what is allowed. */
bool site_label_parse(struct slice text, struct site_label *out, struct err *err) MUST_CHECK;

struct ipns_record { /* what orders the records of one key */
	struct ipns_name key;
	int64_t sequence, valid_until;
};

struct signed_record {      /* an IPNS record as its publisher has signed it */
	struct slice bytes; /* empty: there is none */
	int64_t ttl_us, valid_until;
};

struct ipns_records { /* at most one for each key */
	struct ipns_record at[IPNS_RECORDS_MAX];
	size_t n;
};

/* Negative if `a` has an older record than `b` for some key.  Otherwise positive if it has a newer
 * one, and 0 if they agree on all keys that they share. */
int ipns_records_cmp(const struct ipns_records *a, const struct ipns_records *b);

/* Adds `seen` to `known`.  If there is no room, the keys that were not seen for longest are dropped. */
void ipns_records_merge(struct ipns_records *known, const struct ipns_records *seen);

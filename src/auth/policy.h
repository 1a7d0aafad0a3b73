/*
 * policy.h -- attribute rules that narrow what roles allow.  Pure.
 *
 * docs/reference/access.md describes the JSON form.  A rule denies a request if all its `when`
 * conditions hold and it has no `require` list, or a condition of that list fails.  Caps and allow
 * lists are compiled into such rules.  Evaluation has no loops other than over the lists.
 */
#pragma once

#include "auth/roles.h"
#include "model/origin_filter.h"
#include "json/json_reader.h"

#define POLICY_UNLIMITED INT64_MAX /* replicas on every node; no expiry */

struct pin_attributes {   /* as the pin would be after the change */
	struct slice cid; /* binary; empty while an upload has no CID yet */
	struct slice name;
	struct slice_list tags, zones;
	int64_t replicas, ttl_us, priority;
	bool unknown; /* the pin is gone, so every rule about pins decides against the caller */
	bool is_tentative; /* if it is denied, fewer copies are tried, so that denial is not audited */
};

/* Stands for a client whose address a proxy has not given in a readable form.  It is a multicast
 * address, so no client has it.  Every rule about networks decides against it. */
static inline struct ip ip_unreadable(void)
{
	struct ip ip;

	memset(ip.bytes, 0xff, sizeof(ip.bytes));
	return ip;
}

static inline bool ip_is_unreadable(const struct ip *ip)
{
	const struct ip unreadable = ip_unreadable();

	return memcmp(ip, &unreadable, sizeof(unreadable)) == 0;
}

struct access_request {
	enum action action;
	struct slice owner;
	struct ip address;
	const struct pin_attributes *pin; /* NULL: rules about pins are not evaluated */
};

struct policy;

/* Compiles a policy into `mem`.  ERR_INVALID names the field and what it allows. */
bool policy_parse(const json_t *json, struct arena *mem, const struct policy **out,
		  struct err *err) MUST_CHECK;

/* True if the policy has no rules. */
bool policy_is_empty(const struct policy *policy);

/* NULL if the policy allows the request, else the reason, in `mem`.  `roles` are all that the
 * caller holds for the owner. */
const char *policy_denies(const struct policy *policy, const struct principal *who, unsigned roles,
			  const struct access_request *request, struct arena *mem);

/* site_upkeep.h -- signs and announces the records of a site, and checks its domains.  None of that needs a credential. */
#pragma once

#include "service/access/access.h"
#include "service/follows/follows.h"
#include "service/follows/site.h"
#include "service/follows/site_keys.h"

struct announcement {
	bool is_done;
	struct site_sighting seen; /* otherwise, the newest record that the nodes have found */
	const char *detail;        /* and why, for operators; may be NULL */
};

struct site_network { /* the functions fail only with ERR_CANCELED */
	/* Hands a record to a node, which refuses it if it finds a newer one.  Without a record it only looks. */
	bool (*announce)(void *ctx, const struct ipns_name *key, struct slice record,
			 int64_t sequence, struct arena *mem, struct announcement *out,
			 struct err *err);
	/* Finds what the DNSLink record of `domain` names.  *error explains any result but DNSLINK_OURS. */
	bool (*read_dnslink)(void *ctx, const struct ipns_name *domain, const struct ipns_name *key,
			     struct arena *mem, enum dnslink *out, const char **error,
			     struct err *err);
	void *ctx;
};

struct site_upkeep {
	struct signing vault;
	struct follow *f; /* is kept up to date */
	struct arena *mem;

	/* Results, zeroed at first. */
	bool is_removed;
	bool has_news; /* the address has switched, or a record was signed */
	enum follow_problem problem;
	const char *error, *detail;
};

/* What encrypts the keys of sites. */
static inline struct signing site_vault(const struct access *access)
{
	const struct access_options *o = &access->options;

	return (struct signing){
		.docs = access->docs, .keys = o->keys, .secrets = o->secrets, .rand = o->rand
	};
}

/* Reads the states of the versions, notes a switch, and signs the record that the owner has asked for.  It asks no node. */
bool site_settle(struct site_upkeep *u, struct err *err) MUST_CHECK;

/* After that: checks the domains, and renews and announces the record if that is due, or with `is_forced`. */
bool site_check(struct site_upkeep *u, const struct site_network *network, bool is_forced,
		struct err *err) MUST_CHECK;

/* Cleans up after a site that was removed.  Its key stays. */
bool site_withdraw(const struct documents *docs, const struct follow *last,
		   struct err *err) MUST_CHECK;

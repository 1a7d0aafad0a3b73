/*
 * site.h -- the decisions about a site, which is a followed name whose versions come from its owner.  Pure.
 *
 * Each change here runs inside one compare-and-set of the follow.  A version is marked as dropped before its pin is
 * removed, and a rollback never chooses a dropped one, so no race removes the version that is served.
 */
#pragma once

#include "service/follows/follow.h"
#include "service/follows/ipns_key.h"

#define SITE_KEEP        3
#define SITE_ANNOUNCE_US (4 * US_PER_H) /* DHT servers forget a record after 48 hours */
#define SITE_RENEW_US    US_PER_DAY

/* ---- what the owner does ---- */

struct site_call {
	int64_t base; /* the follow's serial when the call began */
	int64_t now_us;
	uint64_t epoch; /* of the store */
};

enum site_verdict {
	SITE_CHANGED,
	SITE_UNCHANGED, /* the content is that of the newest version, or of the served one */
	SITE_OVERTAKEN, /* another call has changed the site since this one began */
	SITE_BUSY, /* an earlier call, or one with the same content, has not made its pin yet */
	SITE_NO_EARLIER, /* no earlier version is kept */
};

/* Makes `cid` the wanted target, or finds its version.  Any other version that is not served yet is dropped. */
enum site_verdict site_publish(struct follow *f, const struct cid *cid, struct site_call call);

/* Drops the newest version.  If that was served, the one before it takes its place. */
enum site_verdict site_roll_back(struct follow *f, struct site_call call);

/* Replaces the domains.  Those that the site has already keep their state. */
void site_set_domains(struct site *site, const struct ipns_name *names, size_t n);

/* The domain of that name, or NULL. */
const struct site_domain *site_find_domain(const struct site *site, const char *name);

/* ---- upkeep ---- */

/* Drops the versions beyond `keep`. */
void site_drop_surplus(struct follow *f);

/* Notes which version is served.  True if that has changed. */
bool site_note_switch(struct follow *f, int64_t now_us);

/* The time between two checks.  It is short while a new domain waits for its record. */
int64_t site_check_interval(const struct follow *f, int64_t now_us);

enum dnslink {
	DNSLINK_UNKNOWN /* the lookup has failed */,
	DNSLINK_NONE /* or the DNS server has failed, which Kubo may report alike */,
	DNSLINK_OTHER,
	DNSLINK_OURS
};

/* Takes in the check of a domain.  A failed lookup neither proves nor ends a claim, and a missing record ends it after an
 * hour of checks. */
void site_see_dnslink(struct site *site, const char *name, enum dnslink found, const char *error,
		      int64_t now_us);

/* ---- records ---- */

/* Whether the owner has asked for a record of the served version, since the last restore. */
bool site_must_sign(const struct follow *f, uint64_t epoch);

/* Whether the record is due for renewal, or has another target than the served version. */
bool site_record_is_stale(const struct follow *f, int64_t now_us);

/* Whether Pinfold may sign unasked.  A restore may have lost a newer record, so the network must first have accepted
 * the stored one (rule R13). */
bool site_may_renew(const struct site *site, uint64_t epoch, bool is_restore_mode);

/* Signs a record for the served version. */
void site_sign(struct follow *f, const struct ipns_key *key, uint64_t epoch, int64_t now_us,
	       struct arena *mem);

/* Whether the record must be handed to a node again. */
bool site_must_announce(const struct site *site, int64_t now_us);

struct site_sighting {               /* a record that a node has found */
	struct signed_record record; /* empty: none */
	int64_t sequence;
	const char *value;
	struct cid target; /* its length is 0 unless the value is a CID without a path */
};

/* A newer record replaces the stored one if it has the same target, and is a rival otherwise. */
void site_see_record(struct site *site, const struct site_sighting *seen);

/* What the stored state shows to be wrong.  *error is then a text for the owner, in `mem`. */
enum follow_problem site_problem(const struct follow *f, struct arena *mem, const char **error);

/*
 * follow_record.h -- the stored records of a followed name.  Pure.
 *
 * Decoders fail with ERR_CORRUPT, and copy all text into `mem`.  Encoders leave unknown fields of `body`
 * alone.
 */
#pragma once

#include "auth/roles.h"
#include "base/clock.h"
#include "model/cid.h"
#include "model/ipns.h"
#include "model/origin_filter.h"
#include "model/pin_options.h"
#include "json/field_table.h"

#define FOLLOW_KEEP_MAX     100
#define FOLLOW_VERSIONS_MAX 128 /* including those that could not be removed yet */
#define FOLLOW_EVERY_US     (10 * US_PER_MIN)
#define FOLLOW_EVERY_MAX_US (30 * US_PER_DAY)

enum version_state {
	VERSION_FETCHING,
	VERSION_PINNED,
	VERSION_FAILED,
	VERSION_GONE,
	VERSION_OVERSIZED, /* it was fetched, and has turned out to exceed `max_size` */
	VERSION_DROPPED,   /* its pin exists, but see `is_dropped` */
};

struct follow_version {
	struct ulid pin;
	struct cid cid;
	int64_t found_at;
	bool was_pinned;           /* at some time */
	enum version_state state;  /* of its pin; not stored */
	struct ipns_record record; /* the last on the way to it; without a key if there was none */
	struct signed_record signed_record; /* of the followed key; only recent versions keep it */
	uint64_t size;                      /* of its pin; not stored */
	int64_t number;                     /* in a site, from 1 */
	bool is_dropped; /* a site will never serve it again, so its pin may be removed */
};

#define SITE_DOMAINS_MAX 8

struct site_domain {
	struct ipns_name name;
	int64_t verified_at; /* since when its DNSLink record names the site; 0: it does not */
	bool was_verified;
	int64_t misses,
		missing_since; /* checks of a verified domain that have found no record, and the first one */
	const char *error; /* of the last check, or "" */
};

struct site {                    /* what a follow has if its versions come from its owner */
	struct site_label label; /* empty: the follow is no site */
	int64_t last_number, changed_at;
	int64_t served,
		switched_at; /* the number of the version that the address led to last, and since when */
	int64_t lost_number; /* a served version whose pin has ended since the last publish; 0: none */
	int64_t asked_number; /* the version that the owner has asked to sign for; 0: none */
	uint64_t asked_epoch; /* the store's epoch (service/holds.h) at that time */

	struct signed_record record;
	struct cid target; /* of that record */
	int64_t sequence;  /* the highest that was signed or seen */
	uint64_t signed_epoch;
	int64_t announced_at; /* when a node last took that record; 0: none has */
	const char *rival;    /* the target of a newer record on the network, or "" */

	struct site_domain domains[SITE_DOMAINS_MAX];
	size_t n_domains;
};

struct follow_author { /* the caller who added the follow, or changed it last */
	struct principal who;
	struct ip address;
};

struct sized_cid {
	struct cid cid;
	uint64_t size;
};

struct follow {
	struct slice owner;
	struct ipns_name name;
	int64_t id, created_at;
	int64_t every_us, keep;
	uint64_t max_size; /* of a version; 0: no limit */
	struct sized_cid
		oversized;  /* the last target that exceeded it, so that it is fetched once */
	struct pin_ask pin; /* without a CID */
	struct follow_author author;
	struct ipns_records records; /* the newest that were seen */
	struct ipns_name first_key;  /* if the name last led through several keys; else empty */
	struct cid wanted;           /* a target without a pin; its length is 0 if there is none */
	int64_t serial;              /* of that target */
	struct ipns_record wanted_record; /* likewise */
	struct follow_version versions[FOLLOW_VERSIONS_MAX];
	size_t n_versions;
	struct site site;
};

/* Whether the name is published, and so never takes its target from the network. */
static inline bool follow_is_site(const struct follow *f)
{
	return *f->site.label.text;
}

/* In the order of the label of METRIC_FOLLOW_CHECKS. */
enum follow_problem {
	FOLLOW_OK,
	FOLLOW_UNRESOLVED,
	FOLLOW_OLDER_RECORD,
	FOLLOW_REFUSED,
	FOLLOW_UNSERVED,
	FOLLOW_SUPERSEDED,
	FOLLOW_UNANNOUNCED,
};

struct follow_schedule {
	int64_t due_at, written_at, turn;
	int64_t checked_at, resolved_at, failures;
	enum follow_problem problem;
	const char *error;    /* for the owner */
	const char *detail;   /* for operators */
	const char *listed;   /* the key of its listing, or "" */
	const char *notified; /* the cause of the last follow.failed, or "" */
};

struct follow_listing { /* offers a follow's newest pinned version to readers of the name */
	struct slice owner;
	int64_t follow_id, rank;
	struct ulid pin;
	struct cid cid;
	struct ipns_records records;
	struct ipns_name
		site; /* if this is set, that follow decides the version, and only `owner` is set beside it */
};

struct site_key {
	struct ipns_name name;
	const char *sealed;
	uint32_t key_version;
	int64_t sequence, last_number; /* of the site when it was last removed */
};

/* The stored fields of a follow, of its schedule, of its listing and of a site's key. */
extern const struct field follow_fields[], follow_schedule_fields[], followed_name_fields[],
	site_key_fields[];

/* The owner and the name are not in the body, and stay as they are in *out. */
bool follow_decode(const json_t *body, struct arena *mem, struct follow *out,
		   struct err *err) MUST_CHECK;
void follow_encode(const struct follow *f, json_t *body);

/* A schedule is only a hint, so a malformed one reads as due at once.  `body` may be NULL. */
struct follow_schedule follow_schedule_decode(const json_t *body, struct arena *mem);
void follow_schedule_encode(const struct follow_schedule *s, json_t *body);

/* A listing of the index by name. */
bool follow_listing_decode(const json_t *body, struct arena *mem, struct follow_listing *out,
			   struct err *err) MUST_CHECK;
void follow_listing_encode(const struct follow_listing *listing, json_t *body);

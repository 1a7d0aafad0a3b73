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
	struct cid wanted;           /* a target without a pin; its length is 0 if there is none */
	int64_t serial;              /* of that target */
	struct ipns_record wanted_record; /* likewise */
	struct follow_version versions[FOLLOW_VERSIONS_MAX];
	size_t n_versions;
};

/* In the order of the label of METRIC_FOLLOW_CHECKS. */
enum follow_problem { FOLLOW_OK, FOLLOW_UNRESOLVED, FOLLOW_OLDER_RECORD, FOLLOW_REFUSED };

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
};

/* The stored fields of a follow, of its schedule and of its listing. */
extern const struct field follow_fields[], follow_schedule_fields[], followed_name_fields[];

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

/*
 * rows.h -- the tables of the store, one struct a row.
 *
 * schema.h describes these structs column by column (key part, order, kind,
 * offset), and everything that has to know a table's shape works from that
 * description: the bytes of the back ends (docs/development/formats.md), copying and
 * comparing.  A column is added at the end of its struct and of its
 * description, never moved or given another meaning.
 *
 * Pins (`struct fact`) and copies (`struct copy`) are model types; here they get
 * the key columns that place them.
 *
 * `bucket` spreads CIDs evenly whatever tenants choose: store_bucket().  In the
 * embedded back ends `shard`, `part` and the hour of peer_open are 0: they only
 * bound the size of partitions on a cluster.
 */
#pragma once

#include "model/copy.h"
#include "model/request.h"

#define BUCKET_BITS 26

enum table {
	TABLE_PINS_BY_CID,       /* struct fact_row */
	TABLE_PLACEMENTS_BY_CID, /* struct copy_row */
	TABLE_PINS_BY_PEER,      /* struct peer_pin */
	TABLE_OWNER_PINS,        /* struct owner_pin */
	TABLE_TAGS_INDEX,        /* struct tag_pin */
	TABLE_OWNER_PARTS,       /* struct owner_part; no longer used, but stores have it */
	TABLE_OWNER_TOTALS,      /* struct owner_total */
	TABLE_OWNERS,            /* struct owner_row */
	TABLE_PIN_TTL_QUEUE,     /* struct ttl_row */
	TABLE_WAKE,              /* struct wake */
	TABLE_PEER_OPEN,         /* struct peer_open */
	TABLE_OP_DEDUP,          /* struct op_dedup */
	TABLE_PEERS,             /* struct peer_row */
	TABLE_LEASES,            /* struct lease */
	TABLE_JOB_CURSOR,        /* struct job_cursor */
	TABLE_API_KEYS,          /* struct api_key */
	TABLE_DENY_LIST,         /* struct deny */
	TABLE_SETTINGS,          /* struct setting */
	TABLE_EVENT_LOG,         /* struct event_row */
	TABLE_DOCUMENTS,         /* struct document */
	TABLE_COUNT
};

/* ((bucket, part), cid, owner, request_id, rev) */
struct fact_row {
	uint32_t bucket;
	uint8_t part;
	struct fact fact;
};

/* ((bucket), cid, peer_no); groups: 1 desired half, 2 observed half */
#define GROUP_DESIRED  1
#define GROUP_OBSERVED 2
#define PEER_FLOOR \
	0 /* no peer: `gen` of its desired half is the version floor of the CID (derive.h) */
enum copy_form {
	COPY_FORM_ENCODED = 0,
	COPY_FORM_TYPED = 1
}; /* of the observed half: copy_row.h */
struct copy_row {
	uint32_t bucket;
	struct slice cid;
	struct copy copy;
	uint8_t form;        /* enum copy_form */
	uint64_t held_stamp; /* only in COPY_FORM_ENCODED */
};

/* ((peer_no, pb), cid): what a peer should hold or let go; pb = top 12 bits of bucket.  Embedded,
 * `pb` is an order alone: ranges go across it. */
#define PEER_PIN_BUCKETS 4096
struct peer_pin {
	uint32_t peer_no;
	uint16_t pb;
	struct slice cid;
	uint64_t gen;
	uint8_t state; /* enum copy_state, the one that counts */
	bool desired;
	uint64_t size;
};

/* As copy_is_confirmed(). */
static inline bool peer_pin_is_confirmed(const struct peer_pin *row)
{
	return row->state == COPY_PINNED;
}

/* Whether the copy's removal has been carried out. */
static inline bool peer_pin_is_removed(const struct peer_pin *row)
{
	return !row->desired && row->state == COPY_UNPINNED;
}

/* The value of `state` for a copy. */
static inline uint8_t peer_pin_state(const struct copy *copy)
{
	return (uint8_t)copy_state(copy);
}

/* ((owner, period, shard), request_id newest first): all that a listing shows.
 * period = day of the id's time since 1970, newest first. */
struct owner_pin {
	struct slice owner;
	uint32_t period;
	uint8_t shard;
	struct ulid request_id;

	struct slice cid;
	uint8_t cid_base;
	uint8_t mode;
	uint8_t status; /* enum pin_status */
	int64_t created_at;
	uint64_t rev; /* the newest revision: the ETag */
	PIN_SETTINGS;
	uint64_t size;           /* bytes, 0 = not known yet */
	uint16_t copies;         /* pinned ones that count for it */
	int64_t changed_at;      /* us; last change of status */
	struct ulid replaced_by; /* not zero: see row_is_kept() */
};

/* The row of a replaced request whose content is kept.  Its bytes count in the owner's totals and usage,
 * but it is no pin: no lookup or listing of pins gives it. */
static inline bool row_is_kept(const struct owner_pin *row)
{
	return !ulid_is_zero(&row->replaced_by);
}

/* What the row adds to its owner's number of pins. */
static inline int64_t row_pins(const struct owner_pin *row)
{
	return !row_is_kept(row);
}

/* ((owner, tag, period), request_id newest first).  `tag` is "t:<tag>", or reserved:
 * "n:<case-folded name>", "s:failed", "s:expiring". */
struct tag_pin {
	struct slice owner;
	struct slice tag;
	uint32_t period;
	struct ulid request_id;
	struct slice cid;
};

/* ((owner, index), period newest first, shard): the partitions that exist.  Nobody has to know them
 * since clusters read partitions in order (docs/development/decisions/0402). */
struct owner_part {
	struct slice owner;
	struct slice index;
	uint32_t period;
	uint8_t shard;
};

/* ((owner), writer, status): numbers that are only added to.  The low bits of `writer` are an
 * instance number; a cluster uses the others to spread the rows of a large owner.  It adds
 * TOTAL_ASIDE to the status of what changes during a recount (shares.h). */
#define TOTAL_WRITER_BITS 10
#define TOTAL_ASIDE       STATUS_COUNT
#define TOTAL_STATUSES    (TOTAL_ASIDE + STATUS_COUNT)
struct owner_total {
	struct slice owner;
	uint16_t writer;
	uint8_t status;
	int64_t pins;
	int64_t bytes;
};

/* The enum pin_status that a row counts for. */
static inline unsigned total_status(const struct owner_total *total)
{
	return total->status % TOTAL_ASIDE;
}

/* In place of a bound of an owner_row (the low half in the short ones): none, whatever the
 * program's bound for all is. */
#define OWNER_UNBOUND UINT64_MAX

/* ((owner)) */
struct owner_row {
	struct slice owner;
	bool disabled;
	int32_t rf_min, rf_max; /* defaults for silent requests; 0 = the program's */
	int64_t ttl_us;         /* 0 = none */
	int64_t ttl_max_us;     /* 0 = no bound */
	struct slice_list zones;
	int32_t priority;
	uint64_t max_pins; /* 0 = the program's, for all of these */
	uint64_t max_bytes;
	uint32_t max_requests_per_s;
	uint32_t max_fetches;
	int64_t updated_at;
	struct slice_list peer_tags; /* that nodes must have; a default, as zones */
};

/* ((ttl_bucket, shard), expires_at, cid, owner, request_id, rev); ttl_bucket = hour of expires_at
 */
struct ttl_row {
	uint32_t ttl_bucket;
	uint8_t shard;
	int64_t expires_at;
	struct slice cid;
	struct slice owner;
	struct ulid request_id;
	uint64_t rev;
};

enum wake_cause {
	WAKE_REQUEST = 1, /* a request was made, changed or ended */
	WAKE_RECHECK = 2, /* a retry, a grace or a wait is over; covers no change */
	WAKE_PEER = 3,    /* a change that no request has started was under way */
	WAKE_RETRY = 4,   /* as a request; nodes look whether what is pinned is there */
};

/* ((minute, shard), due_at, cid, cause): somebody has to look at this CID by then */
struct wake {
	uint32_t minute; /* of due_at */
	uint8_t shard;
	int64_t due_at; /* us */
	struct slice cid;
	uint8_t cause; /* enum wake_cause */
};

/* ((peer_no, hour, shard), cid): copies that are not settled; what pin.sync sends */
struct peer_open {
	uint32_t peer_no;
	uint32_t hour;
	uint8_t shard;
	struct slice cid;
	uint64_t gen;
	bool desired;
	uint8_t mode;
	int32_t priority;
	struct slice owner; /* of the first request that wants it: for fairness */
	uint64_t stamp;     /* of the observed half; the worker's next is higher */
	uint16_t attempts;
	int64_t next_at;
	int64_t since; /* us; assigned_at */
	uint64_t size; /* bytes, the largest that any peer told of the CID; 0: none did */
};

enum op_state {
	OP_RUNNING = 1,
	OP_DONE = 2,
};

/* ((owner, op_id)); op_id = method, route, key */
struct op_dedup {
	struct slice owner;
	struct slice op_id;
	struct slice fingerprint; /* SHA-256 of what was asked */
	uint8_t state;            /* enum op_state */
	int64_t until;            /* us; a running claim may be taken over after it */
	struct ulid request_id;   /* the id to use, also by who takes over */
	uint16_t http_status;
	struct slice result; /* the body that was answered */
	int64_t expires_at;  /* us; 7 days after the claim */
};

enum peer_wish { /* what the operator wants of a peer */
		 PEER_ACTIVE = 0,
		 PEER_PAUSED = 1,   /* nothing new, nothing moved */
		 PEER_DRAINING = 2, /* everything moves away */
		 PEER_FORGOTTEN = 3,
};

/* ((peer_no)); groups: 1 the binding (once), 2 the operator's wish, 3 the worker's report */
#define GROUP_BINDING 1
#define GROUP_WISH    2
#define GROUP_REPORT  3
struct peer_row {
	uint32_t peer_no;
	struct slice peer_id; /* text */

	uint64_t wish_version;
	struct slice zone;
	struct slice_list tags;
	uint8_t wish; /* enum peer_wish */
	struct slice name;

	uint64_t report_version;
	struct slice_list addresses; /* multiaddrs ending in /p2p/<id> */
	struct slice url;            /* of the Kubo RPC, for people */
	struct slice agent;          /* "kubo/0.42.0" */
	uint64_t free_bytes, used_bytes, capacity_bytes;
	int64_t measured_at;      /* us; when its Kubo was asked for those; 0 = never */
	int64_t last_seen;        /* us; last answer of its Kubo */
	int64_t compared_at;      /* us; end of the last full comparison with its pin/ls */
	struct slice down_reason; /* why it does not answer; empty = it does */

	uint32_t max_fetches; /* the operator's: fetches at once; 0 = as its worker is configured */
};

/* ((name)) */
struct lease {
	struct slice name;
	struct slice holder;
	uint64_t epoch;
	int64_t until; /* us */
};

/* ((job), part) */
struct job_cursor {
	struct slice job;
	uint32_t part;
	struct slice position;
	uint64_t epoch;
};

/* ((key_id)) */
struct api_key {
	struct slice key_id; /* 12 base62 characters, public */
	struct slice owner;
	struct slice name;
	uint8_t scopes;         /* bits: 1 read, 2 write, 4 admin, 8 metrics */
	struct slice hash;      /* HMAC-SHA256(pepper, secret) */
	struct slice prev_hash; /* of the secret before the last rotation */
	int64_t prev_until;     /* us; the old secret is good until then */
	int64_t created_at;
	int64_t expires_at; /* us; 0 = never */
	int64_t revoked_at; /* us; 0 = not revoked */
};

/* ((digest)): SHA-256 of the CID's multihash, so that a hashed list can be loaded as it is */
struct deny {
	struct slice digest;
	struct slice reason;
	int64_t added_at;
	struct slice cid; /* binary, if it was named; empty: only the digest was given */
};

/* ((name)): docs/development/formats.md lists them */
struct setting {
	struct slice name;
	struct slice value;
};

/* ((stream, shard, hour), at, id): an append-only record; see event_log.h */
struct event_row {
	struct slice stream;
	uint8_t shard;
	uint32_t hour; /* of `at`; set by the store */
	int64_t at;    /* us */
	struct ulid id;
	struct slice subject;
	__int128 amount;
	struct slice body;
};

/* ((kind, scope), key): a small JSON document that is compared and set; see service/documents.h */
struct document {
	struct slice kind;
	struct slice scope;
	struct slice key;
	struct slice body;
	int64_t expires_at; /* us; 0 = never */
};

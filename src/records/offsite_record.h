/* offsite_record.h -- what the store knows about the off-site copy, and about fetches from gateways.  Pure. */
#pragma once

#include "model/pin.h"
#include "model/ulid.h"
#include "json/field_table.h"

enum offsite_files {
	FILES_NONE,
	FILES_PARTIAL, /* a write or a deletion has begun */
	FILES_WHOLE,
	FILES_DAMAGED, /* they were whole */
};

enum offsite_state { /* of a pin */
		     OFFSITE_WAITING,
		     OFFSITE_WRITTEN,
		     OFFSITE_DAMAGED,
		     OFFSITE_DENIED,
		     OFFSITE_LEFT_OUT,
		     OFFSITE_OTHER_ZONE,
		     OFFSITE_OVER_QUOTA, /* only in stored totals, until the next scan */
		     OFFSITE_STATES,
};

/* The stored names, which /v1 shows too; NULL after the last. */
const char *offsite_files_name(unsigned value);
const char *offsite_state_name(unsigned value);
const char *offsite_mode_name(unsigned value);
const char *offsite_action_name(unsigned value);

struct offsite_pin {
	struct ulid id;
	struct slice owner;
	enum offsite_state state;
	enum pin_mode mode;
	uint32_t indexed; /* a fingerprint of its entry in the index; 0: it has none */
	uint32_t listed;  /* the checksum of that file (offsite/archive_file.h); 0: none is known */
	int64_t ended_at;
};

struct offsite_record { /* of a CID; all zero if there is none */
	uint32_t stamp;
	enum offsite_files files;
	enum pin_mode mode;
	uint64_t bytes;
	uint32_t listed; /* the checksum of the parts and the manifest */
	bool is_extra; /* it was first written while its owner was over the limit, and nobody within it has pinned it since */
	int64_t locked_at;        /* when the bucket's lock last refused a deletion; 0: never */
	struct offsite_pin *pins; /* sorted by id */
	size_t n_pins;
};

/* The pin of that id, or NULL. */
struct offsite_pin *offsite_record_pin(const struct offsite_record *record, const struct ulid *id);

/* Restores the order of its pins. */
void offsite_record_sort(struct offsite_record *record);

/* The sum of the checksums of all files that it knows. */
uint32_t offsite_record_checksum(const struct offsite_record *record);

/* Whether the index has a pin of this owner. */
bool offsite_record_serves(const struct offsite_record *record, struct slice owner);

#define OFFSITE_OWNERS_SHOWN 1000
#define OFFSITE_CIDS_SHOWN   100

struct offsite_totals {
	int64_t cids, bytes, ended_bytes;
	int64_t abandoned, abandoned_bytes; /* CIDs with unfinished files and no pin */
	int64_t pins[OFFSITE_STATES];       /* that have not ended */
};

struct offsite_status {
	struct offsite_totals totals;
	struct slice_list over_quota_owners, damaged_cids, abandoned_cids;
	int64_t backlog, backlog_since, failing, sent_bytes;
	bool is_searching, is_other_active, is_dismissed, delays_deletions;
	const char *error, *backup_error, *other_writer, *deletions_wait_for;
	int64_t backup_at, checked_at, compared_at;

	int64_t started_at;
	uint64_t mark_serial;
	uint32_t url_hash, folder_hash, listed_stamp, check_scope;
};

struct offsite_folder {
	const char *name;  /* the id of the store that has begun it */
	bool is_inherited; /* with a move; not stored, and the rest is zero without it */
	bool is_arriving;  /* that move has not brought all pins yet */
	int64_t moved_at;
	uint64_t finishes; /* the number of `migrate finish` calls before it */
	uint64_t source_writer,
		source_serial; /* of the source's last mark; the serial is 0 if the source may still run */
};

enum offsite_action { ORDER_SCAN, ORDER_SYNC, ORDER_CHECK, ORDER_REMOVE, ORDER_BACKUP };

struct offsite_order {
	enum offsite_action action;
	int64_t at;
	bool is_awaited; /* a backup, by a person */
	bool takes_over; /* a sync, from another installation */
};

struct origin_status {
	const char *text;
	int64_t at;
};

extern const struct field offsite_record_fields[], offsite_status_fields[], offsite_order_fields[],
	offsite_folder_fields[], origin_status_fields[];

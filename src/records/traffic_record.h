/*
 * traffic_record.h -- an owner's traffic in one month, and its cap.  Pure.
 *
 * Servers add to a month in batches.  The record names its last batches, so that a write with an unknown
 * outcome can be repeated without counting twice.
 */
#pragma once

#include "json/field_table.h"

#define TRAFFIC_DAYS   31
#define TRAFFIC_RECENT 16
#define TRAFFIC_DAY_MAX \
	(INT64_C(1) << 49) /* bytes of one kind, so that no sum of ten years overflows */

enum traffic_kind {
	TRAFFIC_DOWNLOADS,
	TRAFFIC_LINKS,
	TRAFFIC_PROXY,
	TRAFFIC_GATEWAY,
	TRAFFIC_KINDS
};

/* As it is stored, and as /v1 spells it. */
const char *traffic_kind_name(enum traffic_kind kind);

struct traffic_days {
	int64_t bytes[TRAFFIC_KINDS][TRAFFIC_DAYS];
};

/* Counts bytes on a day of the month, from 0.  The count stops at TRAFFIC_DAY_MAX.  In a batch, negative
 * bytes take back what this or an earlier batch has counted. */
void traffic_days_add(struct traffic_days *days, enum traffic_kind kind, int64_t day,
		      int64_t bytes);

/* The bytes of all kinds on `n` days, from the day `first` of the month on. */
int64_t traffic_days_sum(const struct traffic_days *days, int64_t first, int64_t n);

struct traffic_record {
	struct traffic_days days;
	int64_t batches;                /* that were ever added */
	int64_t recent[TRAFFIC_RECENT]; /* the id of batch i is at i % TRAFFIC_RECENT */
};

struct traffic_batch {
	int64_t id; /* random and positive; 0: there is no batch */
	struct traffic_days days;
	bool tried;       /* a write may have stored it */
	int64_t tried_at; /* the record's `batches` before the last such write */
};

enum traffic_merge {
	TRAFFIC_ADDED,
	TRAFFIC_KNOWN,   /* the record has it already */
	TRAFFIC_UNKNOWN, /* too many batches have followed an earlier try, so it must be dropped */
};

/* Adds a batch to the record, unless that may have it already.  It marks the batch as tried. */
enum traffic_merge traffic_record_merge(struct traffic_record *record, struct traffic_batch *batch);

/* The stored fields of a month. */
extern const struct field traffic_fields[];

/* `body` NULL is a month without traffic.  ERR_CORRUPT. */
bool traffic_record_decode(const json_t *body, struct traffic_record *out,
			   struct err *err) MUST_CHECK;
void traffic_record_encode(const struct traffic_record *record, json_t *body);

struct traffic_cap_record {
	int64_t max_bytes; /* 0: unlimited */
};

/* The stored fields of an owner's cap. */
extern const struct field traffic_cap_fields[];

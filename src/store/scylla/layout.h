/*
 * layout.h -- how the tables lie in a cluster: their places, columns and statements.  Pure.
 *
 * What the embedded back ends do with one order of all keys a cluster does with partitions that lie
 * scattered by the hash of their key.  Here the key of a partition, `place`, is made for the token
 * that it is to have (cql/token.h), so that rows which are read one after the other lie so too:
 *
 *	token  | hash of the first key columns | the next one, in its order |
 *
 * Where that is a day, an hour or a minute, in which too much may happen for one partition, the
 * time that it was made from says which part of it is meant.
 *
 * A range of days of an owner, of minutes of a queue or of buckets is then one range of tokens,
 * which the cluster reads in order.  What shares a token shares a partition, where all key columns
 * keep the rows apart and in order.
 *
 * The tables that would otherwise send all writes of an owner, a peer or a moment to one replica
 * set are striped: the stripe of a row (stripes.h) changes the top bits of its token.
 *
 *	table              hashed        in order
 *	pins_by_cid        -             bucket (a hash itself: even over the ring)
 *	placements_by_cid  -             bucket
 *	owner_pins         owner         8 s of the time it was made, the newest first; striped
 *	tags_index         owner, tag    the same
 *	pin_ttl_queue      its name      3 s of the time it is due; striped
 *	wake               its name      a quarter of a second of it; striped
 *	peer_open          peer_no       how a CID begins
 *	pins_by_peer       peer_no       pb; striped
 *	owner_totals       owner         -; striped
 *	owners             owner         -
 *	owner_parts        owner         -
 *	op_dedup           owner, op_id  -
 *	event_log          stream, shard a minute of its time; some streams are striped
 *	documents          kind, scope   -
 *	peers              its name      peer_no
 *	deny_list          -             digest
 *	other small ones   -             the first bytes of their name
 */
#pragma once

#include "base/buf.h"
#include "store/schema.h"

/* Follows the name of each table in CQL.  It changes when rows move to other places, so that an
 * upgrade can keep the old tables beside the new ones. */
#define LAYOUT_SUFFIX "_v5"

/* ---- places ------------------------------------------------------------------------------ */

/* How many key columns make the token of a row; and of these, how many are hashed: rows that have
 * the same of those come in the order of their keys. */
unsigned layout_token_columns(enum table table);
unsigned layout_hashed_columns(enum table table);

/* Do its rows lie evenly over all tokens, because what comes first in their keys is a hash? */
bool layout_is_even(enum table table);

/* Whether a range read that fixes `n_equal` key columns walks over more rows than a cache should
 * keep.  Listings and polls of queues do not. */
bool layout_is_sweep(enum table table, unsigned n_equal);

/* Is this key column the same in all rows of the place of `row`? */
bool layout_is_fixed(enum table table, const void *row, unsigned column);

/* The tokens of all rows that have the first `n` key columns of `row`: from the first to the last.
 * In a striped table they are those of stripe 0. */
struct layout_range {
	int64_t first, last;
};
struct layout_range layout_tokens(enum table table, const void *row, unsigned n);

/* Where a place is a part of time: which ids the place with this token has, from `from_ms` until
 * before `to_ms`.  Sets the key column of `row` behind those that are hashed; what lies between that
 * and the id is 0 in all rows.  False: the places of this table are none of ids. */
struct layout_span {
	int64_t from_ms, to_ms;
};
bool layout_span(enum table table, int64_t token, void *row, struct layout_span *out);

/* ---- stripes ----------------------------------------------------------------------------- */

enum layout_striping {
	STRIPED_NOT,
	STRIPED_BY_SHARD,  /* of the CID, which becomes the top 6 bits of the token */
	STRIPED_BY_OWNER,  /* as the owner's schedule says */
	STRIPED_BY_STREAM, /* log_stripes.h */
};
/* How the rows of a table are spread. */
enum layout_striping layout_striping(enum table table);

/* How many key columns determine the stripe of a row; 0 if the table has no stripes. */
unsigned layout_stripe_columns(enum table table);

/* Moves a token from stripe 0 to `stripe`, or back.  Keeps the order of the places of a hash. */
int64_t layout_in_stripe(enum table table, int64_t token, uint8_t stripe);

/* The stripe of a shard. */
static inline uint8_t layout_shard_stripe(unsigned shard)
{
	return (uint8_t)(shard << 2);
}

/* The stripe of a row of pins_by_peer or owner_totals, whose keys contain it; 0 in other tables. */
uint8_t layout_key_stripe(enum table table, const void *row);

/* ---- values ------------------------------------------------------------------------------ */

/* Appends a column of `row` as CQL has it. */
void layout_put(const struct column *column, const void *row, struct buf *values);
/* Sets it from a cell; a null leaves it zero.  False: the cell is none of this kind.  Bytes stay
 * the cell's. */
bool layout_get(const struct column *column, struct slice cell, void *row,
		struct arena *mem) MUST_CHECK;

/* ---- statements -------------------------------------------------------------------------- */

/* Whether rows are compared and set, and so have a column `turn`. */
bool layout_has_turn(enum table table);

/* CREATE TABLE IF NOT EXISTS; options may be added with AND. */
void layout_create(enum table table, const char *keyspace, struct buf *out);
/* ALTER TABLE, for a value column that it has not yet. */
void layout_add(enum table table, const struct column *column, const char *keyspace,
		struct buf *out);

enum layout_verb {
	LAYOUT_PUT,    /* place, key columns, value columns of the group */
	LAYOUT_DELETE, /* place, key columns: the row, or one group of it */
	LAYOUT_SWAP,   /* value columns, the new turn, place, key columns, the old turn (null: none)
			*/
	LAYOUT_REMOVE, /* place, key columns, the turn */
	LAYOUT_GET,    /* place, key columns: the value columns of the group, and the turn */
	LAYOUT_PLACE,  /* place, `n_equal` key columns, behind what the next one is to lie if
			  `after`, and up to what if `until`: all columns */
	LAYOUT_RANGE,  /* the token before the first and the last: all columns */
	LAYOUT_SWEEP,  /* as LAYOUT_RANGE, past the cache; only ScyllaDB accepts it */
	LAYOUT_DROP,   /* place, layout_drop_columns() key columns: all such rows */
	LAYOUT_PLACES, /* as LAYOUT_RANGE: places alone */
};

struct layout_statement {
	enum layout_verb verb;
	enum table table;
	uint8_t group;   /* 0 for tables with one group, or for the whole row */
	uint8_t n_equal; /* LAYOUT_PLACE */
	bool after, until;
	bool dated; /* PUT and DELETE: takes its own timestamp; see layout_dates_last() */
};
/* The key columns that LAYOUT_DROP names.  Streams with the same hash share their partitions. */
unsigned layout_drop_columns(enum table table);
/* Whether the timestamp of a dated statement is its last value; otherwise it is the first. */
bool layout_dates_last(const struct layout_statement *s);
/* Is there such a statement?  The store makes no other, and `pinfold cql check` tries all. */
bool layout_has(const struct layout_statement *s);
void layout_text(const struct layout_statement *s, const char *keyspace, struct buf *out);

/* A SELECT of all columns, whose one value is a list of places. */
void layout_text_among(enum table table, const char *keyspace, struct buf *out);

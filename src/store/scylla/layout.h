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
 *	table              hashed        in order
 *	pins_by_cid        -             bucket (a hash itself: even over the ring)
 *	placements_by_cid  -             bucket
 *	owner_pins         owner         8 s of the time it was made, the newest first
 *	tags_index         owner, tag    the same
 *	pin_ttl_queue      -             3 s of the time it is due
 *	wake               -             a quarter of a second of it
 *	peer_open          peer_no       how a CID begins
 *	pins_by_peer       peer_no       pb
 *	owner_totals       owner         -
 *	owners             owner         -
 *	owner_parts        owner         -
 *	op_dedup           owner, op_id  -
 *	event_log          stream, shard a minute of its time
 *	documents          kind, scope   -
 *	peers              its name      peer_no
 *	deny_list          its name      digest
 *	other small ones   -             the first bytes of their name
 */
#pragma once

#include "base/buf.h"
#include "store/schema.h"

/* ---- places ------------------------------------------------------------------------------ */

/* How many key columns make the token of a row; and of these, how many are hashed: rows that have
 * the same of those come in the order of their keys. */
unsigned layout_token_columns(enum table table);
unsigned layout_hashed_columns(enum table table);

/* Do its rows lie evenly over all tokens, because what comes first in their keys is a hash? */
bool layout_is_even(enum table table);

/* Is this key column the same in all rows of the place of `row`? */
bool layout_is_fixed(enum table table, const void *row, unsigned column);

/* The tokens of all rows that have the first `n` key columns of `row`: from the first to the last.
 */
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

/* ---- values ------------------------------------------------------------------------------ */

/* Appends a column of `row` as CQL has it. */
void layout_put(const struct column *column, const void *row, struct buf *values);
/* Sets it from a cell; a null leaves it zero.  False: the cell is none of this kind.  Bytes stay
 * the cell's. */
bool layout_get(const struct column *column, struct slice cell, void *row,
		struct arena *mem) MUST_CHECK;

/* ---- statements -------------------------------------------------------------------------- */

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
	LAYOUT_DROP,   /* place: all in it */
	LAYOUT_PLACES, /* as LAYOUT_RANGE: places alone */
};

struct layout_statement {
	enum layout_verb verb;
	enum table table;
	uint8_t group;   /* 0 for tables with one group, or for the whole row */
	uint8_t n_equal; /* LAYOUT_PLACE */
	bool after, until;
};
/* Is there such a statement?  The store makes no other, and `pinfold cql check` tries all. */
bool layout_has(const struct layout_statement *s);
void layout_text(const struct layout_statement *s, const char *keyspace, struct buf *out);

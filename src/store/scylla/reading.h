/*
 * reading.h -- what a query finds in the tables of a cluster.
 *
 * Rows come in the order of their tokens, and in that of their keys where layout.h says that these
 * are one.
 *
 * The first pages of a range are asked for one after the other.  They tell how near rows lie, and
 * whoever wants more gets it in rounds of up to 8 parts at once, each cut for some 2,000 rows and
 * asked of a node that has it.  In tables whose rows lie evenly the next query begins with what was
 * learnt, so that whoever pages through them gets large pages in parts too.  Memory is bounded by a
 * round: 32,000 rows, and mostly half of that.
 *
 * Cassandra ends a read that meets too many deleted rows.  Then the query goes on page by page, and
 * where that does not help either in ever smaller ranges, down to single places, and those of pins in
 * ever shorter parts of the time in which they were made.  ScyllaDB lets such a read time out instead.
 * A timeout is treated in the same way if the same replicas still answer an empty read.
 */
#pragma once

#include "base/clock.h"
#include "store/scylla/statements.h"
#include "store/store_ops.h"

struct reading_source { /* of all queries of a store; any thread */
	struct statements *statements;
	struct store_backend *store; /* removes what makes no sense, if a query wants it */
	_Atomic uint64_t spacing[TABLE_COUNT]; /* of the last query; 0: not known */
	struct clock *clock;
	_Atomic int64_t warned_at[TABLE_COUNT];         /* of tombstones; monotonic us, 0: never */
	_Atomic int64_t met_tombstones_at[TABLE_COUNT]; /* too many; wall us, 0: never */
};

struct reading { /* one query; reading() makes it */
	struct reading_source *source;
	const struct store_query *q;
	const struct table_schema *schema;
	store_row_fn *each;
	void *ctx;
	int stripe; /* the one that is read; negative: each row's own */
	size_t given;
	unsigned empty_pages;
	unsigned short_pages;
	struct slice paused_at; /* the paging state of its first range call; empty: none */
	bool enough;
	/* Of the page that came last: the first and the last row that is wanted, and the last one. */
	const void *first, *last, *taken;
	/* It goes on behind the first `n_behind` key columns of `behind`, or, if that is NULL, behind
	 * the token `before`. */
	const void *behind;
	unsigned n_behind;
	int64_t before;
	struct arena *mem; /* of `behind`, once it has moved */
	uint64_t spacing;  /* tokens from one row to the next; 0: not known */
	size_t round;      /* rows that were asked for at once; 0: none yet */
	bool alone;        /* no longer in parts */
	bool timed_out;    /* a part of it has, while the replicas answered */
};

/* What is borrowed stays until it has ended. */
struct reading reading(struct reading_source *source, const struct store_reading *what);

/* The same for the rows of one stripe. */
struct reading reading_in_stripe(struct reading_source *source, const struct store_reading *what,
				 uint8_t stripe);

/* Whether the bounds of a query in key order exclude every row. */
bool reading_is_empty(const struct reading *r);

/* Gives all rows, as `read` of store_ops.h. */
bool reading_run(struct reading *r, struct err *err) MUST_CHECK;

/* The same in two steps, so that the first page is asked for together with something else: of a
 * query in key order with neither `after` nor `until`.  The call has its values in `mem`. */
bool reading_begin(struct reading *r, struct arena *mem, struct cql_call *call,
		   struct err *err) MUST_CHECK;
bool reading_end(struct reading *r, const struct cql_call *call, struct cql_rows *first,
		 struct err *err) MUST_CHECK;

struct first_calls { /* their rows follow each other, to the end of the query */
	struct cql_call *at;
	size_t n;
};

/* The calls for a query in key order that is not empty, with pages of `n_rows`.  In event_log they start
 * exactly behind `after`.  Other tables have small partitions, so one call starts at the beginning of the
 * partition of `after`, and its page may have fewer rows that count. */
bool reading_first_calls(struct reading *r, size_t n_rows, struct arena *mem,
			 struct first_calls *out, struct err *err) MUST_CHECK;
/* Gives the rows of the first page of such a call.  Sets r->enough at the query's `until`. */
bool reading_take_first_page(struct reading *r, struct cql_rows *page, struct err *err) MUST_CHECK;

/*
 * store_ops.h -- for back ends only; callers use store.h.
 *
 * A back end keeps rows of the tables of rows.h and knows nothing of what they
 * mean; what lies in this folder itself does.  It embeds `struct
 * store_backend` as its first member and gets itself back with CONTAINER_OF.
 *
 * Rows passed in are borrowed for the call; rows passed to `each` are valid during
 * that call only.
 */
#pragma once

#include "store/read_pause.h"
#include "store/schema.h"
#include "store/store.h"

enum write_kind {
	WRITE_PUT,    /* the value columns of `group` become those of `row` */
	WRITE_DELETE, /* the whole row goes (group 0), or one group of it */
	WRITE_ADD,    /* the value columns of `row` are added to those stored (totals) */
};

struct store_write {
	enum table table;
	enum write_kind kind;
	uint8_t group; /* 0 for tables with one group */
	uint64_t
		version; /* R4: where others write too a lower one loses; 0: now.  Where lock() holds
			     all of them off the last write stays: compare under the lock */
	const void *row;
	/* No earlier value of this row has to be erased, so a back end need not write a zero column. */
	bool is_immutable;
};

struct passed_over { /* what could not be read, and why the first of it could not */
	size_t n;    /* rows that make no sense (ERR_CORRUPT) */
	struct err why;
	bool remove;    /* them, when all was read: of tables whose rows can be lost */
	size_t n_parts; /* of the table, with too many deleted rows (ERR_TOO_MUCH) */
	struct err why_parts;
};

struct store_query {
	enum table table;
	const void *equal; /* its first n_equal key columns must be these; they may be fewer than
			      name a partition */
	unsigned n_equal;
	const void *
		after; /* start behind this key (its first n_after columns); NULL: from the first */
	unsigned n_after;
	const void *until; /* end behind the last key that has these first n_until columns; NULL: no
			      end */
	unsigned n_until;
	size_t limit;  /* 0: none */
	size_t likely; /* who asks will have enough after about so many; 0: nobody knows */
	/* Not NULL: what is counted there is no failure, but passed over.  For tables whose columns are
	 * one group. */
	struct passed_over *passed;
	/* Of wake and pin_ttl_queue: only these shards are wanted, though a back end may return
	 * others too.  0: all. */
	uint64_t shards;
	/* Not NULL: only the partitions of these keys are wanted, in any order, though a back end may return
	 * others too.  Nothing else is set but `limit`. */
	const void *const *among;
	size_t n_among;
	/* NULL: the read never pauses.  For unstriped rows that come in key order. */
	struct read_pause *pause;
	bool sweeps; /* part of a walk over all pins of one owner, which should not fill a cache */
	uint32_t timeout_ms; /* of each request to a cluster; 0: the usual one */
	bool probes; /* asks whether it can be read: store_unreadable() is an answer, not logged */
};

typedef bool store_row_fn(void *ctx, const void *row); /* false: enough */

struct store_reading { /* one of several */
	const struct store_query *query;
	store_row_fn *each;
	void *ctx;
};

struct store_ops {
	const char *name;

	/* lock() holds every other lock() of one of these buckets, which come in any order and
	 * repeated, off until unlock(); then store_change() need not look again, unless what is
	 * there is `shared` with other processes.  NULL: the back end cannot. */
	bool shared;
	void (*lock)(struct store_backend *b, const uint32_t *buckets, size_t n);
	void (*unlock)(struct store_backend *b, const uint32_t *buckets, size_t n);

	/* The memos that all handles on these rows share, where nothing is `shared` with other
	 * processes.  NULL: there are none. */
	struct memos *(*memos)(struct store_backend *b);

	void (*close)(struct store_backend *b);

	/* Gives the cluster key to a back end that stores each shard of wake and pin_ttl_queue
	 * separately, before either is used.  NULL: it does not. */
	void (*shard_queues)(struct store_backend *b, const uint8_t key[SIPHASH_KEY_LEN]);

	/* As store_expect_pins().  NULL: it has no stripes. */
	bool (*expect_pins)(struct store_backend *b, struct slice owner, uint64_t pins,
			    struct owner_stripes *out, struct err *err);

	/* As store_deny_list_used().  NULL: it cannot tell without a read. */
	bool (*deny_list_used)(struct store_backend *b, bool *used, struct err *err);

	/* All or nothing where lock is there and nothing is shared; else each by itself and in any
	 * order: after a failure any of them may be there. */
	bool (*write)(struct store_backend *b, const struct store_write *w, size_t n,
		      struct err *err);

	/* Rows in key order, as they are at one moment (or, if they are more than a page or so,
	 * at moments that follow each other).  `each` may call the back end. */
	bool (*read)(struct store_backend *b, const struct store_query *q, store_row_fn *each,
		     void *ctx, struct err *err);

	/* Where read() has an order of its own if a query leaves the first key columns open: below 0
	 * if `a` comes before `b` then, above if behind.  NULL: it has none. */
	int (*order)(enum table table, const void *a, const void *b);

	/* As write(), and as read() of each, all side by side; on the caller's thread.  What is
	 * read has no `after` and no `until`.  NULL: one after the other is as good. */
	bool (*together)(struct store_backend *b, const struct store_write *w, size_t n_writes,
			 const struct store_reading *r, size_t n_readings, struct err *err);

	/* Compare and set of a whole row, linearizable; see store_swap_row().  In tables with
	 * groups: of its first group. */
	bool (*swap)(struct store_backend *b, enum table table, const void *expected,
		     const void *row, bool *done, struct err *err);

	/* Removes all rows from the first to before the second key (n columns of each). */
	bool (*drop)(struct store_backend *b, enum table table, const void *first, const void *end,
		     unsigned n, struct err *err);

	uint64_t (*mark)(struct store_backend *b);
	void (*when_durable)(struct store_backend *b, uint64_t mark, store_durable_fn *fn,
			     void *ctx);

	/* Reads every byte's checksum.  Asks `go_on` now and then: false ends it with ERR_CANCELED.
	 */
	bool (*verify)(struct store_backend *b, bool (*go_on)(void *ctx), void *ctx,
		       struct err *err);
	bool (*backup)(struct store_backend *b, const char *dir, struct err *err);
	void (*counters)(struct store_backend *b, struct store_counters *out);
};

struct store_backend {
	const struct store_ops *ops;
};

/*
 * write_merger.h -- combines what concurrent callers write to one partition into one request.
 *
 * A write to a partition that has no request in flight is sent at once.  Those that come meanwhile form a group,
 * which is sent when that request is answered, when it is full, or when one of its callers has waited long enough.
 * So a lone caller waits for nobody, and a partition delays only its own writers.
 *
 * This decides only who goes with whom: the caller sends each group that a function returns, and then reports it
 * with write_merger_landed().  Any thread; nothing blocks.
 */
#pragma once

#include <sys/queue.h>

#include "base/slice.h"
#include "store/rows.h"

struct write_part { /* one caller's statements for one partition; it stays in place until it has landed */
	size_t statements, bytes;
	STAILQ_ENTRY(write_part) link; /* in its group */
	struct write_group *waits_in;  /* private */
};

struct write_group {
	STAILQ_HEAD(, write_part) parts; /* in the order in which they came */
	size_t n_parts;

	/* Private. */
	size_t statements, bytes;
	struct merged_partition *partition; /* NULL: no other group waits for this one */
};

/* Whether many callers write to the same partitions of this table. */
bool write_merger_applies(enum table table);

struct write_merger;

/* A group stays within both limits, unless a single part exceeds them. */
struct write_merger *write_merger_new(size_t max_statements, size_t max_bytes)
	__attribute__((returns_nonnull));
void write_merger_free(struct write_merger *merger); /* NULL is fine; all groups have landed */

/* Adds a part.  Returns a group to send, which may be one of other parts, or NULL. */
struct write_group *write_merger_add(struct write_merger *merger, struct slice partition,
				     struct write_part *part);

/* Returns the part's group to send if it still waits, and otherwise NULL. */
struct write_group *write_merger_hurry(struct write_merger *merger, struct write_part *part);

/* Notes that a group was answered.  Returns the next group to send, or NULL.  The caller then gives each part the
 * outcome, and frees the group with xfree(). */
struct write_group *write_merger_landed(struct write_merger *merger, struct write_group *group);

/* A group of one part, which nothing waits for. */
struct write_group *write_group_of(struct write_part *part) __attribute__((returns_nonnull));

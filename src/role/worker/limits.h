/*
 * limits.h -- stops a fetch that passes its node's room or its quota, and resumes it later (rule R20).
 *
 * Kubo's progress also counts blocks that the node had already.  So progress only says when to measure the
 * repository, and that measurement decides.  A limit never refuses content whose blocks are all there.  Only a count
 * shows that, because an offline pin/add still fetches the blocks below its root.
 *
 *	fetch -> stop -> probe -> count what has arrived -> fail -> ... the limit is raised -> fetch
 */
#pragma once

#include "role/worker/fetch_room.h"
#include "role/worker/task.h"
#include "service/allowance.h"

struct delivery_news;
struct node;

struct node_limits {
	uint64_t
		walked; /* by all fetches, deliveries and uploads so far; the node has grown by no more */
	uint64_t asked;           /* that sum when the last measurement began */
	uint64_t measured;        /* and when the last one began that has succeeded */
	int64_t unanswered_since; /* mono; when the first measurement after that began; 0: none has */
	int64_t over_since; /* mono; when it was first measured above its StorageMax; 0: it is not */
	bool has_news;      /* a fetch has advanced, or the node was measured */
	uint64_t full_at;   /* as in struct node_room */
	int64_t full_until; /* mono; when that is forgotten, because the disk may have grown */
	int64_t full_for_us; /* the last such time span; it doubles each time that the disk fills again */
	int64_t ask_at; /* mono; no allowance is asked for earlier, because the last call has failed */
	bool may_have_limited; /* tasks that wait for a limit to be raised */
	int64_t resume_at;     /* mono; of their next check */
	unsigned resume_round;
	struct map overruns; /* recounted with each such check */
};

/* When another fetch may start, in mono time.  INT64_MAX: when a running call has ended. */
int64_t limits_next_start(const struct node *node);

/* As cluster_allowance().  False: there is no answer now. */
bool limits_ask(struct node *node, const struct cid *cid, uint64_t needed, struct allowance *out);

/* The limit that allows the task's next fetch only the blocks that the node has. */
enum fetch_limit limits_admit(struct node *node, const struct task *task);

/* The same for a delivery.  Unless a limit stops it, *granted more bytes may be imported. */
enum fetch_limit limits_grant(struct node *node, const struct task *task,
			      const struct delivery_news *news, uint64_t *granted);

/* Charges the task what its fetch is known to lack, after each of its events; or nothing, before it is freed. */
void limits_charge(struct node *node, struct task *task);
void limits_return(struct node *node, struct task *task);

/* The task's fetch has come so far.  Call it before the task learns that. */
void limits_advance(struct node *node, const struct task *task, struct kubo_progress progress);

/* Counts what the task has brought against its owner, if its quota has stopped it. */
void limits_count_overrun(struct node *node, const struct task *task);

/* A measurement of the node's used bytes begins, or has succeeded. */
void limits_measuring(struct node *node);
void limits_measured(struct node *node);

/* Measures the node, and stops and resumes fetches; lowers *due_us to when it must be called again. */
bool limits_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/*
 * faults.h -- finds out whether a node is to blame for an error that Pinfold does not recognise.
 *
 * Such an error only prompts the test of its command (kubo/self_tests.h), so no tenant's input can mark a node.  A test
 * that has failed is repeated until it passes.
 *
 * Silence is treated alike.  Calls that get no answer prompt the test, because content that nobody provides, a slow name
 * lookup or a stalled client look the same.  The test fails when it gets none several times in a row.
 *
 * Internal to role/worker/.
 */
#pragma once

#include "kubo/self_tests.h"
#include "model/cid.h"

struct node;

struct node_faults { /* the sets have a TEST_BIT() for each test */
	uint32_t failing;
	uint32_t unproven;          /* their last run has failed, or has had no result */
	uint32_t suspected;         /* these run when their pause is over */
	uint32_t round;             /* those of the current round that have not ended */
	int64_t due_at[SELF_TESTS]; /* mono; the end of each pause */
	int64_t silent_since
		[SELF_TESTS]; /* mono; no call of the command was answered since; 0: one was */
	uint8_t timeouts[SELF_TESTS]; /* of each test, in a row */
	bool needs_pin_test;          /* its disk was full, and no pin has been made since */
	enum self_test running;
	uint64_t op;
	struct cid pin; /* of the tests; an anchor, so one that a crash leaves is removed */
};

/* The questions of other threads, which wait for the answer.  They are numbered from 1. */
struct fault_questions {
	uint64_t in_round; /* the last one that the current round answers */

	/* Under the worker's lock. */
	uint32_t tests, silent; /* the second: commands with a call that gets no answer */
	uint64_t asked, answered;
	uint32_t failing, unproven;
};

/* Whether the node can take no copy: its disk is full, or it fails a test that a copy needs. */
bool node_cannot_write(const struct node *node);

/* Learns from the end of any call. */
void faults_see(struct node *node, const struct kubo_done *done);

/* The disk has space again.  Kubo's pin database may still repeat its last error. */
void faults_require_pin(struct node *node);

/* Starts the next test that is due, and lowers *due_us. */
bool faults_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/* A test has ended. */
void faults_done(struct node *node, const struct kubo_done *done);

/* Answers the questions whose round is over.  The caller holds the worker's lock. */
void faults_publish(struct node *node);

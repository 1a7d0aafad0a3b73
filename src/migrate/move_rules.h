/*
 * move_rules.h -- when and how each document moves to another store.  Pure.
 *
 * The target's server keeps running, so the order must be safe after every step: billing finds an
 * owner only once its ledger is complete, webhooks do not announce the moved pins, and a credential
 * works only once its restrictions are in place.
 */
#pragma once

#include "store/document_kinds.h"
#include "store/rows.h"

/* The version of what a move carries.  The command line and the server must have the same. */
#define MOVE_PROTOCOL 2

enum move_step {
	STEP_LEDGER,       /* history, before the owners */
	STEP_RESTRICTIONS, /* before the pins */
	STEP_QUEUES,       /* what makes the server act on the pins and invoices */
	STEP_ROLES,        /* before the keys */
};

enum move_stage { /* how far an earlier run got */
		  STAGE_BEGUN,
		  STAGE_LEDGER_MOVED,
		  STAGE_COMPLETE,
		  STAGE_VERIFIED, /* without a difference, so a later run only compares */
};

struct move {
	bool whole; /* the target was empty, so everything moves */
	enum move_stage stage;
	int64_t started_at; /* us; the target meters the pins from then on */
};

enum move_action {
	MOVE_SKIP,    /* it is not meant to move */
	MOVE_ADD,     /* a different document in the target is a conflict */
	MOVE_REPLACE, /* the target has only what a new store makes for itself */
	MOVE_REQUIRE, /* it would affect the target's own pins, so the operator must set it there */
	MOVE_LEAVE,   /* it cannot be merged */
};

struct move_rule {
	enum move_step step;
	enum move_action action;
};

/* `owner` is empty for a document of no owner, or of all.  With `stale` the source is a backup. */
struct move_rule move_rule_of(const struct move *move, enum document_kind kind, struct slice owner,
			      bool stale);

/* Whether a credential would be more powerful if this kind of document stayed behind. */
bool move_restricts(enum document_kind kind);

/* Whether the target changes or deletes such documents as it works. */
bool move_is_work_in_progress(enum document_kind kind);

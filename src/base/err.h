/*
 * err.h -- how a call says that it failed.
 *
 * A call that can fail returns bool and takes a `struct err *` last.  False
 * means: *err says why, no out parameter was written and nothing was changed
 * (after ERR_TIMEOUT alone nobody knows).  The caller acts on err->code, or
 * passes the failure up with err_wrap().
 *
 * Only faults live here.  An outcome the caller must expect (no such request,
 * lost the race for a lease) belongs to the result type of the call.  A broken
 * invariant is neither: assert it.
 */
#pragma once

#include <stdbool.h>

#include "base/attr.h"

enum err_code { /* named by remedy, not by cause */
		ERR_NONE,
		ERR_INVALID,     /* the request is wrong; do not retry */
		ERR_DENIED,      /* the caller may not do this */
		ERR_EXHAUSTED,   /* a quota or limit is used up */
		ERR_TOO_MUCH,    /* asked for too much at once; ask for parts of it */
		ERR_NO_SPACE,    /* the disk is full; free some, then retry */
		ERR_TIMEOUT,     /* outcome unknown; retry only if idempotent */
		ERR_UNAVAILABLE, /* peer out of reach; retry later */
		ERR_CORRUPT,     /* stored or received bytes make no sense */
		ERR_CANCELED,    /* we are shutting down, or the caller cancelled */
		ERR_INTERNAL,    /* a bug or an unexpected errno */
};

/* Tells apart the few errors of one code on which a caller acts differently.  No caller looks at the
 * text for that.  Workers send these numbers to servers, so they never change. */
enum err_cause {
	ERR_CAUSE_NONE = 0,
	ERR_CAUSE_NODE_FAULT = 1,        /* a Kubo node also fails with Pinfold's own input */
	ERR_CAUSE_NODE_GUARD = 2,        /* the node's access control or a proxy refuses the call */
	ERR_CAUSE_NODE_PROXY_STALL = 3,  /* a proxy stops passing an upload on to the node */
	ERR_CAUSE_NODE_REFUSAL = 4,      /* either of those two, after the command has been named */
	ERR_CAUSE_REQUEST_TOO_LARGE = 5, /* a proxy refuses the size of a gRPC request */
	ERR_CAUSE_READ_TIMEOUT = 6,      /* the database's replicas did not answer a read in time */
	ERR_CAUSE_CAR_MISMATCH = 7, /* a CAR does not start with the blocks that a client has */
	ERR_CAUSE_OBJECT_LOCKED =
		8,                /* a bucket's lock forbids an overwrite or a deletion for now */
	ERR_CAUSE_WRONG_HASH = 9, /* a block was read whole, and does not match its CID */
};

struct err {
	enum err_code code;
	enum err_cause cause; /* err_set() clears it */
	const char *file;     /* where it was raised first; static storage */
	int line;
	char text[240]; /* "put pin bafy...: no space left on device"; cut if longer */
};

/* Raise and wrap return false, so that failing is one statement:
 *	return err_set(err, ERR_INVALID, "cid has %zu bytes", len); */
#define err_set(err, code, ...) \
	err_false(err_set_at((err), (code), __FILE__, __LINE__, __VA_ARGS__))
bool err_set_at(struct err *err, enum err_code code, const char *file, int line, const char *fmt,
		...) PRINTF(5, 6);

/* Puts "`fmt`: " before the text of an err that is set; code, cause and place stay. */
#define err_wrap(err, ...) err_false((err_wrap)((err), __VA_ARGS__))
bool(err_wrap)(struct err *err, const char *fmt, ...) PRINTF(2, 3);

/* Shows compilers and static analyzers that both macros yield false. */
static inline bool err_false(bool result UNUSED)
{
	return false;
}

/* Gives a cause to an err that is set, and returns false. */
static inline bool err_because(struct err *err, enum err_cause cause)
{
	err->cause = cause;
	return false;
}

/* "invalid", "no-space", ...; static storage. */
const char *err_code_name(enum err_code code);

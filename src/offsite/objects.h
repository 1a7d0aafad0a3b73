/*
 * objects.h -- named objects in a directory or an S3-compatible bucket.  Calls block; any thread.
 *
 * A key is a path of letters, digits, '-', '.' and '_'.  An object appears whole or not at all, and is durable when
 * its write returns.  In a directory every call fails while the marker file is missing, so that an unmounted disk
 * neither looks empty nor fills the disk below it.
 */
#pragma once

#include <stdatomic.h>

#include "auth/bytes.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/jobs.h"

#define OBJECT_MAX     ((size_t)64 << 20)
#define OBJECTS_MARKER "pinfold-offsite"

struct credential {
	const char *value; /* empty: none */
	const char *
		file; /* NULL, or a file whose first line takes its place whenever it can be read */
};

struct objects_options { /* what it points to outlives the objects */
	const char *url;
	struct credential access_key, secret_key, session_token;
	const char *region;          /* empty: that of the URL */
	const atomic_bool *stopping; /* may be NULL */
	struct jobs *jobs; /* may be NULL; each read counts as progress of its thread's work */
	/* May be NULL.  It is asked before each attempt to write or delete. */
	bool (*may_write)(void *ctx, struct err *err);
	void *may_write_ctx;
	bool is_impatient; /* a call fails within seconds if the bucket pauses, instead of retrying for minutes */
};

struct objects;

/* ERR_INVALID for bad options.  Nothing is contacted yet. */
bool objects_open(const struct objects_options *options, struct objects **out,
		  struct err *err) MUST_CHECK;
void objects_close(struct objects *o); /* NULL is fine */
DEFINE_CLEANUP(struct objects, objects_close)

/* Sets *id to a hash of the marker, which changes when the place is emptied or exchanged.  A missing marker is
 * created, except in a directory that `was_used`. */
bool objects_identify(struct objects *o, bool was_used, uint32_t *id, struct err *err) MUST_CHECK;

/* Whether the last request has failed in a way that a patient call would wait for. */
bool objects_are_pausing(const struct objects *o);

/* Whether a write or a deletion has failed because the object is still locked. */
static inline bool object_is_locked(const struct err *err)
{
	return err->cause == ERR_CAUSE_OBJECT_LOCKED;
}

/* `sha256` is that of the bytes, or NULL.  It succeeds if a locked object has these bytes already. */
bool objects_put(struct objects *o, const char *key, struct slice bytes,
		 const struct digest *sha256, struct err *err) MUST_CHECK;

/* Replaces the content of `out`.  ERR_CORRUPT above OBJECT_MAX, and if the disk cannot read the object. */
bool objects_get(struct objects *o, const char *key, struct buf *out, bool *found,
		 struct err *err) MUST_CHECK;

/* A missing object is no error. */
bool objects_delete(struct objects *o, const char *key, struct err *err) MUST_CHECK;

struct object_entry {
	const char *name; /* within its folder; in a flat listing it is a path */
	uint64_t size;
	bool is_folder;
};

struct object_page { /* zeroed at first */
	struct object_entry *at;
	size_t n, cap;
};

/* Adds an entry, unless it is hidden, or Pinfold cannot have written the name of its folder.  Pure. */
void object_page_add(struct object_page *page, struct object_entry entry, struct arena *mem);

#define OBJECTS_DEPTH_MAX 3 /* segments of a path in a directory's flat listing */

struct object_cursor { /* zeroed at first */
	bool is_flat;  /* set by the caller: list the objects of all folders below, and no folder */
	bool is_done;

	/* Private. */
	void *directories[OBJECTS_DEPTH_MAX];
	size_t depth;
	struct buf token; /* for a directory, the path of the innermost one */
};

/* Appends the next entries of a folder, in no order.  The folder is empty or ends with a slash.  A page that is not
 * the last may be empty. */
bool objects_list(struct objects *o, const char *folder, struct object_cursor *cursor,
		  struct arena *mem, struct object_page *page, struct err *err) MUST_CHECK;

/* Leaves it zeroed. */
void object_cursor_close(struct object_cursor *cursor);

/* All entries, sorted by name. */
bool objects_list_all(struct objects *o, const char *folder, struct arena *mem,
		      struct object_page *out, struct err *err) MUST_CHECK;

/* The entry of that name in a sorted page, or NULL.  Pure. */
const struct object_entry *object_page_find(const struct object_page *page, const char *name);

/* Deletes the objects in a folder, the last name first. */
bool objects_delete_all(struct objects *o, const char *folder, struct err *err) MUST_CHECK;

/* Sorts a page by name.  Pure. */
void object_page_sort(struct object_page *page);

/* Whether the text can be one segment of a key.  Pure. */
bool object_name_is_valid(const char *name);

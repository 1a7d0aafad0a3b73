/*
 * documents.h -- small JSON objects in the store, changed by compare-and-set.
 *
 * A document is named by kind (store/document_kinds.h), scope and key.  All documents of one kind
 * and scope share a partition, so they are listed with one read; choose a scope that keeps this set
 * small, such as an owner.  A document that has expired is invisible, and documents_sweep() deletes
 * it.  A write is durable only after store_when_durable().
 */
#pragma once

#include "store/document_kinds.h"
#include "store/store.h"
#include "json/json_reader.h"

DEFINE_CLEANUP(json_t, json_decref)

struct documents {
	struct store *store;
	struct clock *clock;
};

struct doc_name {
	enum document_kind kind;
	struct slice scope, key; /* UTF-8, not empty */
};

/* Compact JSON text. */
struct slice documents_encode(const json_t *body, struct arena *mem);

/* The body, which the caller releases, or NULL if there is no such document. */
bool documents_get(const struct documents *docs, struct doc_name name, json_t **out,
		   struct err *err) MUST_CHECK;

/* An object of up to `limit` bodies by key, in key order, after `after.key` (empty: from the
 * first).  The caller releases it. */
bool documents_list(const struct documents *docs, struct doc_name after, size_t limit, json_t **out,
		    struct err *err) MUST_CHECK;

/* Receives one document, which is valid during the call.  Clearing *go_on ends the walk. */
typedef bool doc_visit_fn(void *ctx, struct doc_name name, const json_t *body, bool *go_on,
			  struct err *err);

/* Calls `fn` for each document of a scope after `after.key`, in key order, until it fails.  It reads
 * a page at a time, and `fn` may change or delete documents. */
bool documents_walk(const struct documents *docs, struct doc_name after, doc_visit_fn *fn,
		    void *ctx, struct err *err) MUST_CHECK;

/* As documents_list(), without a limit. */
bool documents_all(const struct documents *docs, struct doc_name after, json_t **out,
		   struct err *err) MUST_CHECK;

/* Bit i is 0 only if the scope of names[i], of up to 64, has no document: see store_used_scopes(). */
uint64_t documents_used_scopes(const struct documents *docs, const struct doc_name *names,
			       size_t n);

enum doc_step { DOC_KEEP, DOC_PUT, DOC_DELETE };

struct doc_edit {
	json_t *body; /* changed in place; empty if the document does not exist */
	bool exists;
	int64_t expires_at; /* us; 0: never */
};

/* Decides what becomes of a document.  It is called again after a concurrent change. */
typedef enum doc_step doc_edit_fn(void *ctx, struct doc_edit *edit);

/* Reads, edits and writes one document atomically.  After ERR_TIMEOUT the outcome is unknown. */
bool documents_edit(const struct documents *docs, struct doc_name name, doc_edit_fn *fn, void *ctx,
		    struct err *err) MUST_CHECK;

/* Creates or replaces a document. */
bool documents_put(const struct documents *docs, struct doc_name name, const json_t *body,
		   int64_t expires_at, struct err *err) MUST_CHECK;

/* Reads a document into the zeroed struct of its kind's field table, in `mem`.  `found` may be NULL. */
bool documents_get_record(const struct documents *docs, struct doc_name name, struct arena *mem,
			  void *out, bool *found, struct err *err) MUST_CHECK;

/* Creates or replaces a document from such a struct. */
bool documents_put_record(const struct documents *docs, struct doc_name name, const void *record,
			  int64_t expires_at, struct err *err) MUST_CHECK;

/* Creates a document unless it exists.  Of concurrent callers exactly one gets *created. */
bool documents_create(const struct documents *docs, struct doc_name name, const json_t *body,
		      int64_t expires_at, bool *created, struct err *err) MUST_CHECK;

/* Deletes a document.  Of concurrent callers exactly one gets *found. */
bool documents_delete(const struct documents *docs, struct doc_name name, bool *found,
		      struct err *err) MUST_CHECK;

/* Calls `fn` for every readable document of a known kind, expired or not, until it fails.  This reads
 * the whole table. */
typedef bool document_fn(const struct documents *docs, enum document_kind kind,
			 const struct document *row, void *ctx, struct err *err);
bool documents_each(const struct documents *docs, document_fn *fn, void *ctx,
		    struct err *err) MUST_CHECK;

/* Deletes the expired documents among the next `limit`, except those of an unknown kind.  *after
 * is the position, in `mem`: NULL at the start and again at the end. */
bool documents_sweep(const struct documents *docs, size_t limit, struct arena *mem,
		     const void **after, struct err *err) MUST_CHECK;

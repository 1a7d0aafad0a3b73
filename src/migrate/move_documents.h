/*
 * move_documents.h -- compares and writes one document that comes from another store.
 *
 * A secret that was encrypted with a key from the source's pepper is encrypted again.  One that was
 * encrypted with a configured secret moves only if the target has that secret.
 */
#pragma once

#include "migrate/move_rules.h"
#include "service/documents.h"
#include "service/keys.h"

enum row_outcome { ROW_MISSING, ROW_SAME, ROW_DIFFERENT, ROW_UNREADABLE };

struct move_target {
	struct documents docs;
	struct keys *keys;
	struct secrets *secrets; /* may be NULL */
	struct rand *rand;
	const json_t *source_keys; /* move_source_keys() of the source */
	bool write, replace;
};

/* An object with the keys that are derived from a store's pepper, in hex.  The caller releases it. */
json_t *move_source_keys(const struct keys *keys);

/* *was tells what the target had.  With `write` a missing document is stored, and with `replace` a
 * different one too, which then counts as missing.  ERR_INVALID if the document is malformed. */
bool move_document(const struct move_target *target, const struct document *doc,
		   enum row_outcome *was, struct err *err) MUST_CHECK;

/*
 * offsite_folder.h -- the folder of a store in the off-site copy.
 *
 * It has the store's id, unless a whole move has brought the folder of another store.  That store may come back until
 * `migrate finish`, so nothing is deleted before.
 */
#pragma once

#include "records/offsite_record.h"
#include "service/documents.h"

/* The store's folder, in `mem`. */
bool offsite_folder_read(const struct documents *docs, struct arena *mem,
			 struct offsite_folder *out, struct err *err) MUST_CHECK;

/* Gives the store the folder of a move's source, of which `name` and the last two members are set.  A repetition changes
 * only whether the pins have arrived.  Durable when it returns. */
bool offsite_folder_inherit(const struct documents *docs, struct offsite_folder source,
			    bool has_arrived, struct err *err) MUST_CHECK;

/* Whether `migrate finish` is still to come for it. */
bool offsite_folder_awaits_finish(const struct documents *docs, const struct offsite_folder *folder,
				  bool *out, struct err *err) MUST_CHECK;

/* What tells this installation from others in the mark of the folder.  `epoch` is that of service/holds.h. */
uint64_t offsite_writer_id(const struct store *store, const struct offsite_folder *folder,
			   uint64_t epoch);

/* The serial of the last mark that this store has begun to write; 0 if there is none. */
bool offsite_mark_reserved(struct store *store, uint64_t *serial, struct err *err) MUST_CHECK;

/* Records that serial durably before the mark is written, so that no crash makes the store's own mark look foreign. */
bool offsite_mark_reserve(struct store *store, uint64_t serial, struct err *err) MUST_CHECK;

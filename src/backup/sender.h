/*
 * sender.h -- a backup of the embedded store as a tar stream, and the time of the last backup.
 *
 * The archive holds the files of a checkpoint, and lastly BACKUP_SUMS in the format of sha256sum.
 * The checkpoint is made of hard links in a subdirectory of the store, and lasts as long as the sender.
 */
#pragma once

#include "base/buf.h"
#include "store/store.h"

#define BACKUP_SUMS "SHA256SUMS"

struct backup_sender;

enum backup_use { BACKUP_FOR_CLIENT, BACKUP_FOR_OFFSITE, BACKUP_USES };

/* `dir` is the store's directory.  One sender at a time for each use. */
bool backup_sender_new(struct store *store, const char *dir, enum backup_use use,
		       struct backup_sender **out, struct err *err) MUST_CHECK;
void backup_sender_free(struct backup_sender *sender); /* NULL is fine */
DEFINE_CLEANUP(struct backup_sender, backup_sender_free)

/* The approximate length of the whole stream. */
uint64_t backup_sender_size(const struct backup_sender *sender);

/* Appends the next part.  *done: it was the last. */
bool backup_sender_next(struct backup_sender *sender, struct buf *out, bool *done,
			struct err *err) MUST_CHECK;

/* Removes the checkpoints that a crash may have left in the store's directory. */
void backup_sender_clean(const char *dir);

/* Records a completed backup.  A failure is only logged, because the backup is good. */
void backup_note_time(struct store *store, int64_t now_us);

/* When the last backup was completed; 0 if there was none. */
bool backup_last_time(struct store *store, int64_t *at_us, struct err *err) MUST_CHECK;

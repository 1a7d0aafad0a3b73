/*
 * receiver.h -- reads the tar stream of sender.h, verifies its checksums and writes its files.
 *
 * It also reads an archive that `tar` made of a backup directory, which has no checksums.  Directories
 * in names are ignored, so nothing is written outside the target.
 */
#pragma once

#include "base/cleanup.h"
#include "base/err.h"
#include "base/slice.h"

struct backup_receiver;

/* Writes into the empty directory `dir_fd`, or nowhere if that is -1. */
struct backup_receiver *backup_receiver_new(int dir_fd) __attribute__((returns_nonnull));
void backup_receiver_free(struct backup_receiver *receiver); /* NULL is fine */
DEFINE_CLEANUP(struct backup_receiver, backup_receiver_free)

/* Takes the next bytes, cut anywhere. */
bool backup_receiver_add(struct backup_receiver *receiver, struct slice bytes,
			 struct err *err) MUST_CHECK;

/* Fails unless the archive was complete and its checksums match.  The files are synced. */
bool backup_receiver_end(struct backup_receiver *receiver, struct err *err) MUST_CHECK;

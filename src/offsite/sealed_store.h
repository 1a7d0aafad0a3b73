/*
 * sealed_store.h -- encrypted backups of the embedded store in the off-site copy.
 *
 * Argon2id derives a key from the passphrase and a random salt.  Each part of the tar stream is encrypted with
 * ChaCha20-Poly1305, and its number is the nonce.  The stream's own checksums show a missing end.
 */
#pragma once

#include "offsite/archive.h"

#define SEALED_DAYS 7 /* the last backup of so many days is kept */

struct backup_sender;

struct sealed_backup {
	const char *name; /* SERIAL-TIME; the serial number keeps the order if the clock is wrong */
	struct folder folder;
	struct manifest manifest; /* it has no parts if the backup is unfinished or malformed */
	bool is_malformed;
};

struct sealed_backups {
	struct sealed_backup *at; /* the newest first */
	size_t n;
};

/* All backups of the store. */
bool sealed_list(struct archive a, struct arena *mem, struct sealed_backups *out,
		 struct err *err) MUST_CHECK;

/* Whether the newest backup is whole, from that day in UTC, and made with this passphrase. */
bool sealed_is_current(struct sealed_backups list, const char *passphrase, int64_t now_us);

struct byte_sink {
	bool (*put)(void *ctx, struct slice bytes, struct err *err);
	void *ctx;
};

/* Writes the backup that follows those of `list`.  `pace` sees each piece first, and may wait or fail. */
bool sealed_write(struct archive a, struct sealed_backups list, const char *passphrase,
		  int64_t now_us, struct backup_sender *sender, struct byte_sink pace,
		  struct err *err) MUST_CHECK;

/* Sends the tar stream.  ERR_DENIED for another passphrase, and ERR_CORRUPT for damage. */
bool sealed_read(const struct sealed_backup *backup, const char *passphrase, struct byte_sink sink,
		 struct err *err) MUST_CHECK;

/* Whether backup `i` is whole, and either one of the two newest or the last of one of the SEALED_DAYS newest days that have one.  Pure. */
bool sealed_is_kept(struct sealed_backups list, size_t i);

/* tar.h -- the header blocks of a POSIX tar archive.  Pure. */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define TAR_BLOCK    512
#define TAR_NAME_MAX 100

enum tar_kind {
	TAR_END, /* a block of zeros */
	TAR_FILE,
	TAR_METADATA, /* a directory or an extended header */
	TAR_OTHER,    /* a link, a device and so on */
};

struct tar_entry {
	enum tar_kind kind;
	char name[TAR_NAME_MAX + 1]; /* without its directory */
	uint64_t size;
	int64_t mtime; /* seconds; only written */
};

/* The header of a file that only its owner may read. */
void tar_write_header(const struct tar_entry *file, uint8_t block[TAR_BLOCK]);

enum tar_type {
	TAR_TYPE_FILE = '0',
	TAR_TYPE_SYMLINK = '2',
	TAR_TYPE_DIRECTORY = '5',
	TAR_TYPE_PAX = 'x'
};

struct tar_member {
	enum tar_type type;
	struct slice path, target; /* of any length; only a link has a target */
	uint64_t size;
	int64_t mtime; /* seconds */
	unsigned mode; /* 0: anybody may read it */
};

/* Appends the header of an entry, after a pax header if it needs one. */
void tar_add_header(struct buf *out, const struct tar_member *member);

/* Appends the zeros that follow data of this size. */
void tar_add_padding(struct buf *out, uint64_t size);

/* Appends the end of an archive. */
void tar_add_end(struct buf *out);

/* ERR_INVALID if the block is no header. */
bool tar_read_header(const uint8_t block[TAR_BLOCK], struct tar_entry *out,
		     struct err *err) MUST_CHECK;

/* The number of zeros that follow data of this size. */
static inline uint64_t tar_padding(uint64_t size)
{
	return (TAR_BLOCK - size % TAR_BLOCK) % TAR_BLOCK;
}

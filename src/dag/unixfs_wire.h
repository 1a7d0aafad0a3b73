/* unixfs_wire.h -- the numbers of the UnixFS message; private to this folder. */
#pragma once

#include "base/buf.h"

enum {
	FIELD_TYPE = 1,
	FIELD_DATA,
	FIELD_FILE_SIZE,
	FIELD_PART_SIZES,
	FIELD_HASH,
	FIELD_FANOUT,
	FIELD_MODE,
	FIELD_MTIME
};
enum { TYPE_RAW, TYPE_DIRECTORY, TYPE_FILE, TYPE_METADATA, TYPE_SYMLINK, TYPE_SHARD };

#define HASH_MURMUR3 0x22
#define FANOUT_MAX   1024

/* Replaces the content of `out` with a block that has `data` and no links. */
struct slice unixfs_encode_leaf(struct slice data, uint64_t type, struct buf *out);

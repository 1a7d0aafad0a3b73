/* manifest.h -- the JSON objects of the off-site copy (docs/development/formats.md).  Pure. */
#pragma once

#include "model/cid.h"
#include "model/pin.h"
#include "model/ulid.h"

struct part {
	const char *name, *sha256; /* the hash is in hex */
	uint64_t size;
};

struct manifest { /* of a CID, or of a backup of the store */
	struct part *parts;
	size_t n_parts;

	struct cid cid;
	enum pin_mode mode;

	struct slice salt, key_check;
};

/* One line of JSON. */
struct slice manifest_encode(const struct manifest *manifest, struct arena *mem);
/* ERR_CORRUPT if it is malformed. */
bool manifest_decode(struct slice text, struct arena *mem, struct manifest *out,
		     struct err *err) MUST_CHECK;

/* The size of all parts. */
uint64_t manifest_bytes(const struct manifest *manifest);

struct index_entry { /* one pin */
	struct ulid id;
	struct cid cid;
	struct slice owner, name;
	struct slice_list zones;
	int64_t ended_at; /* 0: it has not ended */
	uint32_t listed; /* the sum of listing_checksum() over its files, which do not contain it */
};

/* As for a manifest. */
struct slice index_entry_encode(const struct index_entry *entry, struct arena *mem);
bool index_entry_decode(struct slice text, struct arena *mem, struct index_entry *out,
			struct err *err) MUST_CHECK;

#define UNKNOWN_HOST "an unknown host"

struct writer_mark {     /* which installation writes the store's files */
	uint64_t epoch;  /* of its last restore, which tells it from the others (service/holds.h) */
	uint64_t serial; /* grows with each renewal */
	const char *host; /* of the server that renewed it, for people */
	bool needs_comparison;
};

/* As for a manifest. */
struct slice writer_mark_encode(const struct writer_mark *mark, struct arena *mem);
bool writer_mark_decode(struct slice text, struct arena *mem, struct writer_mark *out,
			struct err *err) MUST_CHECK;

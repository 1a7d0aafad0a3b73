/*
 * marks.h -- the files that say which installation writes a store's folder.
 *
 *	STORE/writer/GROUP/SERIAL-EPOCH.json
 *
 * A locked bucket refuses an overwrite, or limits the versions of one name.  So each renewal is a new file, and the
 * last name counts.  Old files stay while they are locked.  A group has 100 serials, which keeps a reading short.
 */
#pragma once

#include "offsite/archive.h"

/* The path of a mark's file below STORE/writer/.  Pure. */
const char *mark_path(const struct writer_mark *mark, struct arena *mem);

/* Reads the serial and the epoch from the name of a file.  False for any other name.  Pure. */
bool mark_name_parse(const char *name, struct writer_mark *out);

/* The newest mark.  Its serial is 0 if there is none. */
bool marks_read(struct archive a, struct arena *mem, struct writer_mark *out,
		struct err *err) MUST_CHECK;

/* With `confirms`, it fails unless the file can be read afterwards. */
bool marks_write(struct archive a, const struct writer_mark *mark, bool confirms,
		 struct err *err) MUST_CHECK;

/* Deletes some of the marks below that serial, the oldest first.  A locked one is no failure. */
bool marks_prune(struct archive a, uint64_t below_serial, struct err *err) MUST_CHECK;

/* upload_files.h -- lists the local files of an upload, and reads them. */
#pragma once

#include <sys/types.h>
#include <time.h>

#include "base/buf.h"
#include "base/err.h"
#include "cli/ignore_rules.h"

enum local_kind { LOCAL_FILE, LOCAL_DIRECTORY, LOCAL_LINK, LOCAL_STREAM /* of unknown length */ };

struct local_file {
	struct local_file *next;
	enum local_kind kind;
	const char *path; /* of a link: its target */
	const char *name; /* in the upload, such as "site/a/b" */
	uint64_t size;
	struct timespec modified; /* of a LOCAL_FILE, when it was listed */
};

struct upload_skips {
	uint64_t count; /* a directory counts once */
	const char *first;
};

struct upload_note { /* about an entry of a site */
	struct upload_note *next;
	const char *path;
	const char *left_out; /* why a link is; NULL: it is a hidden entry that is published */
};

struct upload_files {
	struct arena *mem;
	bool recursive; /* directories are allowed */
	bool hidden;    /* include the entries of directories that start with a dot */
	bool is_site; /* follow the links that stay inside a directory, and include its .well-known */
	struct ignore_rules *ignore;
	off_t stdin_at; /* where stdin is read from; -1: it cannot seek */

	/* Results, zeroed at first. */
	struct local_file *first, *last; /* a directory comes before its entries */
	uint64_t n_files, bytes;
	struct upload_skips hidden_skips, ignored_skips;
	struct upload_note *notes, *last_note;
	bool has_stream;
	bool one_time; /* it has a pipe, so it cannot be sent again */
};

/* Adds a file, a pipe, a directory tree or "-" for stdin, under `name`, or under the last part of its
 * path if that is NULL.  Links inside a directory are added as links, except for a site. */
bool upload_files_add(struct upload_files *files, const char *path, const char *name,
		      struct err *err) MUST_CHECK;

/* True for the paths that stand for standard input. */
bool upload_files_is_stdin(const char *path);

/* The name that a path has by default, and thus in a wrapping directory. */
const char *upload_files_name(const char *path, struct arena *mem);

struct local_reader {
	const struct upload_files *files;
	const struct local_file *open; /* private, as is the next; NULL at first */
	int fd;
};

/* Appends `len` bytes from `offset` of a file, and fails if that has changed since it was listed.  Of a stream, it
 * appends the next bytes instead, and none at its end. */
bool local_read(struct local_reader *r, const struct local_file *file, uint64_t offset, size_t len,
		struct buf *out, struct err *err) MUST_CHECK;

/* Closes the last file.  The reader can be used again. */
void local_reader_close(struct local_reader *r);

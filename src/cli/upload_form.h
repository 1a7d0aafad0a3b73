/* upload_form.h -- local files as the multipart body that Kubo's add expects. */
#pragma once

#include <curl/curl.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/err.h"
#include "cli/ignore_rules.h"

struct upload_skips {
	uint64_t count; /* a directory counts once */
	const char *first;
};

struct upload_form {
	curl_mime *mime;
	struct arena *mem;
	bool recursive; /* directories are allowed */
	bool hidden;    /* include the entries of directories that start with a dot */
	struct ignore_rules *ignore;
	off_t stdin_at; /* where stdin is read from; -1: it cannot seek */

	/* Results, zeroed at first. */
	struct upload_skips hidden_skips, ignored_skips;
	bool one_time;         /* it reads a pipe, so it cannot be sent again */
	struct err read_error; /* of a pipe, while it is sent */
};

/* Adds a file, a pipe, a directory tree or "-" for stdin, under `name`, or under the last part of its
 * path if that is NULL.  Links inside a directory are added as links.  Regular files are opened only
 * while they are sent. */
bool upload_form_add(struct upload_form *form, const char *path, const char *name,
		     struct err *err) MUST_CHECK;

/* True for the paths that stand for standard input. */
bool upload_form_is_stdin(const char *path);

/* The name that a path has in a form by default, and thus in a wrapping directory. */
const char *upload_form_name(const char *path, struct arena *mem);

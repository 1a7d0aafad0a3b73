#include "cli/upload_form.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/percent.h"
#include "model/cid.h"
#include "model/cid_ref.h"

static bool cannot_read(const char *path, struct err *err)
{
	return err_set(err, ERR_INVALID, "cannot read %s: %s", path, strerror(errno));
}

/* `name` is escaped, because the server decodes it. */
static curl_mimepart *add_part(struct upload_form *form, const char *name, const char *type)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	curl_mimepart *part = curl_mime_addpart(form->mime);

	curl_mime_name(part, "file");
	curl_mime_filename(part, percent_encode(slice_str(name), mem));
	curl_mime_type(part, type);
	return part;
}

/* ---- input of unknown length ---- */

struct stream {
	struct upload_form *form;
	const char *path;
	int fd; /* -1: not open */
};

static void close_stream(void *ctx)
{
	struct stream *s = ctx;

	if (s->fd > STDIN_FILENO)
		close(s->fd);
	s->fd = -1;
}

static size_t read_stream(char *into, size_t size, size_t n, void *ctx)
{
	struct stream *s = ctx;
	ssize_t got = -1;

	if (s->fd < 0)
		s->fd = open(s->path, O_RDONLY | O_CLOEXEC);
	while (s->fd >= 0 && (got = read(s->fd, into, size * n)) < 0 && errno == EINTR)
		continue;
	if (got < 0)
		cannot_read(s->path, &s->form->read_error);
	if (got <= 0)
		close_stream(s);
	return got < 0 ? CURL_READFUNC_ABORT : (size_t)got;
}

static void add_stream(struct upload_form *form, const char *path, int fd, const char *name)
{
	struct stream *s = arena_new_of(form->mem, struct stream);

	*s = (struct stream){ form, path, fd };
	curl_mime_data_cb(add_part(form, name, "application/octet-stream"), -1, read_stream, NULL,
			  close_stream, s);
}

/* ---- trees ---- */

static bool add_entry(struct upload_form *form, const char *path, const char *name,
		      const struct stat *st, struct err *err);

static bool skip(struct upload_form *form, struct upload_skips *skips, const char *path)
{
	if (skips->count++ == 0)
		skips->first = arena_printf(form->mem, "%s", path);
	return true;
}

static bool add_child(struct upload_form *form, const char *dir, const char *dir_name,
		      const char *child, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = arena_printf(mem, "%s%s%s", dir,
					slice_ends_with(slice_str(dir), "/") ? "" : "/", child);
	const char *name = arena_printf(mem, "%s/%s", dir_name, child);
	struct stat st;

	if (!strcmp(child, ".") || !strcmp(child, ".."))
		return true;
	if (*child == '.' && !form->hidden) { /* a rule for it is not reported as unused */
		(void)ignore_rules_match(form->ignore, strchr(name, '/') + 1, true);
		return skip(form, &form->hidden_skips, path);
	}
	if (lstat(path, &st) != 0)
		return cannot_read(path, err);
	if (ignore_rules_match(form->ignore, strchr(name, '/') + 1, S_ISDIR(st.st_mode)))
		return skip(form, &form->ignored_skips, path);
	return add_entry(form, path, name, &st, err);
}

static bool add_directory(struct upload_form *form, const char *path, const char *name,
			  struct err *err)
{
	struct dirent **children;
	bool ok = true;
	int n;

	if (!form->recursive)
		return err_set(err, ERR_INVALID, "%s is a directory; use -r to upload it", path);
	n = scandir(path, &children, NULL, alphasort);
	if (n < 0)
		return cannot_read(path, err);
	curl_mime_data(add_part(form, name, "application/x-directory"), "", 0);
	for (int i = 0; i < n; i++) {
		ok = ok && add_child(form, path, name, children[i]->d_name, err);
		free(children[i]);
	}
	free((void *)children);
	return ok;
}

static bool add_entry(struct upload_form *form, const char *path, const char *name,
		      const struct stat *st, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char target[PATH_MAX];
	curl_mimepart *part;
	ssize_t len;

	if (S_ISDIR(st->st_mode))
		return add_directory(form, path, name, err);
	if (S_ISLNK(st->st_mode)) {
		len = readlink(path, target, sizeof(target));
		if (len < 0)
			return cannot_read(path, err);
		curl_mime_data(add_part(form, name, "application/symlink"), target, (size_t)len);
		return true;
	}
	if (!S_ISREG(st->st_mode))
		return err_set(err, ERR_INVALID, "%s is not a file, directory or link", path);
	part = add_part(form, name, "application/octet-stream");
	if (curl_mime_filedata(part, path) != CURLE_OK)
		return cannot_read(path, err);
	/* curl_mime_filedata() has replaced the name. */
	curl_mime_filename(part, percent_encode(slice_str(name), mem));
	return true;
}

static const char *last_part(const char *path, struct arena *mem)
{
	struct slice rest = slice_str(path), name = { 0 };
	char real[PATH_MAX];

	while (rest.len > 0)
		name = slice_cut(&rest, '/');
	if ((name.len == 0 || slice_eq_str(name, ".") || slice_eq_str(name, "..")) &&
	    realpath(path, real))
		name = slice_str(strrchr(real, '/') + 1);
	return name.len > 0 ? (const char *)arena_copy(mem, name).ptr : "root";
}

bool upload_form_is_stdin(const char *path)
{
	return !strcmp(path, "-") || !strcmp(path, "/dev/stdin");
}

const char *upload_form_name(const char *path, struct arena *mem)
{
	return upload_form_is_stdin(path) ? "stdin" : last_part(path, mem);
}

static bool is_cid(const char *path)
{
	const int cause = errno;
	const bool is = cid_parse(cid_ref_split(slice_str(path)).cid, &(struct cid){ 0 }, NULL,
				  &(struct err){ 0 });

	errno = cause;
	return is;
}

bool upload_form_add(struct upload_form *form, const char *path, const char *name, struct err *err)
{
	struct stat st;

	if (!name)
		name = upload_form_name(path, form->mem);
	if (upload_form_is_stdin(path)) {
		form->one_time |=
			form->stdin_at < 0 || lseek(STDIN_FILENO, form->stdin_at, SEEK_SET) < 0;
		add_stream(form, "stdin", STDIN_FILENO, name);
		return true;
	}
	if (stat(path, &st) != 0)
		return is_cid(path)
			       ? err_set(err, ERR_INVALID,
					 "%s is a CID, not a file; use `pinfold pin add` to pin it",
					 path)
			       : cannot_read(path, err);
	if (S_ISDIR(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size > 0))
		return add_entry(form, path, name, &st, err);
	/* Files in /proc have content although their size is 0. */
	form->one_time |= !S_ISREG(st.st_mode);
	add_stream(form, path, -1, name);
	return true;
}

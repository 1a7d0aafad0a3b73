#include "cli/upload_form.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/percent.h"

static bool cannot_read(const char *path, struct err *err)
{
	return err_set(err, ERR_INVALID, "cannot read %s: %s", path, strerror(errno));
}

/* `name` is escaped, because Kubo decodes it like a query parameter. */
static curl_mimepart *add_part(struct upload_form *form, const char *name, const char *type)
{
	curl_mimepart *part = curl_mime_addpart(form->mime);

	curl_mime_name(part, "file");
	curl_mime_filename(part, name);
	curl_mime_type(part, type);
	return part;
}

static bool add_entry(struct upload_form *form, const char *path, const char *name,
		      const struct stat *st, struct err *err);

static bool add_child(struct upload_form *form, const char *dir, const char *dir_name,
		      const char *child, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = arena_printf(mem, "%s/%s", dir, child);
	struct stat st;

	if (!strcmp(child, ".") || !strcmp(child, "..") || (*child == '.' && !form->hidden))
		return true;
	if (lstat(path, &st) != 0)
		return cannot_read(path, err);
	return add_entry(form, path,
			 arena_printf(mem, "%s%%2F%s", dir_name,
				      percent_encode(slice_str(child), mem)),
			 &st, err);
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
	curl_mime_filename(part, name); /* curl_mime_filedata() has replaced it */
	return true;
}

static size_t read_stdin(char *into, size_t size, size_t n, void *ctx UNUSED)
{
	ssize_t got = read(STDIN_FILENO, into, size * n);

	return got < 0 ? CURL_READFUNC_ABORT : (size_t)got;
}

bool upload_form_add(struct upload_form *form, const char *path, struct err *err)
{
	char real[PATH_MAX];
	const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
	struct stat st;

	if (!strcmp(path, "-")) {
		curl_mime_data_cb(add_part(form, "stdin", "application/octet-stream"), -1,
				  read_stdin, NULL, NULL, NULL);
		return true;
	}
	if (stat(path, &st) != 0 || !realpath(path, real))
		return cannot_read(path, err);
	if (!*name || !strcmp(name, ".") || !strcmp(name, ".."))
		name = strrchr(real, '/') + 1;
	return add_entry(form, path, percent_encode(slice_str(*name ? name : "root"), form->mem),
			 &st, err);
}

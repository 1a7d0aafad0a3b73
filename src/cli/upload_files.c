#include "cli/upload_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "model/cid.h"
#include "model/cid_ref.h"

static bool cannot_read(const char *path, struct err *err)
{
	return err_set(err, ERR_INVALID, "cannot read %s: %s",
		       upload_files_is_stdin(path) ? "stdin" : path, strerror(errno));
}

/* ---- the list ---- */

static bool append(struct upload_files *files, struct local_file file)
{
	struct local_file *kept = arena_new_of(files->mem, struct local_file);

	*kept = file;
	kept->path = arena_printf(files->mem, "%s", file.path);
	kept->name = arena_printf(files->mem, "%s", file.name);
	*(files->last ? &files->last->next : &files->first) = kept;
	files->last = kept;
	files->n_files += file.kind != LOCAL_DIRECTORY;
	files->bytes += file.size;
	files->has_stream |= file.kind == LOCAL_STREAM;
	return true;
}

struct entry {
	const char *path, *name; /* as in struct local_file */
	const char *
		origin; /* where it is below the top directory, which a link makes differ from its name */
	const struct entry *parent; /* NULL for the top */
	struct stat st;
};

static bool add_entry(struct upload_files *files, const struct entry *e, struct err *err);

static bool skip(struct upload_files *files, struct upload_skips *skips, const char *path)
{
	if (skips->count++ == 0)
		skips->first = arena_printf(files->mem, "%s", path);
	return true;
}

static bool add_note(struct upload_files *files, const char *path, const char *left_out)
{
	struct upload_note *note = arena_new_of(files->mem, struct upload_note);

	*note = (struct upload_note){ .path = arena_printf(files->mem, "%s", path),
				      .left_out = left_out };
	*(files->last_note ? &files->last_note->next : &files->notes) = note;
	files->last_note = note;
	return true;
}

/* `relative` starts below the top directory. */
static bool is_hidden(const struct upload_files *files, const char *relative)
{
	const char *slash = strrchr(relative, '/');

	if (files->is_site && strcmp(relative, ".well-known") == 0)
		return false;
	return *(slash ? slash + 1 : relative) == '.';
}

/* Why the entry at `relative` or a directory above it is not published, or NULL. */
static const char *exclusion_of(struct upload_files *files, const char *relative, bool is_directory,
				struct arena *mem)
{
	for (size_t len = 0; relative[len];) {
		const char *part;

		len += 1 + strcspn(relative + len + 1, "/");
		part = arena_printf(mem, "%.*s", (int)len, relative);
		if (!files->hidden && is_hidden(files, part))
			return "leads to a hidden entry";
		if (ignore_rules_match(files->ignore, part, is_directory || relative[len]))
			return "leads to an ignored entry";
	}
	return NULL;
}

/* Makes *link stand for its target.  Returns why it cannot, or NULL. */
static const char *follow_link(struct upload_files *files, struct entry *link, struct arena *mem)
{
	char target[PATH_MAX], top[PATH_MAX];
	const struct entry *above = link->parent;
	size_t len;

	if (!realpath(link->path, target) || stat(target, &link->st) != 0)
		return errno == ELOOP ? "forms a loop" : "leads to nothing that can be read";
	for (;; above = above->parent) {
		if (above->st.st_dev == link->st.st_dev && above->st.st_ino == link->st.st_ino)
			return "forms a loop";
		if (!above->parent)
			break;
	}
	if (!realpath(above->path, top))
		return "leads to nothing that can be read";
	len = strlen(top);
	if (strncmp(target, top, len) != 0 || target[len] != '/')
		return "leads out of the site";
	link->origin = arena_printf(mem, "%s", target + len + 1);
	return exclusion_of(files, link->origin, S_ISDIR(link->st.st_mode), mem);
}

static bool is_ignored(struct upload_files *files, const struct entry *e, const char *relative)
{
	const bool is_directory = S_ISDIR(e->st.st_mode);

	return ignore_rules_match(files->ignore, relative, is_directory) ||
	       (strcmp(relative, e->origin) != 0 &&
		ignore_rules_match(files->ignore, e->origin, is_directory));
}

static bool add_child(struct upload_files *files, const struct entry *dir, const char *child,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct entry e = {
		.path = arena_printf(mem, "%s%s%s", dir->path,
				     slice_ends_with(slice_str(dir->path), "/") ? "" : "/", child),
		.name = arena_printf(mem, "%s/%s", dir->name, child),
		.origin = dir->parent ? arena_printf(mem, "%s/%s", dir->origin, child) : child,
		.parent = dir,
	};
	const char *relative = strchr(e.name, '/') + 1;

	if (!strcmp(child, ".") || !strcmp(child, ".."))
		return true;
	if (is_hidden(files, relative) &&
	    !files->hidden) { /* a rule for it is not reported as unused */
		(void)ignore_rules_match(files->ignore, relative, true);
		return skip(files, &files->hidden_skips, e.path);
	}
	if (lstat(e.path, &e.st) != 0)
		return cannot_read(e.path, err);
	if (is_ignored(files, &e, relative))
		return skip(files, &files->ignored_skips, e.path);
	if (files->is_site && S_ISLNK(e.st.st_mode)) {
		const char *left_out = follow_link(files, &e, mem);

		if (left_out)
			return add_note(files, e.path, left_out);
		if (is_ignored(files, &e, relative)) /* by a rule for directories */
			return skip(files, &files->ignored_skips, e.path);
	}
	if (files->is_site && is_hidden(files, relative))
		add_note(files, e.path, NULL);
	return add_entry(files, &e, err);
}

static bool add_directory(struct upload_files *files, const struct entry *dir, struct err *err)
{
	struct dirent **children;
	bool ok = true;
	int n;

	if (!files->recursive)
		return err_set(err, ERR_INVALID, "%s is a directory; use -r to upload it",
			       dir->path);
	n = scandir(dir->path, &children, NULL, alphasort);
	if (n < 0)
		return cannot_read(dir->path, err);
	append(files, (struct local_file){
			      .kind = LOCAL_DIRECTORY, .path = dir->path, .name = dir->name });
	for (int i = 0; i < n; i++) {
		ok = ok && add_child(files, dir, children[i]->d_name, err);
		free(children[i]);
	}
	free((void *)children);
	return ok;
}

static bool add_link(struct upload_files *files, const char *path, const char *name,
		     struct err *err)
{
	char target[PATH_MAX + 1] = "";
	const ssize_t len = readlink(path, target, PATH_MAX);

	if (len < 0)
		return cannot_read(path, err);
	return append(files, (struct local_file){ .kind = LOCAL_LINK,
						  .path = target,
						  .name = name,
						  .size = (uint64_t)len });
}

static bool add_entry(struct upload_files *files, const struct entry *e, struct err *err)
{
	const char *path = e->path, *name = e->name;
	const struct stat *st = &e->st;

	if (S_ISDIR(st->st_mode))
		return add_directory(files, e, err);
	if (S_ISLNK(st->st_mode))
		return add_link(files, path, name, err);
	if (!S_ISREG(st->st_mode))
		return err_set(err, ERR_INVALID, "%s is not a file, directory or link", path);
	if (access(path, R_OK) != 0)
		return cannot_read(path, err);
	return append(files, (struct local_file){ .kind = LOCAL_FILE,
						  .path = path,
						  .name = name,
						  .size = (uint64_t)st->st_size,
						  .modified = st->st_mtim });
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

bool upload_files_is_stdin(const char *path)
{
	return !strcmp(path, "-") || !strcmp(path, "/dev/stdin");
}

const char *upload_files_name(const char *path, struct arena *mem)
{
	return upload_files_is_stdin(path) ? "stdin" : last_part(path, mem);
}

static bool is_cid(const char *path)
{
	const int cause = errno;
	const bool is = cid_parse(cid_ref_split(slice_str(path)).cid, &(struct cid){ 0 }, NULL,
				  &(struct err){ 0 });

	errno = cause;
	return is;
}

bool upload_files_add(struct upload_files *files, const char *path, const char *name,
		      struct err *err)
{
	const struct local_file stream = { .kind = LOCAL_STREAM,
					   .path = path,
					   .name = name ? name
							: upload_files_name(path, files->mem) };
	struct stat st;

	if (upload_files_is_stdin(path)) {
		files->one_time |= files->stdin_at < 0;
		return append(files, stream);
	}
	if (stat(path, &st) != 0)
		return is_cid(path)
			       ? err_set(err, ERR_INVALID,
					 "%s is a CID, not a file; use `pinfold pin add` to pin it",
					 path)
			       : cannot_read(path, err);
	if (S_ISDIR(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size > 0))
		return add_entry(
			files, &(struct entry){ .path = path, .name = stream.name, .st = st }, err);
	/* Files in /proc have content although their size is 0. */
	files->one_time |= !S_ISREG(st.st_mode);
	return append(files, stream);
}

/* ---- reading ---- */

void local_reader_close(struct local_reader *r)
{
	if (r->open)
		close(r->fd);
	r->open = NULL;
}

static bool open_file(struct local_reader *r, const struct local_file *file, struct err *err)
{
	const bool is_stdin = file->kind == LOCAL_STREAM && upload_files_is_stdin(file->path);

	local_reader_close(r);
	if (is_stdin && r->files->stdin_at >= 0 &&
	    lseek(STDIN_FILENO, r->files->stdin_at, SEEK_SET) < 0)
		return cannot_read(file->path, err);
	r->fd = is_stdin ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
			 : open(file->path, O_RDONLY | O_CLOEXEC);
	if (r->fd < 0)
		return cannot_read(file->path, err);
	r->open = file;
	return true;
}

static bool report_change(const struct local_file *file, struct err *err)
{
	return err_set(err, ERR_INVALID, "%s has changed during the upload; run the command again",
		       file->path);
}

/* It follows the read, so that it covers all bytes that were read.  Some network file systems have no stable inodes. */
static bool check_unchanged(int fd, const struct local_file *file, struct err *err)
{
	struct stat st;

	if (fstat(fd, &st) != 0)
		return cannot_read(file->path, err);
	if ((uint64_t)st.st_size != file->size)
		return report_change(file, err);
	if (st.st_mtim.tv_sec != file->modified.tv_sec ||
	    st.st_mtim.tv_nsec != file->modified.tv_nsec)
		return report_change(file, err);
	return true;
}

bool local_read(struct local_reader *r, const struct local_file *file, uint64_t offset, size_t len,
		struct buf *out, struct err *err)
{
	uint8_t *into = buf_reserve(out, len + 1);

	if (r->open != file && !open_file(r, file, err))
		return false;
	for (size_t done = 0; done < len;) {
		const ssize_t got =
			file->kind == LOCAL_STREAM
				? read(r->fd, into, len)
				: pread(r->fd, into + done, len - done, (off_t)(offset + done));

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return cannot_read(file->path, err);
		out->len += (size_t)got;
		done += (size_t)got;
		if (file->kind == LOCAL_STREAM)
			break;
		if (got == 0)
			return report_change(file, err);
	}
	return file->kind == LOCAL_STREAM || check_unchanged(r->fd, file, err);
}

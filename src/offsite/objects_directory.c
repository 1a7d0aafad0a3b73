/* objects_directory.c -- objects as the files below a directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dir.h"
#include "offsite/objects_backend.h"

#define PAGE       1000
#define READ_BYTES ((size_t)256 << 10)

static bool fail_with_errno(const struct objects *o, const char *action, struct err *err)
{
	const int cause = errno;

	return err_set(err, cause == ENOSPC || cause == EDQUOT ? ERR_NO_SPACE : ERR_UNAVAILABLE,
		       "cannot %s %s: %s%s", action, o->directory, strerror(cause),
		       cause == EROFS ? "; under systemd, the unit's ReadWritePaths must include it"
				      : "");
}

bool directory_check_marker(const struct objects *o, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = arena_printf(mem, "%s/" OBJECTS_MARKER, o->directory);

	if (access(path, F_OK) == 0)
		return true;
	if (errno != ENOENT)
		return fail_with_errno(o, "read", err);
	return err_set(err, ERR_UNAVAILABLE,
		       "the disk may not be mounted, because %s is missing; on a new disk, create "
		       "that file empty",
		       path);
}

/* NULL after a failure. */
static char *path_of(const struct objects *o, const char *key, struct arena *mem, struct err *err)
{
	if (strcmp(key, OBJECTS_MARKER) != 0 && !directory_check_marker(o, err))
		return NULL;
	return arena_printf(mem, "%s/%s", o->directory, key);
}

static bool make_folders(const struct objects *o, const char *key, struct arena *mem)
{
	for (const char *slash = strchr(key, '/'); slash; slash = strchr(slash + 1, '/')) {
		const char *path =
			arena_printf(mem, "%s/%.*s", o->directory, (int)(slash - key), key);

		if (access(path, F_OK) != 0 && !dir_make(path))
			return false;
	}
	return true;
}

static bool write_synced(const char *path, struct slice bytes)
{
	FILE *file = fopen(path, "we");
	bool ok;

	if (!file)
		return false;
	ok = fwrite(bytes.ptr, 1, bytes.len, file) == bytes.len && fflush(file) == 0 &&
	     fsync(fileno(file)) == 0;
	/* A check must read the disk, and nothing else reads the file soon. */
	(void)posix_fadvise(fileno(file), 0, 0, POSIX_FADV_DONTNEED);
	return fclose(file) == 0 && ok;
}

/* The temporary name is fixed, so the next attempt replaces what a crash has left. */
static bool put_file(struct objects *o, const char *key, struct slice bytes,
		     const struct digest *sha256 UNUSED, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = path_of(o, key, mem, err), *temporary;
	bool is_written;

	if (!path)
		return false;
	temporary = arena_printf(mem, "%s.tmp", path);
	is_written = make_folders(o, key, mem) && write_synced(temporary, bytes);
	if (is_written && rename(temporary, path) == 0 && dir_sync_parent(path))
		return true;
	(void)fail_with_errno(o, "write to", err);
	unlink(temporary);
	return false;
}

static bool get_file(struct objects *o, const char *key, struct buf *out, bool *found,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = path_of(o, key, mem, err);
	ssize_t n = 0;
	int fd;

	if (!path)
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	*found = fd >= 0;
	if (fd < 0)
		return errno == ENOENT || fail_with_errno(o, "read", err);
	while (out->len <= OBJECT_MAX &&
	       (n = read(fd, buf_reserve(out, READ_BYTES), READ_BYTES)) > 0)
		out->len += (size_t)n;
	if (n != 0)
		err_set(err, ERR_CORRUPT, "cannot read %s: %s", strrchr(path, '/') + 1,
			strerror(n > 0 ? EFBIG : errno));
	close(fd);
	return n == 0;
}

static bool remove_file(struct objects *o, const char *key, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char *path = path_of(o, key, mem, err);

	if (!path)
		return false;
	if (unlink(path) != 0 || !dir_sync_parent(path))
		return errno == ENOENT || fail_with_errno(o, "delete from", err);
	*strrchr(path, '/') = '\0';
	(void)rmdir(path); /* if it is empty now */
	return true;
}

/* False with errno. */
static bool enter_folder(struct object_cursor *cursor, int parent, const char *name)
{
	const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;

	if (fd >= 0 && !dir)
		close(fd);
	if (!dir)
		return false;
	if (cursor->depth > 0)
		buf_printf(&cursor->token, "%s/", name);
	cursor->directories[cursor->depth++] = dir;
	return true;
}

static void leave_folder(struct object_cursor *cursor)
{
	struct buf *path = &cursor->token;

	closedir(cursor->directories[--cursor->depth]);
	cursor->is_done = cursor->depth == 0;
	if (path->len > 0)
		path->len--;
	while (path->len > 0 && path->ptr[path->len - 1] != '/')
		path->len--;
}

/* False with errno, which is ENOENT if the entry was deleted meanwhile. */
static bool list_entry(struct object_cursor *cursor, struct arena *mem, struct object_page *page)
{
	DIR *dir = cursor->directories[cursor->depth - 1];
	const struct dirent *entry;
	struct stat st;

	errno = 0;
	entry = readdir(dir);
	if (!entry && errno != 0 && errno != ENOENT)
		return false;
	if (!entry)
		leave_folder(cursor);
	if (!entry || *entry->d_name == '.')
		return true;
	if (fstatat(dirfd(dir), entry->d_name, &st, 0) != 0)
		return false;
	if (S_ISDIR(st.st_mode) && !object_name_is_valid(entry->d_name))
		return true;
	if (cursor->is_flat && S_ISDIR(st.st_mode))
		return cursor->depth == OBJECTS_DEPTH_MAX ||
		       enter_folder(cursor, dirfd(dir), entry->d_name);
	object_page_add(
		page,
		(struct object_entry){ .name = arena_printf(mem, "%.*s%s",
							    SLICE_FMT(buf_slice(&cursor->token)),
							    entry->d_name),
				       .size = (uint64_t)st.st_size,
				       .is_folder = S_ISDIR(st.st_mode) },
		mem);
	return true;
}

static bool list_files(struct objects *o, const char *folder, struct object_cursor *cursor,
		       struct arena *mem, struct object_page *page, struct err *err)
{
	const char *path = path_of(o, folder, mem, err);

	if (!path)
		return false;
	if (cursor->depth == 0 && !enter_folder(cursor, AT_FDCWD, path)) {
		cursor->is_done = errno == ENOENT;
		return cursor->is_done || fail_with_errno(o, "list", err);
	}
	for (size_t i = 0; i < PAGE && !cursor->is_done; i++) {
		if (list_entry(cursor, mem, page) || errno == ENOENT)
			continue;
		return fail_with_errno(o, "list", err);
	}
	return true;
}

const struct objects_ops directory_ops = {
	.put = put_file, .get = get_file, .remove = remove_file, .list = list_files
};

#include "cli/copy_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/dir.h"

static bool sys_failed(struct err *err, const char *doing, const char *path)
{
	return err_set(err, errno == ENOSPC || errno == EDQUOT ? ERR_NO_SPACE : ERR_INVALID,
		       "%s %s: %s", doing, path, strerror(errno));
}

static bool copy_bytes(int from, int to)
{
	char bytes[1 << 16];

	for (;;) {
		ssize_t got = read(from, bytes, sizeof(bytes));

		if (got <= 0)
			return got == 0;
		for (ssize_t put = 0; put < got;) {
			ssize_t n = write(to, bytes + put, (size_t)(got - put));

			if (n < 0)
				return false;
			put += n;
		}
	}
}

static bool copy_file(int from_dir, int to_dir, const char *name, struct err *err)
{
	int from = openat(from_dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	int to = openat(to_dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	struct stat st;
	bool ok = from >= 0 && to >= 0 && fstat(from, &st) == 0;

	if (ok && !S_ISREG(st.st_mode)) {
		errno = EINVAL;
		ok = false;
	}
	ok = ok && copy_bytes(from, to) && fsync(to) == 0;
	if (!ok)
		sys_failed(err, "copy", name);
	if (from >= 0)
		close(from);
	if (to >= 0)
		close(to);
	return ok;
}

static bool is_dot(const char *name)
{
	return !strcmp(name, ".") || !strcmp(name, "..");
}

static bool copy_files(DIR *from, int to_dir, struct err *err)
{
	struct dirent *entry;

	while (errno = 0, (entry = readdir(from)))
		if (!is_dot(entry->d_name) && !copy_file(dirfd(from), to_dir, entry->d_name, err))
			return false;
	if (errno != 0)
		return sys_failed(err, "read", "the directory");
	return fsync(to_dir) == 0 || sys_failed(err, "sync", "the copy");
}

bool build_dir(const char *to, fill_dir_fn *fill, void *ctx, copy_dir_fn *finish, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t len = strlen(to);
	const char *part;
	struct stat st;
	bool ok;
	int fd;

	while (len > 1 && to[len - 1] == '/')
		len--;
	part = arena_printf(mem, "%.*s.part", (int)len, to);
	if (lstat(to, &st) == 0)
		return err_set(err, ERR_INVALID,
			       "%s already exists; move it away first, or choose a new directory",
			       to);
	if (lstat(part, &st) == 0)
		return err_set(err, ERR_INVALID,
			       "%s is an unfinished copy; if no other backup or restore is "
			       "running, delete it and try again",
			       part);
	if (mkdir(part, 0700) != 0)
		return errno != ENOENT ? sys_failed(err, "cannot create", part)
				       : err_set(err, ERR_INVALID,
						 "cannot create %s; choose a new directory whose "
						 "parent exists",
						 to);
	fd = open(part, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	ok = fd >= 0 ? fill(ctx, part, fd, err) : sys_failed(err, "open", part);
	ok = ok && (!finish || finish(part, err));
	if (ok && rename(part, to) != 0)
		ok = sys_failed(err, "rename the copy to", to);
	if (!ok)
		dir_remove_flat(part);
	if (fd >= 0)
		close(fd);
	return ok && (dir_sync_parent(to) || sys_failed(err, "sync the directory of", to));
}

static bool fill_from_dir(void *from, const char *part UNUSED, int fd, struct err *err)
{
	return copy_files(from, fd, err);
}

bool copy_dir(const char *from, const char *to, copy_dir_fn *finish, struct err *err)
{
	DIR *dir = opendir(from);
	bool ok = dir ? build_dir(to, fill_from_dir, dir, finish, err)
		      : sys_failed(err, "open", from);

	if (dir)
		closedir(dir);
	return ok;
}

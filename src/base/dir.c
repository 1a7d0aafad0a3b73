#include "base/dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"

bool dir_sync_parent(const char *path)
{
	char *copy = xstrdup(path); /* dirname() writes into it */
	int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool ok = fd >= 0 ? fsync(fd) == 0 : errno == EACCES;
	int e = errno;

	if (fd >= 0)
		close(fd);
	xfree(copy);
	errno = e;
	return ok;
}

bool dir_identity(const char *path, uint64_t *out)
{
	struct statx s;

	if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &s) != 0)
		return false;
	*out = s.stx_ino * UINT64_C(0x9e3779b97f4a7c15);
	if (s.stx_mask & STATX_BTIME)
		*out ^= (uint64_t)s.stx_btime.tv_sec * 1000000000 + s.stx_btime.tv_nsec;
	return true;
}

bool dir_make(const char *path)
{
	return mkdir(path, 0700) == 0 ? dir_sync_parent(path) : errno == EEXIST;
}

void dir_remove_flat(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
	struct dirent *entry;

	if (!dir) {
		if (fd >= 0)
			close(fd);
		return;
	}
	while ((entry = readdir(dir)))
		unlinkat(fd, entry->d_name, 0); /* fails for . and .. */
	closedir(dir);
	rmdir(path);
}

const char *dir_absolute(const char *path, struct arena *mem)
{
	char here[PATH_MAX];

	if (*path == '/' || !getcwd(here, sizeof(here)))
		return path;
	return arena_printf(mem, "%s/%s", here, path);
}

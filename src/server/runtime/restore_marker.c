#include "server/runtime/restore_marker.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/dir.h"

static const char *marker_of(const char *store, struct arena *mem)
{
	size_t len = strlen(store);

	while (len > 1 && store[len - 1] == '/')
		len--;
	return arena_printf(mem, "%.*s.restoring", (int)len, store);
}

bool restore_marker_set(const char *store, bool *existed, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = marker_of(store, mem);
	const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	*existed = fd < 0 && errno == EEXIST;
	if (fd >= 0)
		close(fd);
	return *existed || (fd >= 0 && dir_sync_parent(path)) ||
	       err_set(err, ERR_INVALID, "cannot create %s: %s", path, strerror(errno));
}

bool restore_marker_clear(const char *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = marker_of(store, mem);

	return (unlink(path) == 0 && dir_sync_parent(path)) ||
	       err_set(err, ERR_INVALID, "cannot delete %s: %s", path, strerror(errno));
}

bool restore_marker_check(const char *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = marker_of(store, mem);

	return access(path, F_OK) != 0 ||
	       err_set(err, ERR_INVALID,
		       "a restore of the store was interrupted; run `pinfold store restore` again, "
		       "or delete %s to go on without it",
		       path);
}

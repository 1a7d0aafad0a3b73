#include "cli/scratch_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dir.h"

/* A container may have a read-only /var/tmp, and /tmp is often in memory. */
static const char *parent(void)
{
	const char *chosen = getenv("TMPDIR");

	if (chosen && *chosen)
		return chosen;
	return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

/* The cleaner has its own session, so Ctrl-C does not reach it. */
static void start_cleaner(struct scratch_dir *dir, char *path)
{
	char shell[] = "/bin/sh", flag[] = "-c";
	char script[] = "trap '' TERM; read -r line; command -p rm -rf -- \"$0\"";
	char *const args[] = { shell, flag, script, path, NULL }, *const environment[] = { NULL };
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	posix_spawn_file_actions_init(&files);
	posix_spawnattr_init(&attributes);
	if (posix_spawn_file_actions_adddup2(&files, ends[0], STDIN_FILENO) != 0 ||
	    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID) != 0 ||
	    posix_spawn(&dir->cleaner, shell, &files, &attributes, args, environment) != 0)
		dir->cleaner = 0;
	posix_spawnattr_destroy(&attributes);
	posix_spawn_file_actions_destroy(&files);
	close(ends[0]);
	dir->lifeline = ends[1];
}

bool scratch_dir_make(struct arena *mem, struct scratch_dir *out, struct err *err)
{
	char *path = arena_printf(mem, "%s/pinfold-backup-XXXXXX", parent());

	*out = (struct scratch_dir){ .path = path, .lifeline = -1 };
	if (!mkdtemp(path))
		return err_set(
			err, ERR_INVALID,
			"cannot verify the backup in %s: %s; set TMPDIR to a writable directory",
			parent(), strerror(errno));
	start_cleaner(out, path);
	return true;
}

void scratch_dir_remove(const struct scratch_dir *dir)
{
	dir_remove_flat(dir->path);
	if (dir->lifeline >= 0)
		close(dir->lifeline);
	if (dir->cleaner > 0)
		(void)waitpid(dir->cleaner, NULL, 0);
}

bool scratch_file_open(struct arena *mem, FILE **out, struct err *err)
{
	char *path = arena_printf(mem, "%s/pinfold-XXXXXX", parent());
	const int fd = mkostemp(path, O_CLOEXEC);

	*out = fd >= 0 && unlink(path) == 0 ? fdopen(fd, "w+") : NULL;
	if (*out)
		return true;
	err_set(err, ERR_INVALID,
		"cannot create a temporary file in %s: %s; set TMPDIR to a writable directory",
		parent(), strerror(errno));
	if (fd >= 0)
		close(fd);
	return false;
}

bool scratch_dir_explain(struct err *err)
{
	return err->code == ERR_NO_SPACE &&
	       err_wrap(err, "verifying needs room for the store in %s; set TMPDIR", parent());
}

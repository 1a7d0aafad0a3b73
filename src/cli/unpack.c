#include "cli/unpack.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define TAG_LEN  8
#define NO_LINKS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

/* Renames an entry of a directory, unless the new name exists.  It sets errno. */
static bool rename_to_new(int dir_fd, const char *from, const char *to)
{
	if (renameat2(dir_fd, from, dir_fd, to, RENAME_NOREPLACE) == 0)
		return true;
	/* Some file systems cannot refuse to replace a name. */
	if (errno != EINVAL)
		return false;
	if (faccessat(dir_fd, to, F_OK, AT_SYMLINK_NOFOLLOW) == 0) {
		errno = EEXIST;
		return false;
	}
	return renameat(dir_fd, from, dir_fd, to) == 0;
}

bool write_fully(int fd, struct slice bytes)
{
	while (bytes.len > 0) {
		const ssize_t n = write(fd, bytes.ptr, bytes.len);

		if (n < 0 && errno != EINTR)
			return false;
		if (n > 0)
			bytes = SLICE_OF(bytes.ptr + n, bytes.len - (size_t)n);
	}
	return true;
}

static bool fail(struct err *err)
{
	return err_set(err, ERR_INTERNAL, "%s", strerror(errno));
}

/* ---- the destination ---- */

static bool lock_part(struct unpack *u, struct err *err)
{
	u->lock_fd = openat(u->levels[0].fd, u->part_name, O_RDONLY | NO_LINKS);
	/* A symbolic link cannot be opened, and some file systems have no locks. */
	if (u->lock_fd >= 0 && flock(u->lock_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		return err_set(err, ERR_UNAVAILABLE, "another `pinfold get` is saving it");
	u->started = true;
	return true;
}

bool unpack_open(struct unpack *u, const char *dest, const struct cid *root, struct arena *mem,
		 struct err *err)
{
	const char *parent = dirname(arena_printf(mem, "%s", dest));
	char text[CID_TEXT_MAX];
	const size_t len = cid_text(root, 0, text);
	struct stat found;

	*u = (struct unpack){ .dest = dest, .lock_fd = -1, .file_fd = -1 };
	u->dest_name = basename(arena_printf(mem, "%s", dest));
	u->part_name = arena_printf(mem, "%.*s.%s.part", NAME_MAX - TAG_LEN - (int)sizeof("..part"),
				    u->dest_name, text + (len > TAG_LEN ? len - TAG_LEN : 0));
	u->part = strcmp(parent, ".") == 0 ? u->part_name
					   : arena_printf(mem, "%s/%s", parent, u->part_name);
	u->levels[0].fd = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (u->levels[0].fd < 0)
		return fail(err);
	if (fstatat(u->levels[0].fd, u->dest_name, &found, AT_SYMLINK_NOFOLLOW) == 0)
		return err_set(err, ERR_INVALID, "it exists already. Choose another with -o.");
	if (errno != ENOENT)
		return fail(err);
	if (fstatat(u->levels[0].fd, u->part_name, &found, AT_SYMLINK_NOFOLLOW) != 0)
		return true;
	if (found.st_uid != geteuid())
		return err_set(err, ERR_DENIED, "%s belongs to another user", u->part_name);
	u->levels[0].resumed = true;
	return lock_part(u, err);
}

bool unpack_finish(struct unpack *u, struct err *err)
{
	assert(u->depth == 0 && u->file_fd < 0);
	if (!rename_to_new(u->levels[0].fd, u->part_name, u->dest_name))
		return fail(err);
	u->started = false;
	return true;
}

static bool part_has_content(const struct unpack *u)
{
	const int dir_fd = u->levels[0].fd;
	struct stat found;

	if (fstatat(dir_fd, u->part_name, &found, AT_SYMLINK_NOFOLLOW) != 0)
		return false;
	if (S_ISDIR(found.st_mode))
		return unlinkat(dir_fd, u->part_name, AT_REMOVEDIR) != 0;
	return found.st_size > 0 || unlinkat(dir_fd, u->part_name, 0) != 0;
}

bool unpack_open_as_file(struct unpack *u, int *fd, struct err *err)
{
	*fd = openat(u->levels[0].fd, u->part_name,
		     O_RDWR | NO_LINKS | (u->started ? 0 : O_CREAT | O_EXCL), 0666);
	if (*fd < 0)
		return fail(err);
	if (u->started || lock_part(u, err))
		return true;
	close(*fd);
	return false;
}

bool unpack_close(struct unpack *u)
{
	const bool can_continue = u->started && part_has_content(u);

	if (u->file_fd >= 0)
		close(u->file_fd);
	if (u->lock_fd >= 0)
		close(u->lock_fd);
	for (size_t i = 0; i <= u->depth; i++)
		if (u->levels[i].fd >= 0)
			close(u->levels[i].fd);
	buf_free(&u->scratch);
	return can_continue;
}

/* ---- what an earlier run has left ---- */

static const struct unpack_level *here(const struct unpack *u)
{
	return &u->levels[u->depth];
}

/* Valid until `scratch` is used again. */
static const char *name_of(struct unpack *u, const struct walk_step *step)
{
	if (step->path.len == 0)
		return u->part_name;
	u->scratch.len = 0;
	buf_add_slice(&u->scratch, step->name);
	buf_add_byte(&u->scratch, '\0');
	return (const char *)u->scratch.ptr;
}

static bool find_old(const struct unpack *u, const char *name, struct stat *out)
{
	return here(u)->resumed && fstatat(here(u)->fd, name, out, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool holds_leaf(struct unpack *u, int fd, const struct walk_step *want, uint64_t size)
{
	u->scratch.len = 0;
	if (size > UNIXFS_LEAF_MAX || pread(fd, buf_reserve(&u->scratch, size + 1), size,
					    (off_t)want->offset) != (ssize_t)size)
		return false;
	return unixfs_is_leaf(&want->cid, SLICE_OF(u->scratch.ptr, size));
}

static enum unpack_state compare_entry(struct unpack *u, const struct walk_step *want)
{
	const char *name = name_of(u, want);
	struct stat old;
	bool whole;
	int fd;

	if (!find_old(u, name, &old))
		return UNPACK_MISSING;
	fd = S_ISREG(old.st_mode) ? openat(here(u)->fd, name, O_RDONLY | NO_LINKS) : -1;
	if (fd < 0)
		return UNPACK_UNSURE;
	whole = holds_leaf(u, fd, want, (uint64_t)old.st_size);
	close(fd);
	if (!whole)
		return UNPACK_UNSURE;
	u->files++;
	u->bytes += (uint64_t)old.st_size;
	return UNPACK_WHOLE;
}

enum unpack_state unpack_compare(struct unpack *u, const struct walk_step *want)
{
	assert(want->kind == WALK_WANT);
	switch (want->role) {
	case WALK_ENTRY:
		return compare_entry(u, want);
	case WALK_PART:
		if (want->offset >= u->old_size)
			return UNPACK_MISSING;
		return holds_leaf(u, u->file_fd, want, want->size) ? UNPACK_WHOLE : UNPACK_UNSURE;
	case WALK_SHARD:
		break;
	}
	return here(u)->resumed ? UNPACK_UNSURE : UNPACK_MISSING;
}

/* ---- entries ---- */

static bool fail_to_create(struct unpack *u, struct err *err)
{
	static const int of_name[] = { EEXIST, ENAMETOOLONG, EILSEQ, EINVAL };

	for (size_t i = 0; i < ARRAY_LEN(of_name); i++) {
		if (errno != of_name[i])
			continue;
		u->dropping = true;
		return err_set(err, ERR_INVALID, "this file system refuses its name: %s",
			       strerror(errno));
	}
	return fail(err);
}

static bool enter_directory(struct unpack *u, const char *name, bool resumed, struct err *err)
{
	int fd;

	if (!resumed && mkdirat(here(u)->fd, name, 0777) != 0)
		return fail_to_create(u, err);
	fd = openat(here(u)->fd, name, O_RDONLY | O_DIRECTORY | NO_LINKS);
	if (fd < 0)
		return fail(err);
	assert(u->depth < WALK_DIRECTORIES_MAX);
	u->levels[++u->depth] = (struct unpack_level){ .fd = fd, .resumed = resumed };
	return true;
}

static bool enter_symlink(struct unpack *u, const char *name, struct slice target, struct err *err)
{
	char text[PATH_MAX];

	(void)snprintf(text, sizeof(text), "%.*s", SLICE_FMT(target));
	return symlinkat(text, here(u)->fd, name) == 0 || fail_to_create(u, err);
}

static bool can_continue_in(const struct stat *old, enum unixfs_kind type)
{
	if (type == UNIXFS_DIRECTORY)
		return S_ISDIR(old->st_mode);
	return type == UNIXFS_FILE && S_ISREG(old->st_mode) && old->st_nlink == 1;
}

static bool enter(struct unpack *u, const struct walk_step *step, struct err *err)
{
	const char *name = name_of(u, step);
	struct stat old;
	const bool found = find_old(u, name, &old);
	const bool resumed = found && can_continue_in(&old, step->type);

	if (found && !resumed && unlinkat(here(u)->fd, name, 0) != 0)
		return fail(err);
	switch (step->type) {
	case UNIXFS_DIRECTORY:
		return enter_directory(u, name, resumed, err);
	case UNIXFS_SYMLINK:
		return enter_symlink(u, name, step->data, err);
	case UNIXFS_FILE:
		break;
	}
	u->old_size = resumed ? (uint64_t)old.st_size : 0;
	u->file_fd = openat(here(u)->fd, name, O_RDWR | NO_LINKS | (resumed ? 0 : O_CREAT | O_EXCL),
			    0666);
	return u->file_fd >= 0 || fail_to_create(u, err);
}

static bool leave(struct unpack *u, const struct walk_step *step, struct err *err)
{
	const int fd = u->file_fd;

	if (u->dropping) {
		u->dropping = false;
		return true;
	}
	if (step->type == UNIXFS_DIRECTORY)
		close(u->levels[u->depth--].fd);
	if (step->type != UNIXFS_FILE)
		return true;
	if (u->old_size > step->size && ftruncate(fd, (off_t)step->size) != 0)
		return fail(err);
	u->file_fd = -1;
	if (close(fd) != 0)
		return fail(err);
	u->files++;
	u->bytes += step->size;
	return true;
}

bool unpack_apply(struct unpack *u, const struct walk_step *step, struct err *err)
{
	if (step->kind == WALK_ENTER)
		return enter(u, step, err) && (u->started || lock_part(u, err));
	if (step->kind == WALK_LEAVE)
		return leave(u, step, err);
	assert(step->kind == WALK_DATA);
	if (u->old_size > 0 && lseek(u->file_fd, (off_t)step->offset, SEEK_SET) < 0)
		return fail(err);
	return write_fully(u->file_fd, step->data) || fail(err);
}

/* A directory of an earlier run may hold a file that is not whole. */
static bool fail_for_remains(struct err *err)
{
	return err_set(err, ERR_INTERNAL, "an earlier run has left a part of it; remove that");
}

bool unpack_drop(struct unpack *u, const struct walk_step *step, struct err *err)
{
	const char *name = name_of(u, step);
	struct stat old;

	/* Its name may be unsafe, and no run has created it. */
	if (step->kind == WALK_REFUSED)
		return true;
	if (u->file_fd >= 0) {
		close(u->file_fd);
		u->file_fd = -1;
		u->dropping = true;
		return unlinkat(here(u)->fd, name, 0) == 0 || fail(err);
	}
	if (step->kind == WALK_BROKEN)
		return true;
	if (step->role == WALK_SHARD)
		return !here(u)->resumed || fail_for_remains(err);
	if (!find_old(u, name, &old))
		return true;
	if (S_ISDIR(old.st_mode))
		return fail_for_remains(err);
	return unlinkat(here(u)->fd, name, 0) == 0 || fail(err);
}

#include "backup/sender.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auth/bytes.h"
#include "base/dir.h"
#include "base/log.h"
#include "interop/tar.h"
#include "service/number_setting.h"

#define PART_BYTES ((size_t)256 << 10)
#define SETTING    SLICE_LIT("backup.at")

struct backup_sender {
	struct arena *mem;
	const char *path;
	struct tar_entry *files;
	size_t n, next;
	int fd;        /* of files[next - 1] while it is being sent, else -1 */
	uint64_t left; /* of that file */
	EVP_MD_CTX *hash;
	struct buf sums;
};

static const char *checkpoint_path(const char *dir, enum backup_use use, struct arena *mem)
{
	return arena_printf(mem, "%s/outgoing%s", dir, use == BACKUP_FOR_OFFSITE ? "-offsite" : "");
}

static void remove_checkpoint(const char *path, struct arena *mem)
{
	dir_remove_flat(path);
	dir_remove_flat(arena_printf(mem, "%s.tmp", path)); /* RocksDB builds it under this name */
}

void backup_sender_clean(const char *dir)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (enum backup_use use = 0; use < BACKUP_USES; use++)
		remove_checkpoint(checkpoint_path(dir, use, mem), mem);
}

static bool cannot_read(const struct backup_sender *s, struct err *err)
{
	return err_set(err, ERR_UNAVAILABLE, "cannot read the checkpoint in %s: %s", s->path,
		       strerror(errno));
}

static bool list_files(struct backup_sender *s, struct err *err)
{
	DIR *dir = opendir(s->path);
	struct dirent *entry;
	size_t cap = 0;
	struct stat st;
	bool ok;

	if (!dir)
		return cannot_read(s, err);
	while (errno = 0,
	       (entry = readdir(dir)) && fstatat(dirfd(dir), entry->d_name, &st, 0) == 0) {
		if (!S_ISREG(st.st_mode))
			continue;
		s->files = arena_grow(s->mem, s->files, s->n, &cap, sizeof(*s->files));
		s->files[s->n] =
			(struct tar_entry){ TAR_FILE, "", (uint64_t)st.st_size, st.st_mtime };
		(void)snprintf(s->files[s->n++].name, TAR_NAME_MAX + 1, "%.100s", entry->d_name);
	}
	ok = errno == 0 || cannot_read(s, err);
	closedir(dir);
	return ok;
}

bool backup_sender_new(struct store *store, const char *dir, enum backup_use use,
		       struct backup_sender **out, struct err *err)
{
	struct arena *mem = arena_new();
	CLEANUP(backup_sender_free)
	struct backup_sender *s = arena_new_of(mem, struct backup_sender);

	*s = (struct backup_sender){ .mem = mem,
				     .path = checkpoint_path(dir, use, mem),
				     .fd = -1,
				     .hash = EVP_MD_CTX_new() };
	remove_checkpoint(s->path, mem);
	if (!store_backup(store, s->path, err) || !list_files(s, err))
		return false;
	*out = TAKE(s);
	return true;
}

void backup_sender_free(struct backup_sender *s)
{
	if (!s)
		return;
	if (s->fd >= 0)
		close(s->fd);
	remove_checkpoint(s->path, s->mem);
	EVP_MD_CTX_free(s->hash);
	buf_free(&s->sums);
	arena_free(s->mem);
}

uint64_t backup_sender_size(const struct backup_sender *s)
{
	uint64_t size = 0;

	for (size_t i = 0; i < s->n; i++)
		size += s->files[i].size + TAR_BLOCK;
	return size;
}

static void add_header(struct buf *out, const struct tar_entry *file)
{
	uint8_t block[TAR_BLOCK];

	tar_write_header(file, block);
	buf_add(out, block, sizeof(block));
}

static void add_zeros(struct buf *out, uint64_t n)
{
	while (n-- > 0)
		buf_add_byte(out, 0);
}

static bool begin_file(struct backup_sender *s, struct buf *out, struct err *err)
{
	const struct tar_entry *file = &s->files[s->next++];

	s->fd = open(arena_printf(s->mem, "%s/%s", s->path, file->name), O_RDONLY | O_CLOEXEC);
	if (s->fd < 0)
		return cannot_read(s, err);
	s->left = file->size;
	EVP_DigestInit_ex(s->hash, EVP_sha256(), NULL);
	add_header(out, file);
	return true;
}

static void end_file(struct backup_sender *s, struct buf *out)
{
	const struct tar_entry *file = &s->files[s->next - 1];
	struct digest digest;

	close(s->fd);
	s->fd = -1;
	EVP_DigestFinal_ex(s->hash, digest.bytes, NULL);
	buf_printf(&s->sums, "%s  %s\n", hex_text(digest_slice(&digest), s->mem), file->name);
	add_zeros(out, tar_padding(file->size));
}

bool backup_sender_next(struct backup_sender *s, struct buf *out, bool *done, struct err *err)
{
	size_t wanted;
	ssize_t got;

	*done = s->fd < 0 && s->next == s->n;
	if (*done) {
		add_header(out, &(struct tar_entry){ TAR_FILE, BACKUP_SUMS, s->sums.len,
						     s->n > 0 ? s->files[0].mtime : 0 });
		buf_add_slice(out, buf_slice(&s->sums));
		add_zeros(out, tar_padding(s->sums.len) + 2 * (uint64_t)TAR_BLOCK);
		return true;
	}
	if (s->fd < 0 && !begin_file(s, out, err))
		return false;
	wanted = s->left < PART_BYTES ? (size_t)s->left : PART_BYTES;
	buf_reserve(out, wanted);
	errno = EIO; /* for a file that has become shorter */
	got = read(s->fd, out->ptr + out->len, wanted);
	if (got < 0 || (got == 0 && wanted > 0))
		return cannot_read(s, err);
	EVP_DigestUpdate(s->hash, out->ptr + out->len, (size_t)got);
	out->len += (size_t)got;
	s->left -= (uint64_t)got;
	if (s->left == 0)
		end_file(s, out);
	return true;
}

void backup_note_time(struct store *store, int64_t now_us)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting was;
	struct err err;

	if (!number_setting_read(store, SETTING, mem, &was, &err) ||
	    !number_setting_swap(store, SETTING, &was, (uint64_t)now_us, &(bool){ false }, &err) ||
	    !store_sync(store, store_mark(store), &err))
		log_err(LOG_WARN, &err, "cannot record the time of the backup");
}

bool backup_last_time(struct store *store, int64_t *at_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting last;

	if (!number_setting_read(store, SETTING, mem, &last, err))
		return false;
	*at_us = (int64_t)last.n;
	return true;
}

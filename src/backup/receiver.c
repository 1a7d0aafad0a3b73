#include "backup/receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "auth/bytes.h"
#include "backup/sender.h"
#include "base/alloc.h"
#include "interop/tar.h"
#include "model/excerpt.h"

#define SUMS_MAX ((size_t)64 << 20) /* enough for 700,000 files */

struct backup_receiver {
	int dir_fd, fd;
	struct buf header;      /* an incomplete block */
	struct tar_entry entry; /* whose data is being read */
	uint64_t left, padding;
	bool ended, has_sums;
	EVP_MD_CTX *hash;
	struct buf computed, claimed; /* in the format of BACKUP_SUMS */
};

struct backup_receiver *backup_receiver_new(int dir_fd)
{
	struct backup_receiver *r = xmalloc(sizeof(*r));

	*r = (struct backup_receiver){ dir_fd, -1, .hash = EVP_MD_CTX_new() };
	return r;
}

void backup_receiver_free(struct backup_receiver *r)
{
	if (!r)
		return;
	if (r->fd >= 0)
		close(r->fd);
	EVP_MD_CTX_free(r->hash);
	buf_free(&r->header);
	buf_free(&r->computed);
	buf_free(&r->claimed);
	xfree(r);
}

static bool cannot_write(const struct backup_receiver *r, struct err *err)
{
	return err_set(err, errno == ENOSPC || errno == EDQUOT ? ERR_NO_SPACE : ERR_INVALID,
		       "cannot write %s: %s", excerpt(slice_str(r->entry.name)).text,
		       strerror(errno));
}

static bool is_sums(const struct backup_receiver *r)
{
	return r->entry.kind == TAR_FILE && strcmp(r->entry.name, BACKUP_SUMS) == 0;
}

static bool end_entry(struct backup_receiver *r, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct digest digest;

	if (r->entry.kind != TAR_FILE || is_sums(r))
		return true;
	EVP_DigestFinal_ex(r->hash, digest.bytes, NULL);
	buf_printf(&r->computed, "%s  %s\n", hex_text(digest_slice(&digest), mem), r->entry.name);
	if (r->fd < 0)
		return true;
	if (fsync(r->fd) != 0)
		return cannot_write(r, err);
	close(r->fd);
	r->fd = -1;
	return true;
}

static bool begin_entry(struct backup_receiver *r, struct err *err)
{
	r->header.len = 0;
	if (!tar_read_header(r->header.ptr, &r->entry, err))
		return false;
	r->ended = r->entry.kind == TAR_END;
	r->left = r->entry.size;
	r->padding = tar_padding(r->entry.size);
	r->has_sums |= is_sums(r);
	if (r->entry.kind == TAR_OTHER)
		return err_set(err, ERR_INVALID, "%s in the archive is not a regular file",
			       excerpt(slice_str(r->entry.name)).text);
	if (r->computed.len > SUMS_MAX || (is_sums(r) && r->claimed.len + r->left > SUMS_MAX))
		return err_set(err, ERR_INVALID, "the archive has too many files for a backup");
	EVP_DigestInit_ex(r->hash, EVP_sha256(), NULL);
	if (r->entry.kind == TAR_FILE && !is_sums(r) && r->dir_fd >= 0) {
		r->fd = openat(r->dir_fd, r->entry.name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
			       0600);
		if (r->fd < 0)
			return cannot_write(r, err);
	}
	return r->left > 0 || end_entry(r, err);
}

static bool take_data(struct backup_receiver *r, struct slice data, struct err *err)
{
	if (is_sums(r))
		buf_add_slice(&r->claimed, data);
	EVP_DigestUpdate(r->hash, data.ptr, data.len);
	r->left -= data.len;
	for (size_t at = 0; r->fd >= 0 && at < data.len;) {
		ssize_t n = write(r->fd, data.ptr + at, data.len - at);

		if (n < 0)
			return cannot_write(r, err);
		at += (size_t)n;
	}
	return r->left > 0 || end_entry(r, err);
}

static struct slice take(struct slice *bytes, uint64_t most)
{
	const struct slice part =
		SLICE_OF(bytes->ptr, bytes->len < most ? bytes->len : (size_t)most);

	*bytes = SLICE_OF(bytes->ptr + part.len, bytes->len - part.len);
	return part;
}

bool backup_receiver_add(struct backup_receiver *r, struct slice bytes, struct err *err)
{
	while (bytes.len > 0 && !r->ended) {
		if (r->left > 0) {
			if (!take_data(r, take(&bytes, r->left), err))
				return false;
		} else if (r->padding > 0) {
			r->padding -= take(&bytes, r->padding).len;
		} else {
			buf_add_slice(&r->header, take(&bytes, TAR_BLOCK - r->header.len));
			if (r->header.len == TAR_BLOCK && !begin_entry(r, err))
				return false;
		}
	}
	return true;
}

/* An archive that was unpacked and packed again may have its files in another order. */
static bool check_sums(const struct backup_receiver *r, struct err *err)
{
	struct slice rest = buf_slice(&r->computed);

	if (slice_eq(rest, buf_slice(&r->claimed)))
		return true;
	while (rest.len > 0) {
		const struct slice line = slice_cut(&rest, '\n');

		if (r->claimed.len == 0 ||
		    !memmem(r->claimed.ptr, r->claimed.len, line.ptr, line.len))
			return err_set(err, ERR_CORRUPT,
				       "the backup is damaged: a file does not match " BACKUP_SUMS);
	}
	return r->computed.len == r->claimed.len ||
	       err_set(err, ERR_CORRUPT,
		       "the backup is incomplete: a file that " BACKUP_SUMS " lists is missing");
}

bool backup_receiver_end(struct backup_receiver *r, struct err *err)
{
	if (!r->ended)
		return err_set(err, ERR_CORRUPT,
			       "the backup is incomplete: the archive ends early");
	return (!r->has_sums || check_sums(r, err)) &&
	       (r->dir_fd < 0 || fsync(r->dir_fd) == 0 || cannot_write(r, err));
}

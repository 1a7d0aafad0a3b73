#include "lib/fake_blocks.h"

#include <assert.h>
#include <endian.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/map.h"

struct place {
	off_t at;
	uint32_t len;
};

static struct map places; /* by digest */
static struct buf bytes;
static off_t indexed;

static int own_file = -1;

void fake_blocks_open(void)
{
	char path[64];

	if (own_file >= 0)
		return;
	own_file = memfd_create("blocks", MFD_CLOEXEC);
	assert(own_file >= 0);
	(void)fcntl(own_file, F_SETFL, O_APPEND);
	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", getpid(), own_file);
	setenv("FAKE_KUBO_BLOCKS", path, 1);
}

struct cid fake_block_add(struct slice block)
{
	uint32_t len = htobe32((uint32_t)block.len);
	const struct iovec parts[] = { { .iov_base = &len, .iov_len = sizeof(len) },
				       { .iov_base = (void *)block.ptr, .iov_len = block.len } };
	const ssize_t written = writev(own_file, parts, 2);
	struct cid cid = { .len = 36, .bytes = { 1, CODEC_RAW, 0x12, SHA256_DIGEST_LENGTH } };

	assert(written > 0);
	SHA256(block.ptr, block.len, cid.bytes + 4);
	return cid;
}

static bool read_at(int fd, struct place place)
{
	bytes.len = 0;
	if (pread(fd, buf_reserve(&bytes, (size_t)place.len + 1), place.len, place.at) != place.len)
		return false;
	bytes.len = place.len;
	return true;
}

static void index_new_blocks(int fd)
{
	uint8_t digest[SHA256_DIGEST_LENGTH];
	uint32_t len;

	while (pread(fd, &len, sizeof(len), indexed) == sizeof(len)) {
		const struct place place = { .at = indexed + (off_t)sizeof(len),
					     .len = be32toh(len) };

		if (!read_at(fd, place))
			return;
		SHA256(bytes.ptr, bytes.len, digest);
		*(struct place *)map_ensure(&places, MAP_KEY(digest), sizeof(place)) = place;
		indexed = place.at + place.len;
	}
}

bool fake_block_find(const char *cid, struct slice *out)
{
	const char *path = getenv("FAKE_KUBO_BLOCKS");
	const struct place *place;
	struct slice hash;
	struct cid parsed;
	bool found;
	int fd;

	if (!path || !cid_parse(slice_str(cid), &parsed, NULL, &(struct err){ 0 }))
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	index_new_blocks(fd);
	hash = cid_multihash(&parsed);
	place = map_get(&places, SLICE_OF(hash.ptr + 2, hash.len - 2));
	found = place && read_at(fd, *place);
	close(fd);
	*out = buf_slice(&bytes);
	return found;
}

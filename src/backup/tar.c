#include "backup/tar.h"

#include <assert.h>
#include <string.h>

#define BASE_256 0x80 /* marks a number that is too large for octal digits */

struct header {
	char name[TAR_NAME_MAX];
	uint8_t mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
	char type, link[TAR_NAME_MAX], magic[8], rest[247];
};
static_assert(sizeof(struct header) == TAR_BLOCK, "a header is one block");

static void write_number(uint8_t *field, size_t len, uint64_t n)
{
	if (n >> 3 * (len - 1) == 0) {
		for (size_t i = len - 1; i-- > 0; n >>= 3)
			field[i] = (uint8_t)('0' + (n & 7));
		return;
	}
	for (size_t i = len; i-- > 1; n >>= 8)
		field[i] = (uint8_t)n;
	field[0] = BASE_256;
}

static bool read_number(const uint8_t *field, size_t len, uint64_t *out)
{
	const bool binary = field[0] == BASE_256;
	size_t i = binary;

	*out = 0;
	while (!binary && i < len && field[i] == ' ')
		i++;
	for (; i < len && (binary || (field[i] >= '0' && field[i] <= '7')); i++) {
		if (*out >> 54)
			return false;
		*out = binary ? *out << 8 | field[i] : *out << 3 | (uint64_t)(field[i] - '0');
	}
	return i == len || field[i] == ' ' || field[i] == '\0';
}

static uint64_t checksum_of(struct header h)
{
	uint64_t sum = 0;

	memset(h.checksum, ' ', sizeof(h.checksum));
	for (size_t i = 0; i < sizeof(h); i++)
		sum += ((const uint8_t *)&h)[i];
	return sum;
}

void tar_write_header(const struct tar_entry *file, uint8_t block[TAR_BLOCK])
{
	struct header h = { .type = '0', .magic = { 'u', 's', 't', 'a', 'r', '\0', '0', '0' } };

	memcpy(h.name, file->name, strlen(file->name));
	write_number(h.mode, sizeof(h.mode), 0600);
	write_number(h.uid, sizeof(h.uid), 0);
	write_number(h.gid, sizeof(h.gid), 0);
	write_number(h.size, sizeof(h.size), file->size);
	write_number(h.mtime, sizeof(h.mtime), file->mtime > 0 ? (uint64_t)file->mtime : 0);
	write_number(h.checksum, sizeof(h.checksum), checksum_of(h));
	memcpy(block, &h, sizeof(h));
}

bool tar_read_header(const uint8_t block[TAR_BLOCK], struct tar_entry *out, struct err *err)
{
	static const uint8_t zeros[TAR_BLOCK];
	const char *name;
	uint64_t checksum;
	struct header h;

	*out = (struct tar_entry){ TAR_END };
	if (memcmp(block, zeros, TAR_BLOCK) == 0)
		return true;
	memcpy(&h, block, sizeof(h));
	if (!read_number(h.checksum, sizeof(h.checksum), &checksum) || checksum != checksum_of(h) ||
	    !read_number(h.size, sizeof(h.size), &out->size))
		return err_set(err, ERR_INVALID,
			       "this is not a tar archive, or it is damaged or compressed");
	name = memrchr(h.name, '/', strnlen(h.name, sizeof(h.name)));
	name = name ? name + 1 : h.name;
	memcpy(out->name, name, strnlen(name, sizeof(h.name) - (size_t)(name - h.name)));
	out->kind = h.type == '0' || h.type == '\0' ? TAR_FILE
		    : strchr("5xg", h.type)         ? TAR_METADATA
						    : TAR_OTHER;
	return true;
}

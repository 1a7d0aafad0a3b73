#include "interop/tar.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"

#define BASE_256 0x80 /* marks a number that is too large for octal digits */

static const uint8_t zeros[TAR_BLOCK];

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

static void write_header(const struct tar_member *m, unsigned mode, uint8_t block[TAR_BLOCK])
{
	struct header h = { .type = (char)m->type,
			    .magic = { 'u', 's', 't', 'a', 'r', '\0', '0', '0' } };

	memcpy(h.name, m->path.ptr, m->path.len < TAR_NAME_MAX ? m->path.len : TAR_NAME_MAX);
	if (m->target.len > 0)
		memcpy(h.link, m->target.ptr,
		       m->target.len < TAR_NAME_MAX ? m->target.len : TAR_NAME_MAX);
	write_number(h.mode, sizeof(h.mode), mode);
	write_number(h.uid, sizeof(h.uid), 0);
	write_number(h.gid, sizeof(h.gid), 0);
	write_number(h.size, sizeof(h.size), m->size);
	write_number(h.mtime, sizeof(h.mtime), m->mtime > 0 ? (uint64_t)m->mtime : 0);
	write_number(h.checksum, sizeof(h.checksum), checksum_of(h));
	memcpy(block, &h, sizeof(h));
}

void tar_write_header(const struct tar_entry *file, uint8_t block[TAR_BLOCK])
{
	write_header(&(struct tar_member){ .type = TAR_TYPE_FILE,
					   .path = slice_str(file->name),
					   .size = file->size,
					   .mtime = file->mtime },
		     0600, block);
}

static bool fits_header(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.ptr[i] >= 0x80)
			return false;
	return text.len <= TAR_NAME_MAX;
}

/* A record is "LENGTH key=value" and a newline, and its length counts its own digits. */
static void add_pax_record(struct buf *out, const char *key, struct slice value)
{
	const size_t rest = strlen(key) + value.len + strlen(" =\n");
	size_t len = rest;

	if (fits_header(value))
		return;
	while (len != rest + (size_t)snprintf(NULL, 0, "%zu", len))
		len++;
	buf_printf(out, "%zu %s=", len, key);
	buf_add_slice(out, value);
	buf_add_byte(out, '\n');
}

void tar_add_header(struct buf *out, const struct tar_member *member)
{
	const unsigned usual_mode = member->type == TAR_TYPE_FILE ? 0644 : 0755;
	CLEANUP(buf_free) struct buf records = { 0 };
	uint8_t block[TAR_BLOCK];

	add_pax_record(&records, "path", member->path);
	add_pax_record(&records, "linkpath", member->target);
	if (records.len > 0) {
		write_header(&(struct tar_member){ .type = TAR_TYPE_PAX,
						   .path = SLICE_LIT("PaxHeader"),
						   .size = records.len },
			     0644, block);
		buf_add(out, block, sizeof(block));
		buf_add_slice(out, buf_slice(&records));
		tar_add_padding(out, records.len);
	}
	write_header(member, member->mode ? member->mode : usual_mode, block);
	buf_add(out, block, sizeof(block));
}

void tar_add_padding(struct buf *out, uint64_t size)
{
	buf_add(out, zeros, tar_padding(size));
}

void tar_add_end(struct buf *out)
{
	buf_add(out, zeros, sizeof(zeros));
	buf_add(out, zeros, sizeof(zeros));
}

bool tar_read_header(const uint8_t block[TAR_BLOCK], struct tar_entry *out, struct err *err)
{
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

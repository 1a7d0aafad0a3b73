#include "cli/sync/json_lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cli/scratch_dir.h"

bool json_lines_open(struct json_lines *lines, struct arena *mem)
{
	struct err err;

	*lines = (struct json_lines){ 0 };
	if (scratch_file_open(mem, &lines->file, &err))
		return true;
	(void)fprintf(stderr, "pinfold: %s\n", err.text);
	return false;
}

void json_lines_close(struct json_lines *lines)
{
	if (lines->file)
		(void)fclose(lines->file);
	*lines = (struct json_lines){ 0 };
}

void json_lines_clear(struct json_lines *lines)
{
	rewind(lines->file);
	lines->n = lines->bytes = 0;
}

static int write_part(const char *text, size_t len, void *ctx)
{
	struct json_lines *lines = ctx;

	lines->bytes += len;
	(void)fwrite_unlocked(text, 1, len, lines->file);
	return 0;
}

void json_lines_add(struct json_lines *lines, const json_t *value)
{
	json_dump_callback(value, write_part, lines, JSON_COMPACT);
	write_part("\n", 1, lines);
	lines->n++;
}

bool json_lines_rewind(struct json_lines *lines)
{
	if (fflush(lines->file) == 0 && !ferror(lines->file) &&
	    fseek(lines->file, 0, SEEK_SET) == 0)
		return true;
	(void)fprintf(stderr,
		      "pinfold: Cannot write a temporary file: %s. Set TMPDIR to a directory with "
		      "more room.\n",
		      strerror(errno));
	return false;
}

static json_t *parse(const char *text, ssize_t len)
{
	json_t *value = len > 0 ? json_loadb(text, (size_t)len, JSON_ALLOW_NUL, NULL) : NULL;

	if (!value)
		(void)fputs("pinfold: Cannot read a temporary file back.\n", stderr);
	return value;
}

json_t *json_lines_next(struct json_lines *lines)
{
	char *text = NULL;
	size_t room = 0;
	const ssize_t len = getline(&text, &room, lines->file);
	json_t *value = parse(text, len);

	free(text);
	return value;
}

json_t *json_lines_at(const struct json_lines *lines, const struct indexed_entry *entry)
{
	char *text = xmalloc(entry->len);
	json_t *value =
		parse(text, pread(fileno(lines->file), text, entry->len, (off_t)entry->offset));

	xfree(text);
	return value;
}

#include "cli/upload_form.h"

#include "auth/bytes.h"
#include "base/clock.h"
#include "base/percent.h"

/* The name is escaped, because the server decodes it. */
static void add_head(const struct upload_form *form, const struct local_file *file, struct buf *out)
{
	static const char *const types[] = { [LOCAL_FILE] = "octet-stream",
					     [LOCAL_DIRECTORY] = "x-directory",
					     [LOCAL_LINK] = "symlink",
					     [LOCAL_STREAM] = "octet-stream" };

	buf_printf(out, "--%s\r\nContent-Disposition: form-data; name=\"file\"; filename=\"",
		   form->boundary);
	percent_add(out, slice_str(file->name), PERCENT_KEEP_UNRESERVED);
	buf_printf(out, "\"\r\nContent-Type: application/%s\r\n\r\n", types[file->kind]);
}

static bool read_stream(struct upload_form *form, struct buf *out, struct err *err)
{
	struct clock clock;
	int64_t start;

	clock_init_system(&clock);
	start = clock_mono_us(&clock);
	if (!local_read(&form->reader, form->file, 0, SOURCE_PIECE_BYTES, out, err))
		return false;
	if (clock_mono_us(&clock) - start > form->silence_us) {
		form->silence_us = clock_mono_us(&clock) - start;
		form->silent_input =
			upload_files_is_stdin(form->file->path) ? "stdin" : form->file->path;
	}
	return true;
}

/* Appends nothing at the end of the file. */
static bool add_content(struct upload_form *form, struct buf *out, struct err *err)
{
	const struct local_file *file = form->file;
	const uint64_t left = file->size - form->offset;

	if (file->kind == LOCAL_STREAM)
		return read_stream(form, out, err);
	if (file->kind == LOCAL_FILE)
		return local_read(&form->reader, file, form->offset,
				  left < SOURCE_PIECE_BYTES ? left : SOURCE_PIECE_BYTES, out, err);
	buf_add(out, file->path, left);
	return true;
}

static bool next_piece(void *ctx, struct buf *out, struct err *err)
{
	struct upload_form *form = ctx;

	while (form->file && out->len < SOURCE_PIECE_BYTES) {
		size_t before;

		if (!form->has_head)
			add_head(form, form->file, out);
		form->has_head = true;
		before = out->len;
		if (form->file->kind == LOCAL_STREAM && before > 0) /* its read may block */
			return true;
		if (!add_content(form, out, err))
			return false;
		form->offset += out->len - before;
		if (out->len > before)
			continue;
		buf_add_str(out, "\r\n");
		form->file = form->file->next;
		form->offset = 0;
		form->has_head = false;
	}
	if (!form->file && !form->has_ended)
		buf_printf(out, "--%s--\r\n", form->boundary);
	form->has_ended = !form->file;
	return true;
}

static void rewind_form(void *ctx)
{
	struct upload_form *form = ctx;

	local_reader_close(&form->reader);
	form->file = form->reader.files->first;
	form->offset = 0;
	form->has_head = form->has_ended = false;
}

static int64_t length_of(const struct upload_form *form, const struct upload_files *files)
{
	CLEANUP(buf_free) struct buf head = { 0 };
	uint64_t length = strlen(form->boundary) + strlen("----\r\n");

	for (const struct local_file *file = files->first; file; file = file->next) {
		head.len = 0;
		add_head(form, file, &head);
		length += head.len + file->size + strlen("\r\n");
	}
	return (int64_t)length;
}

struct upload_source upload_form_source(struct upload_form *form, const struct upload_files *files)
{
	struct rand rand;

	rand_init_system(&rand);
	*form = (struct upload_form){ .boundary = hex_random(&rand, 16, files->mem),
				      .reader.files = files,
				      .file = files->first };
	return (struct upload_source){
		.content_type = arena_printf(files->mem, "multipart/form-data; boundary=%s",
					     form->boundary),
		.length = files->has_stream ? -1 : length_of(form, files),
		.one_time = files->one_time,
		.ctx = form,
		.rewind = rewind_form,
		.next = next_piece,
	};
}

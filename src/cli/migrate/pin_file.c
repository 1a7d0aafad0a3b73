#include "cli/migrate/pin_file.h"

#include <inttypes.h>

/* The next object, whether it stands alone or in an array. */
static bool next_pin(struct pin_file *f, struct slice *rest, bool end, struct slice *text)
{
	while (json_elements_at(&f->array, *rest)) {
		if (json_elements_next(&f->array, rest, &f->lines.passed, text)) {
			f->lines.line = f->lines.passed + 1;
			f->lines.passed += slice_count(*text, '\n');
			return true;
		}
		if (f->array.open)
			return false;
	}
	return cluster_pin_lines_next(&f->lines, rest, end, text);
}

static bool is_comment(struct slice line)
{
	return slice_starts_with(line, "#") || slice_starts_with(line, "// ") ||
	       slice_starts_with(line, "```");
}

static bool take_pins(struct pin_file *f, bool end, pin_file_fn *each, void *ctx, struct err *err)
{
	struct slice rest = buf_slice(&f->in), text;

	while (next_pin(f, &rest, end, &text))
		if (!is_comment(text_trim(text)) && !each(ctx, text, err))
			return false;
	buf_drop(&f->in, f->in.len - rest.len);
	if (end && f->array.open)
		return err_set(err, ERR_INVALID,
			       "line %" PRIu64 ": The input ends inside a JSON array.",
			       f->lines.passed + 1);
	if (f->in.len <= CLUSTER_PIN_JSON_MAX)
		return true;
	return err_set(err, ERR_INVALID, "line %" PRIu64 ": the pin is larger than 1 MiB",
		       f->lines.passed + 1);
}

bool pin_file_feed(struct pin_file *file, struct slice bytes, bool end, pin_file_fn *each,
		   void *ctx, struct err *err)
{
	struct err undecoded;
	const bool is_decoded = text_decode(&file->decoder, bytes, end, &file->in, &undecoded);

	if (!take_pins(file, end && is_decoded, each, ctx, err))
		return false;
	if (!is_decoded)
		*err = undecoded;
	return is_decoded;
}

void pin_file_free(struct pin_file *file)
{
	text_decoder_free(&file->decoder);
	buf_free(&file->in);
}

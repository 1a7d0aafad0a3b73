#include "interop/upload_body.h"

#include <inttypes.h>

#include "base/percent.h"
#include "model/excerpt.h"

struct upload_body {
	struct arena *mem;
	struct upload_body_options options;
	const char *boundary, *type;
	bool is_form;
	struct multipart form;
	struct car_reader car;
	struct buf filename;    /* of the current part */
	const char *text_field; /* the name of the first one; NULL: there was none */
	uint64_t n_parts, file_bytes, entry_bytes;
	bool ignores;           /* the current part */
	struct buf held_head;   /* of a nameless file, until it has content */
	bool holding, has_sent; /* the current part's head is held; a part was sent on */
	struct buf out;
};

static bool on_root(void *ctx, const struct cid *cid, struct err *err)
{
	struct upload_body *b = ctx;

	return b->options.root(b->options.ctx, cid, buf_slice(&b->filename), err);
}

static bool on_block(void *ctx, const struct cid *cid, struct err *err)
{
	struct upload_body *b = ctx;

	return b->options.block(b->options.ctx, cid, err);
}

static bool read_car(struct upload_body *b, struct slice bytes, bool last, struct err *err)
{
	if (!b->options.car || car_reader_feed(&b->car, bytes, last, err))
		return true;
	return b->filename.len > 0 && err_wrap(err, "%s", excerpt(buf_slice(&b->filename)).text);
}

static bool is_text_field(const struct multipart_part *part)
{
	return !part->filename.ptr &&
	       (part->type.len == 0 || media_type_is(part->type, "text/plain") ||
		media_type_is(part->type, "application/json"));
}

static bool is_nameless_file(const struct multipart_part *part)
{
	return part->filename.ptr && part->filename.len == 0 &&
	       (part->type.len == 0 || media_type_is(part->type, "application/octet-stream"));
}

/* Kubo reads a file's mode and time from what follows a '?' in the name of its field. */
static void write_head(const struct upload_body *b, const struct multipart_part *part,
		       struct buf *out)
{
	buf_printf(out, "--%s\r\nContent-Disposition: form-data; name=\"", b->boundary);
	for (size_t i = 0; i < part->field.len; i++) {
		uint8_t c = part->field.ptr[i];

		buf_add_byte(out, c < ' ' || c > '~' || c == '"' || c == '\\' ? '_' : c);
	}
	buf_add_str(out, "\"; filename=\"");
	if (b->options
		    .car) { /* Kubo would take a path for a directory, and a header for an encoding */
		buf_printf(out, "%" PRIu64 "\"\r\n\r\n", b->n_parts);
		return;
	}
	percent_add(out, buf_slice(&b->filename), PERCENT_KEEP_UNRESERVED);
	buf_add_str(out, "\"\r\n");
	buf_add_slice(out, part->headers);
	buf_add_str(out, "\r\n");
}

/* What `path` adds to the directories, which hold those of the `previous` path already. */
static uint64_t new_entry_bytes(struct slice previous, struct slice path)
{
	size_t shared = 0;

	for (size_t i = 0; i < previous.len && i < path.len && previous.ptr[i] == path.ptr[i]; i++)
		if (path.ptr[i] == '/')
			shared = i + 1;
	if (shared > 0)
		path = SLICE_OF(path.ptr + shared, path.len - shared);
	return path.len + UPLOAD_ENTRY_BYTES * (slice_count(path, '/') + 1);
}

/* A text field is content only if it is the whole form, as in `curl -F 'file=<notes.txt'`. */
static bool begin_part(void *ctx, const struct multipart_part *part, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct upload_body *b = ctx;
	enum upload_names names = part->filename_decoded ? UPLOAD_NAMES_LITERAL : b->options.names;
	struct slice path;

	b->ignores = b->options.is_from_page && is_text_field(part);
	if (b->ignores)
		return true;
	if (!b->text_field && is_text_field(part))
		b->text_field = arena_printf(b->mem, "%s", excerpt(part->field).text);
	if (++b->n_parts > 1 && b->text_field)
		return err_set(err, ERR_INVALID,
			       "the form field \"%s\" is not a file; pass options in the query "
			       "string, and give each file a filename",
			       b->text_field);
	path = names == UPLOAD_NAMES_LITERAL
		       ? part->filename
		       : multipart_unescape(part->filename, names == UPLOAD_NAMES_ESCAPED, mem);
	b->entry_bytes += new_entry_bytes(buf_slice(&b->filename), path);
	b->filename.len = 0;
	buf_add_slice(&b->filename, path);
	car_reader_free(&b->car);
	b->car = (struct car_reader){ b, on_root, on_block };
	b->holding = b->is_form && is_nameless_file(part);
	b->has_sent |= !b->holding;
	b->held_head.len = 0;
	write_head(b, part, b->holding ? &b->held_head : &b->out);
	return true;
}

static void send_held_head(struct upload_body *b)
{
	buf_add_slice(&b->out, buf_slice(&b->held_head));
	b->holding = false;
	b->has_sent = true;
}

static bool take_data(void *ctx, struct slice bytes, struct err *err)
{
	struct upload_body *b = ctx;

	if (b->ignores)
		return true;
	if (b->holding)
		send_held_head(b);
	b->file_bytes += bytes.len;
	buf_add_slice(&b->out, bytes);
	return read_car(b, bytes, false, err);
}

static bool end_part(void *ctx, struct err *err)
{
	struct upload_body *b = ctx;

	if (b->ignores)
		return true;
	if (b->holding) /* a browser sends this for a file input that was left empty */
		return true;
	buf_add_str(&b->out, "\r\n");
	return read_car(b, SLICE_LIT(""), true, err);
}

static bool feed_raw(struct upload_body *b, struct slice bytes, bool last, struct err *err)
{
	const struct multipart_part part = { SLICE_LIT("file"), SLICE_LIT("") };

	return (b->n_parts > 0 || begin_part(b, &part, err)) && take_data(b, bytes, err) &&
	       (!last || end_part(b, err));
}

bool upload_body_feed(struct upload_body *body, struct slice bytes, bool last, struct slice *out,
		      struct err *err)
{
	body->out.len = 0;
	if (body->is_form ? !multipart_feed(&body->form, bytes, last, err)
			  : !feed_raw(body, bytes, last, err))
		return false;
	if (last && (body->options.is_from_page ? !body->has_sent : body->n_parts == 0))
		return err_set(err, ERR_INVALID, "the upload contains no file");
	if (last &&
	    !body->has_sent) { /* by itself it is an empty file, as Kubo's clients send one */
		send_held_head(body);
		if (!end_part(body, err))
			return false;
	}
	if (last)
		buf_printf(&body->out, "--%s--\r\n", body->boundary);
	*out = buf_slice(&body->out);
	return true;
}

bool upload_body_new(const struct upload_body_options *options, struct rand *rand,
		     struct upload_body **out, struct err *err)
{
	struct arena *mem = arena_new();
	CLEANUP(upload_body_free) struct upload_body *b = arena_new_of(mem, struct upload_body);
	const struct multipart_handler handler = { b, begin_part, take_data, end_part };
	uint64_t random[2];

	rand_fill(rand, random, sizeof(random));
	b->mem = mem;
	b->options = *options;
	b->boundary = arena_printf(mem, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
	b->type = arena_printf(mem, "multipart/form-data; boundary=%s", b->boundary);
	b->is_form = media_type_is(options->content_type, "multipart/form-data");
	if (b->is_form && !multipart_init(&b->form, options->content_type, &handler, err))
		return false;
	*out = TAKE(b);
	return true;
}

const char *upload_body_type(const struct upload_body *body)
{
	return body->type;
}

uint64_t upload_body_file_bytes(const struct upload_body *body)
{
	if (body->entry_bytes <= UPLOAD_ENTRIES_FREE)
		return body->file_bytes;
	return body->file_bytes + body->entry_bytes - UPLOAD_ENTRIES_FREE;
}

void upload_body_free(struct upload_body *body)
{
	if (!body)
		return;
	multipart_free(&body->form);
	car_reader_free(&body->car);
	buf_free(&body->filename);
	buf_free(&body->held_head);
	buf_free(&body->out);
	arena_free(body->mem);
}

#include "offsite/s3_reply.h"

#include <expat.h>
#include <stdlib.h>
#include <strings.h>

#include "base/alloc.h"

#define LISTING "/ListBucketResult"

/* Takes the end of the element at a path such as "/Error/Code". */
typedef void element_fn(void *ctx, struct slice path, const char *text);

struct xml_reader {
	struct buf path, text;
	element_fn *each;
	void *ctx;
};

static void start_element(void *reader, const char *name, const char **attributes UNUSED)
{
	struct xml_reader *r = reader;

	buf_printf(&r->path, "/%s", name);
	r->text.len = 0;
}

static void add_text(void *reader, const char *text, int len)
{
	buf_add(&((struct xml_reader *)reader)->text, text, (size_t)len);
}

static void end_element(void *reader, const char *name)
{
	struct xml_reader *r = reader;

	buf_add_byte(&r->text, '\0');
	r->each(r->ctx, buf_slice(&r->path), (const char *)r->text.ptr);
	r->path.len -= strlen(name) + 1;
	r->text.len = 0;
}

static bool read_xml(struct slice xml, element_fn *each, void *ctx)
{
	struct xml_reader reader = { .each = each, .ctx = ctx };
	XML_Parser parser = XML_ParserCreate(NULL);
	bool ok;

	if (!parser)
		alloc_failed(xml.len);
	XML_SetUserData(parser, &reader);
	XML_SetElementHandler(parser, start_element, end_element);
	XML_SetCharacterDataHandler(parser, add_text);
	ok = XML_Parse(parser, (const char *)xml.ptr, (int)xml.len, XML_TRUE) == XML_STATUS_OK;
	XML_ParserFree(parser);
	buf_free(&reader.path);
	buf_free(&reader.text);
	return ok;
}

struct listing_reader {
	const char *prefix;
	struct arena *mem;
	struct s3_listing listing;
	struct object_entry entry; /* whose element is open; its name is the whole key */
	bool is_listing, is_truncated;
};

/* Some tools create an empty object with the name of the folder itself. */
static void add_entry(struct listing_reader *r, struct object_entry entry)
{
	struct slice name;

	if (!entry.name || !slice_starts_with(slice_str(entry.name), r->prefix))
		return;
	name = slice_str(entry.name + strlen(r->prefix));
	if (slice_ends_with(name, "/")) {
		entry.is_folder = true;
		name.len--;
	}
	entry.name = (const char *)arena_copy(r->mem, name).ptr;
	object_page_add(&r->listing.page, entry, r->mem);
}

static void take_listing(void *reader, struct slice path, const char *text)
{
	struct listing_reader *r = reader;

	r->is_listing |= slice_eq_str(path, LISTING);
	if (slice_eq_str(path, LISTING "/IsTruncated"))
		r->is_truncated = strcmp(text, "true") == 0;
	if (slice_eq_str(path, LISTING "/NextContinuationToken"))
		r->listing.token = arena_printf(r->mem, "%s", text);
	if (slice_eq_str(path, LISTING "/CommonPrefixes/Prefix"))
		add_entry(r, (struct object_entry){ .name = text, .is_folder = true });
	if (slice_eq_str(path, LISTING "/Contents/Key"))
		r->entry.name = arena_printf(r->mem, "%s", text);
	if (slice_eq_str(path, LISTING "/Contents/Size"))
		r->entry.size = strtoull(text, NULL, 10);
	if (slice_eq_str(path, LISTING "/Contents")) {
		add_entry(r, r->entry);
		r->entry = (struct object_entry){ 0 };
	}
}

bool s3_listing_parse(struct slice xml, const char *prefix, struct arena *mem,
		      struct s3_listing *out, struct err *err)
{
	struct listing_reader r = { .prefix = prefix, .mem = mem, .listing = { .token = "" } };

	if (!read_xml(xml, take_listing, &r) || !r.is_listing)
		return err_set(err, ERR_UNAVAILABLE, "the reply is not the listing of a bucket");
	if (r.is_truncated && !*r.listing.token)
		return err_set(err, ERR_UNAVAILABLE,
			       "the listing is cut, and the server does not support ListObjectsV2");
	if (!r.is_truncated)
		r.listing.token = "";
	*out = r.listing;
	return true;
}

struct error_reader {
	struct arena *mem;
	struct s3_error error;
};

static const char *printable(const char *text, struct arena *mem)
{
	char *copy = arena_printf(mem, "%.200s", text);

	for (char *c = copy; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	return copy;
}

static void take_error(void *reader, struct slice path, const char *text)
{
	struct error_reader *r = reader;

	if (slice_count(path, '/') != 2)
		return;
	if (slice_ends_with(path, "/Code"))
		r->error.code = printable(text, r->mem);
	if (slice_ends_with(path, "/Message"))
		r->error.message = printable(text, r->mem);
}

struct s3_error s3_error_parse(struct slice xml, struct arena *mem)
{
	struct error_reader r = { .mem = mem, .error = { .code = "", .message = "" } };

	(void)read_xml(xml, take_error, &r);
	return r.error;
}

bool s3_error_is_lock(struct s3_error error)
{
	static const char *const codes[] = { "ObjectLockedByBucketPolicy", "RetentionPolicyNotMet",
					     "ObjectUnderActiveHold" };

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (strcasecmp(error.code, codes[i]) == 0)
			return true;
	return false;
}

bool s3_error_is_transient(long status, struct s3_error error)
{
	if (status == 500 || status == 503)
		return true;
	return strcmp(error.code, "RequestTimeout") == 0 ||
	       strcmp(error.code, "OperationAborted") == 0;
}

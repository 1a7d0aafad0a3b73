#include "role/api/ipfs_gateway/conditions.h"

#include <time.h>

#define HTTP_DATE     "%a, %d %b %Y %H:%M:%S GMT"
#define HTTP_DATE_MAX 64

static struct slice header_of(const struct http_request *req, const char *name)
{
	const struct slice *value = http_header_get(req, name);

	return value ? *value : SLICE_LIT("");
}

struct file_conditions file_conditions_of(const struct http_request *req)
{
	return (struct file_conditions){
		.if_match = header_of(req, "If-Match"),
		.if_none_match = header_of(req, "If-None-Match"),
		.if_modified_since = header_of(req, "If-Modified-Since"),
		.if_unmodified_since = header_of(req, "If-Unmodified-Since"),
		.range = header_of(req, "Range"),
		.if_range = header_of(req, "If-Range"),
	};
}

static struct slice without_weakness(struct slice etag)
{
	return slice_starts_with(etag, "W/") ? SLICE_OF(etag.ptr + 2, etag.len - 2) : etag;
}

static bool has_etag(struct slice list, struct slice etag, bool is_weak)
{
	struct slice entry;

	while (http_list_next(&list, &entry))
		if (slice_eq_str(entry, "*") ||
		    slice_eq(is_weak ? without_weakness(entry) : entry, etag))
			return true;
	return false;
}

bool etag_is_listed(struct slice list, const char *etag)
{
	return has_etag(list, without_weakness(slice_str(etag)), true);
}

const char *http_date_text(int64_t seconds, struct arena *mem)
{
	char *text = arena_alloc(mem, HTTP_DATE_MAX);
	struct tm tm;

	if (gmtime_r(&(time_t){ seconds }, &tm))
		(void)strftime(text, HTTP_DATE_MAX, HTTP_DATE, &tm);
	return text;
}

/* False if there is no date, or the file has no time to compare it with. */
static bool read_date(struct slice text, int64_t mtime, struct arena *mem, int64_t *out)
{
	struct tm tm = { 0 };

	if (mtime == 0 || !strptime((const char *)arena_copy(mem, text).ptr, HTTP_DATE, &tm))
		return false;
	*out = timegm(&tm);
	return true;
}

/* Kubo allows spaces around the numbers. */
static struct slice single_range(struct slice entry, struct arena *mem)
{
	char *text = arena_printf(mem, "bytes=%.*s", SLICE_FMT(entry));
	size_t n = 0;

	for (const char *c = text; *c; c++)
		if (*c != ' ' && *c != '\t')
			text[n++] = *c;
	return SLICE_OF(text, n);
}

static struct byte_range first_range(struct slice header, uint64_t size, struct arena *mem)
{
	const struct byte_range whole = { .status = 200, .length = size };
	struct byte_range first = whole;
	struct slice entry;
	uint64_t sum = 0;

	if (!slice_eq_str(slice_cut(&header, '='), "bytes"))
		return (struct byte_range){ .status = 400 };
	while (http_list_next(&header, &entry)) {
		const struct byte_range range = byte_range_parse(single_range(entry, mem), size);

		if (range.status == 200)
			return (struct byte_range){ .status = 400 };
		if (first.status != 206)
			first = range;
		sum += range.length;
	}
	return size == 0 || sum > size ? whole : first;
}

struct byte_range file_conditions_apply(const struct file_conditions *c, const char *etag,
					int64_t mtime, uint64_t size, struct arena *mem)
{
	int64_t date;

	if (c->if_match.len > 0
		    ? !has_etag(c->if_match, slice_str(etag), false)
		    : read_date(c->if_unmodified_since, mtime, mem, &date) && mtime > date)
		return (struct byte_range){ .status = 412 };
	if (c->if_none_match.len > 0
		    ? etag_is_listed(c->if_none_match, etag)
		    : read_date(c->if_modified_since, mtime, mem, &date) && mtime <= date)
		return (struct byte_range){ .status = 304 };
	if (c->range.len == 0)
		return (struct byte_range){ .status = 200, .length = size };
	if (c->if_range.len == 0 || slice_eq_str(c->if_range, etag) ||
	    (read_date(c->if_range, mtime, mem, &date) && mtime == date))
		return first_range(c->range, size, mem);
	return (struct byte_range){ .status = 200, .length = size };
}

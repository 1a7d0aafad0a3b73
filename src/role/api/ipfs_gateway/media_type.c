#include "role/api/ipfs_gateway/media_type.h"

#include <ctype.h>
#include <jansson.h>

#include "base/attr.h"

#define EXTENSION_MAX 32
#define JSON_MAX      3000 /* bytes, which every Kubo looks at */

static bool has_at(struct slice bytes, size_t offset, const char *text)
{
	return bytes.len > offset &&
	       slice_starts_with(SLICE_OF(bytes.ptr + offset, bytes.len - offset), text);
}

/* Kubo has narrower types for objects with these keys, and finds markup anywhere. */
static bool is_plain_json(struct slice file)
{
	static const char *const keys[] = { "asset", "bomFormat", "log", "spdxVersion", "type" };
	json_auto_t *object = NULL;

	if (!has_at(file, 0, "{") || slice_count(file, '<') > 0)
		return false;
	object = json_loadb((const char *)file.ptr, file.len, 0, NULL);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (json_object_get(object, keys[i]))
			return false;
	return object != NULL;
}

const char *media_type_of(struct slice start, uint64_t size)
{
	if (has_at(start, 0, "\xff\xd8\xff"))
		return "image/jpeg";
	if (has_at(start, 0, "\x89PNG\r\n\x1a\n"))
		return memmem(start.ptr, start.len, "acTL", 4) ? NULL
							       : "image/png"; /* or animated */
	if (has_at(start, 0, "GIF87a") || has_at(start, 0, "GIF89a"))
		return "image/gif";
	if (has_at(start, 0, "RIFF") && has_at(start, 8, "WEBPVP"))
		return "image/webp";
	if (has_at(start, 0, "%PDF-"))
		return "application/pdf";
	return size <= JSON_MAX && is_plain_json(start) ? "application/json" : NULL;
}

struct slice media_type_extension(struct slice name)
{
	for (size_t n = 1; n <= name.len && n <= EXTENSION_MAX; n++) {
		const uint8_t c = name.ptr[name.len - n];

		if (c == '.')
			return SLICE_OF(name.ptr + name.len - n, n);
		if (!isalnum(c) && c != '-' && c != '_' && c != '+')
			break;
	}
	return SLICE_LIT("");
}

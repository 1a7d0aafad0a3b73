#include "model/cid_ref.h"

#include "model/cid.h"

static bool skip(struct slice *text, const char *prefix)
{
	size_t n = strlen(prefix);

	if (!slice_starts_with(*text, prefix))
		return false;
	*text = SLICE_OF(text->ptr + n, text->len - n);
	return true;
}

static bool is_cid(struct slice text)
{
	struct err ignored;
	struct cid cid;

	return cid_parse(text, &cid, NULL, &ignored);
}

static struct slice without_query(struct slice url)
{
	url = slice_cut(&url, '#');
	return slice_cut(&url, '?');
}

static struct cid_ref reference(struct slice cid, struct slice path, bool is_url)
{
	while (skip(&path, "/"))
		continue;
	return (struct cid_ref){ .cid = cid, .path = path, .is_url = is_url };
}

static bool has_scheme(struct slice text)
{
	return slice_ends_with(slice_cut(&text, '/'), ":");
}

struct cid_ref cid_ref_split(struct slice text)
{
	const struct cid_ref whole = { .cid = text };
	const bool is_url = text.len > 0 && has_scheme(text);
	struct slice rest, first;
	bool prefixed;

	if (text.len == 0 || !memchr(text.ptr, '/', text.len) || is_cid(text))
		return whole; /* base64 has slashes too */
	rest = is_url ? without_query(text) : text;
	if (skip(&rest, "https://") || skip(&rest, "http://")) {
		struct slice host = slice_cut(&rest, '/');

		first = slice_cut(&host, '.');
		if (slice_starts_with(host, "ipfs.") && is_cid(first))
			return reference(first, rest, is_url);
		if (!slice_starts_with(rest, "ipfs/"))
			return whole;
	}
	prefixed = skip(&rest, "ipfs://") || skip(&rest, "dweb:");
	prefixed = skip(&rest, "/ipfs/") || skip(&rest, "ipfs/") || prefixed;
	first = slice_cut(&rest, '/');
	if (without_query(first).len < first.len) { /* /ipfs/CID?filename=a is part of a URL */
		first = without_query(first);
		rest.len = 0;
	}
	return first.len > 0 && (prefixed || is_cid(first)) ? reference(first, rest, is_url)
							    : whole;
}

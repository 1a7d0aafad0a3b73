#include "model/cid_ref.h"

#include <ctype.h>
#include <strings.h>

#include "base/text_input.h"

#define CUT_CID_MIN 20 /* characters; no word is that long */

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

/* It may be cut off or mistyped.  A hash in hex can start with "baf" too. */
static bool resembles_cid(struct slice text)
{
	const bool has_prefix = slice_starts_with(text, "Qm") || slice_starts_with(text, "bafy") ||
				slice_starts_with(text, "bafk");
	size_t n = 0;

	while (n < text.len && isalnum(text.ptr[n]))
		n++;
	return has_prefix && n >= CUT_CID_MIN;
}

static bool skip_any_case(struct slice *text, const char *prefix)
{
	const size_t n = strlen(prefix);

	if (text->len < n || strncasecmp((const char *)text->ptr, prefix, n) != 0)
		return false;
	*text = SLICE_OF(text->ptr + n, text->len - n);
	return true;
}

/* `is_announced`: what precedes the segment says that it is a CID. */
static enum cid_link link_in_segment(struct slice segment, bool is_announced, struct cid *out)
{
	if (cid_parse(segment, out, NULL, &(struct err){ 0 }) && cid_codec(out) != CODEC_LIBP2P_KEY)
		return CID_LINK_FOUND;
	if (slice_count(segment, ' ') > 0) /* a sentence */
		is_announced = false;
	return is_announced || resembles_cid(segment) ? CID_LINK_UNREADABLE : CID_LINK_NONE;
}

/* `rest` follows the scheme.  An ordinary URL may have the word too: https://github.com/ipfs/kubo. */
static enum cid_link link_in_web_url(struct slice rest, struct cid *out)
{
	struct slice host = slice_cut(&rest, '/');
	const struct slice label = slice_cut(&host, '.');
	enum cid_link link = CID_LINK_NONE;

	if (skip_any_case(&host, "ipfs."))
		link = link_in_segment(label, false, out);
	for (struct slice previous = { 0 }; rest.len > 0 && link == CID_LINK_NONE;) {
		const struct slice segment = slice_cut(&rest, '/');

		if (slice_eq_str(previous, "ipfs"))
			link = link_in_segment(segment, false, out);
		previous = segment;
	}
	return link;
}

enum cid_link cid_ref_find_link(struct slice text, struct cid *out)
{
	struct slice rest = without_query(text_trim(text));
	bool is_announced;

	if (skip_any_case(&rest, "https://") || skip_any_case(&rest, "http://"))
		return link_in_web_url(rest, out);
	if (skip_any_case(&rest, "ipns://") || skip(&rest, "/ipns/"))
		return CID_LINK_NAME;
	is_announced = skip_any_case(&rest, "ipfs:/") || skip_any_case(&rest, "dweb:");
	is_announced = skip(&rest, "/ipfs/") || is_announced; /* also the common ipfs://ipfs/CID */
	while (skip(&rest, "/") || skip(&rest, "ipfs/"))
		continue;
	return link_in_segment(slice_cut(&rest, '/'), is_announced, out);
}

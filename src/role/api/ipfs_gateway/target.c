#include "role/api/ipfs_gateway/target.h"

#include <ctype.h>

#include "content/dag_path.h"
#include "content/published.h"
#include "model/ipns.h"
#include "net/url.h"

#define NAME_CACHE_CONTROL "public, max-age=60"

/* ---- hosts and paths ---- */

/* In lower case, without a port or a final dot. */
static struct slice host_name(struct slice host, struct arena *mem)
{
	struct slice name = slice_cut(&host, ':');
	char *text = arena_alloc(mem, name.len + 1);

	name.len -= slice_ends_with(name, ".");
	for (size_t i = 0; i < name.len; i++)
		text[i] = (char)tolower(name.ptr[i]);
	return SLICE_OF(text, name.len);
}

/* A DNSLink name as one label has - for a dot, and -- for a hyphen. */
static struct slice name_of_label(struct slice label, struct arena *mem)
{
	char *name = arena_alloc(mem, label.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < label.len; i++) {
		const bool doubled =
			label.ptr[i] == '-' && i + 1 < label.len && label.ptr[i + 1] == '-';

		name[n++] = (char)(label.ptr[i] == '-' && !doubled ? '.' : label.ptr[i]);
		i += doubled;
	}
	return SLICE_OF(name, n);
}

static bool take_namespace(struct slice space, struct gateway_target *out)
{
	out->is_name = slice_eq_str(space, "ipns");
	return out->is_name || slice_eq_str(space, "ipfs");
}

static bool split_host(struct slice name, const char *domain, struct arena *mem,
		       struct gateway_target *out)
{
	const struct slice label = slice_cut(&name, '.'), space = slice_cut(&name, '.');

	if (!*domain || !slice_eq_str(name, domain) || !take_namespace(space, out))
		return false;
	out->root = out->is_name ? name_of_label(label, mem) : arena_copy(mem, label);
	return true;
}

static bool split_path(struct slice path, struct arena *mem, struct gateway_target *out)
{
	struct slice rest = path, root;

	if (slice_cut(&rest, '/').len > 0 || !take_namespace(slice_cut(&rest, '/'), out))
		return false;
	root = slice_cut(&rest, '/');
	if (root.len == 0)
		return false;
	out->root = arena_copy(mem, root);
	out->path =
		SLICE_OF(root.ptr + root.len, path.len - (size_t)(root.ptr - path.ptr) - root.len);
	return true;
}

bool gateway_target_parse(struct slice host, struct slice path, const char *domain,
			  struct arena *mem, struct gateway_target *out)
{
	const struct slice name = host_name(host, mem);
	struct slice decoded;
	struct err ignored;

	*out = (struct gateway_target){ HOST_SUBDOMAIN, .path = path };
	if (!split_host(name, domain, mem, out)) {
		out->host = *domain && slice_eq_str(name, domain) ? HOST_DOMAIN : HOST_OTHER;
		if (!split_path(path, mem, out))
			return false;
	}
	return slice_starts_with(path, "/") && url_decode(mem, out->path, &decoded, &ignored) &&
	       dag_path_clean(decoded, mem, &out->dag_path, &ignored);
}

const char *gateway_cid_label(const struct cid *cid, struct arena *mem)
{
	const struct cid v1 = cid_as_v1(cid);
	char *text = arena_alloc(mem, CID_TEXT_MAX);

	return cid_text(&v1, 'b', text) <= DNS_LABEL_MAX ||
			       cid_text(&v1, 'k', text) <= DNS_LABEL_MAX
		       ? text
		       : NULL;
}

const char *gateway_name_label(struct slice name, struct arena *mem)
{
	char *label = arena_alloc(mem, 2 * name.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < name.len; i++) {
		const uint8_t c = name.ptr[i];

		if (!islower(c) && !isdigit(c) && c != '.' && c != '-')
			return NULL;
		if (c == '-')
			label[n++] = '-';
		label[n++] = (char)(c == '.' ? '-' : c);
	}
	return n <= DNS_LABEL_MAX ? label : NULL;
}

void gateway_add_escaped(struct buf *out, struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] <= ' ' || text.ptr[i] > '~' || text.ptr[i] == '#')
			buf_printf(out, "%%%02X", text.ptr[i]);
		else
			buf_add_byte(out, text.ptr[i]);
	}
}

/* ---- headers ---- */

static bool is_among(struct slice name, const char *const *names, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (http_name_is(name, names[i]))
			return true;
	return false;
}

void gateway_request_headers(const struct http_request *req, struct buf *out)
{
	static const char *const passed[] = {
		"Accept",        "If-Match",       "If-Modified-Since",
		"If-None-Match", "If-Range",       "If-Unmodified-Since",
		"Range",         "Service-Worker",
	};

	for (size_t i = 0; i < req->n_headers; i++) {
		const struct http_header *h = &req->headers[i];

		if (!is_among(h->name, passed, ARRAY_LEN(passed)))
			continue;
		buf_printf(out, "\n%.*s: ", SLICE_FMT(h->name));
		for (size_t k = 0; k < h->value.len; k++) /* a worker's order is UTF-8 */
			buf_add_byte(out, h->value.ptr[k] > '~' ? '?' : h->value.ptr[k]);
	}
}

/* Kubo ends the Etag with the format.  Content-Type is no proof, because ?filename= changes it; the
 * reply then has a Content-Disposition. */
enum reply_form gateway_reply_form(const struct gateway_head *head)
{
	const struct slice *etag = gateway_head_get(head, "Etag");
	const struct slice *type = gateway_head_get(head, "Content-Type");
	struct slice format = etag ? *etag : SLICE_LIT("");

	slice_cut(&format, '.');
	if (slice_starts_with(format, "car"))
		return REPLY_CAR;
	if (slice_starts_with(format, "x-tar"))
		return REPLY_TAR;
	if (slice_starts_with(format, "raw"))
		return REPLY_PLAIN;
	return !type || slice_starts_with(*type, "text/html") ||
			       slice_starts_with(*type, "multipart/") ||
			       gateway_head_get(head, "Content-Disposition")
		       ? REPLY_MAY_BE_INDEX
		       : REPLY_PLAIN;
}

static struct slice below_name(struct slice value, const char *root, struct slice name,
			       struct arena *mem)
{
	const char *prefix = arena_printf(mem, "/ipfs/%s", root);
	const size_t n = strlen(prefix);

	if (!slice_starts_with(value, prefix))
		return value;
	return slice_str(arena_printf(mem, "/ipns/%.*s%.*s", SLICE_FMT(name),
				      SLICE_FMT(SLICE_OF(value.ptr + n, value.len - n))));
}

/* An Ipfs-Uri has the canonical spelling of its root, whichever one the request had. */
static struct slice uri_below_name(struct slice uri, struct slice name, struct arena *mem)
{
	struct ipns_name canonical;
	struct err ignored;
	size_t path_at = strlen("ipfs://");

	if (!slice_starts_with(uri, "ipfs://") || !ipns_name_parse(name, &canonical, &ignored))
		return uri;
	while (path_at < uri.len && uri.ptr[path_at] != '/')
		path_at++;
	return slice_str(arena_printf(mem, "ipns://%s%.*s", canonical.text,
				      SLICE_FMT(SLICE_OF(uri.ptr + path_at, uri.len - path_at))));
}

void gateway_reply_head(const struct gateway_head *head, const struct gateway_target *target,
			const char *root, struct arena *mem, struct http_response *res)
{
	static const char *const dropped[] = {
		"Alt-Svc",    "Connection",       "Content-Length",    "Date",    "Keep-Alive",
		"Set-Cookie", "Proxy-Connection", "Transfer-Encoding", "Trailer", "Upgrade",
	};
	static const char *const with_path[] = { "Content-Location", "Location", "X-Ipfs-Path" };

	res->status = head->status;
	for (size_t i = 0; i < head->n_headers; i++) {
		const struct slice name = head->headers[i].name;
		struct slice value = head->headers[i].value;

		if (is_among(name, dropped, ARRAY_LEN(dropped)) ||
		    (target->is_name && http_name_is(name, "Cache-Control")))
			continue;
		if (target->is_name && is_among(name, with_path, ARRAY_LEN(with_path)))
			value = below_name(value, root, target->root, mem);
		if (target->is_name && http_name_is(name, "Ipfs-Uri"))
			value = uri_below_name(value, target->root, mem);
		http_response_header(res, (const char *)arena_copy(mem, name).ptr, value);
	}
	if (target->is_name)
		http_response_header(res, "Cache-Control",
				     head->status >= 500 || head->status == 429
					     ? SLICE_LIT("no-store")
					     : SLICE_LIT(NAME_CACHE_CONTROL));
}

#include "role/api/ipfs_gateway/target.h"

#include <ctype.h>

#include "content/dag_path.h"
#include "net/url.h"

#define NAME_CACHE_CONTROL "public, max-age=60"
#define DIGITS             "0123456789"
#define LOWER_CASE         "abcdefghijklmnopqrstuvwxyz"

/* ---- hosts and paths ---- */

static bool consists_of(struct slice text, const char *characters)
{
	for (size_t i = 0; i < text.len; i++)
		if (!text.ptr[i] || !strchr(characters, text.ptr[i]))
			return false;
	return text.len > 0;
}

/* Both parts are written into pages and headers, so anything odd is dropped. */
static void read_host(struct slice host, struct arena *mem, struct gateway_target *out)
{
	struct slice name = slice_cut(&host, ':');
	char *text = arena_alloc(mem, name.len + 1);

	name.len -= slice_ends_with(name, ".");
	for (size_t i = 0; i < name.len; i++)
		text[i] = (char)tolower(name.ptr[i]);
	out->host_name = consists_of(SLICE_OF(text, name.len), LOWER_CASE DIGITS "-_.") ? text : "";
	out->port = consists_of(host, DIGITS) ? arena_printf(mem, ":%.*s", SLICE_FMT(host)) : "";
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
	const size_t suffix = strlen(".ipfs.") + strlen(domain);
	struct slice root;

	if (!*domain || name.len <= suffix)
		return false;
	root = SLICE_OF(name.ptr, name.len - suffix);
	out->is_name = slice_ends_with(name, arena_printf(mem, ".ipns.%s", domain));
	if (!out->is_name && !slice_ends_with(name, arena_printf(mem, ".ipfs.%s", domain)))
		return false;
	if (slice_count(root, '.') == 0) {
		out->root = out->is_name ? name_of_label(root, mem) : arena_copy(mem, root);
		return true;
	}
	out->root = arena_copy(mem, root);
	return out->is_name;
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

static bool clean_path(struct gateway_target *target, struct arena *mem)
{
	struct slice decoded;
	struct err ignored;

	return url_decode(mem, target->path, &decoded, &ignored) &&
	       dag_path_clean(decoded, mem, &target->dag_path, &ignored);
}

bool gateway_target_parse(struct slice host, struct slice path, const char *domain,
			  struct arena *mem, struct gateway_target *out)
{
	*out = (struct gateway_target){ .host = HOST_SUBDOMAIN };
	read_host(host, mem, out);
	if (split_host(slice_str(out->host_name), domain, mem, out))
		return gateway_target_set_path(out, path, mem);
	out->host = *domain && strcmp(out->host_name, domain) == 0 ? HOST_DOMAIN : HOST_OTHER;
	out->root = SLICE_LIT("");
	return split_path(path, mem, out) && clean_path(out, mem);
}

bool gateway_target_set_path(struct gateway_target *target, struct slice path, struct arena *mem)
{
	target->path = path;
	return slice_starts_with(path, "/") && clean_path(target, mem);
}

struct slice gateway_url_host(const char *url)
{
	const char *host = strstr(url, "://");

	host = host ? host + strlen("://") : "";
	return SLICE_OF(host, *host == '[' ? strcspn(host, "]") + (strchr(host, ']') != NULL)
					   : strcspn(host, ":/"));
}

static bool url_has_host(const char *url, const char *name)
{
	return *url && http_name_is(gateway_url_host(url), name);
}

const char *gateway_url_of_host(const char *host, const char *public_url, struct arena *mem)
{
	const struct slice own = gateway_url_host(public_url);
	const char *port = (const char *)own.ptr + own.len;

	return arena_printf(mem, "%s://%s%.*s/",
			    slice_starts_with(slice_str(public_url), "http:") ? "http" : "https",
			    host, (int)strcspn(port, "/"), port);
}

const char *gateway_url_of_key(const struct ipns_name *key, const char *domain,
			       const char *public_url, struct arena *mem)
{
	if (!*public_url)
		return arena_printf(mem, "ipns://%s/", key->text);
	if (*domain)
		return gateway_url_of_host(arena_printf(mem, "%s.ipns.%s", key->text, domain),
					   public_url, mem);
	return arena_printf(mem, "%s%sipns/%s/", public_url,
			    slice_ends_with(slice_str(public_url), "/") ? "" : "/", key->text);
}

enum gateway_host_kind gateway_host_kind(const char *host, const char *domain,
					 const char *public_url)
{
	const size_t len = strlen(host), suffix = strlen(domain);

	if (suffix > 0 && len > suffix && host[len - suffix - 1] == '.') {
		if (slice_ends_with(slice_str(host), domain))
			return GATEWAY_HOST_BELOW;
	}
	return strcmp(host, domain) == 0 || url_has_host(public_url, host) ? GATEWAY_HOST_OWN
									   : GATEWAY_HOST_FOREIGN;
}

/* A proxy may map the domain to /ipns/DOMAIN/, and pass the host on as well. */
static bool is_mapped_by_proxy(const struct gateway_target *target)
{
	return target->is_name && slice_eq_str(target->root, target->host_name);
}

bool gateway_target_may_be_site(const struct gateway_target *target, const char *public_url,
				struct ipns_name *domain)
{
	const struct slice name = slice_str(target->host_name);
	struct err ignored;

	if (target->host != HOST_OTHER || consists_of(name, DIGITS "."))
		return false;
	if (url_has_host(public_url, target->host_name))
		return false;
	if (is_mapped_by_proxy(target))
		return false;
	return slice_count(name, '.') > 0 && ipns_name_parse(name, domain, &ignored);
}

bool gateway_target_set_site(struct gateway_target *target, struct slice path, struct arena *mem)
{
	target->host = HOST_SITE;
	target->is_name = true;
	target->root = slice_str(target->host_name);
	return gateway_target_set_path(target, path, mem);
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

	if (gateway_only_if_cached(req))
		buf_add_str(out, "\nCache-Control: only-if-cached");
	for (size_t i = 0; i < req->n_headers; i++) {
		const struct http_header *h = &req->headers[i];

		if (!is_among(h->name, passed, ARRAY_LEN(passed)))
			continue;
		buf_printf(out, "\n%.*s: ", SLICE_FMT(h->name));
		for (size_t k = 0; k < h->value.len; k++) /* a worker's order is UTF-8 */
			buf_add_byte(out, h->value.ptr[k] > '~' ? '?' : h->value.ptr[k]);
	}
}

struct slice gateway_query_value(const struct http_request *req, const char *name)
{
	struct slice rest = req->query, key, value;
	struct err ignored;

	while (url_query_next(req->mem, &rest, &key, &value, &ignored) == URL_PARAM)
		if (slice_eq_str(key, name))
			return value;
	return SLICE_LIT("");
}

bool gateway_accepts_html(const struct http_request *req)
{
	const struct slice *accept = http_header_get(req, "Accept");
	struct slice types = accept ? *accept : SLICE_LIT(""), type;

	while (http_list_next(&types, &type))
		if (http_name_is(slice_cut(&type, ';'), "text/html"))
			return true;
	return false;
}

bool gateway_only_if_cached(const struct http_request *req)
{
	return http_header_has_token(req, "Cache-Control", "only-if-cached");
}

struct slice gateway_forwarded_value(const struct http_request *req, const char *name)
{
	struct slice last = SLICE_LIT(""), entry;

	for (size_t i = 0; i < req->n_headers; i++) {
		struct slice rest = req->headers[i].value;

		while (http_name_is(req->headers[i].name, name) && http_list_next(&rest, &entry))
			last = entry;
	}
	return last;
}

/* X-Forwarded-Proto needs no trust: it changes only the sender's own redirect, which is not cached. */
const char *gateway_scheme(const struct http_request *req, bool proxied, const char *public_url)
{
	const struct slice forwarded = gateway_forwarded_value(req, "X-Forwarded-Proto");

	if (forwarded.len > 0)
		return http_name_is(forwarded, "https") ? "https:" : "http:";
	if (req->tls || slice_starts_with(slice_str(public_url), "https:"))
		return "https:";
	return proxied && !*public_url ? "" : "http:";
}

bool gateway_reply_is_generated(const struct gateway_head *head)
{
	const struct slice *etag = gateway_head_get(head, "Etag");

	if (!etag || head->status != 200)
		return false;
	return slice_starts_with(*etag, "\"DirIndex-") || slice_starts_with(*etag, "\"DagIndex-");
}

/* Other types get no sandbox, because browsers refuse to show a PDF in one. */
bool gateway_reply_needs_sandbox(const struct gateway_head *head,
				 const struct gateway_target *target)
{
	static const char *const endings[] = { "/html", "/xml", "+xml", "/xsl" };
	const struct slice *header = gateway_head_get(head, "Content-Type");
	struct slice rest, type;

	if (gateway_target_has_origin(target) || is_mapped_by_proxy(target))
		return false;
	if (!header) /* a browser guesses the type, but keeps the headers that it has cached */
		return head->status != 304;
	rest = *header;
	type = slice_cut(&rest, ';');
	for (size_t i = 0; i < ARRAY_LEN(endings); i++)
		if (slice_ends_with(type, endings[i]))
			return true;
	return slice_starts_with(type, "multipart/");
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

/* A 304 has no type, and a page with an earlier script is wrong too, so all files of a site are revalidated. */
static const char *caching_of_name(const struct gateway_target *target, unsigned status)
{
	if (status >= 500 || status == 429)
		return "no-store";
	return target->is_published ? "public, no-cache" : NAME_CACHE_CONTROL;
}

/* Kubo takes these types from Go and from its system, and browsers then play no video. */
static struct slice corrected_type(struct slice type, struct slice path)
{
	if (slice_starts_with(type, "text/vnd.trolltech.linguist") ||
	    slice_starts_with(type, "text/vnd.qt.linguist"))
		return SLICE_LIT("video/mp2t");
	if (slice_eq_str(type, "audio/webm") && !slice_ends_with(path, ".weba"))
		return SLICE_LIT("video/webm");
	return type;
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
		if (http_name_is(name, "Content-Type"))
			value = corrected_type(value, target->dag_path);
		http_response_header(res, (const char *)arena_copy(mem, name).ptr, value);
	}
	if (target->is_name)
		http_response_header(res, "Cache-Control",
				     slice_str(caching_of_name(target, head->status)));
}

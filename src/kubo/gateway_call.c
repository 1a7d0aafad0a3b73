#include "kubo/gateway_call.h"

#include <jansson.h>
#include <strings.h>

#include "base/loopback.h"
#include "base/text_input.h"
#include "kubo/address.h"

bool gateway_call_is(const char *command)
{
	return slice_starts_with(slice_str(command), "GET /") ||
	       slice_starts_with(slice_str(command), "HEAD /");
}

/* ---- the address ---- */

/* With its brackets.  A unix socket is on this machine. */
static struct slice host_of(const char *url)
{
	const char *host = strstr(url, "://");

	if (!host || slice_starts_with(slice_str(url), "unix:"))
		return SLICE_LIT("127.0.0.1");
	host += strlen("://");
	return SLICE_OF(host, *host == '[' && strchr(host, ']') ? strcspn(host, "]") + 1
								: strcspn(host, ":/"));
}

/* NULL if it cannot be reached.  A loopback address of another machine is not ours. */
static const char *reachable_url(const char *address, const char *rpc_url, struct arena *mem)
{
	const char *url = kubo_address_url(slice_str(address), mem);
	const struct slice host = host_of(url), rpc_host = host_of(rpc_url);
	const bool is_socket = slice_starts_with(slice_str(url), "unix:");

	if (*address != '/' || *url == '/' || slice_ends_with(slice_str(url), ":0"))
		return NULL;
	if (!is_socket && (slice_eq_str(host, "0.0.0.0") || slice_eq_str(host, "[::]")))
		return arena_printf(mem, "http://%.*s%s", SLICE_FMT(rpc_host), strrchr(url, ':'));
	return !host_is_loopback(host) || host_is_loopback(rpc_host) ? url : NULL;
}

bool gateway_call_address(struct slice reply, const char *rpc_url, struct arena *mem,
			  const char **url, struct err *err)
{
	json_auto_t *object = json_loadb((const char *)reply.ptr, reply.len, 0, NULL);
	const json_t *value = json_object_get(object, "Value");
	const size_t n = json_is_array(value) ? json_array_size(value) : 1;
	bool any = false;

	for (size_t i = 0; i < n; i++) {
		const char *address =
			json_string_value(json_is_array(value) ? json_array_get(value, i) : value);

		if (!address || !*address)
			continue;
		any = true;
		*url = reachable_url(address, rpc_url, mem);
		if (*url)
			return true;
	}
	return err_set(err, ERR_INVALID, "Addresses.Gateway %s",
		       any ? "has no fixed port that can be reached from here" : "is empty");
}

/* ---- the head ---- */

static bool parse_digits(struct slice text, uint64_t *out)
{
	*out = 0;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		*out = 10 * *out + (uint64_t)(text.ptr[i] - '0');
	}
	return text.len > 0 && text.len <= 18;
}

static bool is_name(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (name.ptr[i] <= ' ' || name.ptr[i] > '~')
			return false;
	return name.len > 0;
}

static bool parse_lines(struct slice text, struct arena *mem, struct gateway_head *out)
{
	struct slice line = slice_cut(&text, '\n');
	struct http_header *headers =
		arena_new_array(mem, struct http_header, slice_count(text, '\n') + 1);
	const struct slice *length;
	uint64_t status;

	if (!slice_starts_with(slice_cut(&line, ' '), "HTTP/1.") ||
	    !parse_digits(text_trim(slice_cut(&line, ' ')), &status) || status < 200 ||
	    status > 599)
		return false;
	out->status = (unsigned)status;
	out->headers = headers;
	while (text.len > 0) {
		line = slice_cut(&text, '\n');
		headers[out->n_headers].name = slice_cut(&line, ':');
		headers[out->n_headers].value = text_trim(line);
		if (!is_name(headers[out->n_headers++].name))
			return false;
	}
	length = gateway_head_get(out, "Content-Length");
	out->sized = length != NULL;
	return !length || parse_digits(*length, &out->length);
}

bool gateway_head_parse(struct slice reply, struct arena *mem, struct gateway_head *out,
			struct err *err)
{
	const size_t seen = reply.len < GATEWAY_HEAD_MAX ? reply.len : GATEWAY_HEAD_MAX;
	const uint8_t *end = seen ? memmem(reply.ptr, seen, "\r\n\r\n", 4) : NULL;
	struct gateway_head head = { .len = end ? (size_t)(end - reply.ptr) + 4 : 0 };

	if (end ? !parse_lines(arena_copy(mem, SLICE_OF(reply.ptr, head.len - 4)), mem, &head)
		: seen == GATEWAY_HEAD_MAX)
		return err_set(err, ERR_UNAVAILABLE, "the node's gateway sent a malformed reply");
	*out = head;
	return true;
}

void gateway_head_write(const struct gateway_head *head, struct buf *out)
{
	buf_printf(out, "HTTP/1.1 %u Status\r\n", head->status);
	for (size_t i = 0; i < head->n_headers; i++)
		buf_printf(out, "%.*s: %.*s\r\n", SLICE_FMT(head->headers[i].name),
			   SLICE_FMT(head->headers[i].value));
	buf_add_str(out, "\r\n");
}

const struct slice *gateway_head_get(const struct gateway_head *head, const char *name)
{
	for (size_t i = 0; i < head->n_headers; i++) {
		const struct slice found = head->headers[i].name;

		if (found.len == strlen(name) &&
		    strncasecmp((const char *)found.ptr, name, found.len) == 0)
			return &head->headers[i].value;
	}
	return NULL;
}

/* ---- the root of a reply ---- */

/* Whether `value` is `prefix` and that CID, followed by `separator` or nothing. */
static bool names_root(struct slice value, const char *prefix, uint8_t separator,
		       const struct cid *expected)
{
	struct slice rest;
	struct err ignored;
	struct cid cid;

	if (!slice_starts_with(value, prefix))
		return false;
	rest = SLICE_OF(value.ptr + strlen(prefix), value.len - strlen(prefix));
	if (!cid_parse(slice_cut(&rest, separator), &cid, NULL, &ignored))
		return false;
	return cid_codec(&cid) == cid_codec(expected) &&
	       slice_eq(cid_multihash(&cid), cid_multihash(expected));
}

enum gateway_root gateway_head_root(const struct gateway_head *head, const struct cid *expected)
{
	static const struct {
		const char *header, *prefix;
		uint8_t separator;
	} sources[] = {
		{ .header = "Ipfs-Uri", .prefix = "ipfs://", .separator = '/' },
		{ .header = "X-Ipfs-Path", .prefix = "/ipfs/", .separator = '/' },
		{ .header = "X-Ipfs-Roots", .prefix = "", .separator = ',' },
	};

	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		const struct slice *value = gateway_head_get(head, sources[i].header);

		if (!value)
			continue;
		return names_root(*value, sources[i].prefix, sources[i].separator, expected)
			       ? GATEWAY_ROOT_SAME
			       : GATEWAY_ROOT_OTHER;
	}
	return GATEWAY_ROOT_UNSTATED;
}

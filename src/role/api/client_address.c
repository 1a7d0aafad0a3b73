#include "role/api/client_address.h"

#include "auth/policy.h"

static bool is_proxy(const struct proxy_rules *rules, const struct ip *address)
{
	for (size_t i = 0; i < rules->n_trusted; i++)
		if (ip_net_has(&rules->trusted[i], address))
			return true;
	return false;
}

bool client_is_proxy(const struct http_request *req, const struct proxy_rules *rules)
{
	const struct ip peer = ip_from_v6(req->peer.ip);

	return is_proxy(rules, &peer);
}

static struct slice trimmed(struct slice text)
{
	while (text.len > 0 && (text.ptr[0] == ' ' || text.ptr[0] == '\t'))
		text = SLICE_OF(text.ptr + 1, text.len - 1);
	while (text.len > 0 && (text.ptr[text.len - 1] == ' ' || text.ptr[text.len - 1] == '\t'))
		text.len--;
	return text;
}

static bool is_escaped(struct slice text, size_t at)
{
	size_t n = 0;

	while (n < at && text.ptr[at - n - 1] == '\\')
		n++;
	return n % 2 == 1;
}

/* Takes the last item off a list.  Proxies append to what the client sent, so only reading from the
 * end keeps a client's open quote from swallowing their entries. */
static struct slice take_last(struct slice *rest, uint8_t separator)
{
	const struct slice all = *rest;
	bool quoted = false;
	size_t at = all.len;

	for (; at > 0 && (quoted || all.ptr[at - 1] != separator); at--)
		quoted ^= all.ptr[at - 1] == '"' && !(quoted && is_escaped(all, at - 1));
	rest->len = at > 0 ? at - 1 : 0;
	return trimmed(SLICE_OF(all.ptr + at, all.len - at));
}

/* A number, or an obfuscated port of RFC 7239. */
static bool is_port(struct slice text)
{
	for (size_t i = 0; i < text.len && text.ptr[0] != '_'; i++)
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
	return text.len > 0;
}

/* ADDRESS, IPV4:PORT, [IPV6] or [IPV6]:PORT. */
static struct ip read_node(struct slice text)
{
	struct slice rest = text;
	struct err ignored;
	struct ip ip;

	if (slice_starts_with(text, "[") && slice_count(text, ']') == 1) {
		rest = SLICE_OF(text.ptr + 1, text.len - 1);
		text = slice_cut(&rest, ']');
		if (rest.len > 0 && (slice_cut(&rest, ':').len > 0 || !is_port(rest)))
			return ip_unreadable();
	} else if (slice_count(text, ':') == 1) {
		text = slice_cut(&rest, ':');
		if (!is_port(rest))
			return ip_unreadable();
	}
	return ip_parse(text, &ip, &ignored) ? ip : ip_unreadable();
}

/* The only parameter `for` of an element of Forwarded. */
static struct ip read_element(struct slice element)
{
	struct slice node = { 0 };
	unsigned found = 0;

	while (element.len > 0) {
		struct slice value = take_last(&element, ';');

		if (value.len > 0 && http_name_is(slice_cut(&value, '='), "for")) {
			node = value;
			found++;
		}
	}
	if (node.len >= 2 && node.ptr[0] == '"' && node.ptr[node.len - 1] == '"')
		node = SLICE_OF(node.ptr + 1, node.len - 2);
	return found == 1 && node.len > 0 ? read_node(node) : ip_unreadable();
}

struct ip client_address(const struct http_request *req, const struct proxy_rules *rules)
{
	const bool standard = rules->header == PROXY_FORWARDED;
	struct ip nearest = ip_from_v6(req->peer.ip);
	bool forwarded = false;

	if (!is_proxy(rules, &nearest))
		return nearest;
	for (size_t i = req->n_headers; i-- > 0;) {
		struct slice rest = req->headers[i].value;

		while (rest.len > 0 && http_name_is(req->headers[i].name,
						    standard ? "Forwarded" : "X-Forwarded-For")) {
			const struct slice entry = take_last(&rest, ',');
			struct ip hop;

			if (entry.len == 0)
				continue;
			hop = standard ? read_element(entry) : read_node(entry);
			if (ip_is_unreadable(&hop) || !is_proxy(rules, &hop))
				return hop;
			nearest = forwarded ? nearest : hop;
			forwarded = true;
		}
	}
	return nearest;
}

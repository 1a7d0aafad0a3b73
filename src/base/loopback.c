#include "base/loopback.h"

#include <arpa/inet.h>

bool ip_is_loopback(const uint8_t ip[16])
{
	static const uint8_t v4[13] = { [10] = 0xff, [11] = 0xff, [12] = IN_LOOPBACKNET };
	static const uint8_t v6[16] = { [15] = 1 };

	return memcmp(ip, v4, sizeof(v4)) == 0 || memcmp(ip, v6, sizeof(v6)) == 0;
}

bool host_is_loopback(struct slice host)
{
	const bool bracketed = slice_starts_with(host, "[") && slice_ends_with(host, "]");
	const struct slice address = bracketed ? SLICE_OF(host.ptr + 1, host.len - 2) : host;
	uint8_t ip[16] = { [10] = 0xff, [11] = 0xff };
	char text[INET6_ADDRSTRLEN] = "";

	if (slice_eq_str(host, "localhost"))
		return true;
	if (address.len == 0 || address.len >= sizeof(text) || slice_count(address, '\0') > 0)
		return false;
	memcpy(text, address.ptr, address.len);
	return ((!bracketed && inet_pton(AF_INET, text, ip + 12) == 1) ||
		inet_pton(AF_INET6, text, ip) == 1) &&
	       ip_is_loopback(ip);
}

/* Host and port; empty if the URL is not http or https, or holds credentials. */
static struct slice authority_of(const char *url)
{
	struct slice text = slice_str(url);
	size_t start = slice_starts_with(text, "https://")  ? strlen("https://")
		       : slice_starts_with(text, "http://") ? strlen("http://")
							    : text.len;
	struct slice authority = SLICE_OF(url + start, strcspn(url + start, "/?#"));

	return slice_count(authority, '@') || strpbrk(url, "\\ \t\r\n") ? SLICE_LIT("") : authority;
}

bool url_is_loopback(const char *url)
{
	const struct slice authority = authority_of(url);
	bool in_brackets = false;
	size_t len = 0;

	for (; len < authority.len && (in_brackets || authority.ptr[len] != ':'); len++)
		in_brackets =
			authority.ptr[len] == '[' || (in_brackets && authority.ptr[len] != ']');
	return host_is_loopback(SLICE_OF(authority.ptr, len));
}

bool url_is_protected(const char *url)
{
	return authority_of(url).len > 0 &&
	       (slice_starts_with(slice_str(url), "https://") || url_is_loopback(url));
}

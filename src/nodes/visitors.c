#include "nodes/visitors.h"

#include "base/attr.h"
#include "model/origin_filter.h"

bool visitors_is_public_bootstrap(struct slice entry)
{
	return slice_eq_str(entry, "auto") ||
	       slice_starts_with(entry, "/dnsaddr/bootstrap.libp2p.io/");
}

bool visitors_strategy_has_pins(struct slice strategy)
{
	static const char *const with_pins[] = { "all", "flat", "pinned", "roots" };

	if (strategy.len == 0)
		return true;
	while (strategy.len > 0) {
		const struct slice part = slice_cut(&strategy, '+');

		for (size_t i = 0; i < ARRAY_LEN(with_pins); i++)
			if (slice_eq_str(part, with_pins[i]))
				return true;
	}
	return false;
}

static bool is_private(const struct multiaddr_part *part)
{
	struct ip ip;

	if (part->code != MULTIADDR_IP4 && part->code != MULTIADDR_IP6)
		return false;
	ip = part->code == MULTIADDR_IP4 ? ip_from_v4(part->value.ptr)
					 : ip_from_v6(part->value.ptr);
	return !origin_filter_ip(&ip, NULL, 0, &(struct err){ 0 });
}

/* A public relay limits its connections to a few kilobytes, so Bitswap does not use them. */
bool visitors_browser_can_dial(struct slice address)
{
	bool has_tls = false, has_transport = false;
	struct multiaddr_part part;
	struct multiaddr parsed;
	struct slice rest;

	if (!multiaddr_parse(address, &parsed, &(struct err){ 0 }))
		return false;
	for (rest = multiaddr_slice(&parsed); multiaddr_next(&rest, &part);) {
		if (part.code == MULTIADDR_P2P_CIRCUIT || is_private(&part))
			return false;
		has_tls |= part.code == MULTIADDR_TLS;
		has_transport |=
			part.code == MULTIADDR_WEBRTC_DIRECT || part.code == MULTIADDR_WEBTRANSPORT;
		has_transport |= part.code == MULTIADDR_WSS || part.code == MULTIADDR_HTTPS;
		has_transport |=
			has_tls && (part.code == MULTIADDR_WS || part.code == MULTIADDR_HTTP);
	}
	return has_transport;
}

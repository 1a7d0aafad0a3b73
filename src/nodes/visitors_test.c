#include "nodes/visitors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

#define ID "/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"

static void only_a_strategy_without_pins_hides_them(void **state UNUSED)
{
	static const char *const with[] = { "", "all", "roots", "pinned+unique", "mfs+pinned" };
	static const char *const without[] = { "mfs", "mfs+entities" };

	for (size_t i = 0; i < ARRAY_LEN(with); i++)
		assert_true(visitors_strategy_has_pins(slice_str(with[i])));
	for (size_t i = 0; i < ARRAY_LEN(without); i++)
		assert_false(visitors_strategy_has_pins(slice_str(without[i])));
}

static void a_browser_needs_a_public_address_with_a_secure_web_transport(void **state UNUSED)
{
	static const char *const dialled[] = {
		("/ip4/45.0.0.1/udp/4001/webrtc-direct" ID),
		"/ip6/2a00:1450::1/udp/4001/quic-v1/webtransport",
		"/ip4/45.0.0.1/tcp/4001/tls/sni/a.libp2p.direct/ws",
		"/dns4/node.example/tcp/443/wss",
		("/dns/gateway.example/tcp/443/tls/http" ID),
		"/dns/gateway.example/tcp/443/https",
	};
	static const char *const not_dialled[] = {
		"/ip4/45.0.0.1/tcp/4001",
		"/ip4/45.0.0.1/udp/4001/quic-v1",
		"/ip4/45.0.0.1/tcp/4002/ws",
		"/dns/gateway.example/tcp/80/http",
		"/ip4/10.0.0.1/udp/4001/webrtc-direct",
		("/dns4/relay.example/tcp/443/wss" ID "/p2p-circuit"),
		"no address",
	};

	for (size_t i = 0; i < ARRAY_LEN(dialled); i++)
		assert_true(visitors_browser_can_dial(slice_str(dialled[i])));
	for (size_t i = 0; i < ARRAY_LEN(not_dialled); i++)
		assert_false(visitors_browser_can_dial(slice_str(not_dialled[i])));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_strategy_without_pins_hides_them),
		cmocka_unit_test(a_browser_needs_a_public_address_with_a_secure_web_transport),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

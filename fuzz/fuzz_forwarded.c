/* X-Forwarded-For and Forwarded: nothing that a client sends hides the entry that a proxy appends. */
#include "fuzz_target.h"

#include "base/buf.h"
#include "role/api/client_address.h"

static void check(enum proxy_header kind, const char *name, struct slice sent, const char *appended)
{
	const struct ip proxy = ip_from_v4((const uint8_t[]){ 10, 0, 0, 1 });
	const struct proxy_rules rules = { &(struct ip_net){ proxy, 128 }, 1, kind };
	struct http_header header = { slice_str(name), sent };
	struct http_request req = { .headers = &header, .n_headers = 1 };
	CLEANUP(buf_free) struct buf value = { 0 };
	struct ip client;

	memcpy(req.peer.ip, proxy.bytes, sizeof(proxy.bytes));
	client_address(&req, &rules);
	buf_add_slice(&value, sent);
	buf_add_str(&value, appended);
	header.value = buf_slice(&value);
	client = client_address(&req, &rules);
	assert(strcmp(ip_text(&client).text, "192.0.2.7") == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check(PROXY_X_FORWARDED_FOR, "X-Forwarded-For", SLICE_OF(data, size), ", 192.0.2.7:1");
	check(PROXY_FORWARDED, "Forwarded", SLICE_OF(data, size),
	      ", for=\"192.0.2.7:1\";host=\"a,b\"");
	return 0;
}

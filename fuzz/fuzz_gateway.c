/* What downloads and the gateway decode: a host and a path, a Range, and the replies of a node. */
#include "content/byte_range.h"
#include "fuzz_target.h"
#include "role/api/ipfs_gateway/target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice text = SLICE_OF(data, size);
	const struct byte_range range = byte_range_parse(text, 1000);
	struct slice path = text, host = slice_cut(&path, ' ');
	struct gateway_target target;
	struct gateway_head head;
	const char *url;
	struct err err;

	assert(range.offset <= 1000 && range.length <= 1000 - range.offset);
	if (gateway_target_parse(host, path, "gw.test", mem, &target)) {
		const char *closed = arena_printf(mem, "%.*s/", SLICE_FMT(target.dag_path));

		assert(!strstr(closed, "/../") && !strstr(closed, "/./") && !strstr(closed, "//"));
		(void)gateway_name_label(target.root, mem);
	}
	if (gateway_head_parse(text, mem, &head, &err) && head.status != 0) {
		struct http_response res = { 0 };

		assert(head.len <= size);
		(void)gateway_head_root(&head,
					&(struct cid){ .len = 4, .bytes = { 1, CODEC_RAW } });
		gateway_reply_head(&head,
				   &(struct gateway_target){ .is_name = true,
							     .root = SLICE_LIT("a.org") },
				   "Qm", mem, &res);
		assert(slice_count(buf_slice(&res.headers), '\n') <= head.n_headers + 1);
		http_response_clear(&res);
	}
	if (gateway_call_address(text, "http://10.0.0.1:5001", mem, &url, &err))
		assert(*url);
	return 0;
}

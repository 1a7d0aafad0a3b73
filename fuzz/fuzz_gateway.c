/* What downloads and the gateway decode: a host and a path, a Range, and the replies of a node. */
#include "content/byte_range.h"
#include "fuzz_target.h"
#include "role/api/ipfs_gateway/conditions.h"
#include "role/api/ipfs_gateway/format.h"
#include "role/api/ipfs_gateway/media_type.h"
#include "role/api/ipfs_gateway/target.h"

static void read_request(struct slice query, struct slice header, struct arena *mem)
{
	const struct http_header accept = { .name = SLICE_LIT("Accept"), .value = header };
	const struct http_request req = {
		.mem = mem, .query = query, .headers = &accept, .n_headers = 1
	};
	const struct file_conditions conditions = { .if_none_match = query,
						    .if_range = query,
						    .range = header };
	const struct byte_range range = file_conditions_apply(&conditions, "\"a\"", 1, 1000, mem);
	const struct gateway_form form = gateway_form_of(&req);
	struct download_part part;

	assert(range.offset <= 1000 && range.length <= 1000 - range.offset);
	assert(!strpbrk(gateway_form_query(&form, &req), "\r\n"));
	assert(!strpbrk(gateway_disposition("inline", query, mem), "\r\n"));
	(void)gateway_car_of(&form, &req, &(struct dag_node){ .type = DAG_FILE, .size = 1000 },
			     &part);
	assert(part.scope != CAR_SCOPE_ENTITY ||
	       (part.length > 0 && part.offset + part.length <= 1000));
	assert(media_type_extension(query).len <= query.len);
	(void)media_type_of(header, header.len);
}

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
	read_request(host, path, mem);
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

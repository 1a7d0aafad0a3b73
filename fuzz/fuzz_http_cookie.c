/* The Cookie header. */
#include "fuzz_target.h"

#include "base/buf.h"
#include "net/http.h"

/* A cookie that is found reads the same when it is sent alone. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct http_header cookie = { SLICE_LIT("cookie"), SLICE_OF(data, size) };
	const struct http_request req = { .headers = &cookie, .n_headers = 1 };
	CLEANUP(buf_free) struct buf alone = { 0 };
	struct slice value, again = { 0 };

	if (!http_cookie_get(&req, "id", &value))
		return 0;
	assert(value.len == 0 || !memchr(value.ptr, ';', value.len));
	buf_add_str(&alone, "id=");
	buf_add_slice(&alone, value);
	cookie.value = buf_slice(&alone);
	if (!http_cookie_get(&req, "id", &again))
		assert(!"the cookie is found again");
	assert(slice_eq(value, again));
	return 0;
}

#include "fuzz_target.h"
#include "kubo/exchange_reply.h"

struct result {
	bool ok;
	struct err err;
	size_t objects;
};

static void count(void *result, const json_t *object)
{
	assert(json_is_object(object) && !json_object_get(object, "Message"));
	((struct result *)result)->objects++;
}

static struct result decode(long status, bool broken, struct slice trailer, struct slice body,
			    size_t piece)
{
	struct exchange_reply reply = { 0 };
	struct result result = { true };
	struct kubo_objects objects = { count, &result };
	bool wanted = true;

	for (size_t at = 0; at < body.len && wanted && result.ok; at += piece) {
		size_t n = body.len - at < piece ? body.len - at : piece;

		wanted = exchange_reply_body(&reply, status, SLICE_OF(body.ptr + at, n));
		assert(reply.bytes.len == (status == 200 ? n : 0));
		assert(reply.error_body.len <= EXCHANGE_ERROR_MAX);
		result.ok =
			kubo_objects_feed(&objects, buf_slice(&reply.bytes), false, &result.err);
		reply.bytes.len = 0;
	}
	exchange_reply_header(&reply, trailer);
	result.ok = result.ok &&
		    exchange_reply_end(&reply, status, broken ? "reset" : NULL, &result.err) &&
		    kubo_objects_feed(&objects, SLICE_LIT(""), true, &result.err);
	exchange_reply_free(&reply);
	kubo_objects_free(&objects);
	return result;
}

/* The first byte chooses the status and whether the transfer broke.  The first line of the rest is a
 * trailer, and what follows is the body. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const long statuses[] = { 200, 500, 400, 0, 403, 502, 200, 200 };
	struct slice body, trailer;
	struct result whole, cut;
	long status;
	bool broken;

	if (size == 0)
		return 0;
	status = statuses[data[0] % 8];
	broken = data[0] & 8;
	body = SLICE_OF(data + 1, size - 1);
	trailer = slice_cut(&body, '\n');
	whole = decode(status, broken, trailer, body, size);
	cut = decode(status, broken, trailer, body, 7);

	/* How the network cuts a reply changes nothing. */
	assert(whole.ok == cut.ok && whole.objects == cut.objects);
	if (whole.ok) {
		assert(status == 200 && !broken);
		return 0;
	}
	assert(whole.err.code == ERR_INVALID || whole.err.code == ERR_UNAVAILABLE);
	assert(whole.err.code == cut.err.code && strcmp(whole.err.text, cut.err.text) == 0);
	assert(*exchange_error_text(&whole.err));
	for (const char *c = whole.err.text; *c; c++)
		assert((unsigned char)*c >= ' ' && *c != 0x7f);
	return 0;
}

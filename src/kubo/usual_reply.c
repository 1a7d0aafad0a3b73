#include "kubo/usual_reply.h"

#define DIGITS_MAX 18 /* so many always fit into the parser's integers */

static struct slice take(struct slice *rest, size_t n)
{
	const struct slice taken = SLICE_OF(rest->ptr, n);

	*rest = SLICE_OF(rest->ptr + n, rest->len - n);
	return taken;
}

static bool take_literal(struct slice *rest, const char *literal)
{
	if (!slice_starts_with(*rest, literal))
		return false;
	take(rest, strlen(literal));
	return true;
}

static bool take_number(struct slice *rest, uint64_t *out)
{
	size_t n = 0;

	for (*out = 0; n < rest->len && n < DIGITS_MAX; n++) {
		if (rest->ptr[n] < '0' || rest->ptr[n] > '9')
			break;
		*out = *out * 10 + (uint64_t)(rest->ptr[n] - '0');
	}
	return n > 0 && (take(rest, n).ptr[0] != '0' || n == 1);
}

/* Takes printable ASCII up to a quote or an escape. */
static struct slice take_plain(struct slice *rest)
{
	size_t n = 0;

	while (n < rest->len && rest->ptr[n] >= ' ' && rest->ptr[n] <= '~' && rest->ptr[n] != '"' &&
	       rest->ptr[n] != '\\')
		n++;
	return take(rest, n);
}

static bool ends_with_only(struct slice rest, const char *literal)
{
	return take_literal(&rest, literal) && (rest.len == 0 || slice_eq_str(rest, "\n"));
}

bool usual_progress(struct slice line, struct kubo_progress *out)
{
	*out = (struct kubo_progress){ 0 };
	return take_literal(&line, "{\"Progress\":") && take_number(&line, &out->nodes) &&
	       (!take_literal(&line, ",\"Bytes\":") || take_number(&line, &out->bytes)) &&
	       ends_with_only(line, "}");
}

bool usual_pins(struct slice line)
{
	return take_literal(&line, "{\"Pins\":[\"") && take_plain(&line).len > 0 &&
	       ends_with_only(line, "\"]}");
}

bool usual_error(struct slice body, struct slice *message)
{
	if (!take_literal(&body, "{\"Message\":\""))
		return false;
	*message = take_plain(&body);
	return ends_with_only(body, "\",\"Code\":0,\"Type\":\"error\"}");
}

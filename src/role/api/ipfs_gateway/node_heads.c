/*
 * What the nodes' gateways say about a reply that is made here.
 *
 * A node's configuration adds headers, and its system decides the type of an extension.  So both are learned from its reply for a
 * sample, an inline file that needs no block.
 */
#include <inttypes.h>

#include "base/percent.h"
#include "role/api/ipfs_gateway/serving.h"

#define SAMPLE_CID  "bafkqacdhnfwxaidymnta" /* "gimp xcf" */
#define SAMPLE_TYPE "image/x-xcf" /* which Kubo finds in it if it does not know the extension */
#define SAMPLE_US   US_PER_MIN    /* how long a reply is kept */

static bool ask_for_head(struct serving *s, struct failover holders,
			 const struct forward_request *request, struct gateway_head *out,
			 struct err *err)
{
	struct forward forward = { .failover = holders };
	CLEANUP(buf_free) struct buf body = { 0 };
	bool ok = forward_start(&forward, request, s->req->mem, err);

	while (ok && !forward.end) /* so that its connection is kept */
		ok = forward_read(&forward, &body, &forward.end, err);
	*out = forward.head;
	forward_close(&forward);
	return ok;
}

bool node_head_ask(struct serving *s, const struct forward_request *request,
		   struct gateway_head *out, struct err *err)
{
	return ask_for_head(s, source_failover(s), request, out, err);
}

bool node_head_of_sample(struct serving *s, bool trustless, struct slice extension,
			 struct gateway_head *out, const struct slice **type, struct err *err)
{
	struct arena *mem = s->req->mem;
	const char *query =
		trustless ? "?format=raw"
			  : arena_printf(mem, "?filename=x%s", percent_encode(extension, mem));
	const struct slice key =
		slice_str(arena_printf(mem, "sample %" PRIu32 " %" PRId64 " %s",
				       s->source.holders.at[0].peer_no,
				       clock_mono_us(s->api->options.clock) / SAMPLE_US, query));
	const struct forward_request request = { .head = true,
						 .root = SAMPLE_CID,
						 .path = slice_str(query),
						 .headers = SLICE_LIT(""),
						 .is_checked = true };
	CLEANUP(buf_free) struct buf text = { 0 };

	if (fair_cache_get(s->api->gateway_replies, key, &text)) {
		if (!gateway_head_parse(buf_slice(&text), mem, out, err))
			return false;
	} else if (!node_head_ask(s, &request, out, err)) {
		return false;
	} else if (out->status == 200) {
		gateway_head_write(out, &text);
		fair_cache_put(s->api->gateway_replies, SLICE_LIT(""), key, buf_slice(&text));
	}
	*type = gateway_head_get(out, "Content-Type");
	if (*type && slice_eq_str(**type, SAMPLE_TYPE))
		*type = NULL;
	return true;
}

/* Another holder than the one that has given the bytes is checked first. */
bool node_head_type(struct serving *s, const struct cid *file, const struct slice **type,
		    struct err *err)
{
	const struct failover *used = &download_source(s->download)->failover;
	struct forward_request request = { .head = true,
					   .root = arena_printf(s->req->mem, "%s",
								cid_string(file).text),
					   .path = SLICE_LIT(""),
					   .headers = SLICE_LIT(""),
					   .is_checked = true,
					   .scope = PRECHECK_START };
	struct holder same = { .peer_no = used->peer_no, .kind = failover_kind(used) };
	struct failover holders = source_failover(s);
	struct gateway_head head = { 0 };

	holders.left = (struct holders){ .at = &same, .n = 1 };
	if (used->n_tried > 1 || !ask_for_head(s, holders, &request, &head, err) ||
	    head.status != 200) {
		request.is_checked = false;
		if (!node_head_ask(s, &request, &head, err))
			return false;
	}
	*type = gateway_head_get(&head, "Content-Type");
	return head.status == 200 ||
	       err_set(err, ERR_UNAVAILABLE, "a node's gateway has answered with status %u",
		       head.status);
}

#include "content/leaf_stream.h"

#include <assert.h>
#include <inttypes.h>

#include "content/block_stream.h"
#include "dag/unixfs.h"
#include "kubo/gateway_call.h"

#define GATEWAY_IDLE_US (3 * US_PER_S) /* it waits for a lost block, where `cat` fails */

static bool step_call(struct leaf_stream *s, struct err *err)
{
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &s->bytes };
	const bool ok = node_call_step(s->call, &step, err);

	s->done = step.done;
	return ok;
}

static bool skip_head(struct leaf_stream *s, struct arena *mem, struct err *err)
{
	struct gateway_head head = { 0 };

	while (head.status == 0 && !s->done)
		if (!step_call(s, err) ||
		    !gateway_head_parse(buf_slice(&s->bytes), mem, &head, err))
			return false;
	if (head.status != (s->at > 0 ? 206 : 200))
		return err_set(err, ERR_UNAVAILABLE, "its gateway has not sent the file");
	buf_drop(&s->bytes, head.len);
	return true;
}

static bool open_call(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		      uint64_t offset, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cid_string cid = cid_string(file);
	struct kubo_request request = {
		.command = arena_printf(mem, "cat?offline=true&arg=%s&offset=%" PRIu64, cid.text,
					offset),
		.idle_us = CONTENT_IDLE_US,
	};

	if (s->uses_gateway)
		request = (struct kubo_request){
			.command = arena_printf(
				mem, "GET /ipfs/%s\nX-Forwarded-Host: 127.0.0.1%s", cid.text,
				offset > 0
					? arena_printf(mem, "\nRange: bytes=%" PRIu64 "-", offset)
					: ""),
			.idle_us = GATEWAY_IDLE_US,
		};
	s->at = s->opened_at = offset;
	s->bytes.len = 0;
	s->done = false;
	return node_call_open(link, &request, &s->call, err) &&
	       (!s->uses_gateway || skip_head(s, mem, err));
}

static void drop_before(struct leaf_stream *s, uint64_t offset)
{
	const size_t n = offset - s->at < s->bytes.len ? offset - s->at : s->bytes.len;

	if (n > 0)
		buf_drop(&s->bytes, n);
	s->at += n;
}

static bool has_part(const struct leaf_stream *s, const struct file_part *part)
{
	return s->at + s->bytes.len >= part->offset + part->size;
}

static bool read_part(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		      const struct file_part *part, struct err *err)
{
	if (!s->call && !open_call(s, link, file, part->offset, err))
		return false;
	assert(part->offset >= s->at && part->size <= UNIXFS_LEAF_MAX);
	while (!has_part(s, part) && !s->done) {
		drop_before(s, part->offset);
		if (!step_call(s, err))
			return false;
	}
	return true;
}

bool leaf_stream_get(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		     const struct file_part *part, struct slice *out, bool *found, struct err *err)
{
	*found = false;
	/* A gateway ends a reply after an hour, or for a slow client.  It is asked again if it has made progress. */
	while (!read_part(s, link, file, part, err)) {
		if (!s->uses_gateway || err->code == ERR_CANCELED)
			return false;
		node_call_free(TAKE(s->call));
		s->uses_gateway = part->offset > s->opened_at;
	}
	*found = has_part(s, part) &&
		 unixfs_make_leaf(&part->cid,
				  SLICE_OF(s->bytes.ptr + (part->offset - s->at), part->size),
				  &s->block, out);
	return true;
}

void leaf_stream_close(struct leaf_stream *s)
{
	node_call_free(s->call);
	buf_free(&s->bytes);
	buf_free(&s->block);
	*s = (struct leaf_stream){ 0 };
}

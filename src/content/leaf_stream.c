#include "content/leaf_stream.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "content/block_stream.h"
#include "dag/unixfs.h"

static bool open_call(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		      uint64_t offset, struct err *err)
{
	char text[CID_TEXT_MAX], command[CID_TEXT_MAX + 64];

	cid_text(file, 0, text);
	(void)snprintf(command, sizeof(command), "cat?offline=true&arg=%s&offset=%" PRIu64, text,
		       offset);
	s->at = offset;
	return node_call_open(
		link, &(struct kubo_request){ .command = command, .idle_us = CONTENT_IDLE_US },
		&s->call, err);
}

static void drop_before(struct leaf_stream *s, uint64_t offset)
{
	const size_t n = offset - s->at < s->bytes.len ? offset - s->at : s->bytes.len;

	if (n > 0)
		buf_drop(&s->bytes, n);
	s->at += n;
}

bool leaf_stream_get(struct leaf_stream *s, struct node_link *link, const struct cid *file,
		     const struct file_part *part, struct slice *out, bool *found, struct err *err)
{
	*found = false;
	if (!s->call && !open_call(s, link, file, part->offset, err))
		return false;
	assert(part->offset >= s->at && part->size <= UNIXFS_LEAF_MAX);
	while (s->at + s->bytes.len < part->offset + part->size) {
		struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &s->bytes };

		if (s->done)
			return true;
		drop_before(s, part->offset);
		if (!node_call_step(s->call, &step, err))
			return false;
		s->done = step.done;
	}
	*found = unixfs_make_leaf(&part->cid,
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

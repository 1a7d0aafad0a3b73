#include "content/node_copy.h"

#include "base/leb128.h"
#include "content/root_pin.h"
#include "interop/car_form.h"

#define SOURCE_IDLE_US  US_PER_MIN
#define BLOCK_BYTES_MAX ((size_t)4 << 20) /* the limit of a Bitswap message */

struct stream {
	struct node_copy *copy;
	struct node_call *export, *import;
	struct kubo_objects replies; /* of the import */
	struct buf piece;
};

static bool send(struct stream *s, struct slice bytes, bool last, struct err *err)
{
	return node_call_send(s->import, bytes, last, &s->replies, err);
}

/* Appends to s->piece. */
static bool receive(struct stream *s, bool *done, struct err *err)
{
	struct kubo_step step = { .last = true, .wait_us = US_PER_S / 4, .reply = &s->piece };

	if (atomic_load(s->copy->stopping))
		return err_set(err, ERR_CANCELED, "the server is stopping");
	s->copy->source_failed = !node_call_step(s->export, &step, err);
	*done = step.done;
	return !s->copy->source_failed;
}

static bool pass_car(struct stream *s, struct err *err)
{
	for (bool done = false; !done; s->piece.len = 0)
		if (!receive(s, &done, err) || !send(s, buf_slice(&s->piece), false, err))
			return false;
	return true;
}

/* A CAR keeps the block's CID as it is, whatever its codec and hash function. */
static bool pass_block_as_car(struct stream *s, struct err *err)
{
	const struct slice cid = cid_slice(&s->copy->root);
	uint8_t length[LEB128_MAX], *end;

	for (bool done = false; !done;) {
		if (!receive(s, &done, err))
			return false;
		if (s->piece.len > BLOCK_BYTES_MAX)
			return err_set(err, ERR_INVALID, "the block is larger than 4 MiB");
	}
	end = leb128_put(length, cid.len + s->piece.len);
	return send(s, SLICE_LIT(CAR_HEADER_WITHOUT_ROOT), false, err) &&
	       send(s, SLICE_OF(length, (size_t)(end - length)), false, err) &&
	       send(s, cid, false, err) && send(s, buf_slice(&s->piece), false, err);
}

static bool run(struct stream *s, struct arena *mem, struct err *err)
{
	struct node_copy *copy = s->copy;
	struct kubo_request export = { .idle_us = SOURCE_IDLE_US };
	struct kubo_request import = { .command = "dag/import?pin-roots=false",
				       .idle_us = ROOT_PIN_IDLE_US };
	char root[CID_TEXT_MAX];
	struct car_form form;
	struct rand rand;

	rand_init_system(&rand);
	form = car_form_new(&rand, mem);
	cid_text(&copy->root, 0, root);
	export.command = arena_printf(mem, "%s?offline=true&arg=%s",
				      copy->only_root ? "block/get" : "dag/export", root);
	import.content_type = form.content_type;
	if (!node_call_open(copy->source, &export, &s->export, err) ||
	    !node_call_open(copy->target, &import, &s->import, err))
		return false;
	if (!send(s, form.head, false, err))
		return false;
	if (copy->only_root ? !pass_block_as_car(s, err) : !pass_car(s, err))
		return false;
	return send(s, form.tail, true, err);
}

bool node_copy_run(struct node_copy *copy, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct stream s = { .copy = copy };
	bool ok;

	copy->source_failed = false;
	ok = run(&s, mem, err);
	node_call_free(s.export);
	node_call_free(s.import);
	kubo_objects_free(&s.replies);
	buf_free(&s.piece);
	return ok;
}

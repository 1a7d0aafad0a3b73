#include "content/block_stream.h"

#include <assert.h>
#include <stdio.h>

#include "dag/block_hash.h"
#include "model/root_block.h"

static bool open_call(struct node_link *link, const char *name, const struct cid *cid,
		      struct node_call **out, struct err *err)
{
	char text[CID_TEXT_MAX], command[CID_TEXT_MAX + 64];

	cid_text(cid, 0, text);
	(void)snprintf(command, sizeof(command), "%s&arg=%s", name, text);
	return node_call_open(
		link, &(struct kubo_request){ .command = command, .idle_us = CONTENT_IDLE_US }, out,
		err);
}

/* The blocks are pinned, so an error that Kubo does not explain otherwise comes from decoding one. */
static bool step_call(struct node_call *call, struct buf *reply, bool *done, struct err *err)
{
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = reply };
	const bool ok = node_call_step(call, &step, err);

	*done = step.done;
	if (!ok && err->code == ERR_INVALID && kubo_classify(500, err->text) == KUBO_UNKNOWN)
		err->code = ERR_CORRUPT;
	return ok;
}

static bool check_block(const struct cid *cid, struct slice block, struct err *err)
{
	char text[CID_TEXT_MAX];

	if (block_matches(cid, block))
		return true;
	cid_text(cid, 0, text);
	err_set(err, ERR_CORRUPT, "its block %s does not match its hash", text);
	err->cause = ERR_CAUSE_WRONG_HASH;
	return false;
}

bool block_stream_open(struct block_stream *s, struct node_link *link, const struct cid *root,
		       struct err *err)
{
	const char *command = s->skips_missing ? "dag/export?offline=true&local-only=true"
					       : "dag/export?offline=true";

	assert(!s->call);
	if (!block_can_check(root) && !root_block_parent(root, &s->parent))
		return err_set(err, ERR_TOO_MUCH,
			       "a block has a hash that is too long to be checked");
	return open_call(link, command, s->parent.len > 0 ? &s->parent : root, &s->call, err);
}

/* Kubo looks for a further block only after it has checked the last one. */
static bool ends_at_missing_block(const struct block_stream *s)
{
	return s->failure.code == ERR_INVALID &&
	       kubo_classify(500, s->failure.text) == KUBO_NOT_LOCAL;
}

/* Sets s->has_next if the bytes so far hold a block that can be trusted. */
static bool take_block(struct block_stream *s, struct err *err)
{
	struct car_blocks before;

	do {
		before = s->car;
		if (!car_blocks_take(&s->car, &s->next, &s->has_next, err))
			return false;
	} while (s->has_next && cid_eq(&s->next.cid, &s->parent));
	if (!s->has_next)
		return true;
	if (block_can_check(&s->next.cid))
		return check_block(&s->next.cid, s->next.data, err);
	if (s->skips_missing) /* such an export is not known to check hashes */
		return err_set(err, ERR_TOO_MUCH,
			       "a partial CAR cannot be verified, because Pinfold lacks the hash "
			       "function of a block");
	s->has_next = s->done || car_blocks_has_rest(&s->car) || ends_at_missing_block(s);
	if (!s->has_next)
		s->car = before;
	return true;
}

bool block_stream_peek(struct block_stream *s, const struct car_block **out, struct err *err)
{
	while (!s->has_next) {
		if (!take_block(s, err))
			return false;
		if (s->has_next || s->done)
			break;
		if (s->failure.code != ERR_NONE) {
			*err = s->failure;
			return false;
		}
		if (!step_call(s->call, car_blocks_input(&s->car), &s->done, err))
			s->failure = *err;
	}
	*out = s->has_next ? &s->next : NULL;
	return s->has_next || !car_blocks_has_rest(&s->car) ||
	       err_set(err, ERR_UNAVAILABLE, "its CAR is truncated");
}

void block_stream_pop(struct block_stream *s)
{
	assert(s->has_next);
	s->has_next = false;
}

void block_stream_close(struct block_stream *s)
{
	node_call_free(s->call);
	car_blocks_free(&s->car);
	*s = (struct block_stream){ 0 };
}

bool block_read(struct node_link *link, const struct cid *cid, struct buf *out, struct err *err)
{
	CLEANUP(node_call_free) struct node_call *call = NULL;
	bool done = false;

	if (!open_call(link, "block/get?offline=true", cid, &call, err))
		return false;
	while (!done) {
		if (!step_call(call, out, &done, err))
			return false;
		if (out->len > CAR_BLOCK_MAX)
			return err_set(err, ERR_TOO_MUCH, "a block is larger than %zu MiB",
				       CAR_BLOCK_MAX >> 20);
	}
	return check_block(cid, buf_slice(out), err);
}

static void take_size(void *size, const json_t *object)
{
	*(uint64_t *)size = (uint64_t)json_integer_value(json_object_get(object, "Size"));
}

bool block_stat(struct node_link *link, const struct cid *cid, uint64_t *size, struct err *err)
{
	char text[CID_TEXT_MAX], command[CID_TEXT_MAX + 64];

	*size = 0;
	cid_text(cid, 0, text);
	(void)snprintf(command, sizeof(command), "block/stat?offline=true&arg=%s", text);
	return node_ask(link, command, CONTENT_IDLE_US, take_size, size, err);
}

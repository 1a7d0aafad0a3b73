#include "content/block_stream.h"

#include <assert.h>
#include <stdio.h>

#include "base/rand.h"

#define SILENT_STEPS_MAX 5

void block_stream_open(struct block_stream *s, struct dag_reader_options options)
{
	struct rand rand;

	assert(!s->reader);
	rand_init_system(&rand);
	options.salt = options.only_root ? 0 : rand_u64(&rand);
	s->reader = dag_reader_new(&options);
}

static bool open_call(struct block_stream *s, struct node_link *link, const char *command,
		      struct err *err)
{
	node_call_free(TAKE(s->call));
	s->silent_steps = SILENT_STEPS_MAX; /* until its first bytes */
	return node_call_open(
		link, &(struct kubo_request){ .command = command, .idle_us = CONTENT_IDLE_US },
		&s->call, err);
}

/* An export also breaks when its reader pauses for too long.  A silent node is not asked again. */
static bool is_for_reader(const struct block_stream *s, const struct err *err)
{
	if (err->code != ERR_UNAVAILABLE)
		return err->code == ERR_INVALID;
	return dag_reader_is_exporting(s->reader) && s->silent_steps < SILENT_STEPS_MAX;
}

static bool step_call(struct block_stream *s, struct err *err)
{
	struct buf *input = dag_reader_input(s->reader);
	const size_t before = input->len;
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = input };
	const bool ok = node_call_step(s->call, &step, err);

	s->silent_steps = input->len > before ? 0 : s->silent_steps + 1;
	if (!ok && !is_for_reader(s, err))
		return false;
	if (!ok || step.done) {
		dag_reader_end_call(s->reader, ok ? NULL : exchange_error_text(err));
		node_call_free(TAKE(s->call));
	}
	return true;
}

static bool fail_as_read(const struct dag_read *read, struct err *err)
{
	if (read->outcome == KUBO_CORRUPT) {
		err_set(err, ERR_CORRUPT, "%s", read->text);
		return err_because(err, ERR_CAUSE_WRONG_HASH);
	}
	if (read->outcome == KUBO_BAD_REQUEST || read->outcome == KUBO_UNKNOWN)
		return err_set(err, ERR_TOO_MUCH, "this content cannot be verified: %s",
			       read->text);
	return err_set(err, read->is_unreadable ? ERR_CORRUPT : ERR_INVALID, "Kubo: %s",
		       read->text);
}

bool block_stream_peek(struct block_stream *s, struct node_link *link, const struct car_block **out,
		       struct err *err)
{
	bool ok = true;

	while (ok && !s->next) {
		const struct dag_read *read = dag_reader_next(s->reader);

		if (read->kind == DAG_READ_END)
			break;
		if (read->kind == DAG_READ_BLOCK)
			s->next = &read->block;
		else if (read->kind == DAG_READ_CALL)
			ok = open_call(s, link, read->command, err);
		else if (read->kind == DAG_READ_INPUT)
			ok = step_call(s, err);
		else
			ok = fail_as_read(read, err);
	}
	*out = s->next;
	if (!s->next)
		node_call_free(TAKE(s->call));
	if (!ok)
		dag_reader_retry(s->reader);
	return ok;
}

void block_stream_pop(struct block_stream *s)
{
	assert(s->next);
	s->next = NULL;
}

void block_stream_close(struct block_stream *s)
{
	node_call_free(s->call);
	dag_reader_free(s->reader);
	*s = (struct block_stream){ 0 };
}

bool block_stream_send(struct node_link *link, struct dag_reader_options options,
		       struct block_sink sink, struct err *err)
{
	struct block_stream stream = { 0 };
	const struct car_block *block;
	bool ok;

	block_stream_open(&stream, options);
	ok = block_stream_peek(&stream, link, &block, err);
	while (ok && block) {
		block_stream_pop(&stream);
		ok = sink.put(sink.ctx, block, err) &&
		     block_stream_peek(&stream, link, &block, err);
	}
	block_stream_close(&stream);
	return ok;
}

static bool append_block(void *out, const struct car_block *block, struct err *err UNUSED)
{
	buf_add_slice(out, block->data);
	return true;
}

bool block_read(struct node_link *link, const struct cid *cid, struct buf *out, struct err *err)
{
	return block_stream_send(link,
				 (struct dag_reader_options){ .root = *cid, .only_root = true },
				 (struct block_sink){ .put = append_block, .ctx = out }, err);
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

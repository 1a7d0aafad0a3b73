/* Makes the calls of a dag_reader, at a limited rate. */
#include <assert.h>
#include <stdio.h>

#include "base/rand.h"
#include "kubo/transfer.h"

#define BURST_US (50 * US_PER_MS)

bool transfer_export_admits(struct transfer *t, size_t bytes)
{
	const int64_t now = clock_mono_us(t->node->clock);

	if (t->op.bytes_per_s == 0)
		return true;
	if (t->ready_us > now + BURST_US) {
		t->throttled = *t->node->part_is_there = true;
		return false;
	}
	if (t->ready_us < now - BURST_US)
		t->ready_us = now - BURST_US;
	t->ready_us += (int64_t)(bytes * US_PER_S / t->op.bytes_per_s);
	return true;
}

static struct cid parse(const char *text)
{
	struct cid cid;
	const bool ok = cid_parse(slice_str(text), &cid, NULL, &(struct err){ 0 });

	assert(ok); /* kubo_start() has checked it */
	return cid;
}

void transfer_export_begin(struct transfer *t)
{
	struct rand rand;

	rand_init_system(&rand);
	t->reader = dag_reader_new(&(struct dag_reader_options){ .root = parse(t->op.cid),
								 .fetches = t->op.online,
								 .by_blocks = t->op.by_blocks,
								 .salt = rand_u64(&rand) });
	if (t->op.kind == KUBO_DAG_FIND)
		t->sought = parse(t->op.to_cid);
	t->read = dag_reader_next(t->reader);
	assert(t->read->kind == DAG_READ_CALL);
}

/* A search goes on after a block that fails. */
static bool passes_block(struct transfer *t)
{
	const bool has_failed = t->read->kind == DAG_READ_FAILED;

	if (t->op.kind != KUBO_DAG_FIND || (!has_failed && t->read->kind != DAG_READ_BLOCK))
		return t->read->kind == DAG_READ_BLOCK;
	t->done.found = slice_eq(cid_multihash(&t->read->block.cid), cid_multihash(&t->sought));
	if (has_failed)
		dag_reader_skip(t->reader);
	return !t->done.found;
}

static void advance(struct transfer *t)
{
	do
		t->read = dag_reader_next(t->reader);
	while (passes_block(t));
	t->drops_reply = t->read->kind != DAG_READ_INPUT;
}

bool transfer_export_take(struct transfer *t, struct slice bytes)
{
	if (t->op.kind == KUBO_DAG_EXPORT)
		t->done.check.bytes += bytes.len;
	buf_add_slice(dag_reader_input(t->reader), bytes);
	advance(t);
	return !t->drops_reply;
}

/* Any other failure ends the operation. */
static bool is_for_reader(const struct transfer *t)
{
	if (t->done.http_status == 200 && dag_reader_is_exporting(t->reader))
		return true;
	if (t->done.http_status == 500) /* a proxy's page is not JSON */
		return slice_starts_with(buf_slice(&t->error_body), "{");
	return t->done.outcome == KUBO_OK || t->trailer[0];
}

bool transfer_export_judge(struct transfer *t)
{
	struct kubo_done *done = &t->done;

	if (!t->drops_reply && !is_for_reader(t))
		return true;
	if (!t->drops_reply) {
		dag_reader_end_call(t->reader, done->outcome == KUBO_OK ? NULL : done->text);
		advance(t);
	}
	assert(t->read->kind != DAG_READ_INPUT);
	done->outcome = KUBO_OK;
	done->text[0] = 0;
	if (t->read->kind == DAG_READ_FAILED && t->op.kind == KUBO_DAG_EXPORT) {
		done->outcome = t->read->outcome;
		done->check.unreadable = t->read->is_unreadable;
		(void)snprintf(done->text, sizeof(done->text), "%s", t->read->text);
	}
	if (done->outcome == KUBO_NOT_LOCAL || done->outcome == KUBO_CORRUPT)
		done->check.block =
			arena_printf(t->mem, "%s", cid_string(&t->read->block.cid).text);
	return t->read->kind != DAG_READ_CALL;
}

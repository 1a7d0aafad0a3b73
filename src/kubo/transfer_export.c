/* Reads a DAG at a limited rate, and finds out why that failed. */
#include <stdio.h>

#include "kubo/transfer.h"
#include "model/root_block.h"

#define BURST_US (50 * US_PER_MS)

/* Kubo's exporter has crashed, as it does on a sound block with a BLAKE3 digest of more than 32 bytes. */
#define EXPORT_PANIC "internal error during CAR export"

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

static const char *text_of(const struct cid *cid, struct arena *mem)
{
	char text[CID_TEXT_MAX];

	cid_text(cid, 0, text);
	return arena_printf(mem, "%s", text);
}

/* The walk's error cannot be trusted: it quotes keys of the content, and a corrupt block may fail in
 * its decoder before its hash is compared.  So the block is read again, alone and as raw bytes. */
bool transfer_export_judge(struct transfer *t)
{
	struct kubo_done *done = &t->done;
	const bool is_kubos = t->trailer[0] || done->http_status == 500;
	struct cid block = t->failed_link, raw;

	done->check.bytes += t->received;
	if (t->dag) {
		if (done->outcome == KUBO_OK) {
			done->outcome = KUBO_UNKNOWN;
			(void)snprintf(done->text, sizeof(done->text), "%s", t->first_error);
		} else if (done->outcome == KUBO_UNKNOWN && is_kubos &&
			   !strstr(done->text, EXPORT_PANIC)) {
			done->outcome = KUBO_NOT_LOCAL;
			done->check.unreadable = true;
		}
		return true;
	}
	if (done->outcome == KUBO_OK || !is_kubos)
		return true;
	if (block.len == 0 && !cid_parse(slice_str(t->op.cid), &block, NULL, &(struct err){ 0 })) {
		done->outcome = KUBO_BAD_REQUEST;
		return true;
	}
	raw = root_block_raw(&block);
	done->check.block = text_of(&block, t->mem);
	t->first_error = arena_printf(t->mem, "%s", done->text);
	t->op.cid = text_of(&raw, t->mem);
	t->op.online = false;
	t->dag = true;
	return false;
}

/* dag-pb and dag-cbor hold a link as the bytes of its CID. */
void transfer_export_search(struct transfer *t, struct slice bytes)
{
	struct buf *window = &t->unsearched;
	struct cid link;

	if (t->done.found || !cid_parse(slice_str(t->op.to_cid), &link, NULL, &(struct err){ 0 }))
		return;
	buf_add_slice(window, bytes);
	if (window->len < link.len)
		return;
	t->done.found = memmem(window->ptr, window->len, link.bytes, link.len) != NULL;
	memmove(window->ptr, window->ptr + window->len - link.len, link.len);
	window->len = link.len;
}

#include "service/peer_copies.h"

#include "base/buf.h"

#define PAGE_ROWS 1000

/* CIDs are spread evenly over the buckets, so the first `buckets` of them are a fair sample. */
static void extrapolate(struct peer_copies *copies, unsigned buckets)
{
	copies->pinned = copies->pinned * PEER_PIN_BUCKETS / buckets;
	copies->pending = copies->pending * PEER_PIN_BUCKETS / buckets;
	copies->leaving = copies->leaving * PEER_PIN_BUCKETS / buckets;
	copies->estimated = true;
}

static uint64_t count_deferred(struct store *store, uint32_t peer_no, struct arena *mem)
{
	size_t n;
	const uint32_t *peers = store_deferred_copies(store, mem, &n);
	uint64_t count = 0;

	for (size_t i = 0; i < n; i++)
		count += peers[i] == peer_no;
	return count;
}

bool peer_copies_count(struct store *store, uint32_t peer_no, uint64_t limit,
		       enum peer_copies_scan scan, struct peer_copies *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf after = { 0 };
	struct peer_copies copies = { 0 };
	/* Before the rows, so that a copy whose row is written meanwhile is not missed. */
	const uint64_t deferred = count_deferred(store, peer_no, mem);
	uint64_t scanned = 0;
	uint16_t bucket = 0;

	for (;;) {
		struct peer_pin *rows;
		size_t n;

		arena_reset(mem);
		if (!store_peer_pins(store, peer_no, bucket, PEER_PIN_BUCKETS - 1,
				     buf_slice(&after), PAGE_ROWS, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			copies.pinned += rows[i].desired && peer_pin_is_confirmed(&rows[i]);
			copies.pending += rows[i].desired && !peer_pin_is_confirmed(&rows[i]);
			copies.leaving += !rows[i].desired && !peer_pin_is_removed(&rows[i]);
		}
		if (n < PAGE_ROWS)
			break;
		bucket = rows[n - 1].pb;
		after.len = 0;
		buf_add_slice(&after, rows[n - 1].cid);
		scanned += n;
		if ((scan == PEER_COPIES_SAMPLE ? scanned : peer_copies_total(&copies)) > limit) {
			extrapolate(&copies, bucket + 1U);
			break;
		}
	}
	copies.pending += deferred;
	*out = copies;
	return true;
}

/* known_sizes.c -- the sizes of the latest uploads, so that their copies need not be read again.  A
 * size that was overwritten is measured as usual. */
#include "role/worker/node.h"

#define WALK_COUNTS_US US_PER_MIN

/* Kubo reports no bytes if the root was pinned already. */
void worker_note_size(struct worker *w, uint32_t peer_no, const struct cid *cid, uint64_t bytes)
{
	pthread_mutex_lock(&w->lock);
	w->known_sizes[w->n_known_sizes++ % KNOWN_SIZES] = (struct known_size){
		.cid = *cid,
		.peer_no = peer_no,
		.bytes = bytes,
		.walk_counts_until =
			bytes > 0 ? clock_mono_us(w->options.clock) + WALK_COUNTS_US : 0
	};
	pthread_mutex_unlock(&w->lock);
	worker_knock(w);
}

void known_size_take(struct node *node, const struct cid *cid, uint64_t *bytes, bool *was_walked)
{
	struct worker *w = node->worker;
	LOCKED(&w->lock);

	for (size_t i = 0; i < KNOWN_SIZES && i < w->n_known_sizes; i++) {
		struct known_size *known = &w->known_sizes[i];

		if (!cid_eq(&known->cid, cid))
			continue;
		*bytes = known->bytes > 0 ? known->bytes : *bytes;
		if (known->peer_no != node->peer_no)
			continue;
		*was_walked |= node_mono_us(node) < known->walk_counts_until;
		known->walk_counts_until = 0;
	}
}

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

bool known_size_find(struct worker *w, const struct cid *cid, uint64_t *bytes)
{
	bool found = false;

	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; i < KNOWN_SIZES && i < w->n_known_sizes && !found; i++) {
		found = w->known_sizes[i].bytes > 0 && cid_eq(&w->known_sizes[i].cid, cid);
		if (found)
			*bytes = w->known_sizes[i].bytes;
	}
	pthread_mutex_unlock(&w->lock);
	return found;
}

bool known_walk_take(struct node *node, const struct cid *cid)
{
	struct worker *w = node->worker;
	bool found = false;

	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; i < KNOWN_SIZES && i < w->n_known_sizes; i++) {
		struct known_size *known = &w->known_sizes[i];

		if (known->peer_no != node->peer_no || !cid_eq(&known->cid, cid))
			continue;
		found |= node_mono_us(node) < known->walk_counts_until;
		known->walk_counts_until = 0;
	}
	pthread_mutex_unlock(&w->lock);
	return found;
}

/* Kubo does not pass the blocks of an imported CAR to a fetch that waits for them. */
void known_sizes_step(struct node *node)
{
	struct worker *w = node->worker;

	for (;;) {
		struct known_size next = { 0 };
		struct task *t;

		pthread_mutex_lock(&w->lock);
		if (node->n_sizes_seen < w->n_known_sizes)
			next = w->known_sizes[node->n_sizes_seen++ % KNOWN_SIZES];
		pthread_mutex_unlock(&w->lock);
		if (next.cid.len == 0)
			return;
		t = journal_find(&node->journal, cid_slice(&next.cid));
		if (next.peer_no != node->peer_no || !t)
			continue;
		if (t->copy.desired && t->turn.place == TURN_RETRY)
			node_retry_at(node, t, node_mono_us(node));
		if (!t->op || t->step != TASK_FETCHING)
			continue;
		t->renewed = true;
		kubo_cancel(w->options.kubo, t->op);
	}
}

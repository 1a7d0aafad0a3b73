/* known_sizes.c -- the sizes of the latest uploads, so that their copies need not be read again.  A
 * size that was overwritten is measured as usual. */
#include "role/worker/node.h"

void worker_note_size(struct worker *w, uint32_t peer_no, const struct cid *cid, uint64_t bytes)
{
	pthread_mutex_lock(&w->lock);
	w->known_sizes[w->n_known_sizes++ % KNOWN_SIZES] =
		(struct known_size){ *cid, peer_no, bytes };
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

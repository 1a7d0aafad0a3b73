/*
 * measure.c -- measures pinned copies in the background.
 *
 * A copy whose fetch reported no size is reported as pinned at once, with an estimate.  It then
 * waits here for dag/stat, which reads every block.  The queue is only a shortcut: the inventory
 * check adds every pinned copy without a measured size, which covers restarts, failed calls and a
 * full queue.
 */
#include "base/log.h"
#include "role/worker/node.h"

struct measurement {
	LIST_ENTRY(measurement) link;
	struct cid cid;
	struct copy copy; /* as it was reported */
	uint64_t op;
	uint8_t text[COPY_TEXT_MAX]; /* the finding of its check, or else its error */
};

static struct measurement *find(const struct node *node, struct slice cid)
{
	return map_get(&node->unmeasured,
		       salted_cid(node->scrub.queue.salt, cid, &(struct salted_cid){ 0 }));
}

static void take_check(struct measurement *entry, const struct copy *reported)
{
	const bool is_checked = reported->check != CHECK_NONE;
	const struct slice text = is_checked ? reported->finding : reported->error;
	const struct slice kept =
		SLICE_OF(entry->text, text.len < COPY_TEXT_MAX ? text.len : COPY_TEXT_MAX);

	if (kept.len > 0)
		memcpy(entry->text, text.ptr, kept.len);
	entry->copy.check = reported->check;
	entry->copy.finding = is_checked ? kept : (struct slice){ 0 };
	entry->copy.error = is_checked ? (struct slice){ 0 } : kept;
}

static void remove_entry(struct node *node, struct measurement *entry)
{
	LIST_REMOVE(entry, link);
	map_remove(&node->unmeasured, entry);
}

void measure_drop(struct node *node, struct slice cid)
{
	struct measurement *entry = find(node, cid);

	if (!entry)
		return;
	if (entry->op)
		kubo_cancel(node->worker->options.kubo, entry->op);
	remove_entry(node, entry);
}

void measure_drop_all(struct node *node)
{
	while (node->unmeasured.n > 0)
		remove_entry(node, map_first(&node->unmeasured));
	node->n_measuring = 0;
}

static bool is_full(const struct node *node)
{
	return node->unmeasured.n >= node->worker->policy.journal_max;
}

void measure_add(struct node *node, const struct cid *cid, const struct copy *pinned)
{
	struct measurement *entry;

	measure_drop(node, cid_slice(cid));
	if (is_full(node)) {
		node->measure_overflowed = true;
		return;
	}
	entry = map_ensure(&node->unmeasured,
			   salted_cid(node->scrub.queue.salt, cid_slice(cid),
				      &(struct salted_cid){ 0 }),
			   sizeof(*entry));
	*entry = (struct measurement){ .cid = *cid, .copy = *pinned };
	take_check(entry, pinned);
	LIST_INSERT_HEAD(&node->measure_waiting, entry, link);
}

void measure_follow(struct node *node, struct slice cid, const struct copy *reported)
{
	struct measurement *entry = find(node, cid);

	if (!entry || entry->copy.gen != reported->gen)
		return;
	entry->copy.stamp = reported->stamp;
	entry->copy.observed_at = reported->observed_at;
	entry->copy.found = reported->found;
	take_check(entry, reported);
}

void measure_survivor(struct node *node, const struct cid *cid, const struct copy *reported)
{
	if (find(node, cid_slice(cid)))
		measure_follow(node, cid_slice(cid), reported);
	else if (copy_measured_size(reported) == 0 && !copy_is_damaged(reported))
		measure_add(node, cid, reported);
}

void measure_stray(struct node *node, const struct cid *cid, const struct copy *found)
{
	struct copy copy = *found;

	copy.mode = (uint8_t)copy_found_mode(found);
	measure_survivor(node, cid, &copy);
}

void measure_assign(struct node *node, struct slice cid, const struct copy *assigned)
{
	const struct measurement *entry = find(node, cid);

	if (entry && (assigned->desired || assigned->gen != entry->copy.gen))
		measure_drop(node, cid);
}

bool measure_add_stored(struct node *node, struct slice cid, struct arena *mem, struct err *err)
{
	struct bus_msg msg;
	struct cid decoded;
	bool found;

	if (journal_find(&node->journal, cid) || find(node, cid))
		return true;
	if (is_full(node)) {
		node->measure_overflowed = true;
		return true;
	}
	if (!cid_decode(cid, &decoded, err) || !node_assignment(node, cid, mem, &msg, &found, err))
		return false;
	if (found && msg.copy.desired && copy_settled(&msg.copy))
		measure_add(node, &decoded, &msg.copy);
	return true;
}

static bool start(struct node *node, struct measurement *entry, struct err *err)
{
	const bool is_direct = copy_read_mode(&entry->copy) == PIN_DIRECT;
	const struct cid_string cid = cid_string(&entry->cid);
	const struct kubo_op op = { .kind = is_direct ? KUBO_BLOCK_STAT : KUBO_DAG_STAT,
				    .cid = cid.text };

	if (!node_call(node, op, &entry->op, err)) {
		remove_entry(node, entry);
		return false;
	}
	LIST_REMOVE(entry, link);
	LIST_INSERT_HEAD(&node->measure_running, entry, link);
	node->n_measuring++;
	return true;
}

bool measure_step(struct node *node, struct err *err)
{
	if (node->state != NODE_UP || node->troubled || node->crowded || node_gc_holds(node))
		return true;
	while (node->n_measuring < MEASURE_CALLS && !LIST_EMPTY(&node->measure_waiting))
		if (!start(node, LIST_FIRST(&node->measure_waiting), err))
			return false;
	/* Refill early only after progress, so that copies that cannot be measured cause no loop. */
	if (node->measure_overflowed && node->measure_progressed && node->unmeasured.n == 0 &&
	    !node->inventory) {
		node->measure_overflowed = node->measure_progressed = false;
		node->compare_at = 0;
	}
	return true;
}

static bool report(struct node *node, struct measurement *entry, uint64_t size, struct err *err)
{
	struct copy *copy = &entry->copy;

	if (copy->size == size && !copy->is_estimate)
		return true;
	copy->size = size;
	copy->is_estimate = false;
	if (copy_was_found(copy)) { /* it still answers no order */
		copy->stamp = node_found_report(node, FOUND_NONE, copy_version(copy)).stamp;
		copy->state_gen = copy->stamp;
	} else { /* no new evidence that the pin exists, so any later report must win over it */
		copy->stamp = copy_version(copy) + 1;
	}
	node->measure_progressed = true;
	return node_report_copy(node, cid_slice(&entry->cid), copy, err);
}

bool measure_done(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct measurement *entry = LIST_FIRST(&node->measure_running);
	bool ok = true;

	node->n_measuring--;
	while (entry && entry->op != done->id)
		entry = LIST_NEXT(entry, link);
	if (!entry) /* dropped while the call ran */
		return true;
	if (done->outcome == KUBO_OK)
		ok = report(node, entry, done->size_bytes, err);
	else
		log_debug("node %u cannot measure %s: %s", node->peer_no,
			  cid_string(&entry->cid).text, done->text);
	remove_entry(node, entry);
	return ok;
}

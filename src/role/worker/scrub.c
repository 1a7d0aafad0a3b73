#include "role/worker/scrub.h"

#include <assert.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/root_block.h"
#include "planning/wanted.h"
#include "role/worker/node.h"

#define FIRST_ROUND_US   US_PER_H              /* after a node is first seen, at the latest */
#define COPY_BYTES_MIN   (UINT64_C(256) << 10) /* what a copy counts against the rate */
#define YIELD_DIVISOR    10
#define TROUBLES_MAX     3
#define ORDERS_MAX       1000 /* of one node */
#define OWNER_ORDERS_MAX 100

struct cid_string scrub_target(const struct cid *cid, enum pin_mode mode)
{
	const struct cid target = mode == PIN_DIRECT ? root_block_raw(cid) : *cid;

	return cid_string(&target);
}

/* ---- one copy ---- */

/* *found: the store counts the copy as pinned, and no task works on it. */
static bool read_copy(struct node *node, const struct cid *cid, struct bus_msg *out, bool *found,
		      struct err *err)
{
	*found = false;
	if (journal_find(&node->journal, cid_slice(cid)))
		return true;
	if (!node_assignment(node, cid_slice(cid), node->worker->mem, out, found, err)) {
		*found = false;
		return row_at_fault(err);
	}
	*found = *found &&
		 (out->copy.desired ? copy_settled(&out->copy) : copy_is_survivor(&out->copy));
	return true;
}

static uint64_t rate_for(const struct node *node, unsigned readers)
{
	const uint64_t rate = node->worker->policy.scrub_rate;
	const uint64_t share =
		rate / (node->n_fetching > 0 ? YIELD_DIVISOR : 1) / (readers ? readers : 1);

	return rate > 0 && share == 0 ? 1 : share;
}

static void share_rate(struct node *node)
{
	struct scrub *s = &node->scrub;
	unsigned n = 0;

	for (size_t i = 0; i < SCRUB_URGENT; i++)
		n += s->readers[i].op != 0;
	if (s->rate == rate_for(node, n))
		return;
	s->rate = rate_for(node, n);
	for (size_t i = 0; i < SCRUB_URGENT; i++)
		if (s->readers[i].op)
			kubo_set_rate(node->worker->options.kubo, s->readers[i].op, s->rate);
}

static bool is_busy(const struct scrub_reader *reader)
{
	return reader->op || reader->again_at;
}

static bool is_urgent(const struct node *node, const struct scrub_reader *reader)
{
	return reader == &node->scrub.readers[SCRUB_URGENT];
}

static bool read_blocks(struct node *node, struct scrub_reader *reader, struct err *err)
{
	return node_call(node,
			 (struct kubo_op){ .kind = KUBO_DAG_EXPORT,
					   .cid = scrub_target(&reader->of.cid, reader->mode).text,
					   .by_blocks = reader->troubles > 0,
					   .bytes_per_s =
						   is_urgent(node, reader) ? 0 : node->scrub.rate },
			 &reader->op, err);
}

static bool probe(struct node *node, struct scrub_reader *reader, enum kubo_type type,
		  struct err *err)
{
	const struct cid_string cid = cid_string(&reader->of.cid);

	reader->probed = type;
	return node_call(node,
			 (struct kubo_op){ .kind = KUBO_PIN_LS, .cid = cid.text, .type = type },
			 &reader->op, err);
}

/* The reader stays free if there is nothing to check. */
static bool start(struct node *node, struct scrub_reader *reader, const struct scrub_order *of,
		  struct err *err)
{
	struct bus_msg msg;
	bool found;

	if (!read_copy(node, &of->cid, &msg, &found, err))
		return false;
	if (!found)
		return true;
	*reader = (struct scrub_reader){ .of = *of,
					 .gen = msg.copy.gen,
					 .ordered = reader != node->scrub.readers,
					 .mode = copy_read_mode(&msg.copy),
					 .started_at = node_mono_us(node),
					 .may_be_dag = msg.copy.desired &&
						       msg.copy.mode == PIN_DIRECT &&
						       cid_codec(&of->cid) != CODEC_RAW,
					 .was_skipped = copy_check(&msg.copy) == CHECK_SKIPPED };
	return read_blocks(node, reader, err);
}

static bool report(struct node *node, const struct bus_msg *msg, enum copy_check check,
		   const char *why, struct err *err)
{
	const int64_t now = node_wall_us(node);
	struct copy copy = msg->copy, *c = &copy;
	char text[TASK_ERROR_MAX + 1];

	task_join_error(text, "", why);
	c->check = (uint8_t)check;
	c->finding = slice_str(text);
	c->error = (struct slice){ 0 };
	c->stamp = copy_version(c) + 1 > (uint64_t)now ? copy_version(c) + 1 : (uint64_t)now;
	c->observed_at = now;
	measure_follow(node, msg->cid, c);
	return node_report_copy(node, msg->cid, c, err);
}

/* The damage that the last call of a check has found; NULL: none.  A broken connection says nothing about a
 * copy.  But a damaged table of pebbleds makes Kubo exit whenever one block is read, even alone. */
static const char *damage_of(struct node *node, const struct scrub_reader *reader,
			     const struct kubo_done *done)
{
	if (done->kind == KUBO_PIN_LS)
		return done->outcome == KUBO_NOT_PINNED ? "the node has lost the pin" : NULL;
	if (node_trouble(done->outcome) && reader->outages >= TROUBLES_MAX - 1 &&
	    done->check.bytes == reader->broke_at)
		return "Kubo exits whenever it reads one of its blocks";
	if (done->outcome == KUBO_STALLED || done->outcome == KUBO_TIMED_OUT)
		return reader->was_skipped ? "reading it has timed out twice" : NULL;
	if (!done->check.block)
		return NULL;
	if (done->outcome != KUBO_NOT_LOCAL && done->outcome != KUBO_CORRUPT)
		return NULL;
	return task_block_damage(done, node->worker->mem);
}

/* The copy may have changed while it was read, so the store is asked again before any report. */
static bool conclude(struct node *node, const struct scrub_reader *reader,
		     const struct kubo_done *done, struct err *err)
{
	struct scrub_counts *counts = &node->scrub.counts;
	const bool quiet = !reader->ordered && !reader->was_skipped;
	const char *damage = damage_of(node, reader, done);
	struct bus_msg msg = { 0 };
	bool found;

	if (done->kind == KUBO_DAG_EXPORT &&
	    (done->outcome == KUBO_CORRUPT || done->check.unreadable))
		scrub_note_corrupt(node, true);
	/* On a newer Kubo, the repo/verify of the repair counts all blocks. */
	if (done->outcome == KUBO_CORRUPT && !kubo_can_drop_blocks(node->agent))
		scrub_count_corrupt(node, node->scrub.state.corrupt_present + 1);
	if (damage) /* a block can belong to many copies */
		recent_forget(&node->scrub.queue, NULL);
	counts->intact += done->outcome == KUBO_OK && (reader->ordered || !is_urgent(node, reader));
	if (done->outcome == KUBO_OK && quiet && !reader->may_be_dag)
		return true;
	if (!read_copy(node, &reader->of.cid, &msg, &found, err))
		return false;
	found |= damage && msg.copy.desired; /* the report of an upload may still be on its way */
	if (!found || msg.copy.gen != reader->gen)
		return true;
	if (done->outcome == KUBO_OK && quiet) {
		/* A settled direct copy may be pinned recursively after a restore. */
		task_tell(node, node_assign(node, &msg, 0), EVENT(DOUBT_MODE));
		return true;
	}
	if (done->outcome == KUBO_OK)
		return report(node, &msg, CHECK_INTACT, "", err);
	if (damage) {
		counts->damaged++;
		/* A survivor stops counting, and is repaired if it is desired again. */
		return msg.copy.desired ? task_send(node, node_assign(node, &msg, 0),
						    EVENT(DAMAGED, .text = damage), err)
					: report(node, &msg, CHECK_DAMAGED, damage, err);
	}
	counts->skipped++;
	log_info("the copy of %s on node %u is not checked: %s", cid_string(&reader->of.cid).text,
		 node->peer_no, done->text);
	return report(node, &msg, CHECK_SKIPPED, done->text, err);
}

/* ---- the round ---- */

void scrub_restart(struct node *node)
{
	struct scrub *s = &node->scrub;

	if (s->readers[0].op)
		kubo_cancel(node->worker->options.kubo, s->readers[0].op);
	s->readers[0] = (struct scrub_reader){ 0 };
	s->state.started_at = s->state.segment_at = node_wall_us(node);
	s->state.running = s->changed = true;
	s->state.again = false;
	s->state.bucket = s->state.after.len = 0;
	s->next_at = s->n_page = s->page_at = 0;
}

void scrub_soon(struct node *node)
{
	if (node->worker->policy.scrub_us > 0)
		node->scrub.state.again = node->scrub.changed = true;
}

void scrub_count_corrupt(struct node *node, uint64_t present)
{
	struct scrub_state *state = &node->scrub.state;

	if (present == state->corrupt_present)
		return;
	if (present > state->corrupt_present)
		state->corrupt_blocks += present - state->corrupt_present;
	state->corrupt_present = present;
	node->scrub.changed = node->news = true;
}

void scrub_note_corrupt(struct node *node, bool has_corrupt)
{
	if (!has_corrupt)
		scrub_count_corrupt(node, 0);
	if (node->scrub.state.has_corrupt == has_corrupt)
		return;
	node->scrub.state.has_corrupt = has_corrupt;
	node->scrub.changed = node->news = true;
}

static bool round_is_due(struct node *node)
{
	struct scrub_state *state = &node->scrub.state;
	const int64_t now = node_wall_us(node);
	int64_t wait_us = node->worker->policy.scrub_us;

	if (state->started_at == 0 || state->started_at > now) {
		state->started_at = now;
		node->scrub.changed = true;
	}
	if (state->passed_at[0] == 0 && wait_us > FIRST_ROUND_US)
		wait_us = FIRST_ROUND_US;
	return state->again || now - state->started_at >= wait_us;
}

static void end_segment(struct node *node)
{
	struct scrub *s = &node->scrub;
	const unsigned segment = s->state.bucket / SCRUB_SEGMENT_BUCKETS;

	s->state.passed_at[segment] = s->state.segment_at;
	s->state.segment_at = node_wall_us(node);
	s->state.bucket = (uint16_t)((segment + 1) % SCRUB_SEGMENTS * SCRUB_SEGMENT_BUCKETS);
	s->state.after.len = 0;
	s->changed = true;
	if (s->state.bucket > 0)
		return;
	s->state.running = s->ordered = false;
	node->news = true;
}

static bool read_page(struct node *node, struct err *err)
{
	struct scrub *s = &node->scrub;
	struct worker *w = node->worker;
	struct peer_pin *rows;
	size_t n;

	s->n_page = s->page_at = 0;
	if (!cluster_holdings(w->options.cluster, node->peer_no, s->state.bucket,
			      s->state.bucket | (SCRUB_SEGMENT_BUCKETS - 1),
			      cid_slice(&s->state.after), SCRUB_PAGE, w->mem, &rows, &n, err)) {
		if (!row_at_fault(err))
			return false;
		log_err(LOG_ERROR, err, "the scrub skips copies whose rows are unreadable");
		s->state.segment_at = s->state.passed_at[s->state.bucket / SCRUB_SEGMENT_BUCKETS];
		n = 0;
	}
	for (; s->n_page < n; s->n_page++) {
		s->page[s->n_page].bucket = rows[s->n_page].pb;
		if (!cid_decode(rows[s->n_page].cid, &s->page[s->n_page].cid, err))
			return false;
	}
	if (n == 0)
		end_segment(node);
	return true;
}

static void pass_copy(struct node *node, int64_t started_at, uint64_t bytes)
{
	struct scrub *s = &node->scrub;
	const uint64_t rate = rate_for(node, 1);

	s->state.bucket = s->page[s->page_at].bucket;
	s->state.after = s->page[s->page_at++].cid;
	s->changed = true;
	s->next_at = started_at;
	if (rate > 0)
		s->next_at += (int64_t)((double)(bytes > COPY_BYTES_MIN ? bytes : COPY_BYTES_MIN) *
					US_PER_S / (double)rate);
}

static bool advance(struct node *node, int64_t now, struct err *err)
{
	struct scrub *s = &node->scrub;

	if (s->page_at == s->n_page) {
		if (!read_page(node, err))
			return false;
		s->next_at = now;
		return true;
	}
	if (!start(node, &s->readers[0], &(struct scrub_order){ s->page[s->page_at].cid }, err))
		return false;
	if (!s->readers[0].op)
		pass_copy(node, now, 0);
	return true;
}

/* While tasks wait for a slot, the rounds of a worker read the store for a sixteenth of its time. */
static int64_t pause_after_advance(const struct node *node, int64_t took_us)
{
	if (!node_has_waiting_tasks(node))
		return 0;
	return pause_after_reads_us(took_us, 4 * (int64_t)node->worker->n_driven);
}

static bool step_round(struct node *node, int64_t *due_us, struct err *err)
{
	struct scrub *s = &node->scrub;
	const int64_t now = node_mono_us(node);

	if (!s->ordered && (!s->loaded || node->worker->policy.scrub_us == 0))
		return true;
	if (!s->state.running && round_is_due(node))
		scrub_restart(node);
	if (!s->state.running || is_busy(&s->readers[0]))
		return true;
	if (s->next_at < s->yields_until)
		s->next_at = s->yields_until;
	if (now >= s->next_at) {
		/* It waits after a failure, and while there is no room for the task of a repair. */
		s->next_at = now + node->worker->policy.retry.min_us;
		if (node->journal.tasks.n < node->worker->policy.journal_max &&
		    !advance(node, now, err))
			return false;
		s->yields_until = node_mono_us(node);
		s->yields_until += pause_after_advance(node, s->yields_until - now);
	}
	if (s->state.running && !s->readers[0].op && s->next_at < *due_us)
		*due_us = s->next_at;
	return true;
}

/* ---- ordered checks ---- */

bool scrub_order(struct scrub *s, struct slice store_id, const struct verify_order *order)
{
	struct scrub_order wanted = { .owner = slice_hash(order->owner) };
	unsigned own = 0;
	struct cid held;

	if (!cid_decode(order->cid, &wanted.cid, &(struct err){ 0 }))
		return false;
	if (root_block_held(store_id, &wanted.cid, &held))
		wanted.cid = held;
	for (unsigned i = 0; i < s->n_orders; i++) {
		if (cid_eq(&s->orders[i].cid, &wanted.cid))
			return true;
		own += s->orders[i].owner == wanted.owner;
	}
	if (s->n_orders == ORDERS_MAX || own == OWNER_ORDERS_MAX)
		return false;
	s->orders = xrealloc(s->orders, (s->n_orders + 1) * sizeof(*s->orders));
	s->orders[s->n_orders++] = wanted;
	return true;
}

static bool is_reading_for(const struct scrub *s, uint64_t owner)
{
	for (size_t i = 1; i < SCRUB_URGENT; i++)
		if (is_busy(&s->readers[i]) && s->readers[i].of.owner == owner)
			return true;
	return false;
}

static bool is_reading(const struct scrub *s, const struct cid *cid)
{
	for (size_t i = 1; i < SCRUB_URGENT; i++)
		if (is_busy(&s->readers[i]) && cid_eq(&s->readers[i].of.cid, cid))
			return true;
	return false;
}

static bool take_order(struct node *node, struct scrub_order *out)
{
	struct scrub *s = &node->scrub;
	LOCKED(&node->worker->lock);
	unsigned i = 0;

	while (i < s->n_orders && is_reading_for(s, s->orders[i].owner) &&
	       !is_reading(s, &s->orders[i].cid))
		i++;
	if (i == s->n_orders)
		return false;
	*out = s->orders[i];
	memmove(&s->orders[i], &s->orders[i + 1], (--s->n_orders - i) * sizeof(*out));
	return true;
}

/* `add --wait` orders the check that its upload has queued, and need not read at the scrub's rate.  An
 * order does not join the reads for removals that are still waiting, which may be very many. */
static bool join_queued(struct scrub *s, const struct cid *cid)
{
	struct queued_read *read = read_queue_find(&s->queue, cid);

	if (read && read->turn.place == TURN_RUNNING)
		s->readers[SCRUB_URGENT].ordered = true;
	else if (read && read->n_queries == 0)
		read->ordered = true;
	else
		return false;
	return true;
}

static bool step_orders(struct node *node, int64_t *due_us, struct err *err)
{
	struct scrub_order order;

	for (size_t i = 1; i < SCRUB_URGENT; i++) {
		struct task *task;

		if (is_busy(&node->scrub.readers[i]))
			continue;
		if (!take_order(node, &order))
			break;
		*due_us = node_mono_us(node);
		if (is_reading(&node->scrub, &order.cid) || join_queued(&node->scrub, &order.cid))
			continue;
		task = journal_find(&node->journal, cid_slice(&order.cid));
		if (task)
			task_tell(node, task, EVENT(HURRY));
		else if (!start(node, &node->scrub.readers[i], &order, err))
			return false;
	}
	return true;
}

/* ---- the queue ---- */

/* Answers the queries that wait for the read. */
static bool end_queued(struct node *node, const struct cid *cid, bool whole, struct err *err)
{
	struct queued_read *read = read_queue_find(&node->scrub.queue, cid);
	bool ok = true;

	assert(read);
	for (size_t i = 0; ok && i < read->n_queries; i++)
		ok = confirm_after_read(node, cid, &read->queries[i], whole, err);
	read_queue_remove(&node->scrub.queue, read);
	return ok;
}

static bool step_queue(struct node *node, struct err *err)
{
	struct scrub_reader *reader = &node->scrub.readers[SCRUB_URGENT];
	struct queued_read *read = is_busy(reader) ? NULL : read_queue_next(&node->scrub.queue);

	if (!read)
		return true;
	*reader = (struct scrub_reader){ .of.cid = read->cid,
					 .gen = read->gen,
					 .mode = read->mode,
					 .ordered = read->ordered,
					 .was_skipped = read->was_skipped };
	if (read_blocks(node, reader, err))
		return true;
	read_queue_remove(&node->scrub.queue, read);
	return false;
}

/* ---- all readers ---- */

/* True if the export is to be repeated.  That waits for a heartbeat, so an outage breaks it only once. */
static bool note_break(struct node *node, struct scrub_reader *reader, uint64_t bytes)
{
	node->troubled = true;
	node->heartbeat_at = 0;
	if (++reader->troubles == TROUBLES_MAX)
		return false;
	reader->broke_at = bytes;
	reader->again_at = node_soon_us(node);
	return true;
}

void scrub_note_outage(struct scrub *s)
{
	for (struct scrub_reader *r = s->readers; r < s->readers + SCRUB_READERS; r++)
		r->outages += r->again_at != 0;
}

/* A crash of Kubo breaks all exports.  They are repeated one at a time, to find the one that causes it. */
static bool step_repeats(struct node *node, int64_t *due_us, struct err *err)
{
	struct scrub_reader *const readers = node->scrub.readers, *next = NULL;

	for (struct scrub_reader *r = readers; r < readers + SCRUB_READERS; r++) {
		if (r->op && r->troubles > 0)
			return true;
		if (r->again_at && (!next || r->again_at < next->again_at))
			next = r;
	}
	if (!next || !node_is_due(node, next->again_at, due_us))
		return true;
	if (!read_blocks(node, next, err))
		return false;
	next->again_at = 0;
	return true;
}

bool scrub_step(struct node *node, int64_t *due_us, struct err *err)
{
	bool ok;

	if (node->state != NODE_UP || node->troubled || node->crowded || node_gc_holds(node))
		return true;
	share_rate(node);
	ok = step_repeats(node, due_us, err) && step_queue(node, err) &&
	     step_orders(node, due_us, err) && step_round(node, due_us, err);
	share_rate(node);
	return ok;
}

/* Only a failure caused by the content is remembered, because others may be transient. */
static void note_export(struct node *node, const struct scrub_reader *reader,
			const struct kubo_done *done)
{
	const bool undecodable = done->outcome == KUBO_UNKNOWN || done->outcome == KUBO_BAD_REQUEST;

	node->scrub.counts.bytes += done->check.bytes;
	if (done->outcome == KUBO_OK || undecodable)
		recent_note(&node->scrub.queue, &reader->of.cid, reader->mode,
			    undecodable ? RECENT_FAILED : RECENT_WHOLE, node_mono_us(node));
	else
		recent_forget(&node->scrub.queue, &reader->of.cid);
}

/* An ordered check ends with the pin.  A round leaves that to the inventory check, which lists all
 * pins at once.  False if no pin/ls follows the call. */
static bool next_probe(const struct scrub_reader *reader, const struct kubo_done *done,
		       enum kubo_type *type)
{
	*type = done->kind == KUBO_DAG_EXPORT ? KUBO_RECURSIVE : KUBO_DIRECT;
	if (done->kind == KUBO_DAG_EXPORT)
		return reader->ordered && done->outcome == KUBO_OK;
	return done->outcome == KUBO_NOT_PINNED && reader->probed == KUBO_RECURSIVE &&
	       reader->mode == PIN_DIRECT;
}

static bool end_in_round(struct node *node, struct scrub_reader *reader,
			 const struct kubo_done *done, struct err *err)
{
	struct scrub *s = &node->scrub;

	/* The same copy is read again after an outage of the store. */
	s->next_at = node_soon_us(node);
	if (!conclude(node, reader, done, err))
		return false;
	pass_copy(node, reader->started_at, done->check.bytes);
	return true;
}

bool scrub_done(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct scrub *s = &node->scrub;
	struct scrub_reader *reader = s->readers;
	enum kubo_type type;
	struct err why;
	bool ok;

	while (reader < s->readers + SCRUB_READERS && reader->op != done->id)
		reader++;
	if (reader == s->readers + SCRUB_READERS) /* its round was started again */
		return true;
	reader->op = 0;
	if (done->kind == KUBO_DAG_EXPORT) {
		note_export(node, reader, done);
		if (node_trouble(done->outcome) && note_break(node, reader, done->check.bytes))
			return true;
	}
	if (reader == s->readers)
		return end_in_round(node, reader, done, err);
	ok = next_probe(reader, done, &type) ? probe(node, reader, type, err)
					     : conclude(node, reader, done, err);
	if (reader->op || !is_urgent(node, reader))
		return ok;
	return end_queued(node, &reader->of.cid, done->outcome == KUBO_OK, ok ? err : &why) && ok;
}

void scrub_drop(struct scrub *s)
{
	memset(s->readers, 0, sizeof(s->readers));
	s->state = (struct scrub_state){ 0 };
	s->loaded = s->changed = s->ordered = false;
	s->n_page = s->page_at = 0;
	read_queue_clear(&s->queue);
}

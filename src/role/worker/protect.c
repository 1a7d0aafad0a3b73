#include "role/worker/protect.h"

#include <assert.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/size_text.h"
#include "kubo/classify.h"
#include "role/worker/node.h"

#define PAGE           256
#define CLEAR_RETRY_US US_PER_MIN
#define DROPS_MAX      20 /* corrupt blocks in one collection; each costs a run */

bool protect_has_mfs(const struct node *node)
{
	return !node->protection.rm_refused && !node->protection.cp_refused && !node->disk_full;
}

void protect_reset(struct node *node)
{
	struct protection *p = &node->protection;

	xfree(p->list);
	*p = (struct protection){ .op = p->op,
				  .rm_refused = p->rm_refused,
				  .cp_refused = p->cp_refused };
}

/* ---- the list ---- */

/* No limit may cost content that was ever complete.  Without an answer, the content stays. */
static bool may_give_way(struct node *node, const struct cid *cid, uint64_t needed,
			 struct allowance *out)
{
	return limits_ask(node, cid, needed, out) && !out->is_irreplaceable;
}

static bool is_oversized(struct node *node, const struct cid *cid, struct copy_partial facts)
{
	struct allowance allowance;

	if (facts.state != PARTIAL_OVERSIZED ||
	    !may_give_way(node, cid, facts.min_size, &allowance))
		return false;
	return facts.limit == FETCH_LIMIT_ROOM || facts.min_size > allowance.bytes;
}

/* `t` may be NULL. */
static void add(struct node *node, const struct cid *cid, const struct copy *copy,
		const struct task *t)
{
	const struct task_view view = node_view(node);
	const struct copy_partial facts = t ? partial_facts(t, &view) : copy->partial;
	struct protection *p = &node->protection;
	struct unfinished entry = { .cid = *cid,
				    .bytes = facts.bytes,
				    .failure = (enum copy_failure)copy->failure,
				    .had_task = t != NULL };

	/* One block arrives whole or not at all. */
	if (!copy->desired || copy->mode == PIN_DIRECT || cid_codec(cid) == CODEC_RAW)
		return;
	if (!unfinished_may_have_blocks(copy, facts) && !(t && t->step == TASK_FETCHING))
		return;
	if (node->gc.force || is_oversized(node, cid, facts))
		entry.fate = UNFINISHED_GIVEN_UP;
	else if (facts.state == PARTIAL_UNDECODABLE &&
		 copy->failure != FAILURE_STALLED) /* rot may be cured */
		entry.fate = UNFINISHED_UNDECODABLE;
	else if (cid_codec(cid) != CODEC_DAG_PB)
		entry.fate = UNFINISHED_REFUSED;
	if (p->n == p->cap) {
		p->cap = 2 * p->cap + 16;
		p->list = xrealloc(p->list, p->cap * sizeof(*p->list));
	}
	p->list[p->n++] = entry;
}

static bool is_only_stored(const struct node *node, const struct bus_msg *msg)
{
	return msg->copy.desired && !journal_find(&node->journal, msg->cid);
}

static bool read_page(struct node *node, bool brief, struct bus_msg **msgs, size_t *n,
		      struct err *err)
{
	return cluster_sync(node->worker->options.cluster, node->peer_no,
			    cid_slice(&node->protection.after), PAGE, brief, NULL,
			    node->worker->mem, msgs, n, err);
}

/* A journal that is full leaves failed copies to the store. */
static bool list_page(struct node *node, struct err *err)
{
	struct protection *p = &node->protection;
	struct bus_msg *msgs;
	bool any = false;
	size_t n;

	if (!read_page(node, true, &msgs, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		any |= is_only_stored(node, &msgs[i]);
	if (any && !read_page(node, false, &msgs, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!cid_decode(msgs[i].cid, &p->after, err))
			return false;
		if (is_only_stored(node, &msgs[i]))
			add(node, &p->after, &msgs[i].copy, NULL);
	}
	p->is_listed = n < PAGE;
	if (!p->is_listed)
		return true;
	FOR_EACH_TASK (t, &node->journal)
		if (!t->pin.is_there || t->pin.probed != KUBO_RECURSIVE)
			add(node, &t->cid, &t->copy, t);
	return true;
}

/* ---- MFS ---- */

/* On the entry of `cid`, or with NULL on the directory. */
static bool call(struct node *node, enum kubo_kind kind, const struct cid *cid, struct err *err)
{
	const char *store_id = node->worker->store_id;
	char text[CID_TEXT_MAX] = "";

	assert(!node->gc.op);
	if (cid)
		cid_text(cid, 0, text);
	node->protection.is_clearing = !cid;
	return node_call(node,
			 (struct kubo_op){ .kind = kind,
					   .cid = text,
					   .name = arena_printf(node->worker->mem,
								"/pinfold-%s%s%.200s", store_id,
								cid ? "/" : "", text) },
			 &node->protection.op, err);
}

/* Decides about an entry just before it is made. */
static bool check_fate(struct node *node, struct unfinished *entry, struct err *err)
{
	const struct deny *denied = NULL;

	if (entry->fate != UNFINISHED_KEPT || entry->has_entry)
		return true;
	if (!protect_has_mfs(node))
		entry->fate = UNFINISHED_GIVEN_UP;
	else if (!cluster_denied(node->worker->options.cluster, &entry->cid, node->worker->mem,
				 &denied, err))
		return false;
	if (denied)
		entry->fate = UNFINISHED_GIVEN_UP;
	return true;
}

static bool search(struct node *node, const struct unfinished *entry, struct err *err)
{
	return node_call(node,
			 (struct kubo_op){ .kind = KUBO_DAG_FIND,
					   .cid = cid_string(&entry->cid).text,
					   .to_cid = cid_string(&node->protection.sought).text },
			 &node->protection.op, err);
}

static void end_search(struct protection *p)
{
	if (!p->is_sought_found)
		(void)snprintf(p->error, sizeof(p->error), "Kubo cannot decode the block %.100s",
			       cid_string(&p->sought).text);
	p->sought.len = 0;
}

static bool examine_suspect(struct node *node, struct err *err)
{
	struct protection *p = &node->protection;
	const enum kubo_kind kind = p->is_suspect_corrupt ? KUBO_BLOCK_RM : KUBO_DAG_EXPORT;
	const struct cid_string block = scrub_target(&p->suspect, PIN_DIRECT);

	return node_call(node, (struct kubo_op){ .kind = kind, .cid = block.text }, &p->op, err);
}

static bool write_next(struct node *node, struct err *err)
{
	struct protection *p = &node->protection;

	if (p->suspect.len > 0)
		return examine_suspect(node, err);
	for (; p->next < p->n; p->next++) {
		struct unfinished *entry = &p->list[p->next];

		if (!check_fate(node, entry, err))
			return false;
		if (entry->has_entry != (entry->fate == UNFINISHED_KEPT))
			return call(node, entry->has_entry ? KUBO_FILES_RM : KUBO_FILES_CP,
				    &entry->cid, err);
		if (entry->has_entry && p->sought.len > 0)
			return search(node, entry, err);
	}
	if (p->sought.len > 0)
		end_search(p);
	return true;
}

bool protect_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct protection *p = &node->protection;

	if (p->op || node->state != NODE_UP || node->gc.phase == GC_RUNNING)
		return true;
	if (!p->is_clear)
		return node_mono_us(node) < p->clear_at || call(node, KUBO_FILES_RM, NULL, err);
	if (node->gc.phase != GC_DRAINING || p->error[0])
		return true;
	if (!p->is_listed && !list_page(node, err))
		return false;
	if (p->is_listed)
		return write_next(node, err);
	*due_us = node_mono_us(node);
	return true;
}

static void note_error(struct protection *p, const struct kubo_done *done)
{
	task_join_error(p->error, "its unfinished content cannot be protected: ", done->text);
}

static void after_clearing(struct node *node, const struct kubo_done *done)
{
	struct protection *p = &node->protection;

	p->rm_refused = kubo_status_is_refusal(done->http_status);
	/* Old entries keep only more than is needed, so a collection does not wait for their removal. */
	p->is_clear = done->outcome == KUBO_OK || p->rm_refused || node->gc.phase == GC_DRAINING;
	if (!p->is_clear && p->clear_at == 0 && !node_trouble(done->outcome))
		log_warn("node %u cannot remove Pinfold's directory from its MFS: %s",
			 node->peer_no, done->text);
	p->clear_at = node_mono_us(node) + CLEAR_RETRY_US;
}

static void after_adding(struct node *node, struct unfinished *entry, const struct kubo_done *done)
{
	struct task *t = journal_find(&node->journal, cid_slice(&entry->cid));

	space_see(node, done->outcome);
	if (done->outcome == KUBO_OK || done->outcome == KUBO_ALREADY_PINNED) {
		entry->has_entry = true;
	} else if (kubo_status_is_refusal(done->http_status)) {
		node->protection.cp_refused = true;
	} else if (done->outcome == KUBO_NOT_LOCAL) {
		entry->fate = UNFINISHED_ABSENT;
	} else if (done->http_status == 500 && !node_trouble(done->outcome)) {
		/* One owner's content must not stop collections.  Kubo may fail after it has made the entry. */
		log_warn("node %u cannot protect unfinished content: %s", node->peer_no,
			 done->text);
		entry->fate = UNFINISHED_REFUSED;
		entry->has_entry = true;
	} else {
		note_error(&node->protection, done);
	}
	if (t)
		task_tell(node, t, EVENT(PROTECTED, .yes = entry->fate != UNFINISHED_REFUSED));
}

static void after_search(struct protection *p, bool found)
{
	p->is_sought_found |= found;
	if (found)
		p->list[p->next].fate = UNFINISHED_UNDECODABLE;
	else
		p->next++;
}

static void after_examining(struct node *node, const struct kubo_done *done)
{
	struct protection *p = &node->protection;

	p->is_suspect_corrupt = done->kind == KUBO_DAG_EXPORT && done->outcome == KUBO_CORRUPT;
	if (p->is_suspect_corrupt)
		return;
	if (done->kind == KUBO_BLOCK_RM && done->outcome == KUBO_OK && done->found) {
		log_warn("node %u has deleted the corrupt block %s of unfinished content",
			 node->peer_no, cid_string(&p->suspect).text);
		p->n_dropped++;
		node->scrub.state.corrupt_blocks++;
		node->scrub.changed = true;
		scrub_note_corrupt(node, true);
	} else if (unfinished_blame(p->list, p->n) == 0) {
		p->sought = p->suspect;
	}
	p->suspect.len = 0;
}

void protect_done(struct node *node, const struct kubo_done *done)
{
	struct protection *p = &node->protection;

	p->op = 0;
	if (p->is_clearing)
		after_clearing(node, done);
	else if (p->next == p->n) /* it was reset meanwhile */
		return;
	else if (p->suspect.len > 0)
		after_examining(node, done);
	else if (done->kind == KUBO_DAG_FIND)
		after_search(p, done->found);
	else if (done->kind == KUBO_FILES_CP)
		after_adding(node, &p->list[p->next], done);
	else if (done->outcome == KUBO_OK)
		p->list[p->next].has_entry = false;
	else
		note_error(p, done);
}

bool protect_is_ready(const struct node *node)
{
	const struct protection *p = &node->protection;

	return p->is_listed && p->next == p->n && !p->op;
}

/* ---- after a collection ---- */

/* Fetches have gone on while the node drained. */
static void refresh(struct node *node)
{
	struct protection *p = &node->protection;

	for (size_t i = 0; i < p->n; i++) {
		const struct task *t = journal_find(&node->journal, cid_slice(&p->list[i].cid));

		if (!t)
			continue;
		p->list[i].bytes = t->partial.facts.bytes;
		p->list[i].failure = t->partial.facts.limit == FETCH_LIMIT_NONE
					     ? (enum copy_failure)t->copy.failure
					     : FAILURE_NO_SPACE;
	}
	p->next = 0;
}

bool protect_drop_undecodable(struct node *node, const char *block)
{
	struct protection *p = &node->protection;
	bool any_entry = false;
	struct cid cid;

	refresh(node);
	for (size_t i = 0; i < p->n; i++)
		any_entry |= p->list[i].has_entry;
	p->is_sought_found = false;
	if (!any_entry || !block || !cid_parse(slice_str(block), &cid, NULL, &(struct err){ 0 }))
		return unfinished_blame(p->list, p->n) > 0;
	if (p->n_dropped < DROPS_MAX)
		p->suspect = cid;
	else if (unfinished_blame(p->list, p->n) == 0)
		p->sought = cid;
	return true;
}

bool protect_give_way(struct node *node, uint64_t bytes)
{
	struct protection *p = &node->protection;
	struct allowance allowance;
	uint64_t freed = 0;
	bool any = false;

	refresh(node);
	unfinished_sort(p->list, p->n);
	for (size_t i = 0; i < p->n && freed < bytes; i++) {
		struct unfinished *entry = &p->list[i];
		const struct task *t = journal_find(&node->journal, cid_slice(&entry->cid));

		if (!entry->has_entry || (entry->had_task && !t))
			continue;
		/* A healthy fetch that fits would never end.  If it does not fit, it fails and gives way then. */
		if (t && t->fetch.was_interrupted)
			continue;
		if (!may_give_way(node, &entry->cid, 0, &allowance))
			continue;
		entry->fate = UNFINISHED_GIVEN_UP;
		freed += entry->bytes;
		any = true;
	}
	return any;
}

static bool report_collected(struct node *node, const struct unfinished *entry, struct err *err)
{
	struct task *t;

	if (entry->fate == UNFINISHED_ABSENT && entry->bytes == 0)
		return true;
	t = journal_find(&node->journal, cid_slice(&entry->cid));
	if (!entry->had_task && !node_load_task(node, &entry->cid, &t, err))
		return false;
	if (!t || !t->copy.desired || copy_state(&t->copy) == COPY_PINNED)
		return true;
	if (t->partial.facts.bytes > 0)
		log_info("garbage collection on node %u has deleted up to %s of the unfinished "
			 "content %s",
			 node->peer_no,
			 size_text((double)t->partial.facts.bytes, node->worker->mem),
			 cid_string(&entry->cid).text);
	return task_send(node, t, EVENT(DELETED, .yes = entry->fate == UNFINISHED_UNDECODABLE),
			 err);
}

void protect_collected(struct node *node)
{
	struct protection *p = &node->protection;
	struct err err;

	for (size_t i = 0; i < p->n; i++) {
		if (p->list[i].fate == UNFINISHED_KEPT || p->list[i].is_reported)
			continue;
		p->list[i].is_reported = true;
		if (!report_collected(node, &p->list[i], &err))
			log_err(LOG_WARN, &err,
				"cannot report that unfinished content was collected");
	}
}

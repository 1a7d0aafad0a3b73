#include "kubo/dag_reader.h"

#include <assert.h>
#include <stdio.h>

#include "base/alloc.h"
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "dag/open_links.h"
#include "kubo/classify.h"
#include "model/root_block.h"

enum call {
	CALL_NONE,
	CALL_EXPORT,
	CALL_BLOCK,
	CALL_CHECK, /* of a block whose hash function only Kubo has */
	CALL_LINKS, /* of a block that was given, as DAG-CBOR */
};

struct dag_reader {
	struct dag_reader_options options;
	struct open_links *links;
	struct dag_read step;

	enum call call;
	char command[CID_TEXT_MAX + 80];
	struct car_blocks reply; /* only an export and a check are CARs */
	bool has_ended, has_failed;
	size_t export_depth;  /* of its root */
	bool export_has_root; /* it was given */
	uint64_t credit;      /* for the cost of repetitions */

	struct wanted { /* what is known of the next open link */
		bool is_read_alone;
		bool has_mismatched;
		bool was_given; /* but its links are not known yet */
		size_t size;
	} wanted;
	struct cid inlined; /* holds the block that was given, if that is inline */
};

struct dag_reader *dag_reader_new(const struct dag_reader_options *options)
{
	struct dag_reader *r = xmalloc(sizeof(*r));

	*r = (struct dag_reader){ .options = *options,
				  .links = open_links_new(&options->root, options->salt),
				  .credit = DAG_EXPORT_REPEATS };
	return r;
}

void dag_reader_free(struct dag_reader *r)
{
	if (!r)
		return;
	open_links_free(r->links);
	car_blocks_free(&r->reply);
	xfree(r);
}

struct buf *dag_reader_input(struct dag_reader *r)
{
	return car_blocks_input(&r->reply);
}

void dag_reader_end_call(struct dag_reader *r, const char *error)
{
	assert(r->call != CALL_NONE);
	r->has_ended = true;
	r->has_failed = error != NULL;
	(void)snprintf(r->step.text, sizeof(r->step.text), "%s", error ? error : "");
}

bool dag_reader_is_exporting(const struct dag_reader *r)
{
	return r->call == CALL_EXPORT;
}

void dag_reader_retry(struct dag_reader *r)
{
	r->call = CALL_NONE;
	r->wanted.has_mismatched = false;
}

void dag_reader_skip(struct dag_reader *r)
{
	assert(r->call == CALL_NONE);
	open_links_skip(r->links);
	r->wanted = (struct wanted){ 0 };
}

bool dag_reader_has_met(const struct dag_reader *r, const struct cid *cid)
{
	return open_links_has_met(r->links, cid);
}

const struct cid *dag_reader_wanted(struct dag_reader *r)
{
	const struct open_link *link = open_links_next(r->links);

	return link ? &link->cid : NULL;
}

/* ---- steps ---- */

/* Each of these returns true, as do the functions below once they have set a step. */

static bool set_step(struct dag_reader *r, enum dag_read_kind kind)
{
	r->step.kind = kind;
	return true;
}

static bool make_call(struct dag_reader *r, enum call call, const struct cid *cid)
{
	static const char *const commands[][2] = {
		[CALL_EXPORT] = { "dag/export?offline=true&local-only=true&" },
		[CALL_BLOCK] = { "block/get?offline=true&", "block/get?" },
		[CALL_CHECK] = { "dag/export?offline=true&", "dag/export?" },
		[CALL_LINKS] = { "dag/get?offline=true&output-codec=dag-cbor&" },
	};
	const bool is_online = r->options.fetches && commands[call][1];

	(void)snprintf(r->command, sizeof(r->command), "%sarg=%s", commands[call][is_online],
		       cid_string(cid).text);
	r->call = call;
	r->has_ended = r->has_failed = false;
	r->reply = (struct car_blocks){ .in = r->reply.in };
	r->reply.in.len = 0;
	r->step.command = r->command;
	return set_step(r, DAG_READ_CALL);
}

/* `why` follows the block's CID.  If it is NULL, the text is Kubo's. */
static bool fail(struct dag_reader *r, const struct cid *cid, enum kubo_outcome outcome,
		 const char *why)
{
	if (why)
		(void)snprintf(r->step.text, sizeof(r->step.text), "block %.120s %s",
			       cid_string(cid).text, why);
	r->step.block = (struct car_block){ .cid = *cid };
	r->step.outcome = outcome;
	r->step.is_unreadable = false;
	r->call = CALL_NONE;
	return set_step(r, DAG_READ_FAILED);
}

/* These calls decode nothing, so an unknown error comes from the block store. */
static bool fail_as_kubo(struct dag_reader *r, const struct cid *cid)
{
	const enum kubo_outcome outcome = kubo_classify(500, r->step.text);
	const bool is_unreadable =
		outcome == KUBO_UNKNOWN && !kubo_export_has_panicked(r->step.text);

	fail(r, cid, is_unreadable ? KUBO_NOT_LOCAL : outcome, NULL);
	r->step.is_unreadable = is_unreadable;
	return true;
}

static bool give(struct dag_reader *r, const struct cid *cid, struct slice block)
{
	const uint64_t codec = r->options.only_root ? CODEC_RAW : cid_codec(cid);
	const bool are_links_known = r->options.only_root || block_links_are_known(cid);

	r->step.block = (struct car_block){ .cid = *cid, .data = block };
	r->wanted = (struct wanted){ 0 };
	if (!are_links_known || !open_links_enter(r->links, block.len, codec, block))
		r->wanted = (struct wanted){ .was_given = true, .size = block.len };
	r->credit += block.len + OPEN_LINKS_BLOCK_COST;
	if (r->credit > DAG_EXPORT_REPEATS)
		r->credit = DAG_EXPORT_REPEATS;
	return set_step(r, DAG_READ_BLOCK);
}

/* ---- the next link ---- */

static bool is_exported(const struct dag_reader *r, const struct open_link *link)
{
	return r->call == CALL_EXPORT && (link->depth > r->export_depth || !r->export_has_root);
}

static const struct open_link *next_link(struct dag_reader *r)
{
	const struct open_link *link;

	while ((link = open_links_next(r->links)) && link->is_repeated && !r->options.repeats) {
		if (is_exported(r, link) && link->cost > r->credit)
			r->call = CALL_NONE;
		else if (is_exported(r, link))
			r->credit -= link->cost;
		open_links_skip(r->links);
	}
	return link;
}

/* An inline root is read like any other, so that each read asks the node. */
static bool give_inline(struct dag_reader *r, const struct open_link *link)
{
	struct slice block;

	if (link->depth == 0 || r->wanted.was_given || !block_is_inline(&link->cid, &block))
		return false;
	r->inlined = link->cid;
	return block_is_inline(&r->inlined, &block) && give(r, &r->inlined, block);
}

static bool is_worth_exporting(const struct dag_reader *r, const struct open_link *link)
{
	if (r->options.only_root || r->options.by_blocks)
		return false;
	return !r->wanted.is_read_alone && !link->is_repeated && block_may_have_links(&link->cid);
}

static bool begin_call(struct dag_reader *r, const struct open_link *link)
{
	const struct cid raw = root_block_raw(&link->cid);
	struct cid parent;

	if (r->wanted.was_given)
		return make_call(r, CALL_LINKS, &link->cid);
	if (!block_can_check(&link->cid) && root_block_parent(&raw, &parent))
		return make_call(r, CALL_CHECK, &parent);
	if (!block_can_check(&link->cid) || !is_worth_exporting(r, link))
		return make_call(r, CALL_BLOCK, &link->cid);
	r->export_depth = link->depth;
	r->export_has_root = false;
	return make_call(r, CALL_EXPORT, &link->cid);
}

/* ---- replies; false: the call is of no further use ---- */

static bool can_use_export(const struct dag_reader *r, const struct open_link *link)
{
	if (r->wanted.was_given || link->is_repeated)
		return false;
	return block_can_check(&link->cid) && link->depth - r->export_depth <= DAG_EXPORT_DEPTH_MAX;
}

static bool read_export(struct dag_reader *r, const struct open_link *link)
{
	struct car_block block;
	struct slice inlined;
	struct err ignored;
	bool taken;

	/* It has sent all that was wanted.  Waiting for its end keeps the connection open. */
	if (!link || !is_exported(r, link))
		return !r->has_ended && !car_blocks_has_rest(&r->reply) &&
		       set_step(r, DAG_READ_INPUT);
	if (!can_use_export(r, link))
		return false;
	while (car_blocks_take(&r->reply, &block, &taken, &ignored)) {
		if (!taken && !r->has_ended)
			return set_step(r, DAG_READ_INPUT);
		if (!taken)
			break;
		if (cid_eq(&block.cid, &link->cid) && block_matches(&block.cid, block.data)) {
			r->export_has_root = true;
			return give(r, &block.cid, block.data);
		}
		if (!block_is_inline(&block.cid, &inlined) &&
		    !open_links_has_met(r->links, &block.cid))
			break;
	}
	r->wanted.is_read_alone = true;
	return false;
}

/* A proxy can pass a broken reply on as a short one, so a block is corrupt only if it is wrong twice. */
static bool read_block(struct dag_reader *r, const struct cid *cid)
{
	const struct slice block = buf_slice(&r->reply.in);

	if (r->has_failed)
		return fail_as_kubo(r, cid);
	if (block_matches(cid, block)) {
		r->call = CALL_NONE;
		return give(r, cid, block);
	}
	if (r->wanted.has_mismatched)
		return fail(r, cid, KUBO_CORRUPT, "does not match its hash");
	if (!block_can_check(cid))
		return fail(r, cid, KUBO_BAD_REQUEST, "has a hash that is too long to be checked");
	r->wanted.has_mismatched = true;
	return make_call(r, CALL_BLOCK, cid);
}

/* Kubo checks a block just after it has sent it, and its error is a trailer, which a proxy may drop.  So the proof is the
 * inline block that follows.  Only a Kubo that leaves out inline blocks is taken at its word. */
static bool read_check(struct dag_reader *r, const struct cid *cid)
{
	struct car_block block, found = { 0 };
	bool taken, has_inline = false, is_proven = false;
	struct slice inlined;
	struct err ignored;

	if (r->has_failed)
		return fail_as_kubo(r, cid);
	while (car_blocks_take(&r->reply, &block, &taken, &ignored) && taken) {
		const bool is_inline = block_is_inline(&block.cid, &inlined);

		has_inline |= is_inline;
		is_proven |= is_inline && found.cid.len > 0;
		if (!is_inline)
			found = block;
	}
	if (found.cid.len > 0 && (is_proven || !has_inline)) {
		r->call = CALL_NONE;
		return give(r, cid, found.data);
	}
	r->wanted.has_mismatched = true; /* unless the block is missing */
	return make_call(r, CALL_BLOCK, cid);
}

static bool read_links(struct dag_reader *r, const struct cid *cid)
{
	if (r->has_failed)
		return fail(r, cid, kubo_classify(500, r->step.text), NULL);
	if (!open_links_enter(r->links, r->wanted.size, CODEC_DAG_CBOR, buf_slice(&r->reply.in)))
		return fail(r, cid, KUBO_UNKNOWN, "has links that cannot be decoded");
	r->wanted = (struct wanted){ 0 };
	return false;
}

static bool read_reply(struct dag_reader *r, const struct open_link *link)
{
	if (r->call == CALL_EXPORT)
		return read_export(r, link);
	if (r->reply.in.len > CAR_BLOCK_MAX)
		return fail(r, &link->cid, KUBO_BAD_REQUEST, "is larger than 32 MiB");
	if (!r->has_ended)
		return set_step(r, DAG_READ_INPUT);
	if (r->call == CALL_BLOCK)
		return read_block(r, &link->cid);
	return r->call == CALL_CHECK ? read_check(r, &link->cid) : read_links(r, &link->cid);
}

static bool take_step(struct dag_reader *r)
{
	const struct open_link *link = next_link(r);

	if (link && give_inline(r, link))
		return true;
	if (r->call == CALL_NONE)
		return link ? begin_call(r, link) : set_step(r, DAG_READ_END);
	if (read_reply(r, link))
		return true;
	r->call = CALL_NONE;
	return false;
}

const struct dag_read *dag_reader_next(struct dag_reader *r)
{
	while (!take_step(r))
		continue;
	return &r->step;
}

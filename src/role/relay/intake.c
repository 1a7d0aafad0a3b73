#include "role/relay/intake.h"

#include "content/block_stream.h"
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "kubo/classify.h"
#include "service/deny.h"

#define REVIEW_US (3 * US_PER_S)

static bool stop(struct intake *in, const struct err *err)
{
	if (in->failure.code == ERR_NONE)
		in->failure = *err;
	return false;
}

static bool offer_block(struct intake *in, const struct cid *cid, struct err *err)
{
	const struct delivery *d = in->delivery;
	const struct bus_msg msg = { .topic = BUS_PIN_CONFIRM,
				     .cid = cid_slice(cid),
				     .peer_no = d->target,
				     .confirm = { .token = CONFIRM_UNASKED,
						  .sender = d->target,
						  .kind = CONFIRM_PRESENT,
						  .check = CONFIRM_BLOCK } };

	return bus_publish(d->options->bus, &msg, 1, err) || stop(in, err);
}

static bool send_news(struct intake *in, struct delivery_news news, uint64_t *granted,
		      struct err *err)
{
	if (!node_import_flush(&in->import, err))
		return stop(in, err);
	news.cid = in->delivery->cid;
	news.dag_bytes = in->dag_bytes;
	news.new_bytes = in->new_bytes - in->reported_bytes;
	news.pause_us = in->pause_us;
	in->reported_bytes = in->new_bytes;
	in->pause_us = 0;
	if (news.new_bytes == 0 && news.pause_us == 0 && !(news.asks || news.is_whole))
		return true;
	return node_link_deliver(in->import.link, &news, granted, err) || stop(in, err);
}

bool intake_flush(struct intake *in, bool is_whole, struct err *err)
{
	const struct delivery_news news = { .is_whole = is_whole && in->failure.code == ERR_NONE };

	return send_news(in, news, &(uint64_t){ 0 }, err);
}

bool intake_ask(struct intake *in, uint64_t next_bytes, struct err *err)
{
	uint64_t granted = 0;

	if (!send_news(in, (struct delivery_news){ .asks = true, .next_bytes = next_bytes },
		       &granted, err))
		return false;
	in->granted_bytes = in->new_bytes + granted;
	in->allowance = in->dag_bytes + granted;
	if (granted > 0)
		return true;
	err_set(err, ERR_EXHAUSTED,
		"the node accepts no more blocks now, for example because of the quota or its "
		"room");
	return stop(in, err);
}

/* A gateway may be as slow as it likes, and a later attempt goes on with what has arrived. */
static bool review_fetch(struct intake *in, int64_t now_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct delivery *d = in->delivery;
	struct relay_demand demand;
	struct cid_view view;

	in->has_yielded = now_us - in->turn_began_at >= d->turn_us && d->has_rival(d->rival_ctx);
	if (in->has_yielded)
		return err_set(err, ERR_CANCELED, "it is another owner's turn");
	if (!delivery_takes_blocks(d->options->nodes, d->target))
		return err_set(err, ERR_CANCELED,
			       "the node is down, collects garbage or cannot write");
	if (!delivery_view(d, mem, &view, err))
		return false;
	demand = relay_demand_of(&view, mem);
	return relay_same_gateways(&demand, in->fetched_for) ||
	       err_set(err, ERR_CANCELED, "the origins have changed");
}

static bool review(struct intake *in, struct err *err)
{
	const struct relay_options *o = in->delivery->options;
	const int64_t now_us = clock_mono_us(o->docs.clock);
	const bool is_first = in->review_at == 0;
	bool waits;

	if (atomic_load(o->stopping))
		return err_set(err, ERR_CANCELED, "the server is stopping");
	if (now_us < in->review_at)
		return true;
	in->review_at = now_us + REVIEW_US;
	if (is_first) {
		in->turn_began_at = now_us;
		return true;
	}
	/* Kubo stores blocks in large batches, and its worker would take a slow transfer for a stall. */
	if (!intake_flush(in, false, err) || !delivery_waits(in->delivery, in->mode, &waits, err))
		return false;
	if (!waits)
		return err_set(err, ERR_CANCELED, "the copy no longer waits for blocks");
	return !in->fetched_for || review_fetch(in, now_us, err);
}

bool intake_goes_on(struct intake *in, struct err *err)
{
	return review(in, err) || stop(in, err);
}

enum block_state { BLOCK_GOOD, BLOCK_MISSING, BLOCK_CORRUPT };

static bool keep_bytes(void *out, const struct car_block *block, struct err *err UNUSED)
{
	buf_add_slice(out, block->data);
	return true;
}

static bool read_local(struct intake *in, const struct cid *cid, struct buf *out,
		       enum block_state *state, struct err *err)
{
	struct node_link *link = in->import.link;
	uint64_t size = 0;
	bool ok;

	out->len = 0;
	if (!in->is_repair && !block_may_have_links(cid))
		ok = block_stat(link, cid, &size, err);
	else if (block_can_check(cid))
		ok = block_read(link, cid, out, err);
	else
		ok = node_export(link, cid, PIN_DIRECT,
				 (struct block_sink){ .put = keep_bytes, .ctx = out }, err);
	if (ok) {
		in->dag_bytes += size + out->len;
		*state = BLOCK_GOOD;
		return true;
	}
	*state = kubo_classify(500, err->text) == KUBO_NOT_LOCAL ? BLOCK_MISSING : BLOCK_CORRUPT;
	return node_export_shows_damage(err) || stop(in, err);
}

bool intake_find(struct intake *in, const struct cid *cid, struct buf *out, bool *has,
		 struct err *err)
{
	struct clock *clock = in->delivery->options->docs.clock;
	enum block_state state;
	int64_t began_at;

	if (!intake_goes_on(in, err))
		return false;
	began_at = clock_mono_us(clock);
	if (!read_local(in, cid, out, &state, err))
		return false;
	*has = state == BLOCK_GOOD;
	/* Each turn begins with a walk of what has arrived, which may take longer than the turn. */
	if (*has)
		in->turn_began_at += clock_mono_us(clock) - began_at;
	return in->dag_bytes <= in->allowance || intake_ask(in, 0, err);
}

/* Kubo never overwrites a block, and a worker deletes a corrupt one only if a good one exists (rule R17). */
static bool vouch(struct intake *in, const struct cid *cid, struct err *err)
{
	return !block_can_check(cid) || offer_block(in, cid, err);
}

static bool screen(struct intake *in, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct deny *denied;

	if (!deny_find(in->delivery->options->docs.store, cid, mem, &denied, err))
		return false;
	if (!denied)
		return true;
	in->met_denied_block = true;
	return err_set(err, ERR_DENIED, "the block %s is on the deny list", cid_string(cid).text);
}

/* Blocks that were already on the node use the grant up too, because they count towards the quota. */
static bool is_granted(const struct intake *in, uint64_t bytes)
{
	return in->new_bytes + bytes <= in->granted_bytes && in->dag_bytes + bytes <= in->allowance;
}

bool intake_put(void *intake, const struct car_block *block, struct err *err)
{
	CLEANUP(buf_free) struct buf local = { 0 };
	enum block_state state = BLOCK_MISSING;
	struct intake *in = intake;

	if (!intake_goes_on(in, err))
		return false;
	if (in->screens_blocks && !screen(in, &block->cid, err))
		return stop(in, err);
	if (in->is_repair && !read_local(in, &block->cid, &local, &state, err))
		return false;
	if (state != BLOCK_MISSING)
		return state == BLOCK_GOOD || vouch(in, &block->cid, err);
	if (!is_granted(in, block->data.len) && !intake_ask(in, block->data.len, err))
		return false;
	in->dag_bytes += block->data.len;
	in->new_bytes += block->data.len;
	return node_import_put(&in->import, block, err) || stop(in, err);
}

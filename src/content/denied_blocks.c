#include "content/denied_blocks.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/jobs.h"
#include "base/log.h"
#include "base/wakeup.h"
#include "content/root_pin.h"
#include "kubo/classify.h"
#include "model/varint.h"
#include "service/deny.h"
#include "service/node_checks.h"

#define PAUSE_FACTOR   9 /* so that the removals take a tenth of the time */
#define RETRY_US       US_PER_MIN
#define RECORD_LIFE_US (90 * US_PER_DAY)

struct denied_blocks {
	struct documents docs;
	struct nodes *nodes;
	struct wakeup wakeup;
	atomic_bool has_news; /* a record was added since this pass began */

	/* Of the thread. */
	struct buf after;                     /* the last key of this pass; empty between passes */
	bool has_failed;                      /* in this pass */
	int64_t pause_until_us, next_pass_us; /* mono */
};

struct denied_blocks *denied_blocks_new(struct documents docs, struct nodes *nodes)
{
	struct denied_blocks *d = xcalloc(1, sizeof(*d));

	d->docs = docs;
	d->nodes = nodes;
	wakeup_init(&d->wakeup);
	return d;
}

void denied_blocks_free(struct denied_blocks *d)
{
	if (!d)
		return;
	wakeup_deinit(&d->wakeup);
	buf_free(&d->after);
	xfree(d);
}

void denied_blocks_knock(void *denied_blocks)
{
	wakeup_knock(&((struct denied_blocks *)denied_blocks)->wakeup);
}

static struct doc_name record_name(struct slice key)
{
	return (struct doc_name){ .kind = DOCUMENT_DENIED_BLOCK,
				  .scope = SLICE_LIT("all"),
				  .key = key };
}

bool denied_blocks_add(struct denied_blocks *d, uint32_t peer_no, const struct cid *cid,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();
	const char *key = arena_printf(mem, "%" PRIu32 " %s", peer_no, cid_string(cid).text);

	if (!d)
		return true;
	if (!documents_put(&d->docs, record_name(slice_str(key)), body,
			   clock_wall_us(d->docs.clock) + RECORD_LIFE_US, err))
		return false;
	atomic_store(&d->has_news, true);
	denied_blocks_knock(d);
	return true;
}

/* ---- one block on one node ---- */

struct removal {
	struct denied_blocks *all;
	uint32_t peer_no;
	struct cid cid;
	struct node_link *link;
	struct arena *mem;
	bool is_in_use; /* by a pin or by MFS */
	bool is_stuck;  /* the failure will not pass by itself */
	struct cid mfs_root;
};

static bool find_pin_of(struct removal *r, const struct cid *cid, struct err *err)
{
	struct clock *clock = r->all->docs.clock;
	const int64_t began_us = clock_mono_us(clock);

	if (r->is_in_use)
		return true;
	r->is_in_use = node_ask(r->link,
				arena_printf(r->mem, "pin/ls?offline=true&type=all&arg=%s",
					     cid_string(cid).text),
				ROOT_PIN_IDLE_US, NULL, NULL, err);
	if (r->is_in_use)
		return true;
	if (err->code != ERR_INVALID ||
	    kubo_classify(500, exchange_error_text(err)) != KUBO_NOT_PINNED)
		return false;
	r->is_stuck = clock_mono_us(clock) - began_us > ROOT_REMOVE_BLOCK_US;
	return !r->is_stuck || err_set(err, ERR_UNAVAILABLE,
				       "the node has so many pins that block/rm would stop its "
				       "pinning for too long");
}

static bool find_pin(struct removal *r, struct err *err)
{
	static const uint64_t codecs[] = { CODEC_DAG_PB, CODEC_RAW, CODEC_DAG_CBOR,
					   CODEC_DAG_JSON };
	const struct slice multihash = cid_multihash(&r->cid);

	if (!find_pin_of(r, &r->cid, err))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(codecs); i++) {
		uint8_t bytes[1 + VARINT_MAX + CID_MAX] = { 1 };
		const size_t head = 1 + varint_put(codecs[i], bytes + 1);
		struct cid aliases[2];
		size_t n;

		memcpy(bytes + head, multihash.ptr, multihash.len);
		if (!cid_decode(SLICE_OF(bytes, head + multihash.len), &aliases[0], err))
			return false;
		n = cid_other_version(&aliases[0], &aliases[1]) ? 2 : 1;
		for (size_t k = 0; k < n; k++)
			if (!cid_eq(&aliases[k], &r->cid) && !find_pin_of(r, &aliases[k], err))
				return false;
	}
	return true;
}

static void take_mfs_root(void *removal, const json_t *object)
{
	struct removal *r = removal;

	if (!cid_parse(json_slice(json_object_get(object, "Hash")), &r->mfs_root, NULL,
		       &(struct err){ 0 }))
		r->mfs_root.len = 0;
}

static void take_mfs_block(void *removal, const struct cid *cid)
{
	struct removal *r = removal;

	r->is_in_use |= slice_eq(cid_multihash(cid), cid_multihash(&r->cid));
}

static bool find_in_mfs(struct removal *r, struct err *err)
{
	if (!node_ask(r->link, NODE_STAT_MFS, ROOT_PIN_IDLE_US, take_mfs_root, r, err))
		return false;
	if (r->mfs_root.len == 0)
		return err_set(err, ERR_INVALID, "the node does not name the root of its MFS");
	take_mfs_block(r, &r->mfs_root);
	return root_list_blocks(r->link, &r->mfs_root, take_mfs_block, r, err) || r->is_in_use ||
	       err_wrap(err, "cannot search the node's MFS");
}

static bool remove_from_node(struct removal *r, struct err *err)
{
	uint32_t sharer;
	bool has;

	if (!root_has_block(r->link, &r->cid, &has, err))
		return false;
	if (!has)
		return true;
	if (!node_sharer_read(&r->all->docs, r->peer_no, &sharer, err))
		return false;
	r->is_stuck = sharer != 0;
	if (r->is_stuck)
		return err_set(err, ERR_UNAVAILABLE,
			       "node %" PRIu32 " shares the block store, and may have pinned it",
			       sharer);
	if (!find_in_mfs(r, err) || !find_pin(r, err))
		return false;
	if (r->is_in_use)
		return true;
	if (!root_remove_block(r->link, &r->cid, err))
		return false;
	log_info("node %" PRIu32 " has deleted the denied block %s of a refused upload", r->peer_no,
		 cid_string(&r->cid).text);
	return true;
}

/* It also succeeds if the node or the deny entry is gone. */
static bool remove_block(struct removal *r, struct err *err)
{
	struct store *store = r->all->docs.store;
	CLEANUP(node_link_free) struct node_link *link = NULL;
	const struct deny *entry;
	struct peer_row *peers;
	bool is_member = false;
	size_t n;

	if (!deny_find(store, &r->cid, r->mem, &entry, err) ||
	    !store_peers(store, r->mem, &peers, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		is_member |= peers[i].peer_no == r->peer_no && peers[i].wish != PEER_FORGOTTEN;
	if (!entry || !is_member)
		return true;
	r->link = link = nodes_link(r->all->nodes, r->peer_no, NODE_READ);
	if (!link)
		return err_set(err, ERR_UNAVAILABLE, "no worker manages the node");
	return remove_from_node(r, err);
}

/* ---- the passes over all records ---- */

static bool handle_record(struct denied_blocks *d, const char *key, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char *cid;
	struct removal r = { .all = d, .peer_no = (uint32_t)strtoul(key, &cid, 10), .mem = mem };
	struct job_run run = { .job = JOB_DENIED_BLOCK, .peer = r.peer_no };
	struct err why = { 0 };
	bool ok;

	run.subject = slice_str(cid + (*cid == ' '));
	ok = cid_parse(run.subject, &r.cid, NULL, &why) && remove_block(&r, &why);
	run.at_once = !ok && (r.is_stuck || why.code == ERR_DENIED);
	/* Another server may remove the block, and this one then stops reporting it. */
	run.keep_us = US_PER_H;
	if (jobs_report(store_jobs(d->docs.store), run, ok, &why))
		return documents_delete(&d->docs, record_name(slice_str(key)), &(bool){ false },
					err);
	d->has_failed = true;
	return true;
}

static bool continue_pass(struct denied_blocks *d, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const int64_t began_us = clock_mono_us(d->docs.clock);
	const char *key;
	int64_t now_us;
	bool ok;

	if (!documents_list(&d->docs, record_name(buf_slice(&d->after)), 1, &page, err))
		return false;
	key = json_object_iter_key(json_object_iter(page));
	d->after.len = 0;
	if (!key) {
		d->next_pass_us = d->has_failed ? began_us + RETRY_US : INT64_MAX;
		d->has_failed = false;
		return true;
	}
	buf_add_str(&d->after, key);
	ok = handle_record(d, key, err);
	now_us = clock_mono_us(d->docs.clock);
	d->pause_until_us = now_us + PAUSE_FACTOR * (now_us - began_us);
	d->has_failed |= !ok;
	return ok;
}

static int64_t due_time(const struct denied_blocks *d)
{
	return d->pause_until_us > d->next_pass_us ? d->pause_until_us : d->next_pass_us;
}

bool denied_blocks_step(void *denied_blocks, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct denied_blocks *d = denied_blocks;
	bool ok = true;

	wakeup_wait(&d->wakeup, until_us);
	if (d->after.len == 0 && atomic_exchange(&d->has_news, false))
		d->next_pass_us = 0;
	if (due_time(d) <= clock_mono_us(d->docs.clock))
		ok = continue_pass(d, err);
	*due_us = d->after.len == 0 && atomic_load(&d->has_news) ? 0 : due_time(d);
	return ok;
}

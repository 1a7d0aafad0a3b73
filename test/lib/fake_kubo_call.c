#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kubo/self_tests.h"
#include "lib/fake_kubo_world.h"

static int64_t after(int64_t time_us, int64_t wait_us)
{
	return wait_us <= 0 || time_us > INT64_MAX - wait_us ? INT64_MAX : time_us + wait_us;
}

static struct fake_node *node_of(const struct call *call)
{
	return &call->client->fake->nodes[call->node];
}

static int64_t way_us(const struct call *call)
{
	const struct fake_kubo_knobs *knobs = &node_of(call)->knobs;
	int64_t jitter = knobs->jitter_us;

	if (jitter > 0)
		jitter = (int64_t)rand_below(call->client->fake->rand, (uint64_t)jitter + 1);
	return knobs->latency_us + jitter;
}

void call_free(struct call *call)
{
	if (!call)
		return;
	arena_free(call->mem);
	xfree(call);
}

/* How far a fetch has come at `now_us`. */
struct kubo_progress call_progress(const struct call *call, int64_t now_us)
{
	struct content c = content_of(&call->client->fake->contents, call->op.cid);
	uint64_t blocks = 0;

	if (call->state != CALL_FETCHING || c.is_large)
		return call->done.progress;
	if (call->fetch_us > 0)
		blocks = (uint64_t)((double)(now_us - call->fetch_from_us) * (double)c.blocks /
				    (double)call->fetch_us);
	if (blocks > c.blocks)
		blocks = c.blocks;
	return (struct kubo_progress){ blocks, blocks * (c.size_bytes / c.blocks) };
}

static void leave_state(struct call *call)
{
	if (call->op.kind == KUBO_PIN_ADD && call->state == CALL_FETCHING)
		node_of(call)->seen.adds--;
}

void call_end(struct call *call, enum kubo_outcome outcome, int status, const char *text,
	      int64_t now_us)
{
	if (call->op.kind == KUBO_PIN_ADD)
		call->done.progress = call_progress(call, now_us);
	leave_state(call);
	call->state = CALL_ENDED;
	call->next_us = call->give_up_us = INT64_MAX;
	call->done.outcome = outcome;
	call->done.http_status = status;
	call->done.took_us = now_us - call->started_us;
	snprintf(call->done.text, sizeof(call->done.text), "%s", text);
}

/* The node is finished; its answer is under way. */
static void answer(struct call *call, enum kubo_outcome outcome, int status, const char *text,
		   int64_t now_us)
{
	leave_state(call);
	call->state = CALL_ANSWERED;
	call->next_us = now_us + way_us(call);
	call->done.outcome = outcome;
	call->done.http_status = status;
	snprintf(call->done.text, sizeof(call->done.text), "%s", text);
}

static void answer_ok(struct call *call, int64_t now_us)
{
	answer(call, KUBO_OK, 200, "", now_us);
}

/* A direct pin over a recursive one is refused: asked when the root block is there. */
static bool refuse_direct(struct call *call, int64_t now_us)
{
	const struct kubo_pin *pin = fake_node_pin(node_of(call), call->op.cid);

	if (call->op.type != KUBO_DIRECT || !pin || pin->type != KUBO_RECURSIVE)
		return false;
	answer(call, KUBO_ALREADY_PINNED, 500, "already pinned recursively", now_us);
	return true;
}

static void finish_add(struct call *call, int64_t now_us)
{
	struct content c = content_of(&call->client->fake->contents, call->op.cid);
	struct item *item = fake_node_item(node_of(call), call->op.cid);

	if (refuse_direct(call, now_us))
		return;
	item->local |= !c.is_large || call->op.type == KUBO_RECURSIVE;
	if (item->local || item->arrived == 0)
		item->arrived = !item->local;
	if (item->damage == FAKE_MISSING)
		item->damage = FAKE_WHOLE;
	fake_node_put_pin(node_of(call), call->op.cid, call->op.type, call->op.name);
	if (item->local)
		call->done.progress = (struct kubo_progress){ c.blocks, c.size_bytes };
	answer_ok(call, now_us);
}

static bool lacks_children(const struct call *call)
{
	return call->op.type == KUBO_RECURSIVE &&
	       fake_node_item(node_of(call), call->op.cid)->only_root;
}

/* Kubo gives up on a call without progress; with evenly spaced blocks that is known before. */
void call_begin_fetch(struct call *call, int64_t fetch_us, int64_t now_us)
{
	struct content c = content_of(&call->client->fake->contents, call->op.cid);
	struct kubo_limits limits = kubo_limits_of(&call->op);
	bool hang = node_of(call)->knobs.hang || lacks_children(call);
	bool stalls = hang || fetch_us < 0 || fetch_us / (int64_t)c.blocks > limits.stall_us;
	int64_t timeout_us = after(call->started_us, limits.timeout_us);

	call->fetch_from_us = now_us;
	call->fetch_us = hang ? -1 : fetch_us;
	call->next_us = call->fetch_us < 0 ? INT64_MAX : now_us + fetch_us;
	if (c.is_large && !hang)
		call->next_us = now_us + FAKE_KUBO_REPORT_US;
	call->give_up_us = stalls || c.is_large ? after(now_us, limits.stall_us) : INT64_MAX;
	call->gives_up_as = KUBO_STALLED;
	if (timeout_us < call->give_up_us) {
		call->give_up_us = timeout_us;
		call->gives_up_as = KUBO_TIMED_OUT;
	}
}

static bool has_room(struct call *call)
{
	struct fake_kubo *fake = call->client->fake;
	struct fake_node *node = node_of(call);
	const struct content c = content_of(&fake->contents, call->op.cid);
	const uint64_t size = c.is_large ? c.size_bytes / c.blocks : c.size_bytes;

	if (node->knobs.disk_full)
		return false;
	return node->knobs.capacity_bytes == 0 ||
	       fake_node_used(node, &fake->contents) + size <= node->knobs.capacity_bytes;
}

/* Stores the blocks of one report.  False: the disk is full. */
static bool receive_blocks(struct call *call, struct item *item, struct content c)
{
	const uint64_t provided = c.blocks - (c.gap == FAKE_GAP_MISSING);
	uint64_t n;

	if (item->fetch_us <= 0 || node_of(call)->knobs.hang)
		return true;
	n = c.blocks * FAKE_KUBO_REPORT_US / (uint64_t)item->fetch_us;
	for (n = n > 0 ? n : 1; n > 0 && item->arrived < provided; n--) {
		if (!has_room(call))
			return false;
		item->arrived++;
	}
	return true;
}

/* The next report of a fetch.  Only large content has any before its end. */
static void advance_add(struct call *call, int64_t now_us)
{
	const struct cid_set *contents = &call->client->fake->contents;
	const struct content c = content_of(contents, call->op.cid);
	struct item *item = fake_node_item(node_of(call), call->op.cid);
	const bool gets_root = item->fetch_us >= 0 || item->arrived > 0;

	if (!c.is_large || item->local || (call->op.type == KUBO_DIRECT && gets_root)) {
		finish_add(call, now_us);
		return;
	}
	if (!receive_blocks(call, item, c)) {
		answer(call, KUBO_DISK_FULL, 200, "no space left on device", now_us);
		return;
	}
	if (c.gap == FAKE_GAP_UNDECODABLE && item->arrived == c.blocks) {
		answer(call, KUBO_UNKNOWN, 200, "pin: protobuf: invalid wireType", now_us);
		return;
	}
	if (item->arrived == c.blocks) {
		finish_add(call, now_us);
		return;
	}
	call->next_us = INT64_MAX;
	if (item->arrived <= call->done.progress.nodes)
		return;
	call->done.progress = (struct kubo_progress){
		.nodes = item->arrived,
		.bytes = node_of(call)->knobs.no_bytes ? 0 : item_bytes(item, contents)
	};
	call->has_advanced = call->op.advanced != NULL;
	call->next_us = now_us + FAKE_KUBO_REPORT_US;
	call->give_up_us = after(now_us, kubo_limits_of(&call->op).stall_us);
}

static bool lacks_held_blocks(struct call *call)
{
	const struct item *item;
	struct cid_string held;

	if (!fake_held_by(call->op.cid, &held))
		return false;
	item = fake_node_item(node_of(call), held.text);
	return !item->local || item->damage == FAKE_MISSING;
}

static void add_auxiliary(struct call *call, int64_t now_us)
{
	if (node_of(call)->knobs.hang) {
		call->state = CALL_HUNG;
		call->next_us = INT64_MAX;
	} else if (node_of(call)->knobs.disk_full) {
		answer(call, KUBO_DISK_FULL, 500, "no space left on device", now_us);
	} else if (lacks_held_blocks(call)) {
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
	} else {
		fake_node_put_pin(node_of(call), call->op.cid, call->op.type, call->op.name);
		answer_ok(call, now_us);
	}
}

static void add_content(struct call *call, int64_t now_us)
{
	struct fake_node *node = node_of(call);
	struct kubo_pin *pin = fake_node_pin(node, call->op.cid);
	struct item *item = fake_node_item(node, call->op.cid);
	const bool is_local = item->local && item->damage != FAKE_MISSING && !lacks_children(call);

	if (refuse_direct(call, now_us))
		return;
	if (pin && pin->type == KUBO_RECURSIVE) {
		node->seen.readds++;
		if (!node->knobs.readd_is_safe)
			fake_node_drop_pin(node, call->op.cid);
	}
	if (is_local && !node->knobs.hang) {
		finish_add(call, now_us);
		return;
	}
	if (call->op.local_only && item->arrived == 0 && !node->knobs.hang) {
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
		return;
	}
	if (!has_room(call)) {
		answer(call, KUBO_DISK_FULL, 500, "no space left on device", now_us);
		return;
	}
	call->state = CALL_FETCHING;
	if (++node->seen.adds > node->seen.adds_most)
		node->seen.adds_most = node->seen.adds;
	call_begin_fetch(call, item->fetch_us, now_us);
}

static void run_pin_add(struct call *call, int64_t now_us)
{
	(fake_is_auxiliary(call->op.cid) ? add_auxiliary : add_content)(call, now_us);
}

static void run_pin_ls(struct call *call, int64_t now_us)
{
	struct kubo_pin *pin = fake_node_pin(node_of(call), call->op.cid);

	if (!pin || pin->type != call->op.type) {
		answer(call, KUBO_NOT_PINNED, 500, "is not pinned", now_us);
		return;
	}
	call->done.pin = (struct kubo_pin){ call->op.cid, arena_printf(call->mem, "%s", pin->name),
					    pin->type };
	answer_ok(call, now_us);
}

static void run_pin_rm(struct call *call, int64_t now_us)
{
	if (!fake_node_pin(node_of(call), call->op.cid)) {
		answer(call, KUBO_NOT_PINNED, 500, "not pinned or pinned indirectly", now_us);
		return;
	}
	fake_node_drop_pin(node_of(call), call->op.cid);
	answer_ok(call, now_us);
}

static void run_pin_update(struct call *call, int64_t now_us)
{
	struct fake_node *node = node_of(call);
	struct kubo_pin *from = fake_node_pin(node, call->op.cid);
	struct kubo_pin *to = fake_node_pin(node, call->op.to_cid);

	if (!from || from->type != KUBO_RECURSIVE) {
		answer(call, KUBO_NOT_PINNED, 500, "'from' cid was not recursively pinned already",
		       now_us);
		return;
	}
	if (strcmp(call->op.cid, call->op.to_cid) == 0) {
		answer_ok(call, now_us);
		return;
	}
	if (to && to->type == KUBO_RECURSIVE) {
		answer(call, KUBO_ALREADY_PINNED, 500, "'to' cid was already recursively pinned",
		       now_us);
		return;
	}
	if (fake_node_item(node, call->op.to_cid)->fetch_us < 0) {
		call->state = CALL_HUNG;
		call->next_us = INT64_MAX;
		return;
	}
	fake_node_item(node, call->op.to_cid)->local = true;
	fake_node_put_pin(node, call->op.to_cid, KUBO_RECURSIVE, from->name);
	if (!call->op.keep_old)
		fake_node_drop_pin(node, call->op.cid);
	answer_ok(call, now_us);
}

static void run_pin_list(struct call *call, int64_t now_us)
{
	struct fake_node *node = node_of(call);

	node->seen.list_yields = call->op.yields;
	if (node_of(call)->knobs.no_lists) {
		call_end(call, KUBO_UNKNOWN, 0, "the list broke off", now_us);
		return;
	}
	call->listed =
		arena_new_array(call->mem, struct kubo_pin, node->pins.n + node->claims.n + 1);
	for (size_t i = 0; i < node->pins.n + node->claims.n; i++) {
		const struct kubo_pin *pin =
			i < node->pins.n ? node->pins.at[i] : node->claims.at[i - node->pins.n];

		if (pin->type != call->op.type)
			continue;
		call->listed[call->n_listed++] =
			(struct kubo_pin){ arena_printf(call->mem, "%s", pin->cid),
					   arena_printf(call->mem, "%s", pin->name), pin->type };
	}
	answer_ok(call, now_us);
}

static void run_stat(struct call *call, int64_t now_us)
{
	const struct item *item = fake_node_item(node_of(call), call->op.cid);

	if (call->op.kind == KUBO_BLOCK_STAT && !item->local && item->arrived > 0) {
		call->done.size_bytes =
			item_bytes(item, &call->client->fake->contents) / item->arrived;
		answer_ok(call, now_us);
		return;
	}
	if (!item->local) {
		if (call->op.kind == KUBO_DAG_STAT)
			call->done.size_bytes = item_bytes(item, &call->client->fake->contents);
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
		return;
	}
	call->done.size_bytes = content_of(&call->client->fake->contents, call->op.cid).size_bytes;
	answer_ok(call, now_us);
}

static void export_content(struct call *call, int64_t now_us)
{
	struct item *item = fake_node_block(node_of(call), call->op.cid);
	const uint64_t size =
		item->arrived > 0 ? 0
				  : content_of(&call->client->fake->contents, item->cid).size_bytes;
	const bool is_root_of_part = item->arrived > 0 && strcmp(item->cid, call->op.cid) != 0;
	const bool missing = (!item->local && !is_root_of_part) || item->damage == FAKE_MISSING;

	node_of(call)->seen.rate = call->op.bytes_per_s;
	call->done.check.block = call->op.cid;
	if (item->damage == FAKE_CORRUPT) {
		answer(call, KUBO_CORRUPT, 200, "hash mismatch", now_us);
	} else if (item->damage == FAKE_UNDECODABLE) {
		answer(call, KUBO_UNKNOWN, 200, "unexpected content after end of cbor object",
		       now_us);

	} else if (missing && !call->op.online) {
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
	} else if (missing && item->fetch_us < 0) {
		call->state = CALL_HUNG;
		call->next_us = INT64_MAX;
	} else if (missing && node_of(call)->knobs.disk_full) {
		answer(call, KUBO_DISK_FULL, 500, "no space left on device", now_us);
	} else {
		item->local |= !is_root_of_part;
		item->damage = FAKE_WHOLE;
		call->done.check = (struct kubo_check){ size };
		call->give_up_us = INT64_MAX;
		now_us += node_of(call)->knobs.export_us;
		answer_ok(call, now_us + (call->op.bytes_per_s ? (int64_t)(size * US_PER_S /
									   call->op.bytes_per_s)
							       : 0));
	}
}

static void run_export(struct call *call, int64_t now_us)
{
	unsigned *shared = &node_of(call)->knobs.shared_blocks;

	if (!slice_starts_with(slice_str(call->op.cid), TEST_BLOCK_PREFIX)) {
		export_content(call, now_us);
	} else if (*shared > 0) {
		--*shared;
		answer_ok(call, now_us);
	} else {
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
	}
}

static void run_repo_verify(struct call *call, int64_t now_us)
{
	const struct cid_set *items = &node_of(call)->items;
	struct kubo_verified *verified = &call->done.verified;

	verified->blocks = arena_new_array(call->mem, const char *, KUBO_CORRUPT_MAX);
	for (size_t i = 0; i < items->n; i++) {
		struct item *item = items->at[i];

		if (item->damage != FAKE_CORRUPT)
			continue;
		if (call->op.drop)
			item->damage = FAKE_MISSING;
		verified->corrupt++;
		if (verified->n_blocks < KUBO_CORRUPT_MAX)
			verified->blocks[verified->n_blocks++] =
				arena_printf(call->mem, "%s", item->cid);
	}
	answer_ok(call, now_us + (call->op.drop ? node_of(call)->knobs.drop_us : 0));
}

static void run_block_put(struct call *call, int64_t now_us)
{
	call->op.cid = "test block";
	if (has_room(call))
		answer_ok(call, now_us);
	else
		answer(call, KUBO_DISK_FULL, 500, "no space left on device", now_us);
}

struct fake_peer_id fake_kubo_peer_id(unsigned node, bool replaced)
{
	struct fake_peer_id id = { "QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezf111" };

	id.text[42] = replaced ? 'r' : 'f';
	for (size_t i = 45; i > 42; i--, node /= 9) /* base58 has no 0 */
		id.text[i] = (char)('1' + node % 9);
	return id;
}

/* Kubo gives its addresses in the order of their texts: loopback comes early. */
static struct kubo_node_id who(const struct call *call)
{
	const struct fake_kubo_knobs *knobs = &node_of(call)->knobs;
	const char *const hosts[] = { "/ip4/127.0.0.1", knobs->host };
	const char **addrs = arena_new_array(call->mem, const char *, 2);
	struct kubo_node_id id = { .agent = knobs->agent ? knobs->agent : "kubo/0.42.0/",
				   .addrs = addrs };

	for (; id.n_addrs < (knobs->host ? 2 : 1); id.n_addrs++)
		addrs[id.n_addrs] =
			arena_printf(call->mem, "%s/tcp/%u/p2p/%s", hosts[id.n_addrs],
				     4001 + call->node,
				     fake_kubo_peer_id(call->node, knobs->replaced).text);
	id.peer_id = strrchr(addrs[0], '/') + 1;
	return id;
}

static void run_small(struct call *call, int64_t now_us)
{
	struct fake_kubo *fake = call->client->fake;
	struct fake_node *node = node_of(call);

	if (call->op.kind == KUBO_ID) {
		call->done.who = who(call);
	} else if (call->op.kind == KUBO_VERSION) {
		call->done.version = "0.43.2";
	} else if (call->op.kind == KUBO_REPO_STAT) {
		call->done.repo =
			(struct kubo_repo){ .used_bytes = fake_node_used(node, &fake->contents),
					    .max_bytes = node->knobs.storage_max
								 ? node->knobs.storage_max
								 : node->knobs.capacity_bytes };
	} else {
		snprintf(node->seen.last_addr, sizeof(node->seen.last_addr), "%s", call->op.addr);
	}
	answer_ok(call, now_us);
}

static void run_gc(struct call *call, int64_t now_us)
{
	const struct cid_set *contents = &call->client->fake->contents;
	struct fake_node *node = node_of(call);

	for (size_t i = 0; i < node->items.n; i++) {
		const struct item *item = node->items.at[i];

		if (item->in_mfs && item->arrived == content_of(contents, item->cid).blocks) {
			answer(call, KUBO_UNKNOWN, 200, "encountered errors during gc run", now_us);
			return;
		}
	}
	call->done.collected = fake_node_collect(node, contents);
	answer_ok(call, now_us);
}

static bool refuse_mfs(struct call *call, int64_t now_us)
{
	struct fake_node *node = node_of(call);

	for (const struct call *c = call->client->fake->calls; c; c = c->next)
		node->seen.mfs_writes_in_gc += c->node == call->node &&
					       c->op.kind == KUBO_REPO_GC && c->state != CALL_ENDED;
	if (node->knobs.no_mfs)
		answer(call, KUBO_DENIED, 403, "Kubo RPC Access Denied", now_us);
	return node->knobs.no_mfs;
}

static void run_files_cp(struct call *call, int64_t now_us)
{
	struct item *item = fake_node_item(node_of(call), call->op.cid);

	if (refuse_mfs(call, now_us))
		return;
	if (!item->local && item->arrived == 0) {
		answer(call, KUBO_NOT_LOCAL, 500, "block was not found locally (offline)", now_us);
		return;
	}
	item->in_mfs = true;
	answer_ok(call, now_us);
}

/* MFS has one directory, whose entries are named after their CIDs. */
static void run_files_rm(struct call *call, int64_t now_us)
{
	const struct cid_set *items = &node_of(call)->items;
	const char *entry = strchr(call->op.name + 1, '/');

	if (refuse_mfs(call, now_us))
		return;
	for (size_t i = 0; i < items->n; i++) {
		struct item *item = items->at[i];

		if (!entry || strcmp(entry + 1, item->cid) == 0)
			item->in_mfs = false;
	}
	answer_ok(call, now_us);
}

static void refuse_unknown(struct call *call, int64_t now_us)
{
	answer(call, KUBO_DENIED, 404, "404 page not found", now_us);
}

static void (*const run_kind[KUBO_N_KINDS])(struct call *, int64_t) = {
	[KUBO_ID] = run_small,
	[KUBO_VERSION] = run_small,
	[KUBO_PIN_LS] = run_pin_ls,
	[KUBO_PIN_ADD] = run_pin_add,
	[KUBO_PIN_RM] = run_pin_rm,
	[KUBO_PIN_UPDATE] = run_pin_update,
	[KUBO_PIN_LIST] = run_pin_list,
	[KUBO_STAT] = run_stat,
	[KUBO_REPO_STAT] = run_small,
	[KUBO_SWARM_CONNECT] = run_small,
	[KUBO_REPO_GC] = run_gc,
	[KUBO_BLOCK_STAT] = run_stat,
	[KUBO_DAG_STAT] = run_stat,
	[KUBO_DAG_EXPORT] = run_export,
	[KUBO_REPO_VERIFY] = run_repo_verify,
	[KUBO_BLOCK_PUT] = run_block_put,
	[KUBO_FILES_CP] = run_files_cp,
	[KUBO_FILES_RM] = run_files_rm,
	[KUBO_BLOCK_RM] = answer_ok,
	[KUBO_DAG_FIND] = answer_ok,
	[KUBO_SELF_TEST] = answer_ok,
	[KUBO_HASH_ON_READ] = refuse_unknown,
	[KUBO_PROCESS] = refuse_unknown,
};

static bool cid_breaks(const struct call *call)
{
	const char *cid = node_of(call)->knobs.break_cid;

	if (call->op.kind != KUBO_PIN_ADD && call->op.kind != KUBO_DAG_EXPORT)
		return false;
	return cid && strcmp(cid, call->op.cid) == 0;
}

static bool is_broken(const struct call *call)
{
	const struct fake_kubo_knobs *knobs = &node_of(call)->knobs;
	const char *name = call->op.kind == KUBO_SELF_TEST ? self_test_name(call->op.test)
							   : kubo_kind_name(call->op.kind);

	if (!knobs->broken || strcmp(knobs->broken, name) != 0)
		return false;
	return !knobs->broken_for || strcmp(knobs->broken_for, call->op.cid) == 0;
}

static void arrive(struct call *call, int64_t now_us)
{
	struct fake_node *node = node_of(call);
	bool breaks = node->knobs.break_ppm > 0 &&
		      rand_below(call->client->fake->rand, 1000000) < node->knobs.break_ppm;
	const bool hangs = node->knobs.broken_hangs && is_broken(call);

	if (now_us < node->down_until_us) {
		call_end(call, KUBO_UNREACHABLE, 0, "connection refused", now_us);
		return;
	}
	if (cid_breaks(call))
		node->down_until_us = now_us + node->knobs.break_down_us;
	if (cid_breaks(call) || (breaks && rand_below(call->client->fake->rand, 2) == 0)) {
		call_end(call, KUBO_UNREACHABLE, 0, "connection broke", now_us);
		return;
	}
	if ((node->knobs.hang || hangs) && call->op.kind == KUBO_REPO_GC) {
		/* No time-out ends it within a day, but the node's return does. */
		call->next_us = now_us + US_PER_S;
		return;
	}
	if (fake_is_auxiliary(call->op.cid))
		node->seen.claim_calls++;
	else
		node->seen.calls[call->op.kind]++;
	if (node->knobs.refuse) {
		answer(call, KUBO_DENIED, 403, "Kubo RPC Access Denied", now_us);
	} else if (hangs) {
		call->state = CALL_HUNG;
		call->next_us = INT64_MAX;
	} else if (is_broken(call)) {
		answer(call, KUBO_UNKNOWN, 500, "an error that nobody foresaw", now_us);
	} else if (node->knobs.hang && call->op.kind != KUBO_PIN_ADD) {
		call->state = CALL_HUNG;
		call->next_us = INT64_MAX;
	} else {
		run_kind[call->op.kind](call, now_us);
		if (breaks)
			call_end(call, KUBO_UNREACHABLE, 0, "connection broke", now_us);
	}
}

static void step_call(struct call *call)
{
	int64_t at_us = call->next_us;

	if (call->give_up_us < at_us) {
		call_end(call, call->gives_up_as, 0,
			 call->gives_up_as == KUBO_STALLED ? "no progress" : "no answer in time",
			 call->give_up_us);
		return;
	}
	switch (call->state) {
	case CALL_SENT:
		arrive(call, at_us);
		return;
	case CALL_FETCHING:
		advance_add(call, at_us);
		return;
	case CALL_ANSWERED:
		call_end(call, call->done.outcome, call->done.http_status,
			 arena_printf(call->mem, "%s", call->done.text), at_us);
		return;
	case CALL_HUNG:
	case CALL_ENDED:
		break;
	}
	assert(!"a call without a next step");
}

int64_t call_due(const struct call *call)
{
	return call->give_up_us < call->next_us ? call->give_up_us : call->next_us;
}

struct call *call_first_due(const struct fake_kubo *fake)
{
	struct call *first = NULL;

	for (struct call *call = fake->calls; call; call = call->next) {
		if (call_due(call) < INT64_MAX && (!first || call_due(call) < call_due(first)))
			first = call;
	}
	return first;
}

int64_t fake_settle(struct fake_kubo *fake)
{
	int64_t now_us = clock_mono_us(fake->clock);
	struct call *call;

	while ((call = call_first_due(fake)) && call_due(call) <= now_us)
		step_call(call);
	return now_us;
}

static const char *keep(struct arena *mem, const char *s)
{
	return s ? arena_printf(mem, "%s", s) : NULL;
}

struct call *call_new(struct client *client, const struct kubo_op *op, uint64_t id)
{
	struct call *call = xcalloc(1, sizeof(*call)), **at = &client->fake->calls;
	int64_t now_us = fake_settle(client->fake);
	struct kubo_limits limits = kubo_limits_of(op);
	bool stalls = limits.timeout_us == 0;

	call->client = client;
	call->node = client->nodes[op->node];
	call->mem = arena_new();
	call->op = *op;
	call->op.cid = keep(call->mem, op->cid);
	call->op.to_cid = keep(call->mem, op->to_cid);
	call->op.name = keep(call->mem, op->name);
	call->op.addr = keep(call->mem, op->addr);
	call->started_us = now_us;
	call->next_us = now_us + way_us(call);
	call->give_up_us = after(now_us, stalls ? limits.stall_us : limits.timeout_us);
	call->gives_up_as = stalls ? KUBO_STALLED : KUBO_TIMED_OUT;
	call->done =
		(struct kubo_done){ .id = id, .ctx = op->ctx, .kind = op->kind, .node = op->node };
	while (*at)
		at = &(*at)->next;
	*at = call;
	return call;
}

#include "content/root_pin.h"

#include "base/percent.h"
#include "content/block_stream.h"
#include "kubo/classify.h"
#include "role/worker/pin_name.h"

#define FIRST_STALL_US (3 * US_PER_S)

static enum kubo_outcome outcome_of(const struct err *err)
{
	return err->code == ERR_INVALID ? kubo_classify(500, exchange_error_text(err))
					: KUBO_UNREACHABLE;
}

struct counting {
	struct root_stat *stat;
	bool has_result; /* and not only progress */
};

static void take_stat(void *ctx, const json_t *object)
{
	const json_t *dag = json_array_get(json_object_get(object, "DagStats"), 0);
	struct counting *counting = ctx;
	struct root_stat *stat = counting->stat;

	counting->has_result = json_object_get(object, "UniqueBlocks") != NULL;
	stat->bytes = (uint64_t)json_integer_value(json_object_get(dag, "Size"));
	stat->blocks = (uint64_t)json_integer_value(json_object_get(dag, "NumBlocks"));
}

bool root_check(struct node_link *node, struct slice cid, struct arena *mem, struct root_stat *out,
		struct err *err)
{
	struct counting counting = { .stat = out };

	*out = (struct root_stat){ 0 };
	if (node_ask(node,
		     arena_printf(mem, "dag/stat?arg=%.*s&offline=true&progress=true",
				  SLICE_FMT(cid)),
		     ROOT_PIN_IDLE_US, take_stat, &counting, err)) {
		if (!counting.has_result && out->bytes > 0) /* a proxy has dropped the error */
			out->missing = "a block is missing";
		return true;
	}
	if (outcome_of(err) == KUBO_NOT_LOCAL)
		out->missing = arena_printf(mem, "%s", err->text);
	return out->missing || kubo_dag_is_empty(err);
}

struct listing {
	block_link_fn *each;
	void *ctx;
	bool has_error;
};

static void take_ref(void *ctx, const json_t *object)
{
	const char *text = json_string_value(json_object_get(object, "Ref"));
	struct listing *l = ctx;
	struct err ignored;
	struct cid cid;

	if (text && cid_parse(slice_str(text), &cid, NULL, &ignored))
		l->each(l->ctx, &cid);
	else
		l->has_error = true;
}

static bool list_block(void *listing, const struct car_block *block, struct err *err UNUSED)
{
	const struct listing *l = listing;

	l->each(l->ctx, &block->cid);
	return true;
}

/* `refs` is much faster than an export, but a node need not allow it. */
bool root_list_blocks(struct node_link *node, const struct cid *root, block_link_fn *each,
		      void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct listing listing = { .each = each, .ctx = ctx };
	char text[CID_TEXT_MAX];

	cid_text(root, 0, text);
	if (node_ask(node,
		     arena_printf(mem, "refs?offline=true&recursive=true&unique=true&arg=%s", text),
		     CONTENT_IDLE_US, take_ref, &listing, err) &&
	    !listing.has_error)
		return true;
	return block_stream_send(node, (struct dag_reader_options){ .root = *root },
				 (struct block_sink){ .put = list_block, .ctx = &listing }, err);
}

bool root_has_block(struct node_link *node, const struct cid *cid, bool *has, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char text[CID_TEXT_MAX];

	cid_text(cid, 0, text);
	*has = node_ask(node, arena_printf(mem, "block/stat?offline=true&arg=%s", text),
			ROOT_PIN_IDLE_US, NULL, NULL, err);
	return *has || outcome_of(err) == KUBO_NOT_LOCAL;
}

/* Kubo reports a failure in this line, with status 200. */
static void take_refusal(void *refusal, const json_t *object)
{
	const char *error = json_string_value(json_object_get(object, "Error"));

	if (error && *error)
		err_set((struct err *)refusal, ERR_UNAVAILABLE, "block/rm: %s", error);
}

bool root_remove_block(struct node_link *node, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err refusal = { 0 };

	if (!node_ask(node, arena_printf(mem, NODE_REMOVE_BLOCK "%s", cid_string(cid).text),
		      ROOT_REMOVE_BLOCK_US, take_refusal, &refusal, err))
		return false;
	if (refusal.code != ERR_NONE)
		*err = refusal;
	return refusal.code == ERR_NONE;
}

struct pinning {
	struct node_link *node;
	struct slice cid;
	struct clock *clock;
	struct arena *mem;
	const char *listed_name; /* of the root's pin on the node; NULL: none was found */
	json_int_t blocks;       /* that pin/add has read */
	int64_t grown_at;        /* mono */
	bool pinned, has_added;
	uint64_t max_bytes;
	bool is_too_large;
};

static void take_pin_name(void *ctx, const json_t *object)
{
	struct pinning *p = ctx;
	const json_t *pin =
		json_object_iter_value(json_object_iter(json_object_get(object, "Keys")));
	const char *name = json_string_value(json_object_get(pin, "Name"));

	if (pin)
		p->listed_name = arena_printf(p->mem, "%s", name ? name : "");
}

/* Sets p->listed_name if the root has a pin of that type. */
static bool list_pin(struct pinning *p, const char *type, struct err *err)
{
	p->listed_name = NULL;
	return node_ask(p->node,
			arena_printf(p->mem, "pin/ls?arg=%.*s&names=true&type=%s",
				     SLICE_FMT(p->cid), type),
			ROOT_PIN_IDLE_US, take_pin_name, p, err) ||
	       outcome_of(err) == KUBO_NOT_PINNED;
}

static void take_progress(void *ctx, const json_t *object)
{
	json_int_t blocks = json_integer_value(json_object_get(object, "Progress"));
	struct pinning *p = ctx;

	p->pinned |= json_array_size(json_object_get(object, "Pins")) > 0;
	p->is_too_large |=
		(uint64_t)json_integer_value(json_object_get(object, "Bytes")) > p->max_bytes;
	if (blocks <= p->blocks)
		return;
	p->blocks = blocks;
	p->grown_at = clock_mono_us(p->clock);
}

/* pin/add waits for missing blocks even with offline=true, so it is aborted when it stalls. */
static bool add_pin(struct pinning *p, const char *name, int64_t stall_us, struct err *err)
{
	const struct kubo_request request = {
		arena_printf(p->mem, "pin/add?arg=%.*s&progress=true&name=%s", SLICE_FMT(p->cid),
			     percent_encode(slice_str(name), p->mem)),
		NULL, ROOT_PIN_IDLE_US
	};
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &reply };
	struct kubo_objects objects = { take_progress, p };
	bool ok = node_call_open(p->node, &request, &call, err);

	p->has_added = true;
	p->blocks = 0;
	p->grown_at = clock_mono_us(p->clock);
	while (ok && !step.done && clock_mono_us(p->clock) - p->grown_at < stall_us) {
		if (p->is_too_large)
			break;
		reply.len = 0;
		ok = node_call_step(call, &step, err) &&
		     kubo_objects_feed(&objects, buf_slice(&reply), step.done, err);
	}
	kubo_objects_free(&objects);
	return ok || outcome_of(err) == KUBO_NOT_LOCAL; /* a node that is offline does not wait */
}

/* A recursive pin stays as it is, and a foreign direct pin is remembered in the new name. */
static bool try_to_pin(struct pinning *p, int64_t stall_us, struct err *err)
{
	const char *name = node_link_pin_name(p->node);
	char over[KUBO_NAME_MAX + 1];

	if (!list_pin(p, "recursive", err))
		return false;
	p->pinned = p->listed_name != NULL;
	if (p->pinned)
		return true;
	if (!list_pin(p, "direct", err))
		return false;
	if (p->listed_name && !pin_name_is_ours(name, p->listed_name)) {
		pin_name_over(name, p->listed_name, over);
		name = over;
	}
	return add_pin(p, name, stall_us, err);
}

/* A stall may also be a slow disk, or a collection that holds Kubo's pin lock. */
bool root_pin_within(struct node_link *node, struct slice cid, uint64_t max_bytes,
		     struct clock *clock, struct arena *mem, struct root_pinned *out,
		     struct err *err)
{
	struct pinning p = {
		.node = node, .cid = cid, .clock = clock, .mem = mem, .max_bytes = max_bytes
	};
	struct root_stat stat = { 0 };

	*out = (struct root_pinned){ 0 };
	for (int64_t stall_us = FIRST_STALL_US; stall_us < ROOT_PIN_IDLE_US; stall_us *= 8) {
		if (!try_to_pin(&p, stall_us, err))
			return false;
		out->is_new = p.pinned && p.has_added;
		if (p.pinned &&
		    (p.blocks > 0 || max_bytes == UINT64_MAX)) /* an earlier pin is not walked */
			return true;
		if (!p.is_too_large && !root_check(node, cid, mem, &stat, err))
			return false;
		out->missing = p.is_too_large || stat.bytes > max_bytes
				       ? "it links to blocks that were not sent"
				       : stat.missing;
		if (p.pinned || out->missing)
			return true;
	}
	return err_set(err, ERR_UNAVAILABLE, "Kubo has the uploaded content but does not pin it");
}

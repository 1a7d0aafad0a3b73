/* A back end of kubo.h that runs one operation at a time through a remote worker. */
#include <stdio.h>

#include "base/alloc.h"
#include "kubo/exchange.h"
#include "kubo/kubo_ops.h"
#include "remote/hub/orders.h"
#include "remote/hub/routing.h"

#define IDLE_US (5 * US_PER_MIN)

struct operation {
	STAILQ_ENTRY(operation) link;
	struct arena *mem;
	struct kubo_done done;
	struct remote_call call;
	bool canceled;
};

struct remote_kubo {
	struct kubo base;
	struct hub *hub;
	uint64_t worker;
	uint32_t peer_no;
	STAILQ_HEAD(, operation) operations;
	struct arena *mem;  /* of the latest answer */
	struct slice lines; /* of a listing, not given out yet */
};

static struct remote_kubo *downcast(struct kubo *kubo)
{
	return CONTAINER_OF(kubo, struct remote_kubo, base);
}

static const char *command_of(const struct kubo_op *op, struct arena *mem)
{
	const char *cid = op->cid ? kubo_escape(slice_str(op->cid), mem) : "";

	if (op->kind == KUBO_PIN_LIST)
		return arena_printf(mem, "pin/ls?stream=true&names=true&type=%s",
				    kubo_type_name(op->type));
	if (op->kind == KUBO_PIN_LS)
		return arena_printf(mem, "pin/ls?arg=%s&type=%s", cid, kubo_type_name(op->type));
	return op->kind == KUBO_BLOCK_STAT
		       ? arena_printf(mem, "block/stat?arg=%s&offline=true", cid)
		       : NULL;
}

static bool start(struct kubo *kubo, const struct kubo_op *op, uint64_t id, struct err *err)
{
	struct remote_kubo *k = downcast(kubo);
	struct arena *mem = arena_new();
	struct operation *o = arena_new_of(mem, struct operation);

	*o = (struct operation){
		.mem = mem,
		.done = { .id = id, .ctx = op->ctx, .kind = op->kind },
		.call = { k->hub, k->worker, k->peer_no, command_of(op, mem), NULL, IDLE_US },
	};
	if (!o->call.command) {
		arena_free(mem);
		return err_set(err, ERR_INVALID,
			       "the Kubo call %s is not supported on nodes of a remote worker",
			       kubo_kind_name(op->kind));
	}
	STAILQ_INSERT_TAIL(&k->operations, o, link);
	return true;
}

static void remove_first(struct remote_kubo *k)
{
	struct operation *o = STAILQ_FIRST(&k->operations);

	STAILQ_REMOVE_HEAD(&k->operations, link);
	remote_call_end(&o->call);
	arena_free(o->mem);
	k->lines.len = 0;
}

static const char *text_of(const json_t *object, const char *name, struct arena *mem)
{
	const char *text = json_string_value(json_object_get(object, name));

	return arena_printf(mem, "%s", text ? text : "");
}

static void take_pins(struct remote_kubo *k, struct kubo_done *out)
{
	struct kubo_pin *pins = arena_new_array(k->mem, struct kubo_pin, KUBO_LIST_MAX);

	out->list.pins = pins;
	while (k->lines.len > 0 && out->list.n < KUBO_LIST_MAX) {
		struct slice line = slice_cut(&k->lines, '\n');
		json_auto_t *object = json_loadb((const char *)line.ptr, line.len, 0, NULL);
		struct kubo_pin *pin = &pins[out->list.n];

		pin->cid = text_of(object, "Cid", k->mem);
		pin->name = text_of(object, "Name", k->mem);
		out->list.n +=
			*pin->cid && kubo_type_of(text_of(object, "Type", k->mem), &pin->type);
	}
}

static bool next(struct kubo *kubo, int64_t until_us, struct kubo_done *out)
{
	struct remote_kubo *k = downcast(kubo);
	struct operation *o = STAILQ_FIRST(&k->operations);
	int64_t wait_ms = (until_us - clock_mono_us(k->hub->options.clock)) / US_PER_MS;
	struct err err;

	if (!o)
		return false;
	*out = o->done;
	if (o->canceled) {
		out->outcome = KUBO_CANCELED;
	} else if (k->lines.len == 0) {
		arena_reset(k->mem);
		if (!remote_call_step(&o->call, SLICE_LIT(""), true,
				      wait_ms > 0 ? (unsigned)wait_ms : 0, k->mem, &k->lines,
				      &err)) {
			out->outcome = err.code == ERR_INVALID ? kubo_classify(500, err.text)
							       : KUBO_UNREACHABLE;
			snprintf(out->text, sizeof(out->text), "%s", err.text);
		}
	}
	if (out->outcome == KUBO_OK && out->kind == KUBO_PIN_LIST)
		take_pins(k, out);
	else
		k->lines.len = 0;
	out->more = out->outcome == KUBO_OK && (!o->call.done || k->lines.len > 0);
	if (!out->more)
		remove_first(k);
	return !out->more || (out->kind == KUBO_PIN_LIST && out->list.n > 0);
}

static void cancel(struct kubo *kubo, uint64_t id)
{
	struct operation *o;

	STAILQ_FOREACH(o, &downcast(kubo)->operations, link)
	{
		o->canceled |= o->done.id == id;
	}
}

static void free_kubo(struct kubo *kubo)
{
	struct remote_kubo *k = downcast(kubo);

	while (!STAILQ_EMPTY(&k->operations))
		remove_first(k);
	arena_free(k->mem);
	xfree(k);
}

static bool add_node(struct kubo *kubo UNUSED, const struct kubo_node *node UNUSED, struct err *err)
{
	return err_set(err, ERR_INVALID,
		       "internal error: a Kubo client that is relayed through a remote worker can "
		       "reach only one node");
}

/* A wait ends by itself at its time. */
static void wake(struct kubo *kubo UNUSED)
{
}

static bool progress(struct kubo *kubo UNUSED, uint64_t id UNUSED, struct kubo_progress *out UNUSED)
{
	return false;
}

struct kubo *hub_kubo(struct hub *hub, uint32_t peer_no)
{
	static const struct kubo_ops ops = { "worker", free_kubo, add_node, start,
					     cancel,   next,      wake,     progress };
	uint64_t worker = fleet_route_of_peer(hub->fleet, peer_no).worker;
	struct remote_kubo *k;

	if (!worker)
		return NULL;
	k = xmalloc(sizeof(*k));
	*k = (struct remote_kubo){ .base = { .ops = &ops, .n_nodes = 1 },
				   .hub = hub,
				   .worker = worker,
				   .peer_no = peer_no,
				   .mem = arena_new() };
	STAILQ_INIT(&k->operations);
	return &k->base;
}

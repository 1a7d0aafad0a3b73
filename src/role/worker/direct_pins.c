#include "role/worker/direct_pins.h"

#include "role/worker/node.h"

#define UNSUITED_US US_PER_H /* the pause after a listing that was too long */
#define FAILED_US   US_PER_MIN

bool direct_pins_step(struct node *node, struct err *err)
{
	const struct kubo_op op = { .kind = KUBO_PIN_LIST,
				    .type = KUBO_DIRECT,
				    .timeout_us = DIRECT_PINS_VALID_US };
	struct direct_pins *pins = &node->direct_pins;
	const int64_t now = node_mono_us(node);

	if (pins->op || now < pins->next_at || node->turn.n_fresh < DIRECT_PINS_BACKLOG ||
	    node->state != NODE_UP || node->troubled || node_gc_holds(node) ||
	    kubo_listing_blocks_pins(node->agent))
		return true;
	pins->started++;
	pins->began_at = now;
	pins->next_at = now + DIRECT_PINS_VALID_US / 4;
	pins->complete = false;
	pins->n = 0;
	return node_call(node, op, &pins->op, err);
}

static void add_pin(struct direct_pins *pins, const struct kubo_pin *pin)
{
	struct cid cid;

	/* A CID that cannot be parsed is in no assignment either. */
	if (!cid_parse(slice_str(pin->cid), &cid, NULL, &(struct err){ 0 }))
		return;
	if (pins->n < DIRECT_PINS_MAX)
		pins->hashes[pins->n] = slice_hash(cid_slice(&cid));
	pins->n++;
}

void direct_pins_take(struct node *node, const struct kubo_done *done)
{
	struct direct_pins *pins = &node->direct_pins;
	bool too_long;

	for (unsigned i = 0; done->outcome == KUBO_OK && i < done->list.n; i++)
		add_pin(pins, &done->list.pins[i]);
	too_long = pins->n > DIRECT_PINS_MAX;
	if (done->more) {
		if (too_long)
			kubo_cancel(node->worker->options.kubo, pins->op);
		return;
	}
	pins->op = 0;
	pins->complete = done->outcome == KUBO_OK && !too_long;
	if (!pins->complete)
		pins->next_at = node_mono_us(node) + (too_long ? UNSUITED_US : FAILED_US);
}

bool direct_pins_exclude(const struct node *node, const struct task *task)
{
	const struct direct_pins *pins = &node->direct_pins;
	const uint32_t hash = slice_hash(cid_slice(&task->cid));

	if (!pins->complete || task->pin.listings_before >= pins->started ||
	    node_mono_us(node) - pins->began_at > DIRECT_PINS_VALID_US)
		return false;
	for (unsigned i = 0; i < pins->n; i++)
		if (pins->hashes[i] == hash)
			return false;
	return true;
}

#include "role/api/copy_checks.h"

#include "model/copy_status.h"

#define CHECKS_PER_S 5 /* of one tenant */

bool copy_checks_admit(struct call *c)
{
	struct rate_answer rate;

	if (call_is_operator(c) || rate_take(c->api->verify_rate, c->owner, CHECKS_PER_S,
					     clock_mono_us(c->api->options.clock), &rate))
		return true;
	reply_error(c, API_RATE, "Rate limit exceeded (5 checks/s). Retry in 1 s.");
	return false;
}

const char *copy_checks_order(struct call *c, const struct owner_pin *pin, const struct copy *copy)
{
	struct nodes *nodes = c->api->options.nodes;
	struct worker_node node;

	if (!copy->desired || (!copy_settled(copy) && !copy_is_damaged(copy)))
		return "it is not pinned";
	if (!nodes_get(nodes, copy->peer_no, &node) || node.state != NODE_UP)
		return "its node is down";
	return nodes_verify(nodes, copy->peer_no,
			    &(struct verify_order){ .cid = pin->cid, .owner = pin->owner })
		       ? NULL
		       : "its worker has too many checks waiting, or does not answer";
}

/* sim_cluster.c -- a remote worker's calls, which may fail before or after they take effect. */
#include "sim.h"

/* One direction of a call. */
static bool crosses(struct wire *wire, const char *method, bool is_reply, struct err *err)
{
	struct process *p = CONTAINER_OF(wire, struct process, wire);

	if (!is_reply && strcmp(method, "JudgeClaim") == 0)
		p->claim_asked_at = p->sim->now;
	sim_yield(p->sim);
	return !sim_chance(p->sim, p->sim->fault.call) ||
	       err_set(err, ERR_TIMEOUT, "the worker's call %s was lost", method);
}

struct cluster *sim_cluster_attach(struct process *process)
{
	process->wire.crosses = crosses;
	return wire_cluster_new(&process->wire, &process->clock, "server");
}

/* verdicts.h -- judges a node's setup by its replies to the probes of kubo/probes.h.  Pure. */
#pragma once

#include "kubo/import_profile.h"
#include "kubo/probes.h"
#include "nodes/batch.h"
#include "service/node_checks.h"

struct verdict_facts {
	const struct batch_call *replies; /* KUBO_PROBES of them, by probe */
	enum import_profile profile;      /* upload.profile */
	uint64_t keep_free_bytes;         /* planner.keep_free */
	bool has_gateway;                 /* Pinfold's own is on */
	bool only_loopback;               /* the node has addresses, and none but loopback ones */
	struct slice_list addresses;      /* that the node announces */
	bool has_clone;                   /* another repository answers with its peer ID */
};

/* Judges the replies to PROBE_ID_CALLS calls of `id` at the URL of that peer. */
struct node_result verdicts_judge_address(const struct batch_call *calls,
					  const struct peer_row *peer, struct arena *mem);

/* Sets `import` and the results of the probes.  out->peer is set. */
void verdicts_judge(const struct verdict_facts *facts, struct arena *mem,
		    struct node_findings *out);

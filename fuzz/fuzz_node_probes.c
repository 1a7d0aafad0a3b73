/* A node's replies to the probes of its setup. */
#include "fuzz_target.h"

#include "kubo/classify.h"
#include "nodes/verdicts.h"

/* The first byte chooses the options, and whether the calls fail.  Every probe gets the rest. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const enum err_code codes[] = { ERR_NONE, ERR_INVALID, ERR_DENIED, ERR_UNAVAILABLE };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct batch_call calls[KUBO_PROBES] = { 0 };
	struct node_findings f = { .peer = 1 };
	struct slice reply;

	if (size == 0)
		return 0;
	reply = SLICE_OF(data + 1, size - 1);
	assert(kubo_dial_reason(reply).len <= reply.len);
	for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
		calls[i].reply = reply;
		if (codes[data[0] % 4] != ERR_NONE)
			err_set(&calls[i].err, codes[data[0] % 4], "%.*s", SLICE_FMT(reply));
	}
	verdicts_judge(&(struct verdict_facts){ .replies = calls,
						.profile = data[0] / 4 % 3,
						.has_gateway = true,
						.only_loopback = data[0] & 64 },
		       mem, &f);
	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const struct node_result *r = &f.results[check];

		assert(r->verdict != VERDICT_FAILED || (r->detail && r->remedy));
		assert(r->verdict != VERDICT_FAILED || check < NODE_CHECKS_THAT_FAIL);
	}
	json_decref(node_findings_encode(&f));
	return 0;
}

/* The stored results of a node's checks. */
#include "fuzz_target.h"

#include "service/node_checks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)data, size, 0, NULL);
	struct node_findings all[2] = { node_findings_decode(1, body, mem) };
	CLEANUP(json_decref) json_t *written = node_findings_encode(&all[0]);
	CLEANUP(json_decref) json_t *again = NULL;

	all[1] = node_findings_decode(2, written, mem);
	again = node_findings_encode(&all[1]);
	assert(json_equal(written, again));
	node_findings_compare(all, ARRAY_LEN(all), mem);
	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const struct node_result *r = &all[0].results[check];

		assert(r->verdict != VERDICT_FAILED || (r->detail && r->remedy));
	}
	return 0;
}

/* Any JSON document is either converted or refused with a reason. */
#include "config/service_json.h"
#include "fuzz_target.h"
#include "json/json_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	json_t *result = NULL;
	char variable[] = "CLUSTER_IPFSHTTP_PINTIMEOUT=1m";
	struct rand_seeded rand;
	struct err err;

	rand_init_seeded(&rand, 1);
	if (json_parse(SLICE_OF(data, size), &(struct json_limits){ 0 }, &doc, &err) &&
	    service_json_convert(json_root_to_change(doc), "/etc", (char *[]){ variable, NULL },
				 &rand.base, &result, &err))
		assert(json_is_object(json_object_get(result, "config")));
	else
		assert(err.code == ERR_INVALID && err.text[0]);
	json_decref(result);
	return 0;
}

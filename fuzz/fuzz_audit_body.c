/* Stored audit records and checkpoints. */
#include "fuzz_target.h"

#include "service/audit/record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct audit_body body;

	if (!audit_body_parse(SLICE_OF(data, size), &body))
		return 0;
	assert(json_is_object(json_root(body.json)) && body.text.len + DIGEST_LEN == size);
	json_doc_free(body.json);
	return 0;
}

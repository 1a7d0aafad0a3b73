#include "records/refusal_record.h"

#define RECORD struct worker_refusal
const struct field worker_refusal_fields[] = {
	FIELD("credential", field_text, credential, "`key:ID` or `cert:NAME`."),
	FIELD("address", field_text, address, "The IP address from which the worker called."),
	FIELD("protocol", field_int, protocol, "The worker's protocol number.", .max = UINT32_MAX),
	FIELD("at", field_int, at_us, "When it was last refused, in microseconds since 1970.",
	      .max = INT64_MAX / 2),
	{ NULL },
};
#undef RECORD

/* v1_add.h -- what the uploads of /v1 share. */
#pragma once

#include "role/api/call.h"

#define UPLOAD_REPORT_WAIT_US (3 * US_PER_S)

/* The node has pinned the content, and its worker reports that within moments.  The pin is stored,
 * so after a failure or at `until_us` this returns the last state that was read. */
const struct owner_pin *v1_await_report(struct call *c, const struct owner_pin *pin,
					int64_t until_us);

/* Writes the reply to an upload that has failed during its body. */
void v1_upload_failed(struct call *c, enum api_error error, const char *detail, struct buf *out);

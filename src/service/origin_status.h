/* origin_status.h -- names the document about the last fetch of a CID from an owner's gateway. */
#pragma once

#include "records/offsite_record.h"
#include "service/documents.h"

#define ORIGIN_STATUS_KEEP_US (7 * US_PER_DAY)

/* `url` is that of origin_gateway(). */
static inline struct doc_name origin_status_name(const struct cid *cid, struct slice owner,
						 const char *url, struct arena *mem)
{
	char text[CID_TEXT_MAX];

	return (struct doc_name){ .kind = DOCUMENT_ORIGIN_STATUS,
				  .scope = arena_copy(mem, SLICE_OF(text, cid_text(cid, 0, text))),
				  .key = slice_str(
					  arena_printf(mem, "%.*s %s", SLICE_FMT(owner), url)) };
}

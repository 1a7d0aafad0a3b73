#include "records/upload_link_record.h"

#include "base/clock.h"

#define SKEW_US US_PER_MIN /* between the clocks of servers */

/* Failed uploads count towards owner.max_leftover, which one link must not use up. */
#define WASTE_FACTOR     3
#define WASTE_FREE_BYTES ((int64_t)32 << 20)

#define RECORD struct upload_link
const struct field upload_link_fields[] = {
	FIELD("owner", field_slice, owner, "The owner of the pins.", .flags = FIELD_REQUIRED),
	FIELD("created_at", field_int, created_at, "The time of creation."),
	FIELD("expires_at", field_int, expires_at, "The time from which no upload may start."),
	FIELD("max_size", field_int, max_bytes, "The most bytes of files in one upload.",
	      .flags = FIELD_REQUIRED),
	FIELD("uses", field_int, uses, "The number of pins that the link may create."),
	FIELD("used", field_int, used, "The number of pins that it has created."),
	FIELD("wasted", field_int, wasted_bytes, "The bytes of its failed uploads."),
	FIELD("wrap", field_flag, wrap, "Whether a single file is put into a directory too."),
	FIELD("pin", field_slice, pin, "The settings of the pins, as JSON text.",
	      .flags = FIELD_REQUIRED),
	{ NULL },
};
#undef RECORD

const char *upload_link_refusal(const struct upload_link *link, int64_t now_us)
{
	/* A link that a wrong clock has dated ahead must not last until then. */
	if (now_us >= link->expires_at || now_us < link->created_at - SKEW_US)
		return "this upload link has expired";
	if (link->used >= link->uses)
		return UPLOAD_LINK_USED_UP;
	if ((link->wasted_bytes - WASTE_FREE_BYTES) / WASTE_FACTOR / link->uses > link->max_bytes)
		return "this upload link has had too many failed uploads";
	return NULL;
}

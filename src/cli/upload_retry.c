#include "cli/upload_retry.h"

enum upload_next upload_retry_decide(struct upload_history *history,
				     const struct call_attempt *last)
{
	history->made++;
	history->may_be_pinned |= call_outcome_is_unknown(last);
	if (history->may_be_pinned && !last->has_key)
		return UPLOAD_ENDS;
	return call_is_transient(last, history->made) ? UPLOAD_AGAIN : UPLOAD_ENDS;
}

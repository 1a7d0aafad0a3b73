#include "cli/upload_retry.h"

static bool is_outcome_unknown(const struct upload_attempt *a)
{
	if (!a->was_sent_whole)
		return false;
	if (a->http.status < 300)
		return a->http.code != CURLE_OK;
	return a->http.status >= 500 && (!*a->code || a->http.status == 504);
}

static bool is_transient(const struct upload_history *history, const struct upload_attempt *a)
{
	if (strcmp(a->code, "no_node") == 0)
		return false;
	if (a->http.code == CURLE_COULDNT_CONNECT) /* a server that was there may be restarting */
		return history->made > 1;
	return strcmp(a->code, "idempotency_key_in_use") == 0 ||
	       a->http.code == CURLE_SEND_FAIL_REWIND || http_is_transient(a->http);
}

enum upload_next upload_retry_decide(struct upload_history *history,
				     const struct upload_attempt *last)
{
	if (last->has_key && last->http.status == 400 &&
	    strstr(last->detail, "support Idempotency-Key"))
		return history->may_be_pinned ? UPLOAD_ENDS : UPLOAD_AGAIN_WITHOUT_KEY;
	history->made++;
	history->may_be_pinned |= is_outcome_unknown(last);
	if (history->may_be_pinned && !last->has_key)
		return UPLOAD_ENDS;
	return is_transient(history, last) ? UPLOAD_AGAIN : UPLOAD_ENDS;
}

#include "cli/server_protocol.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/protocol_number.h"

/* A server of protocol 0 exposes Idempotency-Replayed in every reply.  A proxy may rewrite the CORS
 * headers, and may write its own errors in JSON, but it does not invent a result. */
static bool is_from_pinfold(struct reply_head head)
{
	if (strstr(head.exposed, "Idempotency-Replayed"))
		return true;
	if (head.status / 100 != 2)
		return false;
	return strcmp(head.content_type, "application/json") == 0 ||
	       strcmp(head.content_type, "application/x-ndjson") == 0;
}

struct server_protocol server_protocol_of(struct reply_head head)
{
	const unsigned long number = strtoul(head.protocol, NULL, 10);

	if (!*head.protocol && !is_from_pinfold(head))
		return (struct server_protocol){ .verdict = SERVER_UNKNOWN };
	return (struct server_protocol){
		.verdict = number < PINFOLD_PROTOCOL ? SERVER_TOO_OLD : SERVER_USABLE,
		.number = number,
	};
}

#include "cli/client_pages.h"

bool pages_next(struct pages *pages)
{
	struct client *client = pages->client;
	struct client_request request = { .method = pages->method ? pages->method : "GET",
					  .body = pages->body,
					  .path = pages->path,
					  .is_for_note = pages->is_for_note };

	json_decref(TAKE(pages->page));
	if (pages->has_ended || pages->code)
		return false;
	if (pages->cursor)
		request.path = arena_printf(client->in->mem, "%s%c%s=%s", pages->path,
					    strchr(pages->path, '?') ? '&' : '?',
					    pages->parameter ? pages->parameter : "cursor",
					    client_escape(client, pages->cursor));
	pages->code = client_send(client, request, &pages->page);
	if (pages->code)
		return false;
	pages->cursor = member(client->in->mem, pages->page, "next", NULL);
	pages->has_ended = !pages->cursor || !*pages->cursor;
	return true;
}

/*
 * client_pages.h -- reads a list of the server page by page:
 *
 *	CLEANUP(pages) struct pages pages = { .client = client, .path = "/v1/keys" };
 *
 *	while (pages_next(&pages))
 *		use(pages.page);
 *	return pages.code;
 */
#pragma once

#include "cli/client.h"

struct pages {
	struct client *client;
	const char *path;      /* it may have a query, and may change between two pages */
	const char *method;    /* NULL: GET.  Otherwise each page is a change of its own. */
	const json_t *body;    /* of each request; may be NULL */
	const char *parameter; /* that carries the cursor; NULL: "cursor" */
	const char *cursor;    /* of the next page, unescaped; NULL: the first, or there is none */
	bool is_for_note;      /* as in struct client_request */

	json_t *page;        /* the current one */
	bool has_ended;      /* no page follows the current one */
	enum exit_code code; /* of the last request */
};

/* Reads the next page, which may be empty.  False after the last one, and after a failure. */
bool pages_next(struct pages *pages) MUST_CHECK;

/* Releases the current page. */
static inline void pages_at_scope_end(struct pages *pages)
{
	json_decref(pages->page);
}

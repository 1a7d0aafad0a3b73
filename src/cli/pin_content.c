#include "cli/pin_content.h"

const char *content_route(struct client *client, const char *id, const char *what, const char *path)
{
	return arena_printf(client->in->mem, "/v1/pins/%s/%s%cpath=%s", client_escape(client, id),
			    what, strchr(what, '?') ? '&' : '?', client_escape(client, path));
}

enum exit_code content_entries(struct receiver *r, const char *id, const char *path, entry_fn *each,
			       void *ctx)
{
	CLEANUP(buf_free) struct buf lines = { 0 };
	enum exit_code code =
		receive_to_buf(r, content_route(r->client, id, "entries", path), &lines);

	for (struct slice rest = buf_slice(&lines); !code && rest.len > 0;) {
		const struct slice line = slice_cut(&rest, '\n');
		CLEANUP(json)
		json_t *entry = json_loadb((const char *)line.ptr, line.len, JSON_ALLOW_NUL, NULL);

		if (!entry) {
			fprintf(stderr, "pinfold: the listing from %s is not JSON\n",
				r->client->base);
			return EXIT_FAILED;
		}
		code = each(ctx, entry);
	}
	return code;
}

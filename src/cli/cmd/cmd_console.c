/* `pinfold console`: a one-time link that signs a browser in. */
#include "cli/client.h"
#include "cli/commands.h"
#include "cli/listing.h"

enum exit_code cmd_console(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	CLEANUP(json) json_t *link = NULL;
	const char *url;

	if (!code)
		code = client_post(&client, CALL_ONCE, "/v1/auth/links", NULL, &link);
	if (code)
		return code;
	/* Browsers do not send a fragment, so the token reaches no proxy log. */
	url = arena_printf(in->mem, "%s/#/sign-in?token=%s", client.base,
			   client_escape(&client, member(in->mem, link, "token", "")));
	if (client.owner)
		url = arena_printf(in->mem, "%s&owner=%s", url,
				   client_escape(&client, client.owner));
	if (client.json) {
		json_object_set_new(link, "url", json_string(url));
		print_json(link);
		return EXIT_DONE;
	}
	puts(url);
	say_empty(&client, "Open this link within five minutes. It works once.");
	return EXIT_DONE;
}

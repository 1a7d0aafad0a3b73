/* pinfold gateway. */
#include <string.h>

#include "cli/commands.h"
#include "cli/gateway_ban.h"
#include "cli/listing.h"

static bool is_default(const char *text)
{
	return strcmp(text, "on") == 0 || strcmp(text, "off") == 0 || strcmp(text, "server") == 0;
}

enum exit_code cmd_gateway_default(struct invocation *in)
{
	static const struct column columns[] = { { "OWNER", "owner" },
						 { "DEFAULT", "default" },
						 { "FROM SERVER", "inherited" } };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = NULL;
	CLEANUP(json) json_t *settings = NULL;
	enum exit_code code;

	if (in->n_args > 0 && !is_default(in->args[0]))
		return usage_error(in, "invalid default \"%s\"; expected on, off or server",
				   text_cleaned(in->args[0], in->mem));
	if (in->n_args > 0)
		body = json_pack("{ss}", "default", in->args[0]);
	code = client_open(in, &client);
	if (!code)
		code = client_call(&client, body ? "PUT" : "GET", "/v1/gateway", body, &settings);
	if (code)
		return code;
	print_object(&client, settings, columns, ARRAY_LEN(columns));
	gateway_ban_report(in, settings);
	if (strcmp(member(in->mem, settings, "default", ""), "off") == 0)
		gateway_exposure_report(settings);
	return EXIT_DONE;
}

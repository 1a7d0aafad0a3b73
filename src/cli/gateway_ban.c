#include "cli/gateway_ban.h"

#include <string.h>

#include "cli/listing.h"
#include "cli/table.h"

void gateway_ban_report(const struct invocation *in, const json_t *settings)
{
	const char *owner;

	if (!json_is_true(json_object_get(settings, "banned")))
		return;
	owner = text_cleaned(member(in->mem, settings, "owner", "OWNER"), in->mem);
	(void)fprintf(
		stderr,
		"pinfold: warning: the gateway serves no pin of %s, whatever the pin says. An "
		"admin can allow it with `pinfold owner set %s --gateway on`.\n",
		owner, owner);
}

void gateway_exposure_report(const json_t *settings)
{
	if (json_is_true(json_object_get(settings, "serves_stored")))
		(void)fputs(
			"pinfold: warning: this server has gateway.serve=stored, so its gateway "
			"serves opted-out content to anyone who knows the CID.\n",
			stderr);
}

void gateway_ban_check(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *settings = NULL;
	bool on;

	if (!is_given(in, "gateway"))
		return;
	on = strcmp(given(in, "gateway"), "on") == 0;
	if (on && strcmp(in->command->words, "owner set") == 0)
		return;
	if (client_open(in, &client) != EXIT_DONE)
		return;
	settings = client_get_for_note(&client, "/v1/gateway");
	if (on)
		gateway_ban_report(in, settings);
	else
		gateway_exposure_report(settings);
}

/* pinfold gateway. */
#include <string.h>

#include "base/counted.h"
#include "cli/client_pages.h"
#include "cli/cmd/cmd_recovery.h"
#include "cli/commands.h"
#include "cli/gateway_ban.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/progress.h"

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

/* Appends the id and the owner of each pin that the gateway withholds. */
static enum exit_code list_withheld(struct client *client, json_t *out)
{
	const struct invocation *in = client->in;
	const struct texts tags = given_all(in, "tag");
	CLEANUP(pages) struct pages pages = { .client = client };

	pages.path = is_given(in, "all-owners") ? "/v1/pins?limit=1000&all_owners=true"
						: "/v1/pins?limit=1000";
	for (size_t i = 0; i < tags.n; i++)
		pages.path = arena_printf(in->mem, "%s&tag=%s", pages.path,
					  client_escape(client, tags.items[i]));
	while (pages_next(&pages)) {
		const json_t *pins = json_object_get(pages.page, "pins");

		for (size_t i = 0; i < json_array_size(pins); i++) {
			const json_t *pin = json_array_get(pins, i);

			if (json_object_get(pin, "gateway"))
				json_array_append_new(
					out, json_pack("{sO sO*}", "id", json_object_get(pin, "id"),
						       "owner", json_object_get(pin, "owner")));
		}
	}
	return pages.code;
}

/* A refusal concerns one pin or one owner, so the others are still published. */
static enum exit_code publish_each(struct client *client, const json_t *pins, uint64_t *published)
{
	CLEANUP(json) json_t *body = json_pack("{ss}", "gateway", "on");
	struct arena *mem = client->in->mem;
	enum exit_code result = EXIT_DONE;
	struct progress progress;

	progress_start(&progress);
	for (size_t i = 0; i < json_array_size(pins) && result != EXIT_UNREACHABLE; i++) {
		const json_t *pin = json_array_get(pins, i);
		const char *path = arena_printf(mem, "/v1/pins/%s", member(mem, pin, "id", ""));
		enum exit_code code;

		if (is_given(client->in, "all-owners"))
			client->owner = member(mem, pin, "owner", NULL);
		code = client_call(client, "PATCH", path, body, NULL);
		*published += code == EXIT_DONE;
		result = code ? code : result;
		progress_show(&progress, *published, i + 1 - *published, -1);
	}
	progress_clear(&progress);
	return result;
}

enum exit_code cmd_gateway_publish(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *pins = json_array();
	CLEANUP(json) json_t *summary = NULL;
	enum exit_code code = client_open(in, &client);
	uint64_t published = 0;
	const char *question;

	if (!code)
		code = list_withheld(&client, pins);
	if (code)
		return code;
	question = arena_printf(in->mem, "Let anyone read %s on the gateway?",
				counted(json_array_size(pins), "pin").text);
	if (json_array_size(pins) > 0 && !operator_agrees(in, question)) {
		(void)fprintf(stderr, "Nothing was changed. To publish %s, add --yes.\n",
			      counted(json_array_size(pins), "pin").text);
		return EXIT_FAILED;
	}
	code = publish_each(&client, pins, &published);
	summary = json_pack("{sI}", "published", (json_int_t)published);
	if (client.json)
		print_json(summary);
	say_done(in, "Published %s.", counted(published, "pin").text);
	return code;
}

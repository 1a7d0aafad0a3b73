#include "cli/cmd/cmd_link.h"

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/outcome.h"
#include "cli/table.h"

enum exit_code link_print(const struct client *client, json_t *link)
{
	struct arena *mem = client->in->mem;
	const char *url = arena_printf(mem, "%s%s", client->base, member(mem, link, "path", ""));
	const char *end = text_cleaned(member(mem, link, "expires", "?"), mem);
	const json_int_t uses = json_integer_value(json_object_get(link, "uses"));

	json_object_set_new(link, "url", json_string(url));
	if (client->json)
		print_json(link);
	else
		puts(text_cleaned(url, mem));
	if (uses > 0)
		say_done(client->in, "The link takes %s of up to %s, and ends at %.19sZ.",
			 counted((uint64_t)uses, "upload|uploads").text,
			 member_size(mem, link, "max_size"), end);
	else
		say_done(client->in, "The link ends at %.19sZ.", end);
	return EXIT_DONE;
}

static enum exit_code link_to_upload(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ .option = "ttl", .name = "ttl", .kind = ASK_TEXT },
		{ .option = "max-size", .name = "max_size", .kind = ASK_BYTES },
		{ .option = "uses", .name = "uses", .kind = ASK_NUMBER },
	};
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_pack("{s{}}", "pin");
	CLEANUP(json) json_t *link = NULL;
	json_t *pin = json_object_get(body, "pin");
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	if (!code)
		code = pin_body(in, pin);
	json_object_del(pin, "ttl"); /* --ttl is that of the link */
	if (!code)
		code = client_open(in, &client);
	if (!code)
		code = client_post(&client, CALL_ONCE, "/v1/upload-links", body, &link);
	return code ? code : link_print(&client, link);
}

enum exit_code cmd_link(struct invocation *in)
{
	static const char *const of_uploads[] = { "max-size", "uses",   "name",   "tag",
						  "meta",     "copies", "gateway" };

	if (is_given(in, "upload")) {
		if (in->n_args > 0 || is_given(in, "car") || is_given(in, "tar"))
			return usage_error(in,
					   "--upload cannot be combined with REF, --car or --tar");
		return link_to_upload(in);
	}
	for (size_t i = 0; i < ARRAY_LEN(of_uploads); i++)
		if (is_given(in, of_uploads[i]))
			return usage_error(in, "--%s needs --upload", of_uploads[i]);
	return in->n_args > 0 ? link_to_download(in)
			      : usage_error(in, "link needs REF[/PATH] or --upload");
}

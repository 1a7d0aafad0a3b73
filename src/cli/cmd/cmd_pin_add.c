/* `pin add` with CIDs as arguments. */
#include <string.h>

#include "base/counted.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_watch.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/table.h"

/* Below the table, so that its columns stay as scripts know them. */
static void print_urls(const struct client *client, json_t *const *pins, size_t n)
{
	struct arena *mem = client->in->mem;

	fflush(stdout);
	for (size_t i = 0; i < n && !client->json && !is_given(client->in, "quieter"); i++)
		if (json_object_get(pins[i], "url"))
			fprintf(stderr, "Link: %s\n",
				text_cleaned(member(mem, pins[i], "url", ""), mem));
}

static enum exit_code create_all(struct client *client, json_t **pins, size_t *n)
{
	struct invocation *in = client->in;
	enum exit_code worst = EXIT_DONE;

	for (size_t i = 0; i < in->n_args; i++) {
		CLEANUP(json) json_t *body = json_object();
		enum exit_code code;

		json_object_set_new(body, "cid", argument_json(plain_cid(in->args[i], in->mem)));
		code = pin_body(in, body);
		if (code)
			return code;
		code = client_call(client, "POST", "/v1/pins", body, &pins[*n]);
		if (code == EXIT_UNREACHABLE)
			return code;
		worst = code ? code : worst;
		*n += code == EXIT_DONE;
	}
	return worst;
}

/* Refuses arguments that would be ignored silently, or would fail only after some pins exist. */
static enum exit_code check_add(const struct invocation *in)
{
	for (size_t i = 0; i < in->n_args && in->n_args > 1; i++)
		if (!strcmp(in->args[i], "-"))
			return usage_error(
				in, "- (read CIDs from stdin) cannot be combined with other CIDs");
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout requires --wait");
	return list_encoding_check(in, strcmp(in->args[0], "-") == 0);
}

static void warn_about(struct client *client, const json_t *pin)
{
	CLEANUP(pin_watch_free) struct pin_watch *watch = pin_watch_new(false);

	pin_watch_add(watch, pin);
	pin_watch_finish(watch, client);
}

enum exit_code pin_report_created(struct client *client, enum exit_code code, int64_t until_us,
				  json_t **pins, size_t n)
{
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	enum exit_code waited = EXIT_DONE;

	if (n > 0 && code != EXIT_UNREACHABLE)
		warn_about(client, pins[0]); /* the options are the same for all */
	if (is_given(client->in, "wait") && code != EXIT_UNREACHABLE)
		waited = pin_wait_all(client, until_us, pins, n);
	print_pins(client, pins, n, widths);
	if (n > 0)
		say_done(client->in, "Added %s.", counted(n, "pin").text);
	print_urls(client, pins, n);
	for (size_t i = 0; i < n; i++)
		json_decref(pins[i]);
	return code ? code : waited;
}

enum exit_code cmd_pin_add(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	json_t **pins = arena_new_array(in->mem, json_t *, in->n_args + 1);
	int64_t until_us = wait_end(in);
	enum exit_code code;
	size_t n = 0;
	bool is_new;

	code = check_add(in);
	if (!code && !strcmp(in->args[0], "-"))
		return pin_add_stdin(in);
	if (!code && is_given(in, "roots"))
		return usage_error(in, "--roots applies to a list on stdin; use it with -");
	if (!code)
		code = client_open(in, &client);
	if (code)
		return code;
	is_new = owner_is_new(&client, client.owner);
	code = create_all(&client, pins, &n);
	if (is_new)
		say_new_owner(&client, client.owner);
	return pin_report_created(&client, code, until_us, pins, n);
}

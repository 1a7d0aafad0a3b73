/* `pin update` and `pin retry`. */
#include <stdio.h>

#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_ref.h"
#include "cli/commands.h"
#include "cli/outcome.h"
#include "cli/table.h"
#include "interop/flag_names.h"
#include "model/origin_url.h"
#include "model/pin.h"

/* The new origins come first, and the oldest go if there are too many. */
static enum exit_code add_origins(struct client *client, const char *what)
{
	CLEANUP(json) json_t *body = json_object(), *pin = NULL, *earlier = json_array();
	enum exit_code code = pin_body(client->in, body);
	json_t *origins = json_object_get(body, "origins"), *old;
	const char *path;
	size_t i;

	if (!code)
		code = pin_path(client, what, "", &path);
	if (!code)
		code = client_call(client, "GET", path, NULL, &pin);
	if (code)
		return code;
	json_array_extend(origins, json_object_get(body, ORIGIN_URLS));
	json_object_del(body, ORIGIN_URLS);
	json_array_extend(earlier, json_object_get(pin, ORIGIN_URLS));
	json_array_extend(earlier, json_object_get(pin, "origins"));
	json_array_foreach(earlier, i, old)
	{
		size_t k = 0;

		while (k < json_array_size(origins) && !json_equal(json_array_get(origins, k), old))
			k++;
		if (k == json_array_size(origins) && k < PIN_ORIGINS_MAX)
			json_array_append(origins, old);
		else if (k == json_array_size(origins))
			fprintf(stderr, "A pin has at most %d origins, so %s is dropped.\n",
				PIN_ORIGINS_MAX,
				text_cleaned(json_is_string(old) ? json_string_value(old) : "one",
					     client->in->mem));
	}
	flag_separate_urls(body);
	return client_call(client, "PATCH", path, body, NULL);
}

enum exit_code cmd_pin_retry(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = is_given(in, "origin") ? client_open(in, &client) : EXIT_DONE;

	for (size_t i = 0; is_given(in, "origin") && i < in->n_args && !code; i++)
		code = add_origins(&client, in->args[i]);
	return code ? code : pin_call_each(in, "POST", "/retry", NULL);
}

static enum exit_code replace_cid(struct invocation *in, json_t *body)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *pin = NULL;
	enum exit_code code;
	const char *id;

	if (in->n_args > 1)
		return usage_error(in, "--cid replaces one pin at a time");
	code = client_open(in, &client);
	if (!code)
		code = pin_ref_id(&client, in->args[0], &id);
	if (code)
		return code;
	json_object_set_new(body, "inherit", json_true());
	json_object_set_new(body, "cid", argument_json(plain_cid(given(in, "cid"), in->mem)));
	code = client_call(&client, "POST",
			   arena_printf(in->mem, "/v1/pins/%s/replace", client_escape(&client, id)),
			   body, &pin);
	if (pin)
		print_pin(&client, pin);
	if (!code)
		say_done(in, "Replaced pin %s with %s.", id, member(in->mem, pin, "id", "?"));
	return code;
}

enum exit_code cmd_pin_update(struct invocation *in)
{
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = pin_body(in, body);

	if (code)
		return code;
	if (is_given(in, "cid"))
		return replace_cid(in, body);
	if (json_object_size(body) == 0)
		return usage_error(in, "nothing to change; pass an option such as --name or --ttl");
	return pin_call_each(in, "PATCH", "", body);
}

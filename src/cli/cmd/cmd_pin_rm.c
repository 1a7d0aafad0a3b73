/* `pin rm` with pins as arguments. */
#include <string.h>

#include "base/counted.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_kept.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/pin_rm_matching.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/outcome.h"
#include "cli/table.h"

static enum exit_code remove_listed(struct client *client, const json_t *pins)
{
	struct arena *mem = client->in->mem;
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(pins) && !code; i++) {
		const char *id =
			client_escape(client, member(mem, json_array_get(pins, i), "id", ""));

		if (kept_is(json_array_get(pins, i)))
			code = kept_remove(client, json_array_get(pins, i));
		else
			code = client_call(client, "DELETE", arena_printf(mem, "/v1/pins/%s", id),
					   NULL, NULL);
	}
	return code;
}

/* Until a look finds none: what is removed is listed no longer. */
static enum exit_code remove_all(struct client *client, const char *cid)
{
	for (size_t removed = 0;;) {
		CLEANUP(json) json_t *pins = json_array();
		CLEANUP(json) json_t *other = json_array();
		enum exit_code code = pin_ref_list_cid(client, cid, pins, other);

		if (code)
			return code;
		if (json_array_size(pins) == 0 && json_array_size(other) > 0) {
			if (removed > 0 && !is_given(client->in, "yes"))
				pin_ref_say_kept(other, client->in->mem);
			else if (pin_ref_confirm_other(client, cid, other) == EXIT_DONE)
				json_array_extend(pins, other);
			else
				return EXIT_FAILED;
		}
		if (json_array_size(pins) == 0) {
			say_done(client->in, "Removed %s of %s.", counted(removed, "pin").text,
				 text_cleaned(cid, client->in->mem));
			return EXIT_DONE;
		}
		removed += json_array_size(pins);
		code = remove_listed(client, pins);
		if (code)
			return code;
	}
}

enum exit_code cmd_pin_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	const bool reads_list = in->n_args == 1 && strcmp(in->args[0], "-") == 0;
	enum exit_code worst = list_encoding_check(in, reads_list);

	if (worst)
		return worst;
	if (pin_rm_is_by_filter(in))
		return pin_rm_matching(in);
	if (reads_list)
		return pin_rm_stdin(in);
	if (!is_given(in, "all"))
		return pin_call_each(in, "DELETE", "", NULL);
	worst = client_open(in, &client);
	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		enum exit_code code;

		if (pin_ref_is_id(in->args[i]))
			return usage_error(in, "--all applies to CIDs, but \"%s\" is a pin id",
					   in->args[i]);
		code = remove_all(&client, in->args[i]);
		worst = code ? code : worst;
	}
	client_report_copies(&client);
	return worst;
}

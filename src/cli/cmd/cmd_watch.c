/* `pinfold watch`: follows GET /v1/events. */
#include <unistd.h>

#include "bus/events.h"
#include "cli/client.h"
#include "cli/commands.h"
#include "cli/table.h"

#define RECONNECTS 30 /* a second apart */

struct watching {
	bool json, connected;
	char last_id[EVENT_ID_MAX];
};

static void print_event(void *ctx, const json_t *event)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *type = member(mem, event, "type", "");
	struct watching *w = ctx;

	w->connected = true;
	snprintf(w->last_id, sizeof(w->last_id), "%s", member(mem, event, "event_id", ""));
	if (strcmp(type, "heartbeat") == 0)
		return;
	if (w->json)
		print_json(event);
	else if (strcmp(type, "status") == 0)
		printf("%s  %-8s  %s  %s\n", text_cleaned(member(mem, event, "time", "-"), mem),
		       text_cleaned(member(mem, event, "status", "-"), mem),
		       text_cleaned(member(mem, event, "id", "-"), mem),
		       text_cleaned(member(mem, event, "cid", "-"), mem));
	else if (strcmp(type, "reset") == 0)
		fputs("Changes may have been missed; `pinfold pin ls` shows the current state.\n",
		      stderr);
	else
		fputs("Watching for status changes; press Ctrl-C to stop.\n", stderr);
	fflush(stdout);
}

enum exit_code cmd_watch(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	struct watching w = { .json = client.json };
	int attempts_left = 0;

	if (code)
		return code;
	if (is_given(in, "after"))
		snprintf(w.last_id, sizeof(w.last_id), "%s", given(in, "after"));
	for (;;) {
		w.connected = false;
		code = client_lines(&client,
				    arena_printf(in->mem, "/v1/events?after=%s",
						 client_escape(&client, w.last_id)),
				    print_event, &w);
		if (w.connected)
			attempts_left = RECONNECTS;
		else if (code != EXIT_UNREACHABLE || attempts_left-- == 0)
			return code;
		sleep(1);
	}
}

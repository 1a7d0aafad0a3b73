/* pinfold slo: prints the reply of GET /v1/slo. */
#include <string.h>

#include "cli/commands.h"
#include "cli/listing.h"
#include "slo/slo.h"

static const struct objective {
	const char *name, *label;
	const char *counted; /* what "count" counts */
	const char *suffix;
	double scale;
	const char *next_step;
} objectives[] = {
	{ "pin_latency", "Request to pinned, p95", "pins", " s", 1,
	  "Pins are slow. Check the nodes with `pinfold node ls` and the backlog with `pinfold "
	  "drift`." },
	{ "assign_latency", "Assignment to pinned, p95", "copies", " s", 1,
	  "Nodes are slow to pin. List the waiting copies with `pinfold drift`." },
	{ "drift", "Drifted copies", "copies", "%", 100,
	  "Too many copies are missing or surplus. List them with `pinfold drift`." },
	{ "hot_prefix", "Sustained hot prefix", "events", "x mean", 1,
	  "One prefix receives too many events. Inspect it with `pinfold buckets`." },
	{ "api_availability", "Failed API requests", "requests", "%", 100,
	  "The database or the nodes have failed API requests. See `pinfold status` and the log." },
	{ "gateway_availability", "Failed gateway requests", "requests", "%", 100,
	  "The database or the nodes have failed gateway requests. See `pinfold status` and the "
	  "log." },
};

static const struct objective *find_objective(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(objectives); i++)
		if (strcmp(name, objectives[i].name) == 0)
			return &objectives[i];
	return NULL;
}

static const char *quantity(struct arena *mem, const struct objective *objective,
			    const json_t *number)
{
	double value = json_number_value(number) * objective->scale;

	if (!number)
		return "-";
	return arena_printf(mem, "%.*g%s", value < 100 ? 3 : 4, value, objective->suffix);
}

static bool has_status(struct arena *mem, const json_t *result, const char *status)
{
	return strcmp(member(mem, result, "status", ""), status) == 0;
}

static const char *value_text(struct arena *mem, const struct objective *objective,
			      const json_t *result)
{
	const json_t *value = json_object_get(result, "value");
	const char *prefix = member(mem, result, "prefix", NULL);

	if (prefix)
		return arena_printf(mem, "%s (prefix %s)", quantity(mem, objective, value), prefix);
	if (value && strcmp(objective->name, "hot_prefix") == 0)
		return "none";
	return quantity(mem, objective, value);
}

static void print_report(struct arena *mem, const json_t *report)
{
	static const char *const heads[] = { "OBJECTIVE", "!STATUS", ">VALUE", ">LIMIT",
					     "BASED ON" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	long long covered = json_integer_value(json_object_get(report, "covered_seconds"));
	long long window = json_integer_value(json_object_get(report, "window_seconds"));
	long long servers = json_integer_value(json_object_get(report, "servers"));
	const char *advice = "";
	const json_t *result;
	bool too_few = false;
	size_t i;

	json_array_foreach(json_object_get(report, "objectives"), i, result)
	{
		const struct objective *objective = find_objective(member(mem, result, "name", ""));
		bool met = has_status(mem, result, "met");
		bool breached = has_status(mem, result, "breached");

		if (!objective) /* from a newer server; --json shows it */
			continue;

		const char *cells[] = {
			objective->label,
			met        ? "met"
			: breached ? "breached"
				   : "no data",
			value_text(mem, objective, result),
			quantity(mem, objective, json_object_get(result, "target")),
			arena_printf(mem, "%s %s", member(mem, result, "count", "?"),
				     objective->counted),
		};

		table_add(table, cells, 1, met ? TONE_GOOD : breached ? TONE_BAD : TONE_FAINT);
		if (breached)
			advice = arena_printf(mem, "%s%s\n", advice, objective->next_step);
		too_few |= !met && !breached && json_object_get(result, "value");
	}
	if (window - covered < 60)
		printf("Last %lld minutes:\n\n", window / 60);
	else
		printf("Since the %s started %lldm%02llds ago:\n\n",
		       servers > 1 ? "oldest server" : "server", covered / 60, covered % 60);
	table_print(table);
	if (json_is_false(json_object_get(report, "complete")))
		printf("\nThese figures are incomplete: a server did not answer. See `pinfold "
		       "status`.\n");
	if (too_few)
		printf("\nA latency objective needs at least %d observations. An availability "
		       "objective "
		       "needs at least %d failures to be breached.\n",
		       SLO_MIN_PINS, SLO_MIN_FAILURES);
	if (*advice)
		printf("\n%s", advice);
}

enum exit_code cmd_slo(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *report = NULL;
	enum exit_code code = client_open(in, &client);
	const json_t *result;
	size_t i;

	if (!code)
		code = client_call(&client, "GET", "/v1/slo", NULL, &report);
	if (code)
		return code;
	if (client.json)
		print_json(report);
	else
		print_report(in->mem, report);
	json_array_foreach(json_object_get(report, "objectives"), i, result)
	{
		if (is_given(in, "check") && has_status(in->mem, result, "breached"))
			return EXIT_FAILED;
	}
	return EXIT_DONE;
}

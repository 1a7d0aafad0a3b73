/* pinfold usage traffic. */
#include "cli/cmd/billing_call.h"
#include "cli/commands.h"

#define BYTES_COLUMNS                                                                       \
	{ ">DOWNLOADS", "downloads", COLUMN_SIZE }, { ">LINKS", "links", COLUMN_SIZE },     \
		{ ">PROXY", "proxy", COLUMN_SIZE }, { ">GATEWAY", "gateway", COLUMN_SIZE }, \
	{                                                                                   \
		">TOTAL", "total", COLUMN_SIZE                                              \
	}
#define BYTES_CSV "downloads", "links", "proxy", "gateway", "total"

static enum exit_code show_days(struct client *client, const json_t *reply)
{
	static const struct column columns[] = { { "!DAY", "day" }, BYTES_COLUMNS };
	static const char *const csv[] = { "day", BYTES_CSV, NULL };
	CLEANUP(json) json_t *days = days_to_show(client, json_object_get(reply, "days"), csv + 1);
	struct arena *mem = client->in->mem;

	print_list(client, days, columns, ARRAY_LEN(columns), csv, "no traffic in this period");
	if (client->json || is_given(client->in, "csv"))
		return EXIT_DONE;
	printf("\nTotal: %s.", member_size(mem, reply, "total"));
	if (json_integer_value(json_object_get(reply, "max_traffic")) > 0)
		printf(" The cap is %s per month.", member_size(mem, reply, "max_traffic"));
	putchar('\n');
	return EXIT_DONE;
}

static enum exit_code show_owners(struct client *client, const json_t *reply)
{
	static const struct column columns[] = { { "!OWNER", "owner" },
						 BYTES_COLUMNS,
						 { ">MONTHLY CAP", "max_traffic",
						   COLUMN_SIZE_LIMIT } };
	static const char *const csv[] = { "owner", BYTES_CSV, "max_traffic", NULL };

	print_list(client, json_object_get(reply, "owners"), columns, ARRAY_LEN(columns), csv,
		   "no owners");
	return EXIT_DONE;
}

enum exit_code cmd_usage_traffic(struct invocation *in)
{
	const bool all = is_given(in, "all-owners");

	return billing_call(in, (struct billing_call){ .method = "GET",
						       .path = "/v1/usage/traffic",
						       .show = all ? show_owners : show_days,
						       .list = all ? "owners" : NULL });
}

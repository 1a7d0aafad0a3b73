/* `pin ls`, and the filters and paging that other commands share with it. */
#include <string.h>

#include "base/clock.h"
#include "cli/client.h"
#include "cli/client_pages.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_contains.h"
#include "cli/cmd/pin_kept.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/table.h"
#include "model/duration.h"
#include "model/time_text.h"

#define PAGE_MAX 1000

/* --expires-before as a time: a duration counts from now. */
static const char *expires_before(const struct invocation *in)
{
	const char *text = given(in, "expires-before");
	char time[TIME_TEXT_MAX];
	struct clock clock;
	struct err not_one;
	int64_t us, now_us;

	if (!text || !duration_parse(slice_str(text), &us, &not_one))
		return text;
	clock_init_system(&clock);
	now_us = clock_wall_us(&clock);
	time_text_ms(us < TIME_TEXT_END - now_us ? now_us + us : TIME_TEXT_END - 1, time);
	return arena_printf(in->mem, "%s", time);
}

const char *pin_list_query(struct client *client, size_t first_arg)
{
	static const struct {
		const char *name;
		bool list;
	} filters[] = {
		{ "cid", true },    { "status", true },  { "tag", true },    { "name", false },
		{ "match", false }, { "before", false }, { "after", false },
	};
	struct invocation *in = client->in;
	const char *query = "";

	if (given(in, "expires-before"))
		query = arena_printf(in->mem, "&expires_before=%s",
				     client_escape(client, expires_before(in)));
	if (given(in, "node"))
		query = arena_printf(in->mem, "%s&peer=%s", query,
				     client_escape(client, given(in, "node")));
	if (is_given(in, "all-owners"))
		query = arena_printf(in->mem, "%s&all_owners=true", query);
	if (is_given(in, "lost"))
		query = arena_printf(in->mem, "%s&lost=true", query);

	for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
		struct texts values = given_all(in, filters[i].name);
		const char *joined = given(in, filters[i].name);

		for (size_t k = 0; filters[i].list && k < values.n; k++) {
			const char *value =
				i == 0 ? plain_cid(values.items[k], in->mem) : values.items[k];

			joined = k ? arena_printf(in->mem, "%s,%s", joined, value) : value;
		}
		for (size_t k = first_arg; i == 0 && k < in->n_args; k++) {
			const char *cid = plain_cid(in->args[k], in->mem);

			joined = joined ? arena_printf(in->mem, "%s,%s", joined, cid) : cid;
		}
		if (joined)
			query = arena_printf(in->mem, "%s&%s=%s", query, filters[i].name,
					     client_escape(client, joined));
	}
	return query;
}

enum exit_code pin_each_page(struct client *client, size_t first_arg, pin_page_fn *each, void *ctx)
{
	return pin_pages_at(client, "/v1/pins", pin_list_query(client, first_arg), each, ctx);
}

enum exit_code pin_pages_at(struct client *client, const char *path, const char *query,
			    pin_page_fn *each, void *ctx)
{
	CLEANUP(pages)
	struct pages pages = { .client = client,
			       .path = arena_printf(client->in->mem, "%s?limit=%d%s", path,
						    PAGE_MAX, query) };
	enum exit_code code = EXIT_DONE;

	while (!code && pages_next(&pages))
		code = each(ctx, kept_with_pins(pages.page));
	return code ? code : pages.code;
}

static enum exit_code list_pages(struct client *client, size_t left, uint64_t *unsearched)
{
	struct invocation *in = client->in;
	const char *query = pin_list_query(client, 0);
	CLEANUP(pages) struct pages pages = { .client = client };
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	size_t shown = 0;

	while (left > 0) {
		size_t limit = left < PAGE_MAX ? left : PAGE_MAX, n;
		enum exit_code code;
		json_t *pins;

		pages.path = arena_printf(in->mem, "/v1/pins?limit=%zu%s%s", limit, query,
					  kept_query(in));
		if (!pages_next(&pages))
			return pages.code;
		pins = kept_with_pins(pages.page);
		code = pin_keep_containing(client, pins, unsearched);
		if (code)
			return code;
		n = json_array_size(pins);
		shown += n;
		if (shown == 0 && pages.has_ended)
			say_empty(client,
				  is_given(in, "contains") ||
						  (*query && strcmp(query, "&all_owners=true") != 0)
					  ? "no matching pins"
					  : "no pins");
		print_pin_page(client, pins, widths);
		if (pages.has_ended)
			return EXIT_DONE;
		left -= n < left ? n : left;
	}
	fflush(stdout); /* the remark stands behind the rows, wherever both go */
	fprintf(stderr, "More pins exist; use --all to list them.\n");
	return EXIT_DONE;
}

enum exit_code cmd_pin_ls(struct invocation *in)
{
	static const char *const of_live_pins[] = { "lost", "contains", "status", "node" };
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code;
	uint64_t limit, unsearched = 0;

	if (!given_number(in, "limit", 100, UINT32_MAX, &limit, &code))
		return code;
	if (is_given(in, "since") && !is_given(in, "removed"))
		return usage_error(in, "--since requires --removed");
	for (size_t i = 0; i < ARRAY_LEN(of_live_pins); i++)
		if (is_given(in, of_live_pins[i]) && is_given(in, "removed"))
			return usage_error(in, "--%s cannot be combined with --removed",
					   of_live_pins[i]);
	code = client_open(in, &client);
	if (code)
		return code;
	if (is_given(in, "removed"))
		return pin_ls_removed(&client, is_given(in, "limit") ? limit : UINT64_MAX);
	code = list_pages(&client, is_given(in, "all") ? SIZE_MAX : (size_t)limit, &unsearched);
	return !code && unsearched > 0 ? EXIT_FAILED : code;
}

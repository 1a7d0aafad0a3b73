#include "cli/cmd/pin_rm_matching.h"

#include <inttypes.h>
#include <string.h>

#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/progress.h"
#include "cli/table.h"

static const char *const filters[] = { "cid",    "status", "name",           "tag",
				       "before", "after",  "expires-before", "peer" };

static bool is_filter(const char *option)
{
	for (size_t i = 0; i < ARRAY_LEN(filters); i++)
		if (strcmp(option, filters[i]) == 0)
			return true;
	return false;
}

static bool has_filter(const struct invocation *in)
{
	for (size_t i = 0; i < in->n_given; i++)
		if (is_filter(in->given[i].name))
			return true;
	return false;
}

bool pin_rm_is_by_filter(const struct invocation *in)
{
	return in->n_args == 0 || has_filter(in) || is_given(in, "dry-run") ||
	       is_given(in, "match") || is_given(in, "all-owners");
}

/* An empty filter, such as an unset shell variable, would match more than was meant. */
static enum exit_code check_options(const struct invocation *in)
{
	if (in->n_args > 0)
		return usage_error(in,
				   "filters, --all-owners and --dry-run cannot be combined with "
				   "arguments; select a CID with --cid");
	if (!has_filter(in))
		return usage_error(in, "pin rm wants ID|CID|NAME...|-, or a filter such as --tag");
	if (is_given(in, "all"))
		return usage_error(in, "--all applies to CIDs as arguments; a filter always "
				       "removes every match");
	for (const struct given_option *o = in->given; o < in->given + in->n_given; o++)
		if (is_filter(o->name) && !o->value[strspn(o->value, ",")])
			return usage_error(in, "--%s is empty", o->name);
	if (!is_given(in, "yes") && !is_given(in, "dry-run"))
		return usage_error(in, "add --dry-run to list the matching pins, or --yes to "
				       "remove them");
	return EXIT_DONE;
}

struct removal {
	struct client client;
	json_t *pins;     /* the current page */
	size_t answered;  /* how many of them have a result */
	uint64_t removed; /* or listed, in a dry run */
	uint64_t gone, refused;
	struct progress progress;
	unsigned widths[TABLE_COLUMNS_MAX];
};

static void take_result(void *ctx, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct removal *r = ctx;
	const json_t *pin = json_array_get(r->pins, r->answered++);
	const json_t *error = json_object_get(result, "error");

	client_count_copies(&r->client, result);
	if (!error) {
		r->removed++;
	} else if (json_integer_value(json_object_get(result, "status")) == 404) {
		r->gone++;
	} else {
		r->refused++;
		progress_clear(&r->progress);
		(void)fprintf(
			stderr, "pinfold: pin %s: %s\n", member(mem, pin, "id", "?"),
			text_cleaned(member(mem, error, "detail", member(mem, error, "code", "?")),
				     mem));
	}
	progress_show(&r->progress, r->removed, r->refused, -1);
}

/* Removes the next pins of the page that have one owner, in one bulk call. */
static enum exit_code remove_batch(struct removal *r)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf lines = { 0 };
	const char *own = r->client.owner;
	const char *owner = member(mem, json_array_get(r->pins, r->answered), "owner", NULL);
	enum exit_code code;
	size_t end = r->answered;

	for (const json_t *pin; (pin = json_array_get(r->pins, end)); end++) {
		if (owner && strcmp(owner, member(mem, pin, "owner", "")) != 0)
			break;
		buf_printf(&lines, "{\"id\":\"%s\"}\n", member(mem, pin, "id", ""));
	}
	r->client.owner = owner ? owner : own;
	code = client_post_lines(&r->client, "/v1/bulk/delete", buf_slice(&lines), take_result, r);
	r->client.owner = own;
	if (!code && r->answered != end) {
		(void)fputs("pinfold: The server did not answer for every pin. Run the command "
			    "again.\n",
			    stderr);
		return EXIT_FAILED;
	}
	return code;
}

static enum exit_code take_page(void *ctx, json_t *pins)
{
	struct removal *r = ctx;
	enum exit_code code = EXIT_DONE;

	if (is_given(r->client.in, "dry-run")) {
		print_pin_page(&r->client, pins, r->widths);
		r->removed += json_array_size(pins);
		return EXIT_DONE;
	}
	r->pins = pins;
	for (r->answered = 0; !code && r->answered < json_array_size(pins);)
		code = remove_batch(r);
	return code;
}

enum exit_code pin_rm_matching(struct invocation *in)
{
	struct removal r = { 0 };
	enum exit_code code = check_options(in);

	if (!code)
		code = client_open(in, &r.client);
	if (code)
		return code;
	progress_start(&r.progress);
	code = pin_each_page(&r.client, 0, take_page, &r);
	progress_clear(&r.progress);
	(void)fflush(stdout);
	if (!code || r.removed > 0)
		(void)fprintf(stderr, "%s %" PRIu64 " pin%s.\n",
			      is_given(in, "dry-run") ? "Would remove" : "Removed", r.removed,
			      r.removed == 1 ? "" : "s");
	if (r.gone > 0 || r.refused > 0)
		(void)fprintf(stderr,
			      "%" PRIu64 " were already gone, and %" PRIu64 " were refused.\n",
			      r.gone, r.refused);
	client_report_copies(&r.client);
	client_close(&r.client);
	return !code && r.refused > 0 ? EXIT_FAILED : code;
}

#include "cli/cmd/pin_rm_matching.h"

#include <inttypes.h>
#include <string.h>

#include "base/counted.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_contains.h"
#include "cli/cmd/pin_kept.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/site_notes.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "model/lost_found.h"

#define OUTCOME_UNKNOWN 504

static const char *const filters[] = { "cid",   "status",         "name", "tag",     "before",
				       "after", "expires-before", "node", "contains" };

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
	return is_given(in, "redundant");
}

bool pin_rm_is_by_filter(const struct invocation *in)
{
	return in->n_args == 0 || has_filter(in) || is_given(in, "dry-run") ||
	       is_given(in, "match") || is_given(in, "all-owners");
}

/* Of a filter that takes one value, only the last would count. */
static const char *repeated_filter(const struct invocation *in)
{
	static const char *const single[] = { "name",           "before", "after",
					      "expires-before", "node",   "contains" };

	for (size_t i = 0; i < ARRAY_LEN(single); i++) {
		size_t times = 0;

		for (size_t k = 0; k < in->n_given; k++)
			times += strcmp(in->given[k].name, single[i]) == 0;
		if (times > 1)
			return single[i];
	}
	return NULL;
}

static bool names_lost_found(const struct invocation *in)
{
	return given(in, "owner") && owner_is_lost_found(slice_str(given(in, "owner")));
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
	if (is_given(in, "redundant") && !names_lost_found(in))
		return usage_error(in, "--redundant requires --owner " LOST_FOUND);
	if (repeated_filter(in))
		return usage_error(in, "--%s can be given only once", repeated_filter(in));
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
	uint64_t kept;    /* likewise, of the replaced content that pins keep */
	uint64_t gone, refused;
	uint64_t spared;     /* they once had content, and may get it back */
	uint64_t unknown;    /* sent, and not known to be removed or kept */
	uint64_t unsearched; /* by --contains */
	struct texts cids;
	uint64_t other_version; /* matches whose CID is the other version of a --cid */
	struct progress progress;
	unsigned widths[TABLE_PIECE_LEN];
};

/* A line number would refer to a batch that the user never sees, so the pin is named instead. */
static void print_result(const json_t *pin, const json_t *result)
{
	CLEANUP(json) json_t *line = json_deep_copy(result);

	json_object_del(line, "line");
	json_object_set(line, "id", json_object_get(pin, "id"));
	json_object_set(line, "cid", json_object_get(pin, "cid"));
	json_object_set(line, "owner", json_object_get(pin, "owner"));
	print_json(line);
}

static void take_result(void *ctx, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct removal *r = ctx;
	const json_t *pin = json_array_get(r->pins, r->answered++);
	const json_t *error = json_object_get(result, "error");
	const json_int_t status = json_integer_value(json_object_get(result, "status"));

	if (r->client.json)
		print_result(pin, result);
	client_count_copies(&r->client, result);
	if (!error || (status == 404 && r->client.may_be_done)) { /* by an earlier attempt */
		r->removed++;
	} else if (status == 404) {
		r->gone++;
	} else {
		r->unknown += status == OUTCOME_UNKNOWN;
		r->refused += status != OUTCOME_UNKNOWN;
		progress_clear(&r->progress);
		(void)fprintf(
			stderr, "pinfold: pin %s: %s\n", member(mem, pin, "id", "?"),
			text_cleaned(member(mem, error, "detail", member(mem, error, "code", "?")),
				     mem));
	}
	progress_show(&r->progress, r->removed, r->refused, -1);
}

/* True if the server has turned down the last call as a whole. */
static bool is_refusal(const struct client *client)
{
	return client->status / 100 == 4 && !client->may_be_done;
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
		if (kept_is(pin) || (owner && strcmp(owner, member(mem, pin, "owner", "")) != 0))
			break;
		buf_printf(&lines, "{\"id\":\"%s\"}\n", member(mem, pin, "id", ""));
	}
	r->client.owner = owner ? owner : own;
	code = client_post_lines(&r->client, "/v1/bulk/delete", buf_slice(&lines), take_result, r);
	r->client.owner = own;
	if (!is_refusal(&r->client) && r->answered < end)
		r->unknown += end - r->answered;
	if (!code && r->answered != end) {
		(void)fputs("pinfold: The server did not answer for every pin.\n", stderr);
		return EXIT_FAILED;
	}
	return code;
}

/* Removes the next row of the page, which is kept content. */
static enum exit_code remove_kept(struct removal *r)
{
	const json_t *row = json_array_get(r->pins, r->answered++);
	CLEANUP(json) json_t *result = NULL;
	enum exit_code code;
	long status;

	progress_clear(&r->progress);
	code = kept_remove(&r->client, row);
	status = r->client.status;
	result = json_pack("{si sO*}", "status", (int)status, "kept_by",
			   json_object_get(row, "kept_by"));
	if (r->client.json)
		print_result(row, result);
	if (!code)
		r->kept++;
	else if (status == 404)
		r->gone++;
	else if (is_refusal(&r->client))
		r->refused++;
	else
		r->unknown++;
	return code == EXIT_UNREACHABLE ? code : EXIT_DONE;
}

static bool has_other_version(struct texts cids, const json_t *pin)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < cids.n; i++)
		if (pin_ref_has_cid(pin, cids.items[i], mem))
			return false;
	return cids.n > 0;
}

/* A node that is down makes its pins fail, which says nothing about their worth. */
static bool spares_content(const struct invocation *in)
{
	return is_given(in, "status") && !is_given(in, "include-lost");
}

static void drop_spared(struct removal *r, json_t *pins)
{
	for (size_t i = json_array_size(pins); i-- > 0;) {
		json_t *pin = json_array_get(pins, i);

		if (!json_object_get(pin, "had_content") && !json_object_get(pin, "lost"))
			continue;
		json_array_remove(pins, i);
		r->spared++;
	}
}

static void keep_redundant(json_t *entries)
{
	for (size_t i = json_array_size(entries); i-- > 0;) {
		const json_t *notes = json_object_get(json_array_get(entries, i), "entry");

		if (!json_is_true(json_object_get(notes, "redundant")))
			json_array_remove(entries, i);
	}
}

static enum exit_code take_page(void *ctx, json_t *pins)
{
	struct removal *r = ctx;
	enum exit_code code;

	if (is_given(r->client.in, "redundant"))
		keep_redundant(pins);
	code = pin_keep_containing(&r->client, pins, &r->unsearched);
	if (code)
		return code;
	if (spares_content(r->client.in))
		drop_spared(r, pins);
	if (r->cids.n > 0 || is_given(r->client.in, "contains"))
		site_notes_for_pins(&r->client, pins);
	for (size_t i = 0; i < json_array_size(pins); i++) {
		json_t *pin = json_array_get(pins, i);

		json_object_del(pin, "copies");
		kept_say_released(pin);
		r->other_version += has_other_version(r->cids, pin);
	}
	if (is_given(r->client.in, "dry-run")) {
		print_pin_page(&r->client, pins, r->widths);
		for (size_t i = 0; i < json_array_size(pins); i++) {
			r->kept += kept_is(json_array_get(pins, i));
			r->removed += !kept_is(json_array_get(pins, i));
		}
		return EXIT_DONE;
	}
	r->pins = pins;
	for (r->answered = 0; !code && r->answered < json_array_size(pins);)
		code = kept_is(json_array_get(pins, r->answered)) ? remove_kept(r)
								  : remove_batch(r);
	return code;
}

static void print_count(uint64_t count, const char *what)
{
	if (count > 0)
		(void)fprintf(stderr, "; %" PRIu64 " %s", count, what);
}

static void print_summary(const struct removal *r, bool finished)
{
	const bool dry_run = is_given(r->client.in, "dry-run");

	if (!finished && r->removed + r->kept + r->gone + r->refused + r->unknown == 0)
		return;
	(void)fprintf(stderr, "%s %" PRIu64 " pin%s", dry_run ? "Would remove" : "Removed",
		      r->removed, r->removed == 1 ? "" : "s");
	if (r->kept > 0)
		(void)fprintf(stderr, " and the kept content of %s",
			      counted(r->kept, "replaced pin").text);
	print_count(r->other_version, "matched by the other version of the CID");
	print_count(r->gone, "already gone");
	print_count(r->refused, "refused");
	print_count(r->unknown, "may or may not have been removed");
	(void)fputs(".\n", stderr);
	if (r->spared > 0)
		(void)fprintf(stderr,
			      "Skipped %" PRIu64 " that once had content, which may come back with "
			      "its node. Add --include-lost to remove those too.\n",
			      r->spared);
	if (!finished || r->unknown > 0)
		(void)fputs("More pins may match. Run the command again.\n", stderr);
}

enum exit_code pin_rm_matching(struct invocation *in)
{
	struct removal r = { .cids = given_all(in, "cid") };
	enum exit_code code = check_options(in);

	if (!code)
		code = client_open(in, &r.client);
	if (code)
		return code;
	progress_start(&r.progress);
	code = pin_pages_at(&r.client, "/v1/pins",
			    arena_printf(in->mem, "%s%s%s", pin_list_query(&r.client, 0),
					 kept_query(in),
					 spares_content(in) || r.cids.n > 0 ? "&copies=true" : ""),
			    take_page, &r);
	progress_clear(&r.progress);
	(void)fflush(stdout);
	print_summary(&r, !code);
	client_report_copies(&r.client);
	client_close(&r.client);
	return !code && r.refused + r.unknown + r.unsearched > 0 ? EXIT_FAILED : code;
}

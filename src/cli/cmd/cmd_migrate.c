/* `pinfold migrate` and `pinfold migrate finish`. */
#include <inttypes.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/migrate/placement.h"
#include "cli/migrate/sources.h"
#include "cli/table.h"

static const struct source {
	const char *option; /* NULL: the argument */
	enum exit_code (*read)(struct migration *m, const char *from);
	enum { TAKES_ALWAYS, TAKES_ON_REQUEST, TAKES_NEVER } ownership;
} sources[] = {
	{ NULL, source_cluster_export, TAKES_ALWAYS },
	{ "from-ipfs-cluster", source_cluster, TAKES_ALWAYS },
	{ "from-kubo", source_kubo, TAKES_ON_REQUEST },
	{ "from-psa", source_psa, TAKES_NEVER },
	{ "from-store", source_store, TAKES_ALWAYS },
};

static const char *value_of(const struct invocation *in, const struct source *source)
{
	if (source->option)
		return given(in, source->option);
	return in->n_args > 0 ? in->args[0] : NULL;
}

/* NULL unless exactly one source is given. */
static const struct source *choose_source(const struct invocation *in)
{
	const struct source *chosen = NULL;

	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		if (!value_of(in, &sources[i]))
			continue;
		if (chosen)
			return NULL;
		chosen = &sources[i];
	}
	return chosen;
}

static enum exit_code read_options(struct migration *m, const struct source *source)
{
	struct invocation *in = m->in;
	bool take = is_given(in, "take"), keep = is_given(in, "keep-existing");
	enum exit_code code;

	if (take && keep)
		return usage_error(in, "--take and --keep-existing cannot be combined.");
	if (take && source->ownership == TAKES_NEVER)
		return usage_error(in, "--take does not apply to --%s.", source->option);
	if (is_given(in, "mfs") && source->read != source_kubo)
		return usage_error(in, "--mfs requires --from-kubo.");
	if ((is_given(in, "same-owner") || is_given(in, "all-same-owners")) &&
	    source->read != source_store)
		return usage_error(in, "--same-owner and --all-same-owners require --from-store.");
	if (is_given(in, "dry-run") && is_given(in, "verify"))
		return usage_error(in, "--dry-run and --verify cannot be combined.");
	m->take = take || (source->ownership == TAKES_ALWAYS && !keep);
	m->mode = is_given(in, "dry-run")  ? MIGRATION_DRY_RUN
		  : is_given(in, "verify") ? MIGRATION_VERIFY
					   : MIGRATION_IMPORT;
	code = list_encoding_check(in, !source->option);
	if (!code)
		code = ask_replicas(in, &m->has_replicas, &m->rf_min, &m->rf_max);
	return code ? code : peer_map_option(in, &m->map);
}

static void print_counts(const struct migration *m)
{
	static const char *const heads[] = { ">READ",      ">ADDED",    ">UPDATED",
					     ">UNCHANGED", ">EXPIRED",  ">REFUSED",
					     ">SHARDED",   ">WARNINGS", ">DIFFERENCES" };
	static const char *const names[] = { "read",      "added",    "updated",
					     "unchanged", "expired",  "refused",
					     "sharded",   "warnings", "differences" };
	const struct migration_counts *c = &m->counts;
	const uint64_t counts[] = { c->read,    c->added,   c->updated,  c->unchanged,  c->expired,
				    c->refused, c->sharded, c->warnings, c->differences };
	struct table *table = table_new(m->in->mem, heads, ARRAY_LEN(heads));
	CLEANUP(json) json_t *object = json_object();
	const char *cells[ARRAY_LEN(heads)];

	for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
		cells[i] = arena_printf(m->in->mem, "%" PRIu64, counts[i]);
		json_object_set_new(object, names[i], json_integer((json_int_t)counts[i]));
	}
	table_add(table, cells, ARRAY_LEN(cells) - 1, c->differences > 0 ? TONE_BAD : TONE_GOOD);
	if (m->client.json)
		print_json(object);
	else
		table_print(table);
	fflush(stdout);
}

static void print_next_step(const struct migration *m)
{
	if (m->mode == MIGRATION_DRY_RUN)
		fputs("Dry run: nothing was changed.\n", stderr);
	if (m->mode != MIGRATION_IMPORT)
		return;
	fprintf(stderr, "Imported and verified in %.1f s.\n", progress_seconds(&m->progress));
	if (m->take || m->counts.sharded > 0)
		fputs("When the previous system has stopped, run `pinfold migrate finish`. Until "
		      "then, "
		      "no migrated content is unpinned.\n",
		      stderr);
}

enum exit_code cmd_migrate(struct invocation *in)
{
	CLEANUP(migration_close) struct migration m = { .in = in };
	const struct source *source = choose_source(in);
	enum exit_code code;

	if (!source)
		return usage_error(
			in, "Name one source: an export FILE, - for stdin, --from-ipfs-cluster, "
			    "--from-kubo, --from-psa or --from-store.");
	code = read_options(&m, source);
	if (!code)
		code = migration_open(&m);
	if (!code)
		code = source->read(&m, value_of(in, source));
	if (!code)
		code = migration_end(&m);
	progress_clear(&m.progress);
	if (code && m.counts.read > 0 && m.mode == MIGRATION_IMPORT)
		fputs("The migration is incomplete. Run the same command again to resume it.\n",
		      stderr);
	if (code)
		return code;
	print_counts(&m);
	if (m.counts.refused + m.counts.differences > 0)
		return EXIT_FAILED;
	print_next_step(&m);
	return EXIT_DONE;
}

enum exit_code cmd_migrate_finish(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);
	json_int_t waiting;
	bool is_moving;

	if (!code)
		code = client_call(&client, "POST", "/v1/migration/finish", NULL, &reply);
	if (code)
		return code;
	waiting = json_integer_value(json_object_get(reply, "sharded_pins_waiting"));
	is_moving = json_is_true(json_object_get(reply, "move_incomplete"));
	if (client.json)
		print_json(reply);
	else if (!is_moving)
		puts("The migration is finished. Removing a migrated pin now unpins it in Kubo.");
	if (is_moving)
		fputs("pinfold: The move from another store is not complete. Repeat `pinfold "
		      "migrate --from-store`, then run `pinfold migrate finish` again.\n",
		      stderr);
	else if (json_is_true(json_object_get(reply, "import_incomplete")))
		fputs("pinfold: An import did not complete, so the shards of sharded pins stay "
		      "pinned. Repeat the `pinfold migrate` command, then run `pinfold migrate "
		      "finish` again.\n",
		      stderr);
	else if (waiting > 0)
		fprintf(stderr,
			"pinfold: The shards of sharded pins were kept because "
			"%" JSON_INTEGER_FORMAT
			" of these pins are not pinned yet. Run this command again later.\n",
			waiting);
	else
		return EXIT_DONE;
	return EXIT_FAILED;
}

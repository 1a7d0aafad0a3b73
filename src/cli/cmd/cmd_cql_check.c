/* cmd_cql_check.c -- `pinfold cql check`: is a cluster fit for the store? */
#include "cli/cmd/cluster_check.h"
#include "cli/commands.h"
#include "cli/cql_session.h"
#include "cli/table.h"
#include "json/json_writer.h"

struct printing {
	struct arena *mem;
	bool json, any_failed;
};

static const char *const results[] = {
	[CHECK_OK] = "ok",
	[CHECK_FAILED] = "failed",
	[CHECK_NOT_OFFERED] = "not offered",
	[CHECK_NOT_TRIED] = "not tried",
	[CHECK_WARNING] = "warning",
};

static void print_json(const struct check_line *line)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_object(&w);
	json_key_cstr(&w, "check", line->name);
	json_key_cstr(&w, "result", results[line->result]);
	json_key_cstr(&w, "told", line->told);
	if (line->remedy)
		json_key_cstr(&w, "remedy", line->remedy);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

static void print_line(void *ctx, const struct check_line *line)
{
	struct printing *p = ctx;

	p->any_failed |= line->result == CHECK_FAILED;
	if (p->json)
		print_json(line);
	else
		printf("%-11s  %-16s  %s%s%s\n", results[line->result], line->name,
		       text_cleaned(line->told, p->mem), line->remedy ? ". " : "",
		       line->remedy ? line->remedy : "");
	fflush(stdout); /* some take seconds */
}

enum exit_code cmd_cql_check(struct invocation *in)
{
	const char *keyspace = is_given(in, "keyspace") ? given(in, "keyspace") : "pinfold_check";
	struct printing printing = { .mem = in->mem, .json = is_given(in, "json") };
	struct config config;
	enum exit_code code;
	struct err err;

	code = cluster_cql_config(in, (struct texts){ in->args, in->n_args }, &config);
	if (code)
		return code;
	fprintf(stderr, "pinfold: checking in the temporary keyspace %s\n", keyspace);
	if (!cluster_check(&config, keyspace, print_line, &printing, &err)) {
		fprintf(stderr, "pinfold: %s\n", err.text);
		return EXIT_FAILED;
	}
	return printing.any_failed ? EXIT_FAILED : EXIT_DONE;
}

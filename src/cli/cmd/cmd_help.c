#include <string.h>

#include "base/metrics.h"
#include "base/protocol_number.h"
#include "cli/commands.h"
#include "cli/commit.h"
#include "cli/guess.h"
#include "store/rocksdb/store_rocksdb.h"
#include "store/scylla/tables.h"

static enum exit_code print(const struct buf *out)
{
	fwrite(out->ptr, 1, out->len, stdout);
	return EXIT_DONE;
}

enum exit_code cmd_help(struct invocation *in)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	const char *words = in->n_args ? command_word(in->args[0]) : "";

	bool group = false;
	size_t n;

	if (in->n_args == 2)
		words = arena_printf(in->mem, "%s %s", words,
				     command_verb(words, in->args[1], in->mem));
	n = strlen(words);
	for (size_t i = 0; i < n_commands; i++) {
		if (!strcmp(commands[i].words, words)) {
			help_command(&out, &commands[i], true);
			return print(&out);
		}
		group = group ||
			(!strncmp(commands[i].words, words, n) && commands[i].words[n] == ' ');
	}
	if (*words && !group)
		return unknown_command(in->mem, words);
	help_overview(&out, words, is_given(in, "all"));
	return print(&out);
}

enum exit_code cmd_version(struct invocation *in)
{
	if (is_given(in, "json"))
		printf("{\"version\":\"%s\",\"commit\":\"%s\",\"rocksdb_format\":%d,\"cql_schema\":"
		       "%d,\"protocol\":%d}\n",
		       PINFOLD_VERSION, source_commit, STORE_ROCKSDB_FORMAT, tables_newest,
		       PINFOLD_PROTOCOL);
	else /* one line, whose second word is the version */
		printf("pinfold %s (commit %s, RocksDB format %d, CQL schema %d, protocol %d)\n",
		       PINFOLD_VERSION, source_commit, STORE_ROCKSDB_FORMAT, tables_newest,
		       PINFOLD_PROTOCOL);
	return EXIT_DONE;
}

enum exit_code cmd_doc(struct invocation *in)
{
	CLEANUP(buf_free) struct buf out = { 0 };

	if (!strcmp(in->args[0], "man"))
		help_man(&out);
	else if (!strcmp(in->args[0], "metrics"))
		metrics_doc(&out);
	else if (!strcmp(in->args[0], "config"))
		config_doc(&out);
	else
		return usage_error(in, "unknown document \"%s\"; expected man, metrics or config",
				   in->args[0]);
	return print(&out);
}

/* `pinfold config import`. */
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text_input.h"
#include "cli/client.h"
#include "cli/commands.h"
#include "cli/table.h"
#include "config/service_json.h"
#include "json/json_reader.h"

#define FILE_MAX ((size_t)1 << 20)

static void print_rest(const json_t *settings, bool important, struct arena *mem)
{
	const char *const heads[] = { important ? "!NEEDS ATTENTION" : "!NOT CONVERTED",
				      "!REASON" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	CLEANUP(buf_free) struct buf out = { 0 };
	const json_t *entry;
	size_t i, n = 0;

	json_array_foreach(settings, i, entry)
	{
		const char *cells[] = { member(mem, entry, "setting", ""),
					member(mem, entry, "reason", "") };

		if (json_is_true(json_object_get(entry, "important")) != important)
			continue;
		table_add(table, cells, 0, TONE_PLAIN);
		n++;
	}
	table_put(table, (struct table_look){ 0 }, &out);
	if (n > 0)
		fprintf(stderr, "%.*s%s", SLICE_FMT(buf_slice(&out)), important ? "\n" : "");
}

enum exit_code cmd_config_import(struct invocation *in)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(json) json_t *result = NULL;
	char path[PATH_MAX];
	struct slice text;
	struct rand rand;
	struct err err;

	rand_init_system(&rand);
	if (!text_read_file(in->args[0], FILE_MAX, in->mem, &text, &err) ||
	    !json_parse(text, &(struct json_limits){ 0 }, &doc, &err) ||
	    !service_json_convert(json_root_to_change(doc),
				  realpath(in->args[0], path) ? dirname(path) : ".", environ, &rand,
				  &result, &err)) {
		fprintf(stderr, "pinfold: %s: %s\n", in->args[0], err.text);
		return EXIT_FAILED;
	}
	if (is_given(in, "json")) {
		print_json(result);
		return EXIT_DONE;
	}
	print_rest(json_object_get(result, "not_converted"), true, in->mem);
	print_rest(json_object_get(result, "not_converted"), false, in->mem);
	json_dumpf(json_object_get(result, "config"), stdout, JSON_INDENT(2));
	putchar('\n');
	return EXIT_DONE;
}

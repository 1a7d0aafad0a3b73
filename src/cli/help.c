#include <ctype.h>
#include <string.h>

#include "cli/command.h"
#include "cli/examples.h"
#include "cli/help_sections.h"
#include "cli/table.h"

#define HELP_COLUMN 34
#define HELP_INDENT 8  /* instead, where the column would leave too little */
#define TEXT_LEAST  30 /* what is too little */
#define WIDTH_PLAIN 80 /* of what is no terminal */
#define WIDTH_MOST  100

static unsigned help_width(void)
{
	unsigned width = table_look_of(stdout).width;

	return !width ? WIDTH_PLAIN : width > WIDTH_MOST ? WIDTH_MOST : width;
}

/* Words from column `at` on, in lines that begin at `indent` and end before `width`. */
static void put_words_of(struct buf *out, const char *text, unsigned at, unsigned indent,
			 unsigned width)
{
	bool first = true;

	while (*text) {
		size_t n = strcspn(text, " ");

		if (!first && at + 1 + n > width) {
			buf_printf(out, "\n%*s", (int)indent, "");
			at = indent;
			first = true;
		}
		buf_printf(out, "%s%.*s", first ? "" : " ", (int)n, text);
		at += (unsigned)n + !first;
		first = false;
		text += n;
		text += strspn(text, " ");
	}
	buf_add_byte(out, '\n');
}

static void put_padded(struct buf *out, const char *left, const char *right)
{
	unsigned width = help_width();
	bool beside = width >= HELP_COLUMN + TEXT_LEAST;
	unsigned column = beside ? HELP_COLUMN : HELP_INDENT;

	buf_printf(out, "  %-*s", (int)column - 2, left);
	if (!beside || strlen(left) > HELP_COLUMN - 4)
		buf_printf(out, "\n%*s", (int)column, "");
	put_words_of(out, right, column, column, width);
}

static bool starts_with(const char *text, const char *start)
{
	return !strncmp(text, start, strlen(start));
}

/* How the group of a command is headed: by its first word, or as the program's own. */
static size_t first_word(const char *words)
{
	return strchr(words, ' ') ? strcspn(words, " ") : 0;
}

/* A section that names a whole command takes it out of its group. */
static bool is_of_topic(const struct command *c, const char *topic)
{
	for (size_t i = 0; i < n_help_sections; i++)
		for (const char *const *named = help_sections[i].topics; *named; named++)
			if (strcmp(*named, c->words) == 0)
				return strcmp(*named, topic) == 0;
	return first_word(c->words) == strlen(topic) && starts_with(c->words, topic);
}

static void put_command(struct buf *out, const struct command *c, struct arena *mem)
{
	put_padded(out, arena_printf(mem, "%s %s", c->words, c->args), c->help);
}

/* Marks the commands that it covers in `listed`. */
static void put_topic(struct buf *out, const char *topic, bool *listed, struct arena *mem)
{
	for (size_t i = 0; i < n_commands; i++) {
		if (!is_of_topic(&commands[i], topic))
			continue;
		listed[i] = true;
		put_command(out, &commands[i], mem);
	}
}

static void put_starters(struct buf *out)
{
	buf_add_byte(out, '\n');
	for (size_t i = 0; i < n_help_starters; i++) {
		if (*help_starters[i].usage)
			put_padded(out, help_starters[i].usage, help_starters[i].summary);
		else
			buf_add_byte(out, '\n');
	}
	buf_add_str(out, "\n`pinfold help --all` lists every command.\nRun `pinfold COMMAND "
			 "--help` for details.\n");
}

static void put_sections(struct buf *out, struct arena *mem)
{
	bool *listed = arena_new_array(mem, bool, n_commands);
	const char *heading = "\nOther:\n";

	for (size_t i = 0; i < n_help_sections; i++) {
		buf_printf(out, "\n%s:\n", help_sections[i].title);
		for (const char *const *topic = help_sections[i].topics; *topic; topic++)
			put_topic(out, *topic, listed, mem);
	}
	for (size_t i = 0; i < n_commands; i++) {
		if (listed[i])
			continue;
		buf_add_str(out, heading);
		heading = "";
		put_command(out, &commands[i], mem);
	}
}

void help_overview(struct buf *out, const char *words, bool every_command)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	buf_printf(out, "Usage: pinfold COMMAND [ARGUMENTS] [OPTIONS]\n%s", *words ? "\n" : "");
	if (!*words && !every_command) {
		put_starters(out);
		return;
	}
	if (!*words)
		put_sections(out, mem);
	for (size_t i = 0; *words && i < n_commands; i++)
		if (starts_with(commands[i].words, words))
			put_command(out, &commands[i], mem);
	buf_add_str(out, "\nRun `pinfold COMMAND --help` for details.\n");
	put_words_of(out,
		     "Exit codes: 0 success, 1 failure, 2 invalid usage, 3 server unreachable.", 0,
		     0, help_width());
}

/* Commands on the store, or on the cluster that it is in, take every option, but only these change
 * what they do. */
static bool concerns(const struct command *c, const struct option_row *option)
{
	bool cluster = starts_with(c->words, "schema ") || starts_with(c->words, "cql");

	if (!cluster && !starts_with(c->words, "store "))
		return true;
	return strcmp(option->name, "data") == 0 ||
	       starts_with(option->name, cluster ? "store.scylla." : "store.");
}

/* What stands behind the flag of an option of the configuration. */
static const char *row_arg(const struct option_row *row, struct arena *mem)
{
	const char *out = "";

	if (row->secret)
		return "FILE";
	switch (row->type) {
	case OPTION_BOOL:
		return "true|false";
	case OPTION_INT:
		return "N";
	case OPTION_SIZE:
		return "SIZE";
	case OPTION_DURATION:
		return "DURATION";
	case OPTION_PATH:
		return "PATH";
	case OPTION_LIST:
	case OPTION_KUBO:
		return "LIST";
	case OPTION_ENUM:
		for (size_t i = 0; row->names[i]; i++)
			out = arena_printf(mem, "%s%s%s", out, i ? "|" : "", row->names[i]);
		return out;
	case OPTION_TEXT:
		break;
	}
	return "VALUE";
}

static const char *row_help(const struct option_row *row, struct arena *mem)
{
	return *row->def ? arena_printf(mem, "%s Default: %s.", row->help, row->def) : row->help;
}

static void put_option(struct buf *out, const struct command_option *o, struct arena *mem)
{
	put_padded(out,
		   arena_printf(mem, "--%s%s%s", o->name, o->arg ? " " : "", o->arg ? o->arg : ""),
		   o->help);
}

/* Commands on the store list only the options that locate it, although they accept all. */
static bool shown_in_help(const struct command *c, const struct option_row *option)
{
	static const char *const locating[] = { "data", "store.kind", "store.rocksdb.path",
						"store.scylla.hosts", "store.scylla.keyspace" };

	if (strcmp(c->words, "auth") == 0 && strcmp(option->name, "listen") == 0)
		return true;
	if (starts_with(c->words, "bus "))
		return starts_with(option->name, "nats.");
	if (strcmp(c->words, "worker") == 0)
		return strcmp(option->name, "kubo") == 0 || starts_with(option->name, "worker.") ||
		       starts_with(option->name, "nats.") || starts_with(option->name, "tls.");
	for (size_t i = 0; i < ARRAY_LEN(locating); i++)
		if (strcmp(option->name, locating[i]) == 0)
			return concerns(c, option);
	return false;
}

static bool is_server(const struct command *c)
{
	return strcmp(c->words, "up") == 0 || strcmp(c->words, "cluster") == 0;
}

/* A server of a cluster has no worker. */
static bool is_refused(const struct command *c, const struct option_row *row)
{
	static const char *const used[] = { "worker.heartbeat", "worker.adopted_pins",
					    "worker.kubo_", "worker.resync" };
	bool is_workers = strcmp(row->name, "kubo") == 0 || starts_with(row->name, "worker.");

	for (size_t i = 0; i < ARRAY_LEN(used); i++)
		is_workers &= !starts_with(row->name, used[i]);
	return is_workers && strcmp(c->words, "cluster") == 0;
}

/* The options that most installations set. */
static bool is_common(const struct command *c, const struct option_row *row)
{
	static const char *const names[] = {
		"data",
		"listen",
		"kubo",
		"tls.cert_file",
		"tls.key_file",
		"log.level",
		"store.kind",
		"gateway.listen",
		"store.scylla.hosts",
		"owner.replicas_min",
		"owner.replicas_max",
		"worker.gc_percent",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (strcmp(row->name, names[i]) == 0)
			return true;
	return strcmp(c->words, "cluster") == 0 && strcmp(row->name, "nats.urls") == 0;
}

static void put_row(struct buf *out, const struct option_row *row, struct arena *mem)
{
	put_padded(out,
		   arena_printf(mem, "%s%s %s", option_flag(row, mem), row->secret ? "-file" : "",
				row_arg(row, mem)),
		   row_help(row, mem));
}

/* The common options, and with `every_option` the others under the first part of their names. */
static void put_server_options(struct buf *out, const struct command *c, bool every_option,
			       struct arena *mem)
{
	bool *listed = arena_new_array(mem, bool, n_option_rows);

	for (size_t i = 0; i < n_option_rows; i++) {
		listed[i] = is_refused(c, &option_rows[i]);
		if (listed[i] || !is_common(c, &option_rows[i]))
			continue;
		listed[i] = true;
		put_row(out, &option_rows[i], mem);
	}
	if (!every_option) {
		buf_printf(out, "\n`pinfold help %s` lists every option.\n", c->words);
		return;
	}
	for (size_t i = 0; i < n_option_rows; i++) {
		const char *name = option_rows[i].name;
		const size_t len = strcspn(name, ".");

		if (listed[i])
			continue;
		buf_printf(out, "\nOptions of %.*s:\n", (int)len, name);
		for (size_t k = i; k < n_option_rows; k++) {
			if (listed[k] || strncmp(option_rows[k].name, name, len + 1) != 0)
				continue;
			listed[k] = true;
			put_row(out, &option_rows[k], mem);
		}
	}
}

static void put_config_options(struct buf *out, const struct command *c, struct arena *mem)
{
	buf_add_byte(out, '\n');
	put_words_of(out, "Configuration options (`pinfold config doc` lists all):", 0, 0,
		     help_width());
	for (size_t i = 0; i < n_option_rows; i++)
		if (shown_in_help(c, &option_rows[i]))
			put_row(out, &option_rows[i], mem);
}

void help_command(struct buf *out, const struct command *c, bool every_option)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct command_option *o;
	unsigned width = help_width();
	const char *example;
	size_t own = 0;

	buf_printf(out, "Usage: pinfold %s%s%s%s\n\n", c->words, *c->args ? " " : "", c->args,
		   command_option_at(c, 0) || c->takes & TAKES_CONFIG ? " [OPTIONS]" : "");
	put_words_of(out, c->help, 0, 0, width);
	if (c->more) {
		buf_add_byte(out, '\n');
		put_words_of(out, c->more, 0, 0, width);
	}
	for (; own < OPTIONS_MAX && c->options[own].name; own++) {
		buf_add_str(out, own == 0 ? "\nOptions:\n" : "");
		put_option(out, &c->options[own], mem);
	}
	for (size_t i = 0; (example = command_example(c->words, i)); i++) {
		buf_add_str(out, i == 0 ? "\nExamples:\n  " : "  ");
		put_words_of(out, example, 2, 6, width);
	}
	for (size_t i = own; (o = command_option_at(c, i)); i++) {
		buf_add_str(out, i == own ? "\nCommon options:\n" : "");
		put_option(out, o, mem);
	}
	if (is_server(c))
		put_server_options(out, c, every_option, mem);
	else if (c->takes & TAKES_CONFIG)
		put_config_options(out, c, mem);
}

/* ---- the manual page -------------------------------------------------------------------- */

/* Text for roff: a backslash, a hyphen and a dot at the start mean something there. */
static void put_roff(struct buf *out, const char *text)
{
	bool start = true;

	for (; *text; text++) {
		if (start && (*text == '.' || *text == '\''))
			buf_add_str(out, "\\&");
		if (*text == '\\')
			buf_add_str(out, "\\e");
		else if (*text == '-')
			buf_add_str(out, "\\-");
		else
			buf_add_byte(out, (uint8_t)*text);
		start = *text == '\n';
	}
}

static void man_option(struct buf *out, const char *name, const char *arg, const char *help)
{
	buf_add_str(out, ".TP\n\\fB\\-\\-");
	put_roff(out, name);
	buf_add_str(out, "\\fR");
	if (arg)
		buf_printf(out, " \\fI%s\\fR", arg);
	buf_add_byte(out, '\n');
	put_roff(out, help);
	buf_add_byte(out, '\n');
}

static void man_command(struct buf *out, const struct command *c)
{
	const char *example;

	buf_add_str(out, ".SS \"");
	put_roff(out, c->words);
	if (*c->args) {
		buf_add_byte(out, ' ');
		put_roff(out, c->args);
	}
	buf_add_str(out, "\"\n");
	put_roff(out, c->help);
	buf_add_byte(out, '\n');
	if (c->more) {
		buf_add_str(out, ".PP\n");
		put_roff(out, c->more);
		buf_add_byte(out, '\n');
	}
	for (size_t i = 0; i < OPTIONS_MAX && c->options[i].name; i++)
		man_option(out, c->options[i].name, c->options[i].arg, c->options[i].help);
	for (size_t i = 0; (example = command_example(c->words, i)); i++) {
		buf_add_str(out, ".PP\n.EX\n");
		put_roff(out, example);
		buf_add_str(out, "\n.EE\n");
	}
}

static const char man_head[] =
	".TH PINFOLD 1 \"\" \"pinfold " PINFOLD_VERSION "\" \"User Commands\"\n"
	".SH NAME\n"
	"pinfold \\- keeps IPFS content pinned\n"
	".SH SYNOPSIS\n"
	".B pinfold\n"
	"\\fICOMMAND\\fR [\\fIARGUMENTS\\fR] [\\fIOPTIONS\\fR]\n"
	".SH DESCRIPTION\n"
	"\\fBpinfold up\\fR runs the server. The other commands manage pins, nodes, owners and the "
	"store.\n"
	"Results go to stdout, and progress and errors to stderr.\n"
	"Tables fit the width of the terminal. Use \\fB\\-\\-json\\fR in scripts.\n"
	".SH COMMANDS\n";

static const char man_config[] = ".SH CONFIGURATION\nOptions of \\fBpinfold up\\fR come from a "
				 "JSON file, the environment and the command line,\nin increasing "
				 "precedence. \\fBpinfold config doc\\fR describes the syntax.\n";

static const char man_tail[] =
	".SH EXIT STATUS\n"
	".TP\n"
	"0\n"
	"Success.\n"
	".TP\n"
	"1\n"
	"The command failed; stderr has the reason.\n"
	".TP\n"
	"2\n"
	"The command line or the configuration is invalid.\n"
	".TP\n"
	"3\n"
	"The server is unreachable.\n"
	".SH ENVIRONMENT\n"
	".TP\n"
	"\\fBPINFOLD_SERVER\\fR\n"
	"The server URL.\n"
	".TP\n"
	"\\fBPINFOLD_KEY\\fR\n"
	"The API key.\n"
	".TP\n"
	"\\fBPINFOLD_OWNER\\fR\n"
	"The owner to act for. Requires a role for it.\n"
	".TP\n"
	"\\fBPINFOLD_CA\\fR\n"
	"CA certificates to trust, in PEM.\n"
	".TP\n"
	"\\fBPINFOLD_CONFIG\\fR\n"
	"The configuration file.\n"
	".TP\n"
	"\\fBNO_COLOR\\fR\n"
	"Disables colours in tables.\n"
	".SH FILES\n"
	".TP\n"
	"\\fIDIR\\fR/admin.key\n"
	"The admin key, created by the first start in the data directory DIR.\n"
	".TP\n"
	"\\fIDIR\\fR/server.json\n"
	"The address of the running server, which keeps this file locked.\n"
	".TP\n"
	"\\fIDIR\\fR/config.json\n"
	"The default configuration file.\n";

void help_man(struct buf *out)
{
	static const struct command shares = { .takes = TAKES_JSON | TAKES_CLIENT };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct command_option *o;

	buf_add_str(out, man_head);
	for (size_t i = 0; i < n_commands; i++)
		man_command(out, &commands[i]);
	buf_add_str(out, ".SH OPTIONS OF COMMANDS THAT TALK TO A SERVER\n");
	for (size_t i = 0; (o = command_option_at(&shares, i)); i++)
		man_option(out, o->name, o->arg, o->help);
	buf_add_str(out, man_config);
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];
		const char *flag = option_flag(row, mem) + 2;

		man_option(out, row->secret ? arena_printf(mem, "%s-file", flag) : flag,
			   row_arg(row, mem), row_help(row, mem));
	}
	buf_add_str(out, man_tail);
}

/* ---- completion --------------------------------------------------------------------------- */

/* The words that may stand first, or second behind `first`. */
static void put_words(struct buf *out, const char *first, const char *sep)
{
	const char *before = "";
	size_t n_before = 0, n_first = strlen(first);
	bool some = false;

	for (size_t i = 0; i < n_commands; i++) {
		const char *w = commands[i].words;
		size_t n;

		if (n_first && (strncmp(w, first, n_first) != 0 || w[n_first] != ' '))
			continue;
		w += n_first ? n_first + 1 : 0;
		n = strcspn(w, " ");
		if (n == n_before && !strncmp(w, before, n))
			continue;
		buf_printf(out, "%s%.*s", some ? sep : "", (int)n, w);
		before = w;
		n_before = n;
		some = true;
	}
}

static void put_flags(struct buf *out, const struct command *c)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct command_option *o;

	buf_add_str(out, "--help");
	for (size_t i = 0; (o = command_option_at(c, i)); i++)
		buf_printf(out, " --%s", o->name);
	for (size_t i = 0; (c->takes & TAKES_CONFIG) && i < n_option_rows; i++)
		buf_printf(out, " %s%s", option_flag(&option_rows[i], mem),
			   option_rows[i].secret ? "-file" : "");
}

/* Every first word that has second ones, once. */
static size_t group_at(size_t i)
{
	size_t n = first_word(commands[i].words);

	if (n && i > 0 && first_word(commands[i - 1].words) == n &&
	    !strncmp(commands[i].words, commands[i - 1].words, n))
		return 0;
	return n;
}

const char *option_choices(const char *arg, struct arena *mem)
{
	char *out;

	if (!arg || !strchr(arg, '|') || strpbrk(arg, "ABCDEFGHIJKLMNOPQRSTUVWXYZ "))
		return NULL;
	out = arena_printf(mem, "%s", arg);
	for (char *p = out; (p = strchr(p, '|'));)
		*p = ' ';
	return out;
}

/* The same of an option of the configuration. */
static const char *row_choices(const struct option_row *row, struct arena *mem)
{
	const char *out = "";

	if (row->type == OPTION_BOOL)
		return "true false";
	if (row->type != OPTION_ENUM)
		return NULL;
	for (size_t i = 0; row->names[i]; i++)
		out = arena_printf(mem, "%s%s%s", out, i ? " " : "", row->names[i]);
	return out;
}

/* What `pinfold completion --list` offers for an argument or an option; NULL: nothing. */
static const char *names_of_args(const struct command *c)
{
	if (strstr(c->args, "ID|CID|NAME") || starts_with(c->args, "REF"))
		return "pins";
	if (strstr(c->args, "NODE"))
		return "nodes";
	if (starts_with(c->args, "OWNER") || (starts_with(c->words, "owner ") && *c->args))
		return "owners";
	return NULL;
}

static const char *names_of_option(const struct command_option *o)
{
	if (o->arg && strcmp(o->name, "owner") == 0)
		return "owners";
	if (o->arg && strcmp(o->name, "replace") == 0)
		return "pins";
	return o->arg && strcmp(o->arg, "NODE") == 0 ? "nodes" : NULL;
}

static const char *with_get_for_show(const char *words, struct arena *mem)
{
	return slice_ends_with(slice_str(words), " show")
		       ? arena_printf(mem, "%.*s get", (int)first_word(words), words)
		       : words;
}

/* Names come from other users.  `compgen -W` would expand them, and bash's quoting of file names leaves
 * `$` and backticks active, so the script quotes them itself.  zsh quotes them correctly. */
static void put_bash_names(struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	buf_add_str(out, "\tlocal list= name\n\tcase \"$first ${COMP_WORDS[2]/#show/get} \" in\n");
	for (size_t i = 0; i < n_commands; i++)
		if (names_of_args(&commands[i]))
			buf_printf(out, "\t\"%s \"*) list=%s ;;\n",
				   with_get_for_show(commands[i].words, mem),
				   names_of_args(&commands[i]));
	buf_add_str(out, "\tesac\n"
			 "\t[[ $cur == -* || $COMP_CWORD == 1 || -n $words ]] && list=\n"
			 "\tcase ${COMP_WORDS[COMP_CWORD-1]} in\n"
			 "\t--owner) list=owners ;;\n"
			 "\t--node) list=nodes ;;\n"
			 "\t--replace) list=pins ;;\n"
			 "\t-o|--output|--data|--config|--ca|--*-file) list= ;;\n"
			 "\tesac\n"
			 "\tif [[ -n $list ]]; then\n"
			 "\t\tCOMPREPLY=()\n"
			 "\t\t[[ -n $ZSH_VERSION ]] || compopt +o filenames 2>/dev/null\n"
			 "\t\twhile IFS= read -r name; do\n"
			 "\t\t\t[[ $name == \"${cur//\\\\/}\"* ]] || continue\n"
			 "\t\t\t[[ -n $ZSH_VERSION ]] || printf -v name %q \"$name\"\n"
			 "\t\t\tCOMPREPLY+=(\"$name\")\n"
			 "\t\tdone < <(\"${COMP_WORDS[0]}\" completion --list $list -- "
			 "\"${COMP_WORDS[@]:1:$((COMP_CWORD-1))}\" 2>/dev/null)\n"
			 "\t\treturn 0\n"
			 "\tfi\n");
}

static void put_bash_choice(struct buf *out, const char *flag, const char *words)
{
	if (words)
		buf_printf(out, "\t%s) COMPREPLY=($(compgen -W \"%s\" -- \"$cur\")); return ;;\n",
			   flag, words);
}

/* What may stand behind an option. */
static void put_bash_choices(struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	buf_add_str(out, "\tcase ${COMP_WORDS[COMP_CWORD-1]} in\n");
	for (size_t i = 0; i < n_commands; i++)
		for (const struct command_option *o = commands[i].options; o->name; o++)
			put_bash_choice(out, arena_printf(mem, "--%s", o->name),
					option_choices(o->arg, mem));
	for (size_t i = 0; i < n_option_rows; i++)
		put_bash_choice(out, option_flag(&option_rows[i], mem),
				row_choices(&option_rows[i], mem));
	buf_add_str(out, "\tesac\n");
}

static void put_bash(struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	buf_add_str(out, "# bash completion of pinfold: source <(pinfold completion bash)\n"
			 "_pinfold() {\n"
			 "\tlocal cur=${COMP_WORDS[COMP_CWORD]} words= first=${COMP_WORDS[1]}\n"
			 "\t[[ $first == peer ]] && first=node\n");
	put_bash_choices(out);
	buf_add_str(out, "\tif [[ $COMP_CWORD == 1 ]]; then\n\t\twords=\"");
	put_words(out, "", " ");
	buf_add_str(out, "\"\n\telif [[ $cur == -* ]]; then\n"
			 "\t\tcase \"$first ${COMP_WORDS[2]}\" in\n");
	for (size_t i = 0; i < n_commands; i++) {
		buf_printf(out, "\t\t\"%s%s\"*) words=\"", commands[i].words,
			   strchr(commands[i].words, ' ') ? "" : " ");
		put_flags(out, &commands[i]);
		buf_add_str(out, "\" ;;\n");
	}
	buf_add_str(out, "\t\tesac\n\telif [[ $COMP_CWORD == 2 ]]; then\n"
			 "\t\tcase \"$first\" in\n");
	for (size_t i = 0; i < n_commands; i++) {
		const char *literal = option_choices(commands[i].args, mem);
		size_t n = group_at(i);

		if (literal)
			buf_printf(out, "\t\t%s) words=\"%s\" ;;\n", commands[i].words, literal);
		if (!n)
			continue;
		buf_printf(out, "\t\t%.*s) words=\"", (int)n, commands[i].words);
		put_words(out, arena_printf(mem, "%.*s", (int)n, commands[i].words), " ");
		buf_add_str(out, "\" ;;\n");
	}
	buf_add_str(out, "\t\tesac\n\tfi\n");
	put_bash_names(out);
	buf_add_str(out, "\tlocal IFS=$' \\t\\n'\n"
			 "\tCOMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n"
			 "\tIFS=$'\\n'\n"
			 "\t[[ ${#COMPREPLY[@]} -gt 0 ]] || COMPREPLY=($(compgen -f -- \"$cur\"))\n"
			 "}\ncomplete -o filenames -F _pinfold pinfold\n");
}

/* zsh runs bash completions, with this line before. */
static void put_zsh(struct buf *out)
{
	buf_add_str(out,
		    "#compdef pinfold\n# zsh completion: source <(pinfold completion zsh)\n"
		    "whence compdef >/dev/null || { autoload -U +X compinit && compinit -i; }\n"
		    "autoload -U +X bashcompinit && bashcompinit\n");
	put_bash(out);
}

static void put_fish_text(struct buf *out, const char *text)
{
	for (; *text; text++) {
		if (*text == '\'' || *text == '\\')
			buf_add_byte(out, '\\');
		buf_add_byte(out, (uint8_t)*text);
	}
}

static void put_fish_option(struct buf *out, const char *when, const char *name, const char *words,
			    bool takes_arg, const char *help)
{
	buf_printf(out, "complete -c pinfold -n '%s' -l %s", when, name);
	if (words)
		buf_printf(out, " -x -a '%s'", words);
	else if (takes_arg)
		buf_add_str(out, " -r");
	buf_add_str(out, " -d '");
	put_fish_text(out, help);
	buf_add_str(out, "'\n");
}

static const char *fish_names(const char *list, struct arena *mem)
{
	return arena_printf(mem, "(pinfold completion --list %s -- (commandline -opc) 2>/dev/null)",
			    list);
}

static void put_fish_options(struct buf *out, const struct command *c, const char *when)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct command_option *o;

	if (names_of_args(c))
		buf_printf(out, "complete -c pinfold -f -n '%s' -a '%s'\n", when,
			   fish_names(names_of_args(c), mem));
	for (size_t i = 0; (o = command_option_at(c, i)); i++) {
		const char *list = names_of_option(o);
		const char *words = list ? fish_names(list, mem) : option_choices(o->arg, mem);

		put_fish_option(out, when, o->name, words, o->arg, o->help);
		if (option_alias(o->name))
			put_fish_option(out, when, option_alias(o->name), words, o->arg, o->help);
	}
}

/* Options of the configuration, once for all groups where a command takes them. */
static void put_fish_config(struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *when = "__fish_seen_subcommand_from";

	for (size_t i = 0; i < n_commands; i++) {
		const char *words = commands[i].words;
		const char *group = arena_printf(mem, " %.*s", (int)strcspn(words, " "), words);

		if ((commands[i].takes & TAKES_CONFIG) && !strstr(when, group))
			when = arena_printf(mem, "%s%s", when, group);
	}
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];
		const char *name = arena_printf(mem, "%s%s", option_flag(row, mem) + 2,
						row->secret ? "-file" : "");

		put_fish_option(out, when, name, row_choices(row, mem), true, row->help);
	}
}

/* The second words of a group, "add ls get". */
static const char *siblings(const struct command *c, struct arena *mem)
{
	CLEANUP(buf_free) struct buf words = { 0 };

	put_words(&words, arena_printf(mem, "%.*s", (int)first_word(c->words), c->words), " ");
	return (const char *)arena_copy(mem, buf_slice(&words)).ptr;
}

/* The condition for a command of one word, such as `add`, which is also the end of `pin add`. */
static const char *fish_alone(const struct command *c, struct arena *mem)
{
	const char *when = arena_printf(mem, "__fish_seen_subcommand_from %s", c->words);

	for (size_t i = 0; i < n_commands; i++) {
		const char *words = commands[i].words;
		const size_t n = first_word(words);

		if (n && strcmp(words + n + 1, c->words) == 0)
			when = arena_printf(mem, "%s; and not __fish_seen_subcommand_from %.*s",
					    when, (int)n, words);
	}
	return when;
}

/* `group` is the first of the command's two words, or an alias of it. */
static void put_fish_command(struct buf *out, const struct command *c, const char *group,
			     struct arena *mem)
{
	const char *verb = c->words + first_word(c->words) + (*group != 0);
	const char *when = *group ? arena_printf(mem,
						 "__fish_seen_subcommand_from %s; and "
						 "__fish_seen_subcommand_from %s",
						 group, verb)
				  : fish_alone(c, mem);

	if (group_at((size_t)(c - commands)))
		buf_printf(out, "complete -c pinfold -f -n __fish_use_subcommand -a '%s'\n", group);
	if (*group)
		buf_printf(out,
			   "complete -c pinfold -f -n '__fish_seen_subcommand_from %s; and "
			   "not __fish_seen_subcommand_from %s' -a '%s' -d '",
			   group, siblings(c, mem), verb);
	else
		buf_printf(out, "complete -c pinfold -f -n __fish_use_subcommand -a '%s' -d '",
			   verb);
	put_fish_text(out, c->help);
	buf_add_str(out, "'\n");
	if (option_choices(c->args, mem))
		buf_printf(out, "complete -c pinfold -f -n '%s' -a '%s'\n", when,
			   option_choices(c->args, mem));
	put_fish_options(out, c, when);
}

static void put_fish(struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	buf_add_str(out, "# fish completion of pinfold: pinfold completion fish | source\n");
	for (const struct command *c = commands; c < commands + n_commands; c++) {
		const char *group = arena_printf(mem, "%.*s", (int)first_word(c->words), c->words);

		put_fish_command(out, c, group, mem);
		if (strcmp(group, command_word("peer")) == 0)
			put_fish_command(out, c, "peer", mem);
	}
	put_fish_config(out);
}

bool help_completion(struct buf *out, const char *shell)
{
	static const struct {
		const char *shell;
		void (*put)(struct buf *out);
	} shells[] = { { "bash", put_bash }, { "zsh", put_zsh }, { "fish", put_fish } };

	for (size_t i = 0; i < ARRAY_LEN(shells); i++) {
		if (!strcmp(shells[i].shell, shell)) {
			shells[i].put(out);
			return true;
		}
	}
	return false;
}

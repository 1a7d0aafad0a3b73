#include "cli/command.h"

#include <assert.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/nearest.h"
#include "cli/gateway_ban.h"
#include "cli/guess.h"
#include "cli/outcome.h"
#include "cli/word_wrap.h"
#include "model/duration.h"

static const struct command_option client_options[] = {
	{ "server", "URL",
	  "Server URL. Default: PINFOLD_SERVER, else the server of the data directory, else that "
	  "of `pinfold login`." },
	{ "key", "KEY",
	  "API key or token. Default: PINFOLD_KEY, else the session of `pinfold login`, else "
	  "admin.key for the local server." },
	{ "key-file", "FILE", "Read the API key from a file." },
	{ "owner", "NAME", "Act for this owner. Requires a role for it." },
	{ "ca", "FILE",
	  "CA certificates to trust, in PEM. Default: PINFOLD_CA, else the system's." },
	{ "request-timeout", "DURATION", "Timeout of each call; 0s disables it. Default: 60s." },
	{ "data", "DIR", "Data directory of a local server." },
	{ "config", "FILE", "Configuration file." },
};
static const struct command_option json_options[] = {
	{ "json", NULL, "Print JSON, one document per line." },
};
static const struct command_option config_options[] = {
	{ "config", "FILE",
	  "Configuration file. Default: PINFOLD_CONFIG, else config.json in the data directory." },
};

static const struct {
	enum command_takes bit;
	const struct command_option *options;
	size_t n;
} shared[] = {
	{ TAKES_JSON, json_options, ARRAY_LEN(json_options) },
	{ TAKES_CLIENT, client_options, ARRAY_LEN(client_options) },
	{ TAKES_CONFIG, config_options, ARRAY_LEN(config_options) },
};

const struct command_option *command_option_at(const struct command *command, size_t i)
{
	size_t own = 0;

	while (own < OPTIONS_MAX && command->options[own].name)
		own++;
	if (i < own)
		return &command->options[i];
	i -= own;
	for (size_t s = 0; s < ARRAY_LEN(shared); s++) {
		if (!(command->takes & shared[s].bit))
			continue;
		if (i < shared[s].n)
			return &shared[s].options[i];
		i -= shared[s].n;
	}
	return NULL;
}

const char *given(const struct invocation *in, const char *name)
{
	const char *value = NULL;

	for (size_t i = 0; i < in->n_given; i++)
		if (!strcmp(in->given[i].name, name))
			value = in->given[i].value;
	return value;
}

bool is_given(const struct invocation *in, const char *name)
{
	for (size_t i = 0; i < in->n_given; i++)
		if (!strcmp(in->given[i].name, name))
			return true;
	return false;
}

struct texts given_all(const struct invocation *in, const char *name)
{
	const char **items;
	size_t max = 0;
	struct texts out = { 0 };

	for (size_t i = 0; i < in->n_given; i++)
		for (const char *p = in->given[i].value; p; max++)
			p = (p = strchr(p, ',')) ? p + 1 : NULL;
	items = arena_new_array(in->mem, const char *, max + 1);
	for (size_t i = 0; i < in->n_given; i++) {
		const char *p = in->given[i].value;

		if (strcmp(in->given[i].name, name) != 0)
			continue;
		for (; *p; p += strcspn(p, ","), p += *p == ',') {
			size_t n = strcspn(p, ",");

			if (n)
				items[out.n++] =
					(const char *)arena_copy(in->mem, SLICE_OF(p, n)).ptr;
		}
	}
	out.items = items;
	return out;
}

int64_t given_duration(const struct invocation *in, const char *name, int64_t missing)
{
	const char *text = given(in, name);
	int64_t us = missing;
	struct err err;

	if (text && !duration_parse(slice_str(text), &us, &err))
		assert(!"it was checked");
	return us;
}

bool given_number(const struct invocation *in, const char *name, uint64_t missing, uint64_t most,
		  uint64_t *out, enum exit_code *code)
{
	const char *text = given(in, name);
	char *end;

	*out = missing;
	if (!text)
		return true;
	*out = strtoull(text, &end, 10);
	if (*text >= '1' && *text <= '9' && !*end && *out <= most)
		return true;
	*code = usage_error(in, "--%s: invalid value \"%s\"; expected a number from 1 to %" PRIu64,
			    name, text, most);
	return false;
}

enum exit_code usage_error(const struct invocation *in, const char *fmt, ...)
{
	va_list ap;

	fputs("pinfold: ", stderr);
	va_start(ap, fmt);
	vfprintf(stderr, fmt, ap);
	va_end(ap);
	if (in->command)
		fprintf(stderr, "\nTry: pinfold %s --help\n", in->command->words);
	else
		fputs("\nTry: pinfold help\n", stderr);
	return EXIT_USAGE;
}

enum exit_code failed(const struct err *err)
{
	fprintf(stderr, "pinfold: %s\n", err->text);
	return err->code == ERR_UNAVAILABLE ? EXIT_UNREACHABLE : EXIT_FAILED;
}

bool command_config(const struct invocation *in, struct buf *problems, struct config_result *out,
		    struct err *err)
{
	struct config_flag *flags = arena_new_array(in->mem, struct config_flag, in->n_flags + 1);
	struct config_input input = { .file = given(in, "config"), .env = in->env, .flags = flags };

	memcpy(flags, in->flags, in->n_flags * sizeof(*flags));
	input.n_flags = in->n_flags;
	if ((in->command->takes & TAKES_CLIENT) && given(in, "data"))
		flags[input.n_flags++] =
			(struct config_flag){ .row = &option_rows[0], .value = given(in, "data") };
	*out = (struct config_result){ .problems = problems };
	return config_load(&input, in->mem, out, err);
}

/* ---- which command ------------------------------------------------------------------- */

const char *command_word(const char *word)
{
	return strcmp(word, "peer") == 0 ? "node" : word;
}

const char *option_alias(const char *name)
{
	return strcmp(name, "copies") == 0 ? "replicas" : NULL;
}

/* Does `words` begin with the first `n` of argv?  Sets *whole if that is all of it. */
static bool begins(const char *words, char **argv, size_t n, bool *whole)
{
	for (size_t i = 0; i < n; i++) {
		size_t len = strlen(argv[i]);

		if (i > 0 && *words++ != ' ')
			return false;
		if (strncmp(words, argv[i], len) != 0 || (words[len] && words[len] != ' '))
			return false;
		words += len;
	}
	*whole = !*words;
	return true;
}

/* Takes the words of a command off the front; NULL: *prefix words are the start of some. */
static const struct command *find_command(int argc, char **argv, int *used, int *prefix)
{
	*prefix = 0;
	for (int n = argc < 2 ? argc : 2; n > 0; n--) {
		for (size_t i = 0; i < n_commands; i++) {
			bool whole;

			if (!begins(commands[i].words, argv, (size_t)n, &whole))
				continue;
			if (whole) {
				*used = n;
				return &commands[i];
			}
			*prefix = n > *prefix ? n : *prefix;
		}
	}
	return NULL;
}

enum exit_code unknown_command(struct arena *mem, const char *words)
{
	const size_t first = strcspn(words, " ");
	const char *word = arena_printf(mem, "%.*s", (int)first, words);
	const char *near = command_guess(word, words + first + (words[first] != 0), mem);
	const char *start = arena_printf(mem, "%s ", command_word(word));
	bool group = false;

	for (size_t i = 0; i < n_commands; i++)
		group |= words[first] && slice_starts_with(slice_str(commands[i].words), start);
	if (*words == '-')
		fprintf(stderr, "pinfold: options must come after the command\n");
	else
		fprintf(stderr, "pinfold: unknown command \"%s\"%s%s%s\n", group ? words : word,
			near ? "; did you mean \"" : "", near ? near : "", near ? "\"?" : "");
	fprintf(stderr, group ? "Try: pinfold %.*s --help\n" : "Try: pinfold help\n", (int)first,
		words);
	return EXIT_USAGE;
}

/* ---- its options --------------------------------------------------------------------- */

struct known { /* what a value of getopt_long() stands for */
	const char *name;
	const struct option_row *row; /* NULL: a command's option */
	bool from_file;
};

struct parse {
	struct invocation *in;
	struct option *options; /* of getopt_long() */
	struct known *known;
	size_t n;
	struct given_option *given;
	struct config_flag *flags;
};

static void add_option(struct parse *p, const char *name, bool takes_arg, struct known known)
{
	p->options[p->n] = (struct option){ name, takes_arg ? required_argument : no_argument, NULL,
					    (int)p->n + 256 };
	known.name = known.name ? known.name : name;
	p->known[p->n++] = known;
}

static void add_options(struct parse *p, const struct command *command)
{
	const struct command_option *o;

	for (size_t i = 0; (o = command_option_at(command, i)); i++) {
		add_option(p, o->name, o->arg, (struct known){ 0 });
		if (option_alias(o->name))
			add_option(p, option_alias(o->name), o->arg,
				   (struct known){ .name = o->name });
	}
	add_option(p, "help", false, (struct known){ 0 });
	if (!(command->takes & TAKES_CONFIG))
		return;
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];
		char *name = option_flag(row, p->in->mem) + 2;

		add_option(p, name, true, (struct known){ .row = row });
		if (option_has_file(row))
			add_option(p, arena_printf(p->in->mem, "%s-file", name), true,
				   (struct known){ .row = row, .from_file = true });
	}
}

static enum exit_code bad_option(struct parse *p, const char *word, int what)
{
	const char **names = arena_new_array(p->in->mem, const char *, p->n);
	size_t n = strcspn(word, "=");
	const char *near;

	for (size_t i = 0; i < p->n; i++) {
		names[i] = arena_printf(p->in->mem, "--%s", p->options[i].name);
		if (what == ':' && !strncmp(names[i], word, n))
			return usage_error(p->in, "%s requires a value", word);
	}
	word = (const char *)arena_copy(p->in->mem, SLICE_OF(word, n)).ptr;
	near = nearest(word, names, p->n);
	if (near && !strcmp(near, word))
		return usage_error(p->in, "%s takes no value", word);
	return usage_error(p->in, "unknown option %s%s%s%s", word, near ? "; did you mean " : "",
			   near ? near : "", near ? "?" : "");
}

static void take_option(struct parse *p, const struct known *known, const char *value)
{
	if (known->row)
		p->flags[p->in->n_flags++] =
			(struct config_flag){ known->row, value, known->from_file };
	else
		p->given[p->in->n_given++] = (struct given_option){ known->name, value };
}

static bool exact(const char *word, const char *name)
{
	size_t n = strcspn(word + 2, "=");

	return strlen(name) == n && !strncmp(word + 2, name, n);
}

static const struct given_option help_option = { "help", NULL };

/* The spellings that users of `ipfs add` know.  They apply to a command that has the option. */
static const struct alias {
	char letter;
	const char *word, *option;
} aliases[] = {
	{ 'r', "--recursive=true", "recursive" },     { 'H', "--hidden=true", "hidden" },
	{ 'w', "--wrap-with-directory", "wrap" },     { 'Q', "--quieter=true", "quieter" },
	{ 'n', "--only-hash=true", "only-hash" },     { 0, "--raw-leaves=true", "raw-leaves" },
	{ 0, "--raw-leaves=false", "no-raw-leaves" },
};

/* Takes what getopt refused if it is an alias: a letter, or else a whole word. */
static bool take_alias(struct parse *p, int letter, const char *word)
{
	for (size_t i = 0; i < ARRAY_LEN(aliases); i++) {
		if (letter ? aliases[i].letter != letter : strcmp(aliases[i].word, word) != 0)
			continue;
		for (size_t k = 0; k < p->n; k++) {
			if (strcmp(p->known[k].name, aliases[i].option) != 0)
				continue;
			if (!is_given(p->in, aliases[i].option)) /* -rrr is one word */
				take_option(p, &p->known[k], NULL);
			return true;
		}
	}
	return false;
}

static const struct known *find_known(const struct parse *p, const char *name)
{
	for (size_t k = 0; k < p->n; k++)
		if (p->known[k].name && !strcmp(p->known[k].name, name))
			return &p->known[k];
	return NULL;
}

/* argv[0] is the last word of the command. */
static bool parse_options(struct parse *p, int argc, char **argv, enum exit_code *code)
{
	const struct known *output = find_known(p, "output"); /* -o, as in `ipfs get` */
	int c;

	opterr = 0;
	optind = 0;
	while ((c = getopt_long(argc, argv, output ? ":ho:" : ":h", p->options, NULL)) != -1) {
		const char *word = argv[optind - 1];
		const struct known *known;

		if (c == '?' && take_alias(p, optopt <= UCHAR_MAX ? optopt : 0, word))
			continue;
		if (c == 'o' && output) {
			take_option(p, output, optarg);
			continue;
		}
		if (c == ':' && optopt == 'o') {
			*code = usage_error(p->in, "-o requires a value");
			return false;
		}
		if (c == 'h') {
			p->in->given = &help_option;
			p->in->n_given = 1;
			return true;
		}
		if (c == '?' && optopt > 0 && optopt <= UCHAR_MAX) {
			*code = usage_error(p->in, "unknown option -%c; options start with --",
					    optopt);
			return false;
		}
		if (c == '?' || c == ':') {
			*code = bad_option(p, word, c);
			return false;
		}
		known = &p->known[c - 256];
		if (p->options[c - 256].has_arg && word == optarg)
			word = argv[optind - 2];
		if (!exact(word,
			   p->options[c - 256].name)) { /* getopt would take --ow for --owner */
			*code = bad_option(p, word, '?');
			return false;
		}
		take_option(p, known, optarg);
	}
	p->in->args = (const char *const *)argv + optind;
	p->in->n_args = (size_t)(argc - optind);
	return true;
}

static bool is_choice(const char *choices, const char *value)
{
	size_t n = strlen(value);

	for (const char *p = choices; *p; p += strcspn(p, " "), p += *p == ' ')
		if (strcspn(p, " ") == n && !strncmp(p, value, n))
			return true;
	return false;
}

static enum exit_code check_choice(const struct invocation *in, const struct command_option *o)
{
	const char *choices = option_choices(o->arg, in->mem);
	struct texts values = { 0 };

	if (choices)
		values = given_all(in, o->name);
	for (size_t i = 0; i < values.n; i++)
		if (!is_choice(choices, values.items[i]))
			return usage_error(in, "--%s: \"%s\" is not one of %s", o->name,
					   values.items[i], o->arg);
	return EXIT_DONE;
}

static enum exit_code check_duration(const struct invocation *in, const struct command_option *o)
{
	const char *text = given(in, o->name);
	struct err err;
	int64_t us;

	if (!text || strcmp(o->arg, "DURATION") != 0 || duration_parse(slice_str(text), &us, &err))
		return EXIT_DONE;
	return usage_error(in, "--%s: %s", o->name, err.text);
}

/* What would be wrong for any server is told before one is asked. */
static enum exit_code check_values(const struct invocation *in)
{
	const struct command_option *o;
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; !code && (o = command_option_at(in->command, i)); i++) {
		code = check_choice(in, o);
		if (!code)
			code = check_duration(in, o);
	}
	return code;
}

static enum exit_code run_command(struct invocation *in, int argc, char **argv)
{
	const struct command *command = in->command;
	size_t max = 64 + 2 * n_option_rows;
	struct parse p = { .in = in };
	enum exit_code code;

	p.options = arena_new_array(in->mem, struct option, max);
	p.known = arena_new_array(in->mem, struct known, max);
	p.given = arena_new_array(in->mem, struct given_option, (size_t)argc + ARRAY_LEN(aliases));
	p.flags = arena_new_array(in->mem, struct config_flag, (size_t)argc + 1);
	in->given = p.given;
	in->flags = p.flags;
	add_options(&p, command);
	assert(p.n < max);
	if (!parse_options(&p, argc, argv, &code))
		return code;
	if (is_given(in, "help")) {
		CLEANUP(buf_free) struct buf out = { 0 };

		help_command(&out, command, false);
		fwrite(out.ptr, 1, out.len, stdout);
		return EXIT_DONE;
	}
	if (in->n_args < command->min_args)
		return usage_error(in, "%s wants %s", command->words, command->args);
	if (in->n_args > command->max_args)
		return usage_error(in, "%s: unexpected argument \"%s\"", command->words,
				   in->args[command->max_args]);
	code = check_values(in);
	if (!code)
		code = command->run(in);
	if (code)
		return code;
	say_outcome(in);
	gateway_ban_check(in);
	return EXIT_DONE;
}

/* Asked for it goes to stdout, instead of a command to stderr. */
static enum exit_code overview(const char *words, bool asked)
{
	CLEANUP(buf_free) struct buf out = { 0 };

	help_overview(&out, words, false);
	fwrite(out.ptr, 1, out.len, asked ? stdout : stderr);
	return asked ? EXIT_DONE : EXIT_USAGE;
}

static bool asks_help(const char *word)
{
	return !strcmp(word, "--help") || !strcmp(word, "-h");
}

static enum exit_code run_any(int argc, char **argv, const char *const *env)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct invocation in = { .mem = mem, .env = env };
	int used = 0, prefix;
	const char *typed;

	argc--;
	argv++;
	if (argc > 0 && !strcmp(argv[0], "--version"))
		argv[0] += 2;
	if (argc == 0 || asks_help(argv[0]))
		return overview("", argc > 0);
	typed = argv[0];
	argv[0] = arena_printf(mem, "%s", command_word(typed));
	if (argc > 1)
		argv[1] = arena_printf(mem, "%s", command_verb(argv[0], argv[1], mem));
	in.command = find_command(argc, argv, &used, &prefix);
	if (in.command && (in.command->takes & TAKES_CLIENT))
		word_wrap_stderr();
	if (in.command)
		return run_command(&in, argc - used + 1, argv + used - 1);
	if (argc == prefix || (prefix == 1 && asks_help(argv[1])))
		return overview(argv[0], argc > prefix);
	return unknown_command(mem, argc > 1 && *argv[1] != '-'
					    ? arena_printf(mem, "%s %s", typed, argv[1])
					    : typed);
}

/* Why not all of stdout was written; NULL: it was. */
static const char *write_failure(void)
{
	static const int reasons[] = { ENOSPC, EDQUOT, EFBIG, EIO };

	if (fflush(stdout) != 0)
		return strerror(errno);
	if (!ferror(stdout))
		return NULL;
	/* It failed earlier.  errno is of that unless another call has set it since. */
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (errno == reasons[i])
			return strerror(errno);
	return "write failed";
}

/* What could not be printed was not done. */
enum exit_code command_main(int argc, char **argv, const char *const *env)
{
	enum exit_code code;
	const char *why;

	/* Left alone jansson goes on with what it has when a text cannot grow: it would pass cut.
	 */
	json_set_alloc_funcs(xmalloc, xfree);
	log_setup(LOG_INFO, LOG_LOGFMT);
	code = run_any(argc, argv, env);
	why = write_failure();
	if (!why)
		return code;
	fprintf(stderr, "pinfold: stdout: %s\n", why);
	return code ? code : EXIT_FAILED;
}

#include "cli/guess.h"

#include <ctype.h>
#include <string.h>

#include "base/nearest.h"

const struct command *command_named(const char *words)
{
	for (size_t i = 0; i < n_commands; i++)
		if (strcmp(commands[i].words, words) == 0)
			return &commands[i];
	return NULL;
}

/* The words of the command, or NULL. */
static const char *in_group(const char *group, const char *verb, struct arena *mem)
{
	const struct command *c = command_named(arena_printf(mem, "%s %s", group, verb));

	return c ? c->words : NULL;
}

const char *command_verb(const char *group, const char *verb, struct arena *mem)
{
	static const char *const pairs[] = { "show", "get", "add", "create" };

	for (size_t i = 0; i < ARRAY_LEN(pairs) && !in_group(group, verb, mem); i++)
		if (strcmp(verb, pairs[i]) == 0 && in_group(group, pairs[i ^ 1], mem))
			return pairs[i ^ 1];
	return verb;
}

static bool has_word(const char *list, const char *word)
{
	for (struct slice rest = slice_str(list); rest.len > 0;)
		if (slice_eq_str(slice_cut(&rest, ' '), word))
			return true;
	return false;
}

/* The first of the candidates that the group has is suggested. */
static const struct synonyms {
	const char *words, *candidates;
} verbs[] = {
	{ "list all", "ls show" },
	{ "ls", "show status" },
	{ "rm remove delete del unpin revoke", "rm revoke disable void" },
	{ "disable suspend", "pause set" },
	{ "enable", "resume set" },
	{ "add create new upload", "add create set issue" },
	{ "edit change modify rename renew set update", "update set" },
	{ "show get info inspect describe status stat", "get show status ls" },
	{ "undo undelete", "restore" },
	{ "scrub check verify", "verify check" },
};

static const struct synonyms first_words[] = {
	{ "upload put import", "add" },
	{ "download fetch", "get" },
	{ "unpin rm remove delete del", "pin rm" },
	{ "show info inspect stat", "pin get" },
	{ "list", "pin ls" },
	{ "create", "pin add" },
	{ "undo undelete restore", "pin restore" },
	{ "verify scrub", "pin verify" },
	{ "backup", "store backup" },
	{ "share", "link" },
	{ "serve server start run daemon init", "up" },
	{ "whoami", "auth whoami" },
	{ "health", "status" },
	{ "ui web webui", "console" },
};

/* The second words of a group, or with "" all first words.  Some may repeat. */
static struct texts words_after(const char *group, struct arena *mem)
{
	const char **items = arena_new_array(mem, const char *, n_commands + 1);
	size_t n = 0;

	for (size_t i = 0; i < n_commands; i++) {
		struct slice rest = slice_str(commands[i].words);
		const struct slice first = slice_cut(&rest, ' ');

		if (!*group)
			items[n++] = (const char *)arena_copy(mem, first).ptr;
		else if (rest.len > 0 && slice_eq_str(first, group))
			items[n++] = (const char *)rest.ptr;
	}
	if (!*group)
		items[n++] = "peer";
	return (struct texts){ .items = items, .n = n };
}

static const char *guess_verb(const char *group, const char *verb, struct arena *mem)
{
	const struct texts known = words_after(command_word(group), mem);
	const char *found = NULL;

	if (in_group(command_word(group), verb, mem))
		found = verb;
	for (size_t i = 0; i < ARRAY_LEN(verbs) && !found; i++) {
		struct slice rest =
			slice_str(has_word(verbs[i].words, verb) ? verbs[i].candidates : "");

		while (rest.len > 0 && !found) {
			const char *candidate =
				(const char *)arena_copy(mem, slice_cut(&rest, ' ')).ptr;

			found = in_group(command_word(group), candidate, mem) ? candidate : NULL;
		}
	}
	if (!found)
		found = nearest(verb, known.items, known.n);
	return found ? arena_printf(mem, "%s %s", group, found) : NULL;
}

static bool is_group(const char *word, struct arena *mem)
{
	return *word && words_after(command_word(word), mem).n > 0;
}

/* The group that a plural or another usual word stands for; else the word itself. */
static const char *group_of(const char *word, struct arena *mem)
{
	const size_t len = strlen(word);
	const char *singular = len > 1 && word[len - 1] == 's'
				       ? arena_printf(mem, "%.*s", (int)len - 1, word)
				       : word;

	if (has_word("tenant user customer", singular))
		return "owner";
	if (has_word("token apikey", singular))
		return "key";
	return is_group(singular, mem) ? singular : word;
}

const char *command_guess(const char *first, const char *second, struct arena *mem)
{
	const struct texts firsts = words_after("", mem);
	char *lower = arena_printf(mem, "%s", first);
	const char *word, *whole;

	for (char *p = lower; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	for (size_t i = 0; i < ARRAY_LEN(first_words); i++)
		if (has_word(first_words[i].words, lower))
			return first_words[i].candidates;
	word = group_of(lower, mem);
	if (is_group(word, mem) && !command_named(word))
		return guess_verb(word, *second ? second : "ls", mem);
	word = nearest(word, firsts.items, firsts.n);
	whole = word && *second && is_group(word, mem) ? guess_verb(word, second, mem) : NULL;
	return whole ? whole : word;
}

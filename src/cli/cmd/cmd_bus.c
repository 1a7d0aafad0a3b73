/* `pinfold bus`: the NATS streams and their dead letters.  It connects to NATS, not to a server. */
#include <stdlib.h>

#include "bus/nats/admin.h"
#include "cli/commands.h"
#include "cli/table.h"
#include "config/config_nats.h"
#include "json/json_writer.h"

static enum exit_code connect_nats(struct invocation *in, struct nats_connection **out)
{
	CLEANUP(buf_free) struct buf problems = { 0 };
	struct config_result result;
	struct nats_target target;
	struct err err;

	if (!command_config(in, &problems, &result, &err)) {
		fprintf(stderr, "%.*s", SLICE_FMT(buf_slice(&problems)));
		return EXIT_USAGE;
	}
	target = config_nats(&result.config);
	if (target.n_urls == 0)
		return usage_error(in, "NATS is not configured; pass --nats URL");
	if (nats_open(&target, out, &err))
		return EXIT_DONE;
	fprintf(stderr, "pinfold: cannot connect to %s: %s\n", target.urls[0], err.text);
	return err.code == ERR_INVALID ? EXIT_USAGE : EXIT_UNREACHABLE;
}

static void print_line(struct buf *json)
{
	printf("%.*s\n", SLICE_FMT(buf_slice(json)));
	buf_free(json);
}

static const char *number_text(uint64_t n, struct arena *mem)
{
	return arena_printf(mem, "%llu", (unsigned long long)n);
}

static void show_stream(struct invocation *in, const char *name, const struct nats_stream_state *s,
			struct table *table)
{
	struct buf json = { 0 };
	struct json_writer w = json_writer(&json);

	if (!is_given(in, "json")) {
		table_add(table,
			  (const char *const[]){ name, s->exists ? "ok" : "missing",
						 number_text(s->messages, in->mem),
						 size_text((double)s->bytes, in->mem),
						 number_text(s->consumers, in->mem),
						 number_text(s->replicas, in->mem) },
			  1, s->exists ? TONE_GOOD : TONE_BAD);
		return;
	}
	json_begin_object(&w);
	json_key_cstr(&w, "stream", name);
	json_key_bool(&w, "exists", s->exists);
	json_key_u64(&w, "messages", s->messages);
	json_key_u64(&w, "bytes", s->bytes);
	json_key_u64(&w, "consumers", s->consumers);
	json_key_u64(&w, "replicas", s->replicas);
	json_end_object(&w);
	print_line(&json);
}

enum exit_code cmd_bus_status(struct invocation *in)
{
	static const char *const heads[] = { "STREAM", "STATE",      ">WAITING",
					     ">SIZE",  ">CONSUMERS", ">REPLICAS" };
	CLEANUP(nats_close) struct nats_connection *nats = NULL;
	struct table *table = table_new(in->mem, heads, ARRAY_LEN(heads));
	enum exit_code code = connect_nats(in, &nats);
	struct err err;

	for (unsigned i = 0; !code && i < NATS_STREAMS; i++) {
		struct nats_stream_state state;

		if (!nats_stream_state(nats, i, &state, &err))
			return failed(&err);
		show_stream(in, nats_stream_name(i), &state, table);
	}
	table_print(table);
	return code;
}

static void show_letter(struct invocation *in, const struct dead_letter *letter,
			struct table *table)
{
	struct buf json = { 0 };
	struct json_writer w = json_writer(&json);

	if (!is_given(in, "json")) {
		table_add(table,
			  (const char *const[]){ number_text(letter->number, in->mem),
						 arena_printf(in->mem, "%.19sZ", letter->time),
						 letter->subject, letter->reason },
			  0, TONE_PLAIN);
		return;
	}
	json_begin_object(&w);
	json_key_u64(&w, "number", letter->number);
	json_key_cstr(&w, "time", letter->time);
	json_key_cstr(&w, "subject", letter->subject);
	json_key_cstr(&w, "reason", letter->reason);
	json_key_str(&w, "body", letter->body);
	json_end_object(&w);
	print_line(&json);
}

/* The numbers of all dead letters; with a table, they are shown too. */
static bool list_letters(struct invocation *in, struct nats_connection *nats, struct table *table,
			 uint64_t **numbers, size_t *n, struct err *err)
{
	size_t cap = 0;

	*n = 0;
	for (uint64_t from = 1;;) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct dead_letter letter;

		if (!nats_dead_letter(nats, from, mem, &letter, err))
			return false;
		if (letter.number < from)
			return true;
		if (table)
			show_letter(in, &letter, table);
		*numbers = arena_grow(in->mem, *numbers, *n, &cap, sizeof(**numbers));
		(*numbers)[(*n)++] = letter.number;
		from = letter.number + 1;
	}
}

static enum exit_code show_letters(struct invocation *in)
{
	static const char *const heads[] = { ">NUMBER", "!TIME", "!SUBJECT", "REASON" };
	CLEANUP(nats_close) struct nats_connection *nats = NULL;
	struct table *table = table_new(in->mem, heads, ARRAY_LEN(heads));
	enum exit_code code = connect_nats(in, &nats);
	uint64_t *numbers = NULL;
	struct err err;
	size_t n;

	if (code)
		return code;
	if (!list_letters(in, nats, table, &numbers, &n, &err))
		return failed(&err);
	table_print(table);
	if (n == 0 && !is_given(in, "json"))
		fputs("There are no dead letters.\n", stderr);
	return EXIT_DONE;
}

static bool remove_letter(struct nats_connection *nats, uint64_t number, bool retry,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct dead_letter letter;

	if (!nats_dead_letter(nats, number, mem, &letter, err))
		return false;
	if (letter.number != number)
		return err_set(err, ERR_UNAVAILABLE, "dead letter %llu not found",
			       (unsigned long long)number);
	return (!retry || nats_republish(nats, &letter, err)) &&
	       nats_drop_letter(nats, number, err);
}

static enum exit_code remove_letters(struct invocation *in, bool retry)
{
	CLEANUP(nats_close) struct nats_connection *nats = NULL;
	uint64_t *numbers = arena_new_array(in->mem, uint64_t, in->n_args);
	size_t n = in->n_args;
	enum exit_code code;
	struct err err;

	if (is_given(in, "all") == (n > 0))
		return usage_error(in, "give either numbers from `pinfold bus dlq ls`, or --all");
	for (size_t i = 0; i < n; i++) {
		char *end;

		numbers[i] = strtoull(in->args[i], &end, 10);
		if (*end || numbers[i] == 0)
			return usage_error(in, "\"%s\" is not the number of a dead letter",
					   in->args[i]);
	}
	code = connect_nats(in, &nats);
	if (code)
		return code;
	if (n == 0 && !list_letters(in, nats, NULL, &numbers, &n, &err))
		return failed(&err);
	for (size_t i = 0; i < n; i++)
		if (!remove_letter(nats, numbers[i], retry, &err))
			return failed(&err);
	if (is_given(in, "json"))
		printf("{\"%s\":%zu}\n", retry ? "retried" : "dropped", n);
	else
		printf("%s %zu dead letter%s.\n", retry ? "Retried" : "Dropped", n,
		       n == 1 ? "" : "s");
	return EXIT_DONE;
}

enum exit_code cmd_bus_dlq(struct invocation *in)
{
	const char *verb = *in->args++;

	in->n_args--;
	if (strcmp(verb, "retry") == 0 || strcmp(verb, "drop") == 0)
		return remove_letters(in, strcmp(verb, "retry") == 0);
	if (strcmp(verb, "ls") != 0 || in->n_args > 0)
		return usage_error(in, "use `bus dlq ls`, `bus dlq retry` or `bus dlq drop`");
	return show_letters(in);
}

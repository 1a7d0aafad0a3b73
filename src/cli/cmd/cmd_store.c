#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client.h"
#include "cli/cmd/cmd_recovery.h"
#include "cli/commands.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "service/recovery.h"
#include "store/key_check.h"
#include "json/json_writer.h"

/*
 * A directory that a server has open is left to that server, and to no other whatever
 * PINFOLD_SERVER says: the same commands then go through /v1/store.
 */

static bool show_share(void *ctx, double share)
{
	progress_show(ctx, (uint64_t)(100 * share), 0, share);
	return true;
}

static void print_written(const struct buf *json)
{
	printf("%.*s\n", SLICE_FMT(buf_slice(json)));
}

static void print_check(const struct store_check *c, const char *first, bool json)
{
	static const char *const names[] = { "cids",  "requests", "copies",
					     "wrong", "repaired", "orphans" };
	const uint64_t counts[] = { c->cids,  c->requests, c->copies,
				    c->wrong, c->repaired, c->orphans };
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_object(&w);
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (!json)
			printf("%-9s %" PRIu64 "\n", names[i], counts[i]);
		json_key_u64(&w, names[i], counts[i]);
	}
	if (c->unchecked > 0)
		json_key_u64(&w, "unchecked", c->unchecked);
	if (*first)
		json_key_cstr(&w, "first", first);
	json_end_object(&w);
	if (json)
		print_written(&out);
}

/* ---- through the server ------------------------------------------------------------- */

/* `store` NULL: the server that the command line names. */
static enum exit_code ask_server(struct invocation *in, const char *store, const char *path,
				 const json_t *body, enum call_effect effect, json_t **reply)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code =
		store ? client_open_store(in, store, &client) : client_open(in, &client);

	client.timeout_us = 0;
	return code ? code : client_post(&client, effect, path, body, reply);
}

static uint64_t count_of(const json_t *reply, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(reply, name));
}

static enum exit_code check_online(struct invocation *in, const char *store, bool repair,
				   struct store_check *found, char first[240])
{
	CLEANUP(json) json_t *body = json_object(), *reply = NULL;
	enum exit_code code;
	const char *text;

	json_object_set_new(body, "repair", json_boolean(repair));
	code = ask_server(in, store, "/v1/store/check", body, repair ? CALL_KEYED : CALL_READS,
			  &reply);
	if (code)
		return code;
	*found = (struct store_check){ .cids = count_of(reply, "cids"),
				       .requests = count_of(reply, "requests"),
				       .copies = count_of(reply, "copies"),
				       .wrong = count_of(reply, "wrong"),
				       .repaired = count_of(reply, "repaired"),
				       .orphans = count_of(reply, "orphans"),
				       .unchecked = count_of(reply, "unchecked") };
	text = json_string_value(json_object_get(reply, "first"));
	snprintf(first, 240, "%s", text ? text : "");
	return EXIT_DONE;
}

/* The server said why; where none could be asked it helps to know who has the directory. */
static enum exit_code online_failed(enum exit_code code, const struct err *in_use)
{
	return code == EXIT_FAILED ? code : offline_failed(in_use);
}

/* ---- the commands --------------------------------------------------------------------- */

enum exit_code cmd_store_check(struct invocation *in)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	bool repair = is_given(in, "repair");
	const bool remote = offline_means_server(in);
	const char *path = remote ? NULL : offline_path(in, &o);
	struct store_check found = { 0 };
	struct progress progress;
	char first[240] = "";
	enum exit_code code;
	struct err err;
	bool ok;

	if (remote) {
		code = check_online(in, NULL, repair, &found, first);
		if (code)
			return code;
	} else if (!path) {
		return EXIT_USAGE;
	} else if (!offline_open(path, repair ? OFFLINE_CHANGE : OFFLINE_READ, &o, &err)) {
		if (err.code != ERR_UNAVAILABLE || o.cluster)
			return offline_failed(&err);
		code = check_online(in, path, repair, &found, first);
		if (code)
			return online_failed(code, &err);
	} else if (o.cluster && !store_check_key(o.store, &err)) {
		return offline_failed(&err);
	} else {
		progress_start(&progress);
		ok = store_check(o.store, repair, show_share, &progress, &found, first, &err);
		progress_clear(&progress);
		if (!ok)
			return offline_failed(&err);
	}
	print_check(&found, first, is_given(in, "json"));
	if (*first)
		fprintf(stderr, "pinfold: first finding: %s\n", first);
	if (found.unchecked > 0)
		fprintf(stderr,
			"pinfold: the totals of %" PRIu64
			" owner%s were not checked, because they keep "
			"changing or a server is recounting them; check again in a minute\n",
			found.unchecked, found.unchecked == 1 ? "" : "s");
	return found.wrong + found.orphans > found.repaired ? EXIT_FAILED : EXIT_DONE;
}

/* Restore mode is on before any server can open a locked keyspace. */
static bool mark_restored(struct offline *o, struct err *err)
{
	const struct documents docs = { .store = o->store, .clock = &o->clock };

	if (!o->cluster)
		return recovery_mark_and_close(&docs, err);
	return store_check_key(o->store, err) && recovery_mark_and_close(&docs, err) &&
	       cluster_store_unlock(o->opened, err);
}

enum exit_code cmd_store_mark_restored(struct invocation *in)
{
	CLEANUP(offline_close) struct offline o = { 0 };
	const char *path = offline_path(in, &o);
	enum exit_code code;
	struct err err;

	if (!path)
		return EXIT_USAGE;
	if (offline_is_ambiguous(in))
		return usage_error(in, "Name the restored store with --data or --config.");
	if (!offline_open(path, OFFLINE_RESTORED, &o, &err)) {
		if (err.code != ERR_UNAVAILABLE || o.cluster)
			return offline_failed(&err);
		code = ask_server(in, path, "/v1/store/restored", NULL, CALL_KEYED, NULL);
		if (code)
			return online_failed(code, &err);
	} else if (!mark_restored(&o, &err)) {
		return offline_failed(&err);
	}
	fputs("Marked the store as restored.\n" RESTORE_ADVICE CLOSED_ADVICE, stderr);
	return EXIT_DONE;
}

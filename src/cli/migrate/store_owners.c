/* The names of the source's owners: see migrate/namesakes.h. */
#include "base/counted.h"
#include "cli/migrate/store_move.h"
#include "json/json_writer.h"

#define NAMES_PER_CALL 100
#define NAMES_SHOWN    20

struct refused_names {
	struct buf shown; /* the first ones */
	size_t n;
};

static bool is_confirmed(const struct invocation *in, const char *name)
{
	const struct texts same = given_all(in, "same-owner");

	for (size_t i = 0; i < same.n; i++)
		if (strcmp(same.items[i], name) == 0)
			return true;
	return is_given(in, "all-same-owners");
}

static enum exit_code send_names(struct store_move *s, const struct owner_row *rows, size_t n,
				 bool write, struct refused_names *refused)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	struct json_writer w = json_writer(&body);
	const json_t *in_use;
	enum exit_code code;

	json_begin_object(&w);
	json_key_bool(&w, "write", write);
	json_key_cstr(&w, "source", store_id(s->from->store));
	json_key(&w, "names");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++)
		json_str(&w, rows[i].owner);
	json_end_array(&w);
	json_end_object(&w);
	code = migration_post(&s->m->client, "/v1/migration/accounts", buf_slice(&body),
			      write ? CALL_KEYED : CALL_READS, &reply);
	in_use = json_object_get(reply, "names_in_use");
	for (size_t i = 0; i < json_array_size(in_use); i++) {
		const char *name = json_string_value(json_array_get(in_use, i));

		if (name && !is_confirmed(s->m->in, name) && refused->n++ < NAMES_SHOWN)
			buf_printf(&refused->shown, " %s", name);
	}
	return code;
}

static enum exit_code send_all_names(struct store_move *s, bool write)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct refused_names refused = { 0 };
	enum exit_code code = EXIT_DONE;
	struct slice after = { 0 };
	struct owner_row *rows;
	struct err err;

	for (size_t n = NAMES_PER_CALL; !code && n == NAMES_PER_CALL;) {
		if (!store_owners(s->from->store, after, NAMES_PER_CALL, mem, &rows, &n, &err)) {
			code = offline_failed(&err);
		} else if (n > 0) {
			after = rows[n - 1].owner;
			code = send_names(s, rows, n, write, &refused);
		}
	}
	if (!code && refused.n > 0) {
		(void)fprintf(stderr,
			      "pinfold: Nothing was copied, because %s in both stores:%.*s%s\n"
			      "After a merge, the keys from each store would read the files from "
			      "both. If a name is the same owner in both, add --same-owner NAME. "
			      "Otherwise move that owner's pins to a new name with `pinfold store "
			      "export --owner NAME --force` and `pinfold migrate FILE --owner "
			      "NEW`, and remove the owner from the old store.\n",
			      counted(refused.n, "owner exists|owners exist").text,
			      SLICE_FMT(buf_slice(&refused.shown)),
			      refused.n > NAMES_SHOWN ? " ..." : "");
		code = EXIT_FAILED;
	}
	buf_free(&refused.shown);
	return code;
}

enum exit_code store_move_check_names(struct store_move *s)
{
	return s->m->mode == MIGRATION_VERIFY ? EXIT_DONE : send_all_names(s, false);
}

enum exit_code store_move_record_names(struct store_move *s)
{
	return s->m->mode == MIGRATION_IMPORT && !s->move.whole ? send_all_names(s, true)
								: EXIT_DONE;
}

/*
 * migration.h -- one run of `pinfold migrate`.
 *
 * A source reads pins and passes each to migration_add(), which sends them to the server in batches.
 * The server skips what it already has, so running the command again resumes an interrupted run.
 * The batches are also kept in a temporary file, from which they are verified at the end.
 *
 * Functions that return an exit code have already printed the error.
 */
#pragma once

#include "cli/client.h"
#include "cli/progress.h"
#include "interop/import_pin.h"
#include "migrate/peer_map.h"

enum migration_mode { MIGRATION_IMPORT, MIGRATION_DRY_RUN, MIGRATION_VERIFY };

struct migration_counts {
	uint64_t read, added, updated, unchanged, expired, refused, warnings, sharded, differences;
};

struct migration {
	struct invocation *in;
	struct client client;
	enum migration_mode mode;
	bool take; /* ownership of the Kubo pins */
	bool has_replicas;
	int32_t rf_min, rf_max;
	json_t *status, *peers; /* the server's replies to GET /v1/status and /v1/peers */

	/* Set by the source. */
	struct slice source; /* see struct pin_migration */
	struct peer_map map;
	double share; /* of the source that was read; negative if unknown */

	struct buf batch;  /* JSON objects with commas between them */
	struct buf labels; /* for each of them, a NUL-terminated text that names it in reports */
	size_t n_batch;
	struct flight *flight; /* the previous batch; `client` is in use while it is set */
	FILE *journal;         /* the batches that were imported */
	FILE *matched; /* MIGRATION_VERIFY: the ids of the requests that the source accounts for */
	bool names_owners;
	struct migration_counts counts;
	struct progress progress;
};

/* Connects to the server.  The options in `m` are set. */
enum exit_code migration_open(struct migration *m);
void migration_close(struct migration *m);
static inline void migration_close_at_scope_end(struct migration *m)
{
	migration_close(m);
}

/* POSTs JSON text to the server.  Its memory use does not grow with the number of calls. */
enum exit_code migration_post(struct client *client, const char *path, struct slice body,
			      enum call_effect effect, json_t **reply);

/* The effect of its requests: a dry run and a verification change nothing. */
static inline enum call_effect migration_effect(const struct migration *m)
{
	return m->mode == MIGRATION_IMPORT ? CALL_KEYED : CALL_READS;
}

/* The server's entry for a Kubo node with this binary peer id, or NULL. */
const json_t *migration_node(const struct migration *m, struct slice id);

/* Fails if the server lacks a node that holds content, unless --skip-missing-nodes is given. */
enum exit_code migration_require_node(const struct migration *m, struct slice id);

/* Checks that the server has the nodes of m->map, and stores the map for later exports. */
enum exit_code migration_use_map(struct migration *m);

/* Reads one pin in any format of import_pin.h.  Reports warnings, and a refusal (false), under the
 * name `where`. */
bool migration_parse(struct migration *m, struct slice text, const char *where, struct arena *mem,
		     struct import_pin *out);

/* Applies the options to the pin and queues it.  The source has set the holders that it knows, and
 * the names of the Kubo pins that it would hand over. */
enum exit_code migration_add(struct migration *m, struct import_pin *pin);

/* Prints and counts an entry of the source that cannot be read. */
void migration_refuse(struct migration *m, const char *where, const char *why);

/* Adds each pin of a file, of which `head` was already read, after calling `prepare` on it. */
typedef void migration_prepare(struct migration *m, struct import_pin *pin, struct arena *mem,
			       void *ctx);
enum exit_code migration_add_file(struct migration *m, int fd, struct slice head, const char *name,
				  migration_prepare *prepare, void *ctx);

/* Prints and counts a difference between the source and the server. */
void migration_differs(struct migration *m, const char *what, const char *how);

/* Prints and counts a warning. */
void migration_warns(struct migration *m, const char *what, const char *how);

/* Returns when the server has answered for every pin so far. */
enum exit_code migration_drain(struct migration *m);

/* Sends the last batch and verifies the import. */
enum exit_code migration_end(struct migration *m);

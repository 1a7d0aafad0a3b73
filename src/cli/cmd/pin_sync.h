/*
 * pin_sync.h -- the stages of `pin sync`: read the list, compare it with the pins, and carry out the plan.
 *
 * The entries and the steps of the plan are JSON lines in temporary files.  Memory holds only the index of the entries.
 */
#pragma once

#include "cli/client.h"
#include "cli/cmd/pin_watch.h"
#include "cli/sync/json_lines.h"
#include "interop/list_reader.h"
#include "model/pin_options.h"

enum sync_action { SYNC_ADD, SYNC_UPDATE, SYNC_REPLACE, SYNC_REMOVE, SYNC_ACTIONS };

struct sync {
	struct client client;
	const char *tag;
	int64_t now_us;

	struct json_lines entries; /* each is a request with the member "line" */
	struct entry_index index;
	uint64_t refused, repeated, expired; /* entries */
	const char *defect;                  /* why the list may lack entries; NULL: it is whole */
	enum list_ending ending;
	uint64_t last_offset, last_line; /* of the last entry */

	/* A step has "action", "cid" and, where they apply, "name", "line", "id", "changes" and "request". */
	struct json_lines steps[SYNC_ACTIONS];
	uint64_t pins, unchanged;
	uint64_t versions;    /* of follows and sites, which have the tag and are left alone */
	uint64_t failed_pins; /* among the unchanged ones */

	uint64_t done[SYNC_ACTIONS], failed;
	bool has_met_quota;
	struct pin_watch *watch;
};

/* ---- pin_sync_list.c ---- */

struct sync_entry {
	json_t *request;
	json_int_t line;
	struct pin_ask ask; /* checked */
};

/* Reads the list into `entries` and the sorted `index`.  Refused entries are printed and counted. */
enum exit_code sync_read_list(struct sync *sync, int fd, const json_t *defaults);

/* Reads an entry back.  The caller releases out->request, also after a failure. */
bool sync_load_entry(const struct sync *sync, const struct indexed_entry *indexed,
		     struct arena *mem, struct sync_entry *out) MUST_CHECK;

/* Prints and counts a refused entry. */
void sync_refuse(struct sync *sync, uint64_t line, const char *why);

/* ---- pin_sync_plan.c ---- */

/* "add", "update", "replace" or "remove". */
const char *sync_action_name(enum sync_action action);

/* Lists the pins that have the tag, and writes the steps. */
enum exit_code sync_plan(struct sync *sync);

/* ---- pin_sync_apply.c ---- */

/* Carries out the steps of one action.  It fails only if it cannot go on; a refused step counts in `failed`. */
enum exit_code sync_apply(struct sync *sync, enum sync_action action);

/*
 * pair.h -- two servers on one cluster store, whose statements a test interleaves or cuts short.
 *
 * The test plays the workers, so it chooses which server gets a report, and with which stamp.
 */
#pragma once

#include "bus/local/bus_local.h"
#include "fiber.h"
#include "role/planner/planner.h"
#include "role/reconciler/reconciler.h"
#include "service/pins/pins.h"
#include "store/mem/store_mem.h"

#define PAIR_NODES     3
#define PAIR_MEMOS_MAX 8192
#define PAIR_OWNER     SLICE_LIT("ada")
#define PAIR_SIZE      1000 /* bytes of every CID */

struct server {
	struct server_pair *pair;
	struct clock clock;
	int64_t ahead_us; /* its wall clock */
	struct rand_seeded rand;
	struct store *store;
	struct bus *bus;
	struct peer_watch *watch;
	struct reservations *reservations;
	struct pins *pins;
	struct planner *planner;
	struct reconciler *reconciler;
	struct replanner *replanner;
	struct fiber *fiber; /* while an action runs */
	void (*action)(struct server *s);
	bool killed;
	unsigned times_out_in; /* 1: its next statement is lost; 0: none is */
	bool unsettled;        /* it knows that the other may plan the same CIDs */
};

struct server_pair {
	int64_t now_us;
	struct store_mem *data;
	struct server first, other, judge; /* the judge only reads */
	struct arena *mem;
	struct pin_ask ask; /* of the next pair_create() */
	struct ulid id;     /* of the last one that was answered */
	bool deleted;       /* a DELETE of it was answered */
	bool shared;        /* as pins_options.shared */
	bool paused;        /* a call has waited for a removal */
	bool reversed;      /* statements that are sent together land last to first */
	void *ctx;          /* for the test's own actions */
	const char *fault;  /* the first thing that went wrong; NULL: none */
};

/* Both servers have ended their first sweep, and no other is due. */
struct server_pair *pair_new(void);
/* Servers that claim a revision for each conditional call, and whose roles have not run yet. */
struct server_pair *pair_new_shared(void);
void pair_free(struct server_pair *p);
DEFINE_CLEANUP(struct server_pair, pair_free)

/* A raw CID, distinct for each `n`. */
struct slice pair_cid(struct server_pair *p, unsigned n);

/* Creates p->ask. */
void pair_create(struct server *s);
/* Deletes p->id. */
void pair_delete(struct server *s);
/* Renames p->id to "renamed". */
void pair_rename(struct server *s);
/* One pass over the CID of p->ask, which ends its requests if they have expired. */
void pair_pass(struct server *s);
/* One step of the planner. */
void pair_plan(struct server *s);
/* One step of the reconciler. */
void pair_reconcile(struct server *s);

/* Takes the assignments that a server has published, and returns the reports that complete them.  Their
 * stamps are `ahead_us` in the future. */
size_t pair_answers(struct server *s, int64_t ahead_us, struct bus_msg **reports);
/* Queues reports at a server. */
void pair_report(struct server *s, const struct bus_msg *reports, size_t n);

/* Begins an action that pair_advance() carries out. */
void pair_begin(struct server *s, void (*action)(struct server *s));
/* Lets it execute `n` statements; false if it has ended.  A deleted pin must stay deleted meanwhile. */
bool pair_advance(struct server *s, unsigned n);
/* Lets it run to its end. */
void pair_finish(struct server *s);
/* The server executes no further statement. */
void pair_kill(struct server *s);

/* The workers report to `s` on the copies that they find open when they poll. */
void pair_finish_open_copies(struct server *s);

/* Lets the living servers and the workers run for so long.  No sweep happens. */
void pair_run(struct server_pair *p, int64_t us);

/* The listed row of p->id, or NULL. */
const struct owner_pin *pair_row(struct server_pair *p);
/* The stored records and copies of p->ask. */
struct cid_view pair_view(struct server_pair *p);
/* Notes a fault unless every derived row and the metered usage follow from records and copies. */
void pair_check_rows(struct server_pair *p);
/* Notes a fault unless the owner's totals equal a count of the rows. */
void pair_check_totals(struct server_pair *p);
/* Notes `fault` unless `holds`. */
void pair_expect(struct server_pair *p, bool holds, const char *fault);

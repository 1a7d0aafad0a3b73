/* change.h -- the state of one store_change(), shared by change.c and change_cluster.c. */
#pragma once

#include "store/handle.h"

struct target { /* one CID of a change */
	struct slice cid;
	uint32_t bucket;
	void *ctx;
	const struct event_row *announcement; /* or NULL */
	struct cid_view view;                 /* as read */
	struct cid_change change;
	struct cid_view after;       /* with the change applied */
	uint64_t version;            /* given to the decision */
	bool carried_over;           /* as any of its decisions said */
	const struct memo *memo;     /* `view` is from this one; NULL: it was read */
	struct wake cover;           /* the wake row that it relies on; due_at 0: none */
	const struct owner_pin *row; /* as stored, if the CID has one request; NULL: not known */
	/* In a cluster: */
	uint64_t top;      /* belongs to this change alone, and is above all that it has seen */
	bool settled;      /* nothing is left to decide */
	bool owed;         /* a memo had deferred rows, and they are not written yet */
	bool deferred;     /* this change defers its rows too */
	bool raised_floor; /* as part of this change */
	bool disturbed;    /* somebody else has written, so nothing is remembered */
	bool contested;    /* somebody else may have added the same difference to a total */
	bool recounts;     /* its wake rows may stand for a change whose totals are wrong */
};

struct status_change {
	struct owner_pin pin;
	bool removed;
};

struct changing {
	struct store *store;
	struct target *targets;
	size_t n;
	const struct change_call *call;
	struct arena *mem;
	int64_t now_us;
	struct status_change *statuses; /* reported when all is written */
	size_t n_statuses, cap_statuses;
	/* In a cluster: */
	bool written;                 /* some records or copies may be stored already */
	int64_t writing_since;        /* mono; of this round */
	struct write_list woken;      /* wake rows to delete at the end */
	struct recount_claims claims; /* for the derived rows that are written next */
};

static inline bool change_empty(const struct cid_change *c)
{
	return c->n_facts + c->n_desired + c->n_observed + c->n_forget + c->n_bury == 0;
}

static inline bool write_all(struct store *store, const struct write_list *list, struct err *err)
{
	return list->n == 0 || store->ops->write(store->backend, list->at, list->n, err);
}

/* Runs the decision on t->view, and sets t->change and t->after. */
bool change_decide(struct changing *c, struct target *t, struct err *err) MUST_CHECK;

/* Adds a wake row that is due at once, whose pass has the totals of the CID's owners recounted. */
void doubt_totals(struct store *store, struct slice cid, struct write_list *out);

/* Adds the puts or deletes of wake rows of a CID. */
void wake_writes(struct slice cid, const struct wake *wakes, size_t n, enum write_kind kind,
		 struct write_list *out);

/* Adds a record for the event log. */
void event_write(const struct event_row *event, struct write_list *out);

/* Carries out a change on a back end that other processes write to. */
bool change_cluster(struct changing *c, struct err *err) MUST_CHECK;

/* ---- memos (change_memos.c) ---- */

/* Takes the target's memo out of the table.  Returns true if it replaces the first read. */
bool memo_recall(struct changing *c, struct target *t, bool doubted);

/* What the first decision is told; NULL if the handle remembers nothing. */
const struct deferral *memo_deferral(struct changing *c, const struct target *t, bool doubted);

/* Sets t->cover after a decision. */
void memo_note_cover(const struct changing *c, struct target *t);

/* Whether a read of the copies alone verifies the target's view. */
bool copies_suffice_to_verify(const struct changing *c, const struct target *t);

/* Remembers the target after a successful change, if the next change can use that. */
void memo_keep(struct changing *c, const struct target *t);

/* ---- derived rows ---- */

enum touch { UNTOUCHED, TOUCHED, CREATED };

/* What a change does to the request that `create` is a record of. */
enum touch touch_of(const struct cid_change *change, const struct fact *create);

struct derived { /* the step from one view of a CID to the next */
	struct target *target;
	struct folded_view was, is;
	struct derive_now now;
	uint64_t version;
	bool anew;                 /* as of a derivation */
	bool keeps_shares;         /* likewise */
	bool may_be_listed;        /* likewise */
	bool creates;              /* the change only adds requests, so the others' rows stay */
	struct row_wanted *stored; /* of each request; table TABLE_COUNT: it stays as it is */
	enum touch *touch;
};

/* Folds both views.  read_stored() comes next. */
struct derived derived_of(struct changing *c, struct target *t, const struct cid_view *was,
			  const struct cid_view *is);

/* Reads the owner_pins rows that may have to change. */
bool read_stored(struct changing *c, const struct derived *all, size_t n,
		 struct err *err) MUST_CHECK;

/* Adds the writes of all derived rows that differ, and their usage events. */
void derived_writes(struct changing *c, const struct derived *d, struct write_list *out);

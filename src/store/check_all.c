/*
 * check_all.c -- store_check(): the whole store by CID, then what no CID explains.
 *
 * Rows without a cause are searched for only in tables with another number of rows than the
 * truth gives, so a sound store is read through once.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/attr.h"
#include "model/multibase.h"
#include "store/handle.h"
#include "store/orphans.h"
#include "store/recount.h"

#define PAGE     1024
#define LOOKS    5 /* that find something wrong before it is; in a cluster */
#define PAUSE_US 20000

struct checking {
	struct store *store;
	bool repair;
	bool (*progress)(void *ctx, double share);
	void *ctx;
	double share;  /* of the CIDs that were seen */
	bool unwanted; /* progress() has said so */
	bool hinders;  /* the recovery of a disk that failed, which waits until nobody reads */
	struct store_check *out;
	char *first;                  /* 240 bytes; empty until something is found */
	size_t expected[TABLE_COUNT]; /* rows that the truth gives */
	struct arena *met_mem;
	struct slice *met; /* CIDs that the scan gave and nobody looked at yet; TOGETHER_MAX */
	size_t n_met;
	struct err err; /* of a callback that gave up */
};

static void found(struct checking *c, const char *what, enum table table, struct slice cid)
{
	char hex[MULTIBASE_DIGITS_MAX + 1];

	if (c->first[0])
		return;
	multibase_encode_digits('f', SLICE_OF(cid.ptr, cid.len < 40 ? cid.len : 40), hex);
	snprintf(c->first, 240, "%s in %s, CID %s", what, table_schema(table)->name, hex);
}

/* Tells how far it is; false: nobody wants to know, or it is in the way. */
static bool wanted(void *ctx)
{
	struct checking *c = ctx;
	struct store_counters now;

	store_counters(c->store, &now);
	c->hinders = c->hinders || (now.read_only && !now.damaged);
	c->unwanted = c->unwanted || (c->progress && !c->progress(c->ctx, c->share));
	return !c->unwanted && !c->hinders;
}

static bool go_on(struct checking *c, struct err *err)
{
	if (wanted(c))
		return true;
	if (c->hinders)
		return err_set(
			err, ERR_UNAVAILABLE,
			"the disk is full or has failed; run the check again once writes work");
	return err_set(err, ERR_CANCELED, "the store check was cancelled");
}

/* In a cluster servers write meanwhile, first the truth and then what follows from it: what comes in
 * between looks wrong, but not again and again. */
static int first_look(const struct checking *c)
{
	return store_serial(c->store) ? LOOKS : 1;
}

/* Before a look other than the first: so long a write may take. */
static void let_them_write(int look)
{
	usleep(PAUSE_US << look);
}

/* ---- by CID -------------------------------------------------------------------------------- */

static bool look_at_met(struct checking *c, struct mended *mended, struct err *err)
{
	struct slice *cids = arena_new_array(c->met_mem, struct slice, c->n_met);
	struct mended *found = arena_new_array(c->met_mem, struct mended, c->n_met);
	size_t *of = arena_new_array(c->met_mem, size_t, c->n_met), n = c->n_met;

	for (size_t i = 0; i < n; i++) {
		cids[i] = c->met[i];
		of[i] = i;
	}
	for (int look = first_look(c); n > 0 && look <= LOOKS; look++) {
		size_t wrong = 0;

		if (look > first_look(c))
			let_them_write(look);
		if (!cids_mend(c->store, cids, n, look < LOOKS || !c->repair, found, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			mended[of[i]] = found[i];
			if (found[i].wrong == 0 && (!c->repair || found[i].late == 0))
				continue;
			cids[wrong] = cids[i];
			of[wrong++] = of[i];
		}
		n = wrong;
	}
	return true;
}

static bool check_met(struct checking *c, struct err *err)
{
	struct mended *mended = arena_new_array(c->met_mem, struct mended, c->n_met);

	if (!look_at_met(c, mended, err))
		return false;
	for (size_t i = 0; i < c->n_met; i++) {
		const struct mended *m = &mended[i];

		for (int t = 0; t < TABLE_COUNT; t++)
			c->expected[t] += m->rows[t];
		if (m->wrong > 0)
			found(c, "wrong or missing row", m->first, c->met[i]);
		c->out->wrong += m->wrong;
		if (c->repair)
			c->out->repaired += m->wrong;
	}
	c->n_met = 0;
	arena_reset(c->met_mem);
	c->met = arena_new_array(c->met_mem, struct slice, TOGETHER_MAX);
	return true;
}

static bool on_cid(void *ctx, const struct cid_view *view, struct slice position,
		   bool read_ends UNUSED)
{
	struct checking *c = ctx;
	struct request *requests;
	bool told;

	c->met[c->n_met++] = arena_copy(c->met_mem, view->cid);
	c->out->cids++;
	c->out->copies += view->n_copies;
	c->out->requests += requests_fold(view->facts, view->n_facts, c->met_mem, &requests);
	told = c->out->cids % PAGE == 0;
	if ((told || c->n_met == TOGETHER_MAX) && !check_met(c, &c->err))
		return false;
	if (!told)
		return true;
	c->share = (double)((uint32_t)position.ptr[0] << 24 | (uint32_t)position.ptr[1] << 16 |
			    (uint32_t)position.ptr[2] << 8 | position.ptr[3]) /
		   (1 << BUCKET_BITS);
	return go_on(c, &c->err);
}

static bool check_cids(struct checking *c, struct err *err)
{
	if (!store_scan_cids(c->store, 0, 1, (struct slice){ NULL, 0 }, on_cid, c, err))
		return false;
	if (c->err.code != ERR_NONE) {
		*err = c->err;
		return false;
	}
	return check_met(c, err);
}

/* ---- rows that no CID explains -------------------------------------------------------------- */

struct row_count {
	struct checking *c;
	size_t n;
};

static bool count_row(void *ctx, const void *row UNUSED)
{
	struct row_count *count = ctx;

	return ++count->n % PAGE != 0 || wanted(count->c);
}

/* Pages through a table; `read` is store_rows() or store_readable_rows(). */
typedef bool read_rows_fn(struct store *store, enum table table, const void *after, size_t limit,
			  struct arena *mem, const void ***out, size_t *n, struct err *err);
typedef bool rows_fn(struct checking *c, const void *const *rows, size_t n, void *ctx,
		     struct err *err);
static bool each_page(struct checking *c, read_rows_fn *read, enum table table, rows_fn *each,
		      void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new(), *old = arena_new();
	const void *after = NULL, **rows;
	size_t n;

	do {
		struct arena *t = old;

		old = mem; /* `after` lies in it */
		mem = t;
		arena_reset(mem);
		if (!go_on(c, err) || !read(c->store, table, after, PAGE, mem, &rows, &n, err) ||
		    !each(c, rows, n, ctx, err))
			return false;
		if (n > 0)
			after = rows[n - 1];
	} while (n == PAGE);
	return true;
}

/* Leaves of some rows of one table those that are still there, as they are now. */
static bool read_again(struct store *store, enum table table, const void **rows, size_t *n,
		       struct arena *mem, struct err *err)
{
	struct row_wanted *wanted = arena_new_array(mem, struct row_wanted, *n);
	size_t there = 0;

	for (size_t i = 0; i < *n; i++)
		wanted[i] = (struct row_wanted){ table, rows[i] };
	if (!store_rows_wanted(store, wanted, *n, mem, err))
		return false;
	for (size_t i = 0; i < *n; i++)
		if (wanted[i].row)
			rows[there++] = wanted[i].row;
	*n = there;
	return true;
}

/* Leaves of some rows of table `i` those that follow from nothing. */
static bool leave_orphans(struct checking *c, size_t i, const void **rows, size_t *n,
			  struct arena *mem, struct err *err)
{
	for (int look = first_look(c); *n > 0 && look <= LOOKS; look++) {
		bool orphan[TOGETHER_MAX], again = look > first_look(c);
		size_t orphans = 0;

		if (again)
			let_them_write(look);
		if ((again && !read_again(c->store, orphan_table(i), rows, n, mem, err)) ||
		    !orphans_judge(c->store, i, rows, *n, c->repair && look == LOOKS, orphan, err))
			return false;
		for (size_t k = 0; k < *n; k++)
			if (orphan[k])
				rows[orphans++] = rows[k];
		*n = orphans;
	}
	return true;
}

static bool on_derived_rows(struct checking *c, const void *const *rows, size_t n, void *ctx,
			    struct err *err)
{
	const size_t *table = ctx;
	size_t some;

	for (size_t i = 0; i < n; i += some) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const void *orphans[TOGETHER_MAX];
		size_t left;

		left = some = store_together_of(c->store, n - i);
		memcpy(orphans, rows + i, some * sizeof(*orphans));
		if (!leave_orphans(c, *table, orphans, &left, mem, err))
			return false;
		c->out->orphans += left;
		c->out->repaired += c->repair ? left : 0;
		for (size_t k = 0; k < left; k++)
			found(c, "orphaned row", orphan_table(*table),
			      orphan_cid(*table, orphans[k]));
	}
	return true;
}

static bool check_orphans(struct checking *c, struct err *err)
{
	for (size_t i = 0; i < ORPHAN_TABLES; i++) {
		enum table table = orphan_table(i);
		struct passed_over passed = { 0 };
		struct store_query query = { .table = table, .passed = &passed };
		struct row_count count = { .c = c };

		if (!orphan_is_searched(c->store, i))
			continue;
		if (!store_read(c->store, &query, count_row, &count, err) || !go_on(c, err))
			return false;
		if (passed.n > 0) {
			*err = passed.why;
			return false;
		}
		/* What a dry run found missing may hide as many that are too many. */
		if (count.n == c->expected[table] && passed.n_parts == 0 &&
		    (c->repair || c->out->wrong == 0))
			continue;
		if (!each_page(c, store_readable_rows, table, on_derived_rows, &i, err))
			return false;
	}
	return true;
}

/* ---- what is passed over
 * ------------------------------------------------------------------------------------- */

/* Tables in which readers pass over what makes no sense, and that nothing else here reads.  Such a
 * row does nothing any more, and can go: a sweep comes to what it was to wake, and the order that
 * it would answer when it is repeated is carried out anew. */
static bool check_readable(struct checking *c, struct err *err)
{
	static const enum table tables[] = { TABLE_WAKE, TABLE_OP_DEDUP };

	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		struct passed_over passed = { .remove = c->repair };
		struct store_query query = { .table = tables[i], .passed = &passed };
		struct row_count count = { .c = c };

		if (!store_read(c->store, &query, count_row, &count, err) || !go_on(c, err))
			return false;
		c->out->wrong += passed.n;
		if (c->repair)
			c->out->repaired += passed.n;
		if (passed.n > 0 && !c->first[0])
			snprintf(c->first, 240, "%zu rows of %s cannot be read: %s", passed.n,
				 table_schema(tables[i])->name, passed.why.text);
	}
	return true;
}

/* ---- totals
 * -------------------------------------------------------------------------------------- */

static void found_wrong_totals(struct checking *c, struct slice owner, size_t wrong)
{
	c->out->wrong += wrong;
	c->out->repaired += c->repair ? wrong : 0;
	if (wrong > 0 && !c->first[0])
		snprintf(c->first, 240, "owner_totals of %.*s do not match the owner's pins",
			 SLICE_FMT(owner));
}

static bool check_owner_totals(struct checking *c, struct slice owner, struct err *err)
{
	struct recount r;
	size_t wrong;

	if (!recount_begin(c->store, owner, RECOUNT_FIRST, c->repair, &r, err))
		return false;
	while (r.phase != RECOUNT_DONE) {
		if (!go_on(c, err) || !recount_step(&r, PAGE, &wrong, err))
			return false;
		found_wrong_totals(c, owner, wrong);
	}
	return true;
}

/* The owner whose rows are passing. */
struct owner_pass {
	uint8_t bytes[OWNER_MAX];
	size_t len;
};

static bool check_next_owner(struct checking *c, struct owner_pass *pass, struct slice owner,
			     struct err *err)
{
	if (slice_eq(SLICE_OF(pass->bytes, pass->len), owner))
		return true;
	if (!check_owner_totals(c, owner, err)) /* also that his name fits */
		return false;
	memcpy(pass->bytes, owner.ptr, owner.len);
	pass->len = owner.len;
	return true;
}

static bool on_pin_rows(struct checking *c, const void *const *rows, size_t n, void *ctx,
			struct err *err)
{
	for (size_t i = 0; i < n; i++)
		if (!check_next_owner(c, ctx, ((const struct owner_pin *)rows[i])->owner, err))
			return false;
	return true;
}

/* Who has pins was counted as those passed. */
static bool on_total_rows(struct checking *c, const void *const *rows, size_t n, void *ctx,
			  struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		const struct owner_pin key = {
			.owner = ((const struct owner_total *)rows[i])->owner
		};
		const struct store_query any = { TABLE_OWNER_PINS, &key, 1, .limit = 1 };
		struct row_count pins = { .c = c };

		if (!store_read(c->store, &any, count_row, &pins, err) ||
		    (pins.n == 0 && !check_next_owner(c, ctx, key.owner, err)))
			return false;
	}
	return true;
}

static bool check_cluster_totals(struct checking *c, struct err *err)
{
	CLEANUP(totals_walk_free) struct totals_walk *walk = totals_walk_new(c->store, c->repair);
	struct totals_step step;

	do {
		if (!go_on(c, err) || !totals_walk_step(walk, PAGE, &step, err))
			return false;
		found_wrong_totals(c, slice_str(step.owner), step.wrong);
		c->out->unchecked += step.unchecked;
		if (step.wait_us > 0)
			usleep(PAUSE_US);
	} while (step.more);
	return true;
}

static bool check_totals(struct checking *c, struct err *err)
{
	struct owner_pass by_pins = { .len = 0 }, by_totals = { .len = 0 };

	if (!store_serial(c->store))
		return check_cluster_totals(c, err);
	return each_page(c, store_rows, TABLE_OWNER_PINS, on_pin_rows, &by_pins, err) &&
	       each_page(c, store_rows, TABLE_OWNER_TOTALS, on_total_rows, &by_totals, err);
}

/* ---- all
 * ------------------------------------------------------------------------------------------- */

bool store_check(struct store *store, bool repair, bool (*progress)(void *ctx, double share),
		 void *ctx, struct store_check *out, char first[240], struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct checking c = { .store = store,
			      .repair = repair,
			      .progress = progress,
			      .ctx = ctx,
			      .out = out,
			      .first = first,
			      .met_mem = mem,
			      .met = arena_new_array(mem, struct slice, TOGETHER_MAX) };

	memset(out, 0, sizeof(*out));
	first[0] = '\0';
	if (!store->ops->verify(store->backend, wanted, &c, err) && err->code != ERR_CANCELED)
		return err_wrap(err, "verify");
	if (!go_on(&c, err)) /* also why it was broken off */
		return err_wrap(err, "check");
	if (!check_cids(&c, err))
		return err_wrap(err, "check");
	c.share = 1;
	if (!check_orphans(&c, err) || !check_readable(&c, err) || !check_totals(&c, err))
		return err_wrap(err, "check");
	return true;
}

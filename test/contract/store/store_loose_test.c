/*
 * store_loose_test.c -- two instances on a back end without lock(): what one writes between
 * the other's reading and writing is not overlooked (design rule R9).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/mem/store_mem.h"

#define CID                          \
	SLICE_LIT("\x01\x55\x12\x04" \
		  "aaaa")
#define START_US (20000 * US_PER_DAY)

struct world {
	struct clock clock;
	struct rand rand;
	struct store *one, *two;
	struct arena *mem;
	bool armed; /* the next write of `one` lets `two` go first */
	bool late;  /* listings are */
	struct ulid id;
	unsigned decisions; /* of `one` */
	unsigned reads;     /* of tags by `two` */
	int64_t later_us;   /* than START_US it is */
	unsigned derived;   /* writes of listings and totals */
};

static int64_t standing_still(struct clock *clock UNUSED)
{
	return START_US;
}

/* A request of `two`. */
static bool decide_request(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			   struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct fact *facts = arena_new_array(mem, struct fact, 2);
	struct world *w = ctx;

	if (view->n_facts > 0)
		return true;
	facts[0] = (struct fact){ .owner = SLICE_LIT("a"), .request_id = w->id };
	facts[1] = (struct fact){ .owner = SLICE_LIT("a"),
				  .request_id = w->id,
				  .kind = FACT_REVISION,
				  .rev = view->next,
				  .rf_min = 1,
				  .rf_max = 1 };
	*out = (struct cid_change){ .facts = facts, .n_facts = 2 };
	return true;
}

static bool change(struct store *store, store_decide *decide, struct world *w)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice cid = CID;
	void *ctx = w;
	struct err err;

	return store_change(store, &cid, &ctx, 1, decide, mem, &err);
}

static enum store_mem_fate fate(void *ctx, void *instance, enum store_mem_call call,
				const struct store_write *write UNUSED)
{
	struct world *w = ctx;

	if (w->armed && call == STORE_MEM_WRITE && instance == &w->one) {
		w->armed = false;
		assert_true(change(w->two, decide_request, w));
	}
	return FATE_LAND;
}

static struct store *open_one(struct store_mem *data, struct world *w, void *instance,
			      unsigned number)
{
	struct store_options options = {
		.instance = number, .clock = &w->clock, .rand = &w->rand, .expiring_us = US_PER_MIN
	};
	struct store *store;
	struct err err;

	if (!store_open(store_mem_attach(data, &w->clock, 0, instance), &options, &store, &err))
		fail_msg("%s", err.text);
	return store;
}

static void begin(struct world *w, struct store_mem *data)
{
	rand_init_system(&w->rand);
	w->mem = arena_new();
	w->id = ulid_make(START_US / 1000, 0, 2, (const uint8_t[8]){ 0 });
	w->one = open_one(data, w, &w->one, 1);
	w->two = open_one(data, w, &w->two, 2);
}

static void end(struct world *w)
{
	store_close(w->one);
	store_close(w->two);
	arena_free(w->mem);
}

/* As a planner: a copy is desired while somebody wants it. */
static bool decide_copy(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);
	struct world *w = ctx;
	struct request r = request_fold(view->facts, view->n_facts, mem);
	bool desired = r.life == REQUEST_LIVE;

	w->decisions++;
	if (view->n_copies == 1 && view->copies[0].desired == desired)
		return true;
	*copy = (struct copy){ .peer_no = 1, .gen = view->next, .desired = desired, .mode = 1 };
	*out = (struct cid_change){ .desired = copy, .n_desired = 1 };
	return true;
}

static void a_decision_is_made_again_when_its_ground_has_changed(void **state UNUSED)
{
	struct world w = { .clock = { standing_still, standing_still } };
	struct store_mem_loose knobs = { .fate = fate, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	const struct owner_pin *pin;
	struct peer_open *open;
	struct cid_view view;
	struct err err;
	size_t n, wrong;

	begin(&w, data);
	w.armed = true;
	assert_true(change(w.one, decide_copy, &w));
	assert_true(w.decisions >= 2);
	assert_true(store_view(w.two, CID, w.mem, &view, &err));
	assert_int_equal(view.n_copies, 1);
	assert_true(view.copies[0].desired);
	assert_true(store_find(w.two, SLICE_LIT("a"), w.id, w.mem, &pin, &err));
	assert_non_null(pin);
	assert_true(
		store_open_copies(w.two, 1, (struct slice){ NULL, 0 }, 9, w.mem, &open, &n, &err));
	assert_int_equal(n, 1);
	assert_true(open->desired);
	assert_true(store_repair(w.two, &CID, 1, true, &wrong, &err));
	assert_int_equal(wrong, 0);
	end(&w);
}

/* ---- a listing that lands late ------------------------------------------------------------- */

static bool decide_name(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct fact *fact = arena_new_of(mem, struct fact);
	struct world *w = ctx;

	if (view->n_facts > 2)
		return true;
	*fact = (struct fact){ .owner = SLICE_LIT("a"),
			       .request_id = w->id,
			       .kind = FACT_REVISION,
			       .rev = view->next,
			       .name = SLICE_LIT("new"),
			       .rf_min = 1,
			       .rf_max = 1 };
	*out = (struct cid_change){ .facts = fact, .n_facts = 1 };
	return true;
}

/* What a worker reports, that the pin is there and then that it is fetched anew: dated right after
 * what was asked of it. */
static bool decide_report(void *ctx UNUSED, const struct cid_view *view, int64_t now_us UNUSED,
			  struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);

	assert_int_equal(view->n_copies, 1);
	*copy = view->copies[0];
	if (copy->stamp > copy->gen + 1)
		return true;
	copy->state = copy->stamp == 0 ? COPY_PINNED : COPY_PINNING;
	copy->stamp = (copy->stamp > copy->gen ? copy->stamp : copy->gen) + 1;
	copy->state_gen = copy->gen;
	*out = (struct cid_change){ .observed = copy, .n_observed = 1 };
	return true;
}

/* When `one`, which has looked, writes that the pin is fetched anew, `two` goes first and gives it
 * a name; the listing that follows from the name comes late.  (Of rows with one version the larger
 * stays, and "pinned" is larger than "pinning".) */
static enum store_mem_fate listing_late(void *ctx, void *instance, enum store_mem_call call,
					const struct store_write *write)
{
	struct world *w = ctx;

	if (call != STORE_MEM_WRITE)
		return FATE_LAND;
	if (w->armed && instance == &w->one && write->table == TABLE_PLACEMENTS_BY_CID) {
		w->armed = false;
		w->late = true;
		assert_false(change(w->two, decide_name, w));
		w->late = false;
	}
	return w->late && write->table == TABLE_OWNER_PINS ? FATE_LATE : FATE_LAND;
}

static void what_is_derived_from_more_outdoes_what_lands_later(void **state UNUSED)
{
	struct world w = { .clock = { standing_still, standing_still } };
	struct store_mem_loose knobs = { .fate = listing_late, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	const struct owner_pin *pin;
	struct err err;

	begin(&w, data);
	assert_true(change(w.two, decide_request, &w) && change(w.two, decide_copy, &w) &&
		    change(w.one, decide_report, &w));
	w.armed = true;
	assert_true(change(w.one, decide_report, &w));
	assert_int_equal(store_mem_late(data), 1);
	store_mem_land_late(data, 0);
	assert_true(store_find(w.two, SLICE_LIT("a"), w.id, w.mem, &pin, &err));
	assert_int_equal(pin->status, STATUS_PINNING);
	assert_true(slice_eq_str(pin->name, "new"));
	end(&w);
}

/* ---- a listing that was right until time passed --------------------------------------------- */

static int64_t as_late_as_it_is(struct clock *clock)
{
	return START_US + CONTAINER_OF(clock, struct world, clock)->later_us;
}

/* It is about to expire in a minute. */
static bool decide_expiry(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
			  struct cid_change *out, struct err *err)
{
	if (!decide_request(ctx, view, now_us, mem, out, err))
		return false;
	if (out->n_facts > 0)
		((struct fact *)(uintptr_t)out->facts)[1].expires_at = START_US + 2 * US_PER_MIN;
	return true;
}

/* When `one`, which has looked, writes the new name, `two` goes first and lists the pin as one that
 * expires: at a version above that of the name, which it has not seen. */
static enum store_mem_fate mended_meanwhile(void *ctx, void *instance, enum store_mem_call call,
					    const struct store_write *write)
{
	struct world *w = ctx;
	struct err err;
	size_t wrong;

	if (w->armed && call == STORE_MEM_WRITE && instance == &w->one &&
	    write->table == TABLE_PINS_BY_CID) {
		w->armed = false;
		w->later_us += US_PER_S; /* also above the floor that accompanies the name */
		assert_true(store_repair(w->two, &CID, 1, false, &wrong, &err));
	}
	return FATE_LAND;
}

static void who_was_outdone_by_less_than_his_own_writes_again(void **state UNUSED)
{
	struct world w = { .clock = { as_late_as_it_is, as_late_as_it_is } };
	struct store_mem_loose knobs = { .fate = mended_meanwhile, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	const struct owner_pin *pin;
	struct err err;

	begin(&w, data);
	assert_true(change(w.two, decide_expiry, &w) && change(w.two, decide_copy, &w) &&
		    change(w.two, decide_report, &w));
	w.later_us = US_PER_MIN + 1;
	w.armed = true;
	assert_true(change(w.one, decide_name, &w));
	assert_false(w.armed);
	assert_true(store_find(w.two, SLICE_LIT("a"), w.id, w.mem, &pin, &err));
	assert_true(slice_eq_str(pin->name, "new"));
	end(&w);
}

/* ---- who checks while others write ---------------------------------------------------------- */

/* `one` changes the CID when `two`, which has read its truth, reads what follows from that. */
static enum store_mem_fate change_between(void *ctx, void *instance, enum store_mem_call call,
					  const struct store_write *write)
{
	struct world *w = ctx;

	if (w->armed && instance == &w->two && call == STORE_MEM_READ &&
	    write->table == TABLE_OWNER_PINS) {
		w->armed = false;
		assert_true(change(w->one, decide_name, w));
	}
	return FATE_LAND;
}

static void what_is_being_written_is_not_wrong(void **state UNUSED)
{
	for (int repair = 0; repair <= 1; repair++) {
		struct world w = { .clock = { standing_still, standing_still } };
		struct store_mem_loose knobs = { .fate = change_between, .ctx = &w };
		CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
		struct store_check check;
		char first[240];
		struct err err;

		begin(&w, data);
		assert_true(change(w.one, decide_request, &w));
		w.armed = true;
		assert_true(store_check(w.two, repair, NULL, NULL, &check, first, &err));
		assert_false(w.armed);
		assert_int_equal(check.cids, 1);
		assert_string_equal(first, "");
		assert_int_equal(check.wrong + check.repaired + check.orphans, 0);
		end(&w);
	}
}

static bool decide_gone(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	const struct fact *newest = &view->facts[view->n_facts - 1];
	struct fact *fact = arena_new_of(mem, struct fact);
	struct world *w = ctx;

	if (newest->kind == FACT_END)
		return true;
	*fact = (struct fact){ .owner = SLICE_LIT("a"),
			       .request_id = w->id,
			       .kind = FACT_END,
			       .rev = view->next,
			       .cause = END_BY_OWNER,
			       .judged_rev = newest->rev };
	*out = (struct cid_change){ .facts = fact, .n_facts = 1 };
	return true;
}

/* `two` reads the tags of the CID, counts all tags, and reads them as they are not as many as it
 * should be; then the truth, to find out why they are there.  Before it counts `one` gives the pin a
 * name, and before it asks why `one` removes the pin. */
static enum store_mem_fate change_twice(void *ctx, void *instance, enum store_mem_call call,
					const struct store_write *write)
{
	struct world *w = ctx;

	if (!w->armed || instance != &w->two || call != STORE_MEM_READ)
		return FATE_LAND;
	if (write->table == TABLE_TAGS_INDEX && w->reads < 3 && ++w->reads == 2)
		assert_true(change(w->one, decide_name, w));
	if (write->table == TABLE_PINS_BY_CID && w->reads == 3) {
		w->armed = false;
		assert_true(change(w->one, decide_gone, w));
	}
	return FATE_LAND;
}

static void what_has_just_gone_is_not_without_a_cause(void **state UNUSED)
{
	struct world w = { .clock = { standing_still, standing_still } };
	struct store_mem_loose knobs = { .fate = change_twice, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	struct store_check check;
	char first[240];
	struct err err;

	begin(&w, data);
	assert_true(change(w.one, decide_request, &w));
	w.armed = true;
	assert_true(store_check(w.two, false, NULL, NULL, &check, first, &err));
	assert_false(w.armed);
	assert_string_equal(first, "");
	assert_int_equal(check.wrong + check.orphans, 0);
	end(&w);
}

/* ---- who dies between a deletion and what tells of it ------------------------------------- */

struct dying {
	struct clock fast, right;
	struct rand rand;
	void *one;    /* whose clock is a day ahead */
	bool deleted; /* it has deleted a copy: it does nothing more */
};

static int64_t a_day_ahead(struct clock *clock UNUSED)
{
	return START_US + US_PER_DAY;
}

static enum store_mem_fate die(void *ctx, void *instance, enum store_mem_call call UNUSED,
			       const struct store_write *write)
{
	struct dying *d = ctx;

	if (instance != &d->one || !write)
		return FATE_LAND;
	if (d->deleted)
		return FATE_KILLED;
	d->deleted = write->table == TABLE_PLACEMENTS_BY_CID && write->kind == WRITE_DELETE;
	return FATE_LAND;
}

static bool decide_place(void *ctx UNUSED, const struct cid_view *view, int64_t now_us UNUSED,
			 struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);

	if (view->n_copies > 0)
		return true;
	*copy = (struct copy){ .peer_no = 1, .gen = view->next, .desired = true, .mode = 1 };
	*out = (struct cid_change){ .desired = copy, .n_desired = 1 };
	return true;
}

static bool decide_forget(void *ctx UNUSED, const struct cid_view *view UNUSED,
			  int64_t now_us UNUSED, struct arena *mem UNUSED, struct cid_change *out,
			  struct err *err UNUSED)
{
	static const uint32_t peer_no = 1;

	out->forget = &peer_no;
	out->n_forget = 1;
	return true;
}

static void
a_copy_can_be_placed_again_where_one_was_forgotten_by_who_died_of_it(void **state UNUSED)
{
	struct dying d = { .fast = { a_day_ahead, a_day_ahead },
			   .right = { standing_still, standing_still } };
	struct store_mem_loose knobs = { .fate = die, .ctx = &d };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct store_options options = { .instance = 2, .clock = &d.right, .rand = &d.rand };
	struct store *one, *two;
	struct slice cid = CID;
	struct cid_view view;
	void *ctx = &d;
	struct err err;

	rand_init_system(&d.rand);
	if (!store_open(store_mem_attach(data, &d.right, 0, NULL), &options, &two, &err))
		fail_msg("%s", err.text);
	options.instance = 1;
	options.clock = &d.fast;
	if (!store_open(store_mem_attach(data, &d.fast, 0, &d.one), &options, &one, &err))
		fail_msg("%s", err.text);
	assert_true(store_change(two, &cid, &ctx, 1, decide_place, mem, &err));
	assert_false(store_change(one, &cid, &ctx, 1, decide_forget, mem, &err));
	assert_true(d.deleted);
	if (!store_change(two, &cid, &ctx, 1, decide_place, mem, &err))
		fail_msg("%s", err.text);
	assert_true(store_view(two, cid, mem, &view, &err));
	assert_int_equal(view.n_copies, 1);
	store_close(one);
	store_close(two);
}

/* ---- who removes what has ended, and comes to half of it ------------------------------------ */

static bool decide_end(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
		       struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct fact *fact = arena_new_of(mem, struct fact);
	struct world *w = ctx;

	if (view->n_facts > 2)
		return true;
	*fact = (struct fact){ .owner = SLICE_LIT("a"),
			       .request_id = w->id,
			       .kind = FACT_END,
			       .rev = view->next,
			       .cause = END_BY_TTL,
			       .judged_rev = view->facts[1].rev };
	*out = (struct cid_change){ .facts = fact, .n_facts = 1 };
	return true;
}

static bool decide_bury(void *ctx UNUSED, const struct cid_view *view, int64_t now_us UNUSED,
			struct arena *mem UNUSED, struct cid_change *out, struct err *err UNUSED)
{
	*out = (struct cid_change){ .bury = view->facts, .n_bury = view->n_facts };
	return true;
}

static enum store_mem_fate lose_other_deletions(void *ctx, void *instance UNUSED,
						enum store_mem_call call,
						const struct store_write *write)
{
	const struct world *w = ctx;
	const struct fact_row *row;

	if (!w->armed || call != STORE_MEM_WRITE || write->table != TABLE_PINS_BY_CID)
		return FATE_LAND;
	row = write->row;
	return row->fact.kind == FACT_END ? FATE_LAND : FATE_LOST;
}

static void what_has_ended_does_not_live_again_where_half_of_it_was_removed(void **state UNUSED)
{
	struct world w = { .clock = { standing_still, standing_still } };
	struct store_mem_loose knobs = { .fate = lose_other_deletions, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	struct cid_view view;
	struct err err;

	begin(&w, data);
	assert_true(change(w.one, decide_request, &w) && change(w.one, decide_end, &w));
	w.armed = true;
	assert_false(change(w.one, decide_bury, &w));
	assert_true(store_view(w.two, CID, w.mem, &view, &err));
	assert_int_equal(request_fold(view.facts, view.n_facts, NULL).life, REQUEST_ENDED);
	w.armed = false;
	assert_true(change(w.one, decide_bury, &w));
	assert_true(store_view(w.two, CID, w.mem, &view, &err));
	assert_int_equal(view.n_facts, 0);
	end(&w);
}

static enum store_mem_fate refuse_records(void *ctx, void *instance UNUSED,
					  enum store_mem_call call, const struct store_write *write)
{
	struct world *w = ctx;

	if (call != STORE_MEM_WRITE)
		return FATE_LAND;
	w->derived += write->table == TABLE_OWNER_PINS || write->table == TABLE_OWNER_TOTALS;
	return w->armed && write->table == TABLE_PINS_BY_CID ? FATE_FAIL : FATE_LAND;
}

/* Other callers write the same total, so a sum that is added too early is stored by them. */
static void check_counted_after_records(bool unplanned)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct world w = { .clock = { standing_still, standing_still }, .armed = true };
	struct store_mem_loose knobs = { .fate = refuse_records, .ctx = &w };
	CLEANUP(store_mem_free) struct store_mem *data = store_mem_new_loose(&knobs);
	const struct slice cid = CID;
	void *const ctx = &w;
	const struct change_call call = {
		.cids = &cid, .ctxs = &ctx, .n = 1, .decide = decide_request, .unplanned = unplanned
	};
	struct err err;

	begin(&w, data);
	assert_false(store_change_with(w.one, &call, mem, &err));
	assert_int_equal(w.derived, 0);
	w.armed = false;
	assert_true(store_change_with(w.two, &call, mem, &err));
	assert_int_equal(w.derived, 2);
	end(&w);
}

/* An unplanned change of a new CID takes the short path, which does not read the CID again. */
static void a_pin_is_listed_and_counted_only_after_its_records(void **state UNUSED)
{
	check_counted_after_records(false);
	check_counted_after_records(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_decision_is_made_again_when_its_ground_has_changed),
		cmocka_unit_test(
			a_copy_can_be_placed_again_where_one_was_forgotten_by_who_died_of_it),
		cmocka_unit_test(what_is_being_written_is_not_wrong),
		cmocka_unit_test(what_has_just_gone_is_not_without_a_cause),
		cmocka_unit_test(what_is_derived_from_more_outdoes_what_lands_later),
		cmocka_unit_test(who_was_outdone_by_less_than_his_own_writes_again),
		cmocka_unit_test(what_has_ended_does_not_live_again_where_half_of_it_was_removed),
		cmocka_unit_test(a_pin_is_listed_and_counted_only_after_its_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

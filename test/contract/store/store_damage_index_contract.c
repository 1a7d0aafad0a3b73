/* store_damage_index_contract.c -- the lists of lost and damaged CIDs, and the attention list that reads them. */
#include "lib/failing_store.h"
#include "role/attention/attention.h"
#include "store/damage_index.h"
#include "store_fixture.h"

#define NONE ((struct slice){ 0 })

static struct copy copy_on(struct fixture *fx, struct slice cid, uint32_t peer_no, uint64_t *next)
{
	struct cid_view view;
	struct err err;

	fx->clock.now_us += US_PER_S;
	*next = (uint64_t)fx->clock.now_us;
	MUST(store_view(fx->store, cid, fx->mem, &view, &err));
	for (size_t i = 0; i < view.n_copies; i++)
		if (view.copies[i].peer_no == peer_no)
			return view.copies[i];
	fail();
	return (struct copy){ 0 };
}

static void lose(struct fixture *fx, struct slice cid, uint32_t peer_no)
{
	uint64_t next;
	struct copy copy = copy_on(fx, cid, peer_no, &next);

	copy.gen = next;
	copy.reason = REASON_LOST;
	change(fx, cid, &(struct cid_change){ .desired = &copy, .n_desired = 1 });
}

static void report(struct fixture *fx, struct slice cid, uint32_t peer_no, enum copy_check check)
{
	uint64_t next;
	struct copy copy = copy_on(fx, cid, peer_no, &next);

	copy.stamp = next;
	copy.state_gen = copy.gen;
	copy.state = check == CHECK_DAMAGED ? COPY_ERROR : COPY_PINNED;
	copy.check = (uint8_t)check;
	change(fx, cid, &(struct cid_change){ .observed = &copy, .n_observed = 1 });
}

static struct slice pin_on(struct fixture *fx, unsigned n, const char *owner, uint32_t peers)
{
	const struct slice cid = cid_no(fx, n);

	create_pin(fx, cid, &(struct wish){ .owner = owner });
	for (uint32_t peer_no = 1; peer_no <= peers; peer_no++)
		place_copy(fx, cid, peer_no, true, COPY_PINNED);
	return cid;
}

static size_t listed(struct fixture *fx, enum damage_index list)
{
	struct slice_list cids;
	struct err err;

	MUST(store_damage_index(fx->store, list, NONE, 1000, fx->mem, &cids, &err));
	return cids.n;
}

/* Through pages of two. */
static size_t lost_pins(struct fixture *fx, const char *owner)
{
	const struct pin_filter filter = { .lost = true };
	struct pin_page page = { 0 };
	struct err err;
	size_t n = 0;

	do {
		if (owner)
			MUST(store_list(fx->store, slice_str(owner), &filter, page.next, 2, fx->mem,
					&page, &err));
		else
			MUST(store_list_all(fx->store, &filter, page.next, 2, fx->mem, &page,
					    &err));
		n += page.n;
	} while (page.next.len > 0);
	return n;
}

static void a_cid_is_listed_while_it_is_lost_or_damaged(void **state)
{
	struct fixture *fx = *state;
	const struct slice cid = pin_on(fx, 0, "a", 2);

	lose(fx, cid, 1);
	assert_int_equal(listed(fx, INDEX_LOST) + listed(fx, INDEX_DAMAGED), 0);
	report(fx, cid, 2, CHECK_SKIPPED);
	assert_int_equal(listed(fx, INDEX_LOST), 0);
	assert_int_equal(listed(fx, INDEX_DAMAGED), 1);
	report(fx, cid, 2, CHECK_DAMAGED);
	assert_int_equal(listed(fx, INDEX_LOST), 1);
	assert_sound(fx);
	report(fx, cid, 2, CHECK_REPAIRED);
	assert_int_equal(listed(fx, INDEX_LOST) + listed(fx, INDEX_DAMAGED), 0);
	assert_sound(fx);
}

static void the_filter_finds_the_lost_pins_of_one_owner_and_of_all(void **state)
{
	struct fixture *fx = *state;

	for (unsigned i = 0; i < 8; i++) {
		const struct slice cid = pin_on(fx, i, i < 5 ? "a" : "b", 1);

		for (unsigned more = 0; i == 1 && more < 3; more++)
			create_pin(fx, cid, &(struct wish){ .owner = "c" });
		if (i % 4 > 0)
			lose(fx, cid, 1);
	}
	create_pin(fx, cid_no(fx, 8), &(struct wish){ .owner = "a" });
	place_copy(fx, cid_no(fx, 8), 1, true, COPY_ERROR); /* it never had content */
	assert_int_equal(lost_pins(fx, "a"), 3);
	assert_int_equal(lost_pins(fx, "b"), 3);
	assert_int_equal(lost_pins(fx, NULL), 9);
	for (unsigned i = 0; !fx->remote && i < 300;
	     i++) /* more than an owner's listing takes from the list */
		lose(fx, pin_on(fx, 100 + i, "d", 1), 1);
	assert_int_equal(lost_pins(fx, "a"), 3);
}

static void a_store_of_an_earlier_release_gets_the_lists_from_a_repair(void **state)
{
	struct fixture *fx = *state;
	const struct slice cid = pin_on(fx, 0, "a", 1);
	const struct peer_open row = { .peer_no = damage_index_peer_no(INDEX_LOST), .cid = cid };
	struct store_write write = { .table = TABLE_PEER_OPEN, .kind = WRITE_DELETE, .row = &row };
	struct err err;
	size_t wrong;

	lose(fx, cid, 1);
	fx->clock.now_us += US_PER_S;
	write.version = (uint64_t)fx->clock.now_us;
	MUST(fx->backend->ops->write(fx->backend, &write, 1, &err));
	fx->clock.now_us += US_PER_S;
	assert_int_equal(listed(fx, INDEX_LOST), 0);
	assert_sound(fx);
	MUST(store_repair(fx->store, &cid, 1, false, &wrong, &err));
	assert_int_equal(listed(fx, INDEX_LOST), 1);
}

/* ---- two servers ---- */

/* A change of the copy on node 1 through a second handle. */
struct rival {
	struct fixture *fx;
	struct slice cid;
	bool repairs;                       /* it reports a repair; otherwise it removes the copy */
	bool defers;                        /* if the store allows that */
	void (*meanwhile)(struct rival *r); /* runs between its read and its write */
	bool has_decided;
};

static bool decide_rival(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
			 struct cid_change *out, struct err *err UNUSED)
{
	struct rival *r = ctx;
	struct copy *copy = arena_new_of(mem, struct copy);
	struct wake *wake = arena_new_of(mem, struct wake);

	if (r->has_decided)
		return true;
	r->has_decided = true;
	*copy = view->copies[0];
	if (r->repairs) {
		copy->stamp = view->next;
		copy->state = COPY_PINNED;
		copy->check = CHECK_REPAIRED;
		*out = (struct cid_change){ .observed = copy, .n_observed = 1 };
	} else {
		copy->gen = view->next;
		copy->desired = false;
		*out = (struct cid_change){ .desired = copy, .n_desired = 1 };
	}
	if (r->defers && view->deferral && view->deferral->allowed) {
		wake->due_at = now_us + US_PER_H;
		out->keep = wake;
		out->defer_us = US_PER_S;
	}
	if (r->meanwhile && !r->fx->backend->ops->lock)
		r->meanwhile(r);
	return true;
}

static struct store *open_second_handle(struct fixture *fx, struct failing_store *through)
{
	const struct store_options options = { .instance = 7,
					       .clock = &fx->clock.base,
					       .rand = &fx->rand };
	struct store *store;
	struct err err;

	failing_store_init(through, fx->backend);
	MUST(store_open(&through->base, &options, &store, &err));
	return store;
}

static void assert_rival_empties_the_lists(struct rival r)
{
	struct fixture *fx = r.fx;
	struct failing_store shared;
	struct store *store;
	struct err err;
	void *ctx = &r;

	if (r.meanwhile && fx->backend->ops->lock) /* both handles share that lock */
		r.meanwhile(&r);
	store = open_second_handle(fx, &shared);
	store_remember_changes(store);
	MUST(store_change(store, &r.cid, &ctx, 1, decide_rival, fx->mem, &err));
	store_close(store);
	assert_int_equal(listed(fx, INDEX_LOST) + listed(fx, INDEX_DAMAGED), 0);
}

static void add_pin(struct rival *r)
{
	create_pin(r->fx, r->cid, &(struct wish){ .owner = "b" });
}

static void report_damage(struct rival *r)
{
	report(r->fx, r->cid, 1, CHECK_DAMAGED);
}

static void a_repair_beside_a_new_pin_empties_the_lists(void **state)
{
	struct rival r = { .fx = *state, .repairs = true, .meanwhile = add_pin };

	r.cid = pin_on(r.fx, 0, "a", 2);
	report_damage(&r);
	assert_rival_empties_the_lists(r);
}

static void a_removal_beside_a_report_of_damage_empties_the_lists(void **state)
{
	struct rival r = { .fx = *state, .meanwhile = report_damage };

	r.cid = pin_on(r.fx, 0, "a", 1);
	assert_rival_empties_the_lists(r);
}

static void the_removal_of_a_listed_copy_is_not_deferred(void **state)
{
	struct rival r = { .fx = *state, .defers = true };

	r.cid = pin_on(r.fx, 0, "a", 1);
	report(r.fx, r.cid, 1, CHECK_SKIPPED);
	assert_rival_empties_the_lists(r);
}

/* ---- the attention list ---- */

/* For each node: U is up, D is reported as down, and S is silent. */
static void set_nodes(struct fixture *fx, const char *up)
{
	struct err err;

	fx->clock.now_us += US_PER_MIN;
	for (size_t i = 0; up[i]; i++) {
		struct peer_row row = { .report_version = (uint64_t)fx->clock.now_us,
					.last_seen = up[i] == 'U' ? fx->clock.now_us : 1 };

		if (up[i] == 'D')
			row.down_reason = SLICE_LIT("connection refused");
		MUST(store_peer_no(fx->store, slice_str(arena_printf(fx->mem, "peer%zu", i)),
				   &row.peer_no, &err));
		MUST(store_peer_report(fx->store, &row, &err));
	}
}

static struct attention *attention_of(struct fixture *fx, struct store *store)
{
	return attention_new(&(struct attention_options){
		.store = store, .clock = &fx->clock.base, .peer_up_us = US_PER_DAY });
}

static struct attention_item item_of(struct attention_list list, enum attention_code code)
{
	for (size_t i = 0; i < list.items.n; i++)
		if (list.items.at[i].code == code)
			return list.items.at[i];
	return (struct attention_item){ 0 };
}

static void count_read(void *reads, enum table table UNUSED)
{
	++*(_Atomic unsigned *)reads;
}

static void a_backlog_neither_hides_a_lost_pin_nor_adds_a_read(void **state)
{
	struct fixture *fx = *state;
	const struct store_options options = { .instance = 7,
					       .clock = &fx->clock.base,
					       .rand = &fx->rand };
	struct failing_store counting;
	_Atomic unsigned reads = 0;
	unsigned costs[2];
	struct store *store;
	struct err err;

	set_nodes(fx, "U");
	lose(fx, pin_on(fx, 0, "a", 1), 1);
	failing_store_init(&counting, fx->backend);
	counting.before_read = count_read;
	counting.ctx = (void *)&reads;
	for (size_t round = 0; round < ARRAY_LEN(costs); round++) {
		struct attention *a;

		MUST(store_open(&counting.base, &options, &store, &err));
		a = attention_of(fx, store);
		reads = 0;
		assert_int_equal(
			item_of(attention_read(a, NONE, fx->mem), ATTENTION_PINS_LOST).count, 1);
		costs[round] = reads;
		attention_free(a);
		store_close(store);
		for (unsigned i = 1; round == 0 && i < (fx->remote ? 50 : 1500); i++)
			place_copy(fx, pin_on(fx, i, "a", 0), 1, true, COPY_PINNING);
	}
	assert_true(costs[0] > 0);
	assert_int_equal(costs[1], costs[0]);
}

static void every_pin_on_the_down_nodes_is_counted_once(void **state)
{
	struct fixture *fx = *state;
	const unsigned n = fx->serial ? 1100 : 130; /* with two copies each, more than a page */
	CLEANUP(attention_free) struct attention *a = attention_of(fx, fx->store);
	struct attention_list list;

	for (unsigned i = 0; i < n; i++)
		pin_on(fx, i, "a", 2);
	pin_on(fx, n, "a", 3);
	set_nodes(fx, "DDU");
	list = attention_read(a, NONE, fx->mem);
	assert_false(list.complete);
	assert_true(item_of(list, ATTENTION_PINS_UNAVAILABLE).at_least);
	for (unsigned i = 0; i < 2; i++) {
		fx->clock.now_us += US_PER_S;
		attention_step(a);
	}
	list = attention_read(a, SLICE_LIT("a"), fx->mem);
	assert_true(list.complete);
	assert_int_equal(item_of(list, ATTENTION_PINS_UNAVAILABLE).count, n);
	assert_false(item_of(list, ATTENTION_PINS_UNAVAILABLE).at_least);
	set_nodes(fx, "UUU");
	assert_int_equal(attention_read(a, NONE, fx->mem).items.n, 0);
}

static void silence_counts_only_from_the_start_of_the_server(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(attention_free) struct attention *a = attention_of(fx, fx->store);

	pin_on(fx, 0, "a", 1);
	set_nodes(fx, "S");
	assert_int_equal(attention_read(a, NONE, fx->mem).items.n, 0);
	fx->clock.now_us += US_PER_DAY;
	assert_int_equal(
		item_of(attention_read(a, NONE, fx->mem), ATTENTION_PINS_UNAVAILABLE).count, 1);
}

/* ---- stale rows ---- */

/* As after a crash between a repair and its derived rows, or after a repair by release 0.4.0. */
static void leave_stale_rows(struct fixture *fx, struct slice cid)
{
	struct err err;

	for (enum damage_index list = 0; list < DAMAGE_INDEXES; list++) {
		const struct peer_open row = { .peer_no = damage_index_peer_no(list), .cid = cid };
		const struct store_write write = { .table = TABLE_PEER_OPEN,
						   .kind = WRITE_PUT,
						   .version = (uint64_t)fx->clock.now_us,
						   .row = &row };

		MUST(fx->backend->ops->write(fx->backend, &write, 1, &err));
	}
	fx->clock.now_us += US_PER_S;
}

static void the_attention_list_removes_stale_rows_a_few_at_a_time(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(attention_free) struct attention *a = attention_of(fx, fx->store);

	report(fx, pin_on(fx, 0, "a", 1), 1, CHECK_DAMAGED);
	leave_stale_rows(fx, pin_on(fx, 1, "a", 1));
	for (unsigned i = 2; i < 20; i++) /* nothing else is left of these CIDs */
		leave_stale_rows(fx, cid_no(fx, i));
	attention_step(a);
	assert_in_range(listed(fx, INDEX_LOST), 2, 19);
	fx->clock.now_us += 10 * US_PER_S;
	attention_step(a);
	assert_int_equal(listed(fx, INDEX_LOST), 1);
	assert_int_equal(listed(fx, INDEX_DAMAGED), 1);
	assert_sound(fx);
}

static void a_stale_row_in_a_full_store_hides_no_lost_pin(void **state)
{
	struct fixture *fx = *state;
	struct failing_store full;
	CLEANUP(store_close) struct store *store = open_second_handle(fx, &full);
	CLEANUP(attention_free) struct attention *a = attention_of(fx, store);
	struct attention_list list;

	lose(fx, pin_on(fx, 0, "a", 1), 1);
	leave_stale_rows(fx, pin_on(fx, 1, "a", 1));
	full.no_room = true;
	list = attention_read(a, NONE, fx->mem);
	assert_true(list.complete);
	assert_int_equal(item_of(list, ATTENTION_PINS_LOST).count, 1);
	assert_int_equal(listed(fx, INDEX_LOST), 2);
	full.no_room = false;
	assert_true(attention_read(a, NONE, fx->mem).complete);
	assert_int_equal(listed(fx, INDEX_LOST), 1);
}

static void a_loss_is_listed_after_a_cleanup_by_a_wrong_clock(void **state)
{
	struct fixture *fx = *state;
	const int64_t errors_us[] = { -365 * US_PER_DAY, 365 * US_PER_DAY };
	struct err err;

	for (unsigned i = 0; i < ARRAY_LEN(errors_us); i++) {
		const struct slice cid = pin_on(fx, i, "a", 1);

		leave_stale_rows(fx, cid);
		fx->clock.now_us += errors_us[i];
		MUST(store_damage_index_prune(fx->store, INDEX_LOST, cid, &err));
		fx->clock.now_us -= errors_us[i];
		lose(fx, cid, 1);
		assert_int_equal(lost_pins(fx, "a"), i + 1);
	}
}

struct late_loss {
	struct fixture *fx;
	struct slice cid;
	bool has_happened;
};

static void lose_before_read(void *ctx, enum table table)
{
	struct late_loss *loss = ctx;

	if (table != TABLE_PEER_OPEN || loss->has_happened)
		return;
	loss->has_happened = true;
	lose(loss->fx, loss->cid, 1);
	loss->fx->clock.now_us += US_PER_S;
}

static void a_loss_during_the_removal_of_a_stale_row_stays_listed(void **state)
{
	struct fixture *fx = *state;
	struct late_loss loss = { .fx = fx, .cid = pin_on(fx, 0, "a", 1) };
	struct failing_store shared;
	CLEANUP(store_close) struct store *store = open_second_handle(fx, &shared);
	struct err err;

	leave_stale_rows(fx, loss.cid);
	if (fx->backend->ops->lock) /* both handles share that lock */
		lose_before_read(&loss, TABLE_PEER_OPEN);
	shared.before_read = lose_before_read;
	shared.ctx = &loss;
	MUST(store_damage_index_prune(store, INDEX_LOST, loss.cid, &err));
	assert_int_equal(lost_pins(fx, "a"), 1);
	assert_int_equal(listed(fx, INDEX_LOST), 1);
}

int main(int argc, char **argv)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, fixture_setup, fixture_teardown)
	static const struct CMUnitTest tests[] = {
		CASE(a_cid_is_listed_while_it_is_lost_or_damaged),
		CASE(the_filter_finds_the_lost_pins_of_one_owner_and_of_all),
		CASE(a_store_of_an_earlier_release_gets_the_lists_from_a_repair),
		CASE(a_repair_beside_a_new_pin_empties_the_lists),
		CASE(a_removal_beside_a_report_of_damage_empties_the_lists),
		CASE(the_removal_of_a_listed_copy_is_not_deferred),
		CASE(a_backlog_neither_hides_a_lost_pin_nor_adds_a_read),
		CASE(silence_counts_only_from_the_start_of_the_server),
		CASE(every_pin_on_the_down_nodes_is_counted_once),
		CASE(the_attention_list_removes_stale_rows_a_few_at_a_time),
		CASE(a_stale_row_in_a_full_store_hides_no_lost_pin),
		CASE(a_loss_is_listed_after_a_cleanup_by_a_wrong_clock),
		CASE(a_loss_during_the_removal_of_a_stale_row_stays_listed),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}

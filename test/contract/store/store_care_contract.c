/*
 * store_care_contract.c -- check and repair.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "lib/failing_store.h"
#include "store/kv/kv.h"
#include "store_fixture.h"

#define COUNT(a) (sizeof(a) / sizeof(*(a)))
#define NONE     ((struct slice){ NULL, 0 })

/* ---- thousands of operations ------------------------------------------------------------------
 */

static struct slice some_tags[] = { SLICE_LIT("blue"), SLICE_LIT("red") };
static unsigned edits;

static void edit_at_random(struct fact *revision)
{
	edits = edits * 1103515245 + 12345;
	revision->name = edits & 1 << 16 ? SLICE_LIT("one") : SLICE_LIT("Two");
	revision->tags = (struct slice_list){ some_tags, edits >> 17 & 1 ? 2 : 1 };
	revision->expires_at = edits & 1 << 18 ? START_US + US_PER_DAY + (edits >> 20) : 0;
	revision->rf_min = revision->rf_max = 1 + (int)(edits >> 19 & 1);
}

struct known { /* a request that was made */
	struct ulid id;
	unsigned cid, owner;
	bool ended;
};

static void one_random_operation(struct fixture *fx, struct rand *rand, struct known *known,
				 size_t *n)
{
	static const char *const owners[] = { "a", "b", "c", "d", "e" };
	unsigned cid = (unsigned)rand_below(rand, 40), owner = (unsigned)rand_below(rand, 5);
	uint32_t peer = 1 + (uint32_t)rand_below(rand, 4);
	struct known *k = *n ? &known[rand_below(rand, *n)] : NULL;

	switch (rand_below(rand, 8)) {
	case 0:
	case 1:
		known[*n] = (struct known){ .cid = cid, .owner = owner };
		known[(*n)++].id =
			create_pin(fx, cid_no(fx, cid), &(struct wish){ .owner = owners[owner] });
		break;
	case 2:
		if (k && !k->ended)
			end_pin(fx, cid_no(fx, k->cid), owners[k->owner], k->id,
				rand_below(rand, 2) ? END_BY_OWNER : END_BY_REPLACEMENT, 0);
		if (k)
			k->ended = true;
		break;
	case 3:
		if (k)
			revise_pin(fx, cid_no(fx, k->cid), owners[k->owner], k->id, edit_at_random);
		break;
	case 4:
		fx->clock.now_us += (int64_t)rand_below(rand, US_PER_MIN);
		change(fx, cid_no(fx, cid), &(struct cid_change){ 0 });
		break;
	case 5:
		change(fx, cid_no(fx, cid), &(struct cid_change){ .forget = &peer, .n_forget = 1 });
		break;
	default:
		place_copy(fx, cid_no(fx, cid), peer, rand_below(rand, 4) > 0,
			   (enum copy_state)rand_below(rand, 5));
	}
	if (rand_below(rand, 20) == 0)
		arena_reset(fx->mem);
}

static void totals_are_those_of_the_rows(struct fixture *fx, const char *owner)
{
	struct owner_usage usage, counted = { 0 };
	struct slice cursor = NONE;
	struct pin_page page;
	struct err err;

	do {
		MUST(store_list(fx->store, slice_str(owner), &(struct pin_filter){ 0 }, cursor, 100,
				fx->mem, &page, &err));
		for (size_t i = 0; i < page.n; i++) {
			counted.pins[page.rows[i].status]++;
			counted.bytes += page.rows[i].size;
		}
		cursor = page.next;
	} while (page.more);
	MUST(store_usage(fx->store, slice_str(owner), &usage, &err));
	assert_memory_equal(usage.pins, counted.pins, sizeof(usage.pins));
	assert_int_equal(usage.bytes, counted.bytes);
}

static void many_operations_leave_every_derived_row_right(void **state)
{
	struct fixture *fx = *state;
	int operations = fx->remote ? 1000 : 10000;
	struct known *known = xcalloc((size_t)operations, sizeof(*known));
	struct rand_seeded rand;
	size_t n = 0;

	rand_init_seeded(&rand, 11);
	for (int i = 0; i < operations; i++)
		one_random_operation(fx, &rand.base, known, &n);
	for (unsigned i = 0; i < 40; i++) /* what time alone has done */
		change(fx, cid_no(fx, i), &(struct cid_change){ 0 });
	assert_sound(fx);
	totals_are_those_of_the_rows(fx, "a");
	totals_are_those_of_the_rows(fx, "e");
	xfree(known);
}

/* ---- damage
 * ----------------------------------------------------------------------------------------- */

static const enum table derived[] = {
	TABLE_OWNER_PINS,    TABLE_TAGS_INDEX,   TABLE_OWNER_TOTALS,
	TABLE_PIN_TTL_QUEUE, TABLE_PINS_BY_PEER, TABLE_PEER_OPEN,
};

struct dump {
	struct arena *mem;
	enum table table;
	void *rows[400];
	size_t n;
};

static bool on_dump(void *ctx, const void *row)
{
	struct dump *d = ctx;

	d->rows[d->n++] = row_copy(d->table, row, d->mem);
	return true;
}

static struct dump *dump_of(struct fixture *fx, enum table table)
{
	struct dump *d = arena_new_of(fx->mem, struct dump);
	struct store_query query = { .table = table };
	struct err err;

	d->mem = fx->mem;
	d->table = table;
	MUST(fx->backend->ops->read(fx->backend, &query, on_dump, d, &err));
	return d;
}

static void assert_same_rows(const struct dump *a, const struct dump *b)
{
	assert_int_equal(a->n, b->n);
	for (size_t i = 0; i < a->n; i++)
		assert_true(row_eq(a->table, a->rows[i], b->rows[i]));
}

/* The row, with a value changed; false if its table has none. */
static bool altered(enum table table, void *row)
{
	if (table == TABLE_OWNER_PINS)
		((struct owner_pin *)row)->rf_max++;
	else if (table == TABLE_TAGS_INDEX)
		((struct tag_pin *)row)->cid = CID_C;
	else if (table == TABLE_PINS_BY_PEER)
		((struct peer_pin *)row)->gen++;
	else if (table == TABLE_PEER_OPEN)
		((struct peer_open *)row)->attempts++;
	else if (table == TABLE_OWNER_TOTALS)
		((struct owner_total *)row)->pins += 3;
	else
		return false;
	return true;
}

/* The row under another key, as something that was never taken away. */
static bool moved(enum table table, void *row)
{
	if (table == TABLE_OWNER_PINS)
		((struct owner_pin *)row)->request_id.bytes[15] ^= 1;
	else if (table == TABLE_TAGS_INDEX)
		((struct tag_pin *)row)->tag = SLICE_LIT("t:never");
	else if (table == TABLE_PINS_BY_PEER)
		((struct peer_pin *)row)->peer_no = 77;
	else if (table == TABLE_PEER_OPEN)
		((struct peer_open *)row)->peer_no = 77;
	else if (table == TABLE_PIN_TTL_QUEUE)
		((struct ttl_row *)row)->rev += 1000;
	else
		((struct owner_total *)row)->owner = SLICE_LIT("nobody");
	return true;
}

/* A row of the middle; of totals one that is not zero. */
static const void *pick(const struct dump *d)
{
	size_t i = d->n / 2;

	assert_true(d->n > 0);
	while (d->table == TABLE_OWNER_TOTALS && ((struct owner_total *)d->rows[i])->pins == 0)
		i = (i + 1) % d->n;
	return d->rows[i];
}

enum damage { LOST, ALTERED, ALIEN };

static bool damage_row(struct fixture *fx, enum table table, const void *row, enum damage damage)
{
	void *changed = row_copy(table, row, fx->mem);
	struct store_write write = { .table = table, .kind = WRITE_PUT, .row = changed };
	struct err err;

	if (damage == LOST)
		write.kind = WRITE_DELETE;
	else if (damage == ALTERED ? !altered(table, changed) : !moved(table, changed))
		return false;
	MUST(fx->backend->ops->write(fx->backend, &write, 1, &err));
	return true;
}

static struct store_check checked(struct fixture *fx, bool repair)
{
	struct store_check check;
	char first[240];
	struct err err;

	MUST(store_check(fx->store, repair, NULL, NULL, &check, first, &err));
	assert_int_equal(first[0] != '\0', check.wrong + check.orphans > 0);
	return check;
}

static void name_tag_expiry(struct fact *revision)
{
	revision->name = SLICE_LIT("Name");
	revision->tags = (struct slice_list){ some_tags, 2 };
	revision->expires_at = START_US + US_PER_DAY;
}

static bool never_mind(void *ctx, double share UNUSED)
{
	return --*(int *)ctx > 0;
}

static void a_check_ends_when_nobody_wants_it(void **state)
{
	struct fixture *fx = *state;
	struct store_check check;
	char first[240];
	int calls = 1;
	struct err err;

	create_pin(fx, cid_no(fx, 1), &(struct wish){ .owner = "a" });
	assert_false(store_check(fx->store, false, never_mind, &calls, &check, first, &err));
	assert_int_equal(err.code, ERR_CANCELED);
	assert_int_equal(calls, 0);
}

static void read_only_now(struct store_backend *b UNUSED, struct store_counters *out)
{
	*out = (struct store_counters){ .read_only = true };
}

static void a_check_does_not_keep_a_disk_that_failed_from_recovering(void **state)
{
	struct fixture *fx = *state;
	struct store_options options = { .clock = &fx->clock.base, .rand = &fx->rand };
	struct failing_store failing;
	struct store_check check;
	struct store *store;
	char first[240];
	struct err err;

	create_pin(fx, cid_no(fx, 1), &(struct wish){ .owner = "a" });
	failing_store_init(&failing, fx->backend);
	MUST(store_open(&failing.base, &options, &store, &err));
	MUST(store_check(store, false, NULL, NULL, &check, first, &err));
	failing.ops.counters = read_only_now;
	assert_false(store_check(store, false, NULL, NULL, &check, first, &err));
	assert_int_equal(err.code, ERR_UNAVAILABLE);
	store_close(store);
}

/* A record that no program wrote. */
static void put_nonsense(struct fixture *fx, enum table table)
{
	struct kv *kv = CONTAINER_OF(fx->backend, struct kv, backend);
	const struct kv_change put = {
		.table = table, .kind = KV_PUT, .key = SLICE_LIT("x"), .value = SLICE_LIT("y")
	};
	struct err err;

	MUST(kv->engine->apply(kv, &put, 1, &err));
}

/* Of an owner without pins nothing else leads to it. */
static void a_total_that_makes_no_sense_is_found(void **state)
{
	struct fixture *fx = *state;
	struct store_check check;
	char first[240];
	struct err err;

	if (!fx->serial)
		return; /* there totals are approximate, and not checked */
	put_nonsense(fx, TABLE_OWNER_TOTALS);
	assert_false(store_check(fx->store, false, NULL, NULL, &check, first, &err));
	assert_int_equal(err.code, ERR_CORRUPT);
}

static void rows_of_queues_that_make_no_sense_are_counted_and_repair_removes_them(void **state)
{
	static const enum table tables[] = { TABLE_WAKE, TABLE_OP_DEDUP };
	struct fixture *fx = *state;
	struct store_check check;
	char first[240];
	struct err err;

	if (fx->remote)
		return;
	for (size_t i = 0; i < COUNT(tables); i++) {
		put_nonsense(fx, tables[i]);
		for (int repair = 0; repair < 2; repair++) {
			MUST(store_check(fx->store, repair, NULL, NULL, &check, first, &err));
			assert_int_equal(check.wrong, 1);
			assert_int_equal(check.repaired, repair);
			assert_non_null(strstr(first, table_schema(tables[i])->name));
		}
		MUST(store_check(fx->store, false, NULL, NULL, &check, first, &err));
		assert_int_equal(check.wrong, 0);
	}
}

#define MANY 3100 /* rows, of which a check asks every 1,024 */

struct patience { /* how often it is asked behind the last CID, and when it says no */
	unsigned asked, no_at;
};

static bool is_patient(void *ctx, double share)
{
	struct patience *p = ctx;

	return share < 1 || ++p->asked != p->no_at;
}

static void check_asks_while_it_adds_up_the_pins_of_an_owner(void **state)
{
	struct patience few = { 0 }, many = { 0 };
	struct fixture *fx = *state;
	struct store_check check;
	char first[240];
	struct err err;

	if (!fx->serial) /* there totals are approximate, and not checked */
		return;
	create_pin(fx, cid_no(fx, 0), &(struct wish){ .owner = "a" });
	MUST(store_check(fx->store, false, is_patient, &few, &check, first, &err));
	for (unsigned i = 1; i < MANY; i++)
		create_pin(fx, cid_no(fx, i), &(struct wish){ .owner = "a" });
	MUST(store_check(fx->store, false, is_patient, &many, &check, first, &err));
	/* The pins are counted, paged through, and added up as they pass. */
	assert_int_equal(many.asked, few.asked + 3 * (MANY / 1024));
	for (unsigned i = many.asked; i > 0; i--) {
		struct patience p = { .no_at = i };

		assert_false(store_check(fx->store, true, is_patient, &p, &check, first, &err));
		assert_int_equal(err.code, ERR_CANCELED);
		assert_int_equal(p.asked, i);
		assert_int_equal(check.repaired, 0);
	}
}

/* Derived rows only stand in a defined order of versions where nobody damages them behind
 * the versions' back, so this is for back ends that compare none. */
static void check_finds_and_repair_mends_every_kind_of_damage(void **state)
{
	struct fixture *fx = *state;
	struct dump *sound[COUNT(derived)];
	struct ulid id;

	if (!fx->serial)
		return;
	for (unsigned i = 0; i < 5; i++) {
		id = create_pin(fx, cid_no(fx, i), &(struct wish){ .owner = i < 3 ? "a" : "b" });
		revise_pin(fx, cid_no(fx, i), i < 3 ? "a" : "b", id, name_tag_expiry);
		place_copy(fx, cid_no(fx, i), 1, true, COPY_PINNED);
		place_copy(fx, cid_no(fx, i), 2, true, COPY_PINNING);
	}
	for (size_t t = 0; t < COUNT(derived); t++)
		sound[t] = dump_of(fx, derived[t]);
	assert_sound(fx);
	for (size_t t = 0; t < COUNT(derived); t++) {
		for (int damage = LOST; damage <= ALIEN; damage++) {
			struct store_check dry, wet;

			if (!damage_row(fx, derived[t], pick(sound[t]), (enum damage)damage))
				continue;
			dry = checked(fx, false);
			if (dry.wrong + dry.orphans == 0)
				fail_msg("%s: damage %d not found", table_schema(derived[t])->name,
					 damage);
			assert_int_equal(dry.repaired, 0);
			assert_true(checked(fx, false).wrong + checked(fx, false).orphans > 0);
			wet = checked(fx, true);
			assert_true(wet.repaired > 0);
			assert_sound(fx);
			for (size_t k = 0; k < COUNT(derived); k++)
				if (derived[k] != TABLE_OWNER_TOTALS)
					assert_same_rows(sound[k], dump_of(fx, derived[k]));
			totals_are_those_of_the_rows(fx, "a");
			totals_are_those_of_the_rows(fx, "b");
		}
	}
}

static void expires_in_an_hour(struct fact *revision)
{
	revision->expires_at = START_US + US_PER_H;
}

/* The server was down when a pin's time came. */
static void what_time_alone_changed_is_not_wrong(void **state)
{
	struct fixture *fx = *state;
	struct ulid id;

	if (!fx->serial)
		return;
	id = create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	revise_pin(fx, CID_A, "a", id, expires_in_an_hour);
	place_copy(fx, CID_A, 1, true, COPY_PINNED);
	fx->clock.now_us += 2 * US_PER_H;
	for (int repair = 0; repair < 2; repair++) {
		struct store_check check = checked(fx, repair);

		assert_int_equal(check.wrong + check.orphans, 0);
	}
	assert_sound(fx);
	totals_are_those_of_the_rows(fx, "a");
}

/* An older program wrote no sizes into peer_open. */
static void what_an_older_program_wrote_is_not_wrong_and_is_completed(void **state)
{
	struct fixture *fx = *state;
	struct store_write write = { .table = TABLE_PEER_OPEN, .kind = WRITE_PUT };
	struct peer_open *row;
	struct err err;

	if (!fx->serial)
		return;
	create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	place_copy(fx, CID_A, 1, true, COPY_PINNING);
	row = dump_of(fx, TABLE_PEER_OPEN)->rows[0];
	assert_int_equal(row->size, 100);
	row->size = 0;
	write.row = row;
	MUST(fx->backend->ops->write(fx->backend, &write, 1, &err));
	assert_int_equal(checked(fx, true).wrong, 0);
	row = dump_of(fx, TABLE_PEER_OPEN)->rows[0];
	assert_int_equal(row->size, 100);
}

/* Both pins become `expiring`, so there are as many rows of tags as there should be, and each of
 * them is looked at. */
static void a_tag_that_was_right_until_time_passed_has_a_cause(void **state)
{
	struct fixture *fx = *state;
	struct orphan_walk *walk;
	size_t removed;
	struct ulid id;
	struct err err;

	if (!fx->serial)
		return;
	for (unsigned i = 0; i < 2; i++) {
		id = create_pin(fx, cid_no(fx, i), &(struct wish){ .owner = "a" });
		revise_pin(fx, cid_no(fx, i), "a", id, expires_in_an_hour);
		place_copy(fx, cid_no(fx, i), 1, true, i ? COPY_PINNED : COPY_ERROR);
		assert_int_equal(find_pin(fx, "a", id)->status, i ? STATUS_PINNED : STATUS_FAILED);
	}
	fx->clock.now_us += US_PER_H;
	for (int repair = 0; repair < 2; repair++) {
		struct store_check check = checked(fx, repair);

		assert_int_equal(check.wrong, 0);
		assert_int_equal(check.orphans, 0);
	}
	walk = orphan_walk_new(fx->store);
	MUST(orphan_walk_step(walk, 1000, &removed, &err));
	assert_int_equal(removed, 0);
	orphan_walk_free(walk);
	assert_int_equal(rows_in(fx, TABLE_TAGS_INDEX), 2);
}

static void named_and_expires_in_an_hour(struct fact *revision)
{
	revision->expires_at = START_US + US_PER_H;
	revision->tags = (struct slice_list){ some_tags, 2 };
}

static void a_tag_that_is_missing_is_wrong_though_the_status_is_late(void **state)
{
	struct fixture *fx = *state;
	struct store_check check;
	struct ulid id;

	if (!fx->serial)
		return;
	id = create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	revise_pin(fx, CID_A, "a", id, named_and_expires_in_an_hour);
	place_copy(fx, CID_A, 1, true, COPY_PINNED);
	fx->clock.now_us += US_PER_H;
	damage_row(fx, TABLE_TAGS_INDEX, dump_of(fx, TABLE_TAGS_INDEX)->rows[0], LOST);
	for (int repair = 0; repair < 2; repair++) {
		check = checked(fx, repair);
		assert_int_equal(check.wrong, 1);
		assert_int_equal(check.repaired, repair);
	}
	assert_sound(fx);
}

struct visitor { /* makes a pin before the rows are counted and removes it behind that */
	struct fixture *fx;
	enum table read; /* the last */
	struct ulid id;
	int visits;
};

static void visit(void *ctx, enum table table)
{
	struct visitor *v = ctx;

	if (table == TABLE_OWNER_PINS && v->read == TABLE_OWNER_TOTALS && v->visits == 0) {
		v->visits = 1;
		v->id = create_pin(v->fx, CID_B, &(struct wish){ .owner = "a" });
	} else if (table == TABLE_OWNER_TOTALS && v->visits == 1) {
		v->visits = 2;
		end_pin(v->fx, CID_B, "a", v->id, END_BY_OWNER, 0);
	}
	v->read = table;
}

static void totals_are_not_wrong_because_a_pin_came_and_went_meanwhile(void **state)
{
	struct fixture *fx = *state;
	struct store_options options = { .clock = &fx->clock.base, .rand = &fx->rand };
	struct visitor visitor = { .fx = fx };
	struct failing_store failing;
	struct store_check check;
	struct store *store;
	char first[240];
	struct err err;

	create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	failing_store_init(&failing, fx->backend);
	MUST(store_open(&failing.base, &options, &store, &err));
	failing.before_read = visit;
	failing.ctx = &visitor;
	MUST(store_check(store, true, NULL, NULL, &check, first, &err));
	assert_int_equal(visitor.visits, 2);
	assert_int_equal(check.wrong, 0);
	store_close(store);
	totals_are_those_of_the_rows(fx, "a");
}

/* As a crash of another writer leaves it. */
static void put_total_off(struct fixture *fx, const char *owner, enum pin_status status, int64_t by)
{
	const struct owner_total row = { .owner = slice_str(owner),
					 .writer = 7,
					 .status = status,
					 .pins = by,
					 .bytes = 10 * by };
	const struct store_write w = { .table = TABLE_OWNER_TOTALS,
				       .kind = WRITE_ADD,
				       .row = &row };
	struct err err;

	MUST(fx->backend->ops->write(fx->backend, &w, 1, &err));
}

static void repair_puts_totals_right(void **state)
{
	struct fixture *fx = *state;

	create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	put_total_off(fx, "a", STATUS_QUEUED, -1);
	put_total_off(fx, "without pins", STATUS_PINNED, 2);
	assert_int_equal(checked(fx, false).wrong, 2);
	assert_int_equal(checked(fx, true).repaired, 2);
	totals_are_those_of_the_rows(fx, "a");
	totals_are_those_of_the_rows(fx, "without pins");
}

/* It would be 2^64 - 1, and beyond every quota. */
static void an_approximate_total_is_never_below_zero(void **state)
{
	struct fixture *fx = *state;
	struct owner_usage usage;
	struct err err;

	put_total_off(fx, "a", STATUS_PINNED, -1);
	MUST(store_usage(fx->store, SLICE_LIT("a"), &usage, &err));
	assert_int_equal(usage.pins[STATUS_PINNED] == 0, usage.approximate);
	assert_int_equal(usage.bytes == 0, usage.approximate);
}

struct round {
	size_t mended, failed;
	int64_t wait_us;
};

/* To its end, or until it has to wait. */
static struct round walk_round(struct totals_walk *walk, size_t limit)
{
	struct round round = { 0 };
	struct totals_step step;
	struct err err;

	do {
		round.failed += !totals_walk_step(walk, limit, &step, &err);
		round.mended += step.wrong;
		round.wait_us = step.wait_us;
	} while (step.more && step.wait_us == 0);
	return round;
}

/* Of the first owner the total was only late. */
static void a_walk_gives_writes_their_time_however_many_owners_seem_wrong(void **state)
{
	struct fixture *fx = *state;
	const struct store_options options = { .clock = &fx->clock.base,
					       .rand = &fx->rand,
					       .write_us = US_PER_S };
	const unsigned owners = fx->remote ? 3 : 1025; /* more than may wait at once */
	struct failing_store failing;
	CLEANUP(store_close) struct store *store = NULL;
	CLEANUP(totals_walk_free) struct totals_walk *walk = NULL;
	struct round round;
	size_t mended = 0;
	struct err err;

	failing_store_init(&failing, fx->backend);
	MUST(store_open(&failing.base, &options, &store, &err));
	walk = totals_walk_new(store, true);
	for (unsigned i = 0; i < owners; i++)
		put_total_off(fx, arena_printf(fx->mem, "o%u", i), STATUS_QUEUED, 1);
	round = walk_round(walk, 10);
	assert_int_equal(round.mended, 0);
	assert_int_equal(round.wait_us, fx->serial ? 0 : US_PER_S);
	put_total_off(fx, "o0", STATUS_QUEUED, -1);
	for (; round.wait_us > 0; mended += round.mended) {
		fx->clock.now_us += round.wait_us;
		round = walk_round(walk, 10);
	}
	assert_int_equal(mended, fx->serial ? 0 : owners - 1);
	assert_int_equal(walk_round(walk, 10).wait_us, 0);
}

static void a_walk_counts_approximate_totals_anew_in_pages_of_any_size(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(totals_walk_free) struct totals_walk *walk = totals_walk_new(fx->store, true);

	for (unsigned i = 0; i < 5; i++, fx->clock.now_us += US_PER_DAY / 2)
		create_pin(fx, cid_no(fx, i), &(struct wish){ .owner = i < 4 ? "a" : "b" });
	place_copy(fx, cid_no(fx, 0), 1, true, COPY_PINNED);
	for (size_t limit = 1; limit <= 5; limit++) {
		put_total_off(fx, "a", STATUS_PINNED, -3);
		put_total_off(fx, "b", STATUS_FAILED, 1);
		assert_int_equal(walk_round(walk, limit).mended, fx->serial ? 0 : 2);
		assert_int_equal(checked(fx, true).repaired, fx->serial ? 2 : 0);
		totals_are_those_of_the_rows(fx, "a");
		totals_are_those_of_the_rows(fx, "b");
	}
}

static void walks_of_different_shards_divide_the_owners(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(totals_walk_free) struct totals_walk *walk = totals_walk_new(fx->store, true);
	size_t low, high;

	for (unsigned i = 0; i < 24; i++)
		put_total_off(fx, arena_printf(fx->mem, "o%u", i), STATUS_QUEUED, 1);
	totals_walk_select(walk, UINT32_MAX);
	low = walk_round(walk, 10).mended;
	totals_walk_select(walk, ~(uint64_t)UINT32_MAX);
	high = walk_round(walk, 10).mended;
	assert_int_equal(low + high, fx->serial ? 0 : 24);
	assert_true(fx->serial || (low > 0 && high > 0));
}

static void whichever_call_of_a_walk_fails_the_next_round_makes_up_for_it(void **state)
{
	struct fixture *fx = *state;
	struct store_options options = { .clock = &fx->clock.base, .rand = &fx->rand };
	struct failing_store failing;
	CLEANUP(store_close) struct store *store = NULL;
	CLEANUP(totals_walk_free) struct totals_walk *walk = NULL;
	struct err err;
	unsigned calls;

	create_pin(fx, CID_A, &(struct wish){ .owner = "a" });
	failing_store_init(&failing, fx->backend);
	MUST(store_open(&failing.base, &options, &store, &err));
	walk = totals_walk_new(store, true);
	for (int i = 0; i < 2; i++) { /* the first round also fills caches */
		put_total_off(fx, "a", STATUS_QUEUED, 1);
		failing.calls = 0;
		walk_round(walk, 1);
	}
	calls = failing.calls;
	assert_int_equal(calls == 0, fx->serial);
	for (unsigned i = 0; i < 2 * calls; i++) {
		put_total_off(fx, "a", STATUS_QUEUED, 1);
		failing.fail_at = failing.calls + 1 + i / 2;
		failing.after = i % 2;
		failing.code =
			ERR_DENIED; /* which ends a round; the time-out of `after` does not */
		assert_int_equal(walk_round(walk, 1).failed, 1);
		assert_int_equal(walk_round(walk, 1).failed, 0);
		totals_are_those_of_the_rows(fx, "a");
	}
}

static bool in_order(struct fixture *fx, struct slice cid)
{
	struct cid_view view;
	struct err err;
	bool yes;

	MUST(store_view(fx->store, cid, fx->mem, &view, &err));
	store_in_order(fx->store, &view, 1, &yes);
	return yes;
}

static void repair_of_one_cid_counts_what_was_wrong(void **state)
{
	struct fixture *fx = *state;
	struct err err;
	size_t wrong;

	if (!fx->serial)
		return;
	create_pin(fx, CID_A, &(struct wish){ .owner = "a", .name = "x" });
	MUST(store_repair(fx->store, &CID_A, 1, false, &wrong, &err));
	assert_int_equal(wrong, 0);
	assert_true(in_order(fx, CID_A));
	damage_row(fx, TABLE_TAGS_INDEX, dump_of(fx, TABLE_TAGS_INDEX)->rows[0], LOST);
	assert_false(in_order(fx, CID_A));
	MUST(store_repair(fx->store, &CID_A, 1, true, &wrong, &err));
	assert_int_equal(wrong, 1);
	MUST(store_repair(fx->store, &CID_A, 1, false, &wrong, &err));
	assert_int_equal(wrong, 1);
	MUST(store_repair(fx->store, &CID_A, 1, false, &wrong, &err));
	assert_int_equal(wrong, 0);
	assert_true(in_order(fx, CID_A));
	assert_sound(fx);
}

/* ---- many CIDs together ------------------------------------------------------------------------ */

#define SEVERAL 130 /* more than are looked at side by side */

static struct slice *many_pins(struct fixture *fx, unsigned first, unsigned n)
{
	struct slice *cids = arena_new_array(fx->mem, struct slice, n);

	for (unsigned i = 0; i < n; i++) {
		cids[i] = cid_no(fx, first + i);
		create_pin(fx, cids[i], &(struct wish){ .owner = "a", .name = "x" });
	}
	return cids;
}

/* Every third is not found by its name any more. */
static void lose_thirds(struct fixture *fx, const struct slice *cids, unsigned n)
{
	const struct dump *rows = dump_of(fx, TABLE_TAGS_INDEX);

	fx->clock.now_us += US_PER_S; /* later than they were written */
	for (unsigned i = 0; i < n; i += 3)
		for (size_t k = 0; k < rows->n; k++)
			if (slice_eq(((const struct tag_pin *)rows->rows[k])->cid, cids[i]))
				damage_row(fx, TABLE_TAGS_INDEX, rows->rows[k], LOST);
	fx->clock.now_us += US_PER_S;
}

static void of_many_cids_those_are_found_and_repaired_that_are_wrong(void **state)
{
	struct fixture *fx = *state;
	struct slice *cids = many_pins(fx, 0, SEVERAL);
	struct cid_view views[SEVERAL];
	bool in_order[SEVERAL];
	size_t wrong[SEVERAL];
	struct err err;

	lose_thirds(fx, cids, SEVERAL);
	MUST(store_views(fx->store, cids, SEVERAL, fx->mem, views, &err));
	store_in_order(fx->store, views, SEVERAL, in_order);
	for (unsigned round = 0; round < 3; round++) {
		MUST(store_repair(fx->store, cids, SEVERAL, round == 0, wrong, &err));
		for (unsigned i = 0; i < SEVERAL; i++) {
			assert_int_equal(wrong[i], round < 2 && i % 3 == 0);
			assert_int_equal(in_order[i], i % 3 != 0);
		}
	}
	assert_int_equal(rows_in(fx, TABLE_TAGS_INDEX), SEVERAL);
	assert_sound(fx);
}

enum care { JUDGE, TRY, REPAIR, LOOK, CHECK, CARES };

static bool decide_nothing(void *ctx UNUSED, const struct cid_view *view UNUSED,
			   int64_t now_us UNUSED, struct arena *mem UNUSED,
			   struct cid_change *out UNUSED, struct err *err UNUSED)
{
	return true;
}

/* The steps in which the back end is asked. */
static unsigned steps(struct fixture *fx, enum care care, const struct slice *cids, size_t n)
{
	struct store_options options = { .clock = &fx->clock.base, .rand = &fx->rand };
	struct cid_view *views = arena_new_array(fx->mem, struct cid_view, n);
	size_t *wrong = arena_new_array(fx->mem, size_t, n);
	bool *in_order = arena_new_array(fx->mem, bool, n);
	void **ctxs = arena_new_array(fx->mem, void *, n);
	struct failing_store counting;
	struct store_check check;
	struct store *store;
	char first[240];
	struct err err;
	unsigned before;

	failing_store_init(&counting, fx->backend);
	MUST(store_open(&counting.base, &options, &store, &err));
	for (size_t i = 0; i < n; i++)
		MUST(store_view(store, cids[i], fx->mem, &views[i], &err));
	before = counting.steps;
	if (care == JUDGE)
		store_in_order(store, views, n, in_order);
	else if (care == LOOK)
		MUST(store_change(store, cids, ctxs, n, decide_nothing, fx->mem, &err));
	else if (care == CHECK)
		MUST(store_check(store, false, NULL, NULL, &check, first, &err));
	else
		MUST(store_repair(store, cids, n, care == TRY, wrong, &err));
	store_close(store);
	return counting.steps - before;
}

static void in_a_cluster_many_cids_take_no_more_steps_than_two(void **state)
{
	struct fixture *fx = *state;
	struct slice *cids;
	unsigned of_two[CARES];

	if (fx->serial || fx->remote)
		return;
	cids = many_pins(fx, 0, 2);
	for (int care = 0; care < CARES; care++) {
		lose_thirds(fx, cids, 2);
		of_two[care] = steps(fx, (enum care)care, cids, 2);
	}
	cids = many_pins(fx, 2, 98);
	for (int care = 0; care < CARES; care++) {
		lose_thirds(fx, cids, 98);
		assert_int_equal(steps(fx, (enum care)care, cids, 98), of_two[care]);
	}
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		CASE(many_operations_leave_every_derived_row_right),
		CASE(a_check_ends_when_nobody_wants_it),
		CASE(a_check_does_not_keep_a_disk_that_failed_from_recovering),
		CASE(rows_of_queues_that_make_no_sense_are_counted_and_repair_removes_them),
		CASE(check_asks_while_it_adds_up_the_pins_of_an_owner),
		CASE(check_finds_and_repair_mends_every_kind_of_damage),
		CASE(what_time_alone_changed_is_not_wrong),
		CASE(what_an_older_program_wrote_is_not_wrong_and_is_completed),
		CASE(a_tag_that_was_right_until_time_passed_has_a_cause),
		CASE(a_tag_that_is_missing_is_wrong_though_the_status_is_late),
		CASE(totals_are_not_wrong_because_a_pin_came_and_went_meanwhile),
		CASE(repair_puts_totals_right),
		CASE(an_approximate_total_is_never_below_zero),
		CASE(a_walk_counts_approximate_totals_anew_in_pages_of_any_size),
		CASE(walks_of_different_shards_divide_the_owners),
		CASE(a_walk_gives_writes_their_time_however_many_owners_seem_wrong),
		CASE(whichever_call_of_a_walk_fails_the_next_round_makes_up_for_it),
		CASE(repair_of_one_cid_counts_what_was_wrong),
		CASE(a_total_that_makes_no_sense_is_found),
		CASE(of_many_cids_those_are_found_and_repaired_that_are_wrong),
		CASE(in_a_cluster_many_cids_take_no_more_steps_than_two),
	};

	return contract_main(argc, argv, tests, sizeof(tests) / sizeof(*tests));
}

/* Crosses each writer of a pin with a change of each setting on another server, at every statement. */
#include <assert.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/log.h"
#include "migrate/writer.h"
#include "model/setting_samples_test.h"
#include "pair.h"
#include "store/state.h"

enum sample { BEFORE = 2, OF_OTHER = 3, OF_FIRST = 5 }; /* the gateway is on only in the first */
enum answer { NO_ANSWER, DONE, REFUSED };

struct crossing {
	struct server_pair *pair;
	void (*writer)(struct server *s); /* runs on the first server */
	unsigned writes;                  /* the setting that it changes; 0: none */
	unsigned changes;                 /* the setting that the other server changes */
	uint64_t if_rev;                  /* of the first server's call; 0: any */
	bool conditional, imported, replaces;
	enum answer first, other;
};

static struct crossing *crossing_of(const struct server *s)
{
	return s->pair->ctx;
}

static struct pins_call call_of_owner(void)
{
	return (struct pins_call){ .owner = PAIR_OWNER, .route = SLICE_LIT("test") };
}

static enum answer answer_of(bool ok, const struct pins_result *result)
{
	if (!ok)
		return NO_ANSWER;
	return result->outcome == PINS_DONE ? DONE : REFUSED;
}

static struct pin_ask ask_for(unsigned setting, enum sample sample, struct arena *mem)
{
	const struct pin_settings none = { .name = { 0 } }, values = sample_settings(sample, mem);

	return (struct pin_ask){ .given = setting,
				 .settings = pin_settings_merge(&none, &values, setting, mem),
				 .inherit = true };
}

static enum answer revise(struct server *s, unsigned setting, enum sample sample, uint64_t if_rev)
{
	const struct pin_ask ask = ask_for(setting, sample, s->pair->mem);
	const struct pins_call call = call_of_owner();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	return answer_of(pins_revise(s->pins, &call, s->pair->id, if_rev, &ask, s->pair->mem,
				     &result, &mark, &err),
			 &result);
}

static void other_revises(struct server *s)
{
	crossing_of(s)->other = revise(s, crossing_of(s)->changes, OF_OTHER, 0);
}

/* ---- the writers ---- */

static void by_patch(struct server *s)
{
	struct crossing *c = crossing_of(s);

	c->first = revise(s, c->writes, OF_FIRST, c->if_rev);
}

static void by_retry(struct server *s)
{
	const struct pin_target target = { .id = s->pair->id };
	const struct pins_call call = call_of_owner();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	crossing_of(s)->first = answer_of(
		pins_retry(s->pins, &call, &target, s->pair->mem, &result, &mark, &err), &result);
}

static void by_replacement(struct server *s)
{
	struct pin_ask ask = ask_for(crossing_of(s)->writes, OF_FIRST, s->pair->mem);
	const struct pins_call call = call_of_owner();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	ask.cid = s->pair->ask.cid;
	crossing_of(s)->first = answer_of(pins_replace(s->pins, &call, s->pair->id, &ask,
						       s->pair->mem, &result, &mark, &err),
					  &result);
}

static void by_removal(struct server *s)
{
	const struct pin_target target = { .id = s->pair->id, .if_rev = crossing_of(s)->if_rev };
	const struct pins_call call = call_of_owner();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	crossing_of(s)->first = answer_of(pins_remove(s->pins, &call, &target, 1, s->pair->mem,
						      &result, &mark, &err),
					  &result);
}

/* The pin at its source, with the name of that sample. */
static struct import_pin source_pin(struct server_pair *p, enum sample name)
{
	const struct pin_settings values = sample_settings(BEFORE, p->mem);

	return (struct import_pin){
		.owner = PAIR_OWNER,
		.pin = { .cid = p->ask.cid,
			 .type = CLUSTER_PIN,
			 .max_depth = CLUSTER_RECURSIVE,
			 .name = sample_settings(name, p->mem).name,
			 .metadata = values.meta,
			 .rf_min = values.rf_min,
			 .rf_max = values.rf_max,
			 .expire_at = (uint64_t)(values.expires_at / US_PER_S),
			 .migration = { .source = SLICE_LIT(CLUSTER_SOURCE) } },
	};
}

static bool migrate(struct server *s, enum sample name)
{
	struct migrate_item item = { .in = source_pin(s->pair, name) };
	struct err err;

	return migrate_compare(s->store, s->pair->now_us, &item, 1, s->pair->mem, &err) &&
	       migrate_write(s->store, &item, 1, s->pair->mem, &err);
}

static void by_migration(struct server *s)
{
	crossing_of(s)->first = migrate(s, OF_FIRST) ? DONE : NO_ANSWER;
}

/* As `store import` and libpinfold do. */
static void by_state(struct server *s)
{
	const struct import_pin in = source_pin(s->pair, OF_FIRST);
	const struct state_batch_options options = { .size = 1 };
	CLEANUP(state_batch_free)
	struct state_batch *batch = state_batch_new(s->store, PAIR_OWNER, &options);
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct err err;

	cluster_pin_encode(&in.pin, &bytes);
	if (state_batch_add(batch, in.pin.cid, buf_slice(&bytes), &err) &&
	    state_batch_commit(batch, &err))
		crossing_of(s)->first = DONE;
}

/* ---- the race ---- */

/* The newest live request; its `revision` is NULL if there is none. */
static struct request live_request(struct server_pair *p)
{
	const struct cid_view view = pair_view(p);
	struct request *requests, found = { .life = REQUEST_ABSENT };
	const size_t n = requests_fold(view.facts, view.n_facts, p->mem, &requests);

	for (size_t i = 0; i < n; i++)
		if (requests[i].life == REQUEST_LIVE)
			found = requests[i];
	return found;
}

static void prepare(struct crossing *c)
{
	struct server_pair *p = c->pair;
	struct request r;

	p->ctx = c;
	p->ask.settings = sample_settings(BEFORE, p->mem);
	p->ask.given = SETTINGS_ALL & ~(unsigned)SETTING_ORIGINS;
	if (c->imported)
		assert_true(migrate(&p->first, BEFORE));
	else
		pair_create(&p->first);
	r = live_request(p);
	assert(r.life == REQUEST_LIVE);
	p->id = r.create->request_id;
	c->if_rev = c->conditional ? r.revision->rev : 0;
	p->now_us += US_PER_S;
}

static bool has(struct server_pair *p, const struct request *r, unsigned setting,
		enum sample sample)
{
	const struct pin_settings wanted = sample_settings(sample, p->mem);
	struct pin_settings have = r->revision->settings;

	have.origins = request_origins(r);
	return !(pin_settings_diff(&have, &wanted) & setting);
}

static void check(struct crossing *c, bool killed)
{
	struct server_pair *p = c->pair;
	const struct request r = live_request(p);

	if (c->writer == by_removal) {
		pair_expect(p, c->first != DONE || c->other != DONE, "a changed pin was removed");
		pair_expect(p, c->first != DONE || !r.revision, "the removed pin is live");
		pair_expect(p, c->first != REFUSED || r.revision, "a refused removal took effect");
	} else {
		pair_expect(p, r.revision != NULL, "the pin is gone");
		pair_expect(p, killed || c->conditional || c->first == DONE, "the writer failed");
		pair_expect(p, c->replaces || c->other == DONE, "the change failed");
	}
	if (!r.revision)
		return;
	if (c->other == DONE)
		pair_expect(p, has(p, &r, c->changes, OF_OTHER),
			    "the other server's change is lost");
	if (c->other == REFUSED)
		pair_expect(p, !has(p, &r, c->changes, OF_OTHER), "a refused change took effect");
	if (c->writes != c->changes && c->first != NO_ANSWER)
		pair_expect(p, has(p, &r, c->writes, c->first == DONE ? OF_FIRST : BEFORE),
			    "the writer's answer is not what it did");
	if (killed)
		return;
	pair_expect(p, !r.combined || c->other == NO_ANSWER, "concurrent revisions share an ETag");
	if (!c->replaces && c->other != NO_ANSWER)
		pair_check_rows(p);
}

struct schedule {
	unsigned first, other; /* statements that each server runs before the first one ends */
	bool first_is_ahead, killed;
};

/* Returns bit 1 if the first server had statements left, and bit 2 if the other had. */
static unsigned run(struct crossing c, struct schedule at)
{
	CLEANUP(pair_free) struct server_pair *p = pair_new_shared();
	unsigned more = 0;

	c.pair = p;
	prepare(&c);
	(at.first_is_ahead ? &p->first : &p->other)->ahead_us = US_PER_S;
	pair_begin(&p->first, c.writer);
	more |= pair_advance(&p->first, at.first) ? 1 : 0;
	pair_begin(&p->other, other_revises);
	more |= pair_advance(&p->other, at.other) ? 2 : 0;
	if (at.killed) { /* just after its next write, which need not see the other's */
		pair_advance(&p->first, 2);
		pair_kill(&p->first);
	}
	pair_finish(&p->first);
	pair_finish(&p->other);
	check(&c, at.killed);
	if (p->fault)
		fail_msg("settings %#x and %#x, after %u and %u statements%s: %s", c.writes,
			 c.changes, at.first, at.other, at.killed ? " and a kill" : "", p->fault);
	return more;
}

/* With `thorough`, the other server is interrupted at every statement too. */
static void cross(struct crossing c, bool thorough)
{
	for (unsigned variant = 0; variant < (c.replaces ? 2 : 4); variant++) {
		struct schedule at = { .first_is_ahead = variant & 1, .killed = variant & 2 };

		for (unsigned more = 1; more & 1; at.first++) {
			at.other = thorough ? 0 : UINT32_MAX;
			while ((more = run(c, at)) & 2)
				at.other++;
		}
	}
}

/* One setting is enough for every interleaving. */
static void cross_settings(struct crossing c, unsigned settings)
{
	FOR_EACH_SETTING (s, settings) {
		c.changes = s->bit;
		cross(c, s->bit == SETTING_TAGS);
	}
}

static void changes_of_different_settings_both_stay(void **state UNUSED)
{
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		FOR_EACH_SETTING (other, SETTINGS_ALL & ~s->bit) {
			cross((struct crossing){ .writer = by_patch,
						 .writes = s->bit,
						 .changes = other->bit },
			      s->bit == SETTING_NAME && other->bit == SETTING_EXPIRY);
		}
	}
}

static void a_retry_undoes_no_change(void **state UNUSED)
{
	cross_settings((struct crossing){ .writer = by_retry }, SETTINGS_ALL);
}

static void a_conditional_change_never_overwrites_a_concurrent_one(void **state UNUSED)
{
	struct crossing c = { .writer = by_patch, .conditional = true };

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		c.writes = c.changes = s->bit;
		cross(c, s->bit == SETTING_NAME);
	}
	c.writes = SETTING_NAME;
	cross_settings(c, SETTINGS_ALL & ~(unsigned)SETTING_NAME);
}

static void a_conditional_removal_and_a_change_exclude_each_other(void **state UNUSED)
{
	cross_settings((struct crossing){ .writer = by_removal, .conditional = true },
		       SETTINGS_ALL);
}

static void a_replacement_inherits_a_concurrent_change(void **state UNUSED)
{
	struct crossing c = { .writer = by_replacement, .writes = SETTING_NAME, .replaces = true };
	const unsigned others = SETTINGS_ALL & ~(unsigned)SETTING_NAME;

	cross_settings(c, others);
	c.imported = true;
	c.writer = by_migration;
	cross_settings(c, others);
	c.writer = by_state; /* its pin replaces the settings that ipfs-cluster has */
	cross_settings(c, SETTINGS_BESIDE_CLUSTER | SETTING_GATEWAY | SETTING_ORIGINS);
}

static void a_change_waits_for_a_conditional_removal(void **state UNUSED)
{
	for (unsigned k = 0, more = true; more; k++) {
		CLEANUP(pair_free) struct server_pair *p = pair_new_shared();
		struct crossing c = { .pair = p,
				      .writer = by_removal,
				      .changes = SETTING_NAME,
				      .conditional = true };

		prepare(&c);
		pair_begin(&p->first, by_removal);
		more = pair_advance(&p->first, k);
		pair_begin(&p->other, other_revises);
		while (pair_advance(&p->other, 1))
			if (p->paused)
				pair_finish(&p->first);
		pair_finish(&p->first);
		assert_true((c.first == DONE && c.other == REFUSED) ||
			    (c.first == REFUSED && c.other == DONE));
	}
}

enum { WAS_REFUSED = 4, TIMED_OUT = 8 };

/* The change starts first, and loses its `lost`th statement after the pause.  Returns the bits of run() and
 * those above. */
static unsigned run_beside_stalled_removal(struct schedule at, unsigned lost)
{
	CLEANUP(pair_free) struct server_pair *p = pair_new_shared();
	struct crossing c = { .pair = p, .writer = by_removal, .changes = SETTING_NAME };
	unsigned more = 0;

	prepare(&c);
	(at.first_is_ahead ? &p->first : &p->other)->ahead_us = US_PER_S;
	pair_begin(&p->other, other_revises);
	more |= pair_advance(&p->other, at.other) ? 2 : 0;
	pair_begin(&p->first, by_removal);
	more |= pair_advance(&p->first, at.first) ? 1 : 0;
	p->other.times_out_in = lost;
	pair_finish(&p->other);
	more |= lost > 0 && p->other.times_out_in == 0 ? TIMED_OUT : 0;
	more |= c.other == REFUSED ? WAS_REFUSED : 0;
	p->other.times_out_in = 0;
	pair_expect(p, c.other != NO_ANSWER || more & TIMED_OUT, "the change failed");
	pair_expect(p, c.other != REFUSED || !pair_row(p), "a pin that was not found is listed");
	if (at.killed)
		pair_kill(&p->first);
	pair_finish(&p->first);
	pair_run(p, 70 * US_PER_S); /* until the wake rows are due */
	pair_check_rows(p);
	pair_check_totals(p);
	if (p->fault)
		fail_msg("after %u and %u statements%s, with statement %u lost: %s", at.other,
			 at.first, at.killed ? " and a kill" : "", lost, p->fault);
	return more;
}

/* A change that ends as "not found" is repeated with a timeout at each of its statements. */
static unsigned run_with_each_timeout(struct schedule at)
{
	const unsigned more = run_beside_stalled_removal(at, 0);
	unsigned lost = 1;

	if (!(more & WAS_REFUSED) || !at.killed)
		return more;
	while (run_beside_stalled_removal(at, lost) & TIMED_OUT)
		lost++;
	return more;
}

static void a_change_that_finds_its_pin_removed_leaves_no_row(void **state UNUSED)
{
	for (unsigned variant = 0; variant < 4; variant++) {
		struct schedule at = { .first_is_ahead = variant & 1, .killed = variant & 2 };

		for (unsigned more = 2; more & 2; at.other++) {
			at.first = 0;
			while ((more = run_with_each_timeout(at)) & 1)
				at.first++;
		}
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(changes_of_different_settings_both_stay),
		cmocka_unit_test(a_retry_undoes_no_change),
		cmocka_unit_test(a_conditional_change_never_overwrites_a_concurrent_one),
		cmocka_unit_test(a_conditional_removal_and_a_change_exclude_each_other),
		cmocka_unit_test(a_change_waits_for_a_conditional_removal),
		cmocka_unit_test(a_change_that_finds_its_pin_removed_leaves_no_row),
		cmocka_unit_test(a_replacement_inherits_a_concurrent_change),
	};

	log_setup(LOG_ERROR, LOG_LOGFMT); /* a killed server warns of each call that fails */
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

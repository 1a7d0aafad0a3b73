#include "service/follows/site.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

#define NOW (20000 * US_PER_DAY)

static const struct ipns_key key;

static struct cid cid_of(char content)
{
	return (struct cid){ .len = 5, .bytes = { 1, CODEC_RAW, 0, 1, (uint8_t)content } };
}

static struct site_call call_on(const struct follow *f)
{
	return (struct site_call){ .base = f->serial, .now_us = NOW };
}

/* A capital letter is content that gets pinned at once. */
static enum site_verdict publish(struct follow *f, char content, struct site_call call)
{
	const struct cid cid = cid_of(content);
	const enum site_verdict verdict = site_publish(f, &cid, call);

	if (verdict != SITE_CHANGED)
		return verdict;
	assert_true(follow_add_version(f, f->serial,
				       (struct ulid){ .bytes = { (uint8_t)f->serial } }, NOW));
	if (content < 'a')
		f->versions[f->n_versions - 1].state = VERSION_PINNED;
	return verdict;
}

/* In `steps`, a letter is a publish and < is a rollback. */
static struct follow *site_after(const char *steps, struct arena *mem)
{
	struct follow *f = arena_new_of(mem, struct follow);

	f->keep = SITE_KEEP;
	f->site = (struct site){ .label.text = "docs", .rival = "" };
	for (; *steps; steps++) {
		if (*steps == '<')
			site_roll_back(f, call_on(f));
		else
			publish(f, *steps, call_on(f));
		site_drop_surplus(f);
	}
	return f;
}

static void versions_come_and_go(void **state UNUSED)
{
	static const char *const rows[][2] = {
		{ "AA", "A1" },         { "ABCD", "B2C3D4" }, { "ABC<", "A1B2" },
		{ "ABC<<<", "A1" },     { "AB<C", "A1C3" },   { "ABA", "B2A3" },
		{ "ABCx", "A1B2C3x4" }, { "ABx<", "A1B2" },   { "Axy", "A1y3" },
		{ "Axx", "A1x2" },      { "AxA", "A1" },      { "x<<", "" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct follow *f = site_after(rows[i][0], mem);
		const char *left = "";

		for (const struct follow_version *v = f->versions; v < f->versions + f->n_versions;
		     v++)
			if (!v->is_dropped)
				left = arena_printf(mem, "%s%c%d", left, v->cid.bytes[4],
						    (int)v->number);
		assert_string_equal(left, rows[i][1]);
	}
}

static void no_order_of_calls_drops_the_last_pinned_version(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 300; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct rand_seeded rand;
		char steps[41] = "A";

		rand_init_seeded(&rand, seed);
		for (size_t i = 1; i <= seed % 40; i++)
			steps[i] = "ABCDxy<<<"[rand_u64(&rand.base) % 9];
		assert_non_null(follow_served(site_after(steps, mem)));
	}
}

static void of_two_calls_the_later_one_loses(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow *f = site_after("AB", mem);
	const struct site_call both = call_on(f);

	assert_int_equal(publish(f, 'C', both), SITE_CHANGED);
	assert_int_equal(publish(f, 'D', both), SITE_OVERTAKEN);
	assert_int_equal(site_roll_back(f, both), SITE_OVERTAKEN);
	assert_int_equal(publish(f, 'C', both), SITE_UNCHANGED);
	f->wanted = cid_of('E');
	assert_int_equal(publish(f, 'E', both), SITE_BUSY);
	assert_int_equal(publish(f, 'F', both), SITE_OVERTAKEN);
	assert_int_equal(publish(f, 'F', call_on(f)), SITE_BUSY);
}

static void the_sequence_is_above_the_stored_one_the_seen_one_and_the_time(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow *f = site_after("A", mem);
	struct site_sighting seen = { .record.bytes = SLICE_LIT("x"),
				      .value = "/ipfs/B",
				      .target = cid_of('B') };
	const char *error;

	for (int64_t i = 0; i < 2; i++) {
		site_sign(f, &key, 0, NOW, mem);
		assert_int_equal(f->site.sequence, NOW / US_PER_S + i);
	}
	site_see_record(&f->site, &seen);
	assert_true(site_may_renew(&f->site, 0, false));
	seen.sequence = INT64_MAX - 1;
	site_see_record(&f->site, &seen);
	assert_false(site_may_renew(&f->site, 0, false));
	assert_int_equal(site_problem(f, mem, &error), FOLLOW_SUPERSEDED);
	for (int i = 0; i < 2; i++) {
		site_sign(f, &key, 0, NOW, mem);
		assert_int_equal(f->site.sequence, INT64_MAX);
	}
	assert_int_equal(site_problem(f, mem, &error), FOLLOW_OK);
}

static void a_restored_store_signs_nothing_by_itself(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow *f = site_after("A", mem);

	assert_true(site_must_sign(f, 0));
	assert_false(site_must_sign(f, 1));
	assert_false(site_must_sign(site_after("Ax<", mem), 0));
	site_sign(f, &key, 0, NOW, mem);
	assert_false(site_must_sign(f, 0));
	assert_false(site_record_is_stale(f, NOW + SITE_RENEW_US - 1));
	assert_true(site_record_is_stale(f, NOW + SITE_RENEW_US));
	assert_false(site_may_renew(&f->site, 0, true));
	assert_false(site_may_renew(&f->site, 1, false));
}

static void only_an_answer_changes_the_claim_of_a_domain(void **state UNUSED)
{
	static const enum dnslink answers[] = { DNSLINK_UNKNOWN, DNSLINK_OTHER, DNSLINK_OURS,
						DNSLINK_UNKNOWN, DNSLINK_OTHER };
	const struct ipns_name name = { .text = "a.example" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow *f = site_after("A", mem);
	const char *error;

	for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
		site_set_domains(&f->site, &name, 1);
		site_see_dnslink(&f->site, name.text, answers[i], "", NOW);
		assert_int_equal(f->site.domains[0].verified_at != 0, i == 2 || i == 3);
		assert_int_equal(site_problem(f, mem, &error),
				 i == 4 ? FOLLOW_UNSERVED : FOLLOW_OK);
	}
}

static bool stays_verified(struct site *site, enum dnslink found, int checks, int64_t every_us,
			   int64_t *now_us)
{
	while (checks-- > 0)
		site_see_dnslink(site, "a.example", found, "", *now_us += every_us);
	return site->domains[0].verified_at != 0;
}

static void a_missing_record_ends_a_claim_after_an_hour_of_checks(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct site *site = &site_after("A", mem)->site;
	int64_t now_us = NOW;

	site_set_domains(site, &(struct ipns_name){ .text = "a.example" }, 1);
	assert_true(stays_verified(site, DNSLINK_OURS, 1, 1, &now_us));
	assert_true(stays_verified(site, DNSLINK_NONE, 60, US_PER_MIN, &now_us));
	assert_true(stays_verified(site, DNSLINK_OURS, 1, 1, &now_us));
	assert_true(stays_verified(site, DNSLINK_NONE, 2, 30 * US_PER_DAY, &now_us));
	assert_true(stays_verified(site, DNSLINK_OURS, 1, 1, &now_us));
	assert_true(stays_verified(site, DNSLINK_NONE, 6, 10 * US_PER_MIN, &now_us));
	assert_false(stays_verified(site, DNSLINK_NONE, 1, 10 * US_PER_MIN, &now_us));

	/* The clock is a year ahead at the first miss. */
	assert_true(stays_verified(site, DNSLINK_OURS, 1, 1, &now_us));
	assert_true(stays_verified(site, DNSLINK_NONE, 1, 365 * US_PER_DAY, &now_us));
	now_us -= 365 * US_PER_DAY;
	assert_true(stays_verified(site, DNSLINK_NONE, 6, 10 * US_PER_MIN, &now_us));
	assert_false(stays_verified(site, DNSLINK_NONE, 1, 10 * US_PER_MIN, &now_us));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(versions_come_and_go),
		cmocka_unit_test(no_order_of_calls_drops_the_last_pinned_version),
		cmocka_unit_test(of_two_calls_the_later_one_loses),
		cmocka_unit_test(the_sequence_is_above_the_stored_one_the_seen_one_and_the_time),
		cmocka_unit_test(a_restored_store_signs_nothing_by_itself),
		cmocka_unit_test(only_an_answer_changes_the_claim_of_a_domain),
		cmocka_unit_test(a_missing_record_ends_a_claim_after_an_hour_of_checks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "service/follows/publish.h"

#include "service/deny.h"
#include "service/follows/rig_test.h"
#include "service/recovery.h"
#include "service/restored.h"

static const struct site_ref docs = { .owner = { .ptr = (const uint8_t *)"ada", .len = 3 },
				      .label.text = "docs" };

static struct network {
	bool is_down;
	int64_t sequence; /* of the last record that it took */
	unsigned puts;
} network;

static bool announce(void *ctx UNUSED, const struct ipns_name *key UNUSED, struct slice record,
		     int64_t sequence, struct arena *mem UNUSED, struct announcement *out,
		     struct err *err UNUSED)
{
	*out = (struct announcement){ .is_done = !network.is_down && record.len > 0 };
	if (out->is_done) {
		network.sequence = sequence;
		network.puts++;
	}
	return true;
}

static int set_up(void **state)
{
	rig_set_up(state);
	((struct rig *)*state)->by.network.announce = announce;
	network = (struct network){ 0 };
	return 0;
}

static struct publishing publishing_of(struct rig *r)
{
	static const struct ip nowhere;
	const struct principal who = { .subject = "oidc:x:y",
				       .owner = "ada",
				       .method = AUTH_OIDC,
				       .grants.here = ROLE_BIT(USER_PINNER) };

	return (struct publishing){ .vault = site_vault(r->by.access),
				    .pins = r->by.pins,
				    .max_follows = 3,
				    .ref = docs,
				    .author = follow_author_of(&who, nowhere, r->s.now),
				    .options = { .base = PUBLISH_ANY_BASE,
						 .pin = { .given = ASK_PRIORITY,
							  .settings = { .priority = 7 } } },
				    .mem = r->s.mem };
}

/* Stores `content` as an upload does.  < is a rollback. */
static bool finish(struct publishing *p, char content, struct pins_result *result, struct err *err)
{
	const struct pins_call call = { .owner = docs.owner, .route = SLICE_LIT("test") };
	const struct cid cid = rig_cid(content);
	struct slice node = SLICE_LIT(KEY);
	struct pin_ask ask = p->ask;

	ask.cid = cid_slice(&cid);
	ask.is_upload = true;
	ask.allocations = (struct slice_list){ .at = &node, .n = 1 };
	return content == '<' ? publish_rollback(p, &call, result, err)
			      : publish_version(p, &call, &ask, result, err);
}

static bool try_to(struct rig *r, char content)
{
	struct publishing p = publishing_of(r);
	struct pins_result result;
	struct err err;

	return publish_begin(&p, &result, &err) && finish(&p, content, &result, &err) &&
	       result.outcome == PINS_DONE;
}

/* Lets time pass, and visits the site.  Returns it, or NULL. */
static struct follow *after(struct rig *r, int64_t us)
{
	struct follow *f = NULL;

	r->s.now += us;
	MUST(publish_find(&r->by.docs, &docs, r->s.mem, &f, &err));
	MUST(!f || follow_visit(&r->by, follow_ref_of(f), &(int64_t){ 0 }, &err));
	MUST(publish_find(&r->by.docs, &docs, r->s.mem, &f, &err));
	return f;
}

static struct follow *publish(struct rig *r, char content)
{
	assert_true(try_to(r, content));
	fetch(r, content);
	return after(r, US_PER_S);
}

/* Runs the last step of `steps` with a crash after so many calls of the store.  False if it ended before that. */
static bool check_crash(const char *steps, unsigned calls)
{
	const struct follow *f;
	struct rig *r;
	void *state;
	bool died;

	set_up(&state);
	r = state;
	for (; steps[1]; steps++)
		publish(r, *steps);
	r->dies_in = calls;
	try_to(r, *steps);
	died = r->dead;
	r->dies_in = 0;
	r->dead = false;
	after(r, FOLLOW_EVERY_US);
	fetch(r, *steps);
	f = after(r, FOLLOW_EVERY_US);
	assert_int_equal(page_of(r, "ada").n, f ? f->n_versions : 0);
	if (f && f->n_versions > 0)
		assert_int_equal(f->site.target.bytes[4], pins_of(r, "ada")[0]);
	assert_int_equal(publish(r, 'z')->site.target.bytes[4], 'z');
	rig_tear_down(&state);
	return died;
}

static void a_crash_at_any_step_leaves_no_unlisted_pin(void **state UNUSED)
{
	static const char *const stories[] = { "a", "ab", "ab<" };

	for (size_t i = 0; i < ARRAY_LEN(stories); i++) {
		unsigned calls = 1;

		while (check_crash(stories[i], calls))
			calls++;
		assert_true(calls > 10);
	}
}

static void the_loser_of_two_first_calls_leaves_no_pin(void **state)
{
	struct rig *r = *state;
	struct publishing loser = publishing_of(r);
	struct pins_result result = { 0 };

	MUST(publish_begin(&loser, &result, &err));
	publish(r, 'a');
	MUST(finish(&loser, 'b', &result, &err));
	assert_int_equal(result.outcome, PINS_PRECONDITION);
	assert_string_equal(pins_of(r, "ada"), "a");
}

static void a_record_is_put_every_few_hours_and_never_expires(void **state)
{
	struct rig *r = *state;

	publish(r, 'a');
	for (int hour = 0; hour < 48; hour++)
		assert_true(after(r, US_PER_H)->site.record.valid_until >=
			    r->s.now + 29 * US_PER_DAY);
	assert_in_range(network.puts, 12, 16);
	after(r, 60 * US_PER_DAY);
	assert_int_equal(network.sequence, r->s.now / US_PER_S);
	assert_int_equal(r->lookups, 0);
}

static void after_a_restore_a_renewal_waits_for_the_network(void **state)
{
	struct rig *r = *state;
	const int64_t sequence = publish(r, 'a')->site.sequence;

	network.is_down = true;
	MUST(recovery_mark_restored(&r->by.docs, 0, &err));
	assert_int_equal(after(r, 2 * US_PER_DAY)->site.sequence, sequence);
	MUST(recovery_prepare_end(&r->by.docs, false, &err) && restored_clear(r->s.store, &err));
	assert_int_equal(after(r, US_PER_DAY)->site.sequence, sequence);
	network.is_down = false;
	assert_true(after(r, US_PER_H)->site.sequence > sequence);
}

/* The content that a name serves; 0: none; !: it is denied. */
static int served(struct rig *r, const char *name)
{
	struct current_version current = { 0 };

	MUST(follows_current_pin(&r->by.docs, slice_str(name), NULL, NULL, r->s.mem, &current,
				 &err));
	return current.pin ? current.pin->cid.ptr[4] : current.is_denied ? '!' : 0;
}

/* Has bob check a name, which leads to `a` through `key`, or through none. */
static void check_as_bob(struct rig *r, const char *name, const struct ipns_name *key)
{
	const struct follow_ref ref = { .owner = SLICE_LIT("bob"), .name = slice_str(name) };

	rig_publish(r, 'a', key != NULL);
	if (key)
		r->answer.target.records.at[0].key = *key;
	for (int i = 0; i < 2; i++) {
		r->s.now += FOLLOW_EVERY_US;
		MUST(follow_visit(&r->by, ref, &(int64_t){ 0 }, &err));
		fetch(r, 'a');
	}
}

static const struct follow *site_that_bob_follows(struct rig *r)
{
	const struct follow *f = publish(r, 'a');

	rig_follow(r, "bob", f->name.text, 1);
	rig_follow(r, "bob", NAME, 1);
	check_as_bob(r, f->name.text, &f->name);
	check_as_bob(r, NAME, &f->name);
	assert_int_equal(served(r, NAME), 'a');
	return f;
}

static void no_follower_serves_a_removed_site_while_its_key_is_held(void **state)
{
	struct rig *r = *state;
	const struct follow *f = site_that_bob_follows(r);
	struct follow *last = NULL;

	MUST(follows_remove(&r->by.docs, follow_ref_of(f), r->s.mem, &(bool){ false }, &last,
			    &err) &&
	     site_withdraw(&r->by.docs, last, &err));
	assert_int_equal(served(r, f->name.text), 0);
	assert_int_equal(served(r, NAME), 0);
	check_as_bob(r, NAME, NULL); /* the domain has left the site */
	assert_int_equal(served(r, NAME), 'a');
	MUST(site_key_delete(&r->by.docs, &docs, &(bool){ false }, &err));
	assert_int_equal(served(r, f->name.text), 'a');
}

static void no_follower_serves_a_version_that_the_site_has_withdrawn(void **state)
{
	struct rig *r = *state;
	const struct ulid first = site_that_bob_follows(r)->versions[0].pin;
	struct pins_result result;

	publish(r, 'b');
	assert_int_equal(served(r, NAME), 'a');
	MUST(pins_remove(
		r->by.pins, &(struct pins_call){ .owner = docs.owner, .route = SLICE_LIT("test") },
		&(struct pin_target){ .id = first }, 1, r->s.mem, &result, &(uint64_t){ 0 }, &err));
	assert_int_equal(served(r, NAME), 0);
}

static struct deny_key deny(struct rig *r, const char *name)
{
	struct cid cid = { 0 };
	struct deny_key key;

	MUST(deny_parse_target(slice_str(arena_printf(r->s.mem, "/ipns/%s", name)), &cid, &err));
	key = deny_key_of(&cid, DENY_MULTIHASH);
	MUST(deny_add(r->s.store, &(struct deny){ .digest = deny_key_slice(&key) }, r->s.mem,
		      &(bool){ false }, &err));
	return key;
}

static void a_domain_is_denied_with_the_key_that_its_record_names(void **state)
{
	struct rig *r = *state;
	const struct follow *f = site_that_bob_follows(r);

	rig_publish(r, 'a', 1);
	r->answer.target.records.at[r->answer.target.records.n++] =
		(struct ipns_record){ .key = f->name, .sequence = 1 };
	r->s.now += FOLLOW_EVERY_US;
	MUST(follow_visit(&r->by,
			  (struct follow_ref){ .owner = SLICE_LIT("bob"), .name = SLICE_LIT(NAME) },
			  &(int64_t){ 0 }, &err));
	assert_int_equal(served(r, NAME), 'a');
	deny(r, KEY);
	assert_int_equal(served(r, NAME), '!');
}

static void the_listing_that_the_previous_release_has_deleted_comes_back(void **state)
{
	struct rig *r = *state;
	const struct follow *f = site_that_bob_follows(r);
	const struct signing vault = site_vault(r->by.access);
	struct follow *last = NULL;

	MUST(follows_remove(&r->by.docs, follow_ref_of(f), r->s.mem, &(bool){ false }, &last,
			    &err) &&
	     follows_list_site(&r->by.docs, follow_ref_of(f), &f->name, false, &err));
	assert_int_equal(served(r, f->name.text), 'a');
	MUST(site_keys_refresh(&vault, &err));
	assert_int_equal(served(r, f->name.text), 0);
}

static void a_denied_name_is_not_served_signed_or_published_to(void **state)
{
	struct rig *r = *state;
	const struct follow *f = site_that_bob_follows(r);
	const int64_t sequence = after(r, US_PER_H)->site.sequence;
	const unsigned puts = network.puts;
	struct publishing p = publishing_of(r);
	struct pins_result result = { 0 };
	const struct deny_key key = deny(r, f->name.text);

	assert_int_equal(served(r, f->name.text), '!');
	assert_int_equal(served(r, NAME), '!');
	assert_int_equal(after(r, 2 * US_PER_DAY)->site.sequence, sequence);
	assert_int_equal(network.puts, puts);
	MUST(publish_begin(&p, &result, &err));
	assert_int_equal(result.outcome, PINS_DENIED);
	MUST(deny_remove(r->s.store, deny_key_slice(&key), r->s.mem, &(bool){ false }, &err));
	assert_true(after(r, US_PER_H)->site.sequence > sequence);
	assert_int_equal(served(r, NAME), 'a');
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, rig_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_crash_at_any_step_leaves_no_unlisted_pin),
		TEST(the_loser_of_two_first_calls_leaves_no_pin),
		TEST(a_record_is_put_every_few_hours_and_never_expires),
		TEST(after_a_restore_a_renewal_waits_for_the_network),
		TEST(no_follower_serves_a_removed_site_while_its_key_is_held),
		TEST(no_follower_serves_a_version_that_the_site_has_withdrawn),
		TEST(a_domain_is_denied_with_the_key_that_its_record_names),
		TEST(the_listing_that_the_previous_release_has_deleted_comes_back),
		TEST(a_denied_name_is_not_served_signed_or_published_to),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

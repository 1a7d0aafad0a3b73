#include "model/reimport.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/setting_samples_test.h"

#define CID                          \
	SLICE_LIT("\x01\x55\x12\x04" \
		  "abcd")

/* A source that has the settings `given` beside its pin. */
static struct imported source_of(const struct pin_settings *values, unsigned given,
				 struct arena *mem)
{
	const struct cluster_pin pin = { .cid = CID,
					 .name = values->name,
					 .metadata = values->meta,
					 .rf_min = values->rf_min,
					 .rf_max = values->rf_max,
					 .expire_at = (uint64_t)(values->expires_at / US_PER_S) };
	const struct import_settings beside = { .values = *values, .given = given };
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct imported out;
	struct err err;

	assert_true(reimport_read(&pin, &beside, mem, &out, &err));
	cluster_pin_encode(&pin, &bytes);
	out.create.pin_proto = arena_copy(mem, buf_slice(&bytes));
	return out;
}

static struct request request_of(const struct imported *pin)
{
	return (struct request){ .life = REQUEST_LIVE,
				 .create = &pin->create,
				 .revision = &pin->revision };
}

static void only_what_the_source_changed_replaces_an_edit(void **state UNUSED)
{
	FOR_EACH_SETTING (s, SETTINGS_ALL & ~(unsigned)SETTING_ORIGINS) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct pin_settings first = sample_settings(2, mem),
					  next = sample_settings(3, mem);
		const struct pin_settings changed = pin_settings_merge(&first, &next, s->bit, mem);
		struct imported here = source_of(&first, SETTINGS_ALL, mem);
		struct imported again = source_of(&changed, SETTINGS_ALL, mem);
		const struct request old = request_of(&here);

		here.revision.settings = sample_settings(4, mem);
		assert_int_equal(reimport_changed(&again, &old, mem), s->bit);
		again = reimport_inherit(&again, &old, s->bit, mem);
		assert_int_equal(pin_settings_diff(&again.revision.settings,
						   &here.revision.settings),
				 s->bit);
	}
}

static void a_source_without_a_setting_does_not_clear_it(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pin_settings hidden = sample_settings(1, mem), plain = sample_settings(2, mem);
	const struct imported here = source_of(&hidden, SETTINGS_ALL, mem);
	struct imported again = source_of(&plain, 0, mem);
	struct request old = request_of(&here);
	const unsigned silent = SETTINGS_BESIDE_CLUSTER | SETTING_GATEWAY;

	assert_int_equal(reimport_changed(&again, &old, mem) & silent, 0);
	again = reimport_inherit(&again, &old, again.said, mem);
	assert_int_equal(pin_settings_diff(&again.revision.settings, &hidden) & silent, 0);
	old = request_of(&again); /* it still knows what the first source said */
	assert_int_equal(reimport_changed(&here, &old, mem) & SETTINGS_BESIDE_CLUSTER, 0);
}

/* Earlier releases stored only the ipfs-cluster pin, whose expiry has whole seconds. */
static void an_import_by_an_earlier_release_keeps_its_edits(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_settings values = sample_settings(2, mem);
	struct imported here, again;
	struct request old;

	values.expires_at += 250;
	here = again = source_of(&values, SETTINGS_ALL, mem);
	here.create.settings = (struct pin_settings){ .origins = here.create.origins };
	old = request_of(&here);
	assert_int_equal(reimport_changed(&again, &old, mem), 0);
	values.expires_at += US_PER_S;
	again = source_of(&values, SETTINGS_ALL, mem);
	assert_int_equal(reimport_changed(&again, &old, mem), SETTING_EXPIRY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_the_source_changed_replaces_an_edit),
		cmocka_unit_test(a_source_without_a_setting_does_not_clear_it),
		cmocka_unit_test(an_import_by_an_earlier_release_keeps_its_edits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

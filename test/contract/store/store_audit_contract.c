/* The audit log on every back end: what is written verifies, and tampering does not. */
#include "service/audit/record.h"
#include "service/audit/retention.h"
#include "service/audit/search.h"
#include "service/audit/verify.h"
#include "store/event_weeks.h"
#include "store/handle.h"
#include "store_fixture.h"

#define START   (20000 * US_PER_DAY)
#define RECORDS 6 /* in each of two hours */

struct log {
	struct fixture *fx;
	struct clock clock;
	int64_t now;
	struct rand_seeded rand;
	struct metrics *metrics;
	struct audit *audit;
	const struct event_row *rows[2 * RECORDS], *checkpoints[2];
};

static int64_t log_time(struct clock *clock)
{
	return CONTAINER_OF(clock, struct log, clock)->now;
}

static void log_close_at_scope_end(struct log *log)
{
	audit_free(log->audit);
	metrics_free(log->metrics);
}

static void append(struct log *log, const char *owner)
{
	static const struct principal who = { .subject = "key:0123456789ab", .method = AUTH_KEY };
	const struct audit_event event = { &who,
					   ACTION_PINS_WRITE,
					   SLICE_LIT("POST /pins"),
					   slice_str(owner),
					   .granted = true,
					   .reason = "pinner",
					   .outcome = "ok" };
	struct err err;

	log->now += US_PER_S;
	MUST(audit_append(log->audit, &event, &err));
}

static void collect_hour(struct log *log, size_t hour)
{
	struct event_query query = {
		AUDIT_STREAM, 0, audit_hour_start(log->now), log->now, NULL, 99
	};
	const struct event_row **rows;
	struct err err;
	size_t n;

	for (; query.shard <= AUDIT_CHECKPOINT_SHARD; query.shard++) {
		MUST(store_events(log->fx->store, &query, log->fx->mem, &rows, &n, &err));
		for (size_t i = 0; i < n; i++)
			*(query.shard == AUDIT_CHECKPOINT_SHARD ? &log->checkpoints[hour]
								: &log->rows[hour * RECORDS + i]) =
				rows[i];
	}
}

static void log_open(struct log *log, struct fixture *fx)
{
	struct err err;

	*log = (struct log){ fx, { log_time, log_time }, .metrics = metrics_new() };
	rand_init_seeded(&log->rand, 7);
	log->audit = audit_new(&(struct audit_options){ fx->store, &log->clock, &log->rand.base,
							log->metrics, .level = AUDIT_ALL,
							.retention_us = US_PER_DAY, .rate = 1 });
	for (size_t hour = 0; hour < 2; hour++) {
		log->now = START + (int64_t)hour * US_PER_H;
		for (size_t i = 0; i < RECORDS; i++)
			append(log, i % 2 ? "acme" : "rival");
		MUST(audit_flush(log->audit, &err));
		collect_hour(log, hour);
	}
}

static struct audit_report verify(struct log *log)
{
	struct audit_report report;
	struct err err;

	MUST(audit_verify(log->audit, 0, log->fx->mem, &report, &err));
	return report;
}

static void write_row(struct log *log, enum write_kind kind, const struct event_row *row)
{
	/* Each write is newer than all before it, because a tombstone wins a tie. */
	static uint64_t version = UINT64_C(1) << 52;
	struct event_row stored = *row;
	const struct store_write write = {
		.table = TABLE_EVENT_LOG, .kind = kind, .version = ++version, .row = &stored
	};
	struct store *store = log->fx->store;
	struct err err;

	MUST(event_weeks_place(store, &stored, log->fx->mem, &err));
	MUST(store->ops->write(store->backend, &write, 1, &err));
}

static void expect_problem(struct log *log, const char *words)
{
	const struct audit_report report = verify(log);

	assert_true(report.n_problems > 0);
	if (!strstr(report.problems[0], words))
		fail_msg("expected \"%s\" in: %s", words, report.problems[0]);
}

static void a_changed_record_is_detected(void **state)
{
	CLEANUP(log_close) struct log log;
	struct event_row row;
	uint8_t *body;

	log_open(&log, *state);
	assert_int_equal(verify(&log).records, 2 * RECORDS);
	assert_int_equal(verify(&log).n_problems, 0);
	row = *log.rows[2];
	row.subject = SLICE_LIT("somebody");
	write_row(&log, WRITE_PUT, &row);
	expect_problem(&log, "was changed");

	row = *log.rows[2];
	body = memcpy(arena_alloc(log.fx->mem, row.body.len), row.body.ptr, row.body.len);
	*(uint8_t *)memmem(body, row.body.len, "POST", 4) = 'L';
	row.body.ptr = body;
	write_row(&log, WRITE_PUT, &row);
	expect_problem(&log, "was changed");
}

static void a_rehashed_last_record_contradicts_its_checkpoint(void **state)
{
	CLEANUP(log_close) struct log log;
	struct digest previous, hash;
	struct event_row row;
	uint8_t *body;
	size_t len;

	log_open(&log, *state);
	row = *log.rows[RECORDS - 2];
	memcpy(previous.bytes, row.body.ptr + row.body.len - DIGEST_LEN, DIGEST_LEN);
	row = *log.rows[RECORDS - 1];
	row.subject = SLICE_LIT("somebody");
	len = row.body.len - DIGEST_LEN;
	hash = audit_record_hash(&previous, &row, SLICE_OF(row.body.ptr, len));
	body = memcpy(arena_alloc(log.fx->mem, row.body.len), row.body.ptr, len);
	memcpy(body + len, hash.bytes, DIGEST_LEN);
	row.body.ptr = body;
	write_row(&log, WRITE_PUT, &row);
	expect_problem(&log, "differs from its checkpoint");
}

static void a_removed_record_is_detected_wherever_it_was(void **state)
{
	static const size_t removed[] = { 0, 3, 2 * RECORDS - 1 };
	CLEANUP(log_close) struct log log;

	log_open(&log, *state);
	for (size_t i = 0; i < ARRAY_LEN(removed); i++) {
		write_row(&log, WRITE_DELETE, log.rows[removed[i]]);
		expect_problem(&log, "is missing");
		write_row(&log, WRITE_PUT, log.rows[removed[i]]);
		assert_int_equal(verify(&log).n_problems, 0);
	}
	for (size_t i = 0; i < RECORDS; i++)
		write_row(&log, WRITE_DELETE, log.rows[i]);
	expect_problem(&log, "record 1 of chain");
	write_row(&log, WRITE_DELETE, log.checkpoints[0]);
	expect_problem(&log, "a checkpoint is missing");
}

static void reordered_records_are_detected(void **state)
{
	CLEANUP(log_close) struct log log;
	struct event_row a, b;

	log_open(&log, *state);
	a = *log.rows[1];
	b = *log.rows[3];
	a.body = log.rows[3]->body;
	b.body = log.rows[1]->body;
	write_row(&log, WRITE_PUT, &a);
	write_row(&log, WRITE_PUT, &b);
	expect_problem(&log, "out of order");
}

static void retention_and_a_clock_set_back_are_no_problems(void **state)
{
	CLEANUP(log_close) struct log log;
	struct err err;

	log_open(&log, *state);
	log.now -= 3 * US_PER_S;
	append(&log, "acme");
	log.now = START + US_PER_DAY + US_PER_H;
	MUST(audit_flush(log.audit, &err));
	MUST(audit_trim(log.audit, &err));
	assert_int_equal(verify(&log).records, RECORDS + 1);
	assert_int_equal(verify(&log).n_problems, 0);
}

static void a_clock_far_ahead_moves_the_horizon_by_one_day(void **state)
{
	CLEANUP(log_close) struct log log;
	struct err err;

	log_open(&log, *state);
	log.now = START + US_PER_DAY + US_PER_MIN;
	append(&log, "acme");
	log.now += 700 * US_PER_DAY;
	MUST(audit_trim(log.audit, &err));
	assert_int_equal(verify(&log).records, 1);
	assert_int_equal(verify(&log).horizon, START + US_PER_DAY);
	log.now -= 700 * US_PER_DAY; /* the horizon is too late now, but it is signed */
	assert_int_equal(verify(&log).n_problems, 0);
}

static void set_horizon(struct log *log, int64_t at)
{
	const struct doc_name name = { DOCUMENT_AUDIT_HORIZON, SLICE_LIT("retention"),
				       SLICE_LIT("horizon") };
	CLEANUP(json_decref) json_t *body = json_pack("{sI}", "at", (json_int_t)at);
	struct err err;

	MUST(documents_put(&(struct documents){ log->fx->store, &log->clock }, name, body, 0,
			   &err));
}

static void a_horizon_that_nothing_signs_is_a_problem(void **state)
{
	CLEANUP(log_close) struct log log;
	struct err err;

	log_open(&log, *state);
	set_horizon(&log, START + US_PER_H);
	MUST(audit_trim(log.audit, &err));
	expect_problem(&log, "no checkpoint signs it");
}

/* An earlier release left such a horizon behind. */
static void a_horizon_in_the_future_hides_nothing(void **state)
{
	CLEANUP(log_close) struct log log;
	struct err err;

	log_open(&log, *state);
	set_horizon(&log, START + 700 * US_PER_DAY);
	for (int trimmed = 0; trimmed < 2; trimmed++) {
		const struct audit_search search = { .owner = SLICE_LIT("acme"),
						     .until = log.now,
						     .limit = 100 };
		CLEANUP(json_decref) json_t *page = NULL;

		MUST(audit_search(log.audit, &search, &page, &err));
		assert_int_equal(json_array_size(json_object_get(page, "records")), RECORDS);
		expect_problem(&log, "deleted early");
		MUST(audit_trim(log.audit, &err));
	}
}

static void a_search_pages_through_one_owner_and_shows_erasure(void **state)
{
	struct audit_search search = { .owner = SLICE_LIT("acme"), .limit = 4 };
	CLEANUP(json_decref) json_t *first = NULL, *second = NULL;
	CLEANUP(log_close) struct log log;
	const json_t *record;
	struct err err;
	bool found;

	log_open(&log, *state);
	search.until = log.now;
	MUST(audit_search(log.audit, &search, &first, &err));
	record = json_array_get(json_object_get(first, "records"), 3);
	assert_string_equal(json_string_value(json_object_get(record, "subject")),
			    "key:0123456789ab");

	MUST(personal_key_destroy(audit_personal_keys(log.audit), search.owner, &found, &err));
	search.cursor = json_slice(json_object_get(first, "next"));
	MUST(audit_search(log.audit, &search, &second, &err));
	assert_int_equal(json_array_size(json_object_get(second, "records")), RECORDS - 4);
	assert_null(json_object_get(second, "next"));
	record = json_array_get(json_object_get(second, "records"), 0);
	assert_true(json_is_true(json_object_get(record, "erased")));
	assert_null(json_object_get(record, "subject"));
	assert_int_equal(verify(&log).n_problems, 0);
}

static void a_lost_key_is_a_problem_and_no_erasure(void **state)
{
	CLEANUP(json_decref) json_t *page = NULL;
	CLEANUP(log_close) struct log log;
	struct audit_search search = { .owner = SLICE_LIT("acme"), .limit = 1 };
	const struct doc_name name = { DOCUMENT_AUDIT_KEY, search.owner, SLICE_LIT("personal") };
	const struct personal_keys *keys;
	const json_t *record;
	struct err err;
	bool found;

	log_open(&log, *state);
	keys = audit_personal_keys(log.audit);
	search.until = log.now;
	MUST(documents_delete(&keys->docs, name, &found, &err));
	assert_true(found);
	cache_clear(keys->cache);
	MUST(audit_search(log.audit, &search, &page, &err));
	record = json_array_get(json_object_get(page, "records"), 0);
	assert_null(json_object_get(record, "erased"));
	assert_true(json_is_true(json_object_get(record, "unreadable")));
	assert_int_equal(verify(&log).n_problems, RECORDS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		TEST(a_changed_record_is_detected),
		TEST(a_rehashed_last_record_contradicts_its_checkpoint),
		TEST(a_removed_record_is_detected_wherever_it_was),
		TEST(reordered_records_are_detected),
		TEST(retention_and_a_clock_set_back_are_no_problems),
		TEST(a_clock_far_ahead_moves_the_horizon_by_one_day),
		TEST(a_horizon_that_nothing_signs_is_a_problem),
		TEST(a_horizon_in_the_future_hides_nothing),
		TEST(a_search_pages_through_one_owner_and_shows_erasure),
		TEST(a_lost_key_is_a_problem_and_no_erasure),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}

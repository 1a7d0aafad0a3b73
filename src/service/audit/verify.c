#include "service/audit/verify.h"

#include <inttypes.h>
#include <stdio.h>

#include "model/excerpt.h"
#include "model/time_text.h"
#include "service/audit/record.h"
#include "service/audit/retention.h"

#define PAGE_ROWS 1000
#define BUDGET    200000 /* records per call */
#define HOUR_COST 2000   /* what the reads of one hour count as */

struct hour_check {
	struct audit *audit;
	struct arena *mem; /* of the report */
	struct audit_report report;
	int64_t from, until;
	json_t *claims;      /* chain: {seq, hash, signed_seq}, from checkpoints */
	json_t *tails;       /* chain: {seq, hash}, of its last record so far */
	json_t *checkpoints; /* ids of those that were read */
};

typedef bool row_check_fn(struct hour_check *h, const struct event_row *row,
			  const struct audit_body *body, struct err *err);

static int64_t number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static void problem(struct hour_check *h, int64_t at, const char *text)
{
	char time[TIME_TEXT_MAX];

	time_text_ms(at, time);
	if (h->report.n_problems < AUDIT_PROBLEMS_SHOWN)
		h->report.problems[h->report.n_problems] =
			arena_printf(h->mem, "%s: %s", time, text);
	h->report.n_problems++;
}

static void chain_problem(struct hour_check *h, int64_t at, const char *chain, int64_t seq,
			  const char *what)
{
	char text[200];

	snprintf(text, sizeof(text), "record %" PRIi64 " of chain %s %s", seq,
		 excerpt(slice_str(chain)).text, what);
	problem(h, at, text);
}

static bool first_row(struct hour_check *h, struct event_query query, struct arena *mem,
		      const struct event_row **out, struct err *err)
{
	const struct event_row **rows;
	size_t n;

	query.stream = AUDIT_STREAM;
	query.limit = 1;
	if (!store_events(audit_options_of(h->audit)->store, &query, mem, &rows, &n, err))
		return false;
	*out = n > 0 ? rows[0] : NULL;
	return true;
}

static bool check_previous(struct hour_check *h, const json_t *previous, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_query query = { .shard = AUDIT_CHECKPOINT_SHARD };
	const struct event_row *row;
	struct err ignored;
	struct ulid id;

	if (!ulid_parse(json_slice(previous), &id, &ignored) || ulid_us(&id) < h->report.horizon ||
	    ulid_us(&id) >= TIME_TEXT_END ||
	    json_object_get(h->checkpoints, json_string_value(previous)))
		return true;
	query.from_us = query.until_us = ulid_us(&id);
	if (!first_row(h, query, mem, &row, err))
		return false;
	if (!row)
		problem(h, query.from_us, "a checkpoint is missing");
	return true;
}

static void note_claims(struct hour_check *h, const json_t *heads, bool is_signed)
{
	const char *chain;
	json_t *head;

	json_object_foreach((json_t *)heads, chain, head)
	{
		json_t *claim = json_object_get(h->claims, chain);
		int64_t seq = number(head, "seq");

		if (!claim)
			json_object_set_new(h->claims, chain, claim = json_object());
		if (seq > number(claim, "seq"))
			json_object_update(claim, head);
		if (is_signed && seq > number(claim, "signed_seq")) {
			json_object_set_new(claim, "signed_seq", json_integer(seq));
			json_object_set(claim, "signed_hash", json_object_get(head, "hash"));
		}
	}
}

static bool check_checkpoint(struct hour_check *h, const struct event_row *row,
			     const struct audit_body *body, struct err *err)
{
	const json_t *json = json_root(body->json);
	uint32_t version = (uint32_t)number(json, "key_version");
	struct versioned_key key = { 0 };
	char id[ULID_TEXT_MAX];
	struct digest seal;
	struct err unknown;

	/* A checkpoint under a key that is not configured counts as unsigned. */
	if (version && !secrets_find(audit_options_of(h->audit)->secrets, SECRET_AUDIT_KEY, version,
				     &key, &unknown))
		key = (struct versioned_key){ 0 };
	seal = audit_checkpoint_seal(&key.key, row, body->text);
	if (key.version == version && !secret_eq(digest_slice(&seal), digest_slice(&body->seal)))
		problem(h, row->at, "a checkpoint was changed");
	else
		note_claims(h, json_object_get(json, "heads"), key.version > 0);
	ulid_text(&row->id, id);
	json_object_set_new(h->checkpoints, id, json_true());
	return check_previous(h, json_object_get(json, "previous"), err);
}

static bool contradicts(const json_t *claim, const char *seq_name, const char *hash_name,
			int64_t seq, const char *hash)
{
	return number(claim, seq_name) == seq &&
	       !slice_eq_str(json_slice(json_object_get(claim, hash_name)), hash);
}

static bool check_record(struct hour_check *h, const struct event_row *row,
			 const struct audit_body *body, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *named = json_string_value(json_object_get(json_root(body->json), "chain"));
	const char *chain = named ? named : "?", *hash = hex_text(digest_slice(&body->seal), mem);
	const json_t *tail = json_object_get(h->tails, chain);
	const json_t *claim = json_object_get(h->claims, chain);
	int64_t seq = number(json_root(body->json), "seq"), last = number(tail, "seq");
	enum personal_state personal = PERSONAL_READABLE;
	struct digest expected = { 0 };

	if (json_object_get(json_root(body->json), "personal") &&
	    !personal_open(audit_personal_keys(h->audit), row->subject, json_root(body->json), mem,
			   &(struct slice){ 0 }, &personal, err))
		return false;
	if (tail &&
	    !hex_parse(json_slice(json_object_get(tail, "hash")), expected.bytes, DIGEST_LEN))
		expected = (struct digest){ 0 };
	expected = audit_record_hash(&expected, row, body->text);
	h->report.records++;
	h->report.unsigned_records += seq > number(claim, "signed_seq");
	if (seq <= last) {
		chain_problem(h, row->at, chain, seq, "is out of order");
		return true;
	}
	if (seq - 1 > last)
		chain_problem(h, row->at, chain, last + 1, "is missing or out of order");
	else if (!slice_eq(digest_slice(&expected), digest_slice(&body->seal)))
		chain_problem(h, row->at, chain, seq, "was changed");
	else if (contradicts(claim, "seq", "hash", seq, hash) ||
		 contradicts(claim, "signed_seq", "signed_hash", seq, hash))
		chain_problem(h, row->at, chain, seq, "differs from its checkpoint");
	else if (personal == PERSONAL_UNREADABLE)
		chain_problem(h, row->at, chain, seq, "cannot be decrypted, and was not erased");
	json_object_set_new(h->tails, chain,
			    json_pack("{sI ss}", "seq", (json_int_t)seq, "hash", hash));
	return true;
}

static bool check_row(struct hour_check *h, const struct event_row *row, row_check_fn *check,
		      struct err *err)
{
	struct audit_body body;
	bool ok;

	if (!audit_body_parse(row->body, &body)) {
		problem(h, row->at, "a record was changed and cannot be read");
		return true;
	}
	ok = check(h, row, &body, err);
	json_doc_free(body.json);
	return ok;
}

static bool check_shard(struct hour_check *h, uint8_t shard, row_check_fn *check, struct err *err)
{
	struct event_query query = { AUDIT_STREAM, shard, h->from, h->until, NULL, PAGE_ROWS };
	struct event_row last;
	size_t n;

	do {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct event_row **rows;

		if (!store_events(audit_options_of(h->audit)->store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			if (!check_row(h, rows[i], check, err))
				return false;
			last = (struct event_row){ AUDIT_STREAM, shard, rows[i]->hour, rows[i]->at,
						   rows[i]->id };
			query.after = &last;
		}
	} while (n == PAGE_ROWS);
	return true;
}

/* Checkpoints are read first, so every record that they name was written before it is read. */
static bool check_hour(struct hour_check *h, struct err *err)
{
	CLEANUP(json_decref) json_t *claims = json_object(), *tails = json_object();
	CLEANUP(json_decref) json_t *checkpoints = json_object();
	const char *chain;
	json_t *claim;

	h->claims = claims;
	h->tails = tails;
	h->checkpoints = checkpoints;
	if (!check_shard(h, AUDIT_CHECKPOINT_SHARD, check_checkpoint, err))
		return false;
	for (uint8_t shard = 0; shard < AUDIT_SHARDS; shard++)
		if (!check_shard(h, shard, check_record, err))
			return false;
	json_object_foreach(claims, chain, claim)
	{
		int64_t last = number(json_object_get(tails, chain), "seq");

		if (last < number(claim, "seq"))
			chain_problem(h, h->from, chain, last + 1, "is missing, with all after it");
	}
	h->report.chains += json_object_size(tails);
	return true;
}

static void check_horizon(struct hour_check *h, const struct audit_horizon *horizon, int64_t since)
{
	h->report.horizon = horizon->at;
	if (!horizon->justified && since <= horizon->at)
		problem(h, horizon->at,
			"the retention horizon is later than audit.retention allows, and no "
			"checkpoint signs it");
	if (horizon->lost_before > 0 && since <= horizon->at)
		problem(h, horizon->lost_before,
			"records up to this time were deleted early, while a clock was ahead");
}

bool audit_verify(struct audit *audit, int64_t since, struct arena *mem, struct audit_report *out,
		  struct err *err)
{
	int64_t now = clock_wall_us(audit_options_of(audit)->clock), hour;
	struct hour_check h = { .audit = audit, .mem = mem };
	struct audit_horizon horizon;

	if (!audit_horizon(audit, true, &horizon, err))
		return false;
	check_horizon(&h, &horizon, since);
	hour = audit_hour_start(since > h.report.horizon ? since : h.report.horizon);
	for (uint64_t hours = 0;; hours++, hour += US_PER_H) {
		const struct audit_report before = h.report;

		if (!audit_next_hour(audit, hour, now, &hour, err))
			return false;
		if (hour == 0 || h.report.records + hours * HOUR_COST >= BUDGET)
			break;
		h.from = hour;
		h.until = hour + US_PER_H <= now ? hour + US_PER_H - 1 : now;
		if (!check_hour(&h, err))
			return false;
		if (h.report.n_problems == before.n_problems)
			continue;
		/* A record that was in flight looks like a gap, but only the first time. */
		h.report = before;
		if (!check_hour(&h, err))
			return false;
	}
	*out = h.report;
	out->next = hour;
	return true;
}

/* /v1/audit: reads, verifies and erases from the audit log. */
#include "base/text_input.h"
#include "model/duration.h"
#include "model/time_text.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_peer_find.h"
#include "service/audit/search.h"
#include "service/audit/verify.h"
#include "service/removals.h"

#define BRIEF_BYTES 400

/* A time, or a duration before now.  *out stays as it is if the parameter is absent. */
static bool read_time(struct call *c, const char *name, int64_t *out, struct err *err)
{
	int64_t now = clock_wall_us(c->api->options.clock), ago;
	struct slice text;

	if (!query_one(c->req->query, name, c->mem, &text, err))
		return false;
	if (!text.ptr)
		return true;
	if (duration_parse(text, &ago, err))
		*out = now - ago;
	else if (!time_text_parse(text, out, err))
		return err_set(
			err, ERR_INVALID,
			"%s must be a time such as 2027-01-31T12:00:00Z or a duration such as "
			"24h",
			name);
	*out = *out < 0 ? 0 : *out > now + US_PER_DAY ? now + US_PER_DAY : *out;
	return true;
}

static bool read_search(struct call *c, struct audit_search *s, struct err *err)
{
	struct slice query = c->req->query, changes;
	enum action action;

	s->until = clock_wall_us(c->api->options.clock);
	if (!read_time(c, "since", &s->since, err) || !read_time(c, "until", &s->until, err) ||
	    !query_one(query, "subject", c->mem, &s->subject, err) ||
	    !query_one(query, "action", c->mem, &s->action, err) ||
	    !query_one(query, "decision", c->mem, &s->decision, err) ||
	    !query_one(query, "changes", c->mem, &changes, err))
		return false;
	s->changes = slice_eq_str(changes, "true");
	if (changes.ptr && !s->changes && !slice_eq_str(changes, "false"))
		return err_set(err, ERR_INVALID, "the parameter 'changes' must be true or false");
	if (s->action.ptr && !action_parse(s->action, &action) &&
	    !slice_eq_str(s->action, action_info(ACTION_SIGN_IN)->name))
		return err_set(err, ERR_INVALID,
			       "the parameter 'action' must name an action, such as pins:write or "
			       "sign-in");
	return !s->decision.ptr || slice_eq_str(s->decision, "granted") ||
	       slice_eq_str(s->decision, "denied") ||
	       err_set(err, ERR_INVALID, "decision must be granted or denied");
}

/* Shows this server's queued records at once.  Reading goes on if the store is read-only. */
static void flush(struct call *c)
{
	struct err err;

	if (!audit_flush(c->api->options.audit, &err))
		log_err(LOG_WARN, &err, c->route->pattern);
}

/* The target of a bulk call has a line for each pin.  It is cut after a line if one fits. */
static void shorten_target(json_t *record)
{
	const struct slice target = json_slice(json_object_get(record, "target"));
	const uint8_t *line_end;
	size_t len = BRIEF_BYTES;

	if (target.len <= BRIEF_BYTES)
		return;
	line_end = memrchr(target.ptr, '\n', BRIEF_BYTES);
	if (line_end)
		len = (size_t)(line_end - target.ptr);
	while (len > 0 && (target.ptr[len] & 0xc0) == 0x80) /* within a character */
		len--;
	json_object_set_new(record, "target_lines",
			    json_integer((json_int_t)slice_count(text_trim(target), '\n') + 1));
	json_object_set_new(record, "target", json_stringn((const char *)target.ptr, len));
}

bool v1_list_audit(struct call *c, struct err *err)
{
	struct audit *audit = c->api->options.audit;
	CLEANUP(json_decref) json_t *page = NULL;
	struct audit_search search = { 0 };
	struct query q;
	bool brief;

	if (!page_read(c, &q) || !owner_or_all(c, &search.owner) ||
	    !v1_read_flag(c, "brief", &brief) ||
	    !v1_read_flag(c, "newest_first", &search.newest_first))
		return true;
	if (slice_eq(search.owner, ALL_OWNERS))
		search.owner.len = 0;
	search.cursor = q.cursor;
	search.limit = (size_t)q.limit;
	if (q.cursor.len == 0)
		flush(c);
	if (!read_search(c, &search, err) || !audit_search(audit, &search, &page, err))
		return false;
	for (size_t i = 0; brief && i < json_array_size(json_object_get(page, "records")); i++)
		shorten_target(json_array_get(json_object_get(page, "records"), i));
	json_object_set_new(page, "retention_days",
			    json_integer(audit_options_of(audit)->retention_us / US_PER_DAY));
	return reply_value(c, page);
}

bool v1_verify_audit(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct audit_report report;
	int64_t since = 0;

	flush(c);
	if (!read_time(c, "since", &since, err) ||
	    !audit_verify(c->api->options.audit, since, c->mem, &report, err))
		return false;
	json_begin_object(&w);
	json_key_u64(&w, "records", report.records);
	json_key_u64(&w, "chains", report.chains);
	json_key_u64(&w, "unsigned", report.unsigned_records);
	json_key_u64(&w, "problem_count", report.n_problems);
	json_key(&w, "problems");
	json_begin_array(&w);
	for (size_t i = 0; i < report.n_problems && i < AUDIT_PROBLEMS_SHOWN; i++)
		json_cstr(&w, report.problems[i]);
	json_end_array(&w);
	json_key_time_if(&w, "expired_before", report.horizon);
	json_key_time_if(&w, "next", report.next);
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_erase_audit(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { "owner", JSON_STR, .required = true } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct audit *audit = c->api->options.audit;
	struct slice owner = { 0 };
	bool found, had_removed;

	if (!body_fields(c, fields, ARRAY_LEN(fields), &owner, &doc))
		return true;
	if (!owner_valid(owner))
		return reply_error(c, API_INVALID, "owner is not a valid name of an owner");
	if (!removals_drop(c->api->options.store, owner, &had_removed, err) ||
	    !audit_flush(audit, err) ||
	    !personal_key_destroy(audit_personal_keys(audit), owner, &found, err))
		return false;
	c->target_owner = found ? arena_copy(c->mem, owner) : ALL_OWNERS;
	c->target = arena_printf(c->mem, "owner %.*s", SLICE_FMT(owner));
	if (!found && !had_removed)
		return reply_error(c, API_NOT_FOUND,
				   arena_printf(c->mem, "the audit log has no personal data of %s",
						c->target));
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}

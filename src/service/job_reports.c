#include "service/job_reports.h"

#include "records/job_record.h"

#define RENEW_US (JOB_REPORT_LIFE_US / 3)
#define RETRY_US (10 * US_PER_S)

struct slice job_report_text(const struct job_failures *list, struct arena *mem)
{
	CLEANUP(json_decref) json_t *body = list->n > 0 ? job_failures_encode(list) : NULL;

	return body ? documents_encode(body, mem) : SLICE_LIT("");
}

bool job_report_parse(struct slice text, struct arena *mem, struct job_failures *out,
		      struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)text.ptr, text.len, 0, NULL);

	if (!json_is_object(body))
		return err_set(err, ERR_INVALID, "a list of failing jobs is not a JSON object");
	return job_failures_decode(body, mem, out, err);
}

static struct doc_name name_of(const char *id)
{
	return (struct doc_name){ .kind = DOCUMENT_FAILING_JOBS,
				  .scope = SLICE_LIT("all"),
				  .key = slice_str(id) };
}

/* Reasons are left out, because they may differ with each attempt.  The next renewal stores them. */
static uint64_t hash_subjects(const struct job_failures *list)
{
	uint64_t hash = list->n;

	for (const struct job_failure *f = list->at; list->n > 0 && f < list->at + list->n; f++) {
		hash = hash * 1000003 + slice_hash(slice_str(f->job)) + f->peer;
		hash = hash * 1000003 + slice_hash(slice_str(f->subject)) + f->more;
		hash = hash * 3 + f->is_long;
	}
	return hash;
}

static bool write_list(const struct job_reporter *r, const struct job_failures *list,
		       struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	bool found;

	if (list->n == 0)
		return documents_delete(&r->docs, name_of(r->id), &found, err);
	body = job_failures_encode(list);
	return documents_put(&r->docs, name_of(r->id), body,
			     clock_wall_us(r->docs.clock) + JOB_REPORT_LIFE_US, err);
}

bool job_reporter_update(struct job_reporter *r, struct job_failures list, struct err *err)
{
	const int64_t now_us = clock_mono_us(r->docs.clock);
	const uint64_t hash = hash_subjects(&list);

	if (now_us < r->retry_at || (list.n == 0 && !r->has_document))
		return true;
	if (hash == r->written && now_us < r->renew_at)
		return true;
	list.process = r->process;
	r->has_document = true;
	r->renew_at = 0;
	if (!write_list(r, &list, err)) {
		r->retry_at = now_us + RETRY_US;
		return err_wrap(err, "cannot store the list of failing jobs");
	}
	r->has_document = list.n > 0;
	r->written = hash;
	r->renew_at = now_us + RENEW_US;
	return true;
}

struct walk {
	const char *own_id;
	job_report_fn *each;
	void *ctx;
};

static bool visit(void *ctx, struct doc_name name, const json_t *body, bool *go_on UNUSED,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct walk *walk = ctx;
	struct job_failures list;

	if (slice_eq_str(name.key, walk->own_id))
		return true;
	if (!job_failures_decode(body, mem, &list, err))
		return false;
	walk->each(walk->ctx, &list);
	return true;
}

bool job_reports_each(const struct documents *docs, const char *own_id, job_report_fn *each,
		      void *ctx, struct err *err)
{
	struct walk walk = { .own_id = own_id, .each = each, .ctx = ctx };

	return documents_walk(docs, name_of(""), visit, &walk, err);
}

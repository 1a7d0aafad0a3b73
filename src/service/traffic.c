#include "service/traffic.h"

#include <inttypes.h>

#include "base/log.h"

static struct doc_name month_name(struct slice owner, struct month month, struct arena *mem)
{
	return (struct doc_name){ .kind = DOCUMENT_TRAFFIC,
				  .scope = owner,
				  .key = slice_str(day_text(month.first, mem)) };
}

bool traffic_read(const struct documents *docs, struct slice owner, struct month month,
		  struct traffic_record *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;

	return documents_get(docs, month_name(owner, month, mem), &body, err) &&
	       traffic_record_decode(body, out, err);
}

struct addition {
	struct traffic_batch *batch;
	struct traffic_record *record;
	struct err *err;
	bool readable;
	enum traffic_merge merge;
};

static enum doc_step add_batch(void *addition, struct doc_edit *edit)
{
	struct addition *a = addition;

	a->readable = traffic_record_decode(edit->body, a->record, a->err);
	if (!a->readable)
		return DOC_KEEP;
	a->merge = traffic_record_merge(a->record, a->batch);
	if (a->merge != TRAFFIC_ADDED)
		return DOC_KEEP;
	traffic_record_encode(a->record, edit->body);
	return DOC_PUT;
}

bool traffic_add(const struct documents *docs, struct slice owner, struct month month,
		 struct traffic_batch *batch, struct traffic_record *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct addition a = { .batch = batch, .record = out, .err = err };

	if (!documents_edit(docs, month_name(owner, month, mem), add_batch, &a, err) || !a.readable)
		return false;
	if (a.merge == TRAFFIC_UNKNOWN)
		log_warn("a write has an unknown outcome and may have lost %" PRId64
			 " bytes of traffic of owner %.*s",
			 traffic_days_sum(&batch->days, 0, TRAFFIC_DAYS), SLICE_FMT(owner));
	return true;
}

static struct doc_name cap_name(struct slice owner)
{
	return (struct doc_name){ .kind = DOCUMENT_TRAFFIC_CAP,
				  .scope = owner,
				  .key = SLICE_LIT("cap") };
}

bool traffic_own_cap(const struct documents *docs, struct slice owner, int64_t *out,
		     struct err *err)
{
	struct traffic_cap_record record = { .max_bytes = TRAFFIC_CAP_UNSET };
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, cap_name(owner), &body, err))
		return false;
	if (body &&
	    !fields_read(&(struct field_context){ 0 }, traffic_cap_fields, body, &record, err))
		return err_wrap(err, "a stored traffic cap is damaged");
	*out = record.max_bytes;
	return true;
}

bool traffic_set_own_cap(const struct documents *docs, struct slice owner, int64_t cap,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();

	if (cap == TRAFFIC_CAP_UNSET)
		return documents_delete(docs, cap_name(owner), &(bool){ false }, err);
	fields_write(&(struct field_context){ 0 }, traffic_cap_fields,
		     &(struct traffic_cap_record){ .max_bytes = cap }, body);
	return documents_put(docs, cap_name(owner), body, 0, err);
}

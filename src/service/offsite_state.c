#include "service/offsite_state.h"

static struct slice key_of(const struct cid *cid, struct arena *mem)
{
	char text[CID_TEXT_MAX];

	return arena_copy(mem, SLICE_OF(text, cid_text(cid, 0, text)));
}

struct doc_name offsite_scope_name(uint32_t scope, struct arena *mem)
{
	return (struct doc_name){ .kind = DOCUMENT_OFFSITE,
				  .scope = slice_str(arena_printf(mem, "%03x", scope)) };
}

struct doc_name offsite_record_name(const struct store *store, const struct cid *cid,
				    struct arena *mem)
{
	struct doc_name name = offsite_scope_name(
		store_bucket(store, cid_slice(cid)) / ((1U << BUCKET_BITS) / OFFSITE_SCOPES), mem);

	name.key = key_of(cid, mem);
	return name;
}

struct offsite_record offsite_record_decode(const json_t *body, struct arena *mem)
{
	struct offsite_record record = { 0 };

	if (body && !fields_read(&(struct field_context){ .mem = mem }, offsite_record_fields, body,
				 &record, &(struct err){ 0 }))
		return (struct offsite_record){ .files = FILES_PARTIAL };
	return record;
}

bool offsite_record_read(const struct documents *docs, const struct cid *cid, struct arena *mem,
			 struct offsite_record *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, offsite_record_name(docs->store, cid, mem), &body, err))
		return false;
	*out = offsite_record_decode(body, mem);
	return true;
}

bool offsite_status_read(const struct documents *docs, struct arena *mem,
			 struct offsite_status *out, struct err *err)
{
	*out = (struct offsite_status){
		.error = "", .backup_error = "", .other_writer = "", .deletions_wait_for = ""
	};
	return documents_get_record(docs, OFFSITE_STATUS_NAME, mem, out, NULL, err);
}

static enum doc_step dismiss(void *ctx UNUSED, struct doc_edit *edit)
{
	json_object_set_new(edit->body, "dismissed", json_true());
	return DOC_PUT;
}

bool offsite_status_dismiss(const struct documents *docs, struct err *err)
{
	return documents_edit(docs, OFFSITE_STATUS_NAME, dismiss, NULL, err);
}

struct doc_name offsite_order_name(struct slice key)
{
	return (struct doc_name){ .kind = DOCUMENT_OFFSITE_ORDER,
				  .scope = SLICE_LIT("all"),
				  .key = key };
}

static bool read_order(const struct doc_edit *edit, struct offsite_order *out)
{
	*out = (struct offsite_order){ 0 };
	return edit->exists && fields_read(&(struct field_context){ 0 }, offsite_order_fields,
					   edit->body, out, &(struct err){ 0 });
}

static enum doc_step put_order(void *ctx, struct doc_edit *edit)
{
	struct offsite_order order = *(const struct offsite_order *)ctx, old;

	if (read_order(edit, &old) && old.action == ORDER_REMOVE)
		order.action = ORDER_REMOVE;
	order.is_awaited |= old.is_awaited;
	fields_write(&(struct field_context){ 0 }, offsite_order_fields, &order, edit->body);
	return DOC_PUT;
}

bool offsite_order_give(const struct documents *docs, struct offsite_order order,
			const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice key =
		cid ? key_of(cid, mem) : slice_str(offsite_action_name(order.action));

	order.at = clock_wall_us(docs->clock);
	return documents_edit(docs, offsite_order_name(key), put_order, &order, err);
}

static enum doc_step delete_order(void *at, struct doc_edit *edit)
{
	struct offsite_order order;

	return read_order(edit, &order) && order.at == *(const int64_t *)at ? DOC_DELETE : DOC_KEEP;
}

bool offsite_order_done(const struct documents *docs, struct slice key, int64_t at, struct err *err)
{
	return documents_edit(docs, offsite_order_name(key), delete_order, &at, err);
}

static struct doc_name opt_out_name(struct slice owner)
{
	return (struct doc_name){ .kind = DOCUMENT_OFFSITE_OPT_OUT,
				  .scope = owner,
				  .key = SLICE_LIT("offsite") };
}

bool offsite_owner_is_on(const struct documents *docs, struct slice owner, bool *on,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, opt_out_name(owner), &body, err))
		return false;
	*on = !body;
	return true;
}

bool offsite_owner_set(const struct documents *docs, struct slice owner, bool on, struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();

	return on ? documents_delete(docs, opt_out_name(owner), &(bool){ false }, err)
		  : documents_put(docs, opt_out_name(owner), body, 0, err);
}

/* Earlier releases did not record the release of replaced content, but they removed its copies. */
bool offsite_request_is_open(const struct request *r, const struct cid_view *view)
{
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].desired)
			return request_is_open(r);
	return request_has_row(r);
}

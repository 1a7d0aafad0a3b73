#include "service/access/upload_links.h"

#include "service/access/link_keys.h"

#define ID_BYTES 12
#define GRACE_US US_PER_DAY /* for an upload that has started in time */

static struct doc_name name_of(struct slice id)
{
	return (struct doc_name){ .kind = DOCUMENT_UPLOAD_LINK,
				  .scope = id,
				  .key = SLICE_LIT("link") };
}

bool upload_link_create(struct access *access, const struct principal *who,
			const struct session_origin *origin, const struct upload_link *link,
			struct arena *mem, struct upload_link_token *out, struct err *err)
{
	const char *id = hex_random(access->options.rand, ID_BYTES, mem);
	CLEANUP(json_decref) json_t *claims = json_string(id);

	*out = (struct upload_link_token){ .text = session_seal(access, UPLOAD_LINK_PURPOSE, who,
								origin, claims, mem),
					   .id = slice_str(id) };
	return documents_put_record(&access->docs, name_of(out->id), link,
				    link->expires_at + GRACE_US, err);
}

bool upload_link_identify(struct access *access, struct slice token, struct arena *mem,
			  struct authentication *out, struct slice *id, struct err *err)
{
	CLEANUP(json_decref) json_t *claims = NULL;

	if (!session_unseal(access, UPLOAD_LINK_PURPOSE, token, 0, mem, out, &claims, err))
		return false;
	*id = arena_copy(mem, json_slice(claims));
	return true;
}

bool upload_link_read(struct access *access, struct slice id, struct arena *mem,
		      struct upload_link *out, struct err *err)
{
	*out = (struct upload_link){ 0 };
	return documents_get_record(&access->docs, name_of(id), mem, out, NULL, err);
}

struct count_change {
	int by;
	int64_t wasted_bytes;
	bool is_made;
};

static enum doc_step change_count(void *ctx, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct field_context context = { .mem = mem };
	struct count_change *change = ctx;
	struct upload_link link = { 0 };
	struct err ignored; /* the start of an upload reports it */

	change->is_made = false;
	if (!edit->exists ||
	    !fields_read(&context, upload_link_fields, edit->body, &link, &ignored))
		return DOC_KEEP;
	link.used += change->by;
	link.wasted_bytes += change->wasted_bytes;
	if (link.used < 0 || link.used > link.uses)
		return DOC_KEEP;
	fields_write(&context, upload_link_fields, &link, edit->body);
	change->is_made = true;
	return DOC_PUT;
}

bool upload_link_take_use(struct access *access, struct slice id, bool *taken, struct err *err)
{
	struct count_change change = { .by = 1 };

	if (!documents_edit(&access->docs, name_of(id), change_count, &change, err))
		return false;
	*taken = change.is_made;
	return true;
}

bool upload_link_return_use(struct access *access, struct slice id, struct err *err)
{
	return documents_edit(&access->docs, name_of(id), change_count,
			      &(struct count_change){ .by = -1 }, err);
}

bool upload_link_add_waste(struct access *access, struct slice id, uint64_t bytes, struct err *err)
{
	return documents_edit(&access->docs, name_of(id), change_count,
			      &(struct count_change){ .wasted_bytes = (int64_t)bytes }, err);
}

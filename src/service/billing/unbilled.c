#include "service/billing/unbilled.h"

#define KEEP_US (93 * US_PER_DAY)

struct doc_name unbilled_name(struct slice owner, const char *period, struct arena *mem)
{
	const char *key =
		owner.len > 0 ? arena_printf(mem, "%.*s %s", SLICE_FMT(owner), period) : "";

	return (struct doc_name){ .kind = DOCUMENT_UNBILLED_USAGE,
				  .scope = SLICE_LIT("all"),
				  .key = slice_str(key) };
}

bool unbilled_set(const struct documents *docs, struct slice owner, const char *period,
		  const struct unbilled *gap, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();
	const struct doc_name name = unbilled_name(owner, period, mem);

	if (gap->first == 0)
		return documents_delete(docs, name, &(bool){ false }, err);
	fields_write(&(struct field_context){ .mem = mem }, unbilled_fields, gap, body);
	return documents_put(docs, name, body, clock_wall_us(docs->clock) + KEEP_US, err);
}

struct doc_name cancelled_name(struct slice owner, const char *period, struct arena *mem)
{
	struct doc_name name = unbilled_name(owner, period, mem);

	name.kind = DOCUMENT_CANCELLED_MONTH;
	return name;
}

bool cancelled_set(const struct documents *docs, struct slice owner, const char *period,
		   bool is_cancelled, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *empty = json_object();
	const struct doc_name name = cancelled_name(owner, period, mem);

	if (!is_cancelled)
		return documents_delete(docs, name, &(bool){ false }, err);
	return documents_put(docs, name, empty, clock_wall_us(docs->clock) + KEEP_US, err);
}

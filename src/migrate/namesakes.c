#include "migrate/namesakes.h"

#include "migrate/move.h"
#include "migrate/shards.h"
#include "model/lost_found.h"
#include "service/keys.h"

#define PAGE 1000

static struct doc_name record_of(struct slice owner, struct slice source_id)
{
	return (struct doc_name){ .kind = DOCUMENT_MERGED_OWNER, .scope = owner, .key = source_id };
}

enum use {
	USE_NONE,
	USE_ROW,          /* the owner exists, and has no pin and no member */
	USE_SERVICE_KEYS, /* likewise, and its keys so far are those of workers or metrics */
	USE_FULL,
};

static bool find_use(const struct documents *docs, struct slice owner, enum use *out,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *members = NULL;
	struct pin_page pins;
	const void *row;

	if (!store_list(docs->store, owner, &(struct pin_filter){ 0 }, (struct slice){ 0 }, 1, mem,
			&pins, err))
		return false;
	*out = pins.n > 0 ? USE_FULL : USE_NONE;
	if (pins.n > 0 || slice_eq_str(owner, KEYS_ADMIN)) /* every store has its operator */
		return true;
	if (!store_row(docs->store, TABLE_OWNERS, &(struct owner_row){ .owner = owner }, mem, &row,
		       err) ||
	    !documents_list(docs, (struct doc_name){ .kind = DOCUMENT_MEMBER, .scope = owner }, 1,
			    &members, err))
		return false;
	if (json_object_size(members) > 0)
		*out = USE_FULL;
	else if (row)
		*out = USE_ROW;
	return true;
}

static bool find_foreign_use(const struct documents *docs, struct slice source_id,
			     struct slice owner, enum use *out, struct err *err)
{
	CLEANUP(json_decref) json_t *record = NULL;

	*out = USE_NONE;
	if (slice_eq_str(owner, LOST_FOUND) || slice_eq_str(owner, SHARDS_OWNER))
		return true;
	if (!documents_get(docs, record_of(owner, source_id), &record, err))
		return false;
	return record || find_use(docs, owner, out, err);
}

/* The workers join a new server before a move, and their keys read no files. */
static bool add_keys(struct store *store, struct slice_list names, enum use *uses, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void **rows = NULL;

	for (size_t n = PAGE; n == PAGE;) {
		if (!store_rows(store, TABLE_API_KEYS, rows ? rows[n - 1] : NULL, PAGE, mem, &rows,
				&n, err))
			return false;
		for (size_t k = 0; k < n; k++) {
			const struct api_key *key = rows[k];
			const bool reads = key->scopes & (SCOPE_READ | SCOPE_WRITE | SCOPE_ADMIN);

			for (size_t i = 0; i < names.n; i++)
				if ((uses[i] == USE_ROW || uses[i] == USE_SERVICE_KEYS) &&
				    slice_eq(key->owner, names.at[i]))
					uses[i] = reads ? USE_FULL : USE_SERVICE_KEYS;
		}
	}
	return true;
}

bool namesakes_find(const struct documents *docs, struct slice source_id, struct slice_list names,
		    bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	enum use *uses = arena_new_array(mem, enum use, names.n);
	bool needs_keys = false;
	struct move move;

	if (!move_find(docs->store, source_id, &move, err))
		return false;
	for (size_t i = 0; i < names.n; i++) {
		uses[i] = USE_NONE; /* a whole move is recorded only after this check */
		if (!move.whole && !find_foreign_use(docs, source_id, names.at[i], &uses[i], err))
			return false;
		needs_keys |= uses[i] == USE_ROW;
	}
	if (needs_keys && !add_keys(docs->store, names, uses, err))
		return false;
	for (size_t i = 0; i < names.n; i++)
		out[i] = uses[i] == USE_ROW || uses[i] == USE_FULL;
	return true;
}

bool namesakes_accept(const struct documents *docs, struct slice source_id, struct slice_list names,
		      struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();

	for (size_t i = 0; i < names.n; i++)
		if (!documents_create(docs, record_of(names.at[i], source_id), body, 0,
				      &(bool){ false }, err))
			return false;
	return true;
}

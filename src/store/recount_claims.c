#include "store/recount_claims.h"

#include <assert.h>

#include "store/document_kinds.h"
#include "store/handle.h"

#define JOB SLICE_LIT("recount")

/* ---- claims ---- */

/* A row's position is the owner, and its epoch has the rest: `from` in seconds, the beat and
 * a bit for `ending`. */
#define BEAT_BITS 16

static struct job_cursor row_of(const struct recount_claim *claim)
{
	const uint64_t beat = claim->beat % (1 << BEAT_BITS);

	assert(claim->from % CLAIM_FROM_UNIT == 0);
	return (struct job_cursor){
		.job = JOB,
		.part = claim->slot,
		.position = claim->owner,
		.epoch = (claim->from / CLAIM_FROM_UNIT << BEAT_BITS | beat) << 1 | claim->ending,
	};
}

static struct recount_claim claim_of(const struct job_cursor *row)
{
	return (struct recount_claim){ .slot = row->part,
				       .owner = row->position,
				       .from = (row->epoch >> 1 >> BEAT_BITS) * CLAIM_FROM_UNIT,
				       .beat = (row->epoch >> 1) % (1 << BEAT_BITS),
				       .ending = row->epoch & 1 };
}

uint32_t claim_slot(const struct store *store, struct slice owner)
{
	return (uint32_t)(siphash24(store->cluster_key, owner) % CLAIM_SLOTS);
}

const struct recount_claim *claims_find(struct recount_claims claims, uint32_t slot)
{
	for (size_t i = 0; i < claims.n; i++)
		if (claims.at[i].slot == slot)
			return &claims.at[i];
	return NULL;
}

bool claims_read(struct store *store, struct arena *mem, struct recount_claims *out,
		 struct err *err)
{
	const struct job_cursor key = { .job = JOB };
	const struct store_query query = {
		.table = TABLE_JOB_CURSOR, .equal = &key, .n_equal = 1, .likely = CLAIM_SLOTS
	};
	struct row_list rows = { .table = TABLE_JOB_CURSOR, .mem = mem };
	struct recount_claim *claims;

	if (!store_read(store, &query, row_list_add, &rows, err))
		return false;
	claims = arena_new_array(mem, struct recount_claim, rows.n);
	for (size_t i = 0; i < rows.n; i++)
		claims[i] = claim_of(rows.at[i]);
	*out = (struct recount_claims){ .at = claims, .n = rows.n };
	return true;
}

static struct recount_claims claims_copy(struct recount_claims claims, struct arena *mem)
{
	struct recount_claim *at = arena_new_array(mem, struct recount_claim, claims.n);

	for (size_t i = 0; i < claims.n; i++) {
		at[i] = claims.at[i];
		at[i].owner = arena_copy(mem, at[i].owner);
	}
	return (struct recount_claims){ .at = at, .n = claims.n };
}

static void remember(struct store *store, struct recount_claims claims, int64_t until_us)
{
	pthread_mutex_lock(&store->mutex);
	if (!store->claims_mem || until_us > store->claims_until) {
		arena_free(store->claims_mem);
		store->claims_mem = arena_new();
		store->claims = claims_copy(claims, store->claims_mem);
		store->claims_until = until_us;
	}
	pthread_mutex_unlock(&store->mutex);
}

bool claims_recent(struct store *store, struct arena *mem, struct recount_claims *out,
		   struct err *err)
{
	int64_t now;
	bool known;

	*out = (struct recount_claims){ 0 };
	if (store_serial(store))
		return true;
	now = clock_mono_us(store->options.clock);
	pthread_mutex_lock(&store->mutex);
	known = store->claims_mem && now < store->claims_until;
	if (known)
		*out = claims_copy(store->claims, mem);
	pthread_mutex_unlock(&store->mutex);
	if (known)
		return true;
	if (!claims_read(store, mem, out, err))
		return false;
	remember(store, *out, now + CLAIMS_CACHE_US);
	return true;
}

bool claim_swap(struct store *store, const struct recount_claim *was,
		const struct recount_claim *is, bool *done, struct err *err)
{
	const struct job_cursor expected = was ? row_of(was) : (struct job_cursor){ 0 };
	const struct job_cursor row = is ? row_of(is) : (struct job_cursor){ 0 };

	assert(was || is);
	return store_swap_row(store, TABLE_JOB_CURSOR, was ? &expected : NULL, is ? &row : NULL,
			      done, err);
}

/* ---- marks ---- */

static struct document mark_of(struct slice owner)
{
	return (struct document){ .kind = slice_str(document_schema(DOCUMENT_RECOUNT)->name),
				  .scope = SLICE_LIT("all"),
				  .key = owner,
				  .body = SLICE_LIT("{}") };
}

bool recount_mark(struct store *store, const struct slice *owners, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct document *marks = arena_new_array(mem, struct document, n);
	struct row_wanted *stored = arena_new_array(mem, struct row_wanted, n);
	bool first;

	if (n == 0 || store_serial(store))
		return true;
	for (size_t i = 0; i < n; i++) {
		marks[i] = mark_of(owners[i]);
		stored[i] = (struct row_wanted){ .table = TABLE_DOCUMENTS, .key = &marks[i] };
	}
	if (!store_rows_wanted(store, stored, n, mem, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!stored[i].row &&
		    !store_swap_row(store, TABLE_DOCUMENTS, NULL, &marks[i], &first, err))
			return false;
	return true;
}

bool recount_unmark(struct store *store, struct slice owner, struct err *err)
{
	const struct document mark = mark_of(owner);
	bool was_there;

	return store_swap_row(store, TABLE_DOCUMENTS, &mark, NULL, &was_there, err);
}

bool recount_marked(struct store *store, struct slice after, size_t limit, struct arena *mem,
		    struct slice_list *out, struct err *err)
{
	const struct document key = mark_of(after);
	const struct document **marks;

	if (!store_documents(store, &key, limit, mem, &marks, &out->n, err))
		return false;
	out->at = arena_new_array(mem, struct slice, out->n);
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = marks[i]->key;
	return true;
}

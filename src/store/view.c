#include <assert.h>

#include "store/copy_row.h"
#include "store/handle.h"

void view_add_fact(struct view_builder *b, const struct fact *fact)
{
	b->facts = arena_grow(b->mem, b->facts, b->n_facts, &b->cap_facts, sizeof(*b->facts));
	b->facts[b->n_facts++] = fact_copy(b->mem, fact);
}

static void add_copy(struct view_builder *b, const struct copy *copy)
{
	b->copies = arena_grow(b->mem, b->copies, b->n_copies, &b->cap_copies, sizeof(*b->copies));
	b->copies[b->n_copies++] = copy_clone(copy, b->mem);
}

void view_add_copy_row(struct view_builder *b, const struct copy_row *row)
{
	const struct copy copy = copy_of_row(row);

	add_copy(b, &copy);
}

static bool on_fact(void *ctx, const void *row)
{
	view_add_fact(ctx, &((const struct fact_row *)row)->fact);
	return true;
}

static bool on_copy(void *ctx, const void *row)
{
	view_add_copy_row(ctx, row);
	return true;
}

struct cid_query { /* of the facts or the copies of a CID */
	union {
		struct fact_row fact;
		struct copy_row copy;
	} key;
	struct store_query query;
};

static struct store_reading facts_reading(struct cid_query *q, struct slice cid, uint32_t bucket,
					  struct slice owner, struct view_builder *b)
{
	q->key.fact = (struct fact_row){ .bucket = bucket, .fact = { .cid = cid, .owner = owner } };
	q->query = (struct store_query){ .table = TABLE_PINS_BY_CID,
					 .equal = &q->key,
					 .n_equal = owner.len > 0 ? 4 : 3,
					 .probes = b->probes };
	return (struct store_reading){ &q->query, on_fact, b };
}

static struct store_reading copies_reading(struct cid_query *q, struct slice cid, uint32_t bucket,
					   struct view_builder *b)
{
	q->key.copy = (struct copy_row){ .bucket = bucket, .cid = cid };
	q->query = (struct store_query){ .table = TABLE_PLACEMENTS_BY_CID,
					 .equal = &q->key,
					 .n_equal = 2,
					 .probes = b->probes };
	return (struct store_reading){ &q->query, on_copy, b };
}

bool view_add_facts(struct store *store, struct slice cid, uint32_t bucket, struct slice owner,
		    struct view_builder *b, struct err *err)
{
	struct cid_query q;
	struct store_reading r = facts_reading(&q, cid, bucket, owner, b);

	return store_read(store, r.query, r.each, r.ctx, err);
}

void view_take_floor(struct cid_view *view)
{
	if (view->n_copies == 0 || view->copies[0].peer_no != PEER_FLOOR)
		return;
	view->floor = view->copies[0].gen;
	view->copies++;
	view->n_copies--;
}

static struct cid_view built(struct slice cid, const struct view_builder *b)
{
	struct cid_view view = { .cid = cid,
				 .facts = b->facts,
				 .n_facts = b->n_facts,
				 .copies = b->copies,
				 .n_copies = b->n_copies };

	view_take_floor(&view);
	return view;
}

static bool read_all(struct store *store, const struct view_wanted *wanted, size_t n, bool probes,
		     const struct write_list *also, struct arena *mem, struct err *err)
{
	struct view_builder *builders = arena_new_array(mem, struct view_builder, n);
	struct store_reading *readings = arena_new_array(mem, struct store_reading, 2 * n);
	struct cid_query *queries = arena_new_array(mem, struct cid_query, 2 * n);
	size_t n_readings = 0;

	for (size_t i = 0; i < n; i++) {
		struct slice cid = wanted[i].view->cid;
		uint32_t bucket = wanted[i].bucket;

		builders[i] = (struct view_builder){ .mem = mem, .probes = probes };
		if (wanted[i].part != VIEW_COPIES)
			readings[n_readings++] =
				facts_reading(&queries[2 * i], cid, bucket,
					      (struct slice){ NULL, 0 }, &builders[i]);
		if (wanted[i].part != VIEW_FACTS)
			readings[n_readings++] =
				copies_reading(&queries[2 * i + 1], cid, bucket, &builders[i]);
	}
	if (!store_together(store, also, readings, n_readings, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		struct cid_view *view = wanted[i].view, read = built(view->cid, &builders[i]);

		if (wanted[i].part == VIEW_COPIES) {
			read.facts = view->facts;
			read.n_facts = view->n_facts;
		} else if (wanted[i].part == VIEW_FACTS) {
			read.copies = view->copies;
			read.n_copies = view->n_copies;
			read.floor = view->floor;
		}
		*view = read;
	}
	return true;
}

bool views_read(struct store *store, const struct view_wanted *wanted, size_t n,
		const struct write_list *also, struct arena *mem, struct err *err)
{
	return read_all(store, wanted, n, false, also, mem, err);
}

static const struct write_list nothing;

bool view_read(struct store *store, struct slice cid, uint32_t bucket, struct arena *mem,
	       struct cid_view *out, struct err *err)
{
	out->cid = cid;
	return read_all(store, &(struct view_wanted){ bucket, out }, 1, false, &nothing, mem, err);
}

bool views_probe(struct store *store, const struct view_wanted *wanted, size_t n, struct arena *mem,
		 struct err *err)
{
	return read_all(store, wanted, n, true, &nothing, mem, err);
}

bool view_read_copies(struct store *store, struct slice cid, uint32_t bucket, struct arena *mem,
		      struct cid_view *out, struct err *err)
{
	struct view_builder b = { .mem = mem };
	struct cid_query q;
	struct store_reading r = copies_reading(&q, cid, bucket, &b);

	if (!store_read(store, r.query, r.each, r.ctx, err))
		return false;
	*out = built(cid, &b);
	return true;
}

bool store_view(struct store *store, struct slice cid, struct arena *mem, struct cid_view *out,
		struct err *err)
{
	struct slice kept = arena_copy(mem, cid);

	return view_read(store, kept, store_bucket(store, cid), mem, out, err);
}

bool store_views(struct store *store, const struct slice *cids, size_t n, struct arena *mem,
		 struct cid_view *out, struct err *err)
{
	struct view_wanted *wanted = arena_new_array(mem, struct view_wanted, n);
	size_t some;

	for (size_t i = 0; i < n; i++) {
		out[i].cid = arena_copy(mem, cids[i]);
		wanted[i] = (struct view_wanted){ store_bucket(store, cids[i]), &out[i] };
	}
	for (size_t i = 0; i < n; i += some) {
		some = store_together_of(store, n - i);
		if (!views_read(store, wanted + i, some, &nothing, mem, err))
			return false;
	}
	return true;
}

bool store_owner_facts(struct store *store, struct slice owner, const struct slice *cids, size_t n,
		       struct arena *mem, struct cid_view *out, struct err *err)
{
	struct view_builder *builders = arena_new_array(mem, struct view_builder, n);
	struct store_reading *readings = arena_new_array(mem, struct store_reading, n);
	struct cid_query *queries = arena_new_array(mem, struct cid_query, n);

	assert(owner.len > 0);
	for (size_t i = 0; i < n; i++) {
		builders[i] = (struct view_builder){ .mem = mem };
		readings[i] = facts_reading(&queries[i], cids[i], store_bucket(store, cids[i]),
					    owner, &builders[i]);
	}
	for (size_t i = 0, some; i < n; i += some) {
		some = store_together_of(store, n - i);
		if (!store_together(store, &nothing, readings + i, some, err))
			return false;
	}
	for (size_t i = 0; i < n; i++)
		out[i] = built(cids[i], &builders[i]);
	return true;
}

bool store_copies(struct store *store, struct slice cid, struct arena *mem, struct cid_view *out,
		  struct err *err)
{
	struct slice kept = arena_copy(mem, cid);

	return view_read_copies(store, kept, store_bucket(store, cid), mem, out, err);
}

/* ---- a change, applied --------------------------------------------------------------- */

static int fact_key_cmp(const struct fact *a, const struct fact *b)
{
	int c = slice_cmp(a->owner, b->owner);

	c = c ? c : ulid_cmp(&a->request_id, &b->request_id);
	return c ? c : (a->rev > b->rev) - (a->rev < b->rev);
}

/* Where `key` is or would be. */
static size_t fact_place(const struct fact *facts, size_t n, const struct fact *key, bool *there)
{
	size_t low = 0, high = n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (fact_key_cmp(&facts[mid], key) < 0)
			low = mid + 1;
		else
			high = mid;
	}
	*there = low < n && fact_key_cmp(&facts[low], key) == 0;
	return low;
}

static void apply_facts(struct cid_view *view, struct cid_change *change, struct arena *mem)
{
	size_t n = view->n_facts, n_new = 0, at;
	struct fact *all = arena_new_array(mem, struct fact, n + change->n_facts);
	struct fact *fresh = arena_new_array(mem, struct fact, change->n_facts);
	struct fact *buried = arena_new_array(mem, struct fact, change->n_bury);
	size_t n_buried = 0;
	bool there;

	if (n > 0)
		memcpy(all, view->facts, n * sizeof(*all));
	for (size_t i = 0; i < change->n_facts; i++) {
		struct fact f = change->facts[i];

		f.cid = view->cid;
		at = fact_place(all, n, &f, &there);
		if (there)
			continue;
		memmove(all + at + 1, all + at, (n - at) * sizeof(*all));
		all[at] = fresh[n_new++] = f;
		n++;
	}
	for (size_t i = 0; i < change->n_bury; i++) {
		at = fact_place(all, n, &change->bury[i], &there);
		if (!there)
			continue;
		memmove(all + at, all + at + 1, (n - at - 1) * sizeof(*all));
		buried[n_buried++] = change->bury[i];
		n--;
	}
	change->bury = buried;
	change->n_bury = n_buried;
	change->facts = fresh;
	change->n_facts = n_new;
	view->facts = all;
	view->n_facts = n;
}

static struct copy *copy_place(struct copy *copies, size_t *n, uint32_t peer_no)
{
	size_t at = 0;

	while (at < *n && copies[at].peer_no < peer_no)
		at++;
	if (at == *n || copies[at].peer_no != peer_no) {
		memmove(copies + at + 1, copies + at, (*n - at) * sizeof(*copies));
		copies[at] = (struct copy){ .peer_no = peer_no };
		++*n;
	}
	return &copies[at];
}

/* Merges one half of each of `halves` and returns those that were newer. */
static struct copy *apply_halves(struct copy *all, size_t *n, const struct copy *halves,
				 size_t *n_halves, bool desired, struct arena *mem)
{
	struct copy *newer = arena_new_array(mem, struct copy, *n_halves);
	size_t n_newer = 0;

	for (size_t i = 0; i < *n_halves; i++) {
		struct copy half = halves[i];

		if (desired)
			half.stamp = 0;
		else
			half.gen = 0;
		if (copy_version(&half) > 0 && copy_merge(copy_place(all, n, half.peer_no), &half))
			newer[n_newer++] = halves[i];
	}
	*n_halves = n_newer;
	return newer;
}

static void apply_copies(struct cid_view *view, struct cid_change *change, struct arena *mem)
{
	size_t n = view->n_copies;
	struct copy *all =
		arena_new_array(mem, struct copy, n + change->n_desired + change->n_observed);
	uint32_t *forgotten = arena_new_array(mem, uint32_t, change->n_forget);
	size_t n_forgotten = 0;

	if (n > 0)
		memcpy(all, view->copies, n * sizeof(*all));
	change->desired = apply_halves(all, &n, change->desired, &change->n_desired, true, mem);
	change->observed = apply_halves(all, &n, change->observed, &change->n_observed, false, mem);
	for (size_t i = 0; i < change->n_forget; i++) {
		size_t at = 0;

		while (at < n && all[at].peer_no != change->forget[i])
			at++;
		if (at == n)
			continue;
		memmove(all + at, all + at + 1, (n - at - 1) * sizeof(*all));
		forgotten[n_forgotten++] = change->forget[i];
		n--;
	}
	change->forget = forgotten;
	change->n_forget = n_forgotten;
	view->copies = all;
	view->n_copies = n;
}

struct cid_view view_apply(const struct cid_view *view, struct cid_change *change,
			   struct arena *mem)
{
	struct cid_view after = *view;

	if (change->n_facts > 0 || change->n_bury > 0)
		apply_facts(&after, change, mem);
	if (change->n_desired > 0 || change->n_observed > 0 || change->n_forget > 0)
		apply_copies(&after, change, mem);
	return after;
}

struct cid_view store_keep_view(const struct cid_view *view, struct arena *mem)
{
	struct view_builder b = { .mem = mem };
	struct cid_view kept = *view;

	for (size_t i = 0; i < view->n_facts; i++)
		view_add_fact(&b, &view->facts[i]);
	for (size_t i = 0; i < view->n_copies; i++)
		add_copy(&b, &view->copies[i]);
	kept.cid = arena_copy(mem, view->cid);
	kept.facts = b.facts;
	kept.copies = b.copies;
	return kept;
}

struct cid_view store_join_views(const struct cid_view *a, const struct cid_view *b,
				 struct arena *mem)
{
	struct cid_change theirs = { .facts = b->facts,
				     .n_facts = b->n_facts,
				     .desired = b->copies,
				     .n_desired = b->n_copies,
				     .observed = b->copies,
				     .n_observed = b->n_copies };

	return view_apply(a, &theirs, mem);
}

bool view_same(const struct cid_view *a, const struct cid_view *b)
{
	if (a->n_facts != b->n_facts || a->n_copies != b->n_copies)
		return false;
	for (size_t i = 0; i < a->n_facts; i++)
		if (fact_key_cmp(&a->facts[i], &b->facts[i]) != 0)
			return false;
	for (size_t i = 0; i < a->n_copies; i++)
		if (a->copies[i].peer_no != b->copies[i].peer_no ||
		    a->copies[i].gen != b->copies[i].gen ||
		    a->copies[i].stamp != b->copies[i].stamp)
			return false;
	return true;
}

/* ---- the truth ------------------------------------------------------------------------- */

static void fact_write(const struct fact *fact, uint32_t bucket, enum write_kind kind,
		       uint64_t version, struct write_list *out)
{
	struct fact_row *row = arena_new_of(out->mem, struct fact_row);

	row->bucket = bucket;
	row->fact = *fact;
	write_list_add(out, (struct store_write){ .table = TABLE_PINS_BY_CID,
						  .kind = kind,
						  .version = version,
						  .row = row,
						  .is_immutable = true });
}

static void copy_write(const struct copy *copy, struct slice cid, uint32_t bucket,
		       enum write_kind kind, uint8_t group, uint64_t version,
		       struct write_list *out)
{
	struct copy_row *row = arena_new_of(out->mem, struct copy_row);

	*row = copy_row_of(copy);
	row->bucket = bucket;
	row->cid = cid;
	write_list_add(out, (struct store_write){ .table = TABLE_PLACEMENTS_BY_CID,
						  .kind = kind,
						  .group = group,
						  .version = version,
						  .row = row });
}

void view_floor_write(struct slice cid, uint32_t bucket, enum write_kind kind, uint64_t floor,
		      struct write_list *out)
{
	const struct copy row = { .peer_no = PEER_FLOOR, .gen = floor };

	copy_write(&row, cid, bucket, kind, kind == WRITE_PUT ? GROUP_DESIRED : 0, floor, out);
}

void view_truth_writes(const struct cid_change *change, struct slice cid, uint32_t bucket,
		       uint64_t version, struct write_list *out, struct write_list *last)
{
	bool creates = false;

	for (size_t i = 0; i < change->n_facts; i++) {
		const struct fact *f = &change->facts[i];

		fact_write(f, bucket, WRITE_PUT, f->rev ? f->rev : version, out);
		creates |= f->kind == FACT_CREATE;
	}
	for (size_t i = 0; i < change->n_desired; i++)
		copy_write(&change->desired[i], cid, bucket, WRITE_PUT, GROUP_DESIRED,
			   change->desired[i].gen, creates ? last : out);
	for (size_t i = 0; i < change->n_observed; i++)
		copy_write(&change->observed[i], cid, bucket, WRITE_PUT, GROUP_OBSERVED,
			   change->observed[i].stamp, out);
	for (size_t i = 0; i < change->n_forget; i++)
		copy_write(&(struct copy){ .peer_no = change->forget[i] }, cid, bucket,
			   WRITE_DELETE, 0, version, out);
	for (size_t i = 0; i < change->n_bury; i++) {
		struct fact f = change->bury[i];

		f.cid = cid;
		fact_write(&f, bucket, WRITE_DELETE, version, f.kind == FACT_END ? last : out);
	}
}

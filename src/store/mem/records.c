#include "store/mem/records.h"

#include <assert.h>
#include <string.h>

#include "base/alloc.h"
#include "store/kv/format.h"

static int record_cmp(const struct record *a, const struct record *b)
{
	return slice_cmp(a->key, b->key);
}

RB_GENERATE_INTERNAL(record_tree, record, entry, record_cmp, UNUSED static)

static struct slice own(struct slice bytes)
{
	uint8_t *copy = xmalloc(bytes.len + 1);

	if (bytes.len > 0)
		memcpy(copy, bytes.ptr, bytes.len);
	return SLICE_OF(copy, bytes.len);
}

static void disown(struct slice bytes)
{
	xfree((void *)(uintptr_t)bytes.ptr);
}

/* ---- changes ------------------------------------------------------------------------- */

void change_queue_add(struct change_queue *queue, const struct kv_change *change)
{
	queue->at = xrealloc(queue->at, (queue->n + 1) * sizeof(queue->at[0]));
	queue->at[queue->n] = *change;
	queue->at[queue->n].key = own(change->key);
	queue->at[queue->n].value = own(change->value);
	queue->n++;
}

struct kv_change change_queue_take(struct change_queue *queue, size_t i)
{
	struct kv_change c;

	assert(i < queue->n);
	c = queue->at[i];
	memmove(&queue->at[i], &queue->at[i + 1], (queue->n - i - 1) * sizeof(queue->at[0]));
	queue->n--;
	return c;
}

void change_free(const struct kv_change *change)
{
	disown(change->key);
	disown(change->value);
}

void change_queue_free(struct change_queue *queue)
{
	for (size_t i = 0; i < queue->n; i++)
		change_free(&queue->at[i]);
	xfree(queue->at);
	*queue = (struct change_queue){ 0 };
}

/* ---- records ------------------------------------------------------------------------ */

/* What is there. */
static struct record *find(struct records *records, enum table table, struct slice key)
{
	struct record probe = { .key = key };

	return RB_FIND(record_tree, &records->tables[table], &probe);
}

/* The same, or the mark of what was there. */
static struct record *find_any(struct records *records, enum table table, struct slice key)
{
	struct record probe = { .key = key };
	struct record *r = find(records, table, key);

	return r || !records->versioned
		       ? r
		       : RB_FIND(record_tree, &records->marks_of_gone[table], &probe);
}

static struct record_tree *tree_of(struct records *records, enum table table,
				   const struct record *r)
{
	return r->gone ? &records->marks_of_gone[table] : &records->tables[table];
}

static struct record *find_or_make(struct records *records, enum table table, struct slice key)
{
	struct record *r = find_any(records, table, key);

	if (r)
		return r;
	r = xcalloc(1, sizeof(*r));
	r->key = own(key);
	r->value = own(SLICE_LIT(""));
	r->gone = true;
	RB_INSERT(record_tree, tree_of(records, table, r), r);
	return r;
}

static void set_value(struct records *records, enum table table, struct record *r, bool gone,
		      struct slice value)
{
	disown(r->value);
	r->value = own(value);
	if (r->gone == gone)
		return;
	RB_REMOVE(record_tree, tree_of(records, table, r), r);
	r->gone = gone;
	RB_INSERT(record_tree, tree_of(records, table, r), r);
}

static void remove_record(struct records *records, enum table table, struct record *r)
{
	RB_REMOVE(record_tree, tree_of(records, table, r), r);
	disown(r->key);
	disown(r->value);
	xfree(r);
}

/* The first record with a key from `from` on. */
static struct record *first_from(struct record_tree *tree, struct slice from)
{
	struct record probe = { .key = from };

	return RB_NFIND(record_tree, tree, &probe);
}

static bool before_end(struct slice key, struct slice end)
{
	return end.len == 0 || slice_cmp(key, end) < 0;
}

const struct record *records_find(struct records *records, enum table table, struct slice key)
{
	return find(records, table, key);
}

static const struct record *unless_behind(const struct record *r, struct slice end)
{
	return r && before_end(r->key, end) ? r : NULL;
}

const struct record *records_from(struct records *records, enum table table, struct slice from,
				  struct slice end)
{
	return unless_behind(first_from(&records->tables[table], from), end);
}

const struct record *records_next(const struct record *record, struct slice end)
{
	return unless_behind(RB_NEXT(record_tree, NULL, (struct record *)record), end);
}

/* ---- landing ------------------------------------------------------------------------- */

static bool outdone(const struct record *r, const struct kv_change *c)
{
	if (r->version != c->version)
		return r->version > c->version;
	if (r->gone || c->kind == KV_DELETE)
		return r->gone;
	return slice_cmp(r->value, c->value) >= 0;
}

static bool dropped(const struct records *records, const struct kv_change *c)
{
	for (size_t i = 0; i < records->drops.n; i++) {
		const struct kv_change *drop = &records->drops.at[i];

		if (drop->table == c->table && drop->version >= c->version &&
		    slice_cmp(drop->key, c->key) <= 0 && before_end(c->key, drop->value))
			return true;
	}
	return false;
}

static void drop_from(struct records *records, struct record_tree *tree, const struct kv_change *c)
{
	struct record *r = first_from(tree, c->key), *next;

	for (; r && before_end(r->key, c->value); r = next) {
		next = RB_NEXT(record_tree, tree, r);
		if (!records->versioned || r->version <= c->version)
			remove_record(records, c->table, r);
	}
}

static void land_drop(struct records *records, const struct kv_change *c)
{
	drop_from(records, &records->tables[c->table], c);
	if (!records->versioned)
		return;
	drop_from(records, &records->marks_of_gone[c->table], c);
	change_queue_add(&records->drops, c);
}

static bool land_add(struct records *records, const struct kv_change *c, struct err *err)
{
	struct record *r = find_or_make(records, c->table, c->key);
	struct buf sum = { 0 };

	if (r->gone)
		set_value(records, c->table, r, false, c->value);
	else if (!format_add(c->table, r->value, c->value, &sum, err))
		return false;
	else
		set_value(records, c->table, r, false, buf_slice(&sum));
	buf_free(&sum);
	return true;
}

static void land_set(struct records *records, const struct kv_change *c)
{
	struct record *r = find_any(records, c->table, c->key);

	if (c->version > 0 && ((r && outdone(r, c)) || dropped(records, c)))
		return;
	if (c->kind == KV_DELETE && !records->versioned) {
		if (r)
			remove_record(records, c->table, r);
		return;
	}
	r = find_or_make(records, c->table, c->key);
	set_value(records, c->table, r, c->kind == KV_DELETE, c->value);
	if (c->version > 0)
		r->version = c->version;
}

bool records_land(struct records *records, const struct kv_change *change, struct err *err)
{
	if (change->kind == KV_ADD)
		return land_add(records, change, err);
	if (change->kind == KV_DROP)
		land_drop(records, change);
	else
		land_set(records, change);
	return true;
}

/* ---- all of them --------------------------------------------------------------------- */

void records_init(struct records *records, bool versioned)
{
	*records = (struct records){ .versioned = versioned };
	for (size_t i = 0; i < TABLE_COUNT; i++) {
		RB_INIT(&records->tables[i]);
		RB_INIT(&records->marks_of_gone[i]);
	}
}

void records_copy(struct records *to, struct records *from)
{
	struct record *r;

	for (size_t i = 0; i < from->drops.n; i++)
		change_queue_add(&to->drops, &from->drops.at[i]);
	for (enum table t = 0; t < TABLE_COUNT; t++) {
		RB_FOREACH(r, record_tree, &from->tables[t])
		land_set(to, &(struct kv_change){ t, KV_PUT, r->version, r->key, r->value });
		RB_FOREACH(r, record_tree, &from->marks_of_gone[t])
		land_set(to, &(struct kv_change){ t, KV_DELETE, r->version, r->key });
	}
}

void records_free(struct records *records)
{
	for (size_t i = 0; i < TABLE_COUNT; i++) {
		while (!RB_EMPTY(&records->tables[i]))
			remove_record(records, (enum table)i, RB_ROOT(&records->tables[i]));
		while (!RB_EMPTY(&records->marks_of_gone[i]))
			remove_record(records, (enum table)i, RB_ROOT(&records->marks_of_gone[i]));
	}
	change_queue_free(&records->drops);
}

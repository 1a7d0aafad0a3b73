/* joined.c -- identical reads that go as one: see cql_run_joined(). */
#include <assert.h>

#include "base/overlap.h"
#include "cql/session.h"

struct cql_asked {
	struct cql_asked *next;
	const struct cql_call *calls; /* of who asks */
	size_t n;
	struct round *coming; /* who came since; NULL: nobody */
};

/* An answer for all who came while the one before was being waited for. */
struct round {
	struct cql_asked asked;
	struct arena *mem; /* of itself too */
	struct cql_rows *rows;
	struct err err;
	bool begun, over, ok;
	unsigned readers;
};

static bool is_same(const struct cql_call *a, const struct cql_call *b)
{
	return a->statement == b->statement && a->page_size == b->page_size &&
	       a->consistency == b->consistency && a->serial == b->serial &&
	       a->timeout_ms == b->timeout_ms && slice_eq(a->values, b->values);
}

static bool are_same(const struct cql_asked *a, const struct cql_asked *b)
{
	if (a->n != b->n)
		return false;
	for (size_t i = 0; i < a->n; i++)
		if (!is_same(&a->calls[i], &b->calls[i]))
			return false;
	return true;
}

static struct cql_asked *find(const struct cql_joined *at, const struct cql_asked *own)
{
	struct cql_asked *asked = at->asked;

	while (asked && !are_same(asked, own))
		asked = asked->next;
	return asked;
}

/* Asks for what is on the list, with at->lock held before and after. */
static bool ask(struct cql *db, struct cql_joined *at, struct cql_asked *own, struct arena *mem,
		struct cql_rows *rows, struct err *err)
{
	struct cql_asked **link = &at->asked;
	bool ok;

	pthread_mutex_unlock(&at->lock);
	ok = cql_run_all(db, own->calls, own->n, mem, rows, err);
	pthread_mutex_lock(&at->lock);
	while (*link != own)
		link = &(*link)->next;
	*link = own->next;
	if (own->coming) { /* the first of them asks next */
		own->coming->asked.next = own->next;
		*link = &own->coming->asked;
		own->coming->begun = true;
		pthread_cond_broadcast(&at->changed);
	}
	return ok;
}

static struct round *round_new(const struct cql_asked *first)
{
	struct arena *mem = arena_new();
	struct round *round = arena_new_of(mem, struct round);

	round->mem = mem;
	round->asked = *first;
	round->rows = arena_new_array(mem, struct cql_rows, first->n);
	return round;
}

/* Waits for the answer of the round, or gets it for all if he is the first. */
static void take_part(struct cql *db, struct cql_joined *at, struct round *round)
{
	bool first = round->readers++ == 0;

	overlap_will_wait();
	while (first ? !round->begun : !round->over)
		pthread_cond_wait(&at->changed, &at->lock);
	if (!first)
		return;
	round->ok = ask(db, at, &round->asked, round->mem, round->rows, &round->err);
	round->over = true;
	pthread_cond_broadcast(&at->changed);
}

bool cql_run_joined(struct cql *db, const struct cql_call *calls, size_t n, struct arena *mem,
		    struct cql_rows *rows, struct err *err)
{
	struct cql_joined *at = &db->joined[slice_hash(calls->values) % CQL_JOINED];
	struct cql_asked own = { .calls = calls, .n = n }, *asked;
	struct round *round;
	bool ok;

	for (size_t i = 0; i < n; i++)
		assert(calls[i].n_batch == 0 && !calls[i].paging_state.ptr);
	pthread_mutex_lock(&at->lock);
	asked = find(at, &own);
	if (!asked) {
		own.next = at->asked;
		at->asked = &own;
		ok = ask(db, at, &own, mem, rows, err);
		pthread_mutex_unlock(&at->lock);
		return ok;
	}
	if (!asked->coming)
		asked->coming = round_new(&own);
	round = asked->coming;
	take_part(db, at, round);
	ok = round->ok;
	for (size_t i = 0; ok && i < n; i++)
		rows[i] = cql_rows_copy(mem, &round->rows[i]);
	if (!ok)
		*err = round->err;
	if (--round->readers == 0)
		arena_free(round->mem);
	pthread_mutex_unlock(&at->lock);
	return ok;
}

void cql_joined_init(struct cql *db)
{
	for (unsigned i = 0; i < CQL_JOINED; i++) {
		pthread_mutex_init(&db->joined[i].lock, NULL);
		pthread_cond_init(&db->joined[i].changed, NULL);
	}
}

void cql_joined_destroy(struct cql *db)
{
	for (unsigned i = 0; i < CQL_JOINED; i++) {
		pthread_cond_destroy(&db->joined[i].changed);
		pthread_mutex_destroy(&db->joined[i].lock);
	}
}

/*
 * Pins of a service that implements the IPFS Pinning Service API.
 *
 * The API lists the newest pins first and pages with before=TIME.  Real services differ: `before` may
 * include its boundary, pages may be unsorted or capped, and a list of statuses may be refused.  So
 * each request overlaps the previous page, pins that were already seen are skipped, and if the
 * service counts more pins than paging found, they are searched for by ranges of time.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "auth/bytes.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/counted.h"
#include "cli/migrate/fetch.h"
#include "cli/migrate/saved_pages.h"
#include "cli/migrate/sources.h"
#include "model/time_text.h"

#define ALL_STATUSES "queued,pinning,pinned,failed"
#define LIMIT        1000
#define LARGE_LIMIT  20000 /* beyond the specification, which ipfs-cluster allows */
#define LAST_TIME    INT64_C(4102444800000000) /* the year 2100 */

struct id_set { /* of digests, with open addressing; 0 is a free place */
	uint64_t *at;
	size_t n, cap;
};

struct pager {
	struct migration *m;
	struct remote remote;
	struct id_set seen;
	uint64_t failed; /* pins that had failed at the source */
};

struct listing { /* of the pins with these statuses */
	struct pager *p;
	const char *statuses;
	uint64_t limit;
	struct saved_pages saved;
	bool started, refused;        /* a page was read; the first request got 400 */
	bool inclusive, limit_capped; /* what the service was seen to do */
	int64_t oldest_us, newest_us; /* creation times so far; 0: none */
	int64_t unit_us;              /* resolution of the oldest */
	uint64_t count;               /* the total that the service stated */
	uint64_t listed;
	size_t page_max; /* the most results that a request for `limit` gave */
};

static bool set_add(struct id_set *set, uint64_t key)
{
	size_t i;

	if (set->n >= set->cap / 2) {
		size_t cap = set->cap ? 2 * set->cap : 1024;
		struct id_set larger = { xcalloc(cap, sizeof(*set->at)), 0, cap };

		for (i = 0; i < set->cap; i++)
			if (set->at[i])
				set_add(&larger, set->at[i]);
		xfree(set->at);
		*set = larger;
	}
	for (i = key % set->cap; set->at[i]; i = (i + 1) % set->cap)
		if (set->at[i] == key)
			return false;
	set->at[i] = key;
	set->n++;
	return true;
}

static bool is_new(struct pager *p, const char *id)
{
	const struct digest digest = digest_of(slice_str(id));
	uint64_t key;

	memcpy(&key, digest_slice(&digest).ptr, sizeof(key));
	return set_add(&p->seen, key ? key : 1);
}

/* ---- pages ---- */

static void append_all(json_t *to, json_t *array)
{
	if (json_is_array(array))
		json_array_extend(to, array);
}

/* The old service's delegates become origins, because that is where the content is. */
static enum exit_code add_pin(struct migration *m, json_t *status, const char *id)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *from = json_object_get(status, "pin"), *origins = json_array();
	CLEANUP(json) json_t *object = NULL;
	struct import_pin pin;
	char *text;
	bool ok;

	append_all(origins, json_object_get(status, "delegates"));
	append_all(origins, json_object_get(from, "origins"));
	object = json_pack("{sO?sO?sO?sO?so}", "cid", json_object_get(from, "cid"), "name",
			   json_object_get(from, "name"), "meta", json_object_get(from, "meta"),
			   "created", json_object_get(status, "created"), "origins", origins);
	text = json_dumps(object, JSON_COMPACT);
	ok = migration_parse(m, slice_str(text ? text : ""), arena_printf(mem, "request %s", id),
			     mem, &pin);
	free(text);
	if (!ok)
		return EXIT_DONE;
	pin.pin.migration.source_id = slice_str(id);
	return migration_add(m, &pin);
}

static enum exit_code malformed(const struct pager *p, const char *why)
{
	fprintf(stderr, "pinfold: %s does not follow the Pinning Service API: %s.\n",
		p->remote.shown, why);
	return EXIT_FAILED;
}

/* 0 if the result has no usable time. */
static int64_t created_at(const json_t *status)
{
	struct err ignored;
	int64_t us;

	return time_text_parse(json_slice(json_object_get(status, "created")), &us, &ignored) &&
			       us > US_PER_S && us < LAST_TIME
		       ? us
		       : 0;
}

static enum exit_code take_status(struct listing *l, json_t *status)
{
	const char *id = json_string_value(json_object_get(status, "requestid"));
	const char *created = json_string_value(json_object_get(status, "created"));
	int64_t us = created_at(status);

	if (!id || !*id)
		id = json_string_value(json_object_get(json_object_get(status, "pin"), "cid"));
	if (!id)
		return malformed(l->p, "a result has no requestid and no CID");
	if (us > 0 && (l->oldest_us == 0 || us < l->oldest_us)) {
		l->oldest_us = us;
		l->unit_us = us % US_PER_MS != 0 ? 1 : strchr(created, '.') ? US_PER_MS : US_PER_S;
	}
	l->newest_us = us > l->newest_us ? us : l->newest_us;
	if (!is_new(l->p, id))
		return EXIT_DONE;
	l->listed++;
	l->p->failed += slice_eq_str(json_slice(json_object_get(status, "status")), "failed");
	l->p->m->share = l->count >= l->listed ? (double)l->listed / (double)l->count : -1;
	return add_pin(l->p->m, status, id);
}

static json_t *results_of(const json_t *page)
{
	return json_object_get(page, "results");
}

static uint64_t count_of(const json_t *page)
{
	json_int_t count = json_integer_value(json_object_get(page, "count"));

	return count > 0 ? (uint64_t)count : 0;
}

static enum exit_code take_page(struct listing *l, const json_t *page)
{
	size_t n = json_array_size(results_of(page));
	enum exit_code code = EXIT_DONE;

	if (!l->started)
		l->count = count_of(page);
	l->started = true;
	if (n > l->page_max && n <= l->limit)
		l->page_max = n;
	for (size_t i = 0; i < n && !code; i++)
		code = take_status(l, json_array_get(results_of(page), i));
	return code;
}

static const char *time_param(const char *name, int64_t us, struct arena *mem)
{
	char text[TIME_TEXT_MAX];

	if (us <= 0)
		return "";
	(us % US_PER_MS ? time_text_us : time_text_ms)(us, text);
	return arena_printf(mem, "&%s=%s", name, text);
}

/* A time of 0 is no bound.  ERR_INVALID if the service refuses the parameters. */
static bool fetch_page(struct listing *l, uint64_t limit, int64_t after_us, int64_t before_us,
		       json_t **page, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice text;

	if (!fetch_text(&l->p->remote,
			arena_printf(mem, "/pins?limit=%" PRIu64 "&status=%s%s%s", limit,
				     l->statuses, time_param("before", before_us, mem),
				     time_param("after", after_us, mem)),
			mem, &text, err))
		return false;
	*page = json_loadb((const char *)text.ptr, text.len, JSON_ALLOW_NUL, NULL);
	if (!json_is_array(results_of(*page)) && !json_is_integer(json_object_get(*page, "count")))
		return err_set(
			err, ERR_CORRUPT,
			"%s does not follow the Pinning Service API: the reply is not a JSON "
			"object with count and results.",
			l->p->remote.shown);
	for (size_t i = 0; i < json_array_size(results_of(*page)); i++) {
		int64_t us = created_at(json_array_get(results_of(*page), i));

		l->inclusive |= us > 0 && (us == before_us || us == after_us);
	}
	return true;
}

/* Saves the page first, so that it is not fetched again if the import is interrupted. */
static enum exit_code take_fetched(struct listing *l, const json_t *page)
{
	saved_pages_add(&l->saved, page);
	return take_page(l, page);
}

/* ---- paging ---- */

static enum exit_code read_first_page(struct listing *l, struct err *refusal)
{
	CLEANUP(json) json_t *page = NULL;

	while (!fetch_page(l, l->limit, 0, 0, &page, refusal)) {
		if (refusal->code != ERR_INVALID)
			return failed(refusal);
		l->refused = l->limit <= 10;
		if (l->refused)
			return EXIT_DONE;
		l->limit /= 10;
	}
	return take_fetched(l, page);
}

/* After a page that reached no older pin, `before` moves from just after the oldest time to that
 * time, and then to just before it. */
static enum exit_code read_older_pages(struct listing *l)
{
	for (int shift = 1; l->oldest_us > 0;) {
		CLEANUP(json) json_t *page = NULL;
		int64_t oldest_us = l->oldest_us;
		enum exit_code code;
		struct err err;

		if (!fetch_page(l, l->limit, 0, oldest_us + shift * l->unit_us, &page, &err)) {
			if (err.code != ERR_INVALID || l->limit <= 10)
				return failed(&err);
			l->limit /= 10; /* a run that resumes has not made a first request */
			continue;
		}
		code = take_fetched(l, page);
		if (code || json_array_size(results_of(page)) == 0)
			return code;
		shift = l->oldest_us < oldest_us ? 1 : shift - 1;
		if (shift < -1)
			return l->listed >= l->count && l->page_max < l->limit
				       ? EXIT_DONE
				       : malformed(l->p, "it ignores the parameter `before`");
	}
	return EXIT_DONE;
}

static int by_time(const void *a, const void *b)
{
	return (*(const int64_t *)a > *(const int64_t *)b) -
	       (*(const int64_t *)a < *(const int64_t *)b);
}

/* The median of the page's times that lie in the range; 0 if none does. */
static int64_t median_in(const json_t *page, int64_t from_us, int64_t to_us)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t *times = arena_new_array(mem, int64_t, json_array_size(results_of(page)) + 1);
	size_t n = 0;

	for (size_t i = 0; i < json_array_size(results_of(page)); i++) {
		times[n] = created_at(json_array_get(results_of(page), i));
		n += times[n] >= from_us && times[n] <= to_us;
	}
	qsort(times, n, sizeof(*times), by_time);
	return n > 0 ? times[n / 2] : 0;
}

/* One request for a range.  *split_us is where to divide it, or 0 if no more can be found in it. */
static enum exit_code ask_range(struct listing *l, int64_t from_us, int64_t to_us, uint64_t limit,
				int64_t *split_us)
{
	CLEANUP(json) json_t *page = NULL;
	const int64_t margin = !l->inclusive;
	enum exit_code code;
	struct err err;
	size_t n;

	if (!fetch_page(l, limit, from_us - margin, to_us + margin, &page, &err)) {
		l->limit_capped |= limit > l->limit;
		return err.code == ERR_INVALID || err.code == ERR_TOO_MUCH ? EXIT_DONE
									   : failed(&err);
	}
	n = json_array_size(results_of(page));
	code = take_fetched(l, page);
	*split_us = count_of(page) > n && n >= l->page_max ? median_in(page, from_us, to_us) : 0;
	l->limit_capped |= limit > l->limit && *split_us > 0;
	if (code || !*split_us || l->limit_capped || count_of(page) > LARGE_LIMIT ||
	    count_of(page) <= limit)
		return code;
	return ask_range(l, from_us, to_us, count_of(page), split_us);
}

/* Reads the pins that were created in a range, both ends included, until `enough` are listed. */
static enum exit_code read_range(struct listing *l, int64_t from_us, int64_t to_us, uint64_t enough)
{
	enum exit_code code = EXIT_DONE;

	while (!code && from_us <= to_us && l->listed < enough) {
		int64_t split_us = 0;

		code = ask_range(l, from_us, to_us, l->limit, &split_us);
		if (code || split_us == 0 || from_us == to_us)
			break;
		code = read_range(l, split_us + 1, to_us, enough);
		if (!code)
			code = read_range(l, split_us, split_us, enough);
		to_us = split_us - 1;
	}
	return code;
}

static enum exit_code replay(struct listing *l)
{
	const struct remote *remote = &l->p->remote;
	const struct slice key[] = { slice_str(remote->url), slice_str(remote->token),
				     slice_str(l->statuses) };
	enum exit_code code = EXIT_DONE;
	json_t *page;

	if (l->p->m->mode == MIGRATION_IMPORT)
		saved_pages_open(&l->saved, key, ARRAY_LEN(key), l->p->m->in->mem);
	while (!code && (page = saved_pages_next(&l->saved))) {
		code = take_page(l, page);
		json_decref(page);
	}
	progress_clear(&l->p->m->progress);
	if (!code && l->started)
		fprintf(stderr, "Resuming after %s. To start again, remove %s.\n",
			counted(l->listed, "pin").text, l->saved.path);
	return code;
}

/* If the service refuses the first request, that is in *refusal and not printed. */
static enum exit_code read_listing(struct pager *p, const char *statuses, struct err *refusal)
{
	struct listing l = { p, statuses, LIMIT };
	enum exit_code code = replay(&l);
	const int64_t resumed_at = l.newest_us;

	if (!code && !l.started)
		code = read_first_page(&l, refusal);
	if (!l.refused)
		refusal->code = ERR_NONE;
	if (!code)
		code = read_older_pages(&l);
	if (!code)
		code = read_range(&l, US_PER_S, LAST_TIME, l.count);
	if (!code && l.listed < l.count)
		migration_differs(p->m, p->remote.shown,
				  arena_printf(p->m->in->mem,
					       "the service counts %" PRIu64
					       " pins but listed %" PRIu64,
					       l.count, l.listed));
	if (!code && resumed_at > 0) /* the pins that were made since the first run */
		code = read_range(&l, resumed_at, LAST_TIME, UINT64_MAX);
	saved_pages_close(&l.saved, !code);
	return code;
}

static enum exit_code read_all(struct pager *p)
{
	static const char *const each[] = { "queued", "pinning", "failed", "pinned" };
	struct err refusal;
	enum exit_code code = read_listing(p, ALL_STATUSES, &refusal);

	if (code || refusal.code == ERR_NONE)
		return code;
	/* In the order in which a pin passes through them, so that none is missed. */
	for (size_t i = 0; i < ARRAY_LEN(each) && !code; i++) {
		code = read_listing(p, each[i], &refusal);
		if (!code && refusal.code != ERR_NONE)
			code = failed(&refusal);
	}
	return code;
}

enum exit_code source_psa(struct migration *m, const char *from)
{
	struct arena *mem = m->in->mem;
	struct pager p = { .m = m };
	enum exit_code code;
	struct err err;

	if (!is_given(m->in, "token-file"))
		return usage_error(m->in, "--from-psa requires --token-file.");
	if (slice_ends_with(slice_str(from), "/pins"))
		from = arena_printf(mem, "%.*s", (int)(strlen(from) - strlen("/pins")), from);
	if (!remote_init(from, given(m->in, "token-file"), mem, &p.remote, &err))
		return usage_error(m->in, "%s", err.text);
	m->source = slice_str(arena_printf(mem, "psa %s", p.remote.shown));
	code = read_all(&p);
	xfree(p.seen.at);
	progress_clear(&m->progress);
	if (code && m->mode == MIGRATION_IMPORT)
		(void)migration_drain(
			m); /* what was read is kept, and `code` says that it failed */
	if (p.failed > 0)
		fprintf(stderr,
			"note: %" PRIu64
			" of the pins had failed at the source, so their content may "
			"be unavailable.\n",
			p.failed);
	return code;
}

#include "service/billing/balances.h"

#include "base/log.h"

struct balance {
	struct usage_start start; /* zero: there is none */
	__int128 unmetered;       /* the pin totals less the metered bytes, when it was stored */
};

static struct doc_name balance_name(struct slice owner, const char *date)
{
	return (struct doc_name){ DOCUMENT_USAGE_BALANCE, owner, slice_str(date) };
}

/* A damaged balance counts as none, because the events can replace it. */
static bool read_balance(const struct documents *docs, struct slice owner, int64_t day,
			 struct balance *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *doc = NULL;

	if (!documents_get(docs, balance_name(owner, day_text(day, mem)), &doc, err))
		return false;
	*out = (struct balance){ { day, .read_from = doc_int(doc, "read_from") } };
	if (!signed_decimal_parse(doc_text(doc, "bytes"), 0, &out->start.bytes[0]) ||
	    !signed_decimal_parse(doc_text(doc, "replica_bytes"), 0, &out->start.bytes[1]) ||
	    !signed_decimal_parse(doc_text(doc, "unmetered"), 0, &out->unmetered))
		*out = (struct balance){ 0 };
	return true;
}

static bool write_balance(const struct documents *docs, struct slice owner, const struct balance *b,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref)
	json_t *doc = json_pack("{sssssssI}", "bytes", decimal_text(b->start.bytes[0], 0, mem),
				"replica_bytes", decimal_text(b->start.bytes[1], 0, mem),
				"unmetered", decimal_text(b->unmetered, 0, mem), "read_from",
				(json_int_t)b->start.read_from);

	return documents_put(docs, balance_name(owner, day_text(b->start.day, mem)), doc, 0, err);
}

bool balances_start(const struct documents *docs, struct slice owner, struct month month,
		    struct usage_start *out, struct err *err)
{
	struct balance balance;

	/* In the first hour of a month, only the month before has one. */
	if (!read_balance(docs, owner, month.first, &balance, err) ||
	    (balance.start.day == 0 && month.first > 0 &&
	     !read_balance(docs, owner, month_of(month.first - 1).first, &balance, err)))
		return false;
	*out = balance.start;
	return true;
}

bool balances_days(const struct documents *docs, struct slice owner, struct month month,
		   int64_t last, struct arena *mem, struct day_usage **out, struct err *err)
{
	struct usage_start start;

	*out = arena_new_array(mem, struct day_usage, (size_t)(last - month.first + 1));
	return balances_start(docs, owner, month, &start, err) &&
	       usage_replay(docs, owner, &start, month.first, last, *out, err);
}

/* Moves *start to the beginning of `day`. */
static bool advance(const struct documents *docs, struct slice owner, struct usage_start *start,
		    int64_t day, struct err *err)
{
	return start->day >= day ||
	       usage_replay(docs, owner, start, day - 1, day - 1, &(struct day_usage){ 0 }, err);
}

/* Leaves b->unmetered as it is if the pins change meanwhile. */
static bool measure(const struct documents *docs, struct slice owner, struct balance *b,
		    struct err *err)
{
	struct usage_start now = b->start;
	struct owner_usage before, after;

	if (!store_usage(docs->store, owner, &before, err) ||
	    !advance(docs, owner, &now, usage_today(docs) + 1, err) ||
	    !store_usage(docs->store, owner, &after, err))
		return false;
	if (before.bytes == after.bytes)
		b->unmetered = (__int128)after.bytes - now.bytes[0];
	return true;
}

static bool rebuild(const struct documents *docs, struct slice owner, struct month month,
		    struct err *err)
{
	struct balance first = { 0 }, end;
	int64_t first_day;

	if (!usage_first_day(docs, owner, &first_day, err))
		return false;
	if (first_day >= month.end) /* there is nothing to skip */
		return true;
	if (!advance(docs, owner, &first.start, month.first, err))
		return false;
	end = first;
	if (!advance(docs, owner, &end.start, month.end, err) || !measure(docs, owner, &end, err))
		return false;
	first.unmetered = end.unmetered;
	return (first_day >= month.first || write_balance(docs, owner, &first, err)) &&
	       write_balance(docs, owner, &end, err);
}

bool balances_close(const struct documents *docs, struct slice owner, struct month month,
		    struct err *err)
{
	struct balance first, end;

	if (!read_balance(docs, owner, month.end, &end, err))
		return false;
	if (end.start.day > 0)
		return true;
	if (!read_balance(docs, owner, month.first, &first, err))
		return false;
	if (first.start.day == 0)
		return rebuild(docs, owner, month, err);
	end = first;
	if (!advance(docs, owner, &end.start, month.end, err) || !measure(docs, owner, &end, err))
		return false;
	if (end.unmetered == first.unmetered)
		return write_balance(docs, owner, &end, err);
	log_info("the metered bytes and the pin totals have drifted apart; replaying all usage "
		 "events");
	return balances_discard(docs, owner, err) && rebuild(docs, owner, month, err);
}

bool balances_discard(const struct documents *docs, struct slice owner, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;

	if (!documents_all(docs, balance_name(owner, ""), &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it))
		if (!documents_delete(docs, balance_name(owner, json_object_iter_key(it)),
				      &(bool){ false }, err))
			return false;
	return true;
}

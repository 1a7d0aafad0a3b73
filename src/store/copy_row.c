#include "store/copy_row.h"

/* The error texts of COPY_FORM_ENCODED that are no errors. */
#define TEXT_DIRECT    "found as a direct pin"
#define TEXT_UPLOADED  "pinned by an upload"
#define TEXT_ONLY_ROOT "damaged: only the root block is pinned"

static const char *const check_prefixes[] = {
	[CHECK_INTACT] = "checked: intact",
	[CHECK_REPAIRED] = "checked: repaired",
	[CHECK_SKIPPED] = "not checked: ",
	[CHECK_DAMAGED] = "damaged: ",
};

struct copy_row copy_row_of(const struct copy *copy)
{
	return (struct copy_row){ .copy = *copy, .form = COPY_FORM_TYPED };
}

static struct slice after(struct slice text, size_t n)
{
	return SLICE_OF(text.ptr + n, text.len - n);
}

/* The damage is followed by "; " and by the reason why its repair has failed. */
static void decode_damage(struct copy *c, struct slice text)
{
	c->finding = slice_cut(&text, ';');
	c->error = slice_starts_with(text, " ") ? after(text, 1) : text;
}

static void decode_check(struct copy *c)
{
	for (enum copy_check check = CHECK_INTACT; check <= CHECK_DAMAGED; check++) {
		struct slice rest;

		if (!slice_starts_with(c->error, check_prefixes[check]))
			continue;
		rest = after(c->error, strlen(check_prefixes[check]));
		c->error = (struct slice){ 0 };
		if (check == CHECK_DAMAGED)
			decode_damage(c, rest);
		else if (c->state == COPY_PINNED)
			c->finding = rest;
		else
			return; /* it was a result of an earlier report */
		c->check = (uint8_t)check;
		return;
	}
}

/* A refused removal has found a direct pin behind a recursive order. */
static void decode_only_root(struct copy *c)
{
	c->error = (struct slice){ 0 };
	if (c->state != COPY_PINNED || c->held == HOLDS_ROOT)
		return;
	c->held = HOLDS_ROOT;
	c->size = 0; /* it is that of the DAG */
}

/* The answer to an order has a stamp above that order's generation. */
static void decode_found(struct copy *c)
{
	enum copy_found found = FOUND_RECURSIVE;

	if (slice_eq_str(c->error, TEXT_DIRECT))
		found = FOUND_DIRECT;
	else if (slice_eq_str(c->error, TEXT_UPLOADED))
		found = FOUND_UPLOADED;
	if (found != FOUND_RECURSIVE)
		c->error = (struct slice){ 0 };
	if (c->state == COPY_PINNED && c->stamp > 0 && c->stamp <= c->state_gen)
		c->found = (uint8_t)found;
}

struct copy copy_of_row(const struct copy_row *row)
{
	struct copy c = row->copy;

	if (row->form == COPY_FORM_TYPED)
		return c;
	/* A server of schema 7 wrote reports without these columns, and left their old values. */
	if (row->held_stamp != c.stamp) {
		c.held = HOLDS_NOTHING;
		c.partial = (struct copy_partial){ 0 };
	}
	if (c.state == COPY_PINNED && c.next_at != 0) {
		c.is_estimate = true;
		c.next_at = 0;
	}
	if (c.failure == FAILURE_INVALID && c.partial.limit == FETCH_LIMIT_QUOTA)
		c.failure = FAILURE_QUOTA;
	decode_found(&c);
	if (slice_starts_with(c.error, TEXT_ONLY_ROOT))
		decode_only_root(&c);
	else
		decode_check(&c);
	return c;
}

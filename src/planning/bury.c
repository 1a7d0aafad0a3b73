#include "planning/bury.h"

#include "service/adoption.h"

static bool same_request(const struct fact *a, const struct fact *b)
{
	return slice_eq(a->owner, b->owner) && ulid_cmp(&a->request_id, &b->request_id) == 0;
}

/* Of the facts of one request: all if it is over, else those that a revision from before
 * `before` outdid. */
static void bury_request(const struct fact *facts, size_t n, bool over, uint64_t before,
			 struct fact *buried, size_t *n_buried)
{
	const struct fact *newer = NULL;

	for (size_t i = 0; i < n; i++) {
		if (facts[i].kind != FACT_REVISION || facts[i].rev >= before)
			continue;
		if (!newer || facts[i].rev > newer->rev)
			newer = &facts[i];
	}
	for (size_t i = 0; i < n; i++)
		if (over || (newer && fact_outdone(&facts[i], newer)))
			buried[(*n_buried)++] = facts[i];
}

/* Facts and requests come in one order.  An end without its creation stays, whoever left it when he
 * removed the rest: the creation may yet come from another data centre. */
void bury(const struct cid_view *view, const struct wanted_request *requests, size_t n,
	  bool ends_are_told, uint64_t before, struct arena *mem, struct cid_change *out)
{
	struct fact *buried = arena_new_array(mem, struct fact, view->n_facts);
	size_t first = 0, end;

	for (size_t i = 0; i < n; i++, first = end) {
		const struct request *r = requests[i].request;
		bool over = ends_are_told && !requests[i].wanted && r->last_rev < before &&
			    !adoption_needs_request(view, r, mem);

		while (!same_request(&view->facts[first], r->create))
			first++;
		for (end = first;
		     end < view->n_facts && same_request(&view->facts[end], r->create);)
			end++;
		bury_request(&view->facts[first], end - first, over, before, buried, &out->n_bury);
	}
	out->bury = buried;
}

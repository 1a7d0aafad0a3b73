#include "planning/amendments.h"

#include <assert.h>

static const struct fact *append(struct amendments *a, const struct fact *fact)
{
	struct fact *kept = arena_new_of(a->mem, struct fact);

	*kept = *fact;
	kept->cid = a->cid;
	a->facts = arena_grow(a->mem, a->facts, a->n_facts, &a->facts_cap, sizeof(*a->facts));
	a->facts[a->n_facts++] = *kept;
	return kept;
}

struct request *amendments_add(struct amendments *a, size_t i, struct fact fact)
{
	struct request *r = arena_new_of(a->mem, struct request);
	const struct fact *added;

	assert(!amendments_touch(a, i));
	*r = *a->requests[i].request;
	fact.owner = r->create->owner;
	fact.request_id = r->create->request_id;
	fact.rev = r->last_rev = a->rev;
	added = append(a, &fact);
	if (fact.kind == FACT_REVISION)
		r->revision = added;
	else if (!r->end)
		r->end = added;
	a->requests[i].request = r;
	return r;
}

void amendments_end(struct amendments *a, size_t i, struct fact end)
{
	end.kind = FACT_END;
	amendments_add(a, i, end)->life = REQUEST_ENDED;
	a->requests[i].wanted = false;
}

void amendments_create(struct amendments *a, struct fact create,
		       const struct pin_settings *settings)
{
	struct wanted_request *all =
		arena_new_array(a->mem, struct wanted_request, a->n_requests + 1);
	struct request *r = arena_new_of(a->mem, struct request);

	create.kind = FACT_CREATE;
	*r = (struct request){ .life = REQUEST_LIVE, .create = append(a, &create) };
	for (size_t i = 0; i < a->n_requests; i++)
		all[i] = a->requests[i];
	all[a->n_requests] = (struct wanted_request){ .request = r, .wanted = true };
	a->requests = all;
	amendments_add(a, a->n_requests++,
		       (struct fact){ .kind = FACT_REVISION, .settings = *settings });
}

#include "role/attention/findings.h"

#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/map.h"
#include "service/keys.h"

struct tally { /* of one code and owner */
	uint64_t count;
	bool at_least;
	const char *detail;
	struct subject *subjects;
	size_t n_subjects, cap_subjects;
};

struct findings {
	struct arena *mem;
	struct map by_owner[ATTENTION_CODES]; /* of struct tally */
};

const char *subject_type_name(enum subject_type type)
{
	static const char *const names[SUBJECT_TYPES] = {
		"pin",      "node", "owner", "invoice",     "webhook",   "follow", "check",
		"transfer", "job",  "copy",  "certificate", "objective", "worker"
	};

	assert(type < SUBJECT_TYPES);
	return names[type];
}

bool subject_is_of_service(enum subject_type type)
{
	static const bool types[SUBJECT_TYPES] = {
		[SUBJECT_NODE] = true,        [SUBJECT_CHECK] = true,  [SUBJECT_JOB] = true,
		[SUBJECT_CERTIFICATE] = true, [SUBJECT_WORKER] = true, [SUBJECT_OBJECTIVE] = true
	};

	return types[type];
}

struct findings *findings_new(void)
{
	struct findings *all = xcalloc(1, sizeof(*all));

	all->mem = arena_new();
	return all;
}

void findings_free(struct findings *all)
{
	if (!all)
		return;
	for (enum attention_code code = 0; code < ATTENTION_CODES; code++)
		map_free(&all->by_owner[code]);
	arena_free(all->mem);
	xfree(all);
}

static struct subject subject_copy(const struct subject *s, struct arena *mem)
{
	return (struct subject){ .type = s->type,
				 .id = arena_copy(mem, s->id),
				 .owner = arena_copy(mem, s->owner),
				 .name = arena_copy(mem, s->name),
				 .cid = arena_copy(mem, s->cid),
				 .detail = arena_copy(mem, s->detail),
				 .remedy = arena_copy(mem, s->remedy) };
}

static void keep_subject(struct tally *t, const struct subject *subject, struct arena *mem)
{
	if (t->n_subjects == SUBJECTS_MAX)
		return;
	t->subjects =
		arena_grow(mem, t->subjects, t->n_subjects, &t->cap_subjects, sizeof(*t->subjects));
	t->subjects[t->n_subjects++] = subject_copy(subject, mem);
}

static struct tally *tally_of(struct findings *all, enum attention_code code, struct slice owner)
{
	assert(code < ATTENTION_CODES);
	return map_ensure(&all->by_owner[code], owner.len > 0 ? owner : SLICE_LIT(""),
			  sizeof(struct tally));
}

void findings_add(struct findings *all, struct attention_finding finding)
{
	struct tally *t;

	assert(!finding.detail || finding.owner.len == 0);
	if (finding.count == 0)
		return;
	t = tally_of(all, finding.code, finding.owner);
	t->count += finding.count;
	if (finding.detail)
		t->detail = arena_printf(all->mem, "%s", finding.detail);
	if (finding.subject)
		keep_subject(t, finding.subject, all->mem);
}

void findings_add_subject(struct findings *all, enum attention_code code, struct subject subject)
{
	findings_add(all, (struct attention_finding){ .code = code,
						      .owner = subject.owner,
						      .count = 1,
						      .subject = &subject });
}

static void take_if_higher(struct tally *t, const struct tally *from, bool partial,
			   struct arena *mem)
{
	if (from->count <= t->count)
		return;
	*t = (struct tally){ .count = from->count,
			     .at_least = from->at_least || partial,
			     .detail =
				     from->detail ? arena_printf(mem, "%s", from->detail) : NULL };
	for (size_t i = 0; i < from->n_subjects; i++)
		keep_subject(t, &from->subjects[i], mem);
}

void findings_merge(struct findings *into, const struct findings *from, bool partial)
{
	for (enum attention_code code = 0; code < ATTENTION_CODES; code++)
		for (const struct tally *t = map_first(&from->by_owner[code]); t; t = map_next(t))
			take_if_higher(tally_of(into, code, map_key(t)), t, partial, into->mem);
}

static void add_to(struct tally *t, const struct tally *from, struct arena *mem)
{
	t->count += from->count;
	t->at_least |= from->at_least;
	if (from->detail)
		t->detail = arena_printf(mem, "%s", from->detail);
	for (size_t i = 0; i < from->n_subjects; i++)
		keep_subject(t, &from->subjects[i], mem);
}

void findings_add_all(struct findings *into, const struct findings *from)
{
	for (enum attention_code code = 0; code < ATTENTION_CODES; code++)
		for (const struct tally *t = map_first(&from->by_owner[code]); t; t = map_next(t))
			add_to(tally_of(into, code, map_key(t)), t, into->mem);
}

bool findings_have(const struct findings *all, enum attention_code code)
{
	return map_first(&all->by_owner[code]) != NULL;
}

/* ---- items ---- */

/* The operator's own owner is no tenant: one person with one key uses no other. */
static enum severity severity_for_service(const struct attention_kind *kind, struct slice owner)
{
	const bool of_tenant = owner.len > 0 && !slice_eq_str(owner, KEYS_ADMIN);

	return kind->tenants_matter && of_tenant ? SEVERITY_INFO : kind->severity;
}

static void add_tally(struct attention_item *item, const struct tally *t, enum severity severity,
		      struct arena *mem)
{
	if (item->count == 0)
		item->severity = severity;
	assert(severity <= item->severity);
	item->count += t->count;
	item->by_severity[severity] += t->count;
	item->at_least |= t->at_least;
	for (size_t i = 0; i < t->n_subjects && item->n_subjects < SUBJECTS_MAX; i++)
		item->subjects[item->n_subjects++] = subject_copy(&t->subjects[i], mem);
}

static const char *sentence(const struct attention_item *item, struct arena *mem)
{
	const struct attention_kind *kind = attention_kind(item->code);

	if (!kind->many)
		return kind->one;
	return arena_printf(mem, "%s%" PRIu64 " %s", item->at_least ? "At least " : "", item->count,
			    item->count == 1 ? kind->one : kind->many);
}

static struct attention_item item_of_service(const struct findings *all, enum attention_code code,
					     struct arena *mem)
{
	const struct attention_kind *kind = attention_kind(code);
	const struct tally *own = map_get(&all->by_owner[code], SLICE_LIT(""));
	struct attention_item item = { .code = code, .command = kind->command };

	for (enum severity severity = SEVERITIES; severity-- > 0;)
		for (const struct tally *t = map_first(&all->by_owner[code]); t; t = map_next(t))
			if (severity_for_service(kind, map_key(t)) == severity)
				add_tally(&item, t, severity, mem);
	if (item.count == 0)
		return item;
	item.message = sentence(&item, mem);
	if (own && own->detail)
		item.message = arena_printf(mem, "%s %s", item.message, own->detail);
	return item;
}

static struct attention_item item_of_owner(const struct findings *all, enum attention_code code,
					   struct slice owner, struct arena *mem)
{
	const struct attention_kind *kind = attention_kind(code);
	const struct tally *t = map_get(&all->by_owner[code], owner);
	struct attention_item item = { .code = code,
				       .command = kind->own_command ? kind->own_command
								    : kind->command };

	if (!t)
		return item;
	add_tally(&item, t, kind->severity, mem);
	item.message = kind->own ? kind->own : sentence(&item, mem);
	return item;
}

struct attention_items findings_items(const struct findings *all, struct slice owner,
				      struct arena *mem)
{
	struct attention_items items = { .at = arena_new_array(mem, struct attention_item,
							       ATTENTION_CODES) };

	for (enum attention_code code = 0; code < ATTENTION_CODES; code++) {
		const struct attention_item item = owner.len > 0
							   ? item_of_owner(all, code, owner, mem)
							   : item_of_service(all, code, mem);
		size_t at = items.n;

		if (item.count == 0)
			continue;
		for (; at > 0 && items.at[at - 1].severity < item.severity; at--)
			items.at[at] = items.at[at - 1];
		items.at[at] = item;
		items.n++;
	}
	return items;
}

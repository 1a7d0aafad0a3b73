#include "service/access/revocations.h"

#define SKEW_US US_PER_MIN

struct revocation {
	int64_t wanted, now, applied;
};

static struct doc_name revocation_name(struct slice subject)
{
	return (struct doc_name){ DOCUMENT_REVOCATION, subject, SLICE_LIT("tokens") };
}

/* A stored time in the future came from a wrong clock, and is replaced. */
static enum doc_step raise_time(void *ctx, struct doc_edit *edit)
{
	const int64_t stored = json_integer_value(json_object_get(edit->body, "before"));
	struct revocation *r = ctx;

	r->applied = stored > r->wanted && stored <= r->now + SKEW_US ? stored : r->wanted;
	json_object_set_new(edit->body, "before", json_integer(r->applied));
	return DOC_PUT;
}

bool revocations_add(struct access *access, struct slice subject, int64_t *before, struct err *err)
{
	struct revocation r = { *before, clock_wall_us(access->options.clock) };
	bool ok;

	if (r.wanted > r.now + SKEW_US)
		return err_set(err, ERR_INVALID, "before must not be in the future");
	ok = documents_edit(&access->docs, revocation_name(subject), raise_time, &r, err);
	cache_forget_document(access->cache, revocation_name(subject));
	*before = r.applied;
	return ok;
}

static bool decode_time(const json_t *body, struct arena *mem, const void **out,
			struct err *err UNUSED)
{
	int64_t *before = arena_new_of(mem, int64_t);

	*before = json_integer_value(json_object_get(body, "before"));
	*out = before;
	return true;
}

bool revocations_cover(struct access *access, const char *subject, int64_t issued_at, bool *out,
		       struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(access->cache, &access->docs, revocation_name(slice_str(subject)),
			    ACCESS_CACHE_US, decode_time, &entry, err))
		return false;
	*out = issued_at < *(const int64_t *)entry->value;
	return true;
}

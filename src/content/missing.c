#include "content/missing.h"

#include "content/download_forms.h"
#include "dag/survey.h"

struct search {
	struct download *download;
	enum pin_mode mode;
	struct survey survey;
	struct missing_blocks *out;
};

static bool find(struct search *s, const struct survey_block *block, uint64_t *size,
		 struct err *err)
{
	struct slice bytes;

	if (block->is_leaf || s->mode == PIN_DIRECT)
		return block_source_measure(&s->download->source, &block->cid, size, err);
	if (!block_source_get(&s->download->source, &block->cid, false, &bytes, err))
		return false;
	*size = bytes.len;
	survey_give(&s->survey, bytes);
	return true;
}

static bool visit(struct search *s, const struct survey_block *block, struct err *err)
{
	CLEANUP(buf_free) struct buf path = { 0 };
	uint64_t size;

	if (find(s, block, &size, err)) {
		s->out->found_blocks++;
		s->out->found_bytes += size;
		return true;
	}
	if (download_fault(s->download) != CONTENT_ABSENT) {
		s->out->is_complete = false;
		return download_fault(s->download) == CONTENT_DENIED;
	}
	survey_write_path(block, &path);
	s->out->at[s->out->n++] =
		(struct missing_block){ .cid = block->cid,
					.path = arena_copy(s->download->mem, buf_slice(&path)) };
	return true;
}

bool missing_search(struct download *d, const struct cid *root, enum pin_mode mode,
		    struct missing_blocks *out, struct err *err)
{
	const int64_t until_us = failover_now_us(&d->source.failover) + MISSING_SEARCH_US;
	struct search s = { .download = d,
			    .mode = mode,
			    .survey = survey_start(root, MISSING_BLOCKS_MAX),
			    .out = out };
	const struct survey_block *block = survey_next(&s.survey);
	bool ok = true;

	*out = (struct missing_blocks){ .is_complete = true };
	for (; ok && block; block = survey_next(&s.survey)) {
		if (out->n == MISSING_NAMED_MAX || failover_now_us(&d->source.failover) > until_us)
			break;
		ok = visit(&s, block, err);
	}
	if (block || s.survey.is_cut || s.survey.is_unsure)
		out->is_complete = false;
	survey_free(&s.survey);
	return ok;
}

bool missing_find_link(struct download *d, const struct cid *root, enum pin_mode mode,
		       const struct cid *wanted, struct containment *out, struct err *err)
{
	const int64_t until_us = failover_now_us(&d->source.failover) + CONTAINS_SEARCH_US;
	struct survey survey = survey_start(root, CONTAINS_BLOCKS_MAX);
	const struct survey_block *block = survey_next(&survey);
	bool ok = true, is_unsure = false;

	*out = (struct containment){ 0 };
	for (; ok && block; block = survey_next(&survey)) {
		struct slice bytes;

		out->is_found = slice_eq(cid_multihash(&block->cid), cid_multihash(wanted));
		if (out->is_found || failover_now_us(&d->source.failover) > until_us)
			break;
		if (block->is_leaf || mode == PIN_DIRECT)
			continue;
		if (block_source_get(&d->source, &block->cid, false, &bytes, err))
			survey_give(&survey, bytes);
		else if (download_fault(d) == CONTENT_ABSENT)
			is_unsure |= d->source.failover.met_silence;
		else
			ok = false;
	}
	is_unsure |= survey.is_cut || survey.is_unsure;
	out->is_complete = out->is_found || (!block && !is_unsure);
	survey_free(&survey);
	return ok;
}

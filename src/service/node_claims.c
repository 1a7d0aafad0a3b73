#include "service/node_claims.h"

#include <inttypes.h>

#include "base/log.h"
#include "service/recovery.h"

struct judgement {
	const struct claim_sight *sight;
	struct holds holds;
	struct claim_answer answer;
	bool has_changed, is_damaged;
	struct arena *mem;
	struct err *err;
};

static enum doc_step judge(void *ctx, struct doc_edit *edit)
{
	struct judgement *j = ctx;
	const struct field_context context = { .mem = j->mem };
	struct claim_record record = { 0 };

	j->is_damaged = !fields_read(&context, claim_record_fields, edit->body, &record, j->err);
	if (j->is_damaged)
		return DOC_KEEP;
	j->has_changed = claim_judge(j->sight, &j->holds, &record, &j->answer);
	if (!j->has_changed)
		return DOC_KEEP;
	fields_write(&context, claim_record_fields, &record, edit->body);
	return DOC_PUT;
}

bool node_claims_judge(const struct documents *docs, uint32_t peer_no,
		       const struct claim_sight *sight, struct claim_answer *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct doc_name name = { .kind = DOCUMENT_CLAIM,
				       .scope = slice_str(arena_printf(mem, "%" PRIu32, peer_no)),
				       .key = SLICE_LIT("claim") };
	struct judgement j = { .sight = sight, .mem = mem, .err = err };

	if (!recovery_read(docs, mem, &j.holds, err) ||
	    !documents_edit(docs, name, judge, &j, err) || j.is_damaged)
		return false;
	*out = j.answer;
	if (j.answer.verdict != CLAIM_FORKED)
		return !j.has_changed || store_sync(docs->store, store_mark(docs->store), err);
	log_warn("node %u has a claim that this store never issued, so the store is a copy or was "
		 "rolled back; entering restore mode",
		 peer_no);
	out->verdict = CLAIM_RESTORING;
	return recovery_mark_restored(docs, 0, err);
}

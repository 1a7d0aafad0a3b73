#include "service/node_claims.h"

#include <inttypes.h>

#include "base/log.h"
#include "service/recovery.h"

struct judgement {
	const struct claim_sight *sight;
	struct holds holds;
	struct claim_answer answer;
	bool has_changed, is_damaged;
	bool is_new;   /* the store has no record of the node */
	bool inherits; /* its tokens count as issued */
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
	j->is_new = !edit->exists;
	if (j->is_new && j->inherits)
		record.issued = j->sight->tokens;
	j->has_changed = claim_judge(j->sight, &j->holds, &record, &j->answer);
	if (!j->has_changed)
		return DOC_KEEP;
	fields_write(&context, claim_record_fields, &record, edit->body);
	return DOC_PUT;
}

static struct doc_name name_of(uint32_t peer_no, struct arena *mem)
{
	return (struct doc_name){ .kind = DOCUMENT_CLAIM,
				  .scope = slice_str(arena_printf(mem, "%" PRIu32, peer_no)),
				  .key = SLICE_LIT("claim") };
}

static bool has_issued(const struct judgement *j, const json_t *body)
{
	const struct claim_token *newest = &j->sight->tokens.at[0];
	struct claim_record record = { 0 };

	return body &&
	       fields_read(&(struct field_context){ .mem = j->mem }, claim_record_fields, body,
			   &record, &(struct err){ 0 }) &&
	       (claim_token_eq(newest, &record.seen) || claim_tokens_have(&record.issued, newest));
}

/* A repository keeps its claim when it gets a new peer ID.  The token is then in the record of its former peer. */
static bool may_inherit(const struct documents *docs, const struct judgement *j, bool *out,
			struct err *err)
{
	struct peer_row *peers;
	size_t n;

	*out = false;
	if (j->answer.verdict != CLAIM_FORKED || !j->is_new)
		return true;
	if (!store_peers(docs->store, j->mem, &peers, &n, err))
		return false;
	for (size_t i = 0; i < n && !*out; i++) {
		CLEANUP(json_decref) json_t *body = NULL;

		if (!documents_get(docs, name_of(peers[i].peer_no, j->mem), &body, err))
			return false;
		*out = has_issued(j, body);
	}
	return true;
}

bool node_claims_judge(const struct documents *docs, uint32_t peer_no,
		       const struct claim_sight *sight, struct claim_answer *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct doc_name name = name_of(peer_no, mem);
	struct judgement j = { .sight = sight, .mem = mem, .err = err };

	if (!recovery_read(docs, mem, &j.holds, err) ||
	    !documents_edit(docs, name, judge, &j, err) || j.is_damaged ||
	    !may_inherit(docs, &j, &j.inherits, err))
		return false;
	if (j.inherits && (!documents_edit(docs, name, judge, &j, err) || j.is_damaged))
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

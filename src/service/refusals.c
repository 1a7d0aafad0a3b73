#include "service/refusals.h"

#include <inttypes.h>

#include "service/bindings.h"

#define KEEP_US (30 * US_PER_DAY) /* the longest peer.grace */

static struct doc_name name_of(struct slice key)
{
	return (struct doc_name){ DOCUMENT_WORKER_REFUSAL, SLICE_LIT("all"), key };
}

bool refusals_put(const struct documents *docs, const struct worker_refusal *refusal,
		  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *key = arena_printf(mem, "%s %s", refusal->address, refusal->credential);

	return documents_put_record(docs, name_of(slice_str(key)), refusal,
				    refusal->at_us + KEEP_US, err);
}

struct listing {
	int64_t since_us;
	struct arena *mem;
	struct refusals found;
	size_t cap;
};

static bool add_if_recent(void *ctx, struct doc_name name UNUSED, const json_t *body,
			  bool *go_on UNUSED, struct err *err)
{
	struct listing *l = ctx;
	struct worker_refusal refusal = { .credential = "", .address = "" };

	if (!fields_read(&(struct field_context){ .mem = l->mem }, worker_refusal_fields, body,
			 &refusal, err))
		return false;
	if (refusal.at_us < l->since_us)
		return true;
	l->found.at = arena_grow(l->mem, l->found.at, l->found.n, &l->cap, sizeof(refusal));
	l->found.at[l->found.n++] = refusal;
	return true;
}

bool refusals_list(const struct documents *docs, int64_t age_us, struct arena *mem,
		   struct refusals *out, struct err *err)
{
	struct listing listing = { .since_us = clock_wall_us(docs->clock) - age_us, .mem = mem };

	if (!documents_walk(docs, name_of(SLICE_LIT("")), add_if_recent, &listing, err))
		return false;
	*out = listing.found;
	return true;
}

bool refusals_cover(const struct documents *docs, struct refusals refusals, uint32_t peer_no,
		    bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *credential = NULL;

	if (refusals.n > 0 && !binding_get(docs, peer_no, mem, &credential, err))
		return false;
	*out = false;
	for (size_t i = 0; credential && i < refusals.n; i++)
		*out |= strcmp(refusals.at[i].credential, credential) == 0;
	return true;
}

const char *refusal_text(int64_t worker_protocol, int64_t server_protocol, struct arena *mem)
{
	return arena_printf(mem,
			    "the worker speaks protocol %" PRId64
			    " and the server protocol %" PRId64
			    "; upgrade the %s, so that both run the same release of Pinfold",
			    worker_protocol, server_protocol,
			    worker_protocol < server_protocol ? "worker" : "server");
}

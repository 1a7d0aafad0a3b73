#include "service/drains.h"

#include <inttypes.h>

static struct doc_name name_of(uint32_t peer_no, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_DRAIN, slice_str(arena_printf(mem, "%" PRIu32, peer_no)),
				  SLICE_LIT("allow_fewer") };
}

bool drains_allow_fewer(const struct documents *docs, uint32_t peer_no, bool allow, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();

	return allow ? documents_put(docs, name_of(peer_no, mem), body, 0, err)
		     : documents_delete(docs, name_of(peer_no, mem), &(bool){ false }, err);
}

bool drains_load(const struct documents *docs, struct place_peer *peers, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		CLEANUP(arena_free) struct arena *mem = NULL;
		CLEANUP(json_decref) json_t *body = NULL;

		if (peers[i].wish != PLACE_DRAINING)
			continue;
		mem = arena_new();
		if (!documents_get(docs, name_of(peers[i].peer_no, mem), &body, err))
			return false;
		peers[i].allow_fewer = body != NULL;
	}
	return true;
}

#include "service/node_checks.h"

#include <inttypes.h>
#include <stdlib.h>

#define NODES_MAX 100000

static struct doc_name name_of(const char *key)
{
	return (struct doc_name){ .kind = DOCUMENT_NODE_CHECKS,
				  .scope = SLICE_LIT("all"),
				  .key = slice_str(key) };
}

static const char *key_of(uint32_t peer, struct arena *mem)
{
	return arena_printf(mem, "%" PRIu32, peer);
}

bool node_findings_list(const struct documents *docs, struct arena *mem, struct node_findings **out,
			size_t *n, struct err *err)
{
	CLEANUP(json_decref) json_t *bodies = NULL;
	struct node_findings *all;
	struct peer_row *peers = NULL;
	size_t n_peers = 0, found = 0;

	if (!documents_list(docs, name_of(""), NODES_MAX, &bodies, err))
		return false;
	if (json_object_size(bodies) > 0 && !store_peers(docs->store, mem, &peers, &n_peers, err))
		return false;
	all = arena_new_array(mem, struct node_findings, n_peers + 1);
	for (size_t i = 0; i < n_peers; i++) {
		const json_t *body = json_object_get(bodies, key_of(peers[i].peer_no, mem));

		if (body && peers[i].wish != PEER_FORGOTTEN)
			all[found++] = node_findings_decode(peers[i].peer_no, body, mem);
	}
	node_findings_compare(all, found, mem);
	*out = all;
	*n = found;
	return true;
}

bool node_sharer_read(const struct documents *docs, uint32_t peer, uint32_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct node_findings *own;
	struct node_findings *all;
	size_t n;

	if (!node_findings_list(docs, mem, &all, &n, err))
		return false;
	own = node_findings_of(all, n, peer);
	*out = own && own->sharers.n > 0 ? own->sharers.peers[0] : 0;
	return true;
}

/* ---- saving ---- */

struct change {
	const struct node_findings *news;
	uint32_t peer; /* whose document is changed */
	struct arena *mem;
};

static const struct node_gap *gap_to(const struct node_findings *f, uint32_t peer)
{
	for (size_t i = 0; i < f->n_gaps; i++)
		if (f->gaps[i].peer == peer)
			return &f->gaps[i];
	return NULL;
}

/* A known gap keeps its reason, because Kubo words the same failure differently at each attempt. */
static void take_own(struct node_findings *f, const struct node_findings *news, struct arena *mem)
{
	struct node_gap *gaps;

	if (news->checked_at > 0) {
		struct node_dismissed dismissed = f->dismissed;

		for (enum node_check check = 0; check < NODE_CHECKS; check++)
			if (news->results[check].verdict == VERDICT_OK)
				dismissed.checks &= ~(UINT32_C(1) << check);
		*f = *news;
		f->dismissed = dismissed;
		return;
	}
	gaps = arena_new_array(mem, struct node_gap, news->n_gaps + 1);
	for (size_t i = 0; i < news->n_gaps; i++) {
		const struct node_gap *known = gap_to(f, news->gaps[i].peer);

		gaps[i] = known ? *known : news->gaps[i];
	}
	f->gaps = gaps;
	f->n_gaps = news->n_gaps;
	f->relayed = news->relayed;
	f->results[NODE_CHECK_CONNECT] = news->results[NODE_CHECK_CONNECT];
}

/* `f` was decoded, so it has room for one more gap. */
static void take_mirrored(struct node_findings *f, const struct node_findings *news)
{
	const struct node_gap *found = gap_to(news, f->peer);
	size_t kept = 0;

	if (found && !gap_to(f, news->peer))
		f->gaps[f->n_gaps++] =
			(struct node_gap){ .peer = news->peer, .reason = found->reason };
	if (found) {
		f->relayed = news->relayed;
		return;
	}
	for (size_t i = 0; i < f->n_gaps; i++)
		if (f->gaps[i].peer != news->peer)
			f->gaps[kept++] = f->gaps[i];
	f->n_gaps = kept;
}

/* The body after the change, or NULL if it stays as it is.  `body` is NULL without a document. */
static json_t *changed_body(const struct change *change, const json_t *body)
{
	struct node_findings f = node_findings_decode(change->peer, body, change->mem);
	CLEANUP(json_decref) json_t *before = node_findings_encode(&f);
	CLEANUP(json_decref) json_t *after = NULL;

	if (change->peer == change->news->peer)
		take_own(&f, change->news, change->mem);
	else
		take_mirrored(&f, change->news);
	after = node_findings_encode(&f);
	return json_equal(before, after) ? NULL : TAKE(after);
}

static enum doc_step apply(void *change, struct doc_edit *edit)
{
	CLEANUP(json_decref) json_t *body = changed_body(change, edit->body);

	if (!body)
		return DOC_KEEP;
	json_object_clear(edit->body);
	json_object_update(edit->body, body);
	return DOC_PUT;
}

/* The listing spares a compare-and-set for each document that needs no change. */
static bool update(const struct documents *docs, const json_t *listed, struct change change,
		   struct err *err)
{
	const char *key = key_of(change.peer, change.mem);
	CLEANUP(json_decref) json_t *body = changed_body(&change, json_object_get(listed, key));

	return !body || documents_edit(docs, name_of(key), apply, &change, err);
}

/* A comparison ignores a sharer that has no document, as it does one that was removed. */
static bool introduce_sharers(const struct documents *docs, const json_t *listed,
			      const struct sharers *sharers, struct arena *mem, struct err *err)
{
	CLEANUP(json_decref) json_t *empty = json_object();
	bool created;

	for (size_t i = 0; i < sharers->n; i++) {
		const char *key = key_of(sharers->peers[i], mem);

		if (!json_object_get(listed, key) &&
		    !documents_create(docs, name_of(key), empty, 0, &created, err))
			return false;
	}
	return true;
}

bool node_findings_save(const struct documents *docs, const struct node_findings *findings,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *listed = NULL;
	struct change change = { .news = findings, .peer = findings->peer, .mem = mem };
	const char *key;
	json_t *body;

	if (!documents_list(docs, name_of(""), NODES_MAX, &listed, err) ||
	    !introduce_sharers(docs, listed, &findings->sharers, mem, err) ||
	    !update(docs, listed, change, err))
		return false;
	for (size_t i = 0; i < findings->n_gaps; i++) {
		change.peer = findings->gaps[i].peer;
		if (!update(docs, listed, change, err))
			return false;
	}
	json_object_foreach(listed, key, body)
	{
		change.peer = (uint32_t)strtoul(key, NULL, 10);
		if (change.peer == findings->peer || gap_to(findings, change.peer))
			continue;
		if (json_array_size(json_object_get(body, "gaps")) == 0)
			continue;
		if (!update(docs, listed, change, err))
			return false;
	}
	return true;
}

static enum doc_step dismiss(void *ctx, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct node_findings *news = ctx;
	struct node_findings f = node_findings_decode(news->peer, edit->body, mem);
	CLEANUP(json_decref) json_t *body = NULL;

	f.dismissed.checks |= news->dismissed.checks;
	if (news->dismissed.corrupt_blocks > 0)
		f.dismissed.corrupt_blocks = news->dismissed.corrupt_blocks;
	body = node_findings_encode(&f);
	json_object_update(edit->body, body);
	return DOC_PUT;
}

bool node_findings_dismiss(const struct documents *docs, uint32_t peer, struct node_dismissed more,
			   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct node_findings news = { .peer = peer, .dismissed = more };

	return documents_edit(docs, name_of(key_of(peer, mem)), dismiss, &news, err);
}

struct slice other_store_unacknowledged(struct slice ids, const json_t *acknowledged)
{
	while (ids.len > 0) {
		const struct slice id = slice_cut(&ids, ' ');

		if (!json_object_getn(acknowledged, (const char *)id.ptr, id.len))
			return id;
	}
	return SLICE_LIT("");
}

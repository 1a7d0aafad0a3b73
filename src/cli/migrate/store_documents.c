/* Moves the documents of a store by the rules of their kinds. */
#include <inttypes.h>
#include <stdlib.h>

#include "cli/migrate/store_move.h"
#include "service/access/access.h"
#include "service/access/link_keys.h"
#include "service/billing/accounts.h"
#include "service/fields.h"
#include "service/node_checks.h"
#include "service/scrub_state.h"

static json_t *body_of(const struct document *doc)
{
	return json_loadb((const char *)doc->body.ptr, doc->body.len, 0, NULL);
}

/* Empty for a document of no owner, of all owners, or of a webhook. */
static struct slice owner_of(const struct document_schema *schema, const struct document *doc,
			     struct arena *mem)
{
	CLEANUP(json) json_t *body = schema->owner == DOC_OWNER_BODY ? body_of(doc) : NULL;
	struct slice key = doc->key, owner = { 0 };

	if (schema->owner == DOC_OWNER_SCOPE)
		owner = doc->scope;
	else if (schema->owner == DOC_OWNER_KEY)
		owner = key;
	else if (schema->owner == DOC_OWNER_KEY_PREFIX)
		owner = slice_cut(&key, ' ');
	else if (body)
		owner = arena_copy(mem, doc_text(body, "owner"));
	return slice_eq(owner, ALL_OWNERS) ? (struct slice){ 0 } : owner;
}

static void hold(json_t *names, struct slice name)
{
	json_object_setn_new(names, (const char *)name.ptr, name.len, json_true());
}

static void stays_behind(struct store_move *s, const struct document *doc, const char *why,
			 struct arena *mem)
{
	const struct document_schema *schema = document_schema_find(doc->kind);
	const enum document_kind kind = document_kind_of(schema);
	const char *what = arena_printf(mem, "%s %.*s/%.*s", schema->name, SLICE_FMT(doc->scope),
					SLICE_FMT(doc->key));

	if (kind == DOCUMENT_WORKER_BINDING) {
		migration_warns(s->m, what,
				"the node keeps the worker credential that it has here");
		return;
	}
	migration_differs(s->m, what, why);
	if (move_restricts(kind))
		hold(schema->owner == DOC_OWNER_SCOPE ? s->held_owners : s->held_subjects,
		     doc->scope);
}

static void on_copied(struct store_move *s, const void *doc, enum row_outcome was,
		      struct arena *mem)
{
	if (was == ROW_DIFFERENT)
		stays_behind(s, doc, "exists in Pinfold with other contents, which were kept", mem);
	else if (was == ROW_UNREADABLE)
		stays_behind(s, doc, "the server cannot decrypt it; give it the source's secrets",
			     mem);
	else if (was == ROW_MISSING && s->m->mode == MIGRATION_VERIFY)
		stays_behind(s, doc, "missing in Pinfold", mem);
}

static void on_required(struct store_move *s, const void *doc, enum row_outcome was,
			struct arena *mem)
{
	if (was == ROW_MISSING)
		stays_behind(s, doc,
			     "not copied, because it would apply to the server's own pins too",
			     mem);
	else
		on_copied(s, doc, was, mem);
}

static void on_held(struct store_move *s, const void *doc, enum row_outcome was, struct arena *mem)
{
	if (was == ROW_MISSING)
		stays_behind(s, doc, "not copied, because one of its restrictions was not", mem);
	else
		on_copied(s, doc, was, mem);
}

static void leave(struct store_move *s, enum document_kind kind, const struct document *doc)
{
	CLEANUP(json) json_t *body = kind == DOCUMENT_BILLING_ACCOUNT ? body_of(doc) : NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct account account;
	struct err ignored;

	s->left[kind]++;
	if (body && (!account_decode(body, mem, &account, &ignored) ||
		     account.debt.stage >= DEBT_RESTRICTED))
		hold(s->held_owners, doc->scope);
}

/* False if the server does not have the node. */
static bool renumber(const struct store_move *s, struct document *doc, struct arena *mem)
{
	uint32_t peer_no = store_move_peer_no(
		s, (uint32_t)strtoul((const char *)arena_copy(mem, doc->scope).ptr, NULL, 10));

	doc->scope = slice_str(arena_printf(mem, "%" PRIu32, peer_no));
	return peer_no != 0;
}

static bool is_held_role(const struct store_move *s, enum document_kind kind,
			 const struct document *doc)
{
	if (kind == DOCUMENT_GRANT)
		return store_move_holds(s, doc->key, doc->scope) ||
		       (slice_eq(doc->key, ALL_OWNERS) && json_object_size(s->held_owners) > 0);
	return kind == DOCUMENT_MEMBER &&
	       (store_move_holds(s, doc->scope, doc->key) ||
		(slice_eq(doc->scope, ALL_OWNERS) && json_object_size(s->held_owners) > 0));
}

struct pass {
	struct store_move *s;
	enum move_step step;
	struct row_batch add, replace, require, held;
};

static enum exit_code on_document(void *ctx, const void *row, struct arena *mem)
{
	struct document doc = *(const struct document *)row;
	const struct document_schema *schema = document_schema_find(doc.kind);
	struct pass *p = ctx;
	struct store_move *s = p->s;
	enum document_kind kind;
	struct move_rule rule;

	if (!schema && p->step == STEP_LEDGER) {
		migration_differs(
			s->m, arena_printf(mem, "%.*s", SLICE_FMT(doc.kind)),
			"not copied, because only a newer release knows this kind of document");
		hold(s->held_owners, ALL_OWNERS);
	}
	if (!schema || (doc.expires_at != 0 && doc.expires_at <= clock_wall_us(&s->from->clock)))
		return EXIT_DONE;
	kind = document_kind_of(schema);
	rule = move_rule_of(&s->move, kind, owner_of(schema, &doc, mem), s->stale);
	if (rule.step != p->step || rule.action == MOVE_SKIP ||
	    (schema->migration == DOC_MIGRATE_RENUMBER && !renumber(s, &doc, mem)))
		return EXIT_DONE;
	if (rule.action == MOVE_LEAVE) {
		leave(s, kind, &doc);
		return EXIT_DONE;
	}
	if (is_held_role(s, kind, &doc))
		return row_batch_add(&p->held, &doc);
	return row_batch_add(rule.action == MOVE_REQUIRE   ? &p->require
			     : rule.action == MOVE_REPLACE ? &p->replace
							   : &p->add,
			     &doc);
}

static enum exit_code add_link_keys(struct pass *p)
{
	const struct store_move *s = p->s;
	struct document docs[LINK_KEYS];
	enum exit_code code = EXIT_DONE;

	link_keys_export(s->keys, store_id(s->from->store), s->move.started_at, s->m->in->mem,
			 docs);
	for (size_t i = 0; i < LINK_KEYS && !code; i++)
		code = on_document(p, &docs[i], s->m->in->mem);
	return code;
}

/* A backup lacks the newest pins of its store. */
static bool takes_all_pins(const struct store_move *s)
{
	return s->m->mode == MIGRATION_IMPORT && s->m->take && !s->stale;
}

/* The nodes keep the pins that have the source's name, and the last inventory check has taken them for a stranger's. */
static enum exit_code acknowledge_source(struct pass *p)
{
	const struct doc_name name = other_store_name(slice_str(store_id(p->s->from->store)));
	const struct document doc = { .kind = slice_str(document_schema(name.kind)->name),
				      .scope = name.scope,
				      .key = name.key,
				      .body = SLICE_LIT("{}") };

	return row_batch_add(&p->add, &doc);
}

enum exit_code store_move_documents(struct store_move *s, enum move_step step)
{
	struct pass p = { s,
			  step,
			  { s, TABLE_DOCUMENTS, true, false, on_copied },
			  { s, TABLE_DOCUMENTS, true, true, on_copied },
			  { s, TABLE_DOCUMENTS, false, false, on_required },
			  { s, TABLE_DOCUMENTS, false, false, on_held } };
	enum exit_code code = each_source_row(s, TABLE_DOCUMENTS, on_document, &p);

	if (!code && s->move.whole && !s->stale)
		code = add_link_keys(&p);
	if (!code && step == STEP_ROLES && takes_all_pins(s))
		code = acknowledge_source(&p);
	code = row_batch_end(&p.add, code);
	code = row_batch_end(&p.replace, code);
	code = row_batch_end(&p.require, code);
	return row_batch_end(&p.held, code);
}

static uint64_t dismissed_corrupt_blocks(const struct node_findings *all, size_t n,
					 uint32_t peer_no)
{
	for (size_t i = 0; i < n; i++)
		if (all[i].peer == peer_no)
			return all[i].dismissed.corrupt_blocks;
	return 0;
}

enum exit_code store_move_report_corrupt_blocks(struct store_move *s)
{
	const struct documents docs = { .store = s->from->store, .clock = &s->from->clock };
	struct arena *mem = s->m->in->mem;
	struct node_findings *findings;
	struct err err;
	size_t n;

	if (!node_findings_list(&docs, mem, &findings, &n, &err))
		return offline_failed(&err);
	for (const struct peer_row *peer = s->peers; peer < s->peers + s->n_peers; peer++) {
		struct scrub_state scrub;

		if (peer->wish == PEER_FORGOTTEN)
			continue;
		if (!scrub_state_load(&docs, peer->peer_no, &scrub, &err))
			return offline_failed(&err);
		if (scrub.corrupt_blocks == 0 ||
		    scrub.corrupt_blocks == dismissed_corrupt_blocks(findings, n, peer->peer_no))
			continue;
		migration_warns(s->m, arena_printf(mem, "node %.*s", SLICE_FMT(peer->peer_id)),
				arena_printf(mem,
					     "corrupt blocks found: %" PRIu64
					     "; check its disk and "
					     "its memory, because this server counts from zero",
					     scrub.corrupt_blocks));
	}
	return EXIT_DONE;
}

void store_move_report_left(struct store_move *s)
{
	struct arena *mem = s->m->in->mem;
	const char *rest = "";

	if (s->move.whole)
		return;
	if (s->folder.name)
		migration_warns(
			s->m, "off-site copy",
			arena_printf(mem,
				     "its files stay behind in the folder %s, and this server "
				     "writes the content again; delete that folder when "
				     "`pinfold offsite sync` has succeeded",
				     s->folder.name));
	if (s->left[DOCUMENT_INVOICE] > 0)
		migration_differs(
			s->m, arena_printf(mem, "%" PRIu64 " invoices", s->left[DOCUMENT_INVOICE]),
			"not copied, because a ledger moves only into an empty store");
	for (enum document_kind kind = 0; kind < DOCUMENT_KINDS; kind++)
		if (s->left[kind] > 0 && kind != DOCUMENT_INVOICE)
			rest = arena_printf(mem, "%s, %s (%" PRIu64 ")", rest,
					    document_schema(kind)->name, s->left[kind]);
	migration_warns(
		s->m, "not merged",
		arena_printf(mem,
			     "the audit log, usage events, webhook logs, removed pins, links%s",
			     rest));
}

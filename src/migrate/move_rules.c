#include "migrate/move_rules.h"

bool move_is_work_in_progress(enum document_kind kind)
{
	return kind == DOCUMENT_OPEN_INVOICE || kind == DOCUMENT_METERING ||
	       kind == DOCUMENT_UNCLOSED_MONTH || kind == DOCUMENT_EVM_SCAN ||
	       kind == DOCUMENT_WEBHOOK_QUEUE || kind == DOCUMENT_WEBHOOK_EXPIRY ||
	       kind == DOCUMENT_FOLLOW || document_schema(kind)->backup == DOC_BACKUP_DISCARD;
}

static bool needs_empty_store(enum document_kind kind)
{
	const enum document_migration migration = document_schema(kind)->migration;

	return migration == DOC_MIGRATE_LEDGER || migration == DOC_MIGRATE_WHOLE_STORE;
}

static enum move_step step_of(enum document_kind kind)
{
	if (kind == DOCUMENT_GRANT || kind == DOCUMENT_MEMBER || kind == DOCUMENT_DEFAULT_OWNER)
		return STEP_ROLES;
	if (kind == DOCUMENT_WEBHOOK || move_is_work_in_progress(kind))
		return STEP_QUEUES;
	return needs_empty_store(kind) ? STEP_LEDGER : STEP_RESTRICTIONS;
}

static bool is_store_wide(enum document_kind kind, struct slice owner)
{
	return kind == DOCUMENT_PRICE ||
	       (owner.len == 0 && (kind == DOCUMENT_POLICY || kind == DOCUMENT_WEBHOOK));
}

static enum move_action action_of(const struct move *move, enum document_kind kind,
				  struct slice owner, bool stale)
{
	const struct document_schema *schema = document_schema(kind);
	const enum move_stage last =
		step_of(kind) == STEP_LEDGER ? STAGE_BEGUN : STAGE_LEDGER_MOVED;

	if (schema->migration == DOC_MIGRATE_LOCAL ||
	    (stale && schema->backup == DOC_BACKUP_DISCARD))
		return MOVE_SKIP;
	if (!move->whole && (needs_empty_store(kind) || kind == DOCUMENT_WEBHOOK_QUEUE))
		return MOVE_LEAVE;
	if (!move->whole)
		return is_store_wide(kind, owner) ? MOVE_REQUIRE : MOVE_ADD;
	if (needs_empty_store(kind) && move->stage <= last)
		return MOVE_REPLACE;
	if (kind == DOCUMENT_STORAGE_USAGE_CURSOR ||
	    (move_is_work_in_progress(kind) && move->stage >= STAGE_COMPLETE))
		return MOVE_SKIP;
	return MOVE_ADD;
}

struct move_rule move_rule_of(const struct move *move, enum document_kind kind, struct slice owner,
			      bool stale)
{
	return (struct move_rule){ step_of(kind), action_of(move, kind, owner, stale) };
}

bool move_restricts(enum document_kind kind)
{
	return document_schema(kind)->backup == DOC_BACKUP_REVIEW && !needs_empty_store(kind) &&
	       kind != DOCUMENT_WEBHOOK && kind != DOCUMENT_WORKER_BINDING &&
	       kind != DOCUMENT_MEMBER;
}

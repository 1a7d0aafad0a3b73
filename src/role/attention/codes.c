#include "role/attention/codes.h"

#include <assert.h>

static const struct attention_kind kinds[ATTENTION_CODES] = {
	[ATTENTION_PINS_LOST] = {
		.name = "pins_lost",
		.severity = SEVERITY_CRITICAL,
		.one = "pin is lost: no whole copy is left.",
		.many = "pins are lost: no whole copy is left.",
		.command = "pinfold pin ls --lost --all-owners",
		.own_command = "pinfold pin ls --lost",
	},
	[ATTENTION_PINS_UNAVAILABLE] = {
		.name = "pins_unavailable",
		.severity = SEVERITY_CRITICAL,
		.one = "pin is unavailable: every whole copy is on a node that is down.",
		.many = "pins are unavailable: every whole copy is on a node that is down.",
		.command = "pinfold peer ls",
	},
	[ATTENTION_STORE_READ_ONLY] = {
		.name = "store_read_only",
		.severity = SEVERITY_CRITICAL,
		.one = "The store is read-only, so every change is refused.",
		.command = "pinfold store check",
	},
	[ATTENTION_CHECKS_FAILED] = {
		.name = "checks_failed",
		.severity = SEVERITY_WARNING,
		.one = "check has failed, so this list may be incomplete or out of date.",
		.many = "checks have failed, so this list may be incomplete or out of date.",
		.command = "pinfold store check",
	},
	[ATTENTION_PINS_DAMAGED] = {
		.name = "pins_damaged",
		.severity = SEVERITY_WARNING,
		.one = "pin has a damaged copy that is not repaired yet.",
		.many = "pins have a damaged copy that is not repaired yet.",
		.command = "pinfold pin get ID --owner OWNER",
		.own_command = "pinfold pin get ID",
	},
	[ATTENTION_PINS_UNCHECKED] = {
		.name = "pins_unchecked",
		.severity = SEVERITY_WARNING,
		.one = "pin has a copy that could not be checked.",
		.many = "pins have a copy that could not be checked.",
		.command = "pinfold pin verify ID --owner OWNER --wait",
		.own_command = "pinfold pin verify ID --wait",
	},
	[ATTENTION_RESTORE_MODE] = {
		.name = "restore_mode",
		.severity = SEVERITY_WARNING,
		.one = "The store was restored from a backup. No copy is unpinned, no pin expires and no old record is deleted until you resume.",
		.command = "pinfold resume",
	},
	[ATTENTION_CLOCK_IN_DOUBT] = {
		.name = "clock_in_doubt",
		.severity = SEVERITY_WARNING,
		.one = "The server's clock is far from the last time that the store saw. Correct the clock or, if it is right, resume.",
		.command = "pinfold resume",
	},
	[ATTENTION_BILLING_PAUSED] = {
		.name = "billing_paused",
		.severity = SEVERITY_WARNING,
		.one = "Billing is paused since a restore: no invoice is issued or sent, and no debt is collected.",
		.command = "pinfold resume",
	},
	[ATTENTION_COPIES_HELD_BACK] = {
		.name = "copies_held_back",
		.severity = SEVERITY_WARNING,
		.one = "surplus copy is held back, because removing it exceeds the safety limit or the store was restored. `pinfold drift --held-back` lists it.",
		.many = "surplus copies are held back, because removing them exceeds the safety limit or the store was restored. `pinfold drift --held-back` lists them.",
		.command = "pinfold resume",
	},
	[ATTENTION_LOST_FOUND] = {
		.name = "lost_found",
		.severity = SEVERITY_WARNING,
		.one = "CID was found on the nodes without a record, and only lost+found keeps it. Pin it for its owner, or remove the entry.",
		.many = "CIDs were found on the nodes without a record, and only lost+found keeps them. Pin them for their owners, or remove the entries.",
		.command = "pinfold pin ls --owner lost+found",
	},
	[ATTENTION_NODES_DOWN] = {
		.name = "nodes_down",
		.severity = SEVERITY_WARNING,
		.one = "node is down.",
		.many = "nodes are down.",
		.command = "pinfold peer ls",
	},
	[ATTENTION_NODES_FULL] = {
		.name = "nodes_full",
		.severity = SEVERITY_WARNING,
		.one = "node is full or nearly full. Collect its garbage, give it more space or add a node.",
		.many = "nodes are full or nearly full. Collect their garbage, give them more space or add nodes.",
		.command = "pinfold peer gc PEER",
	},
	[ATTENTION_NODES_CANNOT_CONNECT] = {
		.name = "nodes_cannot_connect",
		.severity = SEVERITY_WARNING,
		.one = "node cannot connect to another node.",
		.many = "nodes cannot connect to another node.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_CLONED] = {
		.name = "nodes_cloned",
		.severity = SEVERITY_WARNING,
		.one = "node has the same peer ID as another repository.",
		.many = "nodes have the same peer ID as another repository.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_IMPORT_DIFFERS] = {
		.name = "nodes_import_differs",
		.severity = SEVERITY_WARNING,
		.one = "node gives an upload another CID than other nodes do.",
		.many = "nodes give an upload another CID than other nodes do.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_REFUSE_COMMANDS] = {
		.name = "nodes_refuse_commands",
		.severity = SEVERITY_WARNING,
		.one = "node refuses calls that Pinfold needs.",
		.many = "nodes refuse calls that Pinfold needs.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_GATEWAY_LIMITED] = {
		.name = "nodes_gateway_limited",
		.severity = SEVERITY_WARNING,
		.one = "node cannot serve files to the gateway.",
		.many = "nodes cannot serve files to the gateway.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_HASH_ON_READ_OFF] = {
		.name = "nodes_hash_on_read_off",
		.severity = SEVERITY_WARNING,
		.one = "node may serve corrupt blocks, because Datastore.HashOnRead is off.",
		.many = "nodes may serve corrupt blocks, because Datastore.HashOnRead is off.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_DEFAULT_STORAGE_MAX] = {
		.name = "nodes_default_storage_max",
		.severity = SEVERITY_WARNING,
		.one = "node still has Kubo's default Datastore.StorageMax of 10 GB.",
		.many = "nodes still have Kubo's default Datastore.StorageMax of 10 GB.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_OWN_GC] = {
		.name = "nodes_own_gc",
		.severity = SEVERITY_WARNING,
		.one = "node collects garbage by itself.",
		.many = "nodes collect garbage by themselves.",
		.command = "pinfold peer check",
	},
	[ATTENTION_NODES_OUTDATED] = {
		.name = "nodes_outdated",
		.severity = SEVERITY_WARNING,
		.one = "node runs a version of Kubo with known vulnerabilities.",
		.many = "nodes run a version of Kubo with known vulnerabilities.",
		.command = "pinfold peer check",
	},
	[ATTENTION_DRAINS_STALLED] = {
		.name = "drains_stalled",
		.severity = SEVERITY_WARNING,
		.one = "node cannot finish its drain.",
		.many = "nodes cannot finish their drain.",
		.command = "pinfold peer drain PEER --wait",
	},
	[ATTENTION_BACKUP_OLD] = {
		.name = "backup_old",
		.severity = SEVERITY_WARNING,
		.one = "The store has no backup from the last 26 hours.",
		.command = "pinfold store backup DIR",
	},
	[ATTENTION_OWNERS_SUSPENDED] = {
		.name = "owners_suspended",
		.severity = SEVERITY_WARNING,
		.one = "owner is suspended.",
		.many = "owners are suspended.",
		.command = "pinfold owner ls",
		.own = "This owner is suspended. Ask the operator of the service to enable it.",
		.own_command = "pinfold usage",
		.tenants_matter = true,
	},
	[ATTENTION_INVOICES_OVERDUE] = {
		.name = "invoices_overdue",
		.severity = SEVERITY_WARNING,
		.one = "invoice is overdue.",
		.many = "invoices are overdue.",
		.command = "pinfold account ls --status overdue",
		.own_command = "pinfold invoice ls --status past_due",
		.tenants_matter = true,
	},
	[ATTENTION_QUOTA_REACHED] = {
		.name = "quota_reached",
		.severity = SEVERITY_WARNING,
		.one = "owner has reached its quota, so its new pins are refused.",
		.many = "owners have reached their quota, so their new pins are refused.",
		.command = "pinfold owner ls",
		.own = "This owner has reached its quota, so new pins are refused. Remove pins, or ask for a larger quota.",
		.own_command = "pinfold pin ls",
		.tenants_matter = true,
	},
	[ATTENTION_PINS_FAILED] = {
		.name = "pins_failed",
		.severity = SEVERITY_WARNING,
		.one = "pin has failed.",
		.many = "pins have failed.",
		.command = "pinfold pin ls --status failed --all-owners",
		.own_command = "pinfold pin ls --status failed",
		.tenants_matter = true,
	},
	[ATTENTION_WEBHOOKS_DISABLED] = {
		.name = "webhooks_disabled",
		.severity = SEVERITY_WARNING,
		.one = "webhook is disabled, because its receiver answered 410. Its events are kept for 30 days.",
		.many = "webhooks are disabled, because their receivers answered 410. Their events are kept for 30 days.",
		.command = "pinfold webhook test ID",
		.tenants_matter = true,
	},
	[ATTENTION_WEBHOOKS_FAILING] = {
		.name = "webhooks_failing",
		.severity = SEVERITY_WARNING,
		.one = "webhook keeps failing.",
		.many = "webhooks keep failing.",
		.command = "pinfold webhook log ID",
		.tenants_matter = true,
	},
	[ATTENTION_FOLLOWS_STUCK] = {
		.name = "follows_stuck",
		.severity = SEVERITY_WARNING,
		.one = "followed name gets no new versions.",
		.many = "followed names get no new versions.",
		.command = "pinfold follow ls --owner OWNER",
		.own_command = "pinfold follow ls",
		.tenants_matter = true,
	},
	[ATTENTION_BACKLOG] = {
		.name = "backlog",
		.severity = SEVERITY_INFO,
		.one = "copy is waiting to be pinned.",
		.many = "copies are waiting to be pinned.",
		.command = "pinfold drift",
	},
};

const struct attention_kind *attention_kind(enum attention_code code)
{
	assert(code < ATTENTION_CODES);
	return &kinds[code];
}

const char *severity_name(enum severity severity)
{
	static const char *const names[SEVERITIES] = { "info", "warning", "critical" };

	assert(severity < SEVERITIES);
	return names[severity];
}

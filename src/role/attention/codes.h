/* codes.h -- the table of everything that can need a person's attention (rule R19).  Pure. */
#pragma once

#include <stdbool.h>

enum severity { SEVERITY_INFO, SEVERITY_WARNING, SEVERITY_CRITICAL, SEVERITIES };

/* "info", "warning" or "critical". */
const char *severity_name(enum severity severity);

/* Items of one severity are shown in this order.  Only the names are part of the API. */
enum attention_code {
	ATTENTION_PINS_LOST,
	ATTENTION_PINS_UNAVAILABLE,
	ATTENTION_STORE_READ_ONLY,
	ATTENTION_CHECKS_FAILED,
	ATTENTION_NODES_LOST_PINS,
	ATTENTION_PINS_DAMAGED,
	ATTENTION_PINS_SHORT_OF_NODES,
	ATTENTION_PINS_UNCHECKED,
	ATTENTION_RESTORE_MODE,
	ATTENTION_CLOCK_IN_DOUBT,
	ATTENTION_BILLING_PAUSED,
	ATTENTION_COPIES_HELD_BACK,
	ATTENTION_LOST_FOUND_DENIED,
	ATTENTION_LOST_FOUND,
	ATTENTION_NODES_DOWN,
	ATTENTION_NODES_FULL,
	ATTENTION_NODES_COLLECTABLE,
	ATTENTION_NODES_CANNOT_CONNECT,
	ATTENTION_NODES_CLONED,
	ATTENTION_NODES_IMPORT_DIFFERS,
	ATTENTION_NODES_REFUSE_COMMANDS,
	ATTENTION_NODES_GATEWAY_LIMITED,
	ATTENTION_NODES_HASH_ON_READ_OFF,
	ATTENTION_NODES_DEFAULT_STORAGE_MAX,
	ATTENTION_NODES_OWN_GC,
	ATTENTION_NODES_OUTDATED,
	ATTENTION_OPT_OUTS_EXPOSED,
	ATTENTION_DRAINS_STALLED,
	ATTENTION_BACKUP_OLD,
	ATTENTION_DATABASE_NOT_DURABLE,
	ATTENTION_DATABASE_UNCHECKED,
	ATTENTION_DATABASE_TOMBSTONE_GC,
	ATTENTION_DATABASE_TOMBSTONES,
	ATTENTION_TRANSFERS_UNMATCHED,
	ATTENTION_USAGE_UNBILLED,
	ATTENTION_MAIL_FAILING,
	ATTENTION_NOTICES_WAITING,
	ATTENTION_TRANSFERS_DUST,
	ATTENTION_OWNERS_SUSPENDED,
	ATTENTION_INVOICES_OVERDUE,
	ATTENTION_QUOTA_REACHED,
	ATTENTION_TRAFFIC_CAP_REACHED,
	ATTENTION_PINS_FAILED,
	ATTENTION_UNFINISHED_AT_RISK,
	ATTENTION_WEBHOOKS_DISABLED,
	ATTENTION_WEBHOOKS_FAILING,
	ATTENTION_FOLLOWS_STUCK,
	ATTENTION_BACKLOG,
	ATTENTION_CODES
};

struct attention_kind {
	const char *name; /* it never changes */
	/* The sentence after a count of 1 and of more.  Without `many`, `one` is the whole sentence. */
	const char *one, *many;
	const char *command; /* that helps an operator */

	/* For a tenant, where they differ.  `own` is a whole sentence. */
	const char *own, *own_command;

	enum severity severity;
	/* A tenant can cause it at will, so for an operator it is only information. */
	bool tenants_matter;
	bool needs_admin; /* `command` reads what belongs to owners, which the role operator may not */
};

/* The row of a code. */
const struct attention_kind *attention_kind(enum attention_code code);

#include "store/document_kinds.h"

#include <assert.h>

#include "billing/codec.h"
#include "billing/price_history.h"
#include "records/follow_record.h"
#include "records/job_record.h"
#include "records/open_invoice_record.h"
#include "records/scrub_record.h"
#include "records/traffic_record.h"
#include "records/transfer_record.h"
#include "records/unbilled_record.h"
#include "records/webhook_record.h"

/* The tables here only describe fields.  The other kinds have the table that their codec uses. */

static const struct field no_fields[] = { { NULL } };

static const struct field grant_fields[] = {
	{ "roles", "The names of the roles." },
	{ NULL },
};

static const struct field default_owner_fields[] = {
	{ "owner", "The owner that a sign-in acts for unless it names one." },
	{ NULL },
};

static const struct field policy_fields[] = {
	{ "rules", "The rules, each with `id`, `actions`, `when` and `require`." },
	{ "max_replicas", "The highest replica count of a pin." },
	{ "max_ttl", "The longest lifetime of a pin." },
	{ "max_priority", "The highest priority of a pin." },
	{ "allow_cids", "The CIDs that may be pinned." },
	{ "allow_zones", "The zones that a pin may name." },
	{ "allow_networks", "The networks from which calls are accepted." },
	{ NULL },
};

static const struct field session_fields[] = {
	{ "id", "The session id; in a link, that of the session that created it, if any." },
	{ "hash", "The SHA-256 of the secret, in hex." },
	{ "subject", "Who signed in." },
	{ "owner", "The default owner." },
	{ "key_id", "The API key that was used to sign in, if any." },
	{ "method", "How the subject authenticated, as an `enum auth_method`." },
	{ "roles", "The roles that the credential carried for the default owner, as a bit set." },
	{ "global_roles", "The roles that it carried for all owners, as a bit set." },
	{ "scopes", "The scopes of the API key, as a bit set." },
	{ "needs_mfa", "Whether a second factor is required." },
	{ "mfa_at", "The time of the last second factor, or 0." },
	{ "created_at", "The time of creation." },
	{ "expires_at", "The time at which the credential expires." },
	{ "parent", "The id of the session that it was made from, if any." },
	{ "issued_at", "The time at which its access token was issued, or its subject signed in." },
	{ "key_rotation",
	  "The end of the key's last overlap at that time, or -1 for its old secret." },
	{ "key_secret", "A fingerprint of the stored hash of the secret that was used." },
	{ "replaced", "True if it can no longer be used, but its descendants can." },
	{ NULL },
};

static const struct field revocation_fields[] = {
	{ "before", "Access tokens and sessions from before this time are refused." },
	{ NULL },
};

static const struct field totp_fields[] = {
	{ "secret", "The encrypted TOTP secret." },
	{ "key_version",
	  "The version of the key that encrypted it; 0 is derived from the store's pepper." },
	{ "enabled", "True once a code has confirmed the enrolment." },
	{ "recovery", "An object whose names are the SHA-256 of each unused recovery code." },
	{ "last_step", "The time step of the last accepted code." },
	{ "failures", "The number of wrong codes since then." },
	{ "locked_until", "The time until which all codes are refused." },
	{ NULL },
};

static const struct field worker_binding_fields[] = {
	{ "credential", "`key:ID` or `cert:NAME`." },
	{ NULL },
};

static const struct field audit_key_fields[] = {
	{ "earlier", "Keys from other stores, whose records were migrated into this one." },
	{ "key", "32 bytes in hex." },
	{ NULL },
};

static const struct field audit_horizon_fields[] = {
	{ "at", "The time before which records have been deleted." },
	{ "signed_at", "The time of the checkpoint whose `horizon` signs it." },
	{ "lost_before", "The time up to which a wrong clock deleted records early, or 0." },
	{ NULL },
};

static const struct field leftovers_fields[] = {
	{ "owners", "The bytes of failed fetches and uploads, by owner." },
	{ "removed", "The bytes of removed pins, by owner." },
	{ NULL },
};

static const struct field node_checks_fields[] = {
	{ "checked_at", "When all checks last ran, in microseconds." },
	{ "results", "By check: `verdict`, `detail` and `remedy`." },
	{ "import", "The node's settings that decide the CID of an upload." },
	{ "gaps", "The nodes that it cannot connect to: `peer` and `reason`." },
	{ "relayed", "Whether the server relays copies between these nodes." },
	{ NULL },
};

static const struct field drain_fields[] = { { NULL } };

static const struct field other_store_fields[] = { { NULL } };

static const struct field gateway_default_fields[] = {
	{ "published", "If false, a new pin opts out of the gateway unless it says otherwise." },
	{ NULL },
};

static const struct field holds_fields[] = {
	{ "epoch", "The value of the setting `restored` at the last restore, or 0." },
	{ "cleaned", "The last epoch whose restored sessions and links were deleted." },
	{ "billing_paused", "True from the restore of a store that bills until it is resumed." },
	{ "checked", "The peers whose inventory was checked in this epoch: a bitmap in hex, "
		     "lowest number and lowest bit first." },
	{ "released_epoch", "The last epoch whose listed entries of `lost+found` were released." },
	{ "resumed_at", "When restore mode last ended; absent before that." },
	{ "seen_at", "The last trusted time." },
	{ "expiry_seen_at", "The same for expiry, which an independent clock can confirm." },
	{ "max_gap", "`clock.max_gap` in microseconds." },
	{ NULL },
};

static const struct field metering_fields[] = {
	{ "open_month", "The first day number that the monthly run has not invoiced." },
	{ "rolled_up_on", "The day number of the last complete daily run." },
	{ "clock_doubted", "True if usage events may lie in the future." },
	{ "prices_dated_from", "The day number from which the effective date also decides among an "
			       "earlier release's versions." },
	{ NULL },
};

static const struct field opening_balance_fields[] = {
	{ "bytes", "The logical bytes, as a decimal string." },
	{ "replica_bytes", "The bytes of all copies, as a decimal string." },
	{ "at", "The time of the measurement. Earlier usage events do not count." },
	{ NULL },
};

static const struct field owner_price_fields[] = {
	{ "price", "The name of the price." },
	{ NULL },
};

static const struct field storage_usage_fields[] = {
	{ "bytes", "The logical bytes at the end of the day." },
	{ "replica_bytes", "The bytes of all copies at the end of the day." },
	{ "byte_seconds", "The logical bytes, summed over the seconds of the day." },
	{ "replica_byte_seconds", "The same for all copies." },
	{ NULL },
};

static const struct field storage_usage_cursor_fields[] = {
	{ "day", "The first day number without a rollup." },
	{ "bytes", "The logical bytes at the start of that day, as a decimal string." },
	{ "replica_bytes", "The same for all copies." },
	{ "read_from", "The day number from which usage events are read again." },
	{ NULL },
};

static const struct field cluster_fill_fields[] = {
	{ "percent", "The used share of their capacity, from 0 to 100." },
	{ NULL },
};

static const struct field webhook_mark_fields[] = {
	{ "since", "The time from which changes of pins may be missing." },
	{ "at", "The time of the last renewal." },
	{ NULL },
};

static const struct field usage_balance_fields[] = {
	{ "bytes", "The logical bytes, as a decimal string." },
	{ "replica_bytes", "The same for all copies." },
	{ "unmetered", "The owner's pin totals less its metered bytes, when this was stored." },
	{ "read_from", "The day number from which usage events are read again." },
	{ NULL },
};

static const struct field serial_counter_fields[] = {
	{ "last", "The serial number." },
	{ "owner", "The owner of the invoice that has it." },
	{ "number", "The number of that invoice." },
	{ NULL },
};

static const struct field serial_fields[] = {
	{ "owner", "The owner of the invoice." },
	{ "number", "Its number." },
	{ NULL },
};

static const struct field removed_pin_fields[] = {
	{ "removed", "The time of the removal, in RFC 3339." },
	{ "pin", "A request that creates it again." },
	{ NULL },
};

static const struct field reconciliation_fields[] = {
	{ "phase", "What is being compared, or `done` or `failed`." },
	{ "epoch", "The restore that it belongs to." },
	{ "revision", "The number of writes." },
	{ "checked", "The number of invoices so far." },
	{ "cursor", "The position within the phase." },
	{ "error", "Why it failed." },
	{ "findings", "Each with `owner`, `number` and `finding`." },
	{ NULL },
};

static const struct field evm_scan_fields[] = {
	{ "watches", "Each with a recipient `to`, a `token` and its decimal `places`." },
	{ "next", "The next block of the current pass." },
	{ "reached", "The first block that no pass has read." },
	{ "span", "The number of blocks in one `eth_getLogs`." },
	{ "generation", "Grows when the scan has to look back." },
	{ "passed_at", "The time at which the last pass ended." },
	{ "current", "Whether the node was up to date then." },
	{ "pending", "The senders of transfers that were not yet final." },
	{ "error", "Why the last pass failed." },
	{ "permanent", "Whether that needs the operator." },
	{ "mark", "The balances and nonces of the recipients of native coins." },
	{ "busy_until", "The last block that may hold such a transfer." },
	{ "unmatched", "The number of transfers that belonged to no owner." },
	{ "floor", "After a restore, the block of the backup." },
	{ "floor_until", "The date of that restore." },
	{ NULL },
};

static const struct field receipt_fields[] = {
	{ "at", "The time of the acceptance." },
	{ NULL },
};

static const struct field webhook_expiry_fields[] = {
	{ "at", "The time up to which expiries have been announced." },
	{ NULL },
};

static const struct document_schema schemas[DOCUMENT_KINDS] = {
	[DOCUMENT_GRANT] = {
		.name = "grant",
		.purpose = "The roles of a subject in an owner.",
		.scope = "subject",
		.key = "owner, or `all owners`",
		.fields = grant_fields,
		.owner = DOC_OWNER_KEY,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_MEMBER] = {
		.name = "member",
		.purpose = "An index of `grant` by owner.",
		.scope = "owner, or `all owners`",
		.key = "subject",
		.fields = no_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_DEFAULT_OWNER] = {
		.name = "default_owner",
		.purpose = "The first membership of a DID.",
		.scope = "subject",
		.key = "`default`",
		.fields = default_owner_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_POLICY] = {
		.name = "policy",
		.purpose = "An access policy, as it was set. Every field is optional.",
		.scope = "owner, or `all owners`",
		.key = "`policy`",
		.fields = policy_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_SESSION] = {
		.name = "session",
		.purpose = "A session. The document expires a day after it.",
		.scope = "owner",
		.key = "session id",
		.fields = session_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_DISCARD,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_SIGN_IN_LINK] = {
		.name = "sign_in_link",
		.purpose = "A one-time link to the console. The document expires with it.",
		.scope = "SHA-256 of the token",
		.key = "`link`",
		.fields = session_fields,
		.owner = DOC_OWNER_BODY,
		.backup = DOC_BACKUP_DISCARD,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_REVOCATION] = {
		.name = "revocation",
		.purpose = "Revokes the earlier access tokens and sessions of a subject.",
		.scope = "subject",
		.key = "`tokens`",
		.fields = revocation_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_TOTP] = {
		.name = "totp",
		.purpose = "A second factor. The document expires unless the enrolment is confirmed.",
		.scope = "subject",
		.key = "`totp`",
		.fields = totp_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_RESEAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
		.secret = true,
	},
	[DOCUMENT_WORKER_BINDING] = {
		.name = "worker",
		.purpose = "The credential of the worker that may serve a peer.",
		.scope = "peer number",
		.key = "`binding`",
		.fields = worker_binding_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_RENUMBER,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_NONCE] = {
		.name = "nonce",
		.purpose = "Marks a wallet's sign-in nonce as used. The document expires a day after the nonce.",
		.scope = "nonce",
		.key = "`used`",
		.fields = no_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_AUDIT_KEY] = {
		.name = "audit_key",
		.purpose = "The key of the personal fields in an owner's audit records. Deleting it erases them.",
		.scope = "owner, or `no owner`",
		.key = "`personal`",
		.fields = audit_key_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_RETAIN,
		.secret = true,
	},
	[DOCUMENT_AUDIT_ERASURE] = {
		.name = "audit_erasure",
		.purpose = "Marks an `audit_key` as destroyed on purpose.",
		.scope = "owner",
		.key = "fingerprint of the key",
		.fields = no_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_AUDIT_HORIZON] = {
		.name = "audit",
		.purpose = "How far retention has trimmed the audit log.",
		.scope = "`retention`",
		.key = "`horizon`",
		.fields = audit_horizon_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_SCRUB] = {
		.name = "scrub",
		.purpose = "How far the scrub of a node has come.",
		.scope = "peer number",
		.key = "`position`",
		.fields = scrub_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_RECOUNT] = {
		.name = "recount",
		.purpose = "On a cluster, an owner whose totals are to be recounted.",
		.scope = "`all`",
		.key = "owner",
		.fields = no_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_LEFTOVERS] = {
		.name = "leftovers",
		.purpose = "What failed fetches and uploads have left on a node since its last collection.",
		.scope = "`all`",
		.key = "peer number",
		.fields = leftovers_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_NODE_CHECKS] = {
		.name = "node_checks",
		.purpose = "The results of checking how a node is set up.",
		.scope = "`all`",
		.key = "peer number",
		.fields = node_checks_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_FAILING_JOBS] = {
		.name = "failing_jobs",
		.purpose = "The jobs of a process that keep failing. The document expires five minutes after that process has crashed.",
		.scope = "`all`",
		.key = "a random id",
		.fields = job_failures_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_OTHER_STORE] = {
		.name = "other_store",
		.purpose = "An operator has acknowledged that the nodes have pins of another store.",
		.scope = "`all`",
		.key = "the id of that store",
		.fields = other_store_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_GATEWAY_OPT_OUT] = {
		.name = "gateway_opt_out",
		.purpose = "The gateway does not serve this owner's pins.",
		.scope = "owner",
		.key = "`gateway`",
		.fields = no_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_GATEWAY_DEFAULT] = {
		.name = "gateway_default",
		.purpose = "Whether this owner's new pins are published, in place of `gateway.default`.",
		.scope = "owner",
		.key = "`default`",
		.fields = gateway_default_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_TRAFFIC_CAP] = {
		.name = "traffic_cap",
		.purpose = "This owner's monthly cap on traffic, in place of the default.",
		.scope = "owner",
		.key = "`cap`",
		.fields = traffic_cap_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_TRAFFIC] = {
		.name = "traffic",
		.purpose = "The bytes that were served for an owner in one month, by day.",
		.scope = "owner",
		.key = "first date of the month",
		.fields = traffic_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_DRAIN] = {
		.name = "drain",
		.purpose = "The drain of a node may leave pins with fewer copies.",
		.scope = "peer number",
		.key = "`allow_fewer`",
		.fields = drain_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_HOLDS] = {
		.name = "holds",
		.purpose = "What waits after a restore, and the last time of day that was trusted.",
		.scope = "`all`",
		.key = "`holds`",
		.fields = holds_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_FOLLOW] = {
		.name = "follow",
		.purpose = "An IPNS or DNSLink name that is followed, and its versions.",
		.scope = "owner",
		.key = "name",
		.fields = follow_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_FOLLOW_SCHEDULE] = {
		.name = "follow_schedule",
		.purpose = "When a follow is due, and how its last check went.",
		.scope = "a bucket from 0 to 15",
		.key = "owner, a space and the name",
		.fields = follow_schedule_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_FOLLOWED_NAME] = {
		.name = "followed_name",
		.purpose = "An index from a name to each follower's newest pinned version.",
		.scope = "name",
		.key = "the inverted rank in hex, or `!` and a published name; a space and the owner",
		.fields = followed_name_fields,
		.owner = DOC_OWNER_BODY,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_SITE_KEY] = {
		.name = "site_key",
		.purpose = "The IPNS key of a published name. It outlives the follow.",
		.scope = "a bucket from 0 to 15",
		.key = "owner, a space and the label",
		.fields = site_key_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_RESEAL,
		.removal = DOC_REMOVAL_DELETE,
		.secret = true,
	},
	[DOCUMENT_METERING] = {
		.name = "metering",
		.purpose = "The progress of the daily and monthly billing runs.",
		.scope = "`all`",
		.key = "`start`",
		.fields = metering_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_OPENING_BALANCE] = {
		.name = "opening_balance",
		.purpose = "An owner's usage when metering began.",
		.scope = "owner",
		.key = "`bytes`",
		.fields = opening_balance_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_PRICE] = {
		.name = "price",
		.purpose = "A price and its history.",
		.scope = "`all`",
		.key = "price name",
		.fields = price_history_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_OWNER_PRICE] = {
		.name = "owner_price",
		.purpose = "The price that applies to an owner from a date on.",
		.scope = "owner",
		.key = "first date",
		.fields = owner_price_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_STORAGE_USAGE] = {
		.name = "storage_usage",
		.purpose = "One day of an owner's usage, in decimal strings. A day without usage has no document.",
		.scope = "owner",
		.key = "date",
		.fields = storage_usage_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_STORAGE_USAGE_CURSOR] = {
		.name = "storage_usage_cursor",
		.purpose = "Where the next rollup of an owner's usage starts.",
		.scope = "owner",
		.key = "`next`",
		.fields = storage_usage_cursor_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_USAGE_BALANCE] = {
		.name = "usage_balance",
		.purpose = "What an owner stored at the start of a month.",
		.scope = "owner",
		.key = "first date of the month",
		.fields = usage_balance_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_CLUSTER_FILL] = {
		.name = "cluster_fill",
		.purpose = "How full the nodes were on a day, for prices that depend on it.",
		.scope = "`all`",
		.key = "date",
		.fields = cluster_fill_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_INVOICE] = {
		.name = "billing_events",
		.purpose = "An invoice or a credit note.",
		.scope = "owner",
		.key = "invoice number",
		.fields = invoice_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_SERIAL_COUNTER] = {
		.name = "serial_counter",
		.purpose = "The last serial number of an invoice.",
		.scope = "`all`",
		.key = "`counter`",
		.fields = serial_counter_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_SERIAL] = {
		.name = "serial",
		.purpose = "An index of invoices by serial number.",
		.scope = "the serial number divided by 10,000",
		.key = "serial number",
		.fields = serial_fields,
		.owner = DOC_OWNER_BODY,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_CLOSED_MONTH] = {
		.name = "closed_month",
		.purpose = "Marks a month that the monthly run has handled for an owner.",
		.scope = "owner",
		.key = "first date of the month",
		.fields = no_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_UNCLOSED_MONTH] = {
		.name = "unclosed_month",
		.purpose = "Marks a month whose invoice failed for an owner, and is retried.",
		.scope = "`all`",
		.key = "owner, a space and the first date of the month",
		.fields = no_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_BLOCKS,
	},
	[DOCUMENT_UNBILLED_USAGE] = {
		.name = "unbilled_usage",
		.purpose = "Usage in a closed month that no invoice covers. The document expires after 93 days.",
		.scope = "`all`",
		.key = "owner, a space and the month",
		.fields = unbilled_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_CANCELLED_MONTH] = {
		.name = "cancelled_month",
		.purpose = "A closed month whose invoice was cancelled and not issued again. The document expires after 93 days.",
		.scope = "`all`",
		.key = "owner, a space and the month",
		.fields = no_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_OPEN_INVOICE] = {
		.name = "open_invoice",
		.purpose = "The queue entry of an invoice that still needs work.",
		.scope = "one hex digit, from the owner's hash",
		.key = "owner, a space and the invoice number, or `customer`",
		.fields = open_invoice_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_BLOCKS,
	},
	[DOCUMENT_BILLING_ACCOUNT] = {
		.name = "billing_account",
		.purpose = "An owner's billing details and debt.",
		.scope = "owner",
		.key = "`account`",
		.fields = account_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_SELLER] = {
		.name = "seller",
		.purpose = "The seller's details for new invoices.",
		.scope = "`all`",
		.key = "`seller`",
		.fields = seller_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_REMOVED_PIN] = {
		.name = "removed_pin",
		.purpose = "A pin that was removed for debt.",
		.scope = "owner",
		.key = "pin id",
		.fields = removed_pin_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_RECONCILIATION] = {
		.name = "reconciliation",
		.purpose = "The progress of `pinfold invoice reconcile`.",
		.scope = "`all`",
		.key = "`state`",
		.fields = reconciliation_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_EVM_TRANSFER] = {
		.name = "evm_transfer",
		.purpose = "Marks a transfer as used, so that it pays only one invoice.",
		.scope = "payer address",
		.key = "chain id, transaction hash and log index",
		.fields = evm_transfer_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_UNMATCHED_TRANSFER] = {
		.name = "unmatched_transfer",
		.purpose = "A transfer to the recipient that waits to be assigned or dismissed.",
		.scope = "`listed` or `dust`",
		.key = "transaction hash, a colon and the log index",
		.fields = unmatched_transfer_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_EVM_PAYER] = {
		.name = "evm_payer",
		.purpose = "An index of the owners that pay, or were asked to pay, from an address.",
		.scope = "payer address",
		.key = "owner",
		.fields = no_fields,
		.owner = DOC_OWNER_KEY,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_LEDGER,
		.removal = DOC_REMOVAL_RETAIN,
	},
	[DOCUMENT_EVM_SCAN] = {
		.name = "evm_scan",
		.purpose = "The scan of a chain for payments.",
		.scope = "`all`",
		.key = "chain id",
		.fields = evm_scan_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_RECONCILE,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_WEBHOOK] = {
		.name = "webhook",
		.purpose = "A webhook endpoint.",
		.scope = "`all`",
		.key = "webhook id",
		.fields = webhook_fields,
		.owner = DOC_OWNER_BODY,
		.backup = DOC_BACKUP_REVIEW,
		.migration = DOC_MIGRATE_RESEAL,
		.removal = DOC_REMOVAL_DELETE,
		.secret = true,
	},
	[DOCUMENT_WEBHOOK_INDEX] = {
		.name = "webhook_index",
		.purpose = "An index of `webhook` and `mail` by owner. It is used once the key `complete` exists for all owners.",
		.scope = "owner, or `all owners`",
		.key = "webhook id",
		.fields = no_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_MAIL] = {
		.name = "mail",
		.purpose = "The endpoint that sends e-mail, with the fields of a webhook. It exists once `mail.url` has been set.",
		.scope = "`all`",
		.key = "`mail`",
		.fields = webhook_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_RECEIPT] = {
		.name = "receipt",
		.purpose = "An endpoint for all owners has accepted a final notice. The document expires after 90 days.",
		.scope = "owner",
		.key = "message id, a space and the webhook id",
		.fields = receipt_fields,
		.owner = DOC_OWNER_SCOPE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_UNDELIVERED_MAIL] = {
		.name = "undelivered_mail",
		.purpose = "An invoice, or the latest notice of debt, that has not reached its owner by e-mail.",
		.scope = "`all`",
		.key = "owner, a space and the invoice number, or `notice`",
		.fields = undelivered_mail_fields,
		.owner = DOC_OWNER_KEY_PREFIX,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_DELETE,
	},
	[DOCUMENT_WEBHOOK_EXPIRY] = {
		.name = "webhook_expiry",
		.purpose = "The progress of the `pin.expiring` notices.",
		.scope = "`all`",
		.key = "`cursor`",
		.fields = webhook_expiry_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_WHOLE_STORE,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_WEBHOOK_MARK] = {
		.name = "webhook_mark",
		.purpose = "Marks a process that may hold pin events that are not yet queued.",
		.scope = "`all`",
		.key = "a random id",
		.fields = webhook_mark_fields,
		.owner = DOC_OWNER_NONE,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_LOCAL,
		.removal = DOC_REMOVAL_UNAFFECTED,
	},
	[DOCUMENT_WEBHOOK_QUEUE] = {
		.name = "webhook_queue",
		.purpose = "A message that awaits delivery. Attempts are logged in the stream `webhook/ID`.",
		.scope = "webhook id, `/` and the hour since 1970",
		.key = "time and message id",
		.fields = webhook_queue_fields,
		.owner = DOC_OWNER_WEBHOOK,
		.backup = DOC_BACKUP_AS_IS,
		.migration = DOC_MIGRATE_MERGE,
		.removal = DOC_REMOVAL_DELETE,
	},
};

const struct document_schema *document_schema(enum document_kind kind)
{
	assert((unsigned)kind < DOCUMENT_KINDS);
	return &schemas[kind];
}

const struct document_schema *document_schema_find(struct slice name)
{
	for (size_t i = 0; i < DOCUMENT_KINDS; i++)
		if (slice_eq_str(name, schemas[i].name))
			return &schemas[i];
	return NULL;
}

enum document_kind document_kind_of(const struct document_schema *schema)
{
	assert(schema >= schemas && schema < schemas + DOCUMENT_KINDS);
	return (enum document_kind)(schema - schemas);
}

#include "store/document_fields.h"

const struct field doc_no_fields[] = { { NULL } };

const struct field doc_grant_fields[] = {
	{ "roles", "The names of the roles." },
	{ NULL },
};

const struct field doc_default_owner_fields[] = {
	{ "owner", "The owner that a sign-in acts for unless it names one." },
	{ NULL },
};

const struct field doc_policy_fields[] = {
	{ "rules", "The rules, each with `id`, `actions`, `when` and `require`." },
	{ "max_replicas", "The highest replica count of a pin." },
	{ "max_ttl", "The longest lifetime of a pin." },
	{ "max_priority", "The highest priority of a pin." },
	{ "allow_cids", "The CIDs that may be pinned." },
	{ "allow_zones", "The zones that a pin may name." },
	{ "allow_networks", "The networks from which calls are accepted." },
	{ NULL },
};

const struct field doc_session_fields[] = {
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

const struct field doc_revocation_fields[] = {
	{ "before", "Access tokens and sessions from before this time are refused." },
	{ NULL },
};

const struct field doc_totp_fields[] = {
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

const struct field doc_worker_binding_fields[] = {
	{ "credential", "`key:ID` or `cert:NAME`." },
	{ NULL },
};

const struct field doc_audit_key_fields[] = {
	{ "earlier", "Keys from other stores, whose records were migrated into this one." },
	{ "key", "32 bytes in hex." },
	{ NULL },
};

const struct field doc_audit_horizon_fields[] = {
	{ "at", "The time before which records have been deleted." },
	{ "signed_at", "The time of the checkpoint whose `horizon` signs it." },
	{ "lost_before", "The time up to which a wrong clock deleted records early, or 0." },
	{ NULL },
};

const struct field doc_leftovers_fields[] = {
	{ "owners", "The bytes of failed fetches and uploads, by owner." },
	{ "removed", "The bytes of removed pins, by owner." },
	{ "unpinned_at", "When the node last unpinned anything, in microseconds." },
	{ NULL },
};

const struct field doc_node_checks_fields[] = {
	{ "checked_at", "When all checks last ran, in microseconds." },
	{ "results", "By check: `verdict`, `detail`, `remedy`, and `dismissed` if an operator has "
		     "dismissed it." },
	{ "dismissed_corrupt_blocks",
	  "Its count of corrupt blocks when an operator last dismissed that item." },
	{ "import", "The node's settings that decide the CID of an upload." },
	{ "gaps", "The nodes that it cannot connect to: `peer` and `reason`." },
	{ "relayed", "Whether the server relays copies between these nodes." },
	{ "sharers", "Up to eight nodes that use its block store. Absent if there are none." },
	{ NULL },
};

const struct field doc_drain_fields[] = { { NULL } };

const struct field doc_link_key_fields[] = {
	{ .name = "key", .description = "32 bytes in hex." },
	{ NULL },
};

const struct field doc_other_store_fields[] = { { NULL } };

const struct field doc_verified_domain_fields[] = { { NULL } };

const struct field doc_gateway_default_fields[] = {
	{ "published", "If false, a new pin opts out of the gateway unless it says otherwise." },
	{ NULL },
};

const struct field doc_holds_fields[] = {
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

const struct field doc_metering_fields[] = {
	{ "open_month", "The first day number that the monthly run has not invoiced." },
	{ "rolled_up_on", "The day number of the last complete daily run." },
	{ "clock_doubted", "True if usage events may lie in the future." },
	{ "prices_dated_from", "The day number from which the effective date also decides among an "
			       "earlier release's versions." },
	{ NULL },
};

const struct field doc_opening_balance_fields[] = {
	{ "bytes", "The logical bytes, as a decimal string." },
	{ "replica_bytes", "The bytes of all copies, as a decimal string." },
	{ "at", "The time of the measurement. Earlier usage events do not count." },
	{ NULL },
};

const struct field doc_owner_price_fields[] = {
	{ "price", "The name of the price." },
	{ NULL },
};

const struct field doc_storage_usage_fields[] = {
	{ "bytes", "The logical bytes at the end of the day." },
	{ "replica_bytes", "The bytes of all copies at the end of the day." },
	{ "byte_seconds", "The logical bytes, summed over the seconds of the day." },
	{ "replica_byte_seconds", "The same for all copies." },
	{ NULL },
};

const struct field doc_storage_usage_cursor_fields[] = {
	{ "day", "The first day number without a rollup." },
	{ "bytes", "The logical bytes at the start of that day, as a decimal string." },
	{ "replica_bytes", "The same for all copies." },
	{ "read_from", "The day number from which usage events are read again." },
	{ NULL },
};

const struct field doc_cluster_fill_fields[] = {
	{ "percent", "The used share of their capacity, from 0 to 100." },
	{ NULL },
};

const struct field doc_webhook_mark_fields[] = {
	{ "since", "The time from which changes of pins may be missing." },
	{ "at", "The time of the last renewal." },
	{ NULL },
};

const struct field doc_usage_balance_fields[] = {
	{ "bytes", "The logical bytes, as a decimal string." },
	{ "replica_bytes", "The same for all copies." },
	{ "unmetered", "The owner's pin totals less its metered bytes, when this was stored." },
	{ "read_from", "The day number from which usage events are read again." },
	{ NULL },
};

const struct field doc_serial_counter_fields[] = {
	{ "last", "The serial number." },
	{ "owner", "The owner of the invoice that has it." },
	{ "number", "The number of that invoice." },
	{ NULL },
};

const struct field doc_serial_fields[] = {
	{ "owner", "The owner of the invoice." },
	{ "number", "Its number." },
	{ NULL },
};

const struct field doc_removed_pin_fields[] = {
	{ "removed", "The time of the removal, in RFC 3339." },
	{ "pin", "A request that creates it again." },
	{ NULL },
};

const struct field doc_reconciliation_fields[] = {
	{ "phase", "What is being compared, or `done` or `failed`." },
	{ "epoch", "The restore that it belongs to." },
	{ "revision", "The number of writes." },
	{ "checked", "The number of invoices so far." },
	{ "cursor", "The position within the phase." },
	{ "error", "Why it failed." },
	{ "findings", "Each with `owner`, `number` and `finding`." },
	{ NULL },
};

const struct field doc_evm_scan_fields[] = {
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

const struct field doc_receipt_fields[] = {
	{ "at", "The time of the acceptance." },
	{ NULL },
};

const struct field doc_webhook_expiry_fields[] = {
	{ "at", "The time up to which expiries have been announced." },
	{ NULL },
};

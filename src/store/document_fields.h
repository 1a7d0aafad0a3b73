/*
 * document_fields.h -- descriptions of the fields of documents whose codec has no field table.
 *
 * Only the table of kinds uses them.  The other kinds have the table that their codec uses.
 */
#pragma once

#include "json/field_table.h"

extern const struct field doc_no_fields[];
extern const struct field doc_grant_fields[];
extern const struct field doc_default_owner_fields[];
extern const struct field doc_policy_fields[];
extern const struct field doc_session_fields[];
extern const struct field doc_revocation_fields[];
extern const struct field doc_totp_fields[];
extern const struct field doc_worker_binding_fields[];
extern const struct field doc_audit_key_fields[];
extern const struct field doc_audit_horizon_fields[];
extern const struct field doc_leftovers_fields[];
extern const struct field doc_node_checks_fields[];
extern const struct field doc_drain_fields[];
extern const struct field doc_link_key_fields[];
extern const struct field doc_verified_domain_fields[];
extern const struct field doc_other_store_fields[];
extern const struct field doc_gateway_default_fields[];
extern const struct field doc_holds_fields[];
extern const struct field doc_metering_fields[];
extern const struct field doc_opening_balance_fields[];
extern const struct field doc_owner_price_fields[];
extern const struct field doc_storage_usage_fields[];
extern const struct field doc_storage_usage_cursor_fields[];
extern const struct field doc_cluster_fill_fields[];
extern const struct field doc_webhook_mark_fields[];
extern const struct field doc_usage_balance_fields[];
extern const struct field doc_serial_counter_fields[];
extern const struct field doc_serial_fields[];
extern const struct field doc_removed_pin_fields[];
extern const struct field doc_reconciliation_fields[];
extern const struct field doc_evm_scan_fields[];
extern const struct field doc_receipt_fields[];
extern const struct field doc_webhook_expiry_fields[];

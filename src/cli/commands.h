/* commands.h -- the functions of the command table; each is explained by its row there. */
#pragma once

#include "cli/command.h"

/* cmd_add.c, cmd_content.c, cmd_pin.c and cmd_pin_*.c */
enum exit_code cmd_add(struct invocation *in);
enum exit_code cmd_cat(struct invocation *in);
enum exit_code cmd_get(struct invocation *in);
enum exit_code cmd_ls(struct invocation *in);
enum exit_code cmd_link(struct invocation *in);
enum exit_code cmd_pin_add(struct invocation *in);
enum exit_code cmd_pin_ls(struct invocation *in);
enum exit_code cmd_pin_get(struct invocation *in);
enum exit_code cmd_pin_rm(struct invocation *in);
enum exit_code cmd_pin_update(struct invocation *in);
enum exit_code cmd_pin_wait(struct invocation *in);
enum exit_code cmd_pin_retry(struct invocation *in);

/* cmd_pin_care.c */
enum exit_code cmd_pin_verify(struct invocation *in);

/* cmd_pin_refs.c */
enum exit_code cmd_pin_refs(struct invocation *in);
enum exit_code cmd_pin_sync(struct invocation *in);
enum exit_code cmd_pin_replicate(struct invocation *in);

/* cmd_access.c */
enum exit_code cmd_auth_whoami(struct invocation *in);
enum exit_code cmd_auth_can_i(struct invocation *in);
enum exit_code cmd_role_add(struct invocation *in);
enum exit_code cmd_role_rm(struct invocation *in);
enum exit_code cmd_role_ls(struct invocation *in);
enum exit_code cmd_gateway_default(struct invocation *in);
enum exit_code cmd_gateway_publish(struct invocation *in);
enum exit_code cmd_policy_show(struct invocation *in);
enum exit_code cmd_policy_set(struct invocation *in);
enum exit_code cmd_policy_rm(struct invocation *in);

/* cmd_service.c */
enum exit_code cmd_auth(struct invocation *in);
enum exit_code cmd_billing(struct invocation *in);

/* cmd_follow.c */
enum exit_code cmd_publish(struct invocation *in);
enum exit_code cmd_follow_check(struct invocation *in);
enum exit_code cmd_follow_add(struct invocation *in);
enum exit_code cmd_follow_ls(struct invocation *in);
enum exit_code cmd_follow_rm(struct invocation *in);

/* cmd_webhook.c */
enum exit_code cmd_webhook_add(struct invocation *in);
enum exit_code cmd_webhook_ls(struct invocation *in);
enum exit_code cmd_webhook_test(struct invocation *in);
enum exit_code cmd_webhook_log(struct invocation *in);
enum exit_code cmd_webhook_replay(struct invocation *in);
enum exit_code cmd_webhook_rotate(struct invocation *in);
enum exit_code cmd_webhook_rm(struct invocation *in);

/* cmd_audit.c */
enum exit_code cmd_audit_ls(struct invocation *in);
enum exit_code cmd_audit_export(struct invocation *in);
enum exit_code cmd_audit_verify(struct invocation *in);
enum exit_code cmd_audit_erase(struct invocation *in);

/* cmd_billing.c, cmd_account.c and cmd_invoice.c */
enum exit_code cmd_usage(struct invocation *in);
enum exit_code cmd_usage_traffic(struct invocation *in);
enum exit_code cmd_usage_check(struct invocation *in);
enum exit_code cmd_usage_recompute(struct invocation *in);
enum exit_code cmd_account_show(struct invocation *in);
enum exit_code cmd_account_set(struct invocation *in);
enum exit_code cmd_account_ls(struct invocation *in);
enum exit_code cmd_account_removed_pins(struct invocation *in);
enum exit_code cmd_seller_show(struct invocation *in);
enum exit_code cmd_seller_set(struct invocation *in);
enum exit_code cmd_price_update(struct invocation *in);
enum exit_code cmd_price_rm(struct invocation *in);
enum exit_code cmd_price_set(struct invocation *in);
enum exit_code cmd_price_ls(struct invocation *in);
enum exit_code cmd_price_assign(struct invocation *in);
enum exit_code cmd_invoice_preview(struct invocation *in);
enum exit_code cmd_invoice_issue(struct invocation *in);
enum exit_code cmd_invoice_ls(struct invocation *in);
enum exit_code cmd_invoice_show(struct invocation *in);
enum exit_code cmd_invoice_void(struct invocation *in);
enum exit_code cmd_invoice_write_off(struct invocation *in);
enum exit_code cmd_invoice_undo(struct invocation *in);
enum exit_code cmd_invoice_credit(struct invocation *in);
enum exit_code cmd_payment_ls(struct invocation *in);
enum exit_code cmd_payment_assign(struct invocation *in);
enum exit_code cmd_payment_dismiss(struct invocation *in);
enum exit_code cmd_invoice_reconcile(struct invocation *in);
enum exit_code cmd_invoice_mark_paid(struct invocation *in);

/* cmd_console.c */
enum exit_code cmd_console(struct invocation *in);

/* cmd_login.c */
enum exit_code cmd_login(struct invocation *in);
enum exit_code cmd_logout(struct invocation *in);
enum exit_code cmd_session_ls(struct invocation *in);
enum exit_code cmd_session_revoke(struct invocation *in);
enum exit_code cmd_auth_revoke(struct invocation *in);
enum exit_code cmd_totp_enable(struct invocation *in);
enum exit_code cmd_totp_confirm(struct invocation *in);
enum exit_code cmd_totp_disable(struct invocation *in);

/* cmd_config_import.c */
enum exit_code cmd_config_import(struct invocation *in);

/* cmd_migrate.c */
enum exit_code cmd_migrate(struct invocation *in);
enum exit_code cmd_migrate_finish(struct invocation *in);

/* cmd_peer.c */
enum exit_code cmd_peer_ls(struct invocation *in);
enum exit_code cmd_peer_add(struct invocation *in);
enum exit_code cmd_peer_set(struct invocation *in);
enum exit_code cmd_peer_drain(struct invocation *in);
enum exit_code cmd_peer_pause(struct invocation *in);
enum exit_code cmd_peer_resume(struct invocation *in);
enum exit_code cmd_peer_gc(struct invocation *in);
enum exit_code cmd_peer_unbind(struct invocation *in);
enum exit_code cmd_peer_rm(struct invocation *in);

/* cmd_peer_wait.c */
enum exit_code cmd_peer_verify(struct invocation *in);
enum exit_code cmd_peer_check(struct invocation *in);

/* cmd_admin.c */
enum exit_code cmd_key_create(struct invocation *in);
enum exit_code cmd_key_ls(struct invocation *in);
enum exit_code cmd_key_revoke(struct invocation *in);
enum exit_code cmd_key_rotate(struct invocation *in);
enum exit_code cmd_owner_ls(struct invocation *in);
enum exit_code cmd_owner_show(struct invocation *in);
enum exit_code cmd_owner_rm(struct invocation *in);
enum exit_code cmd_owner_set(struct invocation *in);
enum exit_code cmd_deny_add(struct invocation *in);
enum exit_code cmd_deny_ls(struct invocation *in);
enum exit_code cmd_deny_rm(struct invocation *in);

/* cmd_status.c */
enum exit_code cmd_status(struct invocation *in);
enum exit_code cmd_rebalance(struct invocation *in);
enum exit_code cmd_drift(struct invocation *in);
enum exit_code cmd_buckets(struct invocation *in);
enum exit_code cmd_throttle_add(struct invocation *in);
enum exit_code cmd_throttle_ls(struct invocation *in);
enum exit_code cmd_throttle_rm(struct invocation *in);

/* cmd_slo.c */
enum exit_code cmd_slo(struct invocation *in);

/* cmd_bench.c */
enum exit_code cmd_bench(struct invocation *in);

/* cmd_up.c */
enum exit_code cmd_up(struct invocation *in);
enum exit_code cmd_cluster(struct invocation *in);
enum exit_code cmd_worker(struct invocation *in);
enum exit_code cmd_watch(struct invocation *in);
enum exit_code cmd_bus_status(struct invocation *in);
enum exit_code cmd_bus_dlq(struct invocation *in);

/* cmd_store.c */
enum exit_code cmd_store_check(struct invocation *in);
enum exit_code cmd_store_mark_restored(struct invocation *in);
enum exit_code cmd_store_open(struct invocation *in);

/* cmd_backup.c */
enum exit_code cmd_store_backup(struct invocation *in);
enum exit_code cmd_store_restore(struct invocation *in);

/* cmd_recovery.c */
enum exit_code cmd_billing_resume(struct invocation *in);
enum exit_code cmd_clock_confirm(struct invocation *in);

/* pin_removed.c */
enum exit_code cmd_pin_restore(struct invocation *in);
enum exit_code cmd_pin_hand_back(struct invocation *in);

/* cmd_resume.c */
enum exit_code cmd_resume(struct invocation *in);

/* cmd_cql.c */
enum exit_code cmd_cql(struct invocation *in);

/* cmd_cql_check.c */
enum exit_code cmd_cql_check(struct invocation *in);

/* cmd_schema.c */
enum exit_code cmd_schema_print(struct invocation *in);
enum exit_code cmd_schema_status(struct invocation *in);
enum exit_code cmd_schema_apply(struct invocation *in);
enum exit_code cmd_schema_upgrade(struct invocation *in);
enum exit_code cmd_schema_stripes(struct invocation *in);

/* cmd_model.c */
enum exit_code cmd_model(struct invocation *in);

/* cmd_store_adopt.c */
enum exit_code cmd_store_adopt(struct invocation *in);

/* cmd_store_state.c */
enum exit_code cmd_store_export(struct invocation *in);
enum exit_code cmd_store_import(struct invocation *in);

/* cmd_config.c */
enum exit_code cmd_config_check(struct invocation *in);
enum exit_code cmd_config_show(struct invocation *in);
enum exit_code cmd_config_doc(struct invocation *in);

/* cmd_help.c */
enum exit_code cmd_help(struct invocation *in);
enum exit_code cmd_version(struct invocation *in);
enum exit_code cmd_completion(struct invocation *in);
enum exit_code cmd_doc(struct invocation *in);

/* cmd_offsite.c, cmd_offsite_check.c */
enum exit_code cmd_offsite_status(struct invocation *in);
enum exit_code cmd_offsite_sync(struct invocation *in);
enum exit_code cmd_offsite_rm(struct invocation *in);
enum exit_code cmd_offsite_check(struct invocation *in);

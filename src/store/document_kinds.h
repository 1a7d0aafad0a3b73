/*
 * document_kinds.h -- the table of every kind of document (service/documents.h).
 *
 * The store writes and deletes only documents of these kinds.  One of another kind was stored by a
 * newer release: it can be read, and stays as it is.  A tool that moves a store or removes an owner
 * must report such a document, because it knows no rule for it.
 *
 * `make docs` prints the table into docs/development/formats.md.
 */
#pragma once

#include "base/slice.h"
#include "json/field_table.h"

/* Only the names in the table are stored, never these numbers. */
enum document_kind {
	DOCUMENT_GRANT,
	DOCUMENT_MEMBER,
	DOCUMENT_DEFAULT_OWNER,
	DOCUMENT_POLICY,
	DOCUMENT_SESSION,
	DOCUMENT_SIGN_IN_LINK,
	DOCUMENT_UPLOAD_LINK,
	DOCUMENT_LINK_KEY,
	DOCUMENT_REVOCATION,
	DOCUMENT_TOTP,
	DOCUMENT_WORKER_BINDING,
	DOCUMENT_WORKER_REFUSAL,
	DOCUMENT_NONCE,
	DOCUMENT_AUDIT_KEY,
	DOCUMENT_AUDIT_ERASURE,
	DOCUMENT_AUDIT_HORIZON,
	DOCUMENT_HOLDS,
	DOCUMENT_CLAIM,
	DOCUMENT_SCRUB,
	DOCUMENT_LEFTOVERS,
	DOCUMENT_DENIED_BLOCK,
	DOCUMENT_RECOUNT,
	DOCUMENT_NODE_CHECKS,
	DOCUMENT_FAILING_JOBS,
	DOCUMENT_OTHER_STORE,
	DOCUMENT_MERGED_OWNER,
	DOCUMENT_GATEWAY_OPT_OUT,
	DOCUMENT_GATEWAY_DEFAULT,
	DOCUMENT_TRAFFIC_CAP,
	DOCUMENT_TRAFFIC,
	DOCUMENT_DRAIN,
	DOCUMENT_FOLLOW,
	DOCUMENT_FOLLOW_SCHEDULE,
	DOCUMENT_FOLLOWED_NAME,
	DOCUMENT_VERIFIED_DOMAIN,
	DOCUMENT_SITE_KEY,
	DOCUMENT_ORIGIN_STATUS,
	DOCUMENT_OFFSITE,
	DOCUMENT_OFFSITE_STATUS,
	DOCUMENT_OFFSITE_FOLDER,
	DOCUMENT_OFFSITE_ORDER,
	DOCUMENT_OFFSITE_OPT_OUT,
	DOCUMENT_METERING,
	DOCUMENT_OPENING_BALANCE,
	DOCUMENT_PRICE,
	DOCUMENT_OWNER_PRICE,
	DOCUMENT_STORAGE_USAGE,
	DOCUMENT_STORAGE_USAGE_CURSOR,
	DOCUMENT_USAGE_BALANCE,
	DOCUMENT_CLUSTER_FILL,
	DOCUMENT_INVOICE,
	DOCUMENT_SERIAL_COUNTER,
	DOCUMENT_SERIAL,
	DOCUMENT_CLOSED_MONTH,
	DOCUMENT_UNCLOSED_MONTH,
	DOCUMENT_UNBILLED_USAGE,
	DOCUMENT_CANCELLED_MONTH,
	DOCUMENT_OPEN_INVOICE,
	DOCUMENT_BILLING_ACCOUNT,
	DOCUMENT_SELLER,
	DOCUMENT_REMOVED_PIN,
	DOCUMENT_RECONCILIATION,
	DOCUMENT_EVM_TRANSFER,
	DOCUMENT_UNMATCHED_TRANSFER,
	DOCUMENT_EVM_PAYER,
	DOCUMENT_EVM_SCAN,
	DOCUMENT_WEBHOOK,
	DOCUMENT_WEBHOOK_INDEX,
	DOCUMENT_MAIL,
	DOCUMENT_RECEIPT,
	DOCUMENT_UNDELIVERED_MAIL,
	DOCUMENT_WEBHOOK_EXPIRY,
	DOCUMENT_WEBHOOK_MARK,
	DOCUMENT_WEBHOOK_QUEUE,
	DOCUMENT_KINDS
};

/* In the next four enums 0 is no value, so that a test finds a row that omits a decision. */

/* Where a document names the owner that it belongs to. */
enum document_owner {
	DOC_OWNER_NONE = 1,
	DOC_OWNER_SCOPE,
	DOC_OWNER_KEY,
	DOC_OWNER_KEY_PREFIX, /* the key up to its first space */
	DOC_OWNER_BODY,       /* the field "owner" */
	DOC_OWNER_WEBHOOK,    /* that of the webhook whose id starts the scope */
};

/* A backup holds every kind.  This says how far a restored document can be trusted. */
enum document_backup {
	DOC_BACKUP_AS_IS = 1, /* it agrees with the rest of the restored store */
	DOC_BACKUP_REVIEW,    /* it may undo a later revocation, restriction or erasure */
	DOC_BACKUP_RECONCILE, /* customers or payment providers may have seen a later state */
	DOC_BACKUP_DISCARD,   /* a credential that may have been revoked, and is cheap to replace */
};

/* Every kind but the last moves into an empty store.  This says what else a move must observe. */
enum document_migration {
	DOC_MIGRATE_MERGE = 1,   /* a different document of the same name is a conflict */
	DOC_MIGRATE_RESEAL,      /* merge, and encrypt again unless the target has the same key */
	DOC_MIGRATE_RENUMBER,    /* merge, under the peer's number in the target */
	DOC_MIGRATE_LEDGER,      /* with the owner's usage events, and only into an empty store */
	DOC_MIGRATE_WHOLE_STORE, /* valid only in the store as a whole; never merged */
	DOC_MIGRATE_LOCAL,       /* describes the store that holds it; the target keeps its own */
};

/* What the removal of an owner does with the owner's documents. */
enum document_removal {
	DOC_REMOVAL_UNAFFECTED = 1, /* the kind has no owner */
	DOC_REMOVAL_DELETE,         /* a new owner of the same name must not inherit it */
	DOC_REMOVAL_RETAIN,         /* an accounting or audit record */
	DOC_REMOVAL_BLOCKS,         /* unfinished business: the owner cannot be removed yet */
};

struct document_schema {
	const char *name;                  /* as stored; it never changes */
	const char *purpose, *scope, *key; /* Markdown */
	const struct field *fields;        /* ends with a NULL name */
	enum document_owner owner;
	enum document_backup backup;
	enum document_migration migration;
	enum document_removal removal;
	bool secret; /* the body holds a key, or one that the same store can decrypt */
};

/* The row of a kind. */
const struct document_schema *document_schema(enum document_kind kind);

/* The row with this stored name, or NULL if this release does not know it. */
const struct document_schema *document_schema_find(struct slice name);

/* The kind of a row. */
enum document_kind document_kind_of(const struct document_schema *schema);

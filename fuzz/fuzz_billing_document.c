/* Stored documents of billing and webhooks: what decodes can be settled, and survives its encoding. */
#include "billing/credit_note.h"
#include "billing/invoice_page.h"
#include "fuzz_target.h"

#include "billing/codec.h"
#include "billing/ledger.h"
#include "store/document_kinds.h"

#define RECORD_MAX 1024

static const enum document_kind other_kinds[] = {
	DOCUMENT_OPEN_INVOICE,       DOCUMENT_UNBILLED_USAGE, DOCUMENT_EVM_TRANSFER,
	DOCUMENT_UNMATCHED_TRANSFER, DOCUMENT_WEBHOOK,        DOCUMENT_WEBHOOK_QUEUE,
	DOCUMENT_UNDELIVERED_MAIL
};

static void try_table(enum document_kind kind, const json_t *body, struct arena *mem)
{
	const struct field_context context = { .mem = mem };
	const struct field *table = document_schema(kind)->fields;
	json_auto_t *first = json_object(), *second = json_object();
	void *record = arena_array(mem, RECORD_MAX, 1), *again = arena_array(mem, RECORD_MAX, 1);
	struct err err;

	if (!fields_read(&context, table, body, record, &err))
		return;
	fields_write(&context, table, record, first);
	assert(fields_read(&context, table, first, again, &err));
	fields_write(&context, table, again, second);
	assert(json_equal(first, second));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *body = json_loadb((const char *)data, size, 0, NULL), *first = json_object(),
		    *second = json_object();
	CLEANUP(buf_free) struct buf page = { 0 };
	struct invoice invoice, again;
	struct account account;
	struct err err;

	if (invoice_decode(body, mem, &invoice, &err)) {
		ledger_settle(&(struct ledger){ &invoice, 1 });
		assert(invoice.standing.balance >= 0 && invoice.standing.spare >= 0);
		invoice_step(&invoice, 0, mem);
		json_decref(invoice_view(&invoice, 30000, false));
		invoice_page_write(&invoice, 30000, &page);
		assert(credit_note_room(&(struct ledger){ &invoice, 1 }, &invoice) >= 0);
		invoice_encode(&invoice, first);
		assert(invoice_decode(first, mem, &again, &err));
		invoice_encode(&again, second);
		assert(json_equal(first, second));
	}
	if (account_decode(body, mem, &account, &err)) {
		assert(account_patch(&account, body, mem, &err) || err.code == ERR_INVALID);
		account_encode(&account, first);
		assert(account_decode(first, mem, &account, &err));
	}
	for (size_t i = 0; i < ARRAY_LEN(other_kinds); i++)
		try_table(other_kinds[i], body, mem);
	return 0;
}

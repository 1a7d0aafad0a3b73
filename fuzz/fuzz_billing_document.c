/* Stored invoices and accounts: what decodes can be settled, and survives its encoding. */
#include "fuzz_target.h"

#include "billing/codec.h"
#include "billing/ledger.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *body = json_loadb((const char *)data, size, 0, NULL), *first = json_object(),
		    *second = json_object();
	struct invoice invoice, again;
	struct account account;
	struct err err;

	if (invoice_decode(body, mem, &invoice, &err)) {
		ledger_settle(&(struct ledger){ &invoice, 1 });
		assert(invoice.standing.balance >= 0 && invoice.standing.spare >= 0);
		invoice_step(&invoice, 0, mem);
		json_decref(invoice_view(&invoice, 30000, false));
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
	return 0;
}

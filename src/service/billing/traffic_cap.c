#include "service/billing/traffic_cap.h"

#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/prices.h"

/* Invoices can only end an exemption, so they are rarely read. */
static bool is_exempt(const struct documents *docs, struct slice owner, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ledger ledger = { 0 };
	struct account account;

	if (!accounts_get(docs, owner, mem, &account, err))
		return false;
	if (account_is_exempt(&account, owner, &ledger) &&
	    !invoices_read(docs, owner, mem, &ledger, err))
		return false;
	*out = account_is_exempt(&account, owner, &ledger);
	return true;
}

bool traffic_cap_of(const struct documents *docs, struct slice owner, int64_t fallback,
		    int64_t *out, struct err *err)
{
	int64_t own, of_price = 0;
	bool exempt = false;

	if (!traffic_own_cap(docs, owner, &own, err))
		return false;
	if (own <= 0 && !prices_traffic_cap(docs, owner, &of_price, err))
		return false;
	if (of_price > 0 && !is_exempt(docs, owner, &exempt, err))
		return false;
	if (of_price > 0 && !exempt)
		*out = of_price;
	else
		*out = own == TRAFFIC_CAP_UNSET ? fallback : own;
	return true;
}

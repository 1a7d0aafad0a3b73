#include "billing/stripe_units.h"

#include "billing/amount.h"

struct stripe_units stripe_units_of(struct slice currency)
{
	if (currency_is_among(currency,
			      "BIF CLP DJF GNF JPY KMF KRW MGA PYG RWF VND VUV XAF XOF XPF"))
		return (struct stripe_units){ 0, 0 };
	if (currency_is_among(currency, "ISK UGX"))
		return (struct stripe_units){ 2, 0 };
	if (currency_is_among(currency, "BHD JOD KWD OMR TND"))
		return (struct stripe_units){ 3, 2 };
	return (struct stripe_units){ 2, 2 };
}

#include "billing/stripe_units.h"

#include <strings.h>

static bool is_among(struct slice code, const char *codes)
{
	for (struct slice rest = slice_str(codes); rest.len > 0 && code.len == 3;)
		if (!strncasecmp((const char *)slice_cut(&rest, ' ').ptr, (const char *)code.ptr,
				 3))
			return true;
	return false;
}

struct stripe_units stripe_units_of(struct slice currency)
{
	if (is_among(currency, "BIF CLP DJF GNF JPY KMF KRW MGA PYG RWF VND VUV XAF XOF XPF"))
		return (struct stripe_units){ 0, 0 };
	if (is_among(currency, "ISK UGX"))
		return (struct stripe_units){ 2, 0 };
	if (is_among(currency, "BHD JOD KWD OMR TND"))
		return (struct stripe_units){ 3, 2 };
	return (struct stripe_units){ 2, 2 };
}

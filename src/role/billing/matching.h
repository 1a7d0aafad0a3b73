/*
 * matching.h -- carries out service/billing/reconciliation.h while billing is paused.
 *
 * It only reads from the providers.  It recovers the invoices that Stripe has and the store lacks, asks
 * about every open invoice, and scans the chain up to the present.
 */
#pragma once

#include "role/billing/emitter.h"

/* Does the next part of a reconciliation, if one is under way.  Sets *more if another follows. */
bool matching_step(const struct billing_role *role, bool *more, struct err *err) MUST_CHECK;

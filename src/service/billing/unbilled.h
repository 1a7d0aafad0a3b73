/* unbilled.h -- the closed months in which a billed owner has usage that no invoice covers (rule R19). */
#pragma once

#include "records/unbilled_record.h"
#include "service/documents.h"

/* The document for an owner and a month such as 2027-01; with an empty owner, the start of all. */
struct doc_name unbilled_name(struct slice owner, const char *period, struct arena *mem);

/* Stores the gap of a month, or deletes it if gap->first is 0. */
bool unbilled_set(const struct documents *docs, struct slice owner, const char *period,
		  const struct unbilled *gap, struct err *err) MUST_CHECK;

/* The same for a month whose invoice was cancelled and not issued again. */
struct doc_name cancelled_name(struct slice owner, const char *period, struct arena *mem);
bool cancelled_set(const struct documents *docs, struct slice owner, const char *period,
		   bool is_cancelled, struct err *err) MUST_CHECK;

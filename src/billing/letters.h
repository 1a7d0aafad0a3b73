/*
 * letters.h -- what customers are told by e-mail.  Pure.
 *
 * A letter is for a reader who has never seen Pinfold.  It is built from the books as they are when it is sent.
 * letters_test.txt has one of each kind.
 */
#pragma once

#include "billing/account.h"
#include "billing/ledger.h"

struct letter {
	const char *subject; /* NULL: the event needs no letter, or no longer */
	const char *text;
	const struct invoice *attachment; /* may be NULL */
};

struct letter_facts {
	const char *owner;
	struct account account;
	struct seller seller;
	struct ledger ledger; /* settled */
	struct debt_policy policy;
	int64_t today;

	/* Of the event. */
	const char *type;
	const char *number; /* of its invoice, or "" */
	const char *code;   /* that confirms an address, or "" */
	int64_t day, pins, percent, cap, removal_day;
};

/* The letter for an event, in `mem`. */
struct letter letter_of(const struct letter_facts *facts, struct arena *mem);

/* billing_call.h -- what the commands for usage, prices, accounts and invoices share. */
#pragma once

#include "cli/listing.h"

typedef enum exit_code show_fn(struct client *client, const json_t *reply);

struct billing_call {
	const char *method, *path; /* "{}" in the path is the first argument */
	const json_t *body; /* without one, the options for dates and filters become the query */
	show_fn *show;      /* may be NULL */
	const char *list;   /* the member whose pages are joined, or NULL */
	bool creates_owner;
	enum call_effect effect; /* of a call without pages */
};

/* Makes the call, and shows its reply. */
enum exit_code billing_call(struct invocation *in, struct billing_call call);

/* Prints a list as a table, as JSON, or with --csv as `csv`. */
void print_list(struct client *client, const json_t *rows, const struct column *table,
		size_t n_table, const char *const *csv, const char *if_empty);

/* Prints the settings of a price, one on each line. */
void print_price_terms(struct client *client, const json_t *price);

/* A new array of the days, without those whose `amounts` are all zero if a terminal shows them. */
json_t *days_to_show(const struct client *client, const json_t *days, const char *const *amounts);

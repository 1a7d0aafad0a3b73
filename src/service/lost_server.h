/*
 * lost_server.h -- remembers that a cluster has lost a server, until as many are active as before.
 *
 * The record is a setting.
 */
#pragma once

#include "store/roster.h"

struct lost_server {
	struct server_loss loss; /* loss.servers is 0 if there is no record */
	int64_t noticed_at;      /* wall */
};

/* What is to be stored after `seen`, while so many servers are active.  Pure. */
struct lost_server lost_server_next(struct lost_server stored, struct lost_server seen,
				    unsigned active);

/* ERR_CORRUPT: the record is damaged.  A dismissal deletes it. */
bool lost_server_read(struct store *store, struct lost_server *out, struct err *err) MUST_CHECK;

/* Stores the result of lost_server_next().  Any server may repeat it. */
bool lost_server_update(struct store *store, struct lost_server seen, unsigned active,
			struct err *err) MUST_CHECK;

/* Deletes the record, if there is one. */
bool lost_server_dismiss(struct store *store, struct err *err) MUST_CHECK;

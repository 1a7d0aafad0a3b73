/*
 * database_watch.h -- finds the attention items that concern the database.
 *
 * A thread of its own reads the settings, so that a silent node never delays `pinfold status`.
 */
#pragma once

#include "base/clock.h"
#include "config/config.h"
#include "cql/cql.h"
#include "role/api/system_view.h"
#include "role/attention/findings.h"
#include "store/store_ops.h"

struct database_watch;

/* The arguments outlive the watch.  `backend` is that of store_scylla_open(). */
bool database_watch_start(const struct store_backend *backend, const struct config_scylla *config,
			  struct clock *clock, struct database_watch **out,
			  struct err *err) MUST_CHECK;

/* Ends the thread and frees the watch; NULL is fine. */
void database_watch_free(struct database_watch *watch);

/* Adds what is known now, without a request to the database.  Any thread. */
void database_watch_report(struct database_watch *watch, struct findings *found);

/* Asks each node for its version, and sets the database and its nodes in `view`. */
void database_describe(struct cql *db, struct system_view *view, struct arena *mem);

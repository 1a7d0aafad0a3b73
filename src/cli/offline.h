/*
 * offline.h -- a store that is worked on without a server.
 *
 * One in a directory no server has open meanwhile; one in a cluster any number may have.
 */
#pragma once

#include "cli/command.h"
#include "server/scylla/cluster_store.h"
#include "store/store.h"

struct offline { /* zeroed, it is closed */
	struct clock clock;
	struct rand rand;
	struct store *store;
	int64_t expiring_us;          /* as the server has it */
	const char *data;             /* likewise: the data directory */
	const struct config *cluster; /* says where the store lies; NULL: in a directory */
	struct cluster_store *opened; /* there */
	const char *written;          /* the directory that was opened for writing, or NULL */
};

enum offline_use {
	OFFLINE_READ,     /* nothing in the directory changes */
	OFFLINE_CHANGE,   /* keeps the store's format */
	OFFLINE_RESTORED, /* as OFFLINE_CHANGE, for a store that a snapshot has replaced */
	OFFLINE_CREATE,   /* upgrades the store, or makes it and the directory it is in */
};

/* The store in the directory `path`, or if out->cluster that one.  ERR_UNAVAILABLE if a server has
 * the directory open, the disk failed, or the cluster cannot be reached; others as
 * store_rocksdb_open(). */
bool offline_open(const char *path, enum offline_use use, struct offline *out,
		  struct err *err) MUST_CHECK;
void offline_close(struct offline *offline);
static inline void offline_close_at_scope_end(struct offline *offline)
{
	offline_close(offline);
}

/* store_path() of the configuration, and what of it offline_open() needs to know; NULL: it makes no
 * sense, and that was said.  Names the store on stderr. */
const char *offline_path(struct invocation *in, struct offline *out);

/* Whether the command is meant for a server instead: --server is given, or PINFOLD_SERVER is set
 * while no store is named and the default one does not exist. */
bool offline_means_server(const struct invocation *in);

/* True if PINFOLD_SERVER is set and nothing names a store. */
bool offline_is_ambiguous(const struct invocation *in);

/* As root, gives the store's files to the owner of the store or, if that is root, of `data`. */
bool offline_give_back(const char *path, const char *data, struct err *err) MUST_CHECK;

/* Keeps servers from the data directory until server_file_remove(); ERR_UNAVAILABLE: one runs.  For
 * who makes a store: a server whose own was moved away still has that one, and has to end before
 * the new one is of use.  One with another data directory is not noticed, as nothing there tells of
 * it; it touches nothing there.  Where there is no such directory there is no server, and *lock is
 * -1. */
bool offline_keep_servers_out(const char *data, int *lock, struct err *err) MUST_CHECK;

/* Fails if the embedded store at `path` would be created although the data directory has had a store,
 * unless --new-store is given.  An empty store would take the place of the lost one in the backups. */
bool offline_may_create(const struct invocation *in, const char *path, const char *data,
			struct err *err) MUST_CHECK;

/* Makes the directory that a new store is to lie in, if it is not there: the data directory of a
 * server that never ran. */
bool offline_make_parent(const char *path, struct err *err) MUST_CHECK;

/* Says on stderr what failed.  No server is asked here, so nothing unreachable is one. */
enum exit_code offline_failed(const struct err *err);

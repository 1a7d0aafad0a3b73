/*
 * proxy.h -- the IPFS proxy of ipfs-cluster: a part of Kubo's RPC API, served on its own listener.
 *
 * Its commands act on the caller's pins, as those of ic.h do.  No request is forwarded to a node,
 * and every command that is not in the route table is refused.
 */
#pragma once

#include "role/api/ipfs_cluster/ic.h"

#define PROXY_REFUSAL                                                                      \
	"this command is not available; Pinfold's IPFS proxy serves add, cat, get, ls, "   \
	"files/stat, "                                                                     \
	"block/{put,get,stat}, dag/{put,import,get,export,stat}, pin/{add,rm,ls,update}, " \
	"repo/{stat,gc}, id and version"

extern const struct route_table proxy_routes;

route_handler proxy_pin_add, proxy_pin_rm, proxy_pin_update, proxy_pin_ls;
route_handler proxy_add, proxy_block_put, proxy_dag_put, proxy_dag_import;
route_handler proxy_cat, proxy_get, proxy_ls, proxy_files_stat;
route_handler proxy_block_get, proxy_block_stat, proxy_dag_get, proxy_dag_export, proxy_dag_stat;
route_handler proxy_id, proxy_version, proxy_repo_stat;

/* ---- proxy_routes.c: parameters ---------------------------------------------------------- */

/* The arguments of a command, each without its first slash.  ERR_INVALID if there are fewer than
 * `least` or more than `most`. */
bool proxy_args(const struct call *c, const struct ic_query *q, size_t least, size_t most,
		struct slice_list *out, struct err *err) MUST_CHECK;

/* Reads a Boolean option as Kubo does.  `alias` is its short name, or NULL.  *out keeps its value if
 * the option is not given. */
bool proxy_flag(const struct ic_query *q, const char *name, const char *alias, bool *out,
		struct err *err) MUST_CHECK;

/* Those of the options in `names`, which ends with NULL, that are given, each with a leading '&'. */
const char *proxy_pass_options(const struct ic_query *q, const char *const *names,
			       struct arena *mem);

/* A binary CID that is known to be valid, as Kubo prints it. */
const char *proxy_cid_text(struct slice cid, struct arena *mem);

/* ---- proxy_paths.c ---- */

#define PROXY_PATHS_BYTES ((size_t)16 << 20) /* about 70,000 paths */

/* Remembers for the caller's owner that a CID is at PARENT/NAME.  `parent` starts with the CID of a pin. */
void proxy_path_note(const struct call *c, struct slice cid_text, struct slice parent,
		     struct slice name);

/* That path; empty if none is known. */
struct slice proxy_path_find(const struct call *c, const struct cid *cid);

/* Has the download of a listing note the paths of its entries.  c->target is the CID of its pin. */
struct download_ask;
void proxy_paths_watch_listing(struct call *c, struct download_ask *ask);

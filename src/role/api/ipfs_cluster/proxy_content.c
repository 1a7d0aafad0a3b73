/* The reads of the IPFS proxy, for paths that begin at one of the caller's pins. */
#include <stdlib.h>

#include "content/dag_path.h"
#include "model/excerpt.h"
#include "role/api/download_reply.h"
#include "role/api/ipfs_cluster/proxy.h"

#define GZIP_DEFAULT_LEVEL 6

/* Finds the pin in which the proxy has shown `cid`, and puts the path to that CID in front of ask->path. */
static bool find_containing_pin(struct call *c, const struct cid *cid, struct download_ask *ask,
				const struct owner_pin **pin, struct err *err)
{
	struct slice known = proxy_path_find(c, cid);
	struct cid root;

	if (known.len == 0)
		return true;
	if (!cid_parse(slice_cut(&known, '/'), &root, NULL, err))
		return false;
	if (ask->path.len == 0)
		ask->expected = *cid;
	known = slice_str(arena_printf(c->mem, "%.*s%.*s", SLICE_FMT(known), SLICE_FMT(ask->path)));
	return dag_path_clean(known, c->mem, &ask->path, err) &&
	       store_find_cid(c->api->options.store, c->owner, cid_slice(&root), c->mem, pin, err);
}

static bool serve(struct call *c, const struct ic_query *q, struct download_ask ask,
		  struct err *err)
{
	const struct owner_pin *pin;
	struct slice_list args;
	struct slice path, root;
	struct cid cid;

	if (!proxy_args(c, q, 1, 1, &args, err))
		return false;
	path = args.at[0];
	root = slice_cut(&path, '/');
	if (slice_eq_str(root, "ipns"))
		return err_set(err, ERR_INVALID,
			       "the IPFS proxy does not resolve names here; begin the path with "
			       "the CID of a pin");
	if (slice_eq_str(root, "ipfs"))
		root = slice_cut(&path, '/');
	if (!cid_parse(root, &cid, NULL, err) || !dag_path_clean(path, c->mem, &ask.path, err) ||
	    !store_find_cid(c->api->options.store, c->owner, cid_slice(&cid), c->mem, &pin, err))
		return false;
	if (!pin && !find_containing_pin(c, &cid, &ask, &pin, err))
		return false;
	c->target = proxy_cid_text(pin ? pin->cid : cid_slice(&cid), c->mem);
	if (!pin)
		return reply_error(
			c, API_NOT_FOUND,
			arena_printf(
				c->mem,
				"%s is not pinned; begin the path with the CID of one of your pins",
				c->target));
	ask.id = pin->request_id;
	ask.as_kubo = true;
	if (ask.part.format == DOWNLOAD_KUBO_LS)
		proxy_paths_watch_listing(c, &ask);
	return download_reply(c, &ask, err);
}

/* *out keeps its value if the option is not given. */
static bool read_bytes(struct call *c, const struct ic_query *q, const char *name,
		       const char *alias, uint64_t *out, struct err *err)
{
	const struct slice given = ic_query_get(q, name);
	const struct slice text = given.len > 0 ? given : ic_query_get(q, alias);
	const char *digits = (const char *)arena_copy(c->mem, text).ptr;

	if (text.len > 0)
		*out = strtoull(digits, NULL, 10); /* saturates */
	return strspn(digits, "0123456789") == text.len ||
	       err_set(err, ERR_INVALID, "%s is \"%s\"; it must be a number of bytes", name,
		       excerpt(text).text);
}

bool proxy_cat(struct call *c, struct err *err)
{
	struct download_ask ask = { .part = { .format = DOWNLOAD_FILE, .length = UINT64_MAX } };
	struct ic_query q;

	return ic_query_read(c, &q, err) &&
	       read_bytes(c, &q, "offset", "o", &ask.part.offset, err) &&
	       read_bytes(c, &q, "length", "l", &ask.part.length, err) && serve(c, &q, ask, err);
}

/* A node's refusal counts against the node, so it gets only options that it accepts. */
static bool pass_flag(struct call *c, const struct ic_query *q, const char *name, const char *alias,
		      bool *value, struct download_ask *ask, struct err *err)
{
	if (!proxy_flag(q, name, alias, value, err))
		return false;
	ask->part.options = arena_printf(c->mem, "%s&%s=%s", ask->part.options, name,
					 *value ? "true" : "false");
	return true;
}

/* As in Kubo, the reply is a tar unless a file is compressed without `archive`. */
bool proxy_get(struct call *c, struct err *err)
{
	struct download_ask ask = { .part = { .format = DOWNLOAD_TAR, .strict = true } };
	uint64_t level = UINT64_MAX;
	bool archive = false, compress = false, is_default;
	struct ic_query q;

	if (!ic_query_read(c, &q, err) || !proxy_flag(&q, "archive", "a", &archive, err) ||
	    !proxy_flag(&q, "compress", "C", &compress, err))
		return false;
	is_default = slice_eq_str(ic_query_get(&q, "compression-level"), "-1") ||
		     slice_eq_str(ic_query_get(&q, "l"), "-1");
	if (!is_default && !read_bytes(c, &q, "compression-level", "l", &level, err))
		level = 0;
	if (level == 0 || (level > 9 && level != UINT64_MAX))
		return err_set(err, ERR_INVALID, "compression-level must be -1, or from 1 to 9");
	if (compress && !archive)
		ask.part = (struct download_part){ .format = DOWNLOAD_FILE, .length = UINT64_MAX };
	if (compress)
		ask.part.gzip_level = level == UINT64_MAX ? GZIP_DEFAULT_LEVEL : (int)level;
	return serve(c, &q, ask, err);
}

bool proxy_ls(struct call *c, struct err *err)
{
	struct download_ask ask = { .part = { .format = DOWNLOAD_KUBO_LS, .options = "" } };
	bool types = true, sizes = true, streams = false;
	struct ic_query q;

	if (!ic_query_read(c, &q, err) ||
	    !pass_flag(c, &q, "resolve-type", NULL, &types, &ask, err) ||
	    !pass_flag(c, &q, "size", NULL, &sizes, &ask, err) ||
	    !pass_flag(c, &q, "stream", "s", &streams, &ask, err))
		return false;
	ask.part.only_names = !types && !sizes;
	return serve(c, &q, ask, err);
}

static bool serve_plainly(struct call *c, struct download_ask ask, struct err *err)
{
	struct ic_query q;

	return ic_query_read(c, &q, err) && serve(c, &q, ask, err);
}

bool proxy_files_stat(struct call *c, struct err *err)
{
	return serve_plainly(c, (struct download_ask){ .part.format = DOWNLOAD_KUBO_FILES_STAT },
			     err);
}

bool proxy_block_get(struct call *c, struct err *err)
{
	return serve_plainly(c, (struct download_ask){ .part.format = DOWNLOAD_BLOCK }, err);
}

bool proxy_block_stat(struct call *c, struct err *err)
{
	return serve_plainly(c, (struct download_ask){ .stat = STAT_KUBO_BLOCK }, err);
}

bool proxy_dag_export(struct call *c, struct err *err)
{
	return serve_plainly(c, (struct download_ask){ .part.format = DOWNLOAD_CAR }, err);
}

bool proxy_dag_get(struct call *c, struct err *err)
{
	static const char *const passed[] = { "output-codec", NULL };
	struct download_ask ask = { .part.format = DOWNLOAD_KUBO_DAG_GET };
	struct ic_query q;

	if (!ic_query_read(c, &q, err))
		return false;
	ask.part.options = proxy_pass_options(&q, passed, c->mem);
	return serve(c, &q, ask, err);
}

bool proxy_dag_stat(struct call *c, struct err *err)
{
	struct download_ask ask = { .part = { .format = DOWNLOAD_DAG_STAT, .progress = true } };
	struct ic_query q;

	return ic_query_read(c, &q, err) &&
	       proxy_flag(&q, "progress", "p", &ask.part.progress, err) && serve(c, &q, ask, err);
}

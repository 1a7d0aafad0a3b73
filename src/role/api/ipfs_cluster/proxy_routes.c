/* The commands of the IPFS proxy, and the parameters that they share. */
#include <assert.h>

#include "base/percent.h"
#include "model/excerpt.h"
#include "role/api/ipfs_cluster/proxy.h"

/* Only POST, as in Kubo: a web page can make a browser send a GET that has no Origin header. */
static const struct route routes[] = {
	{ METHOD_POST, "/api/v0/pin/add", ACTION_PINS_WRITE, false, proxy_pin_add },
	{ METHOD_POST, "/api/v0/pin/add/{arg}", ACTION_PINS_WRITE, false, proxy_pin_add },
	{ METHOD_POST, "/api/v0/pin/rm", ACTION_PINS_DELETE, false, proxy_pin_rm },
	{ METHOD_POST, "/api/v0/pin/rm/{arg}", ACTION_PINS_DELETE, false, proxy_pin_rm },
	{ METHOD_POST, "/api/v0/pin/ls", ACTION_PINS_READ, false, proxy_pin_ls },
	{ METHOD_POST, "/api/v0/pin/ls/{arg}", ACTION_PINS_READ, false, proxy_pin_ls },
	{ METHOD_POST, "/api/v0/pin/update", ACTION_PINS_WRITE, false, proxy_pin_update },
	{ METHOD_POST, "/api/v0/add", ACTION_PINS_WRITE, true, proxy_add },
	{ METHOD_POST, "/api/v0/block/put", ACTION_PINS_WRITE, true, proxy_block_put },
	{ METHOD_POST, "/api/v0/dag/put", ACTION_PINS_WRITE, true, proxy_dag_put },
	{ METHOD_POST, "/api/v0/dag/import", ACTION_PINS_WRITE, true, proxy_dag_import },
	{ METHOD_POST, "/api/v0/cat", ACTION_PINS_READ, false, proxy_cat },
	{ METHOD_POST, "/api/v0/get", ACTION_PINS_READ, false, proxy_get },
	{ METHOD_POST, "/api/v0/ls", ACTION_PINS_READ, false, proxy_ls },
	{ METHOD_POST, "/api/v0/files/stat", ACTION_PINS_READ, false, proxy_files_stat },
	{ METHOD_POST, "/api/v0/block/get", ACTION_PINS_READ, false, proxy_block_get },
	{ METHOD_POST, "/api/v0/block/stat", ACTION_PINS_READ, false, proxy_block_stat },
	{ METHOD_POST, "/api/v0/dag/get", ACTION_PINS_READ, false, proxy_dag_get },
	{ METHOD_POST, "/api/v0/dag/export", ACTION_PINS_READ, false, proxy_dag_export },
	{ METHOD_POST, "/api/v0/dag/stat", ACTION_PINS_READ, false, proxy_dag_stat },
	{ METHOD_POST, "/api/v0/repo/stat", ACTION_STATUS_READ, false, proxy_repo_stat },
	{ METHOD_POST, "/api/v0/repo/gc", ACTION_CLUSTER_WRITE, false, ic_gc },
	{ METHOD_POST, "/api/v0/id", ACTION_STATUS_READ, false, proxy_id },
	{ METHOD_POST, "/api/v0/version", ACTION_STATUS_READ, false, proxy_version },
};

const struct route_table proxy_routes = { routes, ARRAY_LEN(routes) };

/* A path may begin with a CID, which means /ipfs/CID, or with ipfs:// or ipns://. */
static struct slice normal_path(struct slice arg, struct arena *mem)
{
	struct slice rest = arg, first = slice_cut(&rest, '/');

	if (first.len == 0)
		return rest;
	if (slice_starts_with(arg, "ipfs://") || slice_starts_with(arg, "ipns://"))
		return slice_str(
			arena_printf(mem, "%.4s%.*s", (const char *)arg.ptr, SLICE_FMT(rest)));
	if (first.len == arg.len || slice_eq_str(first, "ipfs") || slice_eq_str(first, "ipns"))
		return arg;
	return slice_str(arena_printf(mem, "ipfs/%.*s", SLICE_FMT(arg)));
}

bool proxy_args(const struct call *c, const struct ic_query *q, size_t least, size_t most,
		struct slice_list *out, struct err *err)
{
	*out = (struct slice_list){ arena_new_array(c->mem, struct slice, q->all.n + 1), 0 };
	if (c->params[0].len > 0)
		out->at[out->n++] = c->params[0];
	for (size_t i = 0; i < q->all.n; i++)
		if (slice_eq_str(q->all.at[i].key, "arg"))
			out->at[out->n++] = q->all.at[i].value;
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = normal_path(out->at[i], c->mem);
	if (out->n < least)
		return err_set(err, ERR_INVALID,
			       "argument %zu is required, as a parameter \"arg\"; arguments on "
			       "standard input are not supported",
			       out->n + 1);
	return out->n <= most ||
	       err_set(err, ERR_INVALID, "too many arguments: this command takes at most %zu",
		       most);
}

bool proxy_flag(const struct ic_query *q, const char *name, const char *alias, bool *out,
		struct err *err)
{
	for (size_t i = 0; i < q->all.n; i++) {
		const struct slice key = q->all.at[i].key, value = q->all.at[i].value;

		if (!slice_eq_str(key, name) && !(alias && slice_eq_str(key, alias)))
			continue;
		*out = value.len == 0 || http_name_is(value, "true") || http_name_is(value, "t") ||
		       slice_eq_str(value, "1");
		if (!*out && !http_name_is(value, "false") && !http_name_is(value, "f") &&
		    !slice_eq_str(value, "0"))
			return err_set(err, ERR_INVALID, "%s is \"%s\"; it must be true or false",
				       name, excerpt(value).text);
	}
	return true;
}

const char *proxy_pass_options(const struct ic_query *q, const char *const *names,
			       struct arena *mem)
{
	const char *text = "";

	for (; *names; names++) {
		for (size_t i = 0; i < q->all.n; i++) {
			if (!slice_eq_str(q->all.at[i].key, *names))
				continue;
			text = arena_printf(mem, "%s&%s=%s", text, *names,
					    percent_encode(q->all.at[i].value, mem));
			break;
		}
	}
	return text;
}

const char *proxy_cid_text(struct slice bytes, struct arena *mem)
{
	char *text = arena_alloc(mem, CID_TEXT_MAX);
	struct err err;
	struct cid cid;
	bool ok = cid_decode(bytes, &cid, &err);

	assert(ok);
	cid_text(&cid, 0, text);
	return text;
}

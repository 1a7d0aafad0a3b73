/* add, block/put, dag/put and dag/import of the IPFS proxy. */
#include <inttypes.h>

#include "role/api/ipfs_cluster/proxy.h"
#include "role/api/upload_stream.h"

/* Entries are held back up to this size, so that a refusal can still be the reply's status. */
#define HELD_MAX ((size_t)4 << 20)

struct putting {
	struct call *c;
	enum upload_kind kind;
	bool imports, wants_stats; /* of dag/import */
	struct slice_list held;    /* lines, in the request's arena */
	size_t cap, bytes;
	struct pair_list added; /* the name and CID of each entry that was held */
	size_t added_cap;
};

static void write_entry(enum upload_kind kind, const struct upload_entry *entry, struct buf *out)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	switch (kind) {
	case UPLOAD_FILES:
		json_key_str(&w, "Name", entry->name);
		json_key_str(&w, "Hash", entry->cid);
		json_key_u64_text(&w, "Size", entry->size);
		break;
	case UPLOAD_BLOCKS:
		json_key_str(&w, "Key", entry->cid);
		json_key_u64(&w, "Size", entry->size);
		break;
	case UPLOAD_DAG_NODES:
		json_key(&w, "Cid");
		json_begin_object(&w);
		json_key_str(&w, "/", entry->cid);
		json_end_object(&w);
		break;
	}
	json_end_object(&w);
	buf_add_byte(out, '\n');
}

static void release_held(struct putting *p, struct buf *out)
{
	for (size_t i = 0; i < p->held.n; i++)
		buf_add_slice(out, p->held.at[i]);
	p->held.n = 0;
}

static bool entry(void *ctx, const struct upload_entry *added, struct buf *out)
{
	CLEANUP(buf_free) struct buf line = { 0 };
	struct putting *p = ctx;

	write_entry(p->kind, added, &line);
	p->bytes += line.len;
	if (p->bytes > HELD_MAX) {
		release_held(p, out);
		buf_add_slice(out, buf_slice(&line));
		return true;
	}
	p->held.at = arena_grow(p->c->mem, p->held.at, p->held.n, &p->cap, sizeof(*p->held.at));
	p->held.at[p->held.n++] = arena_copy(p->c->mem, buf_slice(&line));
	p->added.at =
		arena_grow(p->c->mem, p->added.at, p->added.n, &p->added_cap, sizeof(*p->added.at));
	p->added.at[p->added.n++] = (struct pair){ .key = arena_copy(p->c->mem, added->name),
						   .value = arena_copy(p->c->mem, added->cid) };
	return true;
}

static bool put_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err)
{
	return ic_put_pin(((struct putting *)ctx)->c, call, ask, result, err);
}

static void write_import(const struct putting *p, const struct upload_root *roots, size_t n,
			 struct buf *out)
{
	for (size_t i = 0; i < n; i++)
		buf_printf(out, "{\"Root\":{\"Cid\":{\"/\":\"%.*s\"},\"PinErrorMsg\":\"\"}}\n",
			   SLICE_FMT(roots[i].entry.cid));
	if (p->wants_stats)
		buf_printf(out,
			   "{\"Stats\":{\"BlockCount\":%" PRIu64 ",\"BlockBytesCount\":%" PRIu64
			   "}}\n",
			   roots->imported.blocks, roots->imported.bytes);
}

/* A wrapping directory has no name.  Any other root has the first segment of its entries' names. */
static void note_paths(const struct putting *p, const struct upload_entry *root)
{
	for (size_t i = 0; i < p->added.n; i++) {
		struct slice name = p->added.at[i].key;

		if (root->name.len == 0 || slice_eq(slice_cut(&name, '/'), root->name))
			proxy_path_note(p->c, p->added.at[i].value, root->cid, name);
	}
}

static void done(void *ctx, const struct upload_root *roots, size_t n, struct buf *out)
{
	struct putting *p = ctx;

	release_held(p, out);
	if (p->imports) {
		write_import(p, roots, n, out);
		return;
	}
	for (size_t i = 0; i < n; i++) {
		write_entry(p->kind, &roots[i].entry, out);
		if (roots[i].pin)
			note_paths(p, &roots[i].entry);
	}
}

static void started(void *ctx)
{
	struct call *c = ((struct putting *)ctx)->c;

	reply_header(c, "X-Chunked-Output", "1");
	reply_header(c, "Trailer", "X-Stream-Error");
}

static void failed(void *ctx, enum api_error error, const char *detail, struct buf *out)
{
	struct putting *p = ctx;
	struct http_response *res = p->c->res;

	if (p->bytes > HELD_MAX)
		http_response_trailer(res, "X-Stream-Error",
				      slice_str(*detail ? detail : api_error_code(error)));
	else
		res->status = api_error_status(error);
	api_error_body(API_SHAPE_KUBO, error, res->status, detail, out);
}

/* Those of ipfs-cluster, except `mode`, which is a file mode here.  What is not given stays as it is in
 * an existing pin. */
static bool read_pin_options(struct call *c, const struct ic_query *q, struct pin_ask *out,
			     struct err *err)
{
	struct ic_query rest = { { arena_new_array(c->mem, struct pair, q->all.n), 0 } };

	for (size_t i = 0; i < q->all.n; i++)
		if (!slice_eq_str(q->all.at[i].key, "mode"))
			rest.all.at[rest.all.n++] = q->all.at[i];
	if (!ic_pin_options(c, &rest, out, err))
		return false;
	if (out->name.len == 0)
		out->name = ic_query_get(q, "pin-name");
	if (out->name.len == 0)
		out->given &= ~(unsigned)ASK_NAME;
	if (out->meta.n == 0)
		out->given &= ~(unsigned)ASK_META;
	return true;
}

static bool stream(struct putting *p, const struct upload_options *o, struct err *err)
{
	const struct upload_face face = { .ctx = p,
					  .entry = entry,
					  .pin = put_pin,
					  .done = done,
					  .failed = failed,
					  .started = started };

	return upload_stream(p->c, o, face, err);
}

/* `passed`: the options that shape the DAG, which the node gets. */
static bool upload(struct call *c, const struct ic_query *q, struct upload_options o,
		   const char *const *passed, struct err *err)
{
	struct putting *p = arena_new_of(c->mem, struct putting);
	bool pin = o.kind == UPLOAD_FILES; /* Kubo's default */

	if (!proxy_flag(q, "pin", NULL, &pin, err))
		return false;
	if (!pin)
		return err_set(err, ERR_INVALID,
			       "Pinfold stores only pinned content; set pin=true (--pin)");
	o.verbatim = o.several_roots = o.partial = o.reuses_pin = o.repeat_over_quota = true;
	o.add_query = proxy_pass_options(q, passed, c->mem);
	if (slice_eq_str(ic_query_get(q, "layout"), "trickle"))
		o.add_query = arena_printf(c->mem, "%s&trickle=true", o.add_query);
	if (!read_pin_options(c, q, &o.ask, err))
		return false;
	*p = (struct putting){ .c = c, .kind = o.kind };
	return stream(p, &o, err);
}

bool proxy_add(struct call *c, struct err *err)
{
	static const char *const passed[] = { "chunker",
					      "cid-version",
					      "hash",
					      "inline",
					      "inline-limit",
					      "max-directory-links",
					      "max-file-links",
					      "max-hamt-fanout",
					      "mode",
					      "mtime",
					      "mtime-nsecs",
					      "preserve-mode",
					      "preserve-mtime",
					      "raw-leaves",
					      "trickle",
					      "empty-dirs",
					      "cid-base",
					      "s",
					      "t",
					      NULL };
	static const char *const unsupported[][2] = {
		{ "only-hash", "n" }, { "nocopy" }, { "fscache" }, { "shard" }, { "no-pin" }
	};
	struct upload_options o = { .kind = UPLOAD_FILES, .profile = IMPORT_PROFILE_V0_2015 };
	struct ic_query q;
	bool known;

	if (!ic_query_read(c, &q, err) || !proxy_flag(&q, "wrap-with-directory", "w", &o.wrap, err))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(unsupported); i++) {
		bool set = false;

		if (!proxy_flag(&q, unsupported[i][0], unsupported[i][1], &set, err))
			return false;
		if (set)
			return err_set(err, ERR_INVALID, "the IPFS proxy does not support %s",
				       unsupported[i][0]);
	}
	if (ic_query_get(&q, "to-files").len > 0)
		return err_set(err, ERR_INVALID, "the IPFS proxy does not support to-files");
	return upload_option(&o, SLICE_LIT("format"), ic_query_get(&q, "format"), c->mem, &known,
			     err) &&
	       upload(c, &q, o, passed, err);
}

bool proxy_block_put(struct call *c, struct err *err)
{
	static const char *const passed[] = { "cid-codec", "format", "f", "mhlen", "mhtype", NULL };
	struct ic_query q;

	return ic_query_read(c, &q, err) &&
	       upload(c, &q, (struct upload_options){ .kind = UPLOAD_BLOCKS }, passed, err);
}

bool proxy_dag_put(struct call *c, struct err *err)
{
	static const char *const passed[] = { "hash", "input-codec", "store-codec", NULL };
	struct ic_query q;

	return ic_query_read(c, &q, err) &&
	       upload(c, &q, (struct upload_options){ .kind = UPLOAD_DAG_NODES }, passed, err);
}

/* Kubo reports a root with missing blocks as not pinned, so such a CAR is refused. */
bool proxy_dag_import(struct call *c, struct err *err)
{
	struct upload_options o = {
		.car = true, .verbatim = true, .several_roots = true, .reuses_pin = true
	};
	struct putting *p = arena_new_of(c->mem, struct putting);
	struct ic_query q;
	bool pin = true;

	*p = (struct putting){ .c = c, .imports = true };
	if (!ic_query_read(c, &q, err) || !proxy_flag(&q, "pin-roots", NULL, &pin, err))
		return false;
	if (!pin)
		return err_set(err, ERR_INVALID,
			       "Pinfold stores only pinned content; set pin-roots=true");
	return proxy_flag(&q, "stats", NULL, &p->wants_stats, err) &&
	       read_pin_options(c, &q, &o.ask, err) && stream(p, &o, err);
}

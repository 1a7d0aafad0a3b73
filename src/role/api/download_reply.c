#include "role/api/download_reply.h"

#include <inttypes.h>

#include "base/percent.h"
#include "content/car_screen.h"
#include "content/dag_path.h"
#include "model/excerpt.h"
#include "model/utf8.h"
#include "role/api/byte_range.h"
#include "role/api/pin_json.h"
#include "role/api/relay.h"
#include "service/deny.h"

#define RECHECK_US US_PER_S /* of the caller's credential */

struct downloading {
	struct call *c;
	struct download_ask ask;
	const struct owner_pin *pin;
	struct cid root;
	struct download *download;
	struct car_screen screen;
	struct relay relay;
	int64_t recheck_at; /* mono */
};

bool download_ask_set(struct download_ask *ask, struct slice path, struct slice format,
		      struct arena *mem, struct err *err)
{
	if (slice_eq_str(format, "car"))
		ask->format = DOWNLOAD_CAR;
	else if (slice_eq_str(format, "raw"))
		ask->format = DOWNLOAD_BLOCK;
	else if (format.len > 0)
		return err_set(err, ERR_INVALID, "format is \"%s\"; it must be car or raw",
			       excerpt(format).text);
	return dag_path_clean(path, mem, &ask->path, err);
}

/* ---- the head ---- */

static const char *text_of(const struct cid *cid, struct arena *mem)
{
	char *text = arena_alloc(mem, CID_TEXT_MAX);

	cid_text(cid, 0, text);
	return text;
}

/* The last segment of the path or of the pin's name, else the CID. */
static const char *file_name(const struct downloading *d, const char *cid)
{
	struct slice rest = d->ask.path.len > 0 ? d->ask.path : d->pin->name, name = { 0 };
	struct err ignored;

	while (rest.len > 0)
		name = slice_cut(&rest, '/');
	if (name.len == 0 || !utf8_check(name, NULL, &ignored))
		name = slice_str(cid);
	return arena_printf(d->c->mem, "%s%s", percent_encode(name, d->c->mem),
			    d->ask.format == DOWNLOAD_CAR     ? ".car"
			    : d->ask.format == DOWNLOAD_BLOCK ? ".bin"
							      : "");
}

/* Nothing that a tenant has stored may run on the origin of the API and the console. */
static void set_head(const struct downloading *d, unsigned status, const char *cid)
{
	static const char *const types[] = {
		[DOWNLOAD_FILE] = "application/octet-stream",
		[DOWNLOAD_CAR] = "application/vnd.ipld.car; version=1",
		[DOWNLOAD_BLOCK] = "application/vnd.ipld.raw",
		[DOWNLOAD_ENTRIES] = "application/x-ndjson",
		[DOWNLOAD_KUBO_GET] = "application/x-tar",
		[DOWNLOAD_KUBO_LS] = "application/json",
	};
	struct call *c = d->c;

	c->res->status = status;
	c->res->content_type = types[d->ask.format];
	reply_header(c, "Content-Disposition",
		     arena_printf(c->mem, "attachment; filename*=UTF-8''%s", file_name(d, cid)));
	reply_header(c, "X-Content-Type-Options", "nosniff");
	reply_header(c, "Content-Security-Policy", "sandbox; default-src 'none'");
	reply_header(c, "Cache-Control", "private, no-store");
}

static bool reply_stat(struct call *c, const struct dag_node *node)
{
	struct json_writer w = reply_writer(c);

	json_begin_object(&w);
	json_key_cid(&w, cid_slice(&node->cid), 0);
	json_key_cstr(&w, "type", dag_type_name(node->type));
	if (node->type != DAG_DIRECTORY)
		json_key_u64(&w, "size", node->size);
	json_end_object(&w);
	return reply_json(c, 200);
}

static struct byte_range range_of(const struct call *c, const char *etag, uint64_t size)
{
	const struct slice *range = http_header_get(c->req, "Range");
	const struct slice *only_if = http_header_get(c->req, "If-Range");
	const bool applies = range && (!only_if || slice_eq_str(*only_if, etag));

	return byte_range_parse(applies ? *range : SLICE_LIT(""), size);
}

static bool start(struct downloading *d, struct byte_range range, struct err *err)
{
	return d->c->req->method == METHOD_HEAD ||
	       download_start(d->download, d->ask.format, range.offset, range.length, err);
}

static bool reply_file(struct downloading *d, const struct dag_node *node, struct err *err)
{
	struct call *c = d->c;
	const char *cid = text_of(&node->cid, c->mem), *etag = arena_printf(c->mem, "\"%s\"", cid);
	const struct byte_range range = range_of(c, etag, node->size);

	if (range.status == 416) {
		reply_header(c, "Content-Range",
			     arena_printf(c->mem, "bytes */%" PRIu64, node->size));
		return reply_empty(c, 416);
	}
	if (!start(d, range, err))
		return false;
	set_head(d, range.status, cid);
	reply_header(c, "ETag", etag);
	reply_header(c, "Accept-Ranges", "bytes");
	if (range.status == 206)
		reply_header(c, "Content-Range",
			     arena_printf(c->mem, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
					  range.offset, range.offset + range.length - 1,
					  node->size));
	relay_stream(&d->relay, &range.length);
	return true;
}

/* *refused: it has replied. */
static bool refuse_denied(struct call *c, const struct cid *cid, bool *refused, struct err *err)
{
	const struct deny *entry;

	if (!deny_find(c->api->options.store, cid, c->mem, &entry, err))
		return false;
	*refused = entry && reply_error(c, API_DENIED, "this content is on the deny list");
	return true;
}

/* NULL if `node` can be read in that format. */
static const char *mismatch(enum download_format format, enum dag_type type)
{
	if (format == DOWNLOAD_ENTRIES)
		return type == DAG_DIRECTORY ? NULL : "this is not a directory";
	if (format == DOWNLOAD_KUBO_GET || format == DOWNLOAD_KUBO_LS)
		return type == DAG_BLOCK ? "this is not a UnixFS file or directory" : NULL;
	if (format != DOWNLOAD_FILE || type == DAG_FILE || type == DAG_SYMLINK)
		return NULL;
	return type == DAG_DIRECTORY
		       ? "this is a directory; name a file in it, or download it as a CAR"
		       : "this is not a UnixFS file; download it as a CAR";
}

/* A node's failure is not the store's, and its text is for the caller. */
static bool reply_unserved(struct call *c, const struct err *why)
{
	return reply_error(c, why->code == ERR_DENIED ? API_NODE_REFUSED : API_UNAVAILABLE,
			   why->text);
}

/* The entries of an archive have no CIDs that could be checked against the deny list. */
static bool refuse_archive(struct call *c, bool *refused, struct err *err)
{
	return store_deny_list_used(c->api->options.store, refused, err) &&
	       (!*refused || reply_error(c, API_FORBIDDEN,
					 "directories are not served as archives while the deny "
					 "list is in use; get each file, or download a CAR"));
}

static bool reply_as_kubo(struct downloading *d, const struct dag_node *node, struct err *err)
{
	const struct download_ask *ask = &d->ask;
	const uint64_t offset = ask->offset < node->size ? ask->offset : node->size;
	const uint64_t length =
		ask->length < node->size - offset ? ask->length : node->size - offset;
	const bool is_file = ask->format == DOWNLOAD_FILE;
	struct call *c = d->c;
	bool refused = false;

	if (ask->format == DOWNLOAD_KUBO_GET && node->type == DAG_DIRECTORY &&
	    !refuse_archive(c, &refused, err))
		return false;
	if (refused)
		return true;
	if (!(is_file ? download_start(d->download, DOWNLOAD_FILE, offset, length, err)
		      : download_start_kubo(d->download, ask->format, ask->options, err)))
		return reply_unserved(c, err);
	set_head(d, 200, text_of(&node->cid, c->mem));
	if (ask->format != DOWNLOAD_KUBO_LS) {
		c->res->content_type = "text/plain"; /* Kubo's clients expect this of any bytes */
		reply_header(c, "X-Stream-Output", "1");
		reply_header(c, "X-Content-Length",
			     arena_printf(c->mem, "%" PRIu64, is_file ? length : node->size));
	}
	relay_stream(&d->relay, is_file ? &length : NULL);
	return true;
}

static bool reply_content(struct downloading *d, struct err *err)
{
	struct call *c = d->c;
	struct dag_node node;
	const char *wrong;
	bool refused;

	if (!download_find(d->download, &d->root, d->ask.path, &node, err))
		return reply_unserved(c, err);
	if (node.type == DAG_ABSENT)
		return reply_error(c, API_NOT_FOUND,
				   arena_printf(c->mem, "path \"%s\" not found in this pin",
						excerpt(d->ask.path).text));
	if (!refuse_denied(c, &node.cid, &refused, err))
		return false;
	if (refused)
		return true;
	if (d->ask.stat)
		return reply_stat(c, &node);
	wrong = mismatch(d->ask.format, node.type);
	if (wrong)
		return reply_error(c, API_INVALID, wrong);
	if (d->ask.as_kubo)
		return reply_as_kubo(d, &node, err);
	if (d->ask.format == DOWNLOAD_FILE)
		return reply_file(d, &node, err) || reply_unserved(c, err);
	if (d->ask.format == DOWNLOAD_CAR &&
	    !car_screen_start(&d->screen, c->api->options.store, err))
		return false;
	if (!start(d, (struct byte_range){ 0 }, err))
		return reply_unserved(c, err);
	set_head(d, 200, text_of(&node.cid, c->mem));
	relay_stream(&d->relay, NULL);
	return true;
}

/* ---- the relay ---- */

static void begin(void *ctx)
{
	struct downloading *d = ctx;
	struct err err = { 0 };

	if (!reply_content(d, &err))
		reply_fault(d->c, &err);
}

static void refuse(void *ctx, bool own_fault UNUSED, const char *why)
{
	reply_error(((struct downloading *)ctx)->c, API_UNAVAILABLE, why);
}

static bool read_piece(void *ctx, struct buf *out, bool *end, struct err *err)
{
	struct downloading *d = ctx;
	const int64_t now = clock_mono_us(d->c->api->options.clock);

	if (!d->ask.by_link && now >= d->recheck_at) {
		d->recheck_at = now + RECHECK_US;
		if (!call_goes_on(d->c, err))
			return false;
	}
	return download_read(d->download, out, end, err) && car_screen_check(&d->screen, out, err);
}

static void close_download(void *ctx)
{
	struct downloading *d = ctx;

	download_close(d->download);
	car_screen_close(&d->screen);
}

/* ---- the pin ---- */

/* The node may have the other blocks for another owner, but they are not part of this pin. */
static bool leaves_direct_pin(const struct downloading *d)
{
	return d->pin->mode == PIN_DIRECT &&
	       (d->ask.path.len > 0 || (!d->ask.stat && d->ask.format != DOWNLOAD_BLOCK &&
					cid_codec(&d->root) != CODEC_RAW));
}

static bool find_holders(const struct downloading *d, struct holders *out, struct err *err)
{
	struct store *store = d->c->api->options.store;
	const struct fact settings = { .mode = d->pin->mode,
				       .zones = d->pin->zones,
				       .peer_tags = d->pin->peer_tags };
	const struct request request = { REQUEST_LIVE, &settings, &settings };
	struct cid_view view;

	if (!store_copies(store, d->pin->cid, d->c->mem, &view, err))
		return false;
	holders_add(out, &request, &view, store_zones(store, d->c->mem), d->c->mem);
	return true;
}

bool download_reply(struct call *c, const struct download_ask *ask, struct err *err)
{
	static const struct relay_ops ops = { begin, refuse, read_piece, close_download };
	struct downloading *d = arena_new_of(c->mem, struct downloading);
	struct holders holders = { 0 };
	bool refused;

	*d = (struct downloading){ c, *ask, .relay = { c->api, c->res, VIA_DOWNLOAD, &ops, d } };
	d->recheck_at = clock_mono_us(c->api->options.clock) + RECHECK_US;
	if (!store_find(c->api->options.store, c->owner, ask->id, c->mem, &d->pin, err))
		return false;
	if (!d->pin)
		return ask->by_link ? reply_error(c, API_NOT_FOUND, "the pin has been removed")
				    : reply_missing(c, "pin");
	if (!cid_decode(d->pin->cid, &d->root, err) || !refuse_denied(c, &d->root, &refused, err) ||
	    !find_holders(d, &holders, err))
		return false;
	if (refused)
		return true;
	if (leaves_direct_pin(d))
		return reply_error(c, API_INVALID,
				   "a direct pin holds only its root block; download that with "
				   "format=raw");
	if (holders.n == 0)
		return reply_error(
			c, API_CONFLICT,
			arena_printf(c->mem,
				     "no node has a whole copy of this pin; its status is %s",
				     pin_status_name((enum pin_status)d->pin->status)));
	d->download = download_new(c->api->node_loads, holders, c->mem);
	relay_run(&d->relay, c->owner);
	return true;
}

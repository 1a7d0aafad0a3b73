#include "role/api/download_reply.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/percent.h"
#include "content/byte_range.h"
#include "content/dag_path.h"
#include "content/missing.h"
#include "model/excerpt.h"
#include "model/utf8.h"
#include "role/api/pin_json.h"
#include "role/api/relay.h"
#include "role/api/resume.h"
#include "role/api/transfer_watch.h"
#include "service/deny.h"

#define NEW_PIN_US      (5 * US_PER_S) /* a read waits until a pin without a copy is this old */
#define NEW_PIN_POLL_US (100 * US_PER_MS)

static const struct format {
	const char *name; /* in the API; NULL: it has none */
	const char *suffix, *media_type;
} formats[] = {
	[DOWNLOAD_FILE] = { .name = "", .media_type = "application/octet-stream" },
	[DOWNLOAD_CAR] = { .name = "car",
			   .suffix = ".car",
			   .media_type = "application/vnd.ipld.car; version=1" },
	[DOWNLOAD_BLOCK] = { .name = "raw",
			     .suffix = ".bin",
			     .media_type = "application/vnd.ipld.raw" },
	[DOWNLOAD_TAR] = { .name = "tar", .suffix = ".tar", .media_type = "application/x-tar" },
	[DOWNLOAD_WALK] = { .name = "walk",
			    .suffix = ".car",
			    .media_type =
				    "application/vnd.ipld.car; version=1; order=dfs; dups=y" },
	[DOWNLOAD_ENTRIES] = { .media_type = "application/x-ndjson" },
	[DOWNLOAD_KUBO_LS] = { .media_type = "application/json" },
	[DOWNLOAD_KUBO_DAG_GET] = { .media_type = "text/plain" },
	[DOWNLOAD_DAG_STAT] = { .media_type = "application/json" },
	[DOWNLOAD_KUBO_FILES_STAT] = { .media_type = "application/json" },
};

struct downloading {
	struct call *c;
	struct download_ask ask;
	const struct owner_pin *pin;
	struct cid root;
	struct holders holders;
	bool screened; /* the deny list is in use */
	struct download *download;
	struct relay relay;
	struct transfer_watch watch;
};

bool download_ask_set(struct download_ask *ask, struct slice path, struct slice format,
		      struct arena *mem, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
		if (!formats[i].name || !slice_eq_str(format, formats[i].name))
			continue;
		if (format.len > 0)
			ask->part.format = (enum download_format)i;
		return dag_path_clean(path, mem, &ask->path, err);
	}
	return err_set(err, ERR_INVALID, "format is \"%s\"; it must be car, raw, tar or walk",
		       excerpt(format).text);
}

/* ---- the head ---- */

static const char *text_of(const struct cid *cid, struct arena *mem)
{
	char *text = arena_alloc(mem, CID_TEXT_MAX);

	cid_text(cid, 0, text);
	return text;
}

/* The last segment of the path or of the pin's name, else the CID. */
static struct slice file_name(const struct downloading *d, const char *cid)
{
	struct slice rest = d->ask.path.len > 0 ? d->ask.path : d->pin->name, name = { 0 };
	struct err ignored;

	while (rest.len > 0)
		name = slice_cut(&rest, '/');
	if (slice_count(name, '.') == name.len || !utf8_check(name, NULL, &ignored))
		return slice_str(cid);
	return name;
}

/* Nothing that a tenant has stored may run on the origin of the API and the console. */
static void set_head(const struct downloading *d, unsigned status, const char *cid)
{
	const struct format *format = &formats[d->ask.part.format];
	struct call *c = d->c;

	c->res->status = status;
	c->res->content_type = format->media_type;
	reply_header(c, "Content-Disposition",
		     arena_printf(c->mem, "attachment; filename*=UTF-8''%s%s",
				  percent_encode(file_name(d, cid), c->mem),
				  format->suffix ? format->suffix : ""));
	reply_header(c, "X-Content-Type-Options", "nosniff");
	reply_header(c, "Content-Security-Policy", "sandbox; default-src 'none'");
	reply_header(c, "Cache-Control", "private, no-store");
	resume_offer(c);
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

static bool reply_block_stat(struct call *c, const struct dag_node *node)
{
	struct json_writer w = reply_writer(c);

	json_begin_object(&w);
	json_key_cstr(&w, "Key", text_of(&node->cid, c->mem));
	json_key_u64(&w, "Size", node->block_size);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool reply_missing_blocks(const struct downloading *d, struct err *err)
{
	struct json_writer w = reply_writer(d->c);
	struct missing_blocks missing;

	if (!missing_search(d->download, &d->root, (enum pin_mode)d->pin->mode, &missing, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "missing");
	json_begin_array(&w);
	for (size_t i = 0; i < missing.n; i++) {
		json_begin_object(&w);
		json_key_cid(&w, cid_slice(&missing.at[i].cid), 0);
		json_key_str(&w, "path", missing.at[i].path);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_key_u64(&w, "found_blocks", missing.found_blocks);
	json_key_u64(&w, "found_bytes", missing.found_bytes);
	json_key_bool(&w, "complete", missing.is_complete);
	json_end_object(&w);
	return reply_json(d->c, 200);
}

static bool reply_containment(struct call *c, struct containment found)
{
	struct json_writer w = reply_writer(c);

	json_begin_object(&w);
	json_key_bool(&w, "contains", found.is_found);
	json_key_bool(&w, "complete", found.is_complete);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool reply_contains(const struct downloading *d, struct err *err)
{
	struct containment found;

	return missing_find_link(d->download, &d->root, (enum pin_mode)d->pin->mode, &d->ask.wanted,
				 &found, err) &&
	       reply_containment(d->c, found);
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
	d->ask.part.offset = range.offset;
	d->ask.part.length = range.length;
	return d->c->req->method == METHOD_HEAD || download_start(d->download, &d->ask.part, err);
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
	switch (format) {
	case DOWNLOAD_ENTRIES:
		return type == DAG_DIRECTORY ? NULL : "this is not a directory";
	case DOWNLOAD_FILE:
		if (type == DAG_DIRECTORY)
			return "this is a directory; name a file in it, or download it as a tar or "
			       "a CAR";
		return type == DAG_BLOCK ? "this is not a UnixFS file; download it as a CAR" : NULL;
	case DOWNLOAD_TAR:
	case DOWNLOAD_WALK:
	case DOWNLOAD_KUBO_LS:
	case DOWNLOAD_KUBO_FILES_STAT:
		return type == DAG_BLOCK ? "this is not a UnixFS file or directory" : NULL;
	case DOWNLOAD_CAR:
	case DOWNLOAD_PATH_CAR:
	case DOWNLOAD_BLOCK:
	case DOWNLOAD_KUBO_DAG_GET:
	case DOWNLOAD_DAG_STAT:
		break;
	}
	return NULL;
}

/* False if the store has failed, whose error is not for the caller. */
static bool reply_unserved(const struct downloading *d, const struct err *why)
{
	switch (download_fault(d->download)) {
	case CONTENT_STORE:
		return false;
	case CONTENT_DENIED:
		return reply_error(d->c, API_DENIED, why->text);
	case CONTENT_MALFORMED:
		return reply_error(
			d->c, why->cause == ERR_CAUSE_CAR_MISMATCH ? API_CAR_MISMATCH : API_INVALID,
			why->text);
	case CONTENT_ABSENT:
		if (download_missing_block(d->download))
			reply_header(d->c, "Pinfold-Missing-Block",
				     text_of(download_missing_block(d->download), d->c->mem));
		return reply_error(d->c, API_CONFLICT, why->text);
	case CONTENT_NODES:
		break;
	}
	if (!download_suspects_content(d->download))
		availability_fail(&d->c->counted);
	return reply_error(d->c, why->code == ERR_DENIED ? API_NODE_REFUSED : API_UNAVAILABLE,
			   why->text);
}

static bool reply_as_kubo(struct downloading *d, const struct dag_node *node, struct err *err)
{
	const struct download_part *part = &d->ask.part;
	const bool is_file = part->format == DOWNLOAD_FILE;
	struct byte_range range = { .offset =
					    part->offset < node->size ? part->offset : node->size };
	struct call *c = d->c;

	range.length = node->size - range.offset;
	if (part->length < range.length)
		range.length = part->length;
	if (!start(d, range, err))
		return false;
	set_head(d, 200, text_of(&node->cid, c->mem));
	if (strcmp(c->res->content_type, "application/json") != 0) {
		c->res->content_type = "text/plain"; /* Kubo's clients expect this of any bytes */
		reply_header(c, "X-Stream-Output", "1");
	}
	if (is_file || part->format == DOWNLOAD_TAR)
		reply_header(c, "X-Content-Length",
			     arena_printf(c->mem, "%" PRIu64, is_file ? range.length : node->size));
	relay_stream(&d->relay, is_file && part->gzip_level == 0 ? &part->length : NULL);
	return true;
}

static bool is_expected(const struct download_ask *ask, const struct dag_node *node)
{
	return ask->expected.len == 0 ||
	       slice_eq(cid_multihash(&ask->expected), cid_multihash(&node->cid));
}

/* False if the download has failed. */
static bool reply_content(struct downloading *d, struct err *err)
{
	struct call *c = d->c;
	const char *wrong, *cid;
	struct dag_node node;

	if (d->ask.stat == STAT_MISSING)
		return reply_missing_blocks(d, err);
	if (d->ask.stat == STAT_CONTAINS)
		return reply_contains(d, err);
	if (!download_find(d->download, &d->root, d->ask.path, &node, err))
		return false;
	if (node.type == DAG_ABSENT || !is_expected(&d->ask, &node))
		return reply_error(c, API_NOT_FOUND,
				   arena_printf(c->mem, "path \"%s\" not found in this pin",
						excerpt(d->ask.path).text));
	if (d->ask.stat != STAT_NONE)
		return d->ask.stat == STAT_NODE ? reply_stat(c, &node) : reply_block_stat(c, &node);
	wrong = mismatch(d->ask.part.format, node.type);
	if (wrong)
		return reply_error(c, API_INVALID, wrong);
	cid = text_of(&node.cid, c->mem);
	d->ask.part.name = d->ask.as_kubo && (d->ask.path.len == 0 || d->ask.expected.len > 0)
				   ? slice_str(cid)
				   : file_name(d, cid);
	d->ask.part.mtime = d->pin->created_at / US_PER_S;
	if (d->ask.as_kubo)
		return reply_as_kubo(d, &node, err);
	if (d->ask.part.format == DOWNLOAD_FILE)
		return reply_file(d, &node, err);
	if (!start(d, (struct byte_range){ 0 }, err))
		return false;
	set_head(d, 200, cid);
	relay_stream(&d->relay, NULL);
	return true;
}

/* ---- the holders ---- */

static bool find_holders(struct downloading *d, struct err *err)
{
	struct store *store = d->c->api->options.store;
	const struct fact settings = { .mode = d->pin->mode,
				       .rf_min = d->pin->rf_min,
				       .rf_max = d->pin->rf_max,
				       .zones = d->pin->zones,
				       .peer_tags = d->pin->peer_tags };
	const struct request request = { REQUEST_LIVE, &settings, &settings };
	struct cid_view view;

	d->holders.n = 0;
	if (!store_copies(store, d->pin->cid, d->c->mem, &view, err))
		return false;
	holders_add(&d->holders, &request, &view, store_zones(store, d->c->mem), d->c->mem);
	if (!holders_have(d->holders, HOLDER_WHOLE) && d->pin->copies > 0) {
		/* Whether a copy in another zone is kept for it depends on the CID's other requests. */
		if (!store_view(store, d->pin->cid, d->c->mem, &view, err))
			return false;
		holders_add(&d->holders, &request, &view, store_zones(store, d->c->mem), d->c->mem);
	}
	holders_add_unfinished(&d->holders, &request, &view, d->c->mem);
	return true;
}

static bool is_new(const struct downloading *d)
{
	const int64_t age_us = clock_wall_us(d->c->api->options.clock) - d->pin->created_at;

	return age_us < NEW_PIN_US && age_us > -NEW_PIN_US;
}

static bool awaits_fetch(const struct downloading *d)
{
	if (holders_have(d->holders, HOLDER_WHOLE) || holders_have(d->holders, HOLDER_DAMAGED))
		return false;
	if (d->ask.stat == STAT_MISSING || d->ask.stat == STAT_CONTAINS)
		return false;
	return is_new(d) && d->pin->status != STATUS_FAILED;
}

/* Kubo's pin/add returns when the content is there, so its clients read at once.  The slot that is held
 * limits how many of one owner's requests wait. */
static bool await_holders(struct downloading *d, struct err *err)
{
	for (int i = 0; awaits_fetch(d) && i < NEW_PIN_US / NEW_PIN_POLL_US; i++) {
		usleep(NEW_PIN_POLL_US);
		if (!find_holders(d, err))
			return false;
	}
	return true;
}

static bool reply_no_holder(const struct downloading *d)
{
	if (d->ask.stat == STAT_CONTAINS)
		return reply_containment(
			d->c,
			(struct containment){ .is_found = slice_eq(cid_multihash(&d->root),
								   cid_multihash(&d->ask.wanted)),
					      .is_complete = true });
	return reply_error(d->c, API_CONFLICT,
			   arena_printf(d->c->mem,
					"no node has a whole copy of this pin; its status is %s",
					pin_status_name((enum pin_status)d->pin->status)));
}

static bool serve(struct downloading *d, struct err *err)
{
	struct store *store = d->c->api->options.store;
	struct failover failover = { .loads = d->c->api->node_loads,
				     .via = VIA_DOWNLOAD,
				     .cid = d->pin->cid,
				     .owner = d->c->owner };

	if (!await_holders(d, err) || !store_deny_list_used(store, &d->screened, err))
		return false;
	if (d->holders.n == 0)
		return reply_no_holder(d);
	failover.left = d->holders;
	d->screened &= d->ask.stat != STAT_CONTAINS; /* it must look below denied blocks too */
	d->download = download_new(&(struct block_source){ .failover = failover,
							   .store = d->screened ? store : NULL },
				   d->c->mem);
	return reply_content(d, err) || reply_unserved(d, err);
}

/* ---- the relay ---- */

static void begin(void *ctx)
{
	struct downloading *d = ctx;
	struct err err = { 0 };

	if (!serve(d, &err))
		reply_fault(d->c, &err);
}

static void refuse(void *ctx, bool own_fault UNUSED, const char *why)
{
	reply_error(((struct downloading *)ctx)->c, API_UNAVAILABLE, why);
}

static bool read_piece(void *ctx, struct buf *out, bool *end, struct err *err)
{
	struct downloading *d = ctx;

	if (!d->ask.by_link && !transfer_goes_on(&d->watch, err))
		return false;
	if (!download_read(d->download, out, end, err))
		return false;
	if (d->ask.see_piece)
		d->ask.see_piece(d->ask.see_ctx, buf_slice(out));
	return true;
}

static void close_download(void *ctx)
{
	download_close(((struct downloading *)ctx)->download);
}

/* ---- the pin ---- */

/* The node may have the other blocks for another owner, but they are not part of this pin. */
static bool leaves_direct_pin(const struct downloading *d)
{
	const enum download_format format = d->ask.part.format;

	if (d->pin->mode != PIN_DIRECT)
		return false;
	if (d->ask.path.len > 0)
		return true;
	if (d->ask.stat != STAT_NONE || cid_codec(&d->root) == CODEC_RAW)
		return false;
	return format != DOWNLOAD_BLOCK && format != DOWNLOAD_KUBO_DAG_GET &&
	       format != DOWNLOAD_KUBO_FILES_STAT;
}

static enum traffic_kind traffic_kind_of(const struct download_ask *ask)
{
	if (ask->by_link)
		return TRAFFIC_LINKS;
	return ask->as_kubo ? TRAFFIC_PROXY : TRAFFIC_DOWNLOADS;
}

static void add_path_to_audit_target(struct call *c, struct slice path)
{
	const struct slice pin = c->target ? slice_str(c->target) : c->params[0];

	c->target = arena_printf(c->mem, "%.*s%s", SLICE_FMT(pin),
				 percent_encode_as(path, PERCENT_KEEP_VISIBLE, c->mem));
}

bool download_reply(struct call *c, const struct download_ask *ask, struct err *err)
{
	static const struct relay_ops ops = { begin, refuse, read_piece, close_download };
	struct downloading *d = arena_new_of(c->mem, struct downloading);
	bool refused = false;

	*d = (struct downloading){
		.c = c,
		.ask = *ask,
		.relay = { .api = c->api,
			   .res = c->res,
			   .via = VIA_DOWNLOAD,
			   .ops = &ops,
			   .ctx = d,
			   .traffic = traffic_kind_of(ask),
			   .payer = c->owner },
		.watch = transfer_watch(c),
	};
	add_path_to_audit_target(c, ask->path);
	if (!store_find(c->api->options.store, c->owner, ask->id, c->mem, &d->pin, err))
		return false;
	if (!d->pin)
		return ask->by_link ? reply_error(c, API_NOT_FOUND, "the pin has been removed")
				    : reply_missing(c, "pin");
	if (!cid_decode(d->pin->cid, &d->root, err) || !find_holders(d, err))
		return false;
	if (ask->stat != STAT_CONTAINS && !refuse_denied(c, &d->root, &refused, err))
		return false;
	if (refused)
		return true;
	if (leaves_direct_pin(d))
		return reply_error(c, API_INVALID,
				   "a direct pin holds only its root block; download that with "
				   "format=raw");
	if (d->holders.n == 0 && !is_new(d))
		return reply_no_holder(d);
	relay_run(&d->relay, c->owner);
	return true;
}

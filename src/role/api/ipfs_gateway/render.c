/*
 * The reply for what was found at a path.
 *
 * Files, blocks, CARs and tars are made here of verified blocks, with the head that Kubo would give them.  A node makes
 * the rest, such as listings, redirects and errors.
 */
#include <inttypes.h>

#include "base/percent.h"
#include "role/api/ipfs_gateway/media_type.h"
#include "role/api/ipfs_gateway/serving.h"

#define IMMUTABLE    "public, max-age=29030400, immutable"
#define IPFS_URI_MAX 8192
#define OWN_HEADERS  16 /* at most */

enum rendering {
	RENDERED,
	FOR_NODE,       /* only Kubo can make the reply */
	FOR_NODE_ERROR, /* Kubo refuses the request, in its own words */
	UNREAD,         /* s->download has failed */
	NO_GATEWAY,     /* a node's gateway has failed */
};

/* ---- the head ---- */

static void add_header(struct serving *s, const char *name, const char *value)
{
	struct http_header *headers = (struct http_header *)s->head.headers;

	headers[s->head.n_headers++] =
		(struct http_header){ .name = slice_str(name), .value = slice_str(value) };
}

static void add_new_header(struct serving *s, const char *name, const char *value)
{
	if (!gateway_head_get(&s->head, name))
		add_header(s, name, value);
}

static void remove_header(struct serving *s, const char *name)
{
	struct http_header *headers = (struct http_header *)s->head.headers;
	size_t n = 0;

	for (size_t i = 0; i < s->head.n_headers; i++)
		if (!http_name_is(headers[i].name, name))
			headers[n++] = headers[i];
	s->head.n_headers = n;
}

static void copy_head(struct serving *s, const struct gateway_head *from)
{
	struct http_header *headers =
		arena_new_array(s->req->mem, struct http_header, from->n_headers + OWN_HEADERS);

	for (size_t i = 0; i < from->n_headers; i++)
		headers[i] = from->headers[i];
	s->head = (struct gateway_head){ .status = 200,
					 .headers = headers,
					 .n_headers = from->n_headers };
}

static const char *text_of(const struct serving *s, const struct cid *cid)
{
	return arena_printf(s->req->mem, "%s", cid_string(cid).text);
}

static const char *final_slash(const struct serving *s)
{
	return slice_ends_with(s->target.path, "/") ? "/" : "";
}

static void add_ipfs_uri(struct serving *s)
{
	const struct cid root = cid_as_v1(&s->root);
	CLEANUP(buf_free) struct buf uri = { 0 };
	struct slice path = s->target.dag_path;

	buf_printf(&uri, "ipfs://%s", cid_string(&root).text);
	for (slice_cut(&path, '/'); path.len > 0;) {
		buf_add_byte(&uri, '/');
		percent_add(&uri, slice_cut(&path, '/'), PERCENT_KEEP_UNRESERVED);
	}
	buf_add_str(&uri, final_slash(s));
	if (uri.len <= IPFS_URI_MAX)
		add_header(s, "Ipfs-Uri",
			   (const char *)arena_copy(s->req->mem, buf_slice(&uri)).ptr);
}

static void add_ipfs_path(struct serving *s)
{
	const struct slice path = s->target.dag_path;

	for (size_t i = 0; i < path.len; i++)
		if (path.ptr[i] < ' ' || path.ptr[i] == 0x7f)
			return;
	add_header(s, "X-Ipfs-Path",
		   arena_printf(s->req->mem, "/ipfs/%s%.*s%s", s->request.root, SLICE_FMT(path),
				final_slash(s)));
}

/* What every reply for the path has: the node's own headers, and those that name the request. */
static void begin_head(struct serving *s, const struct gateway_head *sample)
{
	static const char *const of_sample[] = {
		"Accept-Ranges",  "Cache-Control", "Content-Disposition",
		"Content-Length", "Content-Type",  "Etag",
		"Ipfs-Uri",       "X-Ipfs-Path",   "X-Ipfs-Roots",
	};
	const struct forward_request *r = &s->request;
	struct slice path = r->path;

	copy_head(s, sample);
	for (size_t i = 0; i < ARRAY_LEN(of_sample); i++)
		remove_header(s, of_sample[i]);
	if (gateway_head_get(sample, "Ipfs-Uri"))
		add_ipfs_uri(s);
	if (gateway_head_get(sample, "X-Ipfs-Path"))
		add_ipfs_path(s);
	if (!*s->form.name || s->form.is_in_query || s->is_rewritten)
		return;
	path = slice_cut(&path, '?');
	add_header(s, "Content-Location",
		   arena_printf(s->req->mem, "%s%s%.*s%s", r->own_origin ? "" : "/ipfs/",
				r->own_origin ? "" : r->root, SLICE_FMT(path),
				gateway_form_query(&s->form, s->req)));
}

static void add_roots(struct serving *s)
{
	const size_t n = s->found.node.type == DAG_ABSENT ? 1 : s->found.n_segments;
	CLEANUP(buf_free) struct buf roots = { 0 };

	for (size_t i = 0; i < n; i++)
		buf_printf(&roots, "%s%s", i > 0 ? "," : "",
			   cid_string(&s->found.segments[i]).text);
	add_header(s, "X-Ipfs-Roots", (const char *)arena_copy(s->req->mem, buf_slice(&roots)).ptr);
}

static void set_length(struct serving *s, uint64_t length)
{
	s->head.sized = true;
	s->head.length = length;
	add_header(s, "Content-Length", arena_printf(s->req->mem, "%" PRIu64, length));
}

static struct slice query_value(const struct serving *s, const char *name)
{
	return s->is_rewritten ? SLICE_LIT("") : gateway_query_value(s->req, name);
}

static void offer_as_file(struct serving *s, const char *suffix)
{
	struct slice name = query_value(s, "filename");

	if (name.len == 0)
		name = slice_str(
			arena_printf(s->req->mem, "%s%s", text_of(s, &s->found.node.cid), suffix));
	add_header(s, "Content-Disposition", gateway_disposition("attachment", name, s->req->mem));
	add_new_header(s, "X-Content-Type-Options", "nosniff");
}

/* ---- bodies ---- */

static enum rendering end_with(struct serving *s, unsigned status)
{
	s->head.status = status;
	s->end = true;
	return RENDERED;
}

static enum rendering start_body(struct serving *s, const struct download_part *part,
				 struct err *err)
{
	if (s->request.head)
		return end_with(s, s->head.status);
	return download_start(s->download, part, err) &&
			       download_read(s->download, &s->body, &s->end, err)
		       ? RENDERED
		       : UNREAD;
}

static enum rendering send_range(struct serving *s, enum download_format format,
				 struct byte_range range, uint64_t size, struct err *err)
{
	struct arena *mem = s->req->mem;

	s->head.status = range.status;
	if (range.status == 400)
		return FOR_NODE_ERROR;
	if (range.status == 304 || range.status == 416)
		remove_header(s, "Content-Type");
	if (range.status == 304)
		remove_header(s, "Last-Modified");
	if (range.status == 416) {
		add_header(s, "Content-Range", arena_printf(mem, "bytes */%" PRIu64, size));
		add_header(s, "Content-Type", "text/plain; charset=utf-8");
		add_new_header(s, "X-Content-Type-Options", "nosniff");
		buf_add_str(&s->body, "invalid range: failed to overlap\n");
		set_length(s, s->body.len);
	}
	if (range.status / 100 != 2)
		return end_with(s, range.status);
	if (range.status == 206)
		add_header(s, "Content-Range",
			   arena_printf(mem, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, range.offset,
					range.offset + range.length - 1, size));
	add_header(s, "Accept-Ranges", "bytes");
	set_length(s, range.length);
	return start_body(s,
			  &(struct download_part){ .format = format,
						   .offset = range.offset,
						   .length = range.length },
			  err);
}

/* ---- the formats ---- */

static const char *etag_of(const struct serving *s, const char *format)
{
	const bool is_tar = strcmp(format, "tar") == 0;

	return arena_printf(s->req->mem, "%s\"%s%s%s\"", is_tar ? "W/" : "",
			    text_of(s, &s->found.node.cid), *format ? "." : "",
			    is_tar ? "x-tar" : format);
}

/* Sets the head as far as all formats share it.  False if that is the whole reply, as *out then says. */
static bool begin_reply(struct serving *s, struct slice extension, const struct slice **type,
			enum rendering *out, struct err *err)
{
	const bool trustless = s->form.format == FORMAT_RAW && s->target.dag_path.len == 0;
	const char *etag = etag_of(s, s->form.name);
	struct gateway_head sample;

	*out = NO_GATEWAY;
	if (!node_head_of_sample(s, trustless, extension, &sample, type, err))
		return false;
	*out = FOR_NODE_ERROR;
	if (sample.status != 200)
		return false;
	begin_head(s, &sample);
	add_header(s, "Cache-Control", IMMUTABLE);
	if (etag_is_listed(s->conditions.if_none_match, etag)) {
		add_header(s, "Etag", etag);
		*out = end_with(s, 304);
		return false;
	}
	add_header(s, "Etag", s->form.format == FORMAT_WEB ? etag_of(s, "") : etag);
	add_roots(s);
	return true;
}

static enum rendering find_type(struct serving *s, const struct dag_node *file, struct err *err)
{
	CLEANUP(buf_free) struct buf start = { 0 };
	const struct slice *named = NULL;
	const char *type;

	if (!dag_read_start(download_source(s->download), file, FILE_START_BYTES, &start, err))
		return UNREAD;
	type = media_type_of(buf_slice(&start), file->size);
	if (!type && !node_head_type(s, &file->cid, &named, err))
		return NO_GATEWAY;
	if (type || named)
		add_header(s, "Content-Type",
			   type ? type : (const char *)arena_copy(s->req->mem, *named).ptr);
	return RENDERED;
}

/* An index.html has the Etag and the time of its directory. */
static enum rendering render_file(struct serving *s, const struct dag_node *file, struct err *err)
{
	const bool is_index = file == &s->found.index;
	const struct slice filename = query_value(s, "filename");
	const struct slice name = is_index ? SLICE_LIT("index.html") : s->target.dag_path;
	const int64_t mtime = s->found.node.mtime;
	struct arena *mem = s->req->mem;
	const struct byte_range range =
		file_conditions_apply(&s->conditions, etag_of(s, ""), mtime, file->size, mem);
	const struct slice *type;
	enum rendering result;

	if (!begin_reply(s, media_type_extension(filename.len > 0 ? filename : name), &type,
			 &result, err))
		return result;
	if (filename.len > 0)
		add_header(s, "Content-Disposition",
			   gateway_disposition(slice_eq_str(query_value(s, "download"), "true")
						       ? "attachment"
						       : "inline",
					       filename, mem));
	if (mtime != 0)
		add_header(s, "Last-Modified", http_date_text(mtime, mem));
	result = RENDERED;
	if (type || is_index)
		add_header(s, "Content-Type",
			   type ? (const char *)arena_copy(mem, *type).ptr : "text/html");
	else if (range.offset > 0 && !s->request.head) /* a range needs only its own blocks */
		add_header(s, "Content-Type", "application/octet-stream");
	else if (range.status != 304)
		result = find_type(s, file, err);
	return result == RENDERED ? send_range(s, DOWNLOAD_FILE, range, file->size, err) : result;
}

static enum rendering render_block(struct serving *s, struct err *err)
{
	const uint64_t size = s->found.node.block_size;
	const struct slice *ignored;
	enum rendering result;

	if (!begin_reply(s, SLICE_LIT(""), &ignored, &result, err)) {
		if (s->head.status == 304)
			remove_header(s, "X-Content-Type-Options");
		return result;
	}
	if (!s->request.head && !source_remember_links(s, err))
		return UNREAD;
	offer_as_file(s, ".bin");
	add_header(s, "Content-Type", "application/vnd.ipld.raw");
	return send_range(s, DOWNLOAD_BLOCK,
			  file_conditions_apply(&s->conditions, etag_of(s, "raw"), 0, size,
						s->req->mem),
			  size, err);
}

/* Kubo accepts some names of entries that a walk refuses. */
static enum rendering render_tar(struct serving *s, struct err *err)
{
	const struct download_part part = {
		.format = DOWNLOAD_TAR,
		.name = slice_str(text_of(s, &s->found.node.cid)),
		.mtime = clock_wall_us(s->api->options.clock) / US_PER_S,
		.strict = true,
	};
	const struct block_source *source = download_source(s->download);
	const struct slice *ignored;
	enum rendering result;

	if (!begin_reply(s, SLICE_LIT(""), &ignored, &result, err))
		return result;
	offer_as_file(s, ".tar");
	add_header(s, "Content-Type", "application/x-tar");
	result = start_body(s, &part, err);
	if (result == UNREAD && source->fault == CONTENT_MALFORMED && !source->store)
		return FOR_NODE;
	return result;
}

/* To a request that matches any Etag, Kubo gives the head of a CAR without reading a block. */
static enum rendering render_car(struct serving *s, struct err *err)
{
	const struct slice *accept = http_header_get(s->req, "Accept");
	struct forward_request request = s->request;
	struct download_part part;
	const struct slice *etag;
	struct gateway_head head;

	request.head = request.is_checked = true;
	request.headers = slice_str(arena_printf(
		s->req->mem, "\nIf-None-Match: *\nAccept: %s",
		accept ? percent_encode_as(*accept, PERCENT_KEEP_HEADER, s->req->mem) : ""));
	if (!node_head_ask(s, &request, &head, err))
		return NO_GATEWAY;
	etag = gateway_head_get(&head, "Etag");
	if (head.status != 304 || !etag)
		return FOR_NODE_ERROR;
	copy_head(s, &head);
	if (etag_is_listed(s->conditions.if_none_match,
			   (const char *)arena_copy(s->req->mem, *etag).ptr))
		return end_with(s, 304);
	add_roots(s);
	add_header(s, "Accept-Ranges", "none");
	add_header(s, "Content-Type", gateway_car_of(&s->form, s->req, &s->found.node, &part));
	add_new_header(s, "X-Content-Type-Options", "nosniff");
	return start_body(s, &part, err);
}

/* ---- the choice ---- */

/* Kubo answers these without looking at the content. */
static bool is_answered_early(const struct serving *s)
{
	const struct slice *worker = http_header_get(s->req, "Service-Worker");

	if (worker && slice_eq_str(*worker, "script") && s->target.path.len == 0)
		return true;
	if (query_value(s, "uri").len > 0)
		return true;
	if (!s->is_rewritten && s->target.path.len > 0 &&
	    memmem(s->target.path.ptr, s->target.path.len, "//", 2))
		return true;
	return gateway_only_if_cached(s->req) &&
	       (s->request.head || s->found.node.type == DAG_ABSENT);
}

static enum rendering render(struct serving *s, struct err *err)
{
	const struct found *found = &s->found;
	const bool has_slash = *final_slash(s) || slice_eq_str(query_value(s, "go-get"), "1");

	if (is_answered_early(s))
		return FOR_NODE_ERROR;
	if (s->form.format == FORMAT_CAR)
		return render_car(s, err);
	if (found->node.type == DAG_ABSENT)
		return FOR_NODE_ERROR;
	if (s->form.format == FORMAT_RAW)
		return render_block(s, err);
	if (s->form.format == FORMAT_TAR && found->node.type != DAG_BLOCK)
		return render_tar(s, err);
	if (s->form.format == FORMAT_WEB && found->node.type == DAG_FILE)
		return render_file(s, &found->node, err);
	if (found->index.type == DAG_FILE)
		return has_slash ? render_file(s, &found->index, err) : FOR_NODE_ERROR;
	return FOR_NODE;
}

/* Kubo may take a DAG-PB block for a file that is too inconsistent to be one here. */
static enum precheck_scope scope_of(const struct serving *s, const struct dag_node *node)
{
	if (s->form.format == FORMAT_OTHER || (s->request.head && node->type == DAG_DIRECTORY))
		return PRECHECK_BLOCK;
	if (node->type == DAG_BLOCK)
		return cid_codec(&node->cid) == CODEC_DAG_PB ? PRECHECK_SMALL_DAG : PRECHECK_BLOCK;
	return s->form.format == FORMAT_TAR ? PRECHECK_SMALL_DAG : PRECHECK_SHARDS;
}

/* On an origin of its own, Kubo would apply the site's _redirects to an absent path, and a rule there can name any other CID. */
static bool forward(struct serving *s, bool expects_content, struct err *err)
{
	const bool has_index = expects_content && s->found.index.type != DAG_ABSENT;
	const struct dag_node *node = has_index ? &s->found.index : &s->found.node;
	struct forward_request *r = &s->request;
	enum dag_type verified = expects_content ? node->type : DAG_ABSENT;

	download_close(s->download);
	r->own_origin &= node->type != DAG_ABSENT;
	r->scope = expects_content ? scope_of(s, node) : PRECHECK_BLOCK;
	r->checked_path =
		slice_str(arena_printf(s->req->mem, "%.*s%s", SLICE_FMT(s->target.dag_path),
				       has_index ? "/index.html" : ""));
	if (r->scope == PRECHECK_SMALL_DAG)
		verified = DAG_BLOCK;
	s->forward = (struct forward){ .failover = source_failover(s) };
	if (!forward_start(&s->forward, r, s->req->mem, err))
		return false;
	s->head = s->forward.head;
	s->body.len = 0;
	if (!r->head && !gateway_reply_is_verified(&s->head, verified))
		return err_set(err, ERR_INVALID, "this form of reply cannot be verified");
	s->end = s->forward.end;
	kubo_bytes_move(&s->body, &s->forward.body);
	return true;
}

bool render_reply(struct serving *s, bool *replied, struct err *err)
{
	const enum rendering result = render(s, err);

	*replied = false;
	if (result == UNREAD) {
		*replied = true;
		return serving_unread(s, err);
	}
	if (result == NO_GATEWAY || (result != RENDERED && !forward(s, result == FOR_NODE, err)))
		*replied = serving_bad_gateway(s, err);
	return true;
}

#include "content/download.h"

#include <inttypes.h>
#include <openssl/evp.h>

#include "base/alloc.h"
#include "base/percent.h"
#include "kubo/classify.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

#define IDLE_US (20 * US_PER_S)
#define STEP_US US_PER_S

#define GO_MODE_SYMLINK (1UL << 27)
enum { UNIXFS_DIRECTORY = 1, UNIXFS_FILE = 2, UNIXFS_SYMLINK = 4 };

struct download {
	struct arena *mem;
	struct failover failover;
	struct dag_node node;
	enum download_format format;
	uint64_t offset, length;
	const char *path;    /* that was found, from its root on */
	const char *options; /* NULL unless the reply is Kubo's own */

	struct node_call *call;
	struct kubo_objects entries;
	struct buf reply, piece; /* piece: ready for the caller */
	bool end;
	uint64_t made;    /* bytes of all pieces */
	uint64_t to_skip; /* what the current call still has to repeat */
	EVP_MD_CTX *all,
		*seen; /* hashes of all pieces and of that repetition; only with spare holders */
};

const char *dag_type_name(enum dag_type type)
{
	static const char *const names[] = { "absent", "file", "directory", "symlink", "block" };

	return names[type];
}

struct download *download_new(struct node_loads *loads, struct holders holders, struct arena *mem)
{
	struct download *d = arena_new_of(mem, struct download);

	d->mem = mem;
	d->failover = (struct failover){ loads, VIA_DOWNLOAD, holders };
	return d;
}

static void close_call(struct download *d)
{
	node_call_free(TAKE(d->call));
	kubo_objects_free(&d->entries);
	d->entries = (struct kubo_objects){ 0 };
	EVP_MD_CTX_free(TAKE(d->seen));
}

void download_close(struct download *d)
{
	close_call(d);
	failover_release(&d->failover);
	EVP_MD_CTX_free(TAKE(d->all));
	buf_free(&d->reply);
	buf_free(&d->piece);
}

static bool next_holder(struct download *d, struct err *err)
{
	return failover_next(&d->failover) || failover_give_up(&d->failover, err);
}

static const char *text_of(const struct cid *cid, struct arena *mem)
{
	char *text = arena_alloc(mem, CID_TEXT_MAX);

	cid_text(cid, 0, text);
	return text;
}

/* ---- finding a path ---- */

/* The reply of files/stat or block/stat. */
static void take_stat(void *ctx, const json_t *object)
{
	const struct slice type = json_slice(json_object_get(object, "Type"));
	const char *mode = json_string_value(json_object_get(object, "Mode"));
	const json_int_t size = json_integer_value(json_object_get(object, "Size"));
	struct dag_node *node = ctx;
	struct err ignored;

	if (size < 0 || !cid_parse(json_slice(json_object_get(object, type.len ? "Hash" : "Key")),
				   &node->cid, NULL, &ignored))
		return;
	node->size = (uint64_t)size;
	node->type = type.len == 0                                      ? DAG_BLOCK
		     : slice_eq_str(type, "directory")                  ? DAG_DIRECTORY
		     : mode && strtoul(mode, NULL, 8) & GO_MODE_SYMLINK ? DAG_SYMLINK
									: DAG_FILE;
}

static bool stat_with(struct download *d, const char *command, const char *path, struct err *err)
{
	d->node = (struct dag_node){ DAG_ABSENT };
	if (!node_ask(d->failover.link,
		      arena_printf(d->mem, "%s?offline=true&arg=/ipfs/%s", command, path), IDLE_US,
		      take_stat, &d->node, err))
		return kubo_path_is_absent(err);
	return d->node.type != DAG_ABSENT ||
	       err_set(err, ERR_UNAVAILABLE, "Kubo's reply to %s names no CID", command);
}

/* Kubo has many errors for a block that is there and is not UnixFS. */
static bool stat_path(struct download *d, const char *path, struct err *err)
{
	return stat_with(d, "files/stat", path, err) ||
	       (err->code == ERR_INVALID && stat_with(d, "block/stat", path, err));
}

bool download_find(struct download *d, const struct cid *root, struct slice path,
		   struct dag_node *out, struct err *err)
{
	const char *arg =
		arena_printf(d->mem, "%s%s", text_of(root, d->mem), percent_encode(path, d->mem));

	while (next_holder(d, err)) {
		if (stat_path(d, arg, err)) {
			*out = d->node;
			d->path = arg;
			return true;
		}
		failover_blame(&d->failover, err);
	}
	return false;
}

/* ---- reading ---- */

static void write_entry(struct buf *out, const json_t *link)
{
	const json_int_t kind = json_integer_value(json_object_get(link, "Type"));
	const enum dag_type type = kind == UNIXFS_DIRECTORY ? DAG_DIRECTORY
				   : kind == UNIXFS_FILE    ? DAG_FILE
				   : kind == UNIXFS_SYMLINK ? DAG_SYMLINK
							    : DAG_BLOCK;
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	json_key_str(&w, "name", json_slice(json_object_get(link, "Name")));
	json_key_str(&w, "cid", json_slice(json_object_get(link, "Hash")));
	json_key_cstr(&w, "type", dag_type_name(type));
	if (type == DAG_FILE)
		json_key_i64(&w, "size", json_integer_value(json_object_get(link, "Size")));
	if (type == DAG_SYMLINK)
		json_key_str(&w, "target", json_slice(json_object_get(link, "Target")));
	json_end_object(&w);
	buf_add_byte(out, '\n');
}

static void take_entries(void *out, const json_t *object)
{
	const json_t *links =
		json_object_get(json_array_get(json_object_get(object, "Objects"), 0), "Links");

	for (size_t i = 0; i < json_array_size(links); i++)
		write_entry(out, json_array_get(links, i));
}

static EVP_MD_CTX *hash_new(void)
{
	EVP_MD_CTX *hash = EVP_MD_CTX_new();

	if (!hash || !EVP_DigestInit_ex(hash, EVP_sha256(), NULL))
		alloc_failed(EVP_MAX_MD_SIZE);
	return hash;
}

static void hash_value(const EVP_MD_CTX *hash, uint8_t out[EVP_MAX_MD_SIZE])
{
	EVP_MD_CTX *copy = EVP_MD_CTX_new();

	if (!copy || !EVP_MD_CTX_copy_ex(copy, hash) || !EVP_DigestFinal_ex(copy, out, NULL))
		alloc_failed(EVP_MAX_MD_SIZE);
	EVP_MD_CTX_free(copy);
}

static bool open_call(struct download *d, struct err *err)
{
	static const char *const commands[] = {
		[DOWNLOAD_FILE] = "cat?offline=true",
		[DOWNLOAD_CAR] = "dag/export?offline=true",
		[DOWNLOAD_BLOCK] = "block/get?offline=true",
		[DOWNLOAD_ENTRIES] = "ls?offline=true&stream=true",
		[DOWNLOAD_KUBO_GET] = "get?offline=true",
		[DOWNLOAD_KUBO_LS] = "ls?offline=true",
	};
	const char *command = arena_printf(d->mem, "%s&arg=%s%s", commands[d->format],
					   d->options ? d->path : text_of(&d->node.cid, d->mem),
					   d->options ? d->options : "");

	if (d->format == DOWNLOAD_FILE)
		command = arena_printf(d->mem, "%s&offset=%" PRIu64 "&length=%" PRIu64, command,
				       d->offset + d->made, d->length - d->made);
	d->entries = (struct kubo_objects){ take_entries, &d->piece };
	d->to_skip = d->all ? d->made : 0;
	d->seen = d->to_skip > 0 ? hash_new() : NULL;
	return node_call_open(d->failover.link, &(struct kubo_request){ command, NULL, IDLE_US },
			      &d->call, err);
}

/* Drops what an earlier holder has sent already. */
static bool skip_repetition(struct download *d, bool done, struct err *err)
{
	const size_t n = d->to_skip < d->piece.len ? d->to_skip : d->piece.len;
	uint8_t sent[EVP_MAX_MD_SIZE] = { 0 }, repeated[EVP_MAX_MD_SIZE] = { 0 };

	EVP_DigestUpdate(d->seen, d->piece.ptr, n);
	if (n > 0)
		buf_drop(&d->piece, n);
	d->to_skip -= n;
	if (d->to_skip > 0 && !done)
		return true;
	hash_value(d->all, sent);
	hash_value(d->seen, repeated);
	return memcmp(sent, repeated, sizeof(sent)) == 0 ||
	       err_set(err, ERR_UNAVAILABLE, "its bytes differ from those of the previous node");
}

/* Fills the empty d->piece from the current holder. */
static bool step_call(struct download *d, struct err *err)
{
	const bool lists = d->format == DOWNLOAD_ENTRIES;
	struct kubo_step step = { .last = true,
				  .wait_us = STEP_US,
				  .reply = lists ? &d->reply : &d->piece };
	uint64_t made;

	d->reply.len = 0;
	if ((!d->call && !open_call(d, err)) || !node_call_step(d->call, &step, err) ||
	    (lists && !kubo_objects_feed(&d->entries, buf_slice(&d->reply), step.done, err)) ||
	    (d->to_skip > 0 && !skip_repetition(d, step.done, err)))
		return false;
	made = d->made + d->piece.len;
	if (d->format == DOWNLOAD_FILE && (made > d->length || (step.done && made < d->length)))
		return err_set(err, ERR_UNAVAILABLE, "the file does not have its declared size");
	if (d->all)
		EVP_DigestUpdate(d->all, d->piece.ptr, d->piece.len);
	d->made = made;
	d->end = step.done;
	return true;
}

static bool fill_piece(struct download *d, struct err *err)
{
	while (!step_call(d, err)) {
		d->piece.len = 0;
		close_call(d);
		failover_blame(&d->failover, err);
		if (d->format == DOWNLOAD_ENTRIES && d->made > 0)
			return err_set(err, ERR_UNAVAILABLE, "the node failed during a listing");
		if (d->options && d->made > 0)
			return err_set(err, ERR_UNAVAILABLE, "the node failed during its reply");
		if (!next_holder(d, err))
			return false;
	}
	return true;
}

bool download_start(struct download *d, enum download_format format, uint64_t offset,
		    uint64_t length, struct err *err)
{
	d->format = format;
	d->offset = offset;
	d->length = length;
	d->end = format == DOWNLOAD_FILE && length == 0;
	if ((format == DOWNLOAD_CAR || format == DOWNLOAD_BLOCK) && d->failover.left.n > 0)
		d->all = hash_new();
	while (!d->end && d->piece.len == 0)
		if (!fill_piece(d, err))
			return false;
	return true;
}

bool download_start_kubo(struct download *d, enum download_format format, const char *options,
			 struct err *err)
{
	d->options = options;
	return download_start(d, format, 0, 0, err);
}

bool download_read(struct download *d, struct buf *out, bool *end, struct err *err)
{
	if (d->piece.len == 0 && !d->end && !fill_piece(d, err))
		return false;
	kubo_bytes_move(out, &d->piece);
	*end = d->end;
	return true;
}

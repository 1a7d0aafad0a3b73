/* upload_feed.c -- passes the body of an upload on to its nodes, and collects its entries and roots. */
#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "content/root_pin.h"
#include "content/upload_steps.h"
#include "dag/car_blocks.h"
#include "service/deny.h"

#define PUSH_BYTES ((size_t)128 << 10)
/* Kubo's own pin would have no name, and so be foreign. */
#define IMPORT "dag/import?pin-roots=false&fast-provide-root=false&stats=true"

/* ---- entries and roots ---- */

static struct upload_entry newest(const struct upload *u)
{
	return (struct upload_entry){ buf_slice(&u->name), buf_slice(&u->cid), u->size };
}

static struct root *add_root(struct upload *u, const struct cid *cid)
{
	char text[CID_TEXT_MAX];

	u->roots = arena_grow(u->mem, u->roots, u->n_roots, &u->roots_cap, sizeof(*u->roots));
	u->roots[u->n_roots] =
		(struct root){ *cid, arena_copy(u->mem, SLICE_OF(text, cid_text(cid, 0, text))),
			       u->request.options.ask };
	u->roots[u->n_roots].entry.cid = u->roots[u->n_roots].text;
	return &u->roots[u->n_roots++];
}

static bool has_room_for_root(const struct upload *u, struct err *err)
{
	return u->n_roots < UPLOAD_ROOTS_MAX ||
	       err_set(err, ERR_INVALID, "an upload may have at most %d roots", UPLOAD_ROOTS_MAX);
}

static void add_entry_root(struct upload *u, const struct cid *cid, struct upload_entry entry)
{
	add_root(u, cid)->entry =
		(struct upload_entry){ arena_copy(u->mem, entry.name),
				       arena_copy(u->mem, entry.cid), entry.size };
}

/* False if `object` is not an entry of Kubo's reply to the upload's command. */
static bool read_entry(enum upload_kind kind, const json_t *object, struct upload_entry *out)
{
	const json_t *name = json_object_get(object, "Name"),
		     *size = json_object_get(object, "Size");
	const json_t *cid = kind == UPLOAD_FILES ? json_object_get(object, "Hash")
			    : kind == UPLOAD_BLOCKS
				    ? json_object_get(object, "Key")
				    : json_object_get(json_object_get(object, "Cid"), "/");

	*out = (struct upload_entry){ json_is_string(name) ? json_slice(name) : SLICE_LIT(""),
				      json_slice(cid),
				      json_is_string(size)
					      ? strtoull(json_string_value(size), NULL, 10)
					      : (uint64_t)json_integer_value(size) };
	return json_is_string(cid) && (kind != UPLOAD_FILES || json_is_string(name));
}

static void report_entry(struct upload *u, const struct upload_entry *entry)
{
	if (entry->cid.len > 0 && u->request.entry && upload_is_running(u) &&
	    !u->request.entry(u->request.ctx, entry))
		upload_refuse(u, UPLOAD_TOO_LARGE,
			      "the upload has too many files for a buffered reply");
}

static void take_entry(struct upload *u, const struct cid *cid, struct upload_entry entry)
{
	const struct upload_options *o = &u->request.options;
	const bool top_level = slice_count(entry.name, '/') == 0;
	const struct upload_entry previous = newest(u);

	upload_check_denied(u, cid, entry.name);
	if (u->fault.code != ERR_NONE)
		return;
	if (o->several_roots && !o->wrap) {
		if (!top_level)
			report_entry(u, &entry);
		else if (has_room_for_root(u, &u->fault))
			add_entry_root(u, cid, entry);
		return;
	}
	report_entry(u, &previous);
	u->name.len = u->cid.len = 0;
	buf_add_slice(&u->name, entry.name);
	buf_add_slice(&u->cid, entry.cid);
	u->size = entry.size;
	if (o->unwrap_single && top_level && u->n_top_level == 0)
		u->first_top_level = (struct upload_entry){ .name = arena_copy(u->mem, entry.name),
							    .cid = arena_copy(u->mem, entry.cid),
							    .size = entry.size };
	u->n_top_level += top_level;
}

/* Kubo has stored the block before it names it.  That also holds for the entries after a refusal. */
static void discard_if_denied(struct upload *u, const struct cid *cid)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct deny *entry;
	struct err err;

	if (!deny_find(pins_options_of(u->request.pins)->store, cid, mem, &entry, &err) ||
	    (entry && !denied_blocks_add(u->request.denied_blocks,
					 targets_next(&u->targets, NULL)->loan.peer_no, cid, &err)))
		log_err(LOG_WARN, &err, "cannot record a denied block, so it stays on its node");
}

static void take_kubo_entry(void *ctx, const json_t *object)
{
	struct upload *u = ctx;
	struct upload_entry entry;
	struct cid cid;

	if (u->fault.code != ERR_NONE || !read_entry(u->request.options.kind, object, &entry) ||
	    !cid_parse(entry.cid, &cid, NULL, &u->fault))
		return;
	take_entry(u, &cid, entry);
	if (!upload_is_running(u) && !upload_stores_nothing(u))
		discard_if_denied(u, &cid);
}

static void take_built_entry(void *ctx, struct slice path, const struct built *built)
{
	const struct cid cid = built_cid(built);
	char text[CID_TEXT_MAX];
	const size_t len = cid_text(&cid, 0, text);

	take_entry(ctx, &cid,
		   (struct upload_entry){
			   .name = path, .cid = SLICE_OF(text, len), .size = built->dag_size });
}

static bool take_car_root(void *ctx, const struct cid *cid, struct slice filename, struct err *err)
{
	struct upload *u = ctx;
	const struct upload_options *o = &u->request.options;
	struct root *root;

	if (o->root || root_is_placeholder(cid))
		return true;
	for (size_t i = 0; i < u->n_roots; i++)
		if (cid_eq(&u->roots[i].cid, cid))
			return true;
	if (!has_room_for_root(u, err))
		return false;
	root = add_root(u, cid);
	if (o->name_roots && filename.len > 0) {
		root->ask.name = arena_copy(u->mem, filename);
		root->ask.given |= ASK_NAME;
	}
	return true;
}

static bool take_car_block(void *ctx, const struct cid *cid, struct err *err UNUSED)
{
	struct upload *u = ctx;

	u->n_blocks++;
	if ((u->n_blocks & (u->n_blocks - 1)) == 0 && u->n_samples < SAMPLES_MAX)
		u->samples[u->n_samples++] = *cid;
	upload_check_denied(u, cid, SLICE_LIT(""));
	return true;
}

static bool find_roots(struct upload *u, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	struct upload_entry root;
	struct cid cid;

	if (o->root)
		add_root(u, o->root);
	if (o->car && u->n_roots == 0)
		return err_set(err, ERR_INVALID,
			       "the CAR names no root; name one with root=CID (--root), or send it "
			       "together with the part that does");
	if (o->is_version && u->n_roots > 1)
		return err_set(
			err, ERR_INVALID,
			"a site has one root, and the CAR has %zu; name one with root=CID (--root)",
			u->n_roots);
	if (o->replaced && u->n_roots > 1)
		return err_set(err, ERR_INVALID,
			       "%zu roots cannot replace one pin; name one with root=CID (--root)",
			       u->n_roots);
	if (u->n_roots > 0)
		return true;
	if (u->cid.len == 0 || (o->unwrap_single && u->n_top_level == 1))
		return err_set(err, ERR_INVALID, "the upload contains no file");
	if (u->n_top_level > 1 && !o->wrap)
		return err_set(err, ERR_INVALID,
			       "the upload has several top-level entries; send one, or set "
			       "wrap-with-directory=true");
	/* The wrapping directory counts as a top-level entry. */
	root = o->unwrap_single && u->n_top_level == 2 ? u->first_top_level : newest(u);
	if (!cid_parse(root.cid, &cid, NULL, err))
		return false;
	add_entry_root(u, &cid, root);
	return true;
}

/* ---- the body ---- */

static void send_to_nodes(struct upload *u, struct slice bytes, bool last)
{
	struct err err;
	bool ok = true;

	if (!upload_is_running(u) || u->fault.code != ERR_NONE)
		return;
	u->sent += bytes.len;
	if (u->push)
		ok = push_write(u->push, bytes, last, &err);
	else if (u->call)
		ok = node_call_send(u->call, bytes, last, &u->entries, &err);
	if (!ok && upload_is_running(u) && !upload_blame_node(u, &err))
		u->fault = err;
}

static void send_blocks(struct upload *u, bool last)
{
	if (last)
		buf_add_slice(&u->blocks, u->form.tail);
	send_to_nodes(u, buf_slice(&u->blocks), last);
	u->blocks.len = 0;
	u->pushed_at = targets_now_us();
}

static void take_built_block(void *ctx, const struct built *built, struct slice bytes)
{
	const struct cid cid = built_cid(built);
	struct upload *u = ctx;

	car_add_block(&u->blocks, &cid, bytes);
	if (u->blocks.len >= PUSH_BYTES)
		send_blocks(u, false);
}

/* A slow client takes long to fill a chunk, and workers and proxies end a silent call.  Kubo stores no inline block. */
static void keep_call_alive(struct upload *u)
{
	if (u->dag && u->blocks.len == 0 && targets_now_us() - u->pushed_at > US_PER_S)
		car_add_block(&u->blocks, &(struct cid){ .len = 4, .bytes = { 1, CODEC_RAW } },
			      SLICE_LIT(""));
}

bool upload_write(struct upload *u, struct slice bytes, bool last, struct err *err)
{
	assert(upload_is_running(u));
	u->received += bytes.len;
	if (!upload_fits(u, u->received))
		return true;
	if (u->body && !upload_body_feed(u->body, bytes, last, &bytes, err))
		return false;
	if (u->body && !upload_files_fit(u, upload_body_file_bytes(u->body)))
		return true;
	if (u->dag && !form_dag_feed(u->dag, bytes, last, err))
		return false;
	keep_call_alive(u);
	if (!u->dag)
		send_to_nodes(u, bytes, last);
	else if (last || u->blocks.len > 0)
		send_blocks(u, last);
	if (u->fault.code != ERR_NONE) {
		*err = u->fault;
		return false;
	}
	if (!last || !upload_is_running(u))
		return true;
	return find_roots(u, err) && upload_finish(u, err);
}

static const char *kubo_command(const struct upload *u)
{
	const struct upload_options *o = &u->request.options;

	if (o->kind != UPLOAD_FILES)
		return arena_printf(u->mem, "%s/put?pin=false%s",
				    o->kind == UPLOAD_BLOCKS ? "block" : "dag",
				    o->add_query ? o->add_query : "");
	return arena_printf(u->mem, "add?pin=false&progress=false&wrap-with-directory=%s%s%s",
			    o->wrap ? "true" : "false",
			    upload_stores_nothing(u) ? "&only-hash=true" : "",
			    upload_add_options(u));
}

/* Turns *request into that for the blocks.  Kubo's add has no limit for the block of a directory either. */
static bool open_builder(struct upload *u, const struct build_options *build, struct rand *rand,
			 struct kubo_request *request, struct err *err)
{
	const struct form_dag_options options = {
		.content_type = slice_str(request->content_type),
		.wrap = u->request.options.wrap,
		.builder = { .options = *build,
			     .block = upload_stores_nothing(u) ? NULL : take_built_block,
			     .ctx = u },
		.entry = take_built_entry,
	};

	u->form = car_form_new(rand, u->mem);
	buf_add_slice(&u->blocks, u->form.head);
	buf_add_str(&u->blocks, CAR_HEADER_WITHOUT_ROOT);
	request->command = IMPORT "&allow-big-block=true";
	request->content_type = u->form.content_type;
	return form_dag_new(&options, &u->dag, err);
}

bool upload_feed_open(struct upload *u, const struct build_options *build, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	const struct upload_body_options body = { .content_type =
							  slice_str(u->request.content_type),
						  .names = o->names,
						  .is_from_page = o->is_from_page,
						  .car = o->car,
						  .ctx = u,
						  .root = take_car_root,
						  .block = take_car_block };
	struct kubo_request request = { .command = IMPORT, .idle_us = ROOT_PIN_IDLE_US };
	struct rand rand;

	rand_init_system(&rand);
	if (o->car)
		u->samples = arena_new_array(u->mem, struct cid, SAMPLES_MAX);
	if ((o->car || !o->verbatim) && !upload_body_new(&body, &rand, &u->body, err))
		return false;
	request.content_type = u->body ? upload_body_type(u->body) : u->request.content_type;
	if (!build && !o->car) {
		request.command = kubo_command(u);
		u->entries = (struct kubo_objects){ .each = take_kubo_entry, .ctx = u };
		return node_call_open(targets_next(&u->targets, NULL)->loan.link, &request,
				      &u->call, err);
	}
	if (build && !open_builder(u, build, &rand, &request, err))
		return false;
	if (upload_stores_nothing(u))
		targets_close(&u->targets);
	else
		u->push = push_start(&u->targets, &request, u->request.announced_bytes);
	return true;
}

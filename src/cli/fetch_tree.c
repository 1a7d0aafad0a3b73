#include "cli/fetch_tree.h"

#include <inttypes.h>

#include "cli/table.h"
#include "cli/unpack.h"
#include "dag/block_hash.h"
#include "dag/car_blocks.h"

struct fetching {
	struct saving *s;
	const char *path;
	struct walk *walk;
	struct unpack unpack;
	enum unpack_state state; /* of the block that is wanted */
	bool failed;             /* for good, and that was reported */
	bool is_file;            /* the root is one, so progress counts data and not blocks */
	uint64_t n_blocks, n_unchecked;
	bool has_gaps; /* a block was skipped that no node has now */

	/* Of the current request. */
	struct car_blocks car;
	bool outdated; /* the blocks that follow are not the ones that are wanted */
	struct err bad_reply;
};

static void report(struct fetching *f, const char *what, struct slice path, const char *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *shown = arena_printf(mem, "%s%.*s", f->unpack.dest, SLICE_FMT(path));

	progress_clear(&f->s->receiver.progress);
	fprintf(stderr, "pinfold: %s %s: %s\n", what, text_cleaned(shown, mem),
		text_cleaned(why, mem));
}

static void fail(struct fetching *f, struct slice path, const char *why)
{
	report(f, "cannot save", path, why);
	f->failed = true;
}

/* ---- the walk ---- */

/* False if that has ended the download. */
static bool leave_out(struct fetching *f, const struct walk_step *step, const char *why)
{
	const bool is_rest = step->kind == WALK_WANT
				     ? step->role == WALK_SHARD
				     : step->kind == WALK_BROKEN && f->unpack.file_fd < 0;
	struct err err;

	if (step->kind != WALK_ENTER && !unpack_drop(&f->unpack, step, &err)) {
		report(f, "cannot save", step->path, why);
		fail(f, step->path, err.text);
	} else if (step->path.len == 0 && !is_rest) {
		fail(f, step->path, why);
	} else {
		report(f, is_rest ? "skipped a part of" : "skipped", step->path, why);
		f->s->left_out++;
	}
	return !f->failed;
}

static void show_progress(struct fetching *f, uint64_t more)
{
	struct receiver *r = &f->s->receiver;

	r->bytes += more;
	progress_show_received(&r->progress, r->bytes, r->bytes <= r->total ? r->total : 0);
}

static void apply(struct fetching *f, const struct walk_step *step)
{
	struct err err;

	if (step->kind == WALK_ENTER && step->path.len == 0) {
		f->is_file = step->type != UNIXFS_DIRECTORY;
		f->s->receiver.total = f->is_file ? step->size : step->dag_size;
		f->s->receiver.bytes *= !f->is_file;
	}
	if (step->kind == WALK_DATA && f->is_file)
		show_progress(f, step->data.len);
	if (unpack_apply(&f->unpack, step, &err)) {
		walk_next(f->walk);
	} else if (err.code != ERR_INVALID) {
		fail(f, step->path, err.text);
	} else if (leave_out(f, step, err.text)) {
		walk_abandon(f->walk);
		f->outdated = true;
	}
}

/* Goes on until a block is needed from the server, or the walk has ended. */
static void advance(struct fetching *f)
{
	const struct walk_step *step = walk_step(f->walk);

	while (!f->failed && step->kind != WALK_END) {
		if (step->why) {
			CLEANUP(arena_free) struct arena *mem = arena_new();

			if (leave_out(f, step,
				      arena_printf(mem, "%s. Use --car to get the DAG.",
						   step->why)))
				walk_next(f->walk);
			continue;
		}
		if (step->kind != WALK_WANT) {
			apply(f, step);
			continue;
		}
		f->state = unpack_compare(&f->unpack, step);
		f->outdated |= f->state != UNPACK_MISSING && step->role != WALK_SHARD;
		if (f->state != UNPACK_WHOLE)
			break;
		show_progress(f, f->is_file ? step->size : step->dag_size);
		walk_next(f->walk);
	}
}

static void skip_wanted(struct fetching *f, const char *why)
{
	const struct walk_step *want = walk_step(f->walk);
	const bool is_part = want->role == WALK_PART;

	if (!leave_out(f, want, why))
		return;
	if (is_part)
		walk_abandon(f->walk);
	else
		walk_next(f->walk);
	advance(f);
}

/* ---- requests ---- */

static bool check_block(struct fetching *f, const struct car_block *block)
{
	const struct walk_step *want = walk_step(f->walk);

	if (want->kind != WALK_WANT || !cid_eq(&want->cid, &block->cid))
		return err_set(&f->bad_reply, ERR_CORRUPT,
			       "it has sent a block that is not the next one");
	if (!block_can_check(&block->cid)) {
		f->n_unchecked++;
		return true;
	}
	return block_matches(&block->cid, block->data) ||
	       err_set(&f->bad_reply, ERR_CORRUPT,
		       "it has sent a block that does not match its CID");
}

/* False ends the request. */
static bool take_bytes(void *ctx, struct slice bytes)
{
	struct fetching *f = ctx;
	struct car_block block;
	bool taken;

	buf_add_slice(car_blocks_input(&f->car), bytes);
	while (car_blocks_take(&f->car, &block, &taken, &f->bad_reply)) {
		if (!taken)
			return true;
		if (f->outdated || !check_block(f, &block))
			return false;
		f->n_blocks++;
		if (!f->is_file)
			show_progress(f, block.data.len);
		walk_give(f->walk, block.data);
		advance(f);
		if (f->failed)
			return false;
	}
	return false;
}

static struct http_attempt request(struct fetching *f, struct buf *refusal)
{
	struct client *client = f->s->receiver.client;
	CLEANUP(buf_free) struct buf what = { 0 };

	f->outdated = false;
	f->bad_reply = (struct err){ 0 };
	car_blocks_free(&f->car);
	buf_printf(&what,
		   "content?format=walk%s&from=", f->state == UNPACK_UNSURE ? "&single=true" : "");
	walk_write_position(f->walk, &what);
	buf_add_byte(&what, '\0');
	return receive_once(client,
			    content_route(client, f->s->id, (const char *)what.ptr, f->path),
			    (struct receive_taker){ .take = take_bytes, .ctx = f }, refusal);
}

/* False unless the refusal concerns only the wanted block.  A single file with a gap is not skipped, so
 * that a later run can continue it. */
static bool skip_refused(struct fetching *f, struct slice refusal, struct arena *mem)
{
	const struct walk_step *want = walk_step(f->walk);
	CLEANUP(json) json_t *problem = NULL;
	char cid[CID_TEXT_MAX];

	if (client_refusal_has(refusal, "code", "denied")) {
		skip_wanted(f, want->role == WALK_PART ? "a part of it is on the deny list"
						       : "it is on the deny list");
		return true;
	}
	if (want->kind != WALK_WANT || (want->path.len == 0 && want->role != WALK_SHARD))
		return false;
	cid_text(&want->cid, 0, cid);
	if (strcmp(client_reply_header(f->s->receiver.client, "Pinfold-Missing-Block"), cid) != 0)
		return false;
	problem = json_loadb((const char *)refusal.ptr, refusal.len, 0, NULL);
	f->has_gaps = true;
	skip_wanted(f, member(mem, problem, "detail", cid));
	return true;
}

static enum exit_code give_up(struct fetching *f, struct http_attempt last, struct slice refusal)
{
	struct client *client = f->s->receiver.client;

	progress_clear(&f->s->receiver.progress);
	if (last.status != 200 || (last.code != CURLE_OK && f->bad_reply.code == ERR_NONE))
		return client_outcome(client, last.code, refusal);
	fprintf(stderr, "pinfold: bad reply from %s: %s\n", client->base,
		f->bad_reply.code != ERR_NONE ? f->bad_reply.text : "it has sent no block");
	return EXIT_FAILED;
}

/* One request, and the wait after it.  Its own arena keeps memory flat. */
static enum fetch_result fetch_more(struct fetching *f, struct receive_retries *retries,
				    enum exit_code *code)
{
	struct invocation *in = f->s->receiver.client->in;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf refusal = { 0 };
	const uint64_t before = f->n_blocks;
	struct arena *outer = in->mem;
	struct http_attempt last;

	in->mem = mem;
	last = request(f, &refusal);
	in->mem = outer;
	if (skip_refused(f, buf_slice(&refusal), mem) || f->n_blocks > before)
		retries->made = 0;
	else if (!receive_waits_to_retry(retries, last))
		*code = give_up(f, last, buf_slice(&refusal));
	if (f->failed)
		*code = EXIT_FAILED;
	return *code ? FETCH_FAILED : FETCH_SAVED;
}

static enum fetch_result fetch_all(struct fetching *f, enum exit_code *code)
{
	enum fetch_result result = FETCH_SAVED;
	struct receive_retries retries = { 0 };
	struct err err;

	advance(f);
	while (result == FETCH_SAVED && !f->failed && walk_step(f->walk)->kind != WALK_END)
		result = fetch_more(f, &retries, code);
	if (result != FETCH_SAVED)
		return result;
	if (!f->failed && !unpack_finish(&f->unpack, &err))
		fail(f, SLICE_LIT(""), err.text);
	*code = f->failed || f->s->left_out > 0 ? EXIT_FAILED : EXIT_DONE;
	return f->failed ? FETCH_FAILED : FETCH_SAVED;
}

enum fetch_result fetch_tree(struct saving *s, const char *path, const struct cid *root,
			     const char *dest, enum exit_code *code)
{
	struct arena *mem = s->receiver.client->in->mem;
	CLEANUP(walk_free) struct walk *walk = walk_new(&(struct walk_options){ .root = *root });
	struct fetching f = { .s = s, .path = path, .walk = walk };
	enum fetch_result result = FETCH_FAILED;
	struct err err;

	*code = EXIT_DONE;
	if (unpack_open(&f.unpack, dest, root, mem, &err)) {
		result = fetch_all(&f, code);
	} else {
		fail(&f, SLICE_LIT(""), err.text);
		*code = EXIT_FAILED;
	}
	car_blocks_free(&f.car);
	progress_clear(&s->receiver.progress);
	if (unpack_close(&f.unpack) && result == FETCH_FAILED)
		fprintf(stderr, "%s is incomplete. Run the same command again to continue it.\n",
			text_cleaned(f.unpack.part, mem));
	if (f.has_gaps && result == FETCH_SAVED)
		fprintf(stderr,
			"To add the missing entries later, rename %s to %s and run the same "
			"command again.\n",
			text_cleaned(dest, mem), text_cleaned(f.unpack.part, mem));
	if (f.n_unchecked > 0 && result == FETCH_SAVED)
		fprintf(stderr,
			"note: Pinfold lacks the hash function of %" PRIu64
			" blocks, so only Kubo has checked them.\n",
			f.n_unchecked);
	s->files = f.unpack.files;
	s->receiver.bytes = f.unpack.bytes;
	return result;
}

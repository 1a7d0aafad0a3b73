#include "cli/save_car.h"

#include <errno.h>
#include <unistd.h>

#include "cli/table.h"
#include "cli/unpack.h"
#include "dag/block_hash.h"
#include "dag/car_blocks.h"
#include "interop/car_position.h"

#define READ_BYTES ((size_t)1 << 20)

struct car_file {
	struct receiver *receiver;
	const struct cid *root;
	int fd;
	bool can_restart;
	struct car_position written;
	struct err failure; /* permanent, so it is not retried */

	/* Of the current reply. */
	struct car_blocks in;
	struct buf out;
	bool is_other_car; /* it does not continue what was written */
};

static bool is_intact(const struct car_block *block)
{
	return !block_can_check(&block->cid) || block_matches(&block->cid, block->data);
}

/* Counts a block as written, and gives its bytes in the file. */
static struct slice advance(struct car_file *f, const struct car_block *block)
{
	f->out.len = 0;
	if (f->written.n_blocks == 0)
		car_add_header(&f->out, f->root);
	car_add_block(&f->out, &block->cid, block->data);
	car_position_advance(&f->written, &block->cid);
	f->receiver->bytes += f->out.len;
	return buf_slice(&f->out);
}

static bool fail_to_write(struct car_file *f)
{
	return err_set(&f->failure, ERR_INVALID, "%s", strerror(errno));
}

static bool cut_after_written(struct car_file *f)
{
	const off_t size = (off_t)f->receiver->bytes;

	return (ftruncate(f->fd, size) == 0 && lseek(f->fd, size, SEEK_SET) >= 0) ||
	       fail_to_write(f);
}

/* Keeps the intact blocks that an earlier run has left. */
static bool keep_earlier(struct car_file *f)
{
	struct car_block block;
	struct err ignored;
	bool ok = true, taken;

	car_add_header(&f->out, f->root);
	for (bool is_start = true; ok; is_start = false) {
		struct buf *in = car_blocks_input(&f->in);
		const ssize_t got = read(f->fd, buf_reserve(in, READ_BYTES), READ_BYTES);

		if (got <= 0)
			break;
		in->len += (size_t)got;
		ok = !is_start ||
		     (in->len >= f->out.len && memcmp(in->ptr, f->out.ptr, f->out.len) == 0);
		for (taken = true; ok && taken;) {
			ok = car_blocks_take(&f->in, &block, &taken, &ignored) &&
			     (!taken || block_matches(&block.cid, block.data));
			if (ok && taken)
				(void)advance(f, &block);
		}
	}
	return cut_after_written(f);
}

static bool take_block(struct car_file *f, const struct car_block *block)
{
	if (!is_intact(block))
		return err_set(&f->failure, ERR_CORRUPT,
			       "the server has sent a block that does not match its CID");
	return write_fully(f->fd, advance(f, block)) || fail_to_write(f);
}

static bool take_bytes(void *ctx, struct slice bytes)
{
	struct car_file *f = ctx;
	struct car_block block;
	struct err err;

	buf_add_slice(car_blocks_input(&f->in), bytes);
	for (bool taken = true; taken;) {
		if (!car_blocks_take(&f->in, &block, &taken, &err)) {
			f->failure = err;
			return false;
		}
		if (taken && !take_block(f, &block))
			return false;
	}
	progress_show_received(&f->receiver->progress, f->receiver->bytes, 0);
	return true;
}

static struct http_attempt request(struct car_file *f, const char *route, struct buf *refusal)
{
	struct client *client = f->receiver->client;
	struct http_attempt last;

	if (f->written.n_blocks > 0)
		route = arena_printf(client->in->mem, "%s&after=%s", route,
				     car_position_text(&f->written, client->in->mem));
	car_blocks_free(&f->in);
	refusal->len = 0;
	last = receive_once(client, route, (struct receive_taker){ .take = take_bytes, .ctx = f },
			    refusal);
	f->is_other_car = client_refusal_has(buf_slice(refusal), "subcode", "car_mismatch");
	if (last.code == CURLE_OK && car_blocks_has_rest(&f->in))
		last.code = CURLE_PARTIAL_FILE;
	return last;
}

static enum exit_code download(struct car_file *f, const char *route)
{
	CLEANUP(buf_free) struct buf refusal = { 0 };
	struct receive_retries retries = { 0 };
	struct http_attempt last;
	bool again;

	do {
		const uint64_t before = f->written.n_blocks;

		last = request(f, route, &refusal);
		if (f->written.n_blocks > before)
			retries.made = 0;
		if (f->is_other_car && f->can_restart) { /* more has arrived of an unfinished pin */
			f->can_restart = false;
			f->written = (struct car_position){ 0 };
			f->receiver->bytes = 0;
			again = cut_after_written(f);
		} else {
			again = receive_waits_to_retry(&retries, last);
		}
	} while (again);
	progress_clear(&f->receiver->progress);
	return f->failure.code != ERR_NONE
		       ? EXIT_FAILED
		       : client_outcome(f->receiver->client, last.code, buf_slice(&refusal));
}

static enum exit_code download_to(struct car_file *f, const char *route, struct unpack *unpack,
				  const char *dest)
{
	enum exit_code code = EXIT_FAILED;

	if (!unpack_open(unpack, dest, f->root, f->receiver->client->in->mem, &f->failure) ||
	    !unpack_open_as_file(unpack, &f->fd, &f->failure))
		return EXIT_FAILED;
	if (keep_earlier(f))
		code = download(f, route);
	if (close(f->fd) != 0 && !fail_to_write(f))
		return EXIT_FAILED;
	return code || unpack_finish(unpack, &f->failure) ? code : EXIT_FAILED;
}

enum exit_code save_car(struct saving *s, const char *path, const struct cid *root,
			const char *dest)
{
	struct client *client = s->receiver.client;
	const char *route = content_route(
		client, s->id,
		s->is_partial ? "content?format=car&partial=true" : "content?format=car", path);
	struct car_file f = { .receiver = &s->receiver,
			      .root = root,
			      .fd = STDOUT_FILENO,
			      .can_restart = dest != NULL };
	struct unpack unpack;
	const enum exit_code code =
		dest ? download_to(&f, route, &unpack, dest) : download(&f, route);

	if (f.failure.code != ERR_NONE)
		(void)fprintf(stderr, "pinfold: cannot %s %s: %s\n", dest ? "save" : "write to",
			      dest ? text_cleaned(dest, client->in->mem) : "stdout",
			      f.failure.text);
	if (dest && unpack_close(&unpack) && code)
		(void)fprintf(stderr,
			      "%s is incomplete. Run the same command again to continue it.\n",
			      text_cleaned(unpack.part, client->in->mem));
	car_blocks_free(&f.in);
	buf_free(&f.out);
	s->files = !code;
	return code;
}

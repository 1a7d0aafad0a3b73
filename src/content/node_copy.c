#include "content/node_copy.h"

#include "content/block_stream.h"
#include "content/root_pin.h"

bool node_export(struct node_link *link, const struct cid *root, enum pin_mode mode,
		 struct block_sink sink, struct err *err)
{
	return block_stream_send(
		link, (struct dag_reader_options){ .root = *root, .only_root = mode == PIN_DIRECT },
		sink, err);
}

static void close_import(struct node_import *import)
{
	node_call_free(import->call);
	kubo_objects_free(&import->replies);
	buf_free(&import->piece);
	arena_free(import->mem);
	*import = (struct node_import){ .link = import->link };
}

static bool open_import(struct node_import *import, struct err *err)
{
	struct kubo_request request = { .command =
						"dag/import?pin-roots=false&allow-big-block=true",
					.idle_us = ROOT_PIN_IDLE_US };
	struct rand rand;

	rand_init_system(&rand);
	import->mem = arena_new();
	import->form = car_form_new(&rand, import->mem);
	request.content_type = import->form.content_type;
	buf_add_slice(&import->piece, import->form.head);
	buf_add_slice(&import->piece, SLICE_LIT(CAR_HEADER_WITHOUT_ROOT));
	if (node_call_open(import->link, &request, &import->call, err))
		return true;
	close_import(import);
	return false;
}

static bool send_piece(struct node_import *import, bool last, struct err *err)
{
	const bool ok = node_call_send(import->call, buf_slice(&import->piece), last,
				       &import->replies, err);

	import->piece.len = 0;
	if (last || !ok)
		close_import(import);
	return ok;
}

bool node_import_put(struct node_import *import, const struct car_block *block, struct err *err)
{
	if (!import->call && !open_import(import, err))
		return false;
	car_add_block(&import->piece, &block->cid, block->data);
	return import->piece.len < KUBO_PIECE_BYTES || send_piece(import, false, err);
}

bool node_import_flush(struct node_import *import, struct err *err)
{
	if (!import->call)
		return true;
	buf_add_slice(&import->piece, import->form.tail);
	return send_piece(import, true, err);
}

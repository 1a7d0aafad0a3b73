/* pin/ls of the IPFS proxy. */
#include "model/excerpt.h"
#include "role/api/ipfs_cluster/proxy.h"

#define PAGE_PINS 50
#define ARGS_MAX  100

struct listing {
	struct call *c;
	bool streamed, names;
	bool recursive, direct; /* the types that are wanted */
	struct slice name_part;
	struct json_writer w; /* of the one object of a reply that is not streamed */
	struct buf cursor, first;
	bool more;
};

static bool read_options(struct listing *l, const struct ic_query *q, struct err *err)
{
	const struct slice given = ic_query_get(q, "type");
	const struct slice type = given.len > 0 ? given : ic_query_get(q, "t");
	const bool all = type.len == 0 || slice_eq_str(type, "all");

	l->recursive = all || slice_eq_str(type, "recursive");
	l->direct = all || slice_eq_str(type, "direct");
	if (!l->recursive && !l->direct)
		return err_set(err, ERR_INVALID,
			       "type is \"%s\"; it must be all, recursive or direct, because only "
			       "roots are listed",
			       excerpt(type).text);
	l->name_part = ic_query_get(q, "name");
	if (!proxy_flag(q, "stream", "s", &l->streamed, err) ||
	    !proxy_flag(q, "names", NULL, &l->names, err))
		return false;
	l->names |= l->name_part.len > 0;
	return true;
}

static bool is_wanted(const struct listing *l, const struct owner_pin *pin)
{
	return (pin->mode == PIN_DIRECT ? l->direct : l->recursive) &&
	       (l->name_part.len == 0 ||
		(pin->name.len > 0 &&
		 memmem(pin->name.ptr, pin->name.len, l->name_part.ptr, l->name_part.len)));
}

static void write_start(struct listing *l, struct buf *out)
{
	l->w = json_writer(out);
	if (l->streamed)
		return;
	json_begin_object(&l->w);
	json_key(&l->w, "Keys");
	json_begin_object(&l->w);
}

static void write_end(struct listing *l)
{
	if (l->streamed)
		return;
	json_end_object(&l->w);
	json_end_object(&l->w);
}

static void write_pin(struct listing *l, const struct owner_pin *pin, struct arena *mem)
{
	const char *cid = proxy_cid_text(pin->cid, mem);

	if (l->streamed)
		l->w = json_writer(l->w.out);
	else
		json_key(&l->w, cid);
	json_begin_object(&l->w);
	if (l->streamed)
		json_key_cstr(&l->w, "Cid", cid);
	json_key_cstr(&l->w, "Type", pin->mode == PIN_DIRECT ? "direct" : "recursive");
	if (l->names)
		json_key_str(&l->w, "Name", pin->name);
	json_end_object(&l->w);
	if (l->streamed)
		buf_add_byte(l->w.out, '\n');
}

static bool reply_named(struct listing *l, struct slice_list args, struct err *err)
{
	struct call *c = l->c;
	struct slice_list listed = { arena_new_array(c->mem, struct slice, args.n), 0 };

	write_start(l, &c->res->body);
	for (size_t i = 0; i < args.n; i++) {
		const struct owner_pin *pin;
		struct pin_ask target;

		if (!ic_read_path(c, args.at[i], IC_PATH_PINNED, &target, err))
			return false;
		if (c->refused)
			return true;
		if (!store_find_cid(c->api->options.store, c->owner, target.cid, c->mem, &pin, err))
			return false;
		if (!pin || !is_wanted(l, pin))
			return reply_error(c, API_NOT_FOUND,
					   arena_printf(c->mem, IC_NOT_PINNED,
							proxy_cid_text(target.cid, c->mem)));
		if (slice_list_has(listed, target.cid))
			continue;
		listed.at[listed.n++] = target.cid;
		write_pin(l, pin, c->mem);
	}
	write_end(l);
	return reply_json(c, 200);
}

static bool write_page(struct listing *l, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_page page;

	if (!store_list(l->c->api->options.store, l->c->owner, &(struct pin_filter){ 0 },
			buf_slice(&l->cursor), PAGE_PINS, mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		struct ic_pin pin;

		if (!is_wanted(l, &page.rows[i]))
			continue;
		if (!ic_pin_read(l->c, page.rows[i].cid, &page.rows[i], mem, &pin, err))
			return false;
		if (pin.row)
			write_pin(l, pin.row, mem);
	}
	l->cursor.len = 0;
	buf_add_slice(&l->cursor, page.next);
	l->more = page.next.len > 0;
	return true;
}

/* A failure cuts the reply: not every client reads a trailer, and a short list must not look whole. */
static bool next_piece(void *arg, struct buf *out, enum http_next *then, struct err *err)
{
	struct listing *l = arg;

	buf_add_slice(out, buf_slice(&l->first));
	buf_free(&l->first);
	l->w.out = out;
	if (l->more)
		return call_goes_on(l->c, err) && write_page(l, err);
	write_end(l);
	*then = HTTP_NEXT_END;
	return true;
}

static void close_listing(void *arg)
{
	struct listing *l = arg;

	buf_free(&l->cursor);
	buf_free(&l->first);
}

bool proxy_pin_ls(struct call *c, struct err *err)
{
	static const struct http_stream_ops ops = { .next = next_piece, .close = close_listing };
	struct listing *l = arena_new_of(c->mem, struct listing);
	struct slice_list args;
	struct ic_query q;

	*l = (struct listing){ .c = c };
	if (!ic_query_read(c, &q, err) || !proxy_args(c, &q, 0, ARGS_MAX, &args, err) ||
	    !read_options(l, &q, err))
		return false;
	if (args.n > 0)
		return reply_named(l, args, err);
	write_start(l, &l->first);
	if (!write_page(l, err)) {
		close_listing(l);
		return false;
	}
	http_response_stream(c->res, &ops, l);
	return reply_json(c, 200);
}

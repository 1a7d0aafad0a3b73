/* The routes that stream all of an owner's pins, one page at a time. */
#include "role/api/ipfs_cluster/ic.h"

#define PAGE_PINS 50

enum list_kind { LIST_PINS, LIST_STATUSES, LIST_RECOVER };

struct list {
	struct call *c;
	enum list_kind kind;
	struct ic_peers peers;
	unsigned filter;
	struct slice cids; /* the rest of the `cids` parameter */
	bool by_cid, more;
	struct buf cursor, first;
};

bool ic_reply_stream(struct call *c, const struct http_stream_ops *ops, void *arg)
{
	http_response_header(c->res, "Trailer", SLICE_LIT("X-Stream-Error"));
	http_response_stream(c->res, ops, arg);
	return reply_json(c, 200);
}

void ic_end_stream(struct call *c, const struct err *failure, enum http_next *then)
{
	const char *text = "";

	if (failure) {
		enum api_error error = call_error(c, failure);

		log_err(LOG_WARN, failure, c->route->pattern);
		availability_fault(&c->counted, failure);
		text = api_error_detail(error, failure);
		text = *text ? text : api_error_code(error);
	}
	http_response_trailer(c->res, "X-Stream-Error", slice_str(text));
	*then = HTTP_NEXT_END;
}

static bool write_item(struct list *l, struct ic_pin *pin, struct arena *mem, struct buf *out,
		       struct err *err)
{
	struct pins_result retry;

	if (l->kind == LIST_RECOVER) {
		if (!ic_retry(l->c, pin, mem, &retry, err))
			return false;
		if (retry.outcome != PINS_DONE)
			return true;
		if (!ic_pin_read(l->c, pin->cid, NULL, mem, pin, err))
			return false;
	}
	if (l->kind == LIST_PINS)
		ic_write_pin(pin, mem, out);
	else
		ic_write_status(l->c, pin, &l->peers, l->filter, out);
	return true;
}

static bool next_cid(struct list *l, struct arena *mem, struct buf *out, struct err *err)
{
	struct slice text;
	struct ic_pin pin;
	struct cid cid;

	l->more = http_list_next(&l->cids, &text);
	return !l->more || (cid_parse(text, &cid, NULL, err) &&
			    ic_pin_read(l->c, cid_slice(&cid), NULL, mem, &pin, err) &&
			    write_item(l, &pin, mem, out, err));
}

static bool next_page(struct list *l, struct buf *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_page page;

	if (l->by_cid)
		return next_cid(l, mem, out, err);
	if (!store_list(l->c->api->options.store, l->c->owner, &(struct pin_filter){ 0 },
			buf_slice(&l->cursor), PAGE_PINS, mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		struct ic_pin pin;

		if (!ic_pin_read(l->c, page.rows[i].cid, &page.rows[i], mem, &pin, err) ||
		    (pin.row && !write_item(l, &pin, mem, out, err)))
			return false;
	}
	l->cursor.len = 0;
	buf_add_slice(&l->cursor, page.next);
	l->more = page.next.len > 0;
	return true;
}

static bool next_piece(void *arg, struct buf *out, enum http_next *then, struct err *err UNUSED)
{
	struct err failure = { 0 };
	struct list *l = arg;

	buf_add_slice(out, buf_slice(&l->first));
	buf_free(&l->first);
	if (!l->more)
		ic_end_stream(l->c, NULL, then);
	else if (!call_goes_on(l->c, &failure) || !next_page(l, out, &failure))
		ic_end_stream(l->c, &failure, then);
	return true;
}

static void close_list(void *arg)
{
	struct list *l = arg;

	buf_free(&l->cursor);
	buf_free(&l->first);
}

/* An empty list is a 204 if the first page is all there is, and an empty 200 otherwise. */
static bool reply_list(struct list list, const struct ic_query *q, struct err *err)
{
	static const struct http_stream_ops ops = { .next = next_piece, .close = close_list };
	struct list *l = arena_new_of(list.c->mem, struct list);
	bool ok;

	*l = list;
	ok = ic_peers_read(l->c, ic_query_is_true(q, "local"), &l->peers, err) &&
	     next_page(l, &l->first, err);
	if (ok && (l->more || l->first.len > 0))
		return ic_reply_stream(l->c, &ops, l);
	close_list(l);
	return ok && reply_empty(l->c, 204);
}

bool ic_allocations(struct call *c, struct err *err)
{
	struct slice filter, type;
	bool wanted, known = false;
	struct ic_query q;

	if (!ic_query_read(c, &q, err))
		return false;
	filter = ic_query_get(&q, "filter");
	wanted = filter.len == 0;
	while (http_list_next(&filter, &type)) {
		wanted |= slice_eq_str(type, "all") || slice_eq_str(type, "pin");
		known |= slice_eq_str(type, "meta-pin") || slice_eq_str(type, "clusterdag-pin") ||
			 slice_eq_str(type, "shard-pin");
	}
	if (wanted)
		return reply_list((struct list){ .c = c, .kind = LIST_PINS }, &q, err);
	return known ? reply_empty(c, 204) : reply_error(c, API_INVALID, "invalid filter value");
}

bool ic_statuses(struct call *c, struct err *err)
{
	struct list list = { .c = c, .kind = LIST_STATUSES };
	struct slice filter;
	struct ic_query q;

	if (!ic_query_read(c, &q, err))
		return false;
	list.cids = ic_query_get(&q, "cids");
	list.by_cid = list.cids.len > 0;
	filter = list.by_cid ? SLICE_LIT("") : ic_query_get(&q, "filter");
	list.filter = ic_status_filter(filter);
	if (filter.len > 0 && list.filter == 0)
		return reply_error(c, API_INVALID, "invalid filter value");
	return reply_list(list, &q, err);
}

/* An inventory check concerns the pins of all owners, so only an operator starts one. */
static void check_inventories(struct call *c)
{
	struct nodes *nodes = c->api->options.nodes;
	struct worker_node node;

	for (unsigned i = 0; call_is_operator(c) && nodes_at(nodes, i, &node); i++)
		if (node.state == NODE_UP)
			(void)nodes_verify(nodes, node.peer_no, &(struct verify_order){ 0 });
}

bool ic_recover_all(struct call *c, struct err *err)
{
	struct ic_query q;

	if (!ic_query_read(c, &q, err))
		return false;
	check_inventories(c);
	return reply_list((struct list){ .c = c, .kind = LIST_RECOVER }, &q, err);
}

#include "net/receipt.h"

#include <assert.h>

#include "net/conn.h"
#include "net/socket_stats.h"

void http_response_receipt(struct http_response *res, struct http_receipt *receipt)
{
	struct exchange *x = CONTAINER_OF(res, struct exchange, res);

	assert(!x->receipt);
	atomic_init(&receipt->refs, 1);
	receipt->bytes = 0;
	receipt->next = NULL;
	x->receipt = receipt;
}

struct http_receipt *receipt_ref(struct http_receipt *receipt)
{
	if (receipt)
		atomic_fetch_add(&receipt->refs, 1);
	return receipt;
}

void receipt_unref(struct http_receipt *receipt)
{
	if (receipt && atomic_fetch_sub(&receipt->refs, 1) == 1)
		receipt->end(receipt, receipt->bytes);
}

bool receipts_measure(struct conn *c)
{
	struct socket_stats stats = { .sent = c->given - conn_unsent(c) };
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0)
		(void)socket_stats_read(fd, &stats);
	c->receipts.sent = stats.sent;
	return stats.sends_more;
}

static void end_first(struct receipts *list)
{
	struct http_receipt *receipt = list->first;
	const uint64_t unsent = receipt->ends_at > list->sent ? receipt->ends_at - list->sent : 0;

	list->first = receipt->next;
	receipt->bytes -= unsent < receipt->bytes ? unsent : receipt->bytes;
	receipt_unref(receipt);
}

void receipts_add(struct conn *c, struct http_receipt *receipt, uint64_t bytes)
{
	struct receipts *list = &c->receipts;

	if (!receipt)
		return;
	receipt->bytes = bytes;
	receipt->ends_at = c->given;
	*(list->first ? &list->last->next : &list->first) = receipt;
	list->last = receipt;
	if (c->state == CONN_CLOSED)
		return;
	receipts_measure(c);
	while (list->first && list->first->ends_at <= list->sent)
		end_first(list);
}

void receipts_end(struct receipts *list)
{
	while (list->first)
		end_first(list);
}

#include "role/api/ipfs_gateway/page_links.h"

#include <assert.h>

#define HREF "href=\""

void page_links_add(struct page_links *p, const char *from, const char *to)
{
	assert(p->n_rules < PAGE_LINK_RULES_MAX);
	p->rules[p->n_rules++] =
		(struct page_link_rule){ .from = slice_str(from), .to = slice_str(to) };
}

/* Appends what the start of `url` becomes, and returns the length of that start. */
static size_t replace_start(const struct page_links *p, struct slice url, struct buf *out)
{
	for (const struct page_link_rule *r = p->rules; r < p->rules + p->n_rules; r++) {
		if (url.len < r->from.len || !slice_eq(SLICE_OF(url.ptr, r->from.len), r->from))
			continue;
		buf_add_slice(out, r->to);
		return r->from.len;
	}
	return 0;
}

void page_links_rewrite(struct page_links *p, struct buf *piece, bool last)
{
	size_t at = 0, end, lookahead = 0;

	if (p->n_rules == 0 || p->held.len + piece->len == 0)
		return;
	for (size_t i = 0; i < p->n_rules && !last; i++)
		lookahead += strlen(HREF) + p->rules[i].from.len;
	buf_add_slice(&p->held, buf_slice(piece));
	piece->len = 0;
	end = p->held.len > lookahead ? p->held.len - lookahead : 0;
	while (at < end) {
		const uint8_t *href =
			memmem(p->held.ptr + at, p->held.len - at, HREF, strlen(HREF));
		const bool found = href && href < p->held.ptr + end;
		const size_t next = found ? (size_t)(href - p->held.ptr) + strlen(HREF) : end;

		buf_add(piece, p->held.ptr + at, next - at);
		at = next;
		if (found)
			at += replace_start(p, SLICE_OF(p->held.ptr + at, p->held.len - at), piece);
	}
	buf_drop(&p->held, at);
}

void page_links_close(struct page_links *p)
{
	buf_free(&p->held);
}

/*
 * page_links.h -- corrects the links in a page that Kubo generates, such as a directory listing.  Pure.
 *
 * Kubo builds them from the request that it got, which names a subdomain of localhost, and a CID in
 * place of a followed name.  It escapes quotes in file names, so no name looks like a link.
 */
#pragma once

#include "base/buf.h"

#define PAGE_LINK_RULES_MAX 2

struct page_links { /* a zeroed one changes nothing */
	struct page_link_rule {
		struct slice from, to; /* starts of URLs; the first rule that matches applies */
	} rules[PAGE_LINK_RULES_MAX];
	size_t n_rules;

	struct buf held; /* private: the end of the last piece, which may be the start of a link */
};

/* Adds a rule.  The strings outlive `p`, and `to` needs no escaping in HTML. */
void page_links_add(struct page_links *p, const char *from, const char *to);

/* Rewrites the next piece of the page in place. */
void page_links_rewrite(struct page_links *p, struct buf *piece, bool last);

/* Releases what it holds.  It may be called again. */
void page_links_close(struct page_links *p);

/* invoice_page.h -- a settled invoice or credit note as a web page that prints on A4.  Pure. */
#pragma once

#include "base/buf.h"
#include "billing/invoice.h"

/* Appends the whole page.  It loads nothing and has no script. */
void invoice_page_write(const struct invoice *invoice, int64_t today, struct buf *out);

/* Appends only the page's <article>, for a page that has its own style. */
void invoice_page_write_article(const struct invoice *invoice, int64_t today, struct buf *out);

/* What a customer quotes; no other invoice has it. */
const char *invoice_reference(const struct invoice *invoice, struct arena *mem);

/* The label of the invoice that a credit note corrects; "" for an invoice. */
const char *invoice_corrected(const struct invoice *note, struct arena *mem);

struct page_rows {
	struct page_row {
		const char *label, *value;
	} at[8];
	size_t n;
};

/* How to pay it; no rows if nothing is owed. */
struct page_rows invoice_payment_rows(const struct invoice *invoice, struct arena *mem);

/* invoice_page.h -- an invoice or credit note as a web page that prints on A4. */
#pragma once

#include <jansson.h>

/* Prints the API's view of an invoice on stdout. */
void invoice_page_print(const json_t *invoice);

/* cmd_pin.h -- what the pin commands share. */
#pragma once

#include <jansson.h>

#include "cli/command.h"
#include "cli/table.h"

#define PIN_CREATE_OR_REUSE "/v1/bulk/create?reuse=true"

/* Adds the pin options that were given to `body`, a PinCreate or PinPatch. */
enum exit_code pin_body(const struct invocation *in, json_t *body);

/* Adds the options to an entry of a list.  Its own expiry or gateway setting, in either spelling, overrides them. */
void pin_add_defaults(json_t *entry, const json_t *defaults);

/* Calls `method` on each argument and prints the pin that comes back. */
enum exit_code pin_call_each(struct invocation *in, const char *method, const char *behind,
			     const json_t *body);

/* Waits for new pins if --wait is given, prints them and releases them.  Returns `code`, the
 * result of creating them, or else that of waiting. */
struct client;
enum exit_code pin_report_created(struct client *client, enum exit_code code, int64_t until_us,
				  json_t **pins, size_t n);

/* At a terminal, prints the state of a pin unless it is that of `before`, which may be NULL. */
void pin_show_progress(const json_t *pin, const json_t *before);

/* Waits for each of `pins` in turn, replacing it by what became of it. */
enum exit_code pin_wait_all(struct client *client, int64_t until_us, json_t **pins, size_t n);

/* The path of the pin that pin_ref_id() finds, followed by `behind`. */
enum exit_code pin_path(struct client *client, const char *what, const char *behind,
			const char **path);

/* The filters of `pin ls` as a query, each with a leading '&'.  The arguments from `first_arg` on are
 * CIDs. */
const char *pin_list_query(struct client *client, size_t first_arg);

/* Calls `each` with every page of the pins that match those filters, until it fails. */
typedef enum exit_code pin_page_fn(void *ctx, json_t *pins);
enum exit_code pin_each_page(struct client *client, size_t first_arg, pin_page_fn *each, void *ctx);

/* The same for another listing of "pins".  Each parameter in `query` has a leading '&'. */
enum exit_code pin_pages_at(struct client *client, const char *path, const char *query,
			    pin_page_fn *each, void *ctx);

/* `pin ls --removed`, with up to `limit` rows. */
enum exit_code pin_ls_removed(struct client *client, uint64_t limit);

/* Prints one pin as `pin get` does. */
void print_pin(struct client *client, const json_t *pin);

/* Prints a row for each pin.  `widths` is that of table_piece(). */
void print_pins(struct client *client, json_t *const *pins, size_t n,
		unsigned widths[TABLE_PIECE_LEN]);

/* Prints a page as `pin ls` does.  `widths` is that of table_piece(). */
void print_pin_page(struct client *client, const json_t *pins, unsigned widths[TABLE_PIECE_LEN]);

/* The CID of a path or URL such as /ipfs/CID.  Text with a path below the CID is returned as it is,
 * for the server to refuse. */
const char *plain_cid(const char *text, struct arena *mem);

/* `pin add -`, `pin rm -` and `deny add -`: stdin is a list (interop/list_reader.h). */
enum exit_code pin_add_stdin(struct invocation *in);
enum exit_code pin_rm_stdin(struct invocation *in);
enum exit_code deny_add_stdin(struct invocation *in, const json_t *defaults);

/* When --timeout, counted from now, is over (mono); INT64_MAX without it.  Retries end then too. */
int64_t wait_end(struct invocation *in);

/* Microseconds of a clock that never steps. */
int64_t mono_us(void);

/* pin_watch.h -- what `pin add` does after its pins were accepted: warn, and wait. */
#pragma once

#include "cli/client.h"

struct pin_watch;

/* With `wait`, pin_watch_finish() waits for the pins. */
struct pin_watch *pin_watch_new(bool wait) __attribute__((returns_nonnull));
void pin_watch_free(struct pin_watch *watch); /* NULL is fine */
DEFINE_CLEANUP(struct pin_watch, pin_watch_free)

/* Forgets the pins so far. */
void pin_watch_clear(struct pin_watch *watch);

/* Notes a pin as the server returned it. */
void pin_watch_add(struct pin_watch *watch, const json_t *pin);

/* Warns about requests that the nodes cannot meet.  Then waits, with a progress bar, until each pin
 * is pinned or has failed, or --timeout is over; EXIT_FAILED unless all are pinned. */
enum exit_code pin_watch_finish(struct pin_watch *watch, struct client *client);

/* Warns if too few nodes qualify for the minimum of this pin. */
void pin_warn_if_unplaceable(struct client *client, const char *id);

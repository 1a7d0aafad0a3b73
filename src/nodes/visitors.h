/* visitors.h -- what a node's settings and addresses mean for those who want its content.  Pure. */
#pragma once

#include "base/slice.h"

/* Whether an entry of Kubo's `Bootstrap` leads to the public network. */
bool visitors_is_public_bootstrap(struct slice entry);

/* Whether a provide strategy, such as "pinned+mfs", announces pinned content.  The empty one is Kubo's default. */
bool visitors_strategy_has_pins(struct slice strategy);

/* Whether a page that was loaded by HTTPS can fetch blocks from this multiaddr. */
bool visitors_browser_can_dial(struct slice address);

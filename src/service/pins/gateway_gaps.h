/*
 * gateway_gaps.h -- the periods in which the installation had no gateway.
 *
 * A pin that was made in such a gap was never meant for the public.  The gateway withholds it until its
 * metadata has pinfold.gateway=on.  The pin itself is not changed, so an installation that never gets a
 * gateway sees nothing of this.
 *
 * Gaps change only when a server starts, and never while a server with a gateway runs.
 */
#pragma once

#include "service/documents.h"

#define GATEWAY_GAPS_MAX ((size_t)32)

struct gateway_gaps {
	int64_t bounds[2 * GATEWAY_GAPS_MAX]; /* us: the start of a gap, its end, the next start */
	size_t n;                             /* odd while the last gap has no end */
	bool is_known; /* false until this release has started on the store */
};

static inline bool gateway_gaps_last_is_open(const struct gateway_gaps *gaps)
{
	return gaps->n % 2 == 1;
}

/* Whether the gateway must not serve a pin although it has not opted out.  Pure. */
bool gateway_gaps_withhold(const struct gateway_gaps *gaps, int64_t created_at,
			   struct pair_list meta);

/* Whether an earlier release, which kept no gaps, had gateway.listen when it last checked the nodes. */
enum earlier_gateway { EARLIER_UNKNOWN, EARLIER_ON, EARLIER_OFF };

struct gateway_start {
	bool listens;        /* gateway.listen is set */
	bool has_public_url; /* alone, it means that another gateway serves the pins */
	bool has_peers;      /* other servers run too, and may have a gateway that this one lacks */
	int64_t now_us;
};

/* Takes in the start of a server, and returns whether anything changed.  Pure. */
bool gateway_gaps_see_start(struct gateway_gaps *gaps, struct gateway_start start,
			    enum earlier_gateway earlier);

/* The gaps as they are stored now. */
bool gateway_gaps_read(struct store *store, struct gateway_gaps *out, struct err *err) MUST_CHECK;

/* Stores the start of a server durably, and logs the end of a gap. */
bool gateway_gaps_record_start(const struct documents *docs, struct gateway_start start,
			       struct gateway_gaps *out, struct err *err) MUST_CHECK;

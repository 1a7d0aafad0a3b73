/*
 * published.h -- what the gateway may serve: the pins that have not opted out and are not withheld
 * (gateway_gaps.h), of the owners that have not opted out.  An answer is at most PUBLISHED_CACHE_US old.  Thread-safe.
 */
#pragma once

#include "content/holders.h"
#include "content/traffic_meter.h"
#include "model/ipns.h"
#include "records/follow_record.h"
#include "service/documents.h"
#include "service/pins/gateway_gaps.h"

#define PUBLISHED_CACHE_US US_PER_S

struct published;

/* `public_url` is NULL or empty if pins have no URL.  The arguments outlive it. */
struct published *published_new(struct documents docs, struct traffic_meter *traffic,
				const struct gateway_gaps *gaps, const char *public_url);
void published_free(struct published *p); /* NULL is fine */

/* Whether the gateway serves an owner's pins, which it does by default. */
bool published_owner(struct published *p, struct slice owner, bool *served,
		     struct err *err) MUST_CHECK;
bool published_set_owner(struct published *p, struct slice owner, bool served,
			 struct err *err) MUST_CHECK;

/* Whether there is a gateway, and it withholds a pin that was made while there was none. */
bool published_withholds(const struct published *p, const struct owner_pin *pin);

/* Appends a pin's URL, unless it has none or that cannot be read now. */
void published_url(struct published *p, const struct owner_pin *pin, struct buf *out);

struct publication {
	struct holders holders; /* none: it is not served */
	bool root_only;         /* only direct pins publish it */
	struct slice owner;     /* of one of the recursive pins that publish it */
	/* The oldest pin that has the content and whose owner is under its traffic cap. */
	struct slice payer; /* its owner; empty if there is none */
	int64_t payer_since;
};

/* Looks up a root under both versions of its CID.  The result is the caller's own, in `mem`.  With
 * `root_block`, nothing else is asked for, so a direct pin can be the payer. */
bool published_find(struct published *p, const struct cid *root, bool root_block, struct arena *mem,
		    struct publication *out, struct err *err) MUST_CHECK;

struct published_version {
	struct cid root;             /* its length is 0 if no version may be served */
	struct signed_record record; /* of a key; it leads to `root` */
	struct slice follower;       /* is under its traffic cap */
	bool capped;                 /* a version was passed over for its follower's cap */
	bool is_denied;              /* a key of the name is on the deny list */
	bool is_site;                /* its owner publishes the name here */
};

/* The newest pinned version of a followed name, among those that may be served, in `mem`. */
bool published_name(struct published *p, const struct ipns_name *name, struct arena *mem,
		    struct published_version *out, struct err *err) MUST_CHECK;

/* Whether a follow has made the domain a site, even if no version may be served now.  It is asked for
 * the host of every request, so it caches a miss too. */
bool published_domain(struct published *p, const struct ipns_name *domain, bool *found,
		      struct err *err) MUST_CHECK;

/* Makes this server read the addresses and the dropped versions of a site again. */
void published_forget(struct published *p, const struct follow *site);

/* serving.h -- one request to the gateway, and the steps that serve it; private to this folder. */
#pragma once

#include "content/car_screen.h"
#include "content/forward.h"
#include "content/links.h"
#include "content/published.h"
#include "role/api/availability.h"
#include "role/api/ipfs_gateway/page_links.h"
#include "role/api/ipfs_gateway/target.h"
#include "role/api/relay.h"

struct reply_caching {    /* a reply on its way into the cache */
	struct slice key; /* empty: it will not be stored */
	struct buf entry, cids;
};

struct serving { /* in the arena of its request */
	struct api *api;
	struct http_request *req;
	struct http_response *res;
	struct slice client; /* for its limits */
	struct counted_request counted;

	/* What is asked for. */
	bool has_target; /* the request names a root */
	struct gateway_target target;
	enum gateway_format format;
	struct ipns_name name; /* if the target is one */
	struct cid root;

	/* Why it may be served; set by source_find(). */
	struct publication source;
	struct link_route route; /* from a recursive pin down to `root`; empty without one */
	bool unpinned;           /* source_search() must find the holder */

	struct forward_request request;
	struct forward forward;
	unsigned status; /* in place of the node's 200, for a site's error page; 0: none */
	bool varies_by_accept;
	struct car_screen screen;
	struct page_links page_links;
	struct reply_caching caching;
	struct relay relay;
};

/* ---- replies.c: the replies that come from no node.  Each returns true. ---- */

/* A line of plain text that is not cached. */
bool serving_text(struct serving *s, unsigned status, const char *text);

/* The same, counted in the metric of refusals. */
bool serving_refuse(struct serving *s, enum metric_gateway_refused reason, unsigned status,
		    const char *text);

/* 404, or 412 to only-if-cached. */
bool serving_not_found(struct serving *s);

/* 429, because every owner that could pay has reached its traffic cap. */
bool serving_capped(struct serving *s);

/* 410, for the deny list. */
bool serving_gone(struct serving *s);

/* 502, with the text of `err`.  It counts against the availability, unless the content is at fault. */
bool serving_bad_gateway(struct serving *s, const struct err *err);

/* To OPTIONS, and to a method that is not allowed. */
bool serving_methods(struct serving *s);

/* A redirect to the origin of the target, whose DNS label is `label`. */
bool serving_subdomain(struct serving *s, const char *label);

/* The empty block, with which clients test whether a gateway works. */
bool serving_probe(struct serving *s);

/* The signed record of the target's name. */
bool serving_record(struct serving *s, const struct signed_record *record);

/* ---- source.c: which pin allows a request, and which nodes serve it ---- */

/* Sets s->source, s->route and s->unpinned.  It asks no node. */
bool source_find(struct serving *s, struct err *err) MUST_CHECK;

/* Before each piece of a body: replaces a payer that has reached its cap, or fails. */
bool source_keep_payer(struct serving *s, struct err *err) MUST_CHECK;

/* For s->unpinned: sets s->source from what the nodes say. */
bool source_search(struct serving *s, struct err *err) MUST_CHECK;

/* Sends s->request to the holders, in place of an earlier one.  The links of a raw block in the reply
 * are remembered.  The error has a text for the client. */
bool source_forward(struct serving *s, struct err *err) MUST_CHECK;

/* ---- screen.c: the deny list ---- */

/* Sets *denied if `cid` is on the list, and leaves it otherwise. */
bool screen_cid(struct serving *s, const struct cid *cid, bool *denied, struct err *err) MUST_CHECK;

enum screening { SCREEN_PASSED, SCREEN_DENIED, SCREEN_IMPOSSIBLE };

/* Applies the list to the node's reply.  A 304 counts, because it lets a cache go on serving. */
bool screen_reply(struct serving *s, enum screening *out, struct err *err) MUST_CHECK;

/* ---- reply_cache.c ---- */

/* Sets s->forward to the whole reply to s->request, if that is cached and passes the deny list. */
bool reply_cache_find(struct serving *s, bool *found, struct err *err) MUST_CHECK;

/* After a miss: notes a CID that the deny list was applied to. */
void reply_cache_note_cid(struct serving *s, const struct cid *cid, bool denied);

/* After a miss: takes the next piece of the node's body, and stores the reply once it is whole. */
void reply_cache_feed(struct serving *s, struct slice piece);

/* Releases what was not stored.  It may be called again. */
void reply_cache_close(struct serving *s);

/* ---- site.c: what a website needs beyond its files ---- */

/* If the node has no page for the path, tries the site's _redirects, PATH.html and 404.html.  Then either *replied is
 * set, or s->forward has the reply to pass on. */
bool site_apply_rules(struct serving *s, bool *replied, struct err *err) MUST_CHECK;

/* Whether a rule may answer the path differently if the client accepts HTML.  Ask before the rules are applied. */
bool site_varies_by_accept(const struct serving *s);

/* Sets s->page_links up for the node's reply. */
void site_correct_links(struct serving *s);

/* serving.h -- one request to the gateway, and the steps that serve it; private to this folder. */
#pragma once

#include "content/forward.h"
#include "content/links.h"
#include "content/published.h"
#include "role/api/availability.h"
#include "role/api/ipfs_gateway/conditions.h"
#include "role/api/ipfs_gateway/format.h"
#include "role/api/ipfs_gateway/page_links.h"
#include "role/api/ipfs_gateway/target.h"
#include "role/api/relay.h"

struct reply_caching {    /* a reply on its way into the cache */
	struct slice key; /* empty: it will not be stored */
	struct buf entry, cids;
};

struct found { /* at the target's path */
	struct dag_node node;
	struct dag_node
		index; /* the index.html of a directory, if a page is asked for; else absent */
	const struct cid *segments; /* as in struct dag_trail */
	size_t n_segments;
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
	struct gateway_form form;
	struct file_conditions conditions;
	bool is_rewritten;     /* by a site's rule, so that the query does not apply */
	struct ipns_name name; /* if the target is one */
	struct cid root;

	/* Why it may be served; set by source_find(). */
	struct publication source;
	struct link_route route; /* from a recursive pin down to `root`; empty without one */
	bool unpinned;           /* source_search() must find the holder */

	struct download *download;
	struct found found;
	struct forward_request request; /* the client's, as a node would get it */
	struct forward forward;

	/* The reply.  The rest of its body comes from `forward` if that has a call, and else from `download`. */
	struct gateway_head head;
	struct buf body;
	bool end;
	unsigned status; /* in place of the node's 200, for a site's error page; 0: none */
	bool varies_by_accept;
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

/* For a failure of s->download.  False if the store has failed, which is not replied to. */
bool serving_unread(struct serving *s, const struct err *err);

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

/* A new attempt on each of the holders. */
struct failover source_failover(const struct serving *s);

/* Sets s->download.  `is_screened`: the deny list applies to each of its blocks. */
void source_open(struct serving *s, bool is_screened);

/* Sets s->found.  It fails as s->download does. */
bool source_resolve(struct serving *s, struct err *err) MUST_CHECK;

/* Remembers the links of the block that was found, before a client has it and asks for them. */
bool source_remember_links(struct serving *s, struct err *err) MUST_CHECK;

/* ---- render.c: the reply for what was found ---- */

/* Sets the reply, or *replied.  It fails only if the store does. */
bool render_reply(struct serving *s, bool *replied, struct err *err) MUST_CHECK;

/* ---- node_heads.c: what the nodes' gateways say about a reply that is made here.  The errors are for the client. ---- */

/* The head of a holder's reply to a HEAD request. */
bool node_head_ask(struct serving *s, const struct forward_request *request,
		   struct gateway_head *out, struct err *err) MUST_CHECK;

/* The head of a node's reply for a tiny file with that extension, or for a block if the reply is `trustless`.  It has the
 * headers of the node's configuration.  *type is the extension's, or NULL. */
bool node_head_of_sample(struct serving *s, bool trustless, struct slice extension,
			 struct gateway_head *out, const struct slice **type,
			 struct err *err) MUST_CHECK;

/* The type that a node finds in the first bytes of a file, which s->download has just read.  NULL if it names none. */
bool node_head_type(struct serving *s, const struct cid *file, const struct slice **type,
		    struct err *err) MUST_CHECK;

/* ---- screen.c: the deny list ---- */

/* Sets *denied if `cid` is on the list, and leaves it otherwise. */
bool screen_cid(struct serving *s, const struct cid *cid, bool *denied, struct err *err) MUST_CHECK;

/* Applies the list to the CIDs of s->found.  That comes before a 304 too, which lets a cache go on serving. */
bool screen_found(struct serving *s, bool *denied, struct err *err) MUST_CHECK;

/* ---- reply_cache.c ---- */

/* Sets the whole reply to s->request, if that is cached and passes the deny list. */
bool reply_cache_find(struct serving *s, bool *found, struct err *err) MUST_CHECK;

/* After a miss: notes a CID that the deny list was applied to. */
void reply_cache_note_cid(struct serving *s, const struct cid *cid, bool denied);

/* After a miss: takes the next piece of the body, and stores the reply once it is whole. */
void reply_cache_feed(struct serving *s, struct slice piece);

/* Releases what was not stored.  It may be called again. */
void reply_cache_close(struct serving *s);

/* ---- site.c: what a website needs beyond its files ---- */

/* If the path has no page, tries the site's _redirects, PATH.html and 404.html.  Then either *replied is set, or s->found
 * is what to send. */
bool site_apply_rules(struct serving *s, bool *replied, struct err *err) MUST_CHECK;

/* Whether a rule may answer the path differently if the client accepts HTML.  Ask before the rules are applied. */
bool site_varies_by_accept(const struct serving *s);

/* Sets s->page_links up for the reply. */
void site_correct_links(struct serving *s);

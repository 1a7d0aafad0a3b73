/* picture.h -- the view of a CID as a reconcile pass sees it: with the reports and records that the pass adds.  Pure. */
#pragma once

#include "planning/replan.h"

struct picture {
	struct copy *copies; /* sorted by peer_no */
	size_t n_copies;
	const struct copy **reported; /* of the item, those that told something new */
	size_t n_reported;
	const struct fact *facts; /* that the pass adds */
	size_t n_facts;
	bool expired;  /* one of them ends a request whose expiry has passed */
	uint64_t seen; /* the highest version of a copy */
	struct wanted_request *requests;
	size_t n_requests;
	int64_t pending;       /* a replaced one is looked at again by then; 0 = none */
	bool doubted;          /* somebody asked to try again, or a node may hold the wrong mode */
	uint32_t *pinned_late; /* as in struct reconcile_view */
	size_t n_pinned_late;
};

/* The copy on that peer; an empty one is inserted if there is none, for which `copies` must have room. */
struct copy *picture_copy(struct picture *p, uint32_t peer_no);

/* Sets the copies of an empty picture to those of `view`, merged with the reports of `item`. */
void picture_take_reports(struct picture *p, const struct cid_view *view,
			  const struct replan_item *item, struct arena *mem);

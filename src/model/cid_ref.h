/* cid_ref.h -- the CID in a path or URL that people copy from IPFS tools and browsers.  Pure. */
#pragma once

#include "base/slice.h"

struct cid_ref {
	struct slice cid;  /* not validated; the whole text if it has none of the known forms */
	struct slice path; /* below the CID, without a leading slash; empty for the root */
	bool is_url;       /* so `path` is percent-encoded */
};

/* Splits CID, CID/PATH, /ipfs/CID, ipfs://CID, https://HOST/ipfs/CID or https://CID.ipfs.HOST.  A
 * URL's query and fragment are dropped.  Nothing is fetched.  The result points into `text`. */
struct cid_ref cid_ref_split(struct slice text);

/* Why a reference with a path is refused. */
#define CID_REF_HAS_PATH                                                             \
	"This is a path inside a DAG, not a CID. Get its CID with `ipfs resolve -r " \
	"/ipfs/CID/PATH`."

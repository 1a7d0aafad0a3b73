/* cid_ref.h -- the CID in a path or URL that people copy from IPFS tools and browsers.  Pure. */
#pragma once

#include "base/slice.h"
#include "model/cid.h"

struct cid_ref {
	struct slice cid;  /* not validated; the whole text if it has none of the known forms */
	struct slice path; /* below the CID, without a leading slash; empty for the root */
	bool is_url;       /* so `path` is percent-encoded */
};

/* Splits CID, CID/PATH, /ipfs/CID, ipfs://CID, https://HOST/ipfs/CID or https://CID.ipfs.HOST.  A
 * URL's query and fragment are dropped.  Nothing is fetched.  The result points into `text`. */
struct cid_ref cid_ref_split(struct slice text);

enum cid_link {
	CID_LINK_NONE, /* other text, or an ordinary web URL */
	CID_LINK_FOUND,
	CID_LINK_UNREADABLE, /* it points into IPFS, but has no valid CID */
	CID_LINK_NAME,       /* an IPNS or DNSLink name, whose target may change */
};

/* Reads a text of someone's metadata that may be a link.  It accepts more than cid_ref_split(): a
 * scheme in any case, and a gateway below a path. */
enum cid_link cid_ref_find_link(struct slice text, struct cid *out);

/* Why a reference with a path is refused. */
#define CID_REF_HAS_PATH                                                             \
	"This is a path inside a DAG, not a CID. Get its CID with `ipfs resolve -r " \
	"/ipfs/CID/PATH`."

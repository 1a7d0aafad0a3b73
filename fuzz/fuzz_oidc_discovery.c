/* An issuer's discovery document.  It must name the issuer, and its endpoints must use TLS. */
#include "fuzz_target.h"

#include <strings.h>

#include "service/access/discovery.h"

#define ISSUER "https://id.example.org"

static struct slice document;

bool __wrap_fetch_body(struct fetcher *fetcher, const struct fetch_request *request,
		       struct arena *mem, struct slice *out, struct err *err);

bool __wrap_fetch_body(struct fetcher *fetcher UNUSED, const struct fetch_request *request UNUSED,
		       struct arena *mem UNUSED, struct slice *out, struct err *err UNUSED)
{
	*out = document;
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct err err = { 0 };
	const char *url;

	document = SLICE_OF(data, size);
	if (!oidc_discover(NULL, ISSUER, &doc, &err) ||
	    !oidc_endpoint(doc, "jwks_uri", &url, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	assert(slice_eq_str(json_slice(json_object_get(json_root(doc), "issuer")), ISSUER));
	assert(strncasecmp(url, "https://", strlen("https://")) == 0);
	return 0;
}

#include "role/api/resume.h"

#include "role/api/query.h"
#include "service/access/sessions.h"

#define HEADER  "Pinfold-Resume"
#define PURPOSE "download resumption"

/* A digest of the credential, the pin and the path.  NULL if the request is not such a download. */
static const char *download_of(const struct call *c, struct arena *mem)
{
	struct slice credential, path;
	struct digest parts[3], all;
	struct err ignored;

	if (c->route->handler != v1_pin_content || !call_credential(c, &credential))
		return NULL;
	if (!query_one(c->req->query, "path", mem, &path, &ignored))
		return NULL;
	parts[0] = digest_of(credential);
	parts[1] = digest_of(c->req->path);
	parts[2] = digest_of(path);
	all = digest_of(SLICE_OF(parts, sizeof(parts)));
	return hex_text(digest_slice(&all), mem);
}

void resume_offer(struct call *c)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(json_decref) json_t *claims = NULL;
	struct session_origin origin;
	const char *download;
	struct err err;

	if (c->who.expires_at <= clock_wall_us(o->clock))
		return;
	download = download_of(c, c->mem);
	if (!download)
		return;
	if (!call_origin(c, &origin, &err)) {
		log_err(LOG_DEBUG, &err, "a download gets no resume token");
		return;
	}
	claims = json_string(download);
	reply_header(c, HEADER, session_seal(o->access, PURPOSE, &c->who, &origin, claims, c->mem));
}

bool resume_identify(const struct call *c, struct arena *mem, struct authentication *auth,
		     struct err *err)
{
	const struct slice *token = http_header_get(c->req, HEADER);
	const char *download = token ? download_of(c, mem) : NULL;
	CLEANUP(json_decref) json_t *claims = NULL;
	struct authentication sealed;

	if (!download)
		return true;
	if (!session_unseal(c->api->options.access, PURPOSE, *token, SESSION_GRACE_MAX_US, mem,
			    &sealed, &claims, err))
		return false;
	if (!sealed.refused && slice_eq_str(json_slice(claims), download))
		*auth = sealed;
	return true;
}

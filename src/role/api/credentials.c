/* Finds out who sent a request. */
#include <openssl/evp.h>
#include <stdio.h>

#include "auth/api_key.h"
#include "auth/password.h"
#include "base/percent.h"
#include "role/api/call.h"
#include "role/api/console/console.h"
#include "role/api/resume.h"
#include "service/access/upload_links.h"

#define BASIC_MAX ((PASSWORD_NAME_MAX + 1 + PASSWORD_MAX + 2) / 3 * 4) /* characters of base64 */

/* What follows `scheme`, which ends with a space, in the Authorization header. */
static bool authorization(const struct http_request *req, const char *scheme, struct slice *out)
{
	const struct slice *value = http_header_get(req, "Authorization");
	size_t n = strlen(scheme);

	if (!value || value->len <= n || !http_name_is(SLICE_OF(value->ptr, n), scheme))
		return false;
	*out = SLICE_OF(value->ptr + n, value->len - n);
	while (out->len > 0 && out->ptr[0] == ' ')
		*out = SLICE_OF(out->ptr + 1, out->len - 1);
	return true;
}

static bool basic_login(const struct call *c, struct arena *mem, struct slice *name,
			struct slice *out)
{
	struct slice encoded;
	const char *colon;
	char *text;

	if (!authorization(c->req, "basic ", &encoded) || encoded.len > BASIC_MAX)
		return false;
	text = arena_alloc(mem, encoded.len + 1);
	memset(text, 0, encoded.len + 1);
	if (EVP_DecodeBlock((unsigned char *)text, encoded.ptr, (int)encoded.len) < 0)
		return false;
	colon = strchr(text, ':');
	if (!colon)
		return false;
	*name = SLICE_OF(text, (size_t)(colon - text));
	*out = slice_str(colon + 1);
	return true;
}

/* Any web page can make a browser send a POST, with cached Basic credentials or with none. */
static bool accepts_ambient_credentials(const struct call *c)
{
	return c->ipfs_cluster && !http_header_get(c->req, "Origin");
}

bool call_credential(const struct call *c, struct slice *key)
{
	struct slice name;

	return authorization(c->req, "bearer ", key) || console_cookie(c, key) ||
	       (accepts_ambient_credentials(c) && basic_login(c, c->mem, &name, key));
}

/* An API key is accepted with any name, also a user's. */
static const char *user_login(const struct call *c, struct arena *mem, struct slice *password)
{
	struct slice name, key_id, secret;
	const char *encoded;

	if (!accepts_ambient_credentials(c) || !basic_login(c, mem, &name, password) ||
	    api_key_parse(*password, &key_id, &secret))
		return NULL;
	encoded = percent_encode(name, mem);
	return users_has(c->api->users, slice_str(encoded)) ? encoded : NULL;
}

const char *call_user(const struct call *c, struct arena *mem)
{
	struct slice password;

	return user_login(c, mem, &password);
}

static struct authentication check_password(const struct call *c, const char *user,
					    struct slice password)
{
	struct authentication auth = { .who.grants = grants_of_key(SCOPE_WRITE) };

	if (!users_check(c->api->users, slice_str(user), password))
		return (struct authentication){ .refused = "the password is wrong" };
	snprintf(auth.who.subject, sizeof(auth.who.subject), "user:%s", user);
	snprintf(auth.who.owner, sizeof(auth.who.owner), "%s", c->api->options.users_owner);
	return auth;
}

bool call_is_by_upload_link(const struct call *c)
{
	return c->route && c->route->handler == v1_upload_by_link;
}

bool call_identify(const struct call *c, struct arena *mem, struct authentication *out,
		   struct err *err)
{
	const char *anonymous = c->api->options.anonymous_owner;
	struct slice credential;
	const char *user = user_login(c, mem, &credential);

	if (call_is_by_upload_link(c))
		return upload_link_identify(c->api->options.access, c->params[0], mem, out,
					    &(struct slice){ 0 }, err);
	if (user) {
		*out = check_password(c, user, credential);
		return true;
	}
	if (call_credential(c, &credential))
		return access_authenticate(c->api->options.access, credential, mem, out, err) &&
		       (!out->refused || resume_identify(c, mem, out, err));
	*out = (struct authentication){ .refused = "the request has no bearer credential" };
	/* As in ipfs-cluster, passwords close the REST port and leave the proxy as it is. */
	if (anonymous && *anonymous && (c->ipfs_proxy || c->api->options.n_users == 0) &&
	    accepts_ambient_credentials(c) && !http_header_get(c->req, "Authorization")) {
		*out = (struct authentication){ .who = { .subject = "anonymous",
							 .grants = grants_of_key(SCOPE_WRITE) } };
		snprintf(out->who.owner, sizeof(out->who.owner), "%s", anonymous);
	}
	return true;
}

bool call_origin(const struct call *c, struct session_origin *out, struct err *err)
{
	struct slice credential = { 0 };

	call_credential(c, &credential);
	return session_origin_of(c->api->options.access, &c->who, credential, out, err);
}

struct ip call_address(const struct call *c)
{
	return client_address(c->req, &c->api->options.proxies);
}

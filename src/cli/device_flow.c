#include "cli/device_flow.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/loopback.h"
#include "base/percent.h"
#include "cli/client.h"
#include "cli/table.h"
#include "service/access/discovery.h"

#define INTERVAL_S     5
#define INTERVAL_MAX_S 60
#define LIFETIME_S     600 /* of a code, unless the issuer says */
#define FAILURES_MAX   5   /* polls in a row that get no answer */

static const char *field(const char *name, const char *value, struct arena *mem)
{
	return *value ? arena_printf(mem, "&%s=%s", name, percent_encode(slice_str(value), mem))
		      : "";
}

/* Some issuers send numbers as strings. */
static json_int_t number_in(const json_t *reply, const char *name, json_int_t absent)
{
	const json_t *value = json_object_get(reply, name);

	if (json_is_string(value))
		return strtoll(json_string_value(value), NULL, 10);
	return json_is_number(value) && json_number_value(value) < INT32_MAX
		       ? (json_int_t)json_number_value(value)
		       : absent;
}

/* `fields` starts with "&".  OAuth errors come back as JSON, whatever the status.  ERR_UNAVAILABLE:
 * the issuer has not answered the question. */
static bool post_form(struct fetcher *fetcher, const char *url, const char *fields, bool repeatable,
		      struct arena *mem, json_t **out, struct err *err)
{
	const struct fetch_request request = { .url = url,
					       .body = slice_str(fields + 1),
					       .repeatable = repeatable };
	struct fetch_reply reply;

	if (!fetch_url(fetcher, &request, mem, &reply, err))
		return false;
	*out = reply.status < 500
		       ? json_loadb((const char *)reply.body.ptr, reply.body.len, 0, NULL)
		       : NULL;
	return (*out && (reply.status != 429 ||
			 strcmp(member(mem, *out, "error", ""), "slow_down") == 0)) ||
	       err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld", url, reply.status);
}

static bool refused(const json_t *reply, struct arena *mem, struct err *err)
{
	const char *why =
		member(mem, reply, "error_description", member(mem, reply, "error", "no reason"));

	return err_set(err, ERR_DENIED, "the issuer refused the sign-in: %s",
		       text_cleaned(why, mem));
}

static bool poll_token(struct fetcher *fetcher, const char *url, const char *fields,
		       const json_t *grant, struct arena *mem, const char **token, struct err *err)
{
	json_int_t interval = number_in(grant, "interval", INTERVAL_S);
	json_int_t left = number_in(grant, "expires_in", LIFETIME_S);
	unsigned failures = 0;

	if (interval < 1 || interval > INTERVAL_MAX_S)
		interval = INTERVAL_S;
	for (; left > 0; left -= interval) {
		CLEANUP(json) json_t *reply = NULL;
		const char *error;

		sleep((unsigned)interval);
		failures =
			post_form(fetcher, url, fields, false, mem, &reply, err) ? 0 : failures + 1;
		if (failures == FAILURES_MAX)
			return false;
		if (failures > 0) {
			interval++;
			continue;
		}
		*token = member(mem, reply, "access_token", NULL);
		if (*token)
			return true;
		error = member(mem, reply, "error", "");
		if (strcmp(error, "slow_down") == 0)
			interval += INTERVAL_S;
		else if (strcmp(error, "authorization_pending") != 0)
			return refused(reply, mem, err);
	}
	return err_set(err, ERR_DENIED, "the code expired before the sign-in was completed");
}

bool device_flow_run(const struct device_flow *flow, struct arena *mem, const char **token,
		     struct err *err)
{
	CLEANUP(fetcher_free) struct fetcher *fetcher = fetcher_new(flow->ca_file);
	const char *client = field("client_id", flow->client_id, mem);
	CLEANUP(json_doc_free) struct json_doc *discovery = NULL;
	const char *start_url, *token_url, *page, *code;
	CLEANUP(json) json_t *grant = NULL;

	if (!url_is_protected(flow->issuer))
		return err_set(err, ERR_INVALID, "the server names an issuer without https");
	if (!oidc_discover(fetcher, flow->issuer, &discovery, err) ||
	    !oidc_endpoint(discovery, "device_authorization_endpoint", &start_url, err) ||
	    !oidc_endpoint(discovery, "token_endpoint", &token_url, err) ||
	    !post_form(fetcher, start_url,
		       arena_printf(mem, "%s%s%s%s", client, field("scope", flow->scope, mem),
				    field("audience", flow->audience, mem),
				    field("acr_values", flow->acr_values, mem)),
		       true, mem, &grant, err))
		return false;
	code = member(mem, grant, "device_code", NULL);
	if (!code)
		return refused(grant, mem, err);
	page = member(mem, grant, "verification_uri_complete",
		      member(mem, grant, "verification_uri",
			     member(mem, grant, "verification_url", "?")));
	fprintf(stderr, "Open %s\nand confirm the code %s\n", text_cleaned(page, mem),
		text_cleaned(member(mem, grant, "user_code", "?"), mem));
	return poll_token(fetcher, token_url,
			  arena_printf(mem, "%s%s%s", client, field("device_code", code, mem),
				       field("grant_type",
					     "urn:ietf:params:oauth:grant-type:device_code", mem)),
			  grant, mem, token, err);
}

#include "service/secrets.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/text_input.h"
#include "service/documents.h"

#define FILE_MAX    ((size_t)64 * 1024)
#define COOLDOWN_US (10 * US_PER_S) /* between reloads that requests trigger */

struct secrets {
	struct secrets_options options;
	pthread_mutex_t lock;
	struct keyring ring;
	int64_t next_reload; /* mono us */
};

static bool call_vault(const struct secrets_options *o, struct fetch_request request,
		       struct arena *mem, struct slice *out, struct err *err)
{
	const char *token;

	if (!text_read_value(o->vault_token_file, mem, &token, err))
		return err_wrap(err, "the token file %s", o->vault_token_file);
	request.header = arena_printf(mem, "X-Vault-Token: %s", token);
	request.repeatable = true;
	return fetch_body(o->fetcher, &request, mem, out, err);
}

/* Calls auth/token/NAME on the server of the secret.  The caller releases *out. */
static bool call_token_api(const struct secrets_options *o, const char *name, bool post,
			   json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *api = strstr(o->vault_url, "/v1/");
	struct fetch_request request = { .body = post ? SLICE_LIT("{}") : SLICE_LIT("") };
	struct slice text;

	if (!api)
		return err_set(err, ERR_INVALID, "auth.vault.url does not contain /v1/");
	request.url = arena_printf(mem, "%.*s/v1/auth/token/%s", (int)(api - o->vault_url),
				   o->vault_url, name);
	if (!call_vault(o, request, mem, &text, err))
		return false;
	*out = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	return *out ||
	       err_set(err, ERR_UNAVAILABLE, "%s: the reply is not valid JSON", request.url);
}

bool secrets_renew_token(struct secrets *secrets, int64_t *lifetime_us, struct err *err)
{
	CLEANUP(json_decref) json_t *token = NULL, *renewed = NULL;
	const struct secrets_options *o = &secrets->options;
	json_int_t seconds;

	if (!call_token_api(o, "lookup-self", false, &token, err) ||
	    (json_is_true(json_object_get(json_object_get(token, "data"), "renewable")) &&
	     !call_token_api(o, "renew-self", true, &renewed, err)))
		return err_wrap(err, "cannot renew the Vault token");
	seconds = json_integer_value(
		json_object_get(json_object_get(renewed, "auth"), "lease_duration"));
	*lifetime_us = seconds > 0 && seconds < INT32_MAX ? seconds * US_PER_S : 0;
	return true;
}

static bool load(const struct secrets_options *o, struct keyring *out, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err quoting; /* its text could quote a secret */
	struct slice text = { 0 };
	json_t *root;

	if (*o->file ? !text_read_file(o->file, FILE_MAX, mem, &text, err)
		     : !call_vault(o, (struct fetch_request){ o->vault_url }, mem, &text, err))
		return false;
	if (!json_parse(text, &(struct json_limits){ 0 }, &doc, &quoting))
		return err_set(err, ERR_INVALID, "the secrets are not valid JSON");
	root = json_root_to_change(doc);
	if (!*o->file)
		root = json_object_get(root, "data");
	if (!*o->file && json_object_get(root, "metadata")) /* version 2 of the KV engine */
		root = json_object_get(root, "data");
	if (!*o->file) /* in version 1, a hint for how long to cache the secret */
		json_object_del(root, "ttl");
	return keyring_parse(root, out, err);
}

bool secrets_reload(struct secrets *secrets, struct err *err)
{
	const struct secrets_options *o = &secrets->options;
	struct keyring ring;

	if (!load(o, &ring, err))
		return err_wrap(err, "cannot load the secrets from %s",
				*o->file ? o->file : "Vault");
	pthread_mutex_lock(&secrets->lock);
	secrets->ring = ring;
	pthread_mutex_unlock(&secrets->lock);
	return true;
}

bool secrets_open(const struct secrets_options *options, struct secrets **out, struct err *err)
{
	CLEANUP(secrets_free) struct secrets *secrets = xcalloc(1, sizeof(*secrets));

	secrets->options = *options;
	pthread_mutex_init(&secrets->lock, NULL);
	if (!secrets_reload(secrets, err))
		return false;
	*out = TAKE(secrets);
	return true;
}

void secrets_free(struct secrets *secrets)
{
	if (!secrets)
		return;
	pthread_mutex_destroy(&secrets->lock);
	explicit_bzero(&secrets->ring, sizeof(secrets->ring));
	xfree(secrets);
}

/* `version` 0: the current one. */
static struct versioned_key look_up(struct secrets *secrets, enum secret_kind kind,
				    uint32_t version)
{
	struct versioned_key out = { .kind = kind };
	const struct versioned_key *key;

	if (!secrets)
		return out;
	pthread_mutex_lock(&secrets->lock);
	key = version ? keyring_find(&secrets->ring, kind, version)
		      : keyring_current(&secrets->ring, kind);
	if (key)
		out = *key;
	pthread_mutex_unlock(&secrets->lock);
	return out;
}

struct versioned_key secrets_current(struct secrets *secrets, enum secret_kind kind)
{
	return look_up(secrets, kind, 0);
}

static bool may_reload(struct secrets *secrets)
{
	int64_t now = clock_mono_us(secrets->options.clock);
	bool may;

	pthread_mutex_lock(&secrets->lock);
	may = now >= secrets->next_reload;
	if (may)
		secrets->next_reload = now + COOLDOWN_US;
	pthread_mutex_unlock(&secrets->lock);
	return may;
}

bool secrets_find(struct secrets *secrets, enum secret_kind kind, uint32_t version,
		  struct versioned_key *out, struct err *err)
{
	if (secrets && version > secrets_current(secrets, kind).version && may_reload(secrets) &&
	    !secrets_reload(secrets, err)) {
		err->code = ERR_UNAVAILABLE;
		return false;
	}
	if (version > secrets_current(secrets, kind).version)
		return err_set(err, ERR_UNAVAILABLE,
			       "the secret %s_%u is not configured; see auth.secrets_file and "
			       "auth.vault.url",
			       secret_kind_name(kind), version);
	*out = look_up(secrets, kind, version);
	return true;
}

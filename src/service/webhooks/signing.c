#include "service/webhooks/signing.h"

#include "service/webhooks/endpoints.h"
#include "store/upgrade_state.h"

struct secret_pair {
	struct slice current, previous; /* empty: none, or its key was retired */
};

struct rewrite {
	const struct signing *signing;
	struct arena *mem;
	const char *secret; /* the next one; NULL: they stay the same */
	int64_t previous_until;
	bool found, failed;
	struct err *err;
};

struct digest signing_key_from(const struct digest *totp_key)
{
	return digest_keyed(totp_key, SLICE_LIT(SIGNING_PURPOSE));
}

static struct digest sealing_key(const struct signing *s, const struct versioned_key *key)
{
	return key->version ? signing_key_from(&key->key) : keys_derive(s->keys, SIGNING_PURPOSE);
}

static bool load(const struct signing *s, const json_t *endpoint, struct arena *mem,
		 struct secret_pair *out, struct err *err)
{
	const uint32_t version = (uint32_t)doc_int(endpoint, "key_version");
	struct versioned_key found = { 0 };
	struct digest key;
	struct slice both;

	*out = (struct secret_pair){ arena_copy(mem, doc_text(endpoint, "secret")), SLICE_LIT("") };
	if (out->current.len > 0)
		return true;
	if (version && !secrets_find(s->secrets, SECRET_TOTP_KEY, version, &found, err))
		return false;
	key = sealing_key(s, &found);
	if (unseal(&key, doc_text(endpoint, "sealed_secrets"), mem, &both)) {
		out->current = slice_cut(&both, ' ');
		out->previous = both;
	}
	return true;
}

void signing_hide(json_t *endpoint)
{
	static const char *const names[] = { "secret", "sealed_secrets", "key_version" };

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		json_object_del(endpoint, names[i]);
}

static void store(const struct signing *s, json_t *endpoint, struct secret_pair pair,
		  struct arena *mem)
{
	const struct versioned_key current = secrets_current(s->secrets, SECRET_TOTP_KEY);
	const struct digest key = sealing_key(s, &current);
	const char *both =
		arena_printf(mem, "%.*s %.*s", SLICE_FMT(pair.current), SLICE_FMT(pair.previous));

	signing_hide(endpoint);
	doc_set_text(endpoint, "sealed_secrets", seal(&key, slice_str(both), s->rand, mem));
	doc_set_int(endpoint, "key_version", current.version);
}

const char *signing_init(const struct signing *signing, json_t *endpoint, struct arena *mem)
{
	const char *secret = webhook_secret_new(signing->rand, mem);

	if (store_upgrade_finished(signing->docs.store))
		store(signing, endpoint, (struct secret_pair){ slice_str(secret), SLICE_LIT("") },
		      mem);
	else
		doc_set_text(endpoint, "secret", secret);
	return secret;
}

static enum doc_step rewrite_secrets(void *ctx, struct doc_edit *edit)
{
	struct rewrite *r = ctx;
	struct secret_pair pair;

	r->found = edit->exists;
	r->failed = r->found && !load(r->signing, edit->body, r->mem, &pair, r->err);
	if (!r->found || r->failed || (!r->secret && pair.current.len == 0))
		return DOC_KEEP;
	if (r->secret) {
		pair = (struct secret_pair){ slice_str(r->secret), pair.current };
		doc_set_int(edit->body, "previous_until", r->previous_until);
	}
	store(r->signing, edit->body, pair, r->mem);
	return DOC_PUT;
}

bool signing_rotate(const struct signing *signing, struct doc_name endpoint, int64_t previous_until,
		    struct arena *mem, const char **secret, struct err *err)
{
	struct rewrite r = { signing, mem, .secret = webhook_secret_new(signing->rand, mem),
			     .previous_until = previous_until, .err = err };

	if (!store_upgrade_finished(signing->docs.store))
		return err_set(err, ERR_INVALID,
			       "servers of the previous release cannot sign with a rotated "
			       "secret; " UPGRADE_PENDING);
	if (!documents_edit(&signing->docs, endpoint, rewrite_secrets, &r, err) || r.failed)
		return false;
	*secret = r.found ? r.secret : NULL;
	return true;
}

static bool is_stale(const struct signing *signing, const json_t *endpoint)
{
	return json_object_get(endpoint, "secret") ||
	       doc_int(endpoint, "key_version") <
		       secrets_current(signing->secrets, SECRET_TOTP_KEY).version;
}

bool signing_refresh(const struct signing *signing, json_t *endpoints, struct err *err)
{
	if (!store_upgrade_finished(signing->docs.store))
		return true;
	for (void *it = json_object_iter(endpoints); it;
	     it = json_object_iter_next(endpoints, it)) {
		CLEANUP(arena_free) struct arena *mem = NULL;
		struct rewrite r = { signing, .err = err };

		if (!is_stale(signing, json_object_iter_value(it)))
			continue;
		mem = arena_new();
		r.mem = mem;
		if (!documents_edit(&signing->docs,
				    endpoint_name(slice_str(json_object_iter_key(it))),
				    rewrite_secrets, &r, err) ||
		    r.failed)
			return false;
	}
	return true;
}

bool signing_header(const struct signing *signing, const json_t *endpoint,
		    const struct signed_message *message, struct arena *mem, const char **out,
		    struct err *err)
{
	const char *previous = NULL;
	struct secret_pair pair;

	if (!load(signing, endpoint, mem, &pair, err))
		return false;
	*out = pair.current.len > 0 ? webhook_sign(pair.current, message, mem) : NULL;
	if (!*out)
		return err_set(err, ERR_INVALID,
			       "the webhook's secret cannot be decrypted; rotate it");
	if (pair.previous.len > 0 &&
	    clock_wall_us(signing->docs.clock) < doc_int(endpoint, "previous_until"))
		previous = webhook_sign(pair.previous, message, mem);
	if (previous)
		*out = arena_printf(mem, "%s %s", *out, previous);
	return true;
}

#include "service/webhooks/signing.h"

#include "service/webhooks/endpoints.h"

struct secret_pair {
	struct slice current, previous; /* empty: none, or its key was retired */
};

struct rewrite {
	const struct signing *signing;
	const char *secret; /* the next one; NULL: they stay the same */
	int64_t previous_until;
	bool found;
};

struct digest signing_key_from(const struct digest *totp_key)
{
	return digest_keyed(totp_key, SLICE_LIT(SIGNING_PURPOSE));
}

static struct digest sealing_key(const struct signing *s, const struct versioned_key *key)
{
	return key->version ? signing_key_from(&key->key) : keys_derive(s->keys, SIGNING_PURPOSE);
}

const char *signing_seal(const struct signing *signing, struct slice plain, uint32_t *key_version,
			 struct arena *mem)
{
	const struct versioned_key current = secrets_current(signing->secrets, SECRET_TOTP_KEY);
	const struct digest key = sealing_key(signing, &current);

	*key_version = current.version;
	return seal(&key, plain, signing->rand, mem);
}

bool signing_unseal(const struct signing *signing, const char *sealed, uint32_t key_version,
		    struct arena *mem, struct slice *out, struct err *err)
{
	struct versioned_key found = { 0 };
	struct digest key;

	if (key_version &&
	    !secrets_find(signing->secrets, SECRET_TOTP_KEY, key_version, &found, err))
		return false;
	key = sealing_key(signing, &found);
	if (!unseal(&key, slice_str(sealed), mem, out))
		*out = SLICE_LIT("");
	return true;
}

static bool load(const struct signing *s, const struct webhook *endpoint, struct arena *mem,
		 struct secret_pair *out, struct err *err)
{
	*out = (struct secret_pair){ slice_str(endpoint->secret), SLICE_LIT("") };
	if (out->current.len > 0)
		return true;
	if (!signing_unseal(s, endpoint->sealed_secrets, endpoint->key_version, mem, &out->previous,
			    err))
		return false;
	out->current = slice_cut(&out->previous, ' ');
	return true;
}

static void store(const struct signing *s, struct webhook *endpoint, struct secret_pair pair,
		  struct arena *mem)
{
	const char *both =
		arena_printf(mem, "%.*s %.*s", SLICE_FMT(pair.current), SLICE_FMT(pair.previous));

	endpoint->secret = "";
	endpoint->sealed_secrets = signing_seal(s, slice_str(both), &endpoint->key_version, mem);
}

const char *signing_init(const struct signing *signing, struct webhook *endpoint, struct arena *mem)
{
	const char *secret = webhook_secret_new(signing->rand, mem);

	store(signing, endpoint, (struct secret_pair){ slice_str(secret), SLICE_LIT("") }, mem);
	return secret;
}

static bool rewrite_secrets(void *ctx, struct webhook *endpoint, struct arena *mem, struct err *err)
{
	struct rewrite *r = ctx;
	struct secret_pair pair;

	r->found = true;
	if (!load(r->signing, endpoint, mem, &pair, err))
		return false;
	if (r->secret) {
		pair = (struct secret_pair){ slice_str(r->secret), pair.current };
		endpoint->previous_until = r->previous_until;
	}
	if (pair.current.len > 0)
		store(r->signing, endpoint, pair, mem);
	return true;
}

bool signing_rotate(const struct signing *signing, const char *id, int64_t previous_until,
		    struct arena *mem, const char **secret, struct err *err)
{
	struct rewrite r = { .signing = signing,
			     .secret = webhook_secret_new(signing->rand, mem),
			     .previous_until = previous_until };

	if (!endpoints_edit(&signing->docs, id, rewrite_secrets, &r, err))
		return false;
	*secret = r.found ? r.secret : NULL;
	return true;
}

static bool is_stale(const struct signing *signing, const struct webhook *endpoint)
{
	if (webhook_is_mail(endpoint))
		return false;
	return *endpoint->secret ||
	       endpoint->key_version < secrets_current(signing->secrets, SECRET_TOTP_KEY).version;
}

bool signing_refresh(const struct signing *signing, const struct webhook *endpoints, size_t n,
		     struct err *err)
{
	for (size_t i = 0; i < n; i++)
		if (is_stale(signing, &endpoints[i]) &&
		    !endpoints_edit(&signing->docs, endpoints[i].id, rewrite_secrets,
				    &(struct rewrite){ .signing = signing }, err))
			return false;
	return true;
}

bool signing_header(const struct signing *signing, const struct webhook *endpoint,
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
	if (pair.previous.len > 0 && clock_wall_us(signing->docs.clock) < endpoint->previous_until)
		previous = webhook_sign(pair.previous, message, mem);
	if (previous)
		*out = arena_printf(mem, "%s %s", *out, previous);
	return true;
}

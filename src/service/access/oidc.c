#include "service/access/oidc.h"

#include <pthread.h>
#include <time.h>

#include "auth/jwt.h"
#include "base/alloc.h"
#include "base/log.h"
#include "service/access/discovery.h"

#define STALE_US US_PER_DAY
#define TOKEN_US US_PER_MIN
#define JOIN_US  (500 * US_PER_MS) /* from its start, a fetch holds up other requests this long */

struct key_set {
	struct jwks jwks;
	struct digest source;
};

struct issuer_state { /* times are monotonic us */
	const struct issuer *issuer;
	struct cached *keys; /* a struct key_set, or NULL */
	int64_t fetched_at, refresh_at, cooldown_until;
	bool fetching;
	atomic_bool warned_of_id_token;
	struct timespec join_until;
};

struct oidc {
	struct oidc_options options;
	struct cache *tokens;
	pthread_mutex_t lock; /* guards the states */
	pthread_cond_t fetched;
	struct issuer_state states[];
};

struct oidc *oidc_new(const struct oidc_options *options)
{
	struct oidc *oidc =
		xcalloc(1, sizeof(*oidc) + options->n_issuers * sizeof(struct issuer_state));

	oidc->options = *options;
	oidc->tokens = cache_new(options->clock);
	pthread_mutex_init(&oidc->lock, NULL);
	pthread_cond_init(&oidc->fetched, NULL);
	for (size_t i = 0; i < options->n_issuers; i++)
		oidc->states[i].issuer = &options->issuers[i];
	return oidc;
}

void oidc_free(struct oidc *oidc)
{
	if (!oidc)
		return;
	for (size_t i = 0; i < oidc->options.n_issuers; i++)
		cached_release(oidc->states[i].keys);
	cache_free(oidc->tokens);
	pthread_cond_destroy(&oidc->fetched);
	pthread_mutex_destroy(&oidc->lock);
	xfree(oidc);
}

const struct issuer *oidc_issuers(const struct oidc *oidc, size_t *n)
{
	*n = oidc ? oidc->options.n_issuers : 0;
	return oidc ? oidc->options.issuers : NULL;
}

/* ---- key sets --------------------------------------------------------------------------- */

static bool download_keys(struct oidc *oidc, const struct issuer *issuer, struct cached *entry,
			  struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *discovery = NULL;
	struct key_set *set = arena_new_of(entry->mem, struct key_set);
	struct fetch_request request = { .repeatable = true };
	struct slice body;

	if (!oidc_discover(oidc->options.fetcher, issuer->url, &discovery, err) ||
	    !oidc_endpoint(discovery, "jwks_uri", &request.url, err) ||
	    !fetch_body(oidc->options.fetcher, &request, entry->mem, &body, err) ||
	    !jwks_parse(body, entry->mem, &set->jwks, err))
		return false;
	set->source = digest_of(body);
	entry->value = set;
	return true;
}

static bool same_keys(const struct cached *a, const struct cached *b)
{
	const struct key_set *x = a->value, *y = b->value;

	return slice_eq(digest_slice(&x->source), digest_slice(&y->source));
}

static void log_skipped(const struct issuer *issuer, const struct cached *keys)
{
	const struct slice_list skipped = ((const struct key_set *)keys->value)->jwks.skipped;

	for (size_t i = 0; i < skipped.n; i++)
		log_warn("tokens that issuer %s signs with the key %.*s are refused: it is "
			 "malformed, "
			 "too weak or of an unsupported algorithm",
			 issuer->url, SLICE_FMT(skipped.at[i]));
}

/* Called with the lock held, which it releases during the download. */
static void fetch_keys(struct oidc *oidc, struct issuer_state *state)
{
	CLEANUP(cached_release) struct cached *entry = cached_new();
	const struct oidc_options *o = &oidc->options;
	struct timespec *until = &state->join_until;
	struct err err;
	int64_t now;
	bool ok;

	clock_gettime(CLOCK_MONOTONIC, until);
	until->tv_nsec += JOIN_US * 1000;
	until->tv_sec += until->tv_nsec / (US_PER_S * 1000);
	until->tv_nsec %= US_PER_S * 1000;
	state->fetching = true;
	pthread_mutex_unlock(&oidc->lock);
	ok = download_keys(oidc, state->issuer, entry, &err);
	jobs_report(o->jobs,
		    (struct job_run){ .job = "key refresh of issuer",
				      .subject = slice_str(state->issuer->url) },
		    ok, &err);
	if (!ok)
		log_warn("cannot fetch the keys of issuer %s: %s", state->issuer->url, err.text);
	pthread_mutex_lock(&oidc->lock);
	now = clock_mono_us(o->clock);
	state->fetching = false;
	state->refresh_at = now + (ok ? o->refresh_us : o->cooldown_us);
	if (ok) {
		if (state->keys && !same_keys(state->keys, entry))
			cache_clear(oidc->tokens);
		if (!state->keys || !same_keys(state->keys, entry))
			log_skipped(state->issuer, entry);
		cached_release(state->keys);
		state->keys = TAKE(entry);
		state->fetched_at = now;
	}
	pthread_cond_broadcast(&oidc->fetched);
}

int64_t oidc_step(struct oidc *oidc)
{
	int64_t due = INT64_MAX;

	pthread_mutex_lock(&oidc->lock);
	for (size_t i = 0; i < oidc->options.n_issuers; i++) {
		struct issuer_state *state = &oidc->states[i];
		int64_t now = clock_mono_us(oidc->options.clock), next;

		if (!state->fetching && now >= state->refresh_at)
			fetch_keys(oidc, state);
		next = state->fetching ? now + oidc->options.cooldown_us : state->refresh_at;
		due = next < due ? next : due;
	}
	pthread_mutex_unlock(&oidc->lock);
	return due;
}

static bool is_usable(const struct issuer_state *state, int64_t now)
{
	return state->keys && now - state->fetched_at < STALE_US;
}

static const struct public_key *find_key(const struct cached *keys, struct slice id)
{
	return jwks_find(&((const struct key_set *)keys->value)->jwks, id);
}

/* A reference to the key set that should have the key, or NULL if there is no usable set. */
static struct cached *keys_for(struct oidc *oidc, struct issuer_state *state, struct slice key_id)
{
	int64_t now = clock_mono_us(oidc->options.clock);
	struct cached *keys;

	pthread_mutex_lock(&oidc->lock);
	if (!is_usable(state, now) || !find_key(state->keys, key_id)) {
		const struct timespec until = state->join_until;

		if (!state->fetching && now >= state->cooldown_until) {
			state->cooldown_until = now + oidc->options.cooldown_us;
			fetch_keys(oidc, state);
		}
		while (state->fetching && pthread_cond_clockwait(&oidc->fetched, &oidc->lock,
								 CLOCK_MONOTONIC, &until) == 0)
			continue;
	}
	keys = is_usable(state, now) ? cached_retain(state->keys) : NULL;
	pthread_mutex_unlock(&oidc->lock);
	return keys;
}

/* ---- tokens ----------------------------------------------------------------------------- */

static struct issuer_state *find_issuer(struct oidc *oidc, struct slice url)
{
	for (size_t i = 0; i < oidc->options.n_issuers; i++)
		if (slice_eq_str(url, oidc->states[i].issuer->url))
			return &oidc->states[i];
	return NULL;
}

static bool check_kind(struct issuer_state *state, const struct jwt *jwt, struct err *err)
{
	if (!jwt_is_id_token(jwt, state->issuer->client_id))
		return true;
	if (state->issuer->refuse_id_tokens)
		return err_set(err, ERR_INVALID, "the token is an ID token, not an access token");
	if (!atomic_exchange(&state->warned_of_id_token, true))
		log_warn("a client has used an ID token of issuer %s as an access token; to refuse "
			 "those, set the issuer's refuse_id_tokens",
			 state->issuer->url);
	return true;
}

/* ERR_INVALID: the token is bad. */
static bool verify_token(struct oidc *oidc, struct slice token, int64_t now_us, struct arena *mem,
			 struct principal *out, struct err *err)
{
	CLEANUP(cached_release) struct cached *keys = NULL;
	CLEANUP(jwt_clear) struct jwt jwt = { 0 };
	const struct public_key *key;
	struct issuer_state *state;
	int64_t expires_at;

	if (!jwt_parse(token, mem, &jwt, err))
		return false;
	state = find_issuer(oidc, jwt.issuer);
	if (!state)
		return err_set(err, ERR_INVALID, "the token's issuer is not configured");
	keys = keys_for(oidc, state, jwt.key_id);
	if (!keys)
		return err_set(err, ERR_UNAVAILABLE, "the keys of issuer %s are not available",
			       state->issuer->url);
	key = find_key(keys, jwt.key_id);
	if (!key)
		return err_set(err, ERR_INVALID,
			       jwt.key_id.len > 0 ? "the token's key is not in the issuer's key set"
						  : "the token has no key id, and its issuer does "
						    "not have exactly one key");
	if (!jwt_verify(&jwt, key,
			&(struct jwt_expected){ state->issuer->url, state->issuer->audience,
						now_us },
			&expires_at, err) ||
	    !check_kind(state, &jwt, err) ||
	    !issuer_principal(state->issuer, json_root(jwt.payload), out, err))
		return false;
	out->expires_at = expires_at;
	out->issued_at = jwt_issued_at(&jwt);
	return true;
}

bool oidc_verify(struct oidc *oidc, struct slice token, struct arena *mem,
		 struct authentication *out, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	int64_t now = clock_wall_us(oidc->options.clock);
	const struct digest hash = digest_of(token);
	struct principal *who;
	uint64_t epoch;

	entry = cache_get(oidc->tokens, digest_slice(&hash), &epoch);
	if (entry && now < ((const struct principal *)entry->value)->expires_at) {
		out->who = *(const struct principal *)entry->value;
		return true;
	}
	if (!verify_token(oidc, token, now, mem, &out->who, err)) {
		out->refused = arena_printf(mem, "%s", err->text);
		return err->code == ERR_INVALID;
	}
	cached_release(entry);
	entry = cached_new();
	entry->value = who = arena_new_of(entry->mem, struct principal);
	*who = out->who;
	cache_put(oidc->tokens, digest_slice(&hash), entry, TOKEN_US, epoch);
	return true;
}

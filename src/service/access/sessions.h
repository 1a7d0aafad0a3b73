/*
 * sessions.h -- short-lived, revocable bearer tokens for callers who have signed in.
 *
 *	pinfold_session_<owner in base64url>.<id>.<256-bit secret>
 *
 * The store holds the principal and a hash of the secret.  A session ends with the session or the
 * secret of the API key that it was made from.  One made from an OIDC token keeps the roles that the
 * token had, and outlives its expiry but not its revocation.
 */
#pragma once

#include "service/access/access.h"

#define SESSION_PREFIX "pinfold_session_"

#define SESSION_DEPTH_MAX 64 /* sessions in a line of descent */

/* An expired session stays in the store for this long, so that it can be told from a revoked one. */
#define SESSION_GRACE_MAX_US US_PER_DAY

struct session_origin {                  /* what a session or link was made from */
	char parent[SESSION_ID_LEN + 1]; /* a session of the same owner, which decides; or empty */
	struct key_stamp key;
	int64_t issued_at; /* of the access token, or of the sign-in */
};

struct session {
	struct principal who;
	int64_t created_at;
	struct session_origin origin;
	bool ended; /* in a listing: it can no longer be used */
};

struct session_token {
	struct slice owner, id, secret;
};

/* Splits a token.  Pure. */
bool session_token_parse(struct slice text, struct arena *mem,
			 struct session_token *out) MUST_CHECK;

/* The origin of what `who` makes with the verified `credential`, which is empty for a wallet. */
bool session_origin_of(struct access *access, const struct principal *who, struct slice credential,
		       struct session_origin *out, struct err *err) MUST_CHECK;

/* Encrypts `who`, its origin and `claims` into a token for one `purpose`.  Nothing is
 * stored, and every server can read it. */
const char *session_seal(struct access *access, const char *purpose, const struct principal *who,
			 const struct session_origin *origin, const json_t *claims,
			 struct arena *mem);

/* As access_authenticate().  The token ends when the key or session that made it is revoked, or
 * `grace_us` after that expires.  The caller releases *claims, which is NULL if it is refused. */
bool session_unseal(struct access *access, const char *purpose, struct slice token,
		    int64_t grace_us, struct arena *mem, struct authentication *out,
		    json_t **claims, struct err *err) MUST_CHECK;

/* Starts a session for `who`.  If `who` is a session itself, the new one ends no later. */
bool sessions_create(struct access *access, const struct principal *who,
		     const struct session_origin *origin, struct arena *mem, struct session *out,
		     const char **token, struct err *err) MUST_CHECK;

/* Voids the token of the caller's session.  Its descendants live on until it is revoked. */
bool sessions_replace(struct access *access, const struct principal *who,
		      struct err *err) MUST_CHECK;

/* As access_authenticate(). */
bool sessions_verify(struct access *access, struct slice token, struct arena *mem,
		     struct authentication *out, struct err *err) MUST_CHECK;

/* Up to `limit` sessions of an owner after the id `after`. */
bool sessions_list(struct access *access, struct slice owner, struct slice after, size_t limit,
		   struct arena *mem, struct session **out, size_t *n, struct err *err) MUST_CHECK;

/* Ends a session of an owner.  Unless `subject` is NULL, only a session of that subject. */
bool sessions_revoke(struct access *access, struct slice owner, struct slice id,
		     const char *subject, bool *found, struct err *err) MUST_CHECK;

/* A token that can start one session for `who` within five minutes, on any server. */
bool session_link_create(struct access *access, const struct principal *who,
			 const struct session_origin *origin, struct arena *mem, const char **token,
			 int64_t *expires_at, struct err *err) MUST_CHECK;

/* As access_authenticate().  A link ends with the key or session that created it. */
bool session_link_verify(struct access *access, struct slice token, struct arena *mem,
			 struct authentication *out, struct session_origin *origin,
			 struct err *err) MUST_CHECK;

/* Uses a link up.  Of concurrent callers exactly one gets *first. */
bool session_link_consume(struct access *access, struct slice token, struct arena *mem, bool *first,
			  struct err *err) MUST_CHECK;

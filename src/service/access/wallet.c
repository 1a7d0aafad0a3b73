#include "service/access/wallet.h"

#include <endian.h>
#include <stdio.h>

#include "http_client/fetch.h"
#include "service/access/members.h"

#define SKEW_US     US_PER_MIN
#define RESOLVED_US (5 * US_PER_MIN)
#define NONCE_USED  "the nonce was used before"

struct nonce {
	uint64_t expires_at; /* big-endian us */
	uint8_t random[16];
	uint8_t mac[16];
};

struct resolved {
	struct public_key *keys;
	size_t n;
};

bool wallet_enabled(const struct access *access)
{
	return access->options.wallet.url && *access->options.wallet.url;
}

/* "https://host:8443" of "https://host:8443/path". */
static struct slice origin_of(const char *url)
{
	const char *host = strstr(url, "://") + 3;

	return SLICE_OF(url, (size_t)(host - url) + strcspn(host, "/?#"));
}

static struct slice domain_of(const char *url)
{
	const char *host = strstr(url, "://") + 3;

	return SLICE_OF(host, strcspn(host, "/?#"));
}

static const char *sign_nonce(struct access *access, struct nonce nonce, struct arena *mem)
{
	const struct digest key = keys_derive(access->options.keys, "nonce");
	const struct digest mac = digest_keyed(&key, SLICE_OF(&nonce, offsetof(struct nonce, mac)));

	memcpy(nonce.mac, mac.bytes, sizeof(nonce.mac));
	return hex_text(SLICE_OF(&nonce, sizeof(nonce)), mem);
}

/* 0 if the nonce is not one of ours in its exact spelling. */
static int64_t nonce_expiry(struct access *access, struct slice text, struct arena *mem)
{
	struct nonce nonce;

	if (!hex_parse(text, (uint8_t *)&nonce, sizeof(nonce)) ||
	    !secret_eq(text, slice_str(sign_nonce(access, nonce, mem))))
		return 0;
	return (int64_t)be64toh(nonce.expires_at);
}

static struct doc_name nonce_name(struct slice nonce)
{
	return (struct doc_name){ DOCUMENT_NONCE, nonce, SLICE_LIT("used") };
}

void wallet_challenge(struct access *access, struct arena *mem, struct sign_in_message *out)
{
	const char *url = access->options.wallet.url;
	struct nonce nonce = { 0 };

	out->domain = domain_of(url);
	out->uri = slice_str(url);
	out->issued_at = clock_wall_us(access->options.clock);
	out->expires_at = out->issued_at + WALLET_NONCE_US;
	nonce.expires_at = htobe64((uint64_t)out->expires_at);
	rand_fill(access->options.rand, nonce.random, sizeof(nonce.random));
	out->nonce = slice_str(sign_nonce(access, nonce, mem));
}

static bool names_this_service(const char *url, const struct sign_in_message *m, struct arena *mem)
{
	const char *uri = (const char *)arena_copy(mem, m->uri).ptr;

	return slice_eq(m->domain, domain_of(url)) && strstr(uri, "://") &&
	       slice_eq(origin_of(uri), origin_of(url)) &&
	       (m->scheme.len == 0 || slice_eq(m->scheme, SLICE_OF(url, strcspn(url, ":"))));
}

static const char *message_problem(struct access *access, const struct sign_in_message *m,
				   struct arena *mem)
{
	const struct wallet_options *o = &access->options.wallet;
	int64_t now = clock_wall_us(access->options.clock);

	if (!names_this_service(o->url, m, mem))
		return "the message names another domain or URI";
	if (m->did.chain.len > 0 && !slice_list_has(o->chains, m->did.chain))
		return "the message names a chain that is not in auth.wallet.chains";
	if (nonce_expiry(access, m->nonce, mem) <= now)
		return "the nonce is unknown or has expired";
	if (m->issued_at > now + SKEW_US || m->not_before > now + SKEW_US ||
	    (m->expires_at && m->expires_at <= now))
		return "the message has expired or is not valid yet";
	if (m->did.kind == DID_OTHER && (!o->resolver || !*o->resolver))
		return "this DID method needs auth.wallet.resolver";
	return NULL;
}

/* A DID that is invalid, unknown or deactivated has no keys.  Any other status says nothing of it. */
static bool resolve(struct access *access, const char *did, struct cached *entry, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct resolved *resolved = arena_new_of(entry->mem, struct resolved);
	const struct fetch_request request = {
		.url = arena_printf(mem, "%s%s", access->options.wallet.resolver, did),
		.repeatable = true,
	};
	struct fetch_reply reply;
	struct err ignored;

	if (!fetch_url(access->options.fetcher, &request, mem, &reply, err))
		return err_wrap(err, "cannot resolve a DID");
	if (reply.status != 200 && reply.status != 400 && reply.status != 404 &&
	    reply.status != 410)
		return err_set(err, ERR_UNAVAILABLE, "the DID resolver answered with status %ld",
			       reply.status);
	if (reply.status != 200 || !did_document_keys(reply.body, did, entry->mem, &resolved->keys,
						      &resolved->n, &ignored))
		resolved->n = 0;
	entry->value = resolved;
	return true;
}

static bool check_signature(struct access *access, const struct wallet_proof *proof, bool *valid,
			    struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct did *did = &proof->message.did;
	const struct resolved *resolved;
	uint64_t epoch;

	*valid = did_verify(did, proof->text, proof->signature);
	if (did->kind != DID_OTHER)
		return true;
	entry = cache_get(access->cache, slice_str(did->text), &epoch);
	if (!entry) {
		entry = cached_new();
		if (!resolve(access, did->text, entry, err))
			return false;
		cache_put(access->cache, slice_str(did->text), entry, RESOLVED_US, epoch);
	}
	resolved = entry->value;
	for (size_t i = 0; i < resolved->n && !*valid; i++)
		*valid = public_key_verify(&resolved->keys[i], proof->text, proof->signature);
	return true;
}

/* *out is empty if the DID may not sign in. */
static bool choose_owner(struct access *access, const struct wallet_proof *proof, struct arena *mem,
			 struct slice *out, struct err *err)
{
	struct slice did = slice_str(proof->message.did.text);
	struct slice wanted = proof->owner;
	unsigned here, everywhere;

	if (wanted.len == 0)
		return members_default_owner(access, did, mem, out, err);
	if (!members_roles(access, did, wanted, &here, err) ||
	    !members_roles(access, did, ALL_OWNERS, &everywhere, err))
		return false;
	if (here || everywhere || (slice_eq(wanted, did) && access->options.wallet.register_roles))
		*out = wanted;
	else
		*out = (struct slice){ 0 };
	return true;
}

bool wallet_verify(struct access *access, const struct wallet_proof *proof, struct arena *mem,
		   struct authentication *out, struct err *err)
{
	CLEANUP(json_decref) json_t *used = NULL;
	struct slice owner;
	bool valid = false;

	*out = (struct authentication){ .refused = message_problem(access, &proof->message, mem) };
	if (out->refused)
		return true;
	if (!documents_get(&access->docs, nonce_name(proof->message.nonce), &used, err) ||
	    !choose_owner(access, proof, mem, &owner, err) ||
	    (!used && owner.len > 0 && !check_signature(access, proof, &valid, err)))
		return false;
	if (!valid) {
		out->refused = used ? NONCE_USED
				    : arena_printf(mem, "%s %s", proof->message.did.text,
						   owner.len > 0 ? "did not make this signature"
						   : proof->owner.len > 0
							   ? "is not a member"
							   : "is not a member of a default owner; "
							     "the sign-in may name an owner");
		return true;
	}
	out->who.method = AUTH_WALLET;
	snprintf(out->who.subject, sizeof(out->who.subject), "%s", proof->message.did.text);
	snprintf(out->who.owner, sizeof(out->who.owner), "%.*s", SLICE_FMT(owner));
	return true;
}

bool wallet_commit(struct access *access, const struct wallet_proof *proof, struct arena *mem,
		   struct authentication *auth, struct err *err)
{
	CLEANUP(json_decref) json_t *empty = json_object();
	struct slice did = slice_str(auth->who.subject), nonce = proof->message.nonce;
	unsigned roles, wanted = access->options.wallet.register_roles;
	struct membership own = { did, did };
	bool first;

	/* The marker outlives the nonce by far more than clocks differ. */
	if (!documents_create(&access->docs, nonce_name(nonce), empty,
			      nonce_expiry(access, nonce, mem) + US_PER_DAY, &first, err))
		return false;
	if (!first)
		auth->refused = NONCE_USED;
	else if (!members_keep_default(access, did, SLICE_LIT(""), err))
		return false;
	if (!first || !wanted || !slice_eq_str(did, auth->who.owner))
		return true;
	return members_roles(access, did, did, &roles, err) &&
	       (roles != 0 || members_change(access, &own, wanted, 0, &roles, err));
}

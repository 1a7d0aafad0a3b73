#include "auth/keyring.h"

#include <stdlib.h>

#include "model/excerpt.h"

#define SECRET_MIN     32
#define VERSION_DIGITS 9

const char *secret_kind_name(enum secret_kind kind)
{
	static const char *const names[SECRET_KINDS] = { "pepper", "totp_key", "audit_key" };

	return names[kind];
}

static bool parse_name(const char *name, struct versioned_key *key)
{
	const char *last = strrchr(name, '_');
	size_t digits = last ? strspn(last + 1, "0123456789") : 0;

	if (digits == 0 || digits > VERSION_DIGITS || last[1] == '0' || last[1 + digits])
		return false;
	key->version = (uint32_t)strtoul(last + 1, NULL, 10);
	for (key->kind = 0; key->kind < SECRET_KINDS; key->kind++)
		if (slice_eq_str(SLICE_OF(name, (size_t)(last - name)),
				 secret_kind_name(key->kind)))
			return true;
	return false;
}

bool keyring_parse(const json_t *json, struct keyring *out, struct err *err)
{
	const char *name;
	json_t *value;

	if (!json_is_object(json) || json_object_size(json) == 0 ||
	    json_object_size(json) > KEYRING_MAX)
		return err_set(err, ERR_INVALID, "expected a JSON object of 1 to %d secrets",
			       KEYRING_MAX);
	out->n = 0;
	json_object_foreach((json_t *)json, name, value)
	{
		struct versioned_key *key = &out->keys[out->n++];

		if (!parse_name(name, key))
			return err_set(err, ERR_INVALID,
				       "unknown secret \"%s\"; expected pepper_N, totp_key_N or "
				       "audit_key_N, with N from 1",
				       excerpt(slice_str(name)).text);
		if (json_string_length(value) < SECRET_MIN)
			return err_set(err, ERR_INVALID,
				       "%s must be a string of at least %d characters", name,
				       SECRET_MIN);
		key->key = digest_of(json_slice(value));
	}
	return true;
}

const struct versioned_key *keyring_find(const struct keyring *ring, enum secret_kind kind,
					 uint32_t version)
{
	for (size_t i = 0; i < ring->n; i++)
		if (ring->keys[i].kind == kind && ring->keys[i].version == version)
			return &ring->keys[i];
	return NULL;
}

const struct versioned_key *keyring_current(const struct keyring *ring, enum secret_kind kind)
{
	const struct versioned_key *best = NULL;

	for (size_t i = 0; i < ring->n; i++)
		if (ring->keys[i].kind == kind && (!best || ring->keys[i].version > best->version))
			best = &ring->keys[i];
	return best;
}

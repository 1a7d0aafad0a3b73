#include "service/access/second_factor.h"

#include "auth/totp.h"
#include "model/multibase.h"

#define ATTEMPTS       5
#define LOCK_US        (5 * US_PER_MIN)
#define ENROLMENT_US   US_PER_H
#define RECOVERY_BYTES 12

struct attempt {
	struct access *access;
	struct arena *mem;
	struct slice code;
	const char **recovery; /* not NULL: confirms an enrolment */
	enum code_result result;
	struct err *err;
	bool failed;
};

static struct doc_name totp_name(struct slice subject)
{
	return (struct doc_name){ DOCUMENT_TOTP, subject, SLICE_LIT("totp") };
}

static int64_t number(const json_t *body, const char *name)
{
	return json_integer_value(json_object_get(body, name));
}

static void set_number(json_t *body, const char *name, int64_t value)
{
	json_object_set_new(body, name, json_integer(value));
}

static bool is_enabled(const json_t *body)
{
	return json_is_true(json_object_get(body, "enabled"));
}

/* Version 0 is derived from the store's own pepper. */
static struct digest sealing_key(struct access *access, const struct versioned_key *key)
{
	return key->version ? key->key : keys_derive(access->options.keys, "totp");
}

static void store_secret(struct access *access, json_t *body, struct slice secret,
			 struct arena *mem)
{
	const struct versioned_key current =
		secrets_current(access->options.secrets, SECRET_TOTP_KEY);
	const struct digest key = sealing_key(access, &current);

	json_object_set_new(body, "secret",
			    json_string(seal(&key, secret, access->options.rand, mem)));
	set_number(body, "key_version", current.version);
}

/* *out is empty if its key was retired; the recovery codes still work then. */
static bool load_secret(struct attempt *a, const json_t *body, struct slice *out)
{
	uint32_t version = (uint32_t)number(body, "key_version");
	struct versioned_key found = { 0 };
	struct digest key;

	if (version &&
	    !secrets_find(a->access->options.secrets, SECRET_TOTP_KEY, version, &found, a->err))
		return false;
	key = sealing_key(a->access, &found);
	if (!unseal(&key, json_slice(json_object_get(body, "secret")), a->mem, out))
		*out = (struct slice){ 0 };
	return true;
}

static const char *recovery_hash(struct slice code, struct arena *mem)
{
	const struct digest hash = digest_of(code);

	return hex_text(digest_slice(&hash), mem);
}

static void enable(struct attempt *a, struct doc_edit *edit)
{
	json_t *hashes = json_object();

	for (size_t i = 0; i < RECOVERY_CODES; i++) {
		a->recovery[i] = hex_random(a->access->options.rand, RECOVERY_BYTES, a->mem);
		json_object_set_new(hashes, recovery_hash(slice_str(a->recovery[i]), a->mem),
				    json_true());
	}
	json_object_set_new(edit->body, "recovery", hashes);
	json_object_set_new(edit->body, "enabled", json_true());
	edit->expires_at = 0;
}

static bool use_code(struct attempt *a, json_t *body, struct slice secret, int64_t now)
{
	int64_t step = secret.len ? totp_match(secret, a->code, now, number(body, "last_step")) : 0;

	if (step == 0)
		return json_object_del(json_object_get(body, "recovery"),
				       recovery_hash(a->code, a->mem)) == 0;
	set_number(body, "last_step", step);
	store_secret(a->access, body, secret, a->mem);
	return true;
}

static enum doc_step try_code(void *ctx, struct doc_edit *edit)
{
	struct attempt *a = ctx;
	int64_t now = clock_wall_us(a->access->options.clock), failures;
	struct slice secret;

	a->result = CODE_NOT_ENABLED;
	if (!edit->exists || is_enabled(edit->body) == (a->recovery != NULL))
		return DOC_KEEP;
	a->result = now < number(edit->body, "locked_until") ? CODE_LOCKED : CODE_WRONG;
	if (a->result == CODE_LOCKED || a->code.len == 0)
		return DOC_KEEP;
	a->failed = !load_secret(a, edit->body, &secret);
	if (a->failed)
		return DOC_KEEP;
	if (use_code(a, edit->body, secret, now))
		a->result = CODE_ACCEPTED;
	failures = a->result == CODE_ACCEPTED ? 0 : number(edit->body, "failures") + 1;
	set_number(edit->body, "failures", failures);
	if (failures >= ATTEMPTS) /* until a valid code, each further one locks again */
		set_number(edit->body, "locked_until", now + LOCK_US);
	if (a->result == CODE_ACCEPTED && a->recovery)
		enable(a, edit);
	return DOC_PUT;
}

static bool run_attempt(struct attempt *a, struct slice subject, enum code_result *out)
{
	if (!documents_edit(&a->access->docs, totp_name(subject), try_code, a, a->err) || a->failed)
		return false;
	*out = a->result;
	return true;
}

bool second_factor_confirm(struct access *access, struct slice subject, struct slice code,
			   struct arena *mem, const char *recovery[RECOVERY_CODES],
			   enum code_result *out, struct err *err)
{
	struct attempt attempt = { access, mem, code, recovery, .err = err };

	return run_attempt(&attempt, subject, out);
}

bool second_factor_check(struct access *access, struct slice subject, struct slice code,
			 enum code_result *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct attempt attempt = { access, mem, code, .err = err };

	return run_attempt(&attempt, subject, out);
}

bool second_factor_enabled(struct access *access, struct slice subject, bool *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(&access->docs, totp_name(subject), &body, err))
		return false;
	*out = is_enabled(body);
	return true;
}

struct enrolment {
	struct access *access;
	struct arena *mem;
	uint8_t secret[TOTP_SECRET_LEN];
	bool started;
};

static enum doc_step start_enrolment(void *ctx, struct doc_edit *edit)
{
	struct enrolment *e = ctx;

	e->started = !is_enabled(edit->body);
	if (!e->started)
		return DOC_KEEP;
	json_object_clear(edit->body);
	store_secret(e->access, edit->body, SLICE_OF(e->secret, TOTP_SECRET_LEN), e->mem);
	edit->expires_at = clock_wall_us(e->access->options.clock) + ENROLMENT_US;
	return DOC_PUT;
}

bool second_factor_enrol(struct access *access, struct slice subject, struct arena *mem,
			 const char **secret, struct err *err)
{
	struct enrolment enrolment = { access, mem };
	char *text = arena_alloc(mem, MULTIBASE_DIGITS_MAX + 1);

	rand_fill(access->options.rand, enrolment.secret, TOTP_SECRET_LEN);
	if (!documents_edit(&access->docs, totp_name(subject), start_enrolment, &enrolment, err))
		return false;
	multibase_encode_digits('B', SLICE_OF(enrolment.secret, TOTP_SECRET_LEN), text);
	*secret = enrolment.started ? text : NULL;
	return true;
}

bool second_factor_remove(struct access *access, struct slice subject, bool *found, struct err *err)
{
	return documents_delete(&access->docs, totp_name(subject), found, err);
}

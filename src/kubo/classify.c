#include "kubo/classify.h"

#include <stddef.h>
#include <string.h>

#include "kubo/kubo.h"

/* Kubo answers nearly every failure with 500 and code 0, so the words decide.  The
 * first row whose words occur in the message counts: narrow ones stand first. */
static const struct {
	const char *words;
	enum kubo_outcome outcome;
} texts[] = {
	{ "no space left on device", KUBO_DISK_FULL },
	{ "disk quota exceeded", KUBO_DISK_FULL },
	{ "not enough space", KUBO_DISK_FULL },

	{ "hash mismatch", KUBO_CORRUPT },
	{ "different hash than requested", KUBO_CORRUPT }, /* with Datastore.HashOnRead */

	{ "not pinned or pinned indirectly", KUBO_NOT_PINNED },    /* pin/rm */
	{ "is not pinned", KUBO_NOT_PINNED },                      /* pin/ls, js-ipfs' pin/rm */
	{ "cid was not recursively pinned", KUBO_NOT_PINNED },     /* pin/update from */
	{ "is pinned indirectly", KUBO_NOT_PINNED },               /* pin/rm before 0.5 */
	{ "already pinned recursively", KUBO_ALREADY_PINNED },     /* direct over recursive */
	{ "was already recursively pinned", KUBO_ALREADY_PINNED }, /* pin/update to */
	{ "is pinned recursively", KUBO_ALREADY_PINNED },
	{ "already has entry by that name", KUBO_ALREADY_PINNED }, /* files/cp */

	{ "RPC Access Denied", KUBO_DENIED },

	{ "not found locally (offline)", KUBO_NOT_LOCAL },
	{ "could not find", KUBO_NOT_LOCAL },
	{ "block not found", KUBO_NOT_LOCAL },
	{ "merkledag: not found", KUBO_NOT_LOCAL },

	{ "context deadline exceeded", KUBO_TIMED_OUT },
	{ "request timed out", KUBO_TIMED_OUT },
	/* We hang up when we cancel, so this one comes from the daemon going down. */
	{ "context canceled", KUBO_RESTARTING },
	{ "promise channel was closed", KUBO_RESTARTING },
	{ "datastore closed", KUBO_RESTARTING },
	{ "leveldb: closed", KUBO_RESTARTING },
	{ "pebble: closed", KUBO_RESTARTING },
	{ "pinner closed", KUBO_RESTARTING },
	{ "is closed", KUBO_RESTARTING },
	{ "someone else has the lock", KUBO_RESTARTING },
	{ "in offline mode", KUBO_RESTARTING },

	/* swarm/connect: the other peer */
	{ "dial to self attempted", KUBO_BAD_REQUEST },
	{ "failed to dial", KUBO_UNREACHABLE },
	{ "all dials failed", KUBO_UNREACHABLE },
	{ "dial backoff", KUBO_UNREACHABLE },
	{ "no good addresses", KUBO_UNREACHABLE },
	{ "no addresses", KUBO_UNREACHABLE },
	{ "gater disallows", KUBO_DENIED },

	{ "invalid path", KUBO_BAD_REQUEST },
	{ "invalid cid", KUBO_BAD_REQUEST },
	{ "invalid CID", KUBO_BAD_REQUEST },
	{ "path does not have enough components", KUBO_BAD_REQUEST },
	{ "selected encoding not supported", KUBO_BAD_REQUEST },
	{ "found no ipfs peers at", KUBO_BAD_REQUEST }, /* an address without /p2p/ */
	{ "invalid peer address", KUBO_BAD_REQUEST },
	{ "failed to parse multiaddr", KUBO_BAD_REQUEST },
	{ "invalid multiaddr", KUBO_BAD_REQUEST },
	{ "hash functions not allowed", KUBO_BAD_REQUEST },
	{ "digest", KUBO_BAD_REQUEST }, /* too small or too large */
	{ "no decoder registered", KUBO_BAD_REQUEST },
	{ "unrecognized object type", KUBO_BAD_REQUEST },
	{ "pin name", KUBO_BAD_REQUEST },
	{ "argument \"", KUBO_BAD_REQUEST },
	{ "api version mismatch", KUBO_BAD_REQUEST },
	{ "unknown command", KUBO_BAD_REQUEST },
};

/* When no words are known, as from a proxy in front. */
static const struct {
	int status;
	enum kubo_outcome outcome;
} statuses[] = {
	{ 400, KUBO_BAD_REQUEST }, { 401, KUBO_DENIED },      { 403, KUBO_DENIED },
	{ 404, KUBO_BAD_REQUEST }, { 405, KUBO_BAD_REQUEST }, { 407, KUBO_DENIED },
	{ 408, KUBO_TIMED_OUT },   { 411, KUBO_BAD_REQUEST }, { 413, KUBO_BAD_REQUEST },
	{ 414, KUBO_BAD_REQUEST }, { 431, KUBO_BAD_REQUEST }, { 502, KUBO_RESTARTING },
	{ 503, KUBO_RESTARTING },  { 504, KUBO_TIMED_OUT },   { 507, KUBO_DISK_FULL },
};

const char *classify_deciding_words(struct slice message)
{
	for (size_t i = 0; i < ARRAY_LEN(texts) && message.len > 0; i++) {
		if (memmem(message.ptr, message.len, texts[i].words, strlen(texts[i].words)))
			return texts[i].words;
	}
	return NULL;
}

enum kubo_outcome kubo_classify(int http_status, const char *message)
{
	/* A refusal is one whatever else its page says. */
	if (http_status == 401 || http_status == 403)
		return KUBO_DENIED;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		if (strstr(message, texts[i].words))
			return texts[i].outcome;
	}
	for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
		if (http_status == statuses[i].status)
			return statuses[i].outcome;
	}
	return KUBO_UNKNOWN;
}

bool kubo_path_is_absent(const struct err *err)
{
	static const char *const phrases[] = {
		"no link named", "wrong kind", "key not found", "no such field", "invalid segment",
	};

	for (size_t i = 0; err->code == ERR_INVALID && i < ARRAY_LEN(phrases); i++)
		if (strstr(err->text, phrases[i]))
			return true;
	return false;
}

bool kubo_shows_damage(const struct err *err)
{
	const enum kubo_outcome outcome = kubo_classify(500, err->text);

	if (err->code != ERR_INVALID)
		return err->code == ERR_CORRUPT;
	return outcome == KUBO_CORRUPT || outcome == KUBO_NOT_LOCAL;
}

bool kubo_export_has_panicked(const char *text)
{
	return strstr(text, "internal error during CAR export") != NULL;
}

bool kubo_name_is_unresolved(const struct err *err)
{
	return strstr(err->text, "could not resolve name") && !kubo_path_is_absent(err);
}

/* Kubo divides by the DAG's size, and cannot encode the result. */
bool kubo_dag_is_empty(const struct err *err)
{
	return strstr(err->text, "unsupported value: NaN") != NULL;
}

/* Protobuf's errors begin with "proto:", and then a space of either kind. */
bool kubo_is_not_unixfs(const struct err *err)
{
	return strstr(err->text, "proto:") != NULL;
}

bool kubo_status_is_refusal(long status)
{
	static const long refusals[] = { 401, 403, 404, 405, 407, 411, 413, 414, 431 };

	for (size_t i = 0; i < ARRAY_LEN(refusals); i++)
		if (status == refusals[i])
			return true;
	return false;
}

bool kubo_refusal_is_its_own(const char *text)
{
	return strstr(text, "RPC Access Denied") || strstr(text, "404 page not found") ||
	       strstr(text, "403 - Forbidden");
}

bool kubo_setting_is_absent(const struct err *err)
{
	return err->code == ERR_INVALID && strstr(err->text, "failed to get config value") &&
	       strstr(err->text, "not found");
}

bool kubo_providing_is_off(const struct err *err)
{
	return err->code == ERR_INVALID && strstr(err->text, "NoopProvider");
}

/* "connect ID failure: failed to dial: failed to dial ID: no good addresses" */
struct slice kubo_dial_reason(struct slice message)
{
	struct slice rest = message;

	if (!slice_starts_with(message, "connect "))
		return message;
	do {
		slice_cut(&rest, ':');
		if (!slice_starts_with(rest, " "))
			return message;
		slice_cut(&rest, ' ');
	} while (slice_starts_with(rest, "failed to dial"));
	return rest;
}

struct slice kubo_undecodable_block(const char *message)
{
	static const char start[] = "could not retrieve links for ";
	struct slice rest;

	if (!slice_starts_with(slice_str(message), start) ||
	    kubo_classify(500, message) == KUBO_NOT_LOCAL)
		return SLICE_LIT("");
	rest = slice_str(message + strlen(start));
	return slice_cut(&rest, ':');
}

struct slice kubo_pin_above(const char *message)
{
	static const char words[] = "pinned via ";
	const char *found = strstr(message, words);

	return slice_str(found ? found + strlen(words) : "");
}

bool kubo_error_is_ordinary(const char *text)
{
	static const char *const phrases[] = { "routing: not found",
					       "routing: operation or key not supported",
					       "must be run in online mode", "record is expired" };
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(phrases); i++)
		if (strstr(text, phrases[i]))
			return true;
	err_set(&err, ERR_INVALID, "%s", text);
	return kubo_path_is_absent(&err) || kubo_name_is_unresolved(&err) ||
	       kubo_dag_is_empty(&err);
}

bool kubo_is_file_error(const char *text)
{
	static const char *const phrases[] = { ": permission denied", ": operation not permitted",
					       ": read-only file system", ": input/output error",
					       ": too many open files" };

	for (size_t i = 0; i < ARRAY_LEN(phrases); i++)
		if (strstr(text, phrases[i]))
			return true;
	return false;
}

bool kubo_is_blocked(const char *text)
{
	return strstr(text, "is blocked and cannot be provided") != NULL;
}

bool kubo_verify_has_ended(const char *text)
{
	return slice_starts_with(slice_str(text), "verify complete") &&
	       !strstr(text, "failed to remove");
}

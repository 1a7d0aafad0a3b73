#include "service/deny.h"

#include <openssl/sha.h>

#include "base/log.h"
#include "model/excerpt.h"
#include "model/multibase.h"
#include "service/number_setting.h"

#define CHANGES SLICE_LIT("deny.changes")
#define HASHED  SLICE_LIT("deny.hashed") /* set before the first hashed rule is added */

void deny_digest(const struct cid *cid, uint8_t out[DENY_DIGEST_LEN])
{
	struct slice multihash = cid_multihash(cid);

	SHA256(multihash.ptr, multihash.len, out);
}

/* The text that a legacy rule hashes; returns its length. */
static size_t legacy_text(const struct cid *cid, char text[CID_TEXT_MAX])
{
	struct cid v1 = *cid;
	size_t len;

	if (cid_version(cid) == 0) {
		v1 = (struct cid){ .len = (uint8_t)(cid->len + 2), .bytes = { 1, CODEC_DAG_PB } };
		memcpy(v1.bytes + 2, cid->bytes, cid->len);
	}
	len = cid_text(&v1, 'b', text);
	text[len] = '/';
	return len + 1;
}

struct deny_key deny_key_of(const struct cid *cid, enum deny_kind kind)
{
	struct deny_key key = { .len = 1 + DENY_DIGEST_LEN, .bytes = { (uint8_t)kind } };
	char text[MULTIBASE_DIGITS_MAX + 1];
	size_t len;

	if (kind == DENY_MULTIHASH) {
		key.len = DENY_DIGEST_LEN;
		deny_digest(cid, key.bytes);
		return key;
	}
	len = kind == DENY_LEGACY ? legacy_text(cid, text)
				  : multibase_encode_digits('z', cid_multihash(cid), text);
	SHA256((const uint8_t *)text, len, key.bytes + 1);
	return key;
}

bool deny_find_in(struct store *store, struct deny_batch *batch, const struct cid *cid,
		  struct arena *mem, const struct deny **out, struct err *err)
{
	const void *found = NULL;
	bool used;

	*out = NULL;
	if (!store_deny_list_used(store, &used, err))
		return false;
	if (!used)
		return true;
	if (!batch->known) {
		struct number_setting hashed;

		if (!number_setting_read(store, HASHED, mem, &hashed, err))
			return false;
		*batch = (struct deny_batch){ .known = true, .hashed = hashed.row != NULL };
	}
	for (int kind = 0; !found && kind < (batch->hashed ? DENY_KINDS : 1); kind++) {
		const struct deny_key key = deny_key_of(cid, (enum deny_kind)kind);

		if (!store_row(store, TABLE_DENY_LIST,
			       &(struct deny){ .digest = deny_key_slice(&key) }, mem, &found, err))
			return false;
	}
	*out = found;
	return true;
}

bool deny_find(struct store *store, const struct cid *cid, struct arena *mem,
	       const struct deny **out, struct err *err)
{
	return deny_find_in(store, &(struct deny_batch){ 0 }, cid, mem, out, err);
}

bool deny_has_name(struct store *store, const struct ipns_name *name, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct deny *entry = NULL;
	struct cid cid;

	if (name->is_key && !(cid_parse(slice_str(name->text), &cid, NULL, err) &&
			      deny_find(store, &cid, mem, &entry, err)))
		return false;
	*out = entry != NULL;
	return true;
}

bool deny_parse_target(struct slice text, struct cid *out, struct err *err)
{
	struct ipns_name name;

	if (cid_parse(text, out, NULL, err))
		return true;
	if (!ipns_name_parse(text, &name, &(struct err){ 0 }))
		return slice_starts_with(text, "/ipns/") &&
		       err_set(err, ERR_INVALID,
			       "\"%s\" is not a whole IPNS name; pass only the key",
			       excerpt(text).text);
	if (name.is_key)
		return cid_parse(slice_str(name.text), out, NULL, err);
	return err_set(err, ERR_INVALID,
		       "\"%s\" is neither a CID nor an IPNS key; for a domain, deny what its "
		       "DNSLink record names",
		       excerpt(text).text);
}

/* Entries may be older than the counter: the first change that is counted is the second. */
bool deny_changes(struct store *store, uint64_t *n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting counted;
	const void **entries;
	size_t n_entries = 0;

	if (!number_setting_read(store, CHANGES, mem, &counted, err) ||
	    (!counted.row &&
	     !store_rows(store, TABLE_DENY_LIST, NULL, 1, mem, &entries, &n_entries, err)))
		return false;
	*n = counted.row ? counted.n : n_entries;
	return true;
}

/* After the entry: who sees the count reads the entry. */
static bool count_change(struct store *store, struct arena *mem, struct err *err)
{
	bool done = false;

	while (!done) {
		struct number_setting was;

		if (!number_setting_read(store, CHANGES, mem, &was, err) ||
		    !number_setting_swap(store, CHANGES, &was, was.row ? was.n + 1 : 2, &done, err))
			return false;
	}
	return true;
}

static bool announce_hashed(struct store *store, const struct deny *rows, size_t n,
			    struct arena *mem, struct err *err)
{
	struct number_setting was;
	bool any = false, done; /* a lost race means that another writer has set it */

	for (size_t i = 0; i < n; i++)
		any |= rows[i].digest.len > DENY_DIGEST_LEN;
	return !any || (number_setting_read(store, HASHED, mem, &was, err) &&
			(was.row || number_setting_swap(store, HASHED, &was, 1, &done, err)));
}

static bool put_entry(struct store *store, const struct deny *row, struct arena *mem, size_t *added,
		      struct err *err)
{
	const void *found = NULL;
	bool done = false;

	while (!done)
		if (!store_row(store, TABLE_DENY_LIST, row, mem, &found, err) ||
		    !store_swap_row(store, TABLE_DENY_LIST, found, row, &done, err))
			return false;
	*added += found == NULL;
	return true;
}

bool deny_add_all(struct store *store, const struct deny *rows, size_t n, struct arena *mem,
		  size_t *added, struct err *err)
{
	*added = 0;
	if (!announce_hashed(store, rows, n, mem, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!put_entry(store, &rows[i], mem, added, err))
			return false;
	return count_change(store, mem, err);
}

bool deny_add(struct store *store, const struct deny *row, struct arena *mem, bool *added,
	      struct err *err)
{
	size_t n;
	bool ok = deny_add_all(store, row, 1, mem, &n, err);

	*added = n > 0;
	return ok;
}

bool deny_remove(struct store *store, struct slice digest, struct arena *mem, bool *removed,
		 struct err *err)
{
	struct deny key = { .digest = digest };
	const void *found;
	bool done = false;

	while (!done) {
		if (!store_row(store, TABLE_DENY_LIST, &key, mem, &found, err))
			return false;
		*removed = found != NULL;
		if (!found)
			return true;
		if (!store_swap_row(store, TABLE_DENY_LIST, found, NULL, &done, err))
			return false;
	}
	/* The entry has gone, and a repetition would find none.  Not told, workers find out by
	 * themselves when they try again. */
	if (!count_change(store, mem, err))
		log_err(LOG_WARN, err, "cannot notify workers of the deny list change");
	return true;
}

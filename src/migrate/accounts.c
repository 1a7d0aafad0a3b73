#include "migrate/accounts.h"

#include "model/time_text.h"
#include "service/keys.h"
#include "store/schema.h"

static bool is_time(int64_t us)
{
	return us >= 0 && us < TIME_TEXT_END;
}

static bool check_owner(const struct owner_row *o, struct err *err)
{
	if (!owner_valid(o->owner))
		return err_set(err, ERR_INVALID, "The owner has an invalid name.");
	return ((pin_replicas_ok(o->rf_min, o->rf_max) || (o->rf_min == 0 && o->rf_max == 0)) &&
		is_time(o->ttl_us) && is_time(o->ttl_max_us) && is_time(o->updated_at)) ||
	       err_set(err, ERR_INVALID,
		       "An imported owner has an invalid default replica count or time to live.");
}

static bool check_key(const struct api_key *k, struct err *err)
{
	return (owner_valid(k->owner) && k->key_id.len == API_KEY_ID_LEN &&
		k->name.len <= KEYS_NAME_MAX &&
		(k->hash.len == KEYS_PORTABLE_HASH_LEN || keys_pepper_version(k->hash) > 0) &&
		k->scopes != 0 && is_time(k->created_at) && is_time(k->expires_at) &&
		is_time(k->revoked_at) && is_time(k->prev_until)) ||
	       err_set(err, ERR_INVALID,
		       "An imported API key has an invalid id, owner, name, hash, scope or time.");
}

bool accounts_read_row(const json_t *object, enum table table, struct arena *mem, const void **out,
		       struct err *err)
{
	void *row;

	if (!row_json_read(object, table, mem, &row, err))
		return false;
	*out = row;
	return table == TABLE_OWNERS ? check_owner(row, err) : check_key(row, err);
}

const char *account_state_name(unsigned state)
{
	static const char *const names[] = { [ACCOUNT_MISSING] = "missing",
					     [ACCOUNT_SAME] = "same",
					     [ACCOUNT_DIFFERENT] = "different" };

	return state < ARRAY_LEN(names) ? names[state] : NULL;
}

static bool same_settings(const struct owner_row *a, struct owner_row b)
{
	b.updated_at = a->updated_at;
	return row_eq(TABLE_OWNERS, a, &b);
}

static enum account_state owner_state(const struct owner_row *has, const struct owner_row *wanted)
{
	const struct owner_row blank = { .owner = wanted->owner };

	if (!has)
		return ACCOUNT_MISSING;
	if (same_settings(has, *wanted) || same_settings(wanted, blank))
		return ACCOUNT_SAME;
	return same_settings(has, blank) ? ACCOUNT_MISSING : ACCOUNT_DIFFERENT;
}

static enum account_state key_state(const struct api_key *has, struct api_key wanted)
{
	if (!has)
		return ACCOUNT_MISSING;
	if (row_eq(TABLE_API_KEYS, has, &wanted))
		return ACCOUNT_SAME;
	wanted.revoked_at = 0;
	return row_eq(TABLE_API_KEYS, has, &wanted) ? ACCOUNT_MISSING : ACCOUNT_DIFFERENT;
}

bool accounts_put(struct store *store, enum table table, const void *row, bool write,
		  enum account_state *was, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void *has;
	bool done = true;

	if (!store_row(store, table, row, mem, &has, err))
		return false;
	*was = table == TABLE_OWNERS ? owner_state(has, row)
				     : key_state(has, *(const struct api_key *)row);
	if (write && *was == ACCOUNT_MISSING && !store_swap_row(store, table, has, row, &done, err))
		return false;
	if (!done)
		*was = ACCOUNT_DIFFERENT;
	return true;
}

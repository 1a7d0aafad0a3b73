#include "migrate/accounts.h"

#include "migrate/wire.h"
#include "model/time_text.h"
#include "service/keys.h"
#include "store/schema.h"

#define LIST_MAX 1000

/* Unsigned 64-bit columns travel as the signed number with the same bits. */
static int64_t get_number(enum column_kind kind, const void *at)
{
	if (kind == COLUMN_BOOL || kind == COLUMN_U8)
		return *(const uint8_t *)at;
	if (kind == COLUMN_U32)
		return *(const uint32_t *)at;
	return kind == COLUMN_I32 ? *(const int32_t *)at : *(const int64_t *)at;
}

/* Returns false if the column cannot hold `n`. */
static bool set_number(enum column_kind kind, void *at, int64_t n)
{
	if (kind == COLUMN_BOOL)
		*(bool *)at = n != 0;
	else if (kind == COLUMN_U8)
		*(uint8_t *)at = (uint8_t)n;
	else if (kind == COLUMN_U32 || kind == COLUMN_I32)
		*(uint32_t *)at = (uint32_t)n;
	else
		*(int64_t *)at = n;
	return get_number(kind, at) == n;
}

void accounts_write_row(struct json_writer *w, enum table table, const void *row)
{
	const struct table_schema *schema = table_schema(table);

	json_begin_object(w);
	for (const struct column *c = schema->columns; c < schema->columns + schema->n_columns;
	     c++) {
		const void *at = (const char *)row + c->offset;

		if (c->kind == COLUMN_BYTES)
			wire_write_bytes(w, c->name, *(const struct slice *)at);
		else if (c->kind == COLUMN_TEXT)
			json_key_str(w, c->name, *(const struct slice *)at);
		else if (c->kind == COLUMN_LIST)
			wire_write_list(w, c->name, *(const struct slice_list *)at);
		else
			json_key_i64(w, c->name, get_number(c->kind, at));
	}
	json_end_object(w);
}

static bool read_column(const struct column *c, const json_t *value, void *at, struct arena *mem,
			struct err *err)
{
	struct slice_list *list = at;

	if (c->kind == COLUMN_LIST && json_is_array(value))
		return json_strings(value, c->name, LIST_MAX, mem, &list->at, &list->n, err);
	if (c->kind == COLUMN_BYTES && json_is_string(value))
		return wire_read_bytes(json_slice(value), c->name, mem, at, err);
	if (c->kind == COLUMN_TEXT && json_is_string(value)) {
		*(struct slice *)at = json_slice(value);
		return true;
	}
	return (c->kind <= COLUMN_I64 && json_is_integer(value) &&
		set_number(c->kind, at, json_integer_value(value))) ||
	       err_set(err, ERR_INVALID, "%s must be a value of type %s.", c->name,
		       column_kind_name(c->kind));
}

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
	const struct table_schema *schema = table_schema(table);
	void *row = arena_alloc(mem, schema->row_size);

	for (const struct column *c = schema->columns; c < schema->columns + schema->n_columns;
	     c++) {
		const json_t *value = json_object_get(object, c->name);

		if (value && !read_column(c, value, (char *)row + c->offset, mem, err))
			return false;
	}
	if (table == TABLE_OWNERS ? !check_owner(row, err) : !check_key(row, err))
		return false;
	*out = row_copy(table, row, mem);
	return true;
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

#include "service/pins/pin_ask.h"

#include <openssl/sha.h>
#include <stdlib.h>

#include "base/buf.h"
#include "model/duration.h"
#include "model/excerpt.h"
#include "model/multiaddr.h"
#include "model/origin_url.h"
#include "model/time_text.h"
#include "model/utf8.h"

#define RESERVED   "pinfold."
#define TTL_MAX_US (INT64_C(100) * 366 * US_PER_DAY)
#define EXPIRY_MAX (TIME_TEXT_END - 1)

/* The settings that a fingerprint has always included, whether they are given or not. */
#define ALWAYS_IN_FINGERPRINT                                                            \
	(SETTING_NAME | SETTING_META | SETTING_TAGS | SETTING_ZONES | SETTING_REPLICAS | \
	 SETTING_PRIORITY | SETTING_EXPIRY)

static int compare_slices(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

static int compare_pairs(const void *a, const void *b)
{
	return slice_cmp(((const struct pair *)a)->key, ((const struct pair *)b)->key);
}

static bool check_text(const struct pin_setting *s, struct slice text, struct err *err)
{
	size_t points;

	if (!utf8_check(text, &points, err))
		return err_wrap(err, "%s", s->name);
	if (points > (size_t)s->max)
		return err_set(err, ERR_INVALID, "%s has %zu characters; at most %d are allowed",
			       s->name, points, s->max);
	return true;
}

/* Tags and zones: short words without control characters and commas. */
static bool check_word(struct slice word, const char *field, struct err *err)
{
	if (!utf8_check(word, NULL, err))
		return err_wrap(err, "%s", field);
	if (word.len == 0 || word.len > PIN_TAG_MAX)
		return err_set(err, ERR_INVALID,
			       "%s contains \"%s\"; each entry must have 1 to %d bytes", field,
			       excerpt(word).text, PIN_TAG_MAX);
	for (size_t i = 0; i < word.len; i++) {
		if (word.ptr[i] < 0x20 || word.ptr[i] == 0x7f || word.ptr[i] == ',')
			return err_set(
				err, ERR_INVALID,
				"%s contains \"%s\"; commas and control characters are not allowed",
				field, excerpt(word).text);
	}
	return true;
}

/* A sorted copy without repetitions. */
static bool check_words(struct slice_list in, const char *field, size_t max, struct arena *mem,
			struct slice_list *out, struct err *err)
{
	size_t n = 0;

	for (size_t i = 0; i < in.n; i++) {
		if (!check_word(in.at[i], field, err))
			return false;
	}
	*out = slice_list_copy(mem, in);
	if (out->n > 1)
		qsort(out->at, out->n, sizeof(*out->at), compare_slices);
	for (size_t i = 0; i < out->n; i++) {
		if (i == 0 || slice_cmp(out->at[i], out->at[n - 1]) != 0)
			out->at[n++] = out->at[i];
	}
	out->n = n;
	if (n > max)
		return err_set(err, ERR_INVALID, "%s has %zu entries; at most %zu are allowed",
			       field, n, max);
	return true;
}

static bool check_origins(struct slice_list in, struct arena *mem, struct slice_list *out,
			  struct err *err)
{
	struct multiaddr addrs[PIN_ORIGINS_MAX];

	if (in.n > PIN_ORIGINS_MAX)
		return err_set(err, ERR_INVALID, "origins has %zu entries; at most %d are allowed",
			       in.n, PIN_ORIGINS_MAX);
	for (size_t i = 0; i < in.n; i++) {
		struct multiaddr *addr = &addrs[i];
		struct peer_id peer;

		addr->len = 0;
		if (origin_url_check(in.at[i], &(struct err){ 0 }))
			continue;
		if (!multiaddr_parse(in.at[i], addr, err))
			return err_wrap(err, "origins[%zu]", i);
		if (!multiaddr_peer(addr, &peer))
			return err_set(err, ERR_INVALID,
				       "origins[%zu] is \"%s\"; it must end in /p2p/<peer id>", i,
				       excerpt(in.at[i]).text);
		for (size_t j = 0; j < i; j++) {
			if (slice_eq(multiaddr_slice(addr), multiaddr_slice(&addrs[j])))
				return err_set(err, ERR_INVALID,
					       "origins[%zu] is \"%s\", which is a duplicate", i,
					       excerpt(in.at[i]).text);
		}
	}
	*out = slice_list_copy(mem, in);
	return true;
}

static bool check_allocations(struct slice_list in, struct arena *mem, struct slice_list *out,
			      struct err *err)
{
	if (in.n > PIN_REPLICAS_MAX)
		return err_set(err, ERR_INVALID,
			       "allocations has %zu entries; at most %d are allowed", in.n,
			       PIN_REPLICAS_MAX);
	for (size_t i = 0; i < in.n; i++) {
		struct peer_id peer;

		if (!peer_id_parse(in.at[i], &peer, err))
			return err_wrap(err, "allocations[%zu]", i);
	}
	*out = slice_list_copy(mem, in);
	return true;
}

static bool check_meta_size(struct pair_list in, struct err *err)
{
	size_t bytes = 0;

	if (in.n > PIN_META_MAX)
		return err_set(err, ERR_INVALID, "meta has %zu keys; at most %d are allowed", in.n,
			       PIN_META_MAX);
	for (size_t i = 0; i < in.n; i++)
		bytes += in.at[i].key.len + in.at[i].value.len;
	if (bytes > PIN_META_BYTES_MAX)
		return err_set(err, ERR_INVALID, "meta has %zu bytes; at most %d are allowed",
			       bytes, PIN_META_BYTES_MAX);
	return true;
}

static bool check_meta(struct pair_list in, struct arena *mem, struct pair_list *out,
		       struct err *err)
{
	if (!check_meta_size(in, err))
		return false;
	for (size_t i = 0; i < in.n; i++) {
		if (!utf8_check(in.at[i].key, NULL, err) || !utf8_check(in.at[i].value, NULL, err))
			return err_wrap(err, "meta");
	}
	*out = pair_list_copy(mem, in);
	if (out->n > 1)
		qsort(out->at, out->n, sizeof(*out->at), compare_pairs);
	for (size_t i = 1; i < out->n; i++) {
		if (slice_eq(out->at[i].key, out->at[i - 1].key))
			return err_set(err, ERR_INVALID, "meta has the key \"%s\" twice",
				       excerpt(out->at[i].key).text);
	}
	return true;
}

/* Decimal digits, at most 3, with an optional sign. */
static bool parse_small(struct slice text, int32_t *out)
{
	bool minus = text.len > 0 && text.ptr[0] == '-';
	int32_t n = 0;

	if (text.len == minus || text.len > 3U + minus)
		return false;
	for (size_t i = minus; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		n = 10 * n + (text.ptr[i] - '0');
	}
	*out = minus ? -n : n;
	return true;
}

/* ---- reserved keys of meta -------------------------------------------------------------- */

static bool meta_replicas(struct slice value, struct pin_ask *out, struct arena *mem UNUSED,
			  struct err *err UNUSED)
{
	const uint8_t *dash = value.len > 1 ? memchr(value.ptr + 1, '-', value.len - 1) : NULL;
	size_t head = dash ? (size_t)(dash - value.ptr) : value.len;

	if (slice_eq_str(value, "all")) {
		out->rf_min = out->rf_max = REPLICAS_EVERYWHERE;
		return true;
	}
	if (!parse_small(SLICE_OF(value.ptr, head), &out->rf_min))
		return false;
	out->rf_max = out->rf_min;
	if (dash && !parse_small(SLICE_OF(dash + 1, value.len - head - 1), &out->rf_max))
		return false;
	return pin_replicas_ok(out->rf_min, out->rf_max);
}

static bool meta_ttl(struct slice value, struct pin_ask *out, struct arena *mem UNUSED,
		     struct err *err)
{
	out->expires_at = 0;
	if (slice_eq_str(value, "never")) {
		out->ttl_us = 0;
		return true;
	}
	return duration_parse(value, &out->ttl_us, err) && out->ttl_us > 0 &&
	       out->ttl_us <= TTL_MAX_US;
}

static bool meta_tags(struct slice value, struct pin_ask *out, struct arena *mem, struct err *err)
{
	struct slice words[PIN_TAGS_MAX];
	struct slice_list list = { words, 0 };

	for (size_t i = 0, from = 0; i <= value.len; i++) {
		if (i < value.len && value.ptr[i] != ',')
			continue;
		if (list.n == PIN_TAGS_MAX)
			return false;
		list.at[list.n++] = SLICE_OF(value.ptr + from, i - from);
		from = i + 1;
	}
	return check_words(list, "meta", PIN_TAGS_MAX, mem, &out->tags, err);
}

static bool meta_priority(struct slice value, struct pin_ask *out, struct arena *mem UNUSED,
			  struct err *err UNUSED)
{
	return parse_small(value, &out->priority) && abs(out->priority) <= PIN_PRIORITY_MAX;
}

static bool meta_gateway(struct slice value, struct pin_ask *out UNUSED, struct arena *mem UNUSED,
			 struct err *err UNUSED)
{
	return slice_eq_str(value, "on") || slice_eq_str(value, "off");
}

static const struct reserved {
	const char *key;
	unsigned field;
	bool (*read)(struct slice value, struct pin_ask *out, struct arena *mem, struct err *err);
	const char *allowed;
} reserved[] = {
	{ RESERVED "replicas", ASK_REPLICAS, meta_replicas,
	  "a number from 1 to 100, a range such as \"2-3\", or \"all\"" },
	{ RESERVED "ttl", ASK_EXPIRY, meta_ttl, "a duration such as \"30d\", or \"never\"" },
	{ RESERVED "tags", ASK_TAGS, meta_tags, "up to 32 comma-separated tags of 1 to 64 bytes" },
	{ RESERVED "priority", ASK_PRIORITY, meta_priority, "a number from -100 to 100" },
	{ PIN_META_GATEWAY, 0, meta_gateway, "\"on\" or \"off\"" },
};

/* What a field says beside its key stays: pin_ask_apply() tells whether both may stand there. */
static bool read_reserved(const struct pair *pair, struct pin_ask *out, struct arena *mem,
			  struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
		const struct reserved *r = &reserved[i];
		struct pin_ask beside = *out;
		struct err why = { 0 };

		if (!slice_eq_str(pair->key, r->key))
			continue;
		if (!r->read(pair->value, out->given & r->field ? &beside : out, mem, &why))
			return err_set(err, ERR_INVALID, "meta.%s is \"%s\"; it must be %s", r->key,
				       excerpt(pair->value).text, r->allowed);
		out->in_meta |= r->field;
		return true;
	}
	return err_set(err, ERR_INVALID,
		       "meta.%s is unknown; the reserved keys are " RESERVED
		       " followed by replicas, ttl, tags, priority or gateway",
		       excerpt(pair->key).text);
}

static bool take_reserved(struct pin_ask *out, struct arena *mem, struct err *err)
{
	size_t len = sizeof(RESERVED) - 1;

	for (size_t i = 0; i < out->meta.n; i++) {
		const struct pair *pair = &out->meta.at[i];

		if (pair->key.len >= len && memcmp(pair->key.ptr, RESERVED, len) == 0 &&
		    !read_reserved(pair, out, mem, err))
			return false;
	}
	return true;
}

static bool said_before(const struct pin_ask *ask, const struct pin_settings *old, const char *key)
{
	const struct slice *was = pair_list_get(old->meta, slice_str(key));

	return was && slice_eq(*was, *pair_list_get(ask->meta, slice_str(key)));
}

/* The setting, other than the gateway, that a key of meta sets; 0 for any other key. */
static unsigned setting_of_key(struct slice key)
{
	for (size_t i = 0; i < ARRAY_LEN(reserved); i++)
		if (slice_eq_str(key, reserved[i].key))
			return reserved[i].field;
	return 0;
}

/* Meta is replaced whole, so clients send back what stands there: that asks for nothing. */
static bool give_reserved(struct pin_ask *ask, const struct pin_settings *old, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
		const struct reserved *r = &reserved[i];

		if (!(ask->in_meta & r->field) || (old && said_before(ask, old, r->key)))
			continue;
		if (ask->given & r->field)
			return err_set(err, ERR_INVALID,
				       "meta.%s sets the same option as a top-level field of the "
				       "request; set only one of them",
				       r->key);
		ask->given |= r->field;
	}
	if (!(ask->given & SETTING_META) || !pin_meta_gateway(ask->meta))
		return true;
	if (!old || !said_before(ask, old, PIN_META_GATEWAY))
		ask->given |= SETTING_GATEWAY;
	return true;
}

/* ---- the whole ------------------------------------------------------------------------- */

static bool check_numbers(const struct pin_ask *ask, struct err *err)
{
	if (ask->given & ASK_REPLICAS && !pin_replicas_ok(ask->rf_min, ask->rf_max))
		return err_set(err, ERR_INVALID,
			       "replicas are %d to %d; they must be 1 to %d with the minimum "
			       "first, or -1 for every node",
			       ask->rf_min, ask->rf_max, PIN_REPLICAS_MAX);
	if (ask->given & ASK_EXPIRY && (ask->ttl_us < 0 || ask->ttl_us > TTL_MAX_US ||
					ask->expires_at < 0 || ask->expires_at > EXPIRY_MAX))
		return err_set(err, ERR_INVALID,
			       "the expiry is out of range; it must be within 100 years");
	return true;
}

static bool check_cid(const struct pin_ask *ask, struct err *err)
{
	struct cid cid;

	return cid_decode(ask->cid, &cid, err) && cid_check_pinnable(&cid, err);
}

static bool check_key(struct slice key, struct err *err)
{
	if (key.len > IDEMPOTENCY_KEY_MAX)
		return err_set(err, ERR_INVALID,
			       "the idempotency key has %zu bytes; at most %d are allowed", key.len,
			       IDEMPOTENCY_KEY_MAX);
	for (size_t i = 0; i < key.len; i++) {
		if (key.ptr[i] < 0x20 || key.ptr[i] > 0x7e)
			return err_set(err, ERR_INVALID,
				       "the idempotency key is \"%s\"; it must be printable ASCII",
				       excerpt(key).text);
	}
	return true;
}

/* Checks one setting of `ask`, and replaces it with a canonical copy. */
static bool check_setting(const struct pin_setting *s, struct pin_ask *ask, bool creating,
			  struct arena *mem, struct err *err)
{
	const bool given = ask->given & s->bit;
	void *value = pin_setting_at(s, &ask->settings);
	const struct slice_list *list = value;
	const int32_t *number = value;
	struct slice *text = value;

	switch (s->kind) {
	case KIND_TEXT:
		*text = arena_copy(mem, *text);
		return check_text(s, *text, err);
	case KIND_PAIRS:
		return check_meta(*(struct pair_list *)value, mem, value, err);
	case KIND_WORDS:
		return check_words(*list, s->name, (size_t)s->max, mem, value, err);
	case KIND_ADDRESSES:
		if (given && list->n == 0)
			return err_set(err, ERR_INVALID, "%s is empty; a change needs at least one",
				       s->name);
		return !(given || creating) || check_origins(*list, mem, value, err);
	case KIND_NUMBER:
		if (given && abs(*number) > s->max)
			return err_set(err, ERR_INVALID, "%s is %d; it must be from -%d to %d",
				       s->name, *number, s->max, s->max);
		return true;
	case KIND_RANGE: /* these two in check_numbers() */
	case KIND_TIME:
	case KIND_SWITCH: /* with the reserved keys */
		break;
	}
	return true;
}

bool pin_ask_check(const struct pin_ask *ask, bool creating, struct arena *mem, struct pin_ask *out,
		   struct err *err)
{
	*out = *ask;
	if (creating && (!check_cid(ask, err) ||
			 !check_allocations(ask->allocations, mem, &out->allocations, err)))
		return false;
	if (!check_key(ask->key, err) || !check_numbers(ask, err))
		return false;
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (!check_setting(s, out, creating, mem, err))
			return false;
	}
	out->key = arena_copy(mem, ask->key);
	out->cid = arena_copy(mem, ask->cid);
	out->pin_proto = arena_copy(mem, ask->pin_proto);
	return take_reserved(out, mem, err);
}

static bool expiry_passed(int64_t expires_at, int64_t now_us, struct err *err)
{
	char expires[TIME_TEXT_MAX], now[TIME_TEXT_MAX];

	time_text_ms(expires_at, expires);
	time_text_ms(now_us, now);
	return err_set(err, ERR_INVALID,
		       "expires is %s, which is in the past; the server time is %s", expires, now);
}

static bool check_expiry(int64_t expires_at, const struct pin_ask_context *c, struct err *err)
{
	const int64_t earlier = c->from_us < c->now_us ? c->from_us : c->now_us;
	const int64_t most_us = c->owner->ttl_max_us;
	char most[DURATION_TEXT_MAX];

	if (expires_at && expires_at <= earlier)
		return expiry_passed(expires_at, c->now_us, err);
	duration_text(most_us, most);
	if (most_us && (expires_at == 0 || expires_at - c->from_us > most_us))
		return err_set(
			err, ERR_INVALID,
			"the expiry is too far ahead; this owner may keep pins for at most %s",
			most);
	return true;
}

int64_t pin_default_ttl(const struct owner_row *owner)
{
	const int64_t ttl = owner->ttl_us, most = owner->ttl_max_us;

	return most && (!ttl || ttl > most) ? most : ttl;
}

static struct pin_settings defaults_of(const struct pin_ask_context *c)
{
	const struct owner_row *owner = c->owner;
	const int64_t ttl = pin_default_ttl(owner);

	return (struct pin_settings){
		.rf_min = owner->rf_min ? owner->rf_min : c->rf_min,
		.rf_max = owner->rf_max ? owner->rf_max : c->rf_max,
		.zones = owner->zones,
		.peer_tags = owner->peer_tags,
		.priority = owner->priority,
		.expires_at = ttl ? c->from_us + ttl : 0,
	};
}

static bool has_room_for_gateway(struct pair_list meta, struct err *err)
{
	return check_meta_size(meta, err) || err_wrap(err, "with " PIN_META_GATEWAY);
}

/* Without the reserved keys that set a field, because the fields hold the current values. */
static struct pair_list inheritable_meta(struct pair_list meta, struct arena *mem)
{
	struct pair_list kept = { .at = arena_new_array(mem, struct pair, meta.n + 1) };

	for (size_t i = 0; i < meta.n; i++)
		if (!setting_of_key(meta.at[i].key))
			kept.at[kept.n++] = meta.at[i];
	return kept;
}

unsigned pin_ask_sets(const struct pin_ask *ask)
{
	unsigned sets = ask->given;

	for (size_t i = 0; i < ask->meta.n; i++)
		sets |= setting_of_key(ask->meta.at[i].key);
	if (pin_meta_gateway(ask->meta))
		sets |= SETTING_GATEWAY;
	if (ask->origins.n > 0)
		sets |= SETTING_ORIGINS;
	return sets;
}

unsigned pin_ask_differences(const struct pin_ask *ask, const struct pin_settings *pin,
			     struct arena *mem)
{
	struct pin_settings asked = ask->settings, has = *pin;
	unsigned differ = pin_settings_diff(&asked, &has);

	if (differ & SETTING_META) {
		asked.meta = pin_meta_with_gateway(inheritable_meta(asked.meta, mem), NULL, mem);
		has.meta = pin_meta_with_gateway(inheritable_meta(has.meta, mem), NULL, mem);
		if (pair_list_eq(asked.meta, has.meta))
			differ &= ~(unsigned)SETTING_META;
	}
	if (ask->ttl_us)
		differ &= ~(unsigned)SETTING_EXPIRY;
	return differ & pin_ask_sets(ask);
}

bool pin_ask_inherit(struct pin_ask *ask, const struct pin_settings *from, unsigned which,
		     struct arena *mem, unsigned *out, struct err *err)
{
	struct pin_settings source = *from;

	*out = which & ~pin_ask_sets(ask);
	source.meta = inheritable_meta(from->meta, mem);
	ask->settings = pin_settings_merge(&ask->settings, &source, *out, mem);
	ask->given |= *out & ~(unsigned)(SETTING_ORIGINS | SETTING_GATEWAY);
	if (!pin_meta_opts_out(ask->meta))
		return true;
	ask->given |= SETTING_GATEWAY;
	return has_room_for_gateway(ask->meta, err);
}

/* Meta is replaced whole, which must not publish a pin by accident. */
static bool keeps_opt_out(const struct pin_ask *ask, const struct pin_settings *old,
			  struct err *err)
{
	if (!old || !pin_meta_opts_out(old->meta) || ask->inherit)
		return true;
	return !(ask->given & SETTING_META) || pin_meta_gateway(ask->meta) ||
	       err_set(err, ERR_INVALID,
		       "this pin has opted out of the gateway, so its new meta must "
		       "set " PIN_META_GATEWAY " to \"off\" or \"on\" (--gateway)");
}

bool pin_ask_apply(const struct pin_ask *asked, const struct pin_settings *old,
		   const struct pin_ask_context *context, struct arena *mem,
		   struct revision_change *out, struct err *err)
{
	const struct pin_settings base = old ? *old : defaults_of(context);
	struct pin_ask ask = *asked;

	if (!give_reserved(&ask, old, err) || !keeps_opt_out(&ask, old, err))
		return false;
	if (ask.ttl_us)
		ask.expires_at = context->from_us + ask.ttl_us;
	*out = (struct revision_change){
		.values = pin_settings_merge(&base, &ask.settings, ask.given, mem),
		.sets = ask.given,
	};
	if (ask.given & (SETTING_META | SETTING_GATEWAY) &&
	    !has_room_for_gateway(out->values.meta, err))
		return false;
	return !(ask.given & SETTING_EXPIRY) || ask.keeps_expiry ||
	       check_expiry(out->values.expires_at, context, err);
}

/* ---- fingerprint ------------------------------------------------------------------------ */

static void add_bytes(struct buf *b, struct slice bytes)
{
	uint32_t len = (uint32_t)bytes.len;

	buf_add(b, &len, sizeof(len));
	buf_add_slice(b, bytes);
}

static void add_number(struct buf *b, int64_t n)
{
	buf_add(b, &n, sizeof(n));
}

static void add_list(struct buf *b, struct slice_list list)
{
	add_number(b, (int64_t)list.n);
	for (size_t i = 0; i < list.n; i++)
		add_bytes(b, list.at[i]);
}

static void add_setting(struct buf *b, const struct pin_setting *s, const struct pin_ask *ask)
{
	const void *value = pin_setting_in(s, &ask->settings);
	const struct pair_list *pairs = value;
	const int32_t *numbers = value;

	switch (s->kind) {
	case KIND_TEXT:
		add_bytes(b, *(const struct slice *)value);
		break;
	case KIND_PAIRS:
		add_number(b, (int64_t)pairs->n);
		for (size_t i = 0; i < pairs->n; i++) {
			add_bytes(b, pairs->at[i].key);
			add_bytes(b, pairs->at[i].value);
		}
		break;
	case KIND_WORDS:
		add_list(b, *(const struct slice_list *)value);
		break;
	case KIND_RANGE:
		add_number(b, numbers[0]);
		add_number(b, numbers[1]);
		break;
	case KIND_NUMBER:
		add_number(b, numbers[0]);
		break;
	case KIND_TIME:
		add_number(b, ask->ttl_us);
		add_number(b, *(const int64_t *)value);
		break;
	case KIND_ADDRESSES: /* they follow the CID */
	case KIND_SWITCH:    /* it is in the metadata */
		break;
	}
}

/* Fingerprints are stored, and a call may be repeated after an upgrade, so they must never change. */
struct slice pin_ask_fingerprint(const struct pin_ask *ask, struct ulid about, uint64_t if_rev,
				 struct arena *mem)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf b = { 0 };
	uint8_t digest[SHA256_DIGEST_LENGTH];

	add_bytes(&b, SLICE_OF(about.bytes, sizeof(about.bytes)));
	add_number(&b, (int64_t)if_rev);
	add_bytes(&b, ask->cid);
	add_number(&b, ask->cid_base);
	add_number(&b, ask->direct);
	add_list(&b, ask->origins);
	add_list(&b, ask->is_upload ? (struct slice_list){ 0 } : ask->allocations);
	add_bytes(&b, ask->pin_proto);
	add_number(&b, ask->given | ask->in_meta);
	FOR_EACH_SETTING (s, ask->given | ALWAYS_IN_FINGERPRINT) {
		add_setting(&b, s, ask);
	}
	if (ask->inherit && !ask->inherits_unasked)
		add_number(&b, ask->inherit_mode);
	SHA256(b.ptr, b.len, digest);
	return arena_copy(mem, SLICE_OF(digest, sizeof(digest)));
}

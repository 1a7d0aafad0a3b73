#include "interop/settings_json.h"

#include <assert.h>

#include "base/clock.h"
#include "model/origin_url.h"
#include "model/time_text.h"

#define REPEATS \
	10 /* a list of words may be this many times too long before duplicates are dropped */

/* ---- writing ---- */

static void write_pairs(struct json_writer *w, const struct pair_list *pairs)
{
	json_begin_object(w);
	for (size_t i = 0; i < pairs->n; i++) {
		json_key_slice(w, pairs->at[i].key);
		json_str(w, pairs->at[i].value);
	}
	json_end_object(w);
}

static void write_list(struct json_writer *w, const struct slice_list *list)
{
	json_begin_array(w);
	for (size_t i = 0; i < list->n; i++)
		json_str(w, list->at[i]);
	json_end_array(w);
}

static void write_range(struct json_writer *w, const int32_t *range)
{
	json_begin_object(w);
	json_key_i64(w, "min", range[0]);
	json_key_i64(w, "max", range[1]);
	json_end_object(w);
}

static void write_time(struct json_writer *w, int64_t us)
{
	char text[TIME_TEXT_MAX];

	if (us == 0) {
		json_null_value(w);
		return;
	}
	if (us % US_PER_MS == 0)
		time_text_ms(us, text);
	else
		time_text_us(us, text);
	json_cstr(w, text);
}

static void write_value(struct json_writer *w, enum pin_setting_kind kind, const void *value)
{
	switch (kind) {
	case KIND_TEXT:
		json_str(w, *(const struct slice *)value);
		break;
	case KIND_PAIRS:
		write_pairs(w, value);
		break;
	case KIND_WORDS:
	case KIND_ADDRESSES:
		write_list(w, value);
		break;
	case KIND_RANGE:
		write_range(w, value);
		break;
	case KIND_NUMBER:
		json_i64(w, *(const int32_t *)value);
		break;
	case KIND_TIME:
		write_time(w, *(const int64_t *)value);
		break;
	case KIND_SWITCH:
		json_cstr(w, pin_meta_opts_out(*(const struct pair_list *)value) ? "off" : "on");
		break;
	}
}

/* An empty list is written too, because it clears the setting. */
static void write_origins(struct json_writer *w, const char *name, struct slice_list origins)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice_list multiaddrs = origins_multiaddrs(origins, mem);
	const struct slice_list urls = origins_urls(origins, mem);

	if (multiaddrs.n > 0 || urls.n == 0) {
		json_key(w, name);
		write_list(w, &multiaddrs);
	}
	if (urls.n > 0) {
		json_key(w, ORIGIN_URLS);
		write_list(w, &urls);
	}
}

void settings_json_write(struct json_writer *w, const struct pin_settings *settings, unsigned which)
{
	FOR_EACH_SETTING (s, which) {
		if (s->bit == SETTING_ORIGINS) {
			write_origins(w, s->name, settings->origins);
			continue;
		}
		json_key(w, s->name);
		write_value(w, s->kind, pin_setting_in(s, settings));
	}
}

unsigned settings_json_shown(const struct pin_settings *settings)
{
	unsigned shown = pin_settings_used(settings) & ~(unsigned)SETTING_GATEWAY;

	if (settings->meta.n > 0)
		shown |= SETTING_META;
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (s->kind == KIND_NUMBER || s->kind == KIND_RANGE)
			shown |= s->bit;
	}
	return shown;
}

/* ---- reading ---- */

size_t settings_json_fields(unsigned which, size_t offset, struct json_field *out)
{
	static const enum json_kind kinds[] = {
		[KIND_TEXT] = JSON_STR,       [KIND_PAIRS] = JSON_MAP,  [KIND_WORDS] = JSON_LIST,
		[KIND_RANGE] = JSON_OTHER,    [KIND_NUMBER] = JSON_INT, [KIND_TIME] = JSON_STR,
		[KIND_ADDRESSES] = JSON_LIST, [KIND_SWITCH] = JSON_STR,
	};
	const size_t step = sizeof(struct settings_json) / SETTINGS_JSON_MAX;
	size_t n = 0;

	FOR_EACH_SETTING (s, which) {
		assert(n < SETTINGS_JSON_MAX);
		out[n] = (struct json_field){ .name = s->name,
					      .kind = kinds[s->kind],
					      .nullable = s->kind == KIND_TIME,
					      .offset = offset + n * step,
					      .min = -s->max,
					      .max = s->max };
		n++;
	}
	if (!(which & SETTING_ORIGINS))
		return n;
	out[n] = (struct json_field){ .name = ORIGIN_URLS,
				      .kind = JSON_LIST,
				      .offset = offset + n * step };
	return n + 1;
}

bool settings_json_replicas(const json_t *value, int32_t *min, int32_t *max, struct err *err)
{
	static const struct json_field fields[] = {
		{ .name = "min", .kind = JSON_INT, .required = true, .min = -1, .max = 1000 },
		{ .name = "max",
		  .kind = JSON_INT,
		  .required = true,
		  .offset = sizeof(int64_t),
		  .min = -1,
		  .max = 1000 },
	};
	char shown[JSON_SHOWN_MAX];
	int64_t both[2];
	uint64_t given;

	if (json_whole_number(value, &both[0])) {
		both[1] = both[0];
	} else if (!json_is_object(value)) {
		return err_set(err, ERR_INVALID,
			       "replicas is %s; it must be a number from 1 to %d, -1 for every "
			       "node, or {\"min\":1,\"max\":2}",
			       json_shown(value, shown), PIN_REPLICAS_MAX);
	} else if (!json_fields(value, "replicas", fields, 2, JSON_UNKNOWN_REFUSED, both, &given,
				err)) {
		return false;
	}
	for (int i = 0; i < 2; i++) { /* what an int32_t cannot hold is out of range as well */
		if (both[i] < -1 || both[i] > PIN_REPLICAS_MAX || both[i] == 0)
			return err_set(
				err, ERR_INVALID,
				"replicas contains %lld; it must be 1 to %d, or -1 for every node",
				(long long)both[i], PIN_REPLICAS_MAX);
	}
	*min = (int32_t)both[0];
	*max = (int32_t)both[1];
	return true;
}

bool settings_json_meta(const json_t *value, struct arena *mem, struct pair_list *out,
			struct err *err)
{
	struct slice *keys, *values;

	if (!json_string_map(value, "meta", PIN_META_MAX, mem, &keys, &values, &out->n, err))
		return false;
	out->at = arena_new_array(mem, struct pair, out->n);
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = (struct pair){ .key = keys[i], .value = values[i] };
	return true;
}

static bool read_list(const json_t *value, const struct pin_setting *s, struct arena *mem,
		      struct slice_list *out, struct err *err)
{
	const size_t max = (size_t)s->max * (s->kind == KIND_WORDS ? REPEATS : 1);

	return !value || json_strings(value, s->name, max, mem, &out->at, &out->n, err);
}

static bool read_time(struct slice text, const char *name, int64_t *out, struct err *err)
{
	*out = 0;
	if (!text.ptr)
		return true;
	if (!time_text_parse(text, out, err))
		return err_wrap(err, "%s", name);
	return *out > 0 ||
	       err_set(err, ERR_INVALID, "%s is before 1970; it must be in the future", name);
}

/* The metadata has been read before, because its row comes first. */
static bool read_gateway(struct slice text, struct arena *mem, struct pair_list *meta,
			 struct err *err)
{
	const struct slice *in_meta = pin_meta_gateway(*meta);

	if (!slice_eq_str(text, "on") && !slice_eq_str(text, "off"))
		return err_set(err, ERR_INVALID, "gateway must be \"on\" or \"off\"");
	if (in_meta && !slice_eq(*in_meta, text))
		return err_set(err, ERR_INVALID,
			       "gateway and meta." PIN_META_GATEWAY
			       " differ; set only one of them");
	*meta = pin_meta_with_gateway(*meta, &text, mem);
	return true;
}

static bool read_value(const struct settings_json *members, size_t i, const struct pin_setting *s,
		       struct arena *mem, void *out, struct err *err)
{
	int32_t *numbers = out;

	switch (s->kind) {
	case KIND_TEXT:
		*(struct slice *)out = members->at[i].text;
		break;
	case KIND_PAIRS:
		return settings_json_meta(members->at[i].other, mem, out, err);
	case KIND_WORDS:
		return read_list(members->at[i].other, s, mem, out, err);
	case KIND_ADDRESSES:
		return read_list(members->at[i].other, s, mem, out, err) &&
		       origins_refuse_urls(*(const struct slice_list *)out, err);
	case KIND_RANGE:
		return settings_json_replicas(members->at[i].other, &numbers[0], &numbers[1], err);
	case KIND_NUMBER:
		numbers[0] = (int32_t)members->at[i].number;
		break;
	case KIND_TIME:
		return read_time(members->at[i].text, s->name, out, err);
	case KIND_SWITCH:
		return read_gateway(members->at[i].text, mem, out, err);
	}
	return true;
}

static bool add_origin_urls(const json_t *value, struct arena *mem, struct slice_list *origins,
			    struct err *err)
{
	struct slice_list urls, all = { .at = arena_new_array(mem, struct slice, PIN_ORIGINS_MAX) };

	if (!json_strings(value, ORIGIN_URLS, PIN_ORIGINS_MAX, mem, &urls.at, &urls.n, err))
		return false;
	if (urls.n + origins->n > PIN_ORIGINS_MAX)
		return err_set(err, ERR_INVALID,
			       "origins and " ORIGIN_URLS " may have %d entries together",
			       PIN_ORIGINS_MAX);
	for (size_t i = 0; i < origins->n; i++)
		all.at[all.n++] = origins->at[i];
	for (size_t i = 0; i < urls.n; i++) {
		if (!origin_url_check(urls.at[i], err))
			return err_wrap(err, ORIGIN_URLS "[%zu]", i);
		all.at[all.n++] = urls.at[i];
	}
	*origins = all;
	return true;
}

bool settings_json_read(const struct settings_json *members, unsigned which, uint64_t found,
			struct arena *mem, struct pin_settings *out, unsigned *given,
			struct err *err)
{
	size_t i = 0;

	*given = 0;
	FOR_EACH_SETTING (s, which) {
		const bool is_there = found >> i & 1;

		if (is_there && !read_value(members, i, s, mem, pin_setting_at(s, out), err))
			return false;
		*given |= is_there ? s->bit : 0;
		i++;
	}
	if (!(which & SETTING_ORIGINS) || !(found >> i & 1))
		return true;
	*given |= SETTING_ORIGINS;
	return add_origin_urls(members->at[i].other, mem, &out->origins, err);
}

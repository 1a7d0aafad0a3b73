/* The query parameters of ipfs-cluster's REST API.  Unknown ones are ignored, as they are there. */
#include <stdlib.h>

#include "model/duration.h"
#include "model/excerpt.h"
#include "model/origin_url.h"
#include "model/time_text.h"
#include "net/url.h"
#include "role/api/ipfs_cluster/ic.h"

bool ic_query_read(struct call *c, struct ic_query *out, struct err *err)
{
	struct slice rest = c->req->query;
	struct pair param;
	enum url_next next;
	size_t cap = 0;

	*out = (struct ic_query){ 0 };
	while ((next = url_query_next(c->mem, &rest, &param.key, &param.value, err)) == URL_PARAM) {
		out->all.at = arena_grow(c->mem, out->all.at, out->all.n, &cap, sizeof(param));
		out->all.at[out->all.n++] = param;
	}
	return next == URL_END;
}

struct slice ic_query_get(const struct ic_query *q, const char *name)
{
	for (size_t i = 0; i < q->all.n; i++) {
		if (slice_eq_str(q->all.at[i].key, name))
			return q->all.at[i].value;
	}
	return SLICE_LIT("");
}

bool ic_query_is_true(const struct ic_query *q, const char *name)
{
	return http_name_is(ic_query_get(q, name), "true") ||
	       slice_eq_str(ic_query_get(q, name), "1");
}

static struct slice_list split(struct slice text, struct arena *mem)
{
	struct slice_list list = { arena_new_array(mem, struct slice, text.len / 2 + 1), 0 };

	while (http_list_next(&text, &list.at[list.n]))
		list.n++;
	return list;
}

static bool read_factor(const struct ic_query *q, const char *name, struct arena *mem, int32_t *out,
			struct err *err)
{
	struct slice value = ic_query_get(q, name);
	char *end;
	long n;

	if (value.len == 0)
		return true;
	n = strtol((const char *)arena_copy(mem, value).ptr, &end, 10);
	if (*end || n < REPLICAS_EVERYWHERE || n > PIN_REPLICAS_MAX)
		return err_set(err, ERR_INVALID, "%s is \"%s\"; it must be a number from -1 to %d",
			       name, excerpt(value).text, PIN_REPLICAS_MAX);
	*out = (int32_t)n;
	return true;
}

/* 0 means the default. */
static bool read_replicas(const struct ic_query *q, struct arena *mem, struct pin_ask *out,
			  struct err *err)
{
	if (!read_factor(q, "replication-min", mem, &out->rf_min, err) ||
	    !read_factor(q, "replication-max", mem, &out->rf_max, err) ||
	    !read_factor(q, "replication", mem, &out->rf_min, err) ||
	    !read_factor(q, "replication", mem, &out->rf_max, err))
		return false;
	if (out->rf_min || out->rf_max)
		out->given |= ASK_REPLICAS;
	return true;
}

void ic_complete_replicas(struct pin_ask *ask, int32_t default_min, int32_t default_max)
{
	ask->has_default_max = ask->rf_min && !ask->rf_max;
	if (ask->has_default_max)
		ask->rf_max = pin_replicas_ok(ask->rf_min, default_max) ? default_max : ask->rf_min;
	if (ask->rf_max && !ask->rf_min)
		ask->rf_min = pin_replicas_ok(default_min, ask->rf_max) ? default_min : ask->rf_max;
}

static bool read_expiry(const struct ic_query *q, struct pin_ask *out, struct err *err)
{
	struct slice at = ic_query_get(q, "expire-at"), in = ic_query_get(q, "expire-in");

	if (at.len > 0) {
		if (!time_text_parse(at, &out->expires_at, err))
			return err_wrap(err, "expire-at");
		if (out->expires_at == TIME_TEXT_MIN) /* Go's zero time */
			out->expires_at = 0;
		else if (out->expires_at <= 0)
			return err_set(err, ERR_INVALID, "expire-at must be in the future");
	} else if (in.len > 0) {
		if (!duration_parse(in, &out->ttl_us, err))
			return err_wrap(err, "expire-in");
		if (out->ttl_us < US_PER_S)
			return err_set(err, ERR_INVALID, "expire-in must be at least 1s");
	}
	if (out->expires_at || out->ttl_us)
		out->given |= ASK_EXPIRY;
	return true;
}

bool ic_query_pin(const struct ic_query *q, struct arena *mem, struct pin_ask *out, struct err *err)
{
	struct slice mode = ic_query_get(q, "mode");

	*out = (struct pin_ask){
		.given = ASK_NAME | ASK_META,
		.name = ic_query_get(q, "name"),
		.direct = slice_eq_str(mode, "direct"),
		.origins = split(ic_query_get(q, "origins"), mem),
		.allocations = split(ic_query_get(q, "user-allocations"), mem),
		.meta = { arena_new_array(mem, struct pair, q->all.n), 0 },
	};
	if (mode.len > 0 && !out->direct && !slice_eq_str(mode, "recursive"))
		return err_set(err, ERR_INVALID, "mode is \"%s\"; it must be recursive or direct",
			       excerpt(mode).text);
	for (size_t i = 0; i < q->all.n; i++) {
		struct pair p = q->all.at[i];

		if (p.key.len > 5 && memcmp(p.key.ptr, "meta-", 5) == 0)
			out->meta.at[out->meta.n++] =
				(struct pair){ SLICE_OF(p.key.ptr + 5, p.key.len - 5), p.value };
	}
	return origins_refuse_urls(out->origins, err) && read_replicas(q, mem, out, err) &&
	       read_expiry(q, out, err);
}

#include "cql/feature.h"

#include <stdio.h>
#include <stdlib.h>

#define OF_SCYLLA        "SCYLLA_" /* so its keys begin */
#define LWT_VALUE        "LWT_OPTIMIZATION_META_BIT_MASK="
#define RATE_LIMIT_VALUE "ERROR_CODE="
#define NUMBER_MAX       20 /* characters of one */

bool cql_without_set(struct cql_without *without, const char *name)
{
	const struct {
		const char *name;
		bool *member;
	} members[] = {
		{ "shard_port", &without->shard_port }, { "metadata_id", &without->metadata_id },
		{ "lwt_mark", &without->lwt_mark },     { "rate_limit", &without->rate_limit },
		{ "tablets", &without->tablets },
	};

	for (size_t i = 0; i < ARRAY_LEN(members); i++) {
		if (strcmp(members[i].name, name) == 0) {
			*members[i].member = true;
			return true;
		}
	}
	return false;
}

enum told { /* without one of these the shards mean nothing */
	    TOLD_SHARD = 1,
	    TOLD_SHARDS = 2,
	    TOLD_MSB = 4,
	    TOLD_ALL = 7,
};

struct reading {
	struct cql_features *f;
	const struct cql_without *without;
	unsigned told; /* enum told */
	bool other_algorithm;
};

/* A decimal number of at most `max`. */
static bool number(struct slice text, uint64_t max, uint64_t *out)
{
	uint64_t n = 0;

	if (text.len == 0 || text.len >= NUMBER_MAX)
		return false;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		n = n * 10 + (uint64_t)(text.ptr[i] - '0');
	}
	*out = n;
	return n <= max;
}

/* The number behind `prefix`; 0 if it does not stand there. */
static uint64_t numbered(struct slice value, const char *prefix, uint64_t max)
{
	size_t n = strlen(prefix);
	uint64_t out;

	if (value.len < n || memcmp(value.ptr, prefix, n) != 0 ||
	    !number(SLICE_OF(value.ptr + n, value.len - n), max, &out))
		return 0;
	return out;
}

static void read_shards(struct reading *r, struct slice key, struct slice value)
{
	uint64_t n;

	if (slice_eq_str(key, "SCYLLA_SHARD") && number(value, UINT32_MAX, &n)) {
		r->f->shard = (uint32_t)n;
		r->told |= TOLD_SHARD;
	} else if (slice_eq_str(key, "SCYLLA_NR_SHARDS") && number(value, CQL_SHARDS_MAX, &n)) {
		r->f->shards = (uint32_t)n;
		r->told |= TOLD_SHARDS;
	} else if (slice_eq_str(key, "SCYLLA_SHARDING_IGNORE_MSB") && number(value, 63, &n)) {
		r->f->ignore_msb = (unsigned)n;
		r->told |= TOLD_MSB;
	} else if (slice_eq_str(key, "SCYLLA_SHARDING_ALGORITHM")) {
		r->other_algorithm = !slice_eq_str(value, "biased-token-round-robin");
	} else if (slice_eq_str(key, "SCYLLA_SHARD_AWARE_PORT") && number(value, UINT16_MAX, &n)) {
		r->f->shard_port = (uint16_t)n;
	} else if (slice_eq_str(key, "SCYLLA_SHARD_AWARE_PORT_SSL") &&
		   number(value, UINT16_MAX, &n)) {
		r->f->shard_port_tls = (uint16_t)n;
	}
}

static void read_feature(void *ctx, struct slice key, struct slice value)
{
	struct reading *r = ctx;
	const struct cql_without *without = r->without;

	r->f->scylla |=
		key.len > strlen(OF_SCYLLA) && memcmp(key.ptr, OF_SCYLLA, strlen(OF_SCYLLA)) == 0;
	read_shards(r, key, value);
	if (slice_eq_str(key, "COMPRESSION"))
		r->f->lz4 |= slice_eq_str(value, "lz4");
	else if (slice_eq_str(key, "SCYLLA_USE_METADATA_ID"))
		r->f->metadata_id = !without->metadata_id;
	else if (slice_eq_str(key, "TABLETS_ROUTING_V1"))
		r->f->tablets = !without->tablets;
	else if (slice_eq_str(key, "SCYLLA_LWT_ADD_METADATA_MARK") && !without->lwt_mark)
		r->f->lwt_mask = (uint32_t)numbered(value, LWT_VALUE, UINT32_MAX);
	else if (slice_eq_str(key, "SCYLLA_RATE_LIMIT_ERROR") && !without->rate_limit)
		r->f->rate_limit = (int32_t)numbered(value, RATE_LIMIT_VALUE, INT32_MAX);
}

bool cql_features_read(struct slice body, const struct cql_without *without,
		       struct cql_features *out)
{
	struct cql_features f = { 0 };
	struct reading r = { .f = &f, .without = without };

	if (!cql_read_supported(body, read_feature, &r))
		return false;
	if (without->shards || r.told != TOLD_ALL || r.other_algorithm || f.shard >= f.shards) {
		f.shards = 1;
		f.shard = f.ignore_msb = 0;
	}
	if (without->shard_port || f.shards == 1)
		f.shard_port = f.shard_port_tls = 0;
	*out = f;
	return true;
}

unsigned cql_features_startup(const struct cql_features *f,
			      struct cql_option options[CQL_FEATURE_OPTIONS],
			      char texts[CQL_FEATURE_OPTIONS][CQL_FEATURE_TEXT])
{
	unsigned n = 0;

	if (f->lz4)
		options[n++] = (struct cql_option){ "COMPRESSION", "lz4" };
	if (f->metadata_id)
		options[n++] = (struct cql_option){ "SCYLLA_USE_METADATA_ID", "" };
	if (f->tablets)
		options[n++] = (struct cql_option){ "TABLETS_ROUTING_V1", "" };
	if (f->rate_limit)
		options[n++] = (struct cql_option){ "SCYLLA_RATE_LIMIT_ERROR", "" };
	if (f->lwt_mask) { /* back as it came */
		snprintf(texts[n], CQL_FEATURE_TEXT, LWT_VALUE "%u", f->lwt_mask);
		options[n] = (struct cql_option){ "SCYLLA_LWT_ADD_METADATA_MARK", texts[n] };
		n++;
	}
	return n;
}

#include "store/scylla/capacity.h"

#include <assert.h>
#include <math.h>

#include "base/clock.h"
#include "store/row_pack.h"
#include "store/scylla/log_stripes.h"
#include "store/scylla/tables.h"

#define KEYS_MAX       7
#define BUCKETS        (1U << BUCKET_BITS)
#define OP_DAYS        7   /* an idempotency key is kept (service/op_log.h) */
#define WRITERS        3   /* processes that change pins: each has totals of its own */
#define STATES         3   /* of an owner's pins, one day with another */
#define AUDIT_DAYS     400 /* the default of audit.retention */
#define AUDIT_CHAINS   16  /* its shards */
#define USAGE_CHAINS   4
#define REMOVED_SHARDS 4
#define REMOVED_DAYS   30     /* the default of owner.keep_removed */
#define REMOVED_MAX    100000 /* of one owner, after each daily trim */
#define NEAR           0x1p48 /* of 2^64 tokens: clusters are divided into some 2^16 ranges */

/* On disk a value has one byte beside its own where the encoder has four.  A row has its time and
 * its length, a partition its key and that again in the index.  Of Cassandra's BIG format. */
#define VALUE_SAVES     3
#define ROW_BYTES       12
#define PARTITION_BYTES 60

/* ---- typical rows ------------------------------------------------------------------------ */

#define CID          SLICE_LIT("\x01\x55\x12\x20................................")
#define OWNER        SLICE_LIT("customer-000001")
#define NAME         SLICE_LIT("backup/2026-11-23/photos.tar")
#define TAG          SLICE_LIT("t:backup")
#define DAY          20780
#define NOON         { { 0x01, 0xa2, 0x08, 0x46, 0xfe, 0x00 } } /* of that day, as an id */
#define OP_ID        SLICE_LIT("POST /v1/pins 6e1c7a52-3f0b-4b6e-9d53-0c1f2a7b8e94")
#define DIGEST       SLICE_LIT("................................")
#define ANSWER_BYTES 500

static const uint8_t answer[ANSWER_BYTES];

static const struct fact_row creation = {
	.fact = { .cid = CID, .owner = OWNER, .created_at = DAY * US_PER_DAY, .cid_base = 'b' }
};
static const struct fact_row revision = { .fact = { .cid = CID,
						    .owner = OWNER,
						    .kind = FACT_REVISION,
						    .name = NAME,
						    .rf_min = 3,
						    .rf_max = 3 } };
static const struct copy_row copy = { .cid = CID };
static const struct peer_pin peer_pin = { .peer_no = 1, .cid = CID };
static const struct owner_pin owner_pin = {
	.owner = OWNER, .period = DAY, .request_id = NOON, .cid = CID, .name = NAME
};
static const struct tag_pin tagged = {
	.owner = OWNER, .tag = TAG, .period = DAY, .request_id = NOON, .cid = CID
};
static const struct tag_pin named = {
	.owner = OWNER, .tag = NAME, .period = DAY, .request_id = NOON, .cid = CID
};
static const struct owner_total total = { .owner = OWNER };
static const struct owner_row owner_row = { .owner = OWNER };
static const struct ttl_row expiry = { .ttl_bucket = 24 * DAY,
				       .expires_at = DAY * US_PER_DAY + US_PER_H / 2,
				       .cid = CID,
				       .owner = OWNER };
static const struct wake wake = { .minute = 24 * 60 * DAY,
				  .due_at = DAY * US_PER_DAY + US_PER_MIN / 2,
				  .cid = CID };
static const struct peer_open open_copy = { .peer_no = 1, .cid = CID, .owner = OWNER };
static const struct op_dedup op = {
	.owner = OWNER, .op_id = OP_ID, .fingerprint = DIGEST, .result = { answer, ANSWER_BYTES }
};

static const struct event_row audit_record = { .stream = SLICE_LIT("audit@2968"),
					       .hour = 24 * DAY,
					       .at = DAY * US_PER_DAY + US_PER_H / 2,
					       .subject = OWNER,
					       .body = { answer, 420 } };
static const struct event_row usage_event = { .stream = SLICE_LIT("usage/customer-000001"),
					      .hour = 24 * DAY,
					      .at = DAY * US_PER_DAY + US_PER_H / 2,
					      .subject = OWNER,
					      .body = { answer, 73 } };
static const struct event_row removed_pin = { .stream = SLICE_LIT("removed/customer-000001"),
					      .hour = 24 * DAY,
					      .at = DAY * US_PER_DAY + US_PER_H / 2,
					      .body = { answer, 350 } };
static const struct document document = { .kind = SLICE_LIT("usage"),
					  .scope = OWNER,
					  .key = SLICE_LIT("2026-11-23"),
					  .body = { answer, 200 } };

/* Every other table of the schema must have a shape. */
static const bool stays_small[TABLE_COUNT] = {
	[TABLE_OWNER_PARTS] = true, [TABLE_PEERS] = true,    [TABLE_LEASES] = true,
	[TABLE_JOB_CURSOR] = true,  [TABLE_API_KEYS] = true, [TABLE_DENY_LIST] = true,
	[TABLE_SETTINGS] = true,
};

static double row_bytes(enum table table, const void *row)
{
	const struct table_schema *schema = table_schema(table);
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf values = { 0 };
	size_t stored = 0;

	for (unsigned i = 0; i < schema->n_columns; i++) {
		const bool may_be_unset = table == TABLE_PINS_BY_CID && i >= schema->n_key;

		if (may_be_unset && column_is_zero(&schema->columns[i], row))
			continue;
		layout_put(&schema->columns[i], row, &values);
		stored++;
	}
	return (double)(values.len - VALUE_SAVES * stored + ROW_BYTES);
}

/* ---- where they lie ---------------------------------------------------------------------- */

/* How far apart two rows lie that differ in one key column, by as little as can be: names that are
 * given one after the other begin alike.  0: in one partition. */
#define DIGEST_AT 4 /* in CID */

static double step(enum table table, const void *row, unsigned column)
{
	const struct table_schema *schema = table_schema(table);
	const struct column *c = &schema->columns[column];
	CLEANUP(arena_free) struct arena *mem = arena_new();
	void *next = row_copy(table, row, mem);
	uint8_t *at = (uint8_t *)next + c->offset;
	uint64_t a, b;

	if (c->kind == COLUMN_TEXT || c->kind == COLUMN_BYTES) {
		const struct slice *text = (const struct slice *)(const void *)at;

		at = (uint8_t *)text->ptr + (c->kind == COLUMN_TEXT ? text->len - 1 : DIGEST_AT);
	}
	if (c->kind == COLUMN_I64) /* a time */
		at += 3;           /* 17 s */
	else if (c->kind == COLUMN_ULID)
		at += 3; /* 66 s */
	*at ^= 1;        /* of a number the lowest byte */
	a = (uint64_t)layout_tokens(table, row, schema->n_key).first;
	b = (uint64_t)layout_tokens(table, next, schema->n_key).first;
	return (double)(a - b < b - a ? a - b : b - a); /* the ring has no end */
}

/* ---- how many there are ------------------------------------------------------------------ */

struct values {         /* of a key column */
	double n, most; /* how many; which share of the rows the commonest has */
};

struct rows { /* of one kind */
	const void *typical;
	double n;
};

struct shape {
	enum table table;
	struct rows rows[2];
	struct values keys[KEYS_MAX];
	/* Rows of one CID, where a hash deals CIDs out: chance makes some partitions larger.  0:
	 * none does. */
	double dealt;
	const char *remedy;
	/* Over how many stripes the rows are spread: on average, and those of the commonest key.
	 * 0: one. */
	double stripes, most_stripes;
	/* Rows that arrive in one partition's span of time at the peak rate, before striping. */
	double burst;
	const char *name;    /* of a part of the table; NULL: the whole */
	double replica_sets; /* as in struct capacity_table */
};

/* The highest of `n` Poisson numbers with that mean is rarely above it, by Bernstein's bound. */
static double highest(double mean, double n)
{
	double rare = log(n);

	return mean + rare / 3 + sqrt(rare * rare / 9 + 2 * mean * rare);
}

/* The partitions of pins_by_peer are distinct without their stripes, which only move them apart. */
static double beside_stripes(const struct shape *s)
{
	return s->table == TABLE_PINS_BY_PEER ? SHARDS : fmax(s->most_stripes, 1);
}

static void measure(const struct shape *s, const struct capacity_load *load,
		    struct capacity_table *out)
{
	unsigned n_key = table_schema(s->table)->n_key;
	double bytes = 0, a_row, places = 1, share = 1, beside = 0, most;

	*out = (struct capacity_table){ .name = s->name ? s->name : table_schema(s->table)->name,
					.replica_sets = fmin(s->replica_sets, CAPACITY_RANGES),
					.remedy = s->remedy };
	for (size_t i = 0; i < ARRAY_LEN(s->rows) && s->rows[i].typical; i++) {
		out->rows += s->rows[i].n;
		bytes += s->rows[i].n * row_bytes(s->table, s->rows[i].typical);
	}
	a_row = bytes / fmax(out->rows, 1);
	for (unsigned i = 0; i < n_key && s->keys[i].n > 0; i++) {
		double away = step(s->table, s->rows[0].typical, i);

		if (away == 0)
			continue;
		if (away * s->keys[i].n < NEAR)
			beside = fmax(beside, share);
		places *= s->keys[i].n;
		share *= s->keys[i].most;
	}
	most = fmax(share * out->rows, s->burst) / fmax(s->most_stripes, 1);
	if (s->stripes > 0)
		places *= s->stripes;
	if (s->dealt > 0)
		most = s->dealt * highest(most / s->dealt, places);
	out->partitions = fmax(fmin(places, out->rows / fmax(s->dealt, 1)), 1);
	out->mean_rows = out->rows / out->partitions;
	out->largest_rows = fmin(fmax(most, out->mean_rows), out->rows);
	out->mean_bytes = out->mean_rows * a_row + PARTITION_BYTES;
	out->largest_bytes = out->largest_rows * a_row + PARTITION_BYTES;
	out->bytes = (bytes + out->partitions * PARTITION_BYTES) * load->nodes_a_row;
	out->beside_bytes = fmax(beside * bytes / beside_stripes(s), out->largest_bytes);
	out->too_large =
		out->largest_rows > PARTITION_ROWS_MAX || out->largest_bytes > PARTITION_BYTES_MAX;
	out->too_near = out->beside_bytes > load->node_bytes;
	out->bearable = fmin(fmin(PARTITION_ROWS_MAX / out->largest_rows,
				  PARTITION_BYTES_MAX / out->largest_bytes),
			     fmin(load->node_bytes / out->beside_bytes, 1));
	if (s->dealt > 0 && out->too_large) /* smaller partitions vary more by chance */
		out->bearable *= 0.95;
}

#define MORE_BUCKETS "a layout with more buckets"
#define FEWER_PINS   "spread the pins of the largest owner over several owners"
#define OTHER_QUEUE  "a layout with more than 64 shards"

static void measure_all(const struct capacity_load *l, double audit_stripes, struct capacity *out)
{
	const double days = fmax(l->kept_days, 1), pins = l->pins, changes = 2 * l->rate;
	const double owner_days = fmin(l->owners * days, pins), ops = OP_DAYS * pins / days;
	const double grace = TABLES_QUEUE_GRACE_S; /* what was taken off is there for so long */
	const struct values one = { 1, 1 }, bucket = { BUCKETS, 1.0 / BUCKETS };
	const struct values peer = { l->peers, 1 / l->peers };
	const struct values peer_bucket = { PEER_PIN_BUCKETS, 1.0 / PEER_PIN_BUCKETS };
	const struct values owner = { l->owners, l->largest_owner };
	const struct values name = { l->owners, 1 / l->owners };  /* whatever he has pinned */
	const struct values tag = { 1 + pins / owner_days, 0.5 }; /* one of all pins, and names */
	const struct values op_id = { ops / l->owners, 1 / (ops * l->largest_owner) };
	const struct values day = { days, 1 / days }, hour = { 24 * days, 1 / (24 * days) };
	/* Parts of a day, an hour and a minute, and CIDs by how they begin: see layout.c. */
	const struct values of_day = { 10800, 1.0 / 10800 }, of_hour = { 1200, 1.0 / 1200 };
	const struct values of_minute = { 240, 1.0 / 240 }, digests = { 1 << 28, 0x1p-28 };
	const struct values minute = { grace / 60, 60 / grace };
	const double stripes = stripes_for((uint64_t)(pins / l->owners), STRIPE_PINS);
	const double most_stripes = stripes_for((uint64_t)(pins * l->largest_owner), STRIPE_PINS);
	/* At the peak, as in an import, one owner may make all new pins. */
	const double burst = fmin(l->peak_rate * 8, pins * l->largest_owner);
	/* A pin is created and ended once.  Usage events stay for ever; these are of as many days. */
	const double audited = 2 * pins / days * AUDIT_DAYS, weeks = ceil(AUDIT_DAYS / 7.0);
	const struct values of_week = { 7 * 24, 1.0 / (7 * 24) }, minutes = { 60, 1.0 / 60 };
	const struct values audit_hour = { 24 * AUDIT_DAYS, 1.0 / (24 * AUDIT_DAYS) };
	const double removed_days = fmin(REMOVED_DAYS, 1 + l->owners * REMOVED_MAX / (pins / days));
	const struct values removed_hour = { .n = 24 * removed_days,
					     .most = 1 / (24 * removed_days) };
	const struct shape shapes[] = {
		{ TABLE_PINS_BY_CID,
		  { { &creation, pins }, { &revision, pins } },
		  { bucket, one },
		  2,
		  MORE_BUCKETS,
		  .replica_sets = CAPACITY_RANGES },
		{ TABLE_PLACEMENTS_BY_CID, /* one row more dates the others */
		  { { &copy, pins * (l->replicas + 1) } },
		  { bucket },
		  l->replicas + 1,
		  MORE_BUCKETS,
		  .replica_sets = CAPACITY_RANGES },
		{ TABLE_PINS_BY_PEER,
		  { { &peer_pin, pins * l->replicas } },
		  { peer, peer_bucket },
		  1,
		  "add Kubo nodes, so that each holds fewer pins",
		  .replica_sets = l->peers * SHARDS },
		{ TABLE_OWNER_PINS,
		  { { &owner_pin, pins } },
		  { owner, day, one, of_day },
		  0,
		  FEWER_PINS,
		  stripes,
		  most_stripes,
		  burst,
		  .replica_sets = most_stripes },
		{ TABLE_TAGS_INDEX,
		  { { &tagged, pins }, { &named, pins } },
		  { owner, tag, day, of_day },
		  0,
		  FEWER_PINS,
		  stripes,
		  most_stripes,
		  burst,
		  .replica_sets = most_stripes },
		{ TABLE_OWNER_TOTALS,
		  { { &total, l->owners * WRITERS * STATES * fmin(stripes, SHARDS) } },
		  { name, { WRITERS, 1.0 / WRITERS }, { STATES, 1.0 / STATES } },
		  0,
		  "",
		  fmin(stripes, SHARDS),
		  fmin(stripes, SHARDS),
		  .replica_sets = fmin(most_stripes, SHARDS) },
		{ TABLE_OWNERS, { { &owner_row, l->owners } }, { name }, 0, "" },
		{ TABLE_PIN_TTL_QUEUE,
		  { { &expiry, pins * l->expiring } },
		  { hour, one, of_hour },
		  0,
		  OTHER_QUEUE,
		  SHARDS,
		  SHARDS,
		  .replica_sets = SHARDS },
		{ TABLE_WAKE,
		  { { &wake, grace * changes } },
		  { minute, one, of_minute },
		  0,
		  OTHER_QUEUE,
		  SHARDS,
		  SHARDS,
		  .replica_sets = SHARDS },
		{ TABLE_PEER_OPEN,
		  { { &open_copy, grace * changes * l->replicas } },
		  { peer, one, one, digests },
		  0,
		  "add Kubo nodes",
		  .replica_sets = l->peers },
		{ TABLE_OP_DEDUP,
		  { { &op, ops } },
		  { owner, op_id },
		  0,
		  "",
		  .replica_sets = CAPACITY_RANGES },
		{ TABLE_EVENT_LOG,
		  { { &audit_record, audited } },
		  { { weeks, 1 / weeks }, { AUDIT_CHAINS, 1.0 / AUDIT_CHAINS }, of_week, minutes },
		  0,
		  "add database nodes; beyond 128 nodes, use several keyspaces",
		  .stripes = audit_stripes,
		  .most_stripes = audit_stripes,
		  .name = "event_log/audit",
		  .replica_sets = AUDIT_CHAINS * audit_stripes },
		{ TABLE_EVENT_LOG,
		  { { &usage_event, audited } },
		  { owner, { USAGE_CHAINS, 1.0 / USAGE_CHAINS }, audit_hour, minutes },
		  0,
		  FEWER_PINS,
		  .stripes = stripes,
		  .most_stripes = most_stripes,
		  .name = "event_log/usage",
		  .replica_sets = USAGE_CHAINS * most_stripes },
		{ .table = TABLE_EVENT_LOG,
		  .rows = { { &removed_pin, pins / days * removed_days } },
		  .keys = { owner,
			    { REMOVED_SHARDS, 1.0 / REMOVED_SHARDS },
			    removed_hour,
			    minutes },
		  .remedy = FEWER_PINS,
		  .stripes = stripes,
		  .most_stripes = most_stripes,
		  .name = "event_log/removed",
		  .replica_sets = REMOVED_SHARDS * most_stripes },
		{ TABLE_DOCUMENTS, /* mostly the usage of each day */
		  { { &document, fmin(l->owners * AUDIT_DAYS, audited) } },
		  { one, name },
		  0,
		  "" },
	};
	bool covered[TABLE_COUNT] = { 0 };

	static_assert(ARRAY_LEN(shapes) <= CAPACITY_TABLES_MAX, "there is room for all");
	*out = (struct capacity){ .n = ARRAY_LEN(shapes) };
	for (size_t i = 0; i < out->n; i++) {
		measure(&shapes[i], l, &out->tables[i]);
		out->bytes += out->tables[i].bytes;
		covered[shapes[i].table] = true;
	}
	for (int table = 0; table < TABLE_COUNT; table++)
		assert(covered[table] != stays_small[table]);
	out->nodes = fmax(ceil(out->bytes / l->node_bytes), l->nodes_a_row);
}

/* The stripes of the audit log depend on the number of nodes, which hardly depends on them. */
void capacity_of(const struct capacity_load *load, struct capacity *out)
{
	measure_all(load, 1, out);
	measure_all(load, log_audit_stripes((uint64_t)fmin(out->nodes, UINT32_MAX)), out);
}

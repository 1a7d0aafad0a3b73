#include "service/audit/retention.h"

#include <inttypes.h>

#include "base/log.h"
#include "model/time_text.h"
#include "service/audit/record.h"
#include "service/documents.h"

#define STEP_US US_PER_DAY

struct stored_horizon {
	int64_t at, lost_before;
	int64_t signed_at; /* the time of the checkpoint that names `at`; 0: none does */
};

static struct doc_name horizon_name(void)
{
	return (struct doc_name){ DOCUMENT_AUDIT_HORIZON, SLICE_LIT("retention"),
				  SLICE_LIT("horizon") };
}

static int64_t number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static bool read_stored(const struct audit_options *o, struct stored_horizon *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(&(struct documents){ o->store, o->clock }, horizon_name(), &body, err))
		return false;
	*out = (struct stored_horizon){ number(body, "at"), number(body, "lost_before"),
					number(body, "signed_at") };
	return true;
}

static bool write_stored(const struct audit_options *o, const struct stored_horizon *h,
			 struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_pack("{sI sI sI}", "at", (json_int_t)h->at, "lost_before",
				 (json_int_t)h->lost_before, "signed_at", (json_int_t)h->signed_at);

	return documents_put(&(struct documents){ o->store, o->clock }, horizon_name(), body, 0,
			     err);
}

/* The latest horizon that the retention period allows. */
static int64_t allowed(const struct audit_options *o, int64_t now_us)
{
	return now_us > o->retention_us ? audit_hour_start(now_us - o->retention_us) : 0;
}

bool audit_next_hour(struct audit *audit, int64_t from, int64_t until, int64_t *out,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	*out = 0;
	for (uint8_t shard = 0; shard <= AUDIT_CHECKPOINT_SHARD && from <= until; shard++) {
		const struct event_query query = { AUDIT_STREAM, shard, from, until, NULL, 1 };
		const struct event_row **rows;
		size_t n;

		if (!store_events(audit_options_of(audit)->store, &query, mem, &rows, &n, err))
			return false;
		if (n > 0) {
			*out = audit_hour_start(rows[0]->at);
			until = *out - 1;
		}
	}
	return true;
}

/* ---- the signature: a checkpoint without heads ---- */

static bool sign(const struct audit_options *o, const struct stored_horizon *h, struct err *err)
{
	const struct versioned_key key = secrets_current(o->secrets, SECRET_AUDIT_KEY);
	struct event_row row = { AUDIT_STREAM, AUDIT_CHECKPOINT_SHARD, .at = h->signed_at };
	CLEANUP(buf_free) struct buf body = { 0 };
	struct digest seal;
	uint8_t random[8];

	rand_fill(o->rand, random, sizeof(random));
	row.id = ulid_make(row.at / US_PER_MS, (unsigned)(row.at % US_PER_MS), 0, random);
	buf_printf(&body, "{\"key_version\":%u,\"horizon\":%" PRIi64 ",\"heads\":{}}", key.version,
		   h->at);
	seal = audit_checkpoint_seal(&key.key, &row, buf_slice(&body));
	buf_add_slice(&body, digest_slice(&seal));
	row.body = buf_slice(&body);
	return store_append(o->store, &row, 1, err);
}

/* Once an audit_key is configured, a checkpoint without one proves nothing. */
static bool signs(const struct audit_options *o, const struct event_row *row, int64_t horizon)
{
	struct versioned_key key = secrets_current(o->secrets, SECRET_AUDIT_KEY);
	struct audit_body body;
	struct digest seal;
	uint32_t version;
	bool ok;

	if (!audit_body_parse(row->body, &body))
		return false;
	version = (uint32_t)number(json_root(body.json), "key_version");
	ok = number(json_root(body.json), "horizon") >= horizon &&
	     (version == key.version ||
	      (version > 0 &&
	       secrets_find(o->secrets, SECRET_AUDIT_KEY, version, &key, &(struct err){ 0 })));
	seal = audit_checkpoint_seal(&key.key, row, body.text);
	json_doc_free(body.json);
	return ok && secret_eq(digest_slice(&seal), digest_slice(&body.seal));
}

static bool is_signed(const struct audit_options *o, const struct stored_horizon *h, bool *out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct event_query query = { AUDIT_STREAM, AUDIT_CHECKPOINT_SHARD,
					   h->signed_at, h->signed_at,
					   NULL,         AUDIT_SHARDS };
	const struct event_row **rows;
	size_t n = 0;

	*out = false;
	if (h->signed_at > 0 && h->signed_at < TIME_TEXT_END &&
	    !store_events(o->store, &query, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		*out |= signs(o, rows[i], h->at);
	return true;
}

/* ---- the horizon ---- */

/* A horizon in the future was written by a clock that was ahead, and would hide new records. */
static struct stored_horizon corrected(const struct audit_options *o, struct stored_horizon h,
				       int64_t now_us)
{
	return h.at > now_us ? (struct stored_horizon){ allowed(o, now_us), now_us } : h;
}

bool audit_horizon(struct audit *audit, bool verify, struct audit_horizon *out, struct err *err)
{
	const struct audit_options *o = audit_options_of(audit);
	int64_t now = clock_wall_us(o->clock);
	struct stored_horizon h;

	if (!read_stored(o, &h, err))
		return false;
	h = corrected(o, h, now);
	*out = (struct audit_horizon){ h.at, h.lost_before > h.at ? h.lost_before : 0,
				       h.at <= allowed(o, now) };
	return !verify || out->justified || is_signed(o, &h, &out->justified, err);
}

bool audit_trim(struct audit *audit, struct err *err)
{
	const struct audit_options *o = audit_options_of(audit);
	int64_t now = clock_wall_us(o->clock), limit = allowed(o, now), oldest;
	struct stored_horizon h;

	if (!read_stored(o, &h, err))
		return false;
	if (h.at > now) {
		log_warn("audit records were deleted early, while a clock was ahead");
		h = corrected(o, h, now);
	} else {
		if (!audit_next_hour(audit, h.at, limit - 1, &oldest, err))
			return false;
		if (oldest == 0) /* an earlier run may have stopped before it deleted */
			return h.at == 0 || store_trim_events(o->store, AUDIT_STREAM,
							      h.at < limit ? h.at : limit, err);
		h.at = oldest + STEP_US < limit ? oldest + STEP_US : limit;
	}
	h.signed_at = now;
	return sign(o, &h, err) && write_stored(o, &h, err) &&
	       store_trim_events(o->store, AUDIT_STREAM, h.at, err);
}

/* /v1/bulk: many pins or deny list entries by one request, NDJSON in and out. */
#include "base/alloc.h"
#include "base/log.h"
#include "role/api/kept_copies.h"
#include "role/api/pin_reply.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_deny.h"
#include "service/deny.h"
#include "service/follows/follows.h"
#include "service/pins/pin_reuse.h"

#define LINE_MAX   (64 * 1024)
#define PAUSES_MAX (PACE_DELAY_MAX_US / US_PER_MS / HTTP_CONSUME_PAUSE_MS) /* in a row */

enum bulk_op { BULK_CREATE, BULK_UPDATE, BULK_DELETE, BULK_DENY };

struct bulk {
	struct call *c;
	struct span_ref span;  /* a copy: the loop thread may end c->span during chunk() */
	struct pins_call call; /* of every batch */
	struct buf rest;       /* a line that has not ended */
	struct arena *mem;     /* of one batch, within chunk() */
	uint64_t line;         /* number of the last line that was taken */
	bool overlong;         /* skipping to the end of a line that is too long */
	bool ended;            /* the whole body has arrived */
	enum bulk_op op;
	bool reuses;                   /* a line that equals a live pin creates none */
	bool may_read;                 /* the caller may see such a pin */
	unsigned pauses;               /* since the last chunk */
	uint64_t denied, newly_denied; /* entries written, for the log */
};

struct bulk_item {
	uint64_t line;
	struct json_doc *doc;
	struct slice key;
	const char *why;      /* NULL: sound */
	enum api_error error; /* with `why` */
	struct deny deny;
	struct pin_ask ask;
	struct pin_target target;
	struct pin_reuse reuse;
	struct slice other_version; /* the CID of the target, if the line named its other version */
};

struct bulk_batch {
	struct bulk_item items[PINS_BATCH_MAX];
	size_t n;
};

static bool find_pins(struct bulk *b, const struct cid *cid, struct bulk_item *item,
		      struct pin_page *out, struct err *err)
{
	const struct slice bytes = cid_slice(cid), first = { 0 };
	const struct pin_filter filter = { .cids = &bytes, .n_cids = 1 };

	if (store_list(b->c->api->options.store, b->c->owner, &filter, first, 1, b->mem, out, err))
		return true;
	log_err(LOG_WARN, err, b->c->route->pattern);
	item->error = api_error_fault(err->code);
	return err_set(err, err->code, "The pins of this CID could not be read.");
}

/* The owner's only pin of a CID, or with `either_version` of its other version if it has none.  On
 * failure, item->error classifies *err. */
static bool find_only_pin(struct bulk *b, struct slice text, bool either_version,
			  struct bulk_item *item, struct err *err)
{
	char other_text[CID_TEXT_MAX];
	struct pin_page page;
	struct cid cid, other;

	if (!cid_parse(text, &cid, NULL, err) || !find_pins(b, &cid, item, &page, err))
		return false;
	if (page.n == 0 && cid_other_version(&cid, &other)) {
		if (!find_pins(b, &other, item, &page, err))
			return false;
		if (page.n > 0 && !either_version) {
			cid_text(&other, 0, other_text);
			item->error = API_NOT_FOUND;
			return err_set(err, ERR_INVALID,
				       "The content is pinned as %s. To remove that pin, set "
				       "either_version (--yes).",
				       other_text);
		}
		item->other_version = arena_copy(b->mem, cid_slice(&other));
	}
	if (page.n == 1 && !page.more) {
		item->target.id = page.rows[0].request_id;
		return true;
	}
	item->error = page.n == 0 ? API_NOT_FOUND : API_CONFLICT;
	return err_set(err, ERR_INVALID, "%.*s %s", SLICE_FMT(text),
		       page.n == 0
			       ? "is not pinned for this owner."
			       : "is pinned more than once. Name the pins by ID, or use `pinfold "
				 "pin rm --all CID`.");
}

static bool read_delete(struct bulk *b, const json_t *body, struct bulk_item *item, struct err *err)
{
	struct fields {
		struct slice id, cid, key;
		bool either_version;
	} f = { 0 };
	static const struct json_field fields[] = {
		{ "id", JSON_STR, .offset = offsetof(struct fields, id) },
		{ "cid", JSON_STR, .offset = offsetof(struct fields, cid) },
		{ "key", JSON_STR, .offset = offsetof(struct fields, key) },
		{ "either_version", JSON_FLAG, .offset = offsetof(struct fields, either_version) },
	};
	uint64_t given;

	if (!json_fields(body, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &f, &given,
			 err))
		return false;
	item->target.key = f.key;
	if (!f.id.ptr == !f.cid.ptr)
		return err_set(err, ERR_INVALID, "Give either id or cid.");
	if (f.cid.ptr && f.key.ptr) /* a repetition could not find the removed pin again */
		return err_set(
			err, ERR_INVALID,
			"An idempotency key can be used when removing by id, but not by cid.");
	if (f.cid.ptr)
		return find_only_pin(b, f.cid, f.either_version, item, err);
	return ulid_parse(f.id, &item->target.id, err) || err_wrap(err, "id");
}

static bool read_update(struct bulk *b, const json_t *body, struct bulk_item *item, struct err *err)
{
	if (!v1_read_pin(body, V1_PIN_PATCH_LINE, b->mem, &item->ask, err))
		return false;
	return ulid_parse(json_slice(json_object_get(body, "id")), &item->target.id, err) ||
	       err_wrap(err, "id");
}

static void read_line(struct bulk *b, struct slice text, struct bulk_item *item)
{
	static const struct json_limits limits = { .max_depth = 8 };
	struct err err = { 0 };
	bool ok = json_parse(text, &limits, &item->doc, &err);

	item->error = API_INVALID;
	if (ok && b->op == BULK_DENY)
		ok = v1_read_deny(b->c, json_root(item->doc), b->mem, &item->deny, &err);
	else if (ok && b->op == BULK_CREATE)
		ok = v1_read_pin(json_root(item->doc), V1_PIN_LINE, b->mem, &item->ask, &err);
	else if (ok && b->op == BULK_UPDATE)
		ok = read_update(b, json_root(item->doc), item, &err);
	else if (ok)
		ok = read_delete(b, json_root(item->doc), item, &err);
	item->key = b->op == BULK_DELETE ? item->target.key : item->ask.key;
	if (ok && item->key.ptr && item->key.len == 0)
		ok = err_set(&err, ERR_INVALID,
			     "the line's idempotency key is empty; omit the field 'key' or give it "
			     "a value");
	if (!ok)
		item->why = arena_printf(b->mem, "%s", err.text);
}

/* ---- replies ---------------------------------------------------------------------------- */

static void begin_result(struct json_writer *w, const struct bulk_item *item, unsigned status)
{
	json_begin_object(w);
	json_key_u64(w, "line", item->line);
	json_key_u64(w, "status", status);
	if (item->key.len > 0)
		json_key_str(w, "key", item->key);
}

static void end_result(struct json_writer *w)
{
	json_end_object(w);
	buf_add_byte(w->out, '\n');
}

static void write_error(const struct bulk_item *item, enum api_error error, const char *detail,
			struct buf *out)
{
	struct json_writer w = json_writer(out);

	begin_result(&w, item, api_error_status(error));
	json_key(&w, "error");
	json_begin_object(&w);
	json_key_cstr(&w, "code", api_error_code(error));
	if (!detail || !*detail)
		detail = api_error_detail(error, NULL);
	if (*detail)
		json_key_cstr(&w, "detail", detail);
	json_end_object(&w);
	end_result(&w);
}

static void write_result(const struct bulk *b, const struct bulk_item *item,
			 const struct pins_result *result, struct buf *out)
{
	static const unsigned statuses[] = {
		[BULK_CREATE] = 202, [BULK_UPDATE] = 200, [BULK_DELETE] = 204, [BULK_DENY] = 201
	};
	struct json_writer w = json_writer(out);
	struct pin_extra extra = { .published = b->c->api->published };

	if (result->outcome != PINS_DONE) {
		write_error(item, api_error_outcome(result->outcome), result->why, out);
		return;
	}
	begin_result(&w, item, item->reuse.existed ? 200 : statuses[b->op]);
	if (item->reuse.extended)
		json_key_bool(&w, "extended", true);
	if (item->reuse.retried)
		json_key_bool(&w, "retried", true);
	if (result->replayed && result->body.len > 0) {
		json_key(&w, "pin");
		json_raw(&w, result->body);
	} else if (result->pin && (b->may_read || !item->reuse.existed)) {
		json_key(&w, "pin");
		v1_write_pin(&w, result->pin, &extra);
	}
	if (item->other_version.len > 0)
		json_key_cid(&w, item->other_version, 0);
	if (b->op == BULK_DENY)
		v1_write_deny_hits(b->c, &item->deny, &w);
	kept_copies_write(&w, b->c, result);
	end_result(&w);
}

/* What a repetition under the line's key gets. */
static void encode(void *ctx, const struct pins_result *result, struct arena *mem,
		   uint16_t *http_status, struct slice *body)
{
	struct pin_extra extra = { .published = ((struct call *)ctx)->api->published };
	struct buf text = { 0 };
	struct json_writer w = json_writer(&text);

	*http_status = 200;
	if (!result->pin)
		return;
	v1_write_pin(&w, result->pin, &extra);
	*body = arena_copy(mem, buf_slice(&text));
	buf_free(&text);
}

/* ---- batches ---------------------------------------------------------------------------- */

/* The call may have begun long ago, and its key been revoked since.  False: *error is what each
 * line is told. */
static bool may_go_on(const struct bulk *b, enum api_error *error)
{
	struct err err = { 0 };
	bool good;

	if (call_key_is_good(b->c, &good, &err)) {
		*error = API_UNAUTHORIZED;
		return good;
	}
	*error = api_error_fault(err.code);
	availability_fault(&b->c->counted, &err);
	log_err(LOG_WARN, &err, b->c->route->pattern);
	return false;
}

static struct slice deny_digests(const struct deny *rows, size_t n, struct arena *mem)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	for (size_t i = 0; i < n; i++)
		buf_printf(&text, "%s%s", i ? "\n" : "", hex_text(rows[i].digest, mem));
	return arena_copy(mem, buf_slice(&text));
}

static bool deny_all(struct bulk *b, struct bulk_item *const *sound, size_t n,
		     struct pins_result *results, uint64_t *mark, struct err *err)
{
	struct store *store = b->c->api->options.store;
	struct deny *rows = arena_new_array(b->mem, struct deny, n);
	size_t added;

	for (size_t i = 0; i < n; i++) {
		rows[i] = sound[i]->deny;
		results[i].outcome = PINS_DONE;
	}
	if (!deny_add_all(store, rows, n, b->mem, &added, err))
		return false;
	b->denied += n;
	b->newly_denied += added;
	if (!call_audit_change(b->c, deny_digests(rows, n, b->mem), b->mem, err)) {
		err->code = ERR_TIMEOUT; /* the entries were added */
		return false;
	}
	*mark = store_mark(store);
	return true;
}

static bool create_or_reuse(struct bulk *b, struct bulk_item *const *sound,
			    const struct pin_ask *asks, size_t n, struct pins_result *results,
			    uint64_t *mark, struct err *err)
{
	struct pin_reuse *reuses = arena_new_array(b->mem, struct pin_reuse, n);
	struct map versions = { 0 };
	const bool ok = follows_version_pins(DOCS(b->c), b->c->owner, &versions, err) &&
			pins_create_or_reuse(b->c->api->options.pins, &b->call, asks, n, &versions,
					     b->mem, results, reuses, mark, err);

	for (size_t i = 0; i < n; i++)
		sound[i]->reuse = reuses[i];
	map_free(&versions);
	return ok;
}

/* False: *error is what each line is told. */
static bool run_verb(struct bulk *b, struct bulk_item *const *sound, size_t n,
		     struct pins_result *results, enum api_error *error)
{
	struct pins *pins = b->c->api->options.pins;
	struct pin_target *targets = arena_new_array(b->mem, struct pin_target, n);
	struct pin_ask *asks = arena_new_array(b->mem, struct pin_ask, n);
	struct err err = { 0 };
	uint64_t mark = 0;
	bool ok;

	for (size_t i = 0; i < n; i++) {
		asks[i] = sound[i]->ask;
		targets[i] = sound[i]->target;
	}
	if (b->op == BULK_DENY)
		ok = deny_all(b, sound, n, results, &mark, &err);
	else if (b->op == BULK_UPDATE)
		ok = pins_revise_all(pins, &b->call, targets, asks, n, b->mem, results, &mark,
				     &err);
	else if (b->reuses)
		ok = create_or_reuse(b, sound, asks, n, results, &mark, &err);
	else if (b->op == BULK_CREATE)
		ok = pins_create(pins, &b->call, asks, n, b->mem, results, &mark, &err);
	else
		ok = pins_remove(pins, &b->call, targets, n, b->mem, results, &mark, &err);
	*error = ok ? API_UNKNOWN : api_error_fault(err.code);
	/* A line is told only what is durable; other requests share the wait. */
	ok = ok && store_sync(b->c->api->options.store, mark, &err);
	if (!ok)
		availability_fault(&b->c->counted, &err);
	if (!ok && *error != API_NO_SPACE) /* that the store has said once */
		log_err(*error == API_INTERNAL ? LOG_ERROR : LOG_WARN, &err, b->c->route->pattern);
	return ok;
}

/* Records the lines that no verb has recorded: unsound ones, and with `failed` the others. */
static void record_refusals(struct bulk *b, const struct bulk_batch *batch,
			    const enum api_error *failed)
{
	CLEANUP(buf_free) struct buf lines = { 0 };

	for (enum api_error error = 0; error < API_ERRORS; error++) {
		lines.len = 0;
		for (const struct bulk_item *item = batch->items; item < batch->items + batch->n;
		     item++) {
			const json_t *body = item->doc ? json_root(item->doc) : NULL;
			const json_t *cid = json_object_get(body, "cid");
			const struct slice named =
				json_slice(cid ? cid : json_object_get(body, "id"));

			if (item->why ? item->error != error : !failed || *failed != error)
				continue;
			buf_printf(&lines, "%sline %llu", lines.len > 0 ? "\n" : "",
				   (unsigned long long)item->line);
			if (owner_valid(named)) /* one short word */
				buf_printf(&lines, " %.*s", SLICE_FMT(named));
		}
		if (lines.len > 0)
			call_audit_failure(b->c, buf_slice(&lines), api_error_code(error));
	}
}

static void run_batch(struct bulk *b, struct bulk_batch *batch, struct buf *out)
{
	struct bulk_item **sound = arena_new_array(b->mem, struct bulk_item *, batch->n);
	struct pins_result *results = arena_new_array(b->mem, struct pins_result, batch->n);
	enum api_error error = API_INTERNAL;
	size_t n = 0, next = 0;
	bool ran, ok;

	for (size_t i = 0; i < batch->n; i++) {
		if (!batch->items[i].why)
			sound[n++] = &batch->items[i];
	}
	ran = n > 0 && may_go_on(b, &error);
	ok = n == 0 || (ran && run_verb(b, sound, n, results, &error));
	record_refusals(b, batch, !ok && (!ran || b->op == BULK_DENY) ? &error : NULL);
	for (size_t i = 0; i < batch->n; i++) {
		struct bulk_item *item = &batch->items[i];

		if (item->why)
			write_error(item, item->error, item->why, out);
		else if (!ok)
			write_error(item, error, "", out);
		else
			write_result(b, item, &results[next++], out);
		json_doc_free(item->doc);
	}
	batch->n = 0;
	arena_reset(b->mem);
}

static bool blank(struct slice line)
{
	for (size_t i = 0; i < line.len; i++) {
		if (!memchr(" \t\r", line.ptr[i], 3))
			return false;
	}
	return true;
}

/* True if the line has the key of one in the batch, or updates the same pin. */
static bool repeats_line(const struct bulk *b, const struct bulk_batch *batch,
			 const struct bulk_item *item)
{
	for (size_t i = 0; i < batch->n && item->key.len > 0; i++) {
		if (slice_eq(batch->items[i].key, item->key))
			return true;
	}
	for (size_t i = 0; i < batch->n && b->op == BULK_UPDATE && !item->why; i++) {
		if (ulid_cmp(&batch->items[i].target.id, &item->target.id) == 0)
			return true;
	}
	return false;
}

static void take_line(struct bulk *b, struct bulk_batch *batch, struct slice line, struct buf *out)
{
	struct bulk_item *item = &batch->items[batch->n];

	b->line++;
	if (!b->overlong && blank(line))
		return;
	*item = (struct bulk_item){ .line = b->line, .error = API_INVALID };
	if (b->overlong || line.len > LINE_MAX) {
		item->why = "the line is too long; at most 65536 bytes are allowed";
	} else {
		read_line(b, line, item);
		if (repeats_line(b, batch, item)) { /* the earlier line must be done first */
			json_doc_free(item->doc);
			run_batch(b, batch, out);
			item = &batch->items[0];
			*item = (struct bulk_item){ .line = b->line };
			read_line(b, line, item);
		}
	}
	b->overlong = false;
	batch->n++;
}

/* Keeps what follows the last line's end until more of it comes. */
static void keep_rest(struct bulk *b, struct slice bytes)
{
	if (b->overlong)
		return;
	buf_add_slice(&b->rest, bytes);
	if (b->rest.len > LINE_MAX) {
		b->overlong = true;
		b->rest.len = 0;
	}
}

static void take_lines(struct bulk *b, struct bulk_batch *batch, struct slice bytes, bool last,
		       struct buf *out)
{
	const uint8_t *end;

	while (bytes.len > 0 && (end = memchr(bytes.ptr, '\n', bytes.len))) {
		size_t len = (size_t)(end - bytes.ptr);
		struct slice line = SLICE_OF(bytes.ptr, len);

		if (b->rest.len > 0) {
			keep_rest(b, line);
			line = buf_slice(&b->rest);
		}
		take_line(b, batch, line, out);
		b->rest.len = 0;
		bytes = SLICE_OF(bytes.ptr + len + 1, bytes.len - len - 1);
		if (batch->n == PINS_BATCH_MAX)
			run_batch(b, batch, out);
	}
	keep_rest(b, bytes);
	if (last && (b->rest.len > 0 || b->overlong))
		take_line(b, batch, buf_slice(&b->rest), out);
	if (batch->n > 0)
		run_batch(b, batch, out);
}

/* Whoever makes the lines may take hours: meanwhile nothing is held but the rest of a line. */
static bool chunk(void *arg, struct slice bytes, bool last, struct buf *out, struct err *err)
{
	struct bulk_batch *batch;
	struct bulk *b = arg;
	SPAN_REF_SCOPE(b->span);

	/* A reply is also unwanted while the server stops, but then the client still waits. */
	if (b->pauses > 0 && http_response_unwanted(b->c->res) &&
	    !b->c->api->options.readiness->stopping)
		return err_set(err, ERR_CANCELED, CALL_LEFT_TEXT);
	batch = xmalloc(sizeof(*batch));
	batch->n = 0;
	b->ended = last;
	b->pauses = 0;
	b->mem = arena_new();
	take_lines(b, batch, bytes, last, out);
	arena_free(b->mem);
	xfree(batch);
	return true;
}

static bool pauses(void *arg)
{
	struct bulk *b = arg;
	const struct api *api = b->c->api;

	if (!api->pace || b->op == BULK_DENY || b->pauses >= PAUSES_MAX)
		return false;
	if (api->options.readiness->stopping)
		return false;
	if (b->line == 0 && call_takes_down(b->c)) /* the pins of one CID fit into a chunk */
		return false;
	if (!pace_is_behind(api->pace, b->c->owner, clock_mono_us(api->options.clock)))
		return false;
	if (b->pauses++ == 0)
		metrics_add(api->options.metrics, METRIC_HTTP_DELAYED, 0, 0, 1);
	return true;
}

static void close_bulk(void *arg)
{
	struct bulk *b = arg;
	SPAN_REF_SCOPE(b->span);

	if (b->denied > 0)
		order_log(b->c, "deny add",
			  arena_printf(b->c->mem, "%llu entries", (unsigned long long)b->denied),
			  "",
			  arena_printf(b->c->mem, "%llu new", (unsigned long long)b->newly_denied));
	call_audit_stream_end(b->c, b->ended ? "ok" : "client_left");
	buf_free(&b->rest);
}

static bool reply_bulk(struct call *c, struct bulk options)
{
	static const struct http_consume_ops ops = { .chunk = chunk,
						     .close = close_bulk,
						     .pauses = pauses };
	struct bulk *b = arena_new_of(c->mem, struct bulk);

	*b = options;
	b->c = c;
	b->span = span_current();
	b->call = call_pins(c);
	b->call.encode = encode;
	b->call.encode_ctx = c;
	c->res->status = 200;
	c->res->content_type = "application/x-ndjson";
	http_response_consume(c->res, &ops, b);
	return true;
}

bool v1_bulk_create(struct call *c, struct err *err)
{
	struct bulk options = { .op = BULK_CREATE };

	if (!v1_read_flag(c, "reuse", &options.reuses))
		return true;
	if (options.reuses && !call_may(c, ACTION_PINS_READ, c->owner, &options.may_read, err))
		return false;
	return reply_bulk(c, options);
}

bool v1_bulk_update(struct call *c, struct err *err UNUSED)
{
	return reply_bulk(c, (struct bulk){ .op = BULK_UPDATE });
}

bool v1_bulk_delete(struct call *c, struct err *err UNUSED)
{
	return reply_bulk(c, (struct bulk){ .op = BULK_DELETE });
}

bool v1_bulk_deny(struct call *c, struct err *err UNUSED)
{
	return reply_bulk(c, (struct bulk){ .op = BULK_DENY });
}

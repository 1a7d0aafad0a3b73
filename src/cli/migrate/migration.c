#include "cli/migrate/migration.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/migrate/extra_pins.h"
#include "cli/migrate/pin_file.h"
#include "cli/migrate/temp_file.h"
#include "cli/table.h"
#include "interop/import_repair.h"
#include "migrate/wire.h"
#include "model/cid.h"

#define BATCH_BYTES ((size_t)160 << 10) /* with one more pin, below the default http.max_body */
#define IDLE_MS     200                 /* of the input, before a partial batch is sent */
#define PART        "shard part "       /* starts the label of a part of a sharded pin */

/* ---- the server ---- */

enum exit_code migration_open(struct migration *m)
{
	enum exit_code code = client_open(m->in, &m->client);
	struct err err;

	m->share = -1;
	progress_start(&m->progress);
	if (!code)
		code = client_call(&m->client, "GET", "/v1/status", NULL, &m->status);
	if (!code)
		code = client_call(&m->client, "GET", "/v1/peers", NULL, &m->peers);
	if (!code && m->mode != MIGRATION_DRY_RUN &&
	    !temp_file_open(m->mode == MIGRATION_IMPORT ? &m->journal : &m->matched, &err))
		code = failed(&err);
	return code;
}

enum exit_code migration_post(struct client *client, const char *path, struct slice body,
			      enum call_effect effect, json_t **reply)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct invocation scratch = *client->in;
	struct client once = *client;

	scratch.mem = mem;
	once.in = &scratch;
	return client_send(&once,
			   (struct client_request){ .method = "POST",
						    .path = path,
						    .text = (const char *)arena_copy(mem, body).ptr,
						    .effect = effect },
			   reply);
}

const json_t *migration_node(const struct migration *m, struct slice id)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice text = peer_text_of(id, mem);
	const json_t *peer;
	size_t i;

	json_array_foreach(json_object_get(m->peers, "peers"), i,
			   peer) if (slice_eq_str(text, member(mem, peer, "id", "-"))) return peer;
	return NULL;
}

enum exit_code migration_require_node(const struct migration *m, struct slice id)
{
	if (migration_node(m, id) || is_given(m->in, "skip-missing-nodes"))
		return EXIT_DONE;
	fprintf(stderr,
		"pinfold: The source uses the Kubo node %.*s, which this server does not have. Add "
		"it "
		"with `pinfold node add URL`, or pass --skip-missing-nodes to fetch its content "
		"again.\n",
		SLICE_FMT(peer_text_of(id, m->in->mem)));
	return EXIT_FAILED;
}

enum exit_code migration_use_map(struct migration *m)
{
	CLEANUP(json) json_t *body = NULL;
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < m->map.n && m->mode != MIGRATION_VERIFY; i++)
		if (migration_require_node(m, m->map.at[i].kubo) != EXIT_DONE)
			code = EXIT_FAILED;
	if (code || m->map.n == 0 || m->mode != MIGRATION_IMPORT)
		return code;
	body = json_pack("{ss}", "peer_map", (const char *)peer_map_text(&m->map, m->in->mem).ptr);
	return client_call(&m->client, "POST", "/v1/migration/peers", body, NULL);
}

/* ---- reports ---- */

static void report(struct migration *m, FILE *to, const char *kind, const char *what,
		   const char *detail)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf line = { 0 };
	struct json_writer w = json_writer(&line);

	progress_clear(&m->progress);
	if (!m->client.json) {
		fprintf(to, "%s: %s: %s\n", kind, text_cleaned(what, mem),
			text_cleaned(detail, mem));
		return;
	}
	json_begin_object(&w);
	json_key_cstr(&w, kind, what);
	json_key_cstr(&w, "detail", detail);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&line)));
}

void migration_differs(struct migration *m, const char *what, const char *how)
{
	m->counts.differences++;
	report(m, stdout, "difference", what, how);
}

void migration_warns(struct migration *m, const char *what, const char *how)
{
	m->counts.warnings++;
	report(m, stderr, "warning", what, how);
}

static void refuse(struct migration *m, const char *what, const char *why)
{
	m->counts.refused++;
	report(m, stderr, "refused", what, why);
}

void migration_refuse(struct migration *m, const char *where, const char *why)
{
	m->counts.read++;
	refuse(m, where, why);
}

/* ---- batches ---- */

enum pass { PASS_WRITE, PASS_COUNT, PASS_VERIFY };

static void count_result(struct migration *m, const char *label, const char *found,
			 const char *detail)
{
	m->counts.added += strcmp(found, "missing") == 0;
	m->counts.updated += strcmp(found, "different") == 0;
	m->counts.unchanged += strcmp(found, "same") == 0;
	m->counts.expired += strcmp(found, "expired") == 0;
	if (strcmp(found, "refused") == 0)
		refuse(m, label, detail);
}

static void verify_result(struct migration *m, const char *label, const json_t *result,
			  struct arena *mem)
{
	const char *found = member(mem, result, "found", ""),
		   *detail = member(mem, result, "detail", "");
	bool alone = m->mode == MIGRATION_VERIFY;
	/* `migrate finish` removes the parts of sharded pins. */
	bool retired = alone && slice_starts_with(slice_str(label), PART);

	if (strcmp(found, "different") == 0)
		migration_differs(m, label, arena_printf(mem, "differs in %s", detail));
	else if (strcmp(found, "missing") == 0 && !retired)
		migration_differs(m, label, "missing in Pinfold");
	else if (alone && strcmp(found, "missing") != 0)
		count_result(m, label, found, detail);
	if (alone)
		extra_pins_match(m->matched, member(mem, result, "id", ""));
}

/* A batch that the server is working on while the next one is read. */
struct flight {
	pthread_t thread;
	struct client *client;
	struct arena *mem;
	enum pass pass;
	enum call_effect effect;
	struct slice body, labels;
	size_t n;
	enum exit_code code;
	json_t *reply;
};

static void *post_batch(void *arg)
{
	struct flight *f = arg;

	f->code = migration_post(f->client, "/v1/migration/pins", f->body, f->effect, &f->reply);
	return NULL;
}

static enum exit_code take_results(struct migration *m, const struct flight *f)
{
	const json_t *results = json_object_get(f->reply, "results");
	const char *label = (const char *)f->labels.ptr;

	if (json_array_size(results) != f->n) {
		fprintf(stderr,
			"pinfold: The server returned a result for only %zu of %zu pins. Run the "
			"command again to import the rest.\n",
			json_array_size(results), f->n);
		return EXIT_FAILED;
	}
	for (size_t i = 0; i < f->n; i++, label += strlen(label) + 1) {
		const json_t *result = json_array_get(results, i);

		if (f->pass == PASS_VERIFY)
			verify_result(m, label, result, f->mem);
		else
			count_result(m, label, member(f->mem, result, "found", ""),
				     member(f->mem, result, "detail", ""));
	}
	return EXIT_DONE;
}

/* Waits for the batch in flight, if there is one. */
static enum exit_code await_batch(struct migration *m)
{
	struct flight *f = TAKE(m->flight);
	enum exit_code code;

	if (!f)
		return EXIT_DONE;
	pthread_join(f->thread, NULL);
	code = f->code ? f->code : take_results(m, f);
	json_decref(f->reply);
	arena_free(f->mem);
	return code;
}

/* Only one batch is in flight, so the server sees the pins in the order of the source. */
static enum exit_code send_batch(struct migration *m, enum pass pass)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct flight *f = arena_new_of(mem, struct flight);
	enum exit_code code;

	*f = (struct flight){ .client = &m->client,
			      .mem = mem,
			      .pass = pass,
			      .effect = migration_effect(m),
			      .labels = arena_copy(mem, buf_slice(&m->labels)),
			      .n = m->n_batch };
	f->body = slice_str(arena_printf(mem,
					 "{\"write\":%s,\"skip_unreachable\":%s,\"pins\":[%.*s]}",
					 pass == PASS_WRITE ? "true" : "false",
					 is_given(m->in, "skip-missing-nodes") ? "true" : "false",
					 SLICE_FMT(buf_slice(&m->batch))));
	code = await_batch(m);
	if (code)
		return code;
	if (pthread_create(&f->thread, NULL, post_batch, f) != 0) {
		fputs("pinfold: Cannot start a thread.\n", stderr);
		return EXIT_FAILED;
	}
	m->flight = f;
	mem = NULL;
	return EXIT_DONE;
}

struct journal_head {
	size_t n, batch_len, labels_len;
};

static bool journal_write(struct migration *m, struct err *err)
{
	const struct journal_head head = { m->n_batch, m->batch.len, m->labels.len };

	return (fwrite(&head, sizeof(head), 1, m->journal) == 1 &&
		fwrite(m->batch.ptr, m->batch.len, 1, m->journal) == 1 &&
		fwrite(m->labels.ptr, m->labels.len, 1, m->journal) == 1) ||
	       temp_file_failed(err);
}

/* Makes the next batch of the journal the current one.  False at its end. */
static bool journal_read(struct migration *m)
{
	struct journal_head head;

	m->batch.len = m->labels.len = 0;
	if (fread(&head, sizeof(head), 1, m->journal) != 1 ||
	    fread(buf_reserve(&m->batch, head.batch_len), head.batch_len, 1, m->journal) != 1 ||
	    fread(buf_reserve(&m->labels, head.labels_len), head.labels_len, 1, m->journal) != 1)
		return false;
	m->n_batch = head.n;
	m->batch.len = head.batch_len;
	m->labels.len = head.labels_len;
	return true;
}

static enum exit_code flush(struct migration *m)
{
	static const enum pass passes[] = { [MIGRATION_IMPORT] = PASS_WRITE,
					    [MIGRATION_DRY_RUN] = PASS_COUNT,
					    [MIGRATION_VERIFY] = PASS_VERIFY };
	enum exit_code code;
	struct err err;

	if (m->n_batch == 0)
		return EXIT_DONE;
	if (m->journal && !journal_write(m, &err))
		return failed(&err);
	code = send_batch(m, passes[m->mode]);
	m->n_batch = m->batch.len = m->labels.len = 0;
	progress_show(&m->progress, m->counts.read, m->counts.refused, m->share);
	return code;
}

enum exit_code migration_drain(struct migration *m)
{
	enum exit_code code = flush(m);

	return code ? code : await_batch(m);
}

/* ---- pins ---- */

bool migration_parse(struct migration *m, struct slice text, const char *where, struct arena *mem,
		     struct import_pin *out)
{
	const char *warning;
	struct clock clock;
	struct err why;

	clock_init_system(&clock);
	if (!import_pin_repair(text, clock_wall_us(&clock), mem, out, &warning, &why)) {
		migration_refuse(m, where, why.text);
		return false;
	}
	if (!warning && out->from_status && !m->has_replicas)
		warning = "status output has no replication factors; use the output of `pin ls`";
	if (warning)
		migration_warns(m, where, warning);
	return true;
}

static void add_label(struct buf *labels, const struct import_pin *pin)
{
	char text[CID_TEXT_MAX] = "invalid CID";
	struct err ignored;
	struct cid cid;

	if (cid_decode(pin->pin.cid, &cid, &ignored))
		cid_text(&cid, 0, text);
	buf_printf(labels, "%s%s", cluster_pin_is_part(&pin->pin) ? PART : "", text);
	if (pin->owner.len > 0)
		buf_printf(labels, " of %.*s", SLICE_FMT(pin->owner));
	buf_add_byte(labels, '\0');
}

enum exit_code migration_add(struct migration *m, struct import_pin *pin)
{
	struct json_writer w = json_writer(&m->batch);

	pin->pin.migration.source = m->source;
	if (!m->take)
		pin->pin.migration.owned_names.n = 0;
	if (m->has_replicas && !cluster_pin_is_part(&pin->pin)) {
		pin->pin.rf_min = m->rf_min;
		pin->pin.rf_max = m->rf_max;
	}
	if (m->client.owner) /* the server uses the owner that the call acts for */
		pin->owner = (struct slice){ 0 };
	m->names_owners |= pin->owner.len > 0;
	m->counts.read++;
	m->counts.sharded += pin->pin.type == CLUSTER_META;
	if (m->n_batch++ > 0)
		buf_add_byte(&m->batch, ',');
	wire_write_pin(&w, pin);
	add_label(&m->labels, pin);
	return m->n_batch < MIGRATE_BATCH_MAX && m->batch.len < BATCH_BYTES ? EXIT_DONE : flush(m);
}

struct file_reader {
	struct migration *m;
	migration_prepare *prepare;
	void *ctx;
	struct pin_file file;
	struct arena *mem; /* reset for each pin */
	enum exit_code code;
};

static bool on_text(void *ctx, struct slice text, struct err *err UNUSED)
{
	struct file_reader *r = ctx;
	struct import_pin pin;

	arena_reset(r->mem);
	if (!migration_parse(r->m, text, arena_printf(r->mem, "line %" PRIu64, r->file.lines.line),
			     r->mem, &pin))
		return true;
	r->prepare(r->m, &pin, r->mem, r->ctx);
	r->code = migration_add(r->m, &pin);
	return r->code == EXIT_DONE;
}

static bool read_file(struct file_reader *r, int fd, struct err *err)
{
	struct stat st;
	double size = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) ? (double)st.st_size : 0, done = 0;
	uint8_t chunk[64 << 10];

	for (ssize_t n = -1; n != 0;) {
		if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, IDLE_MS) == 0 &&
		    (r->code = migration_drain(r->m)) != EXIT_DONE)
			return false;
		n = read(fd, chunk, sizeof(chunk));
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_set(err, ERR_INVALID, "%s", strerror(errno));
		done += (double)n;
		r->m->share = size > 0 ? done / size : -1;
		if (!pin_file_feed(&r->file, SLICE_OF(chunk, (size_t)n), n == 0, on_text, r, err))
			return false;
	}
	return true;
}

enum exit_code migration_add_file(struct migration *m, int fd, struct slice head, const char *name,
				  migration_prepare *prepare, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct file_reader r = { .m = m,
				 .prepare = prepare,
				 .ctx = ctx,
				 .file.decoder.encoding = given(m->in, "encoding"),
				 .mem = mem };
	struct err err;
	bool ok = pin_file_feed(&r.file, head, false, on_text, &r, &err) && read_file(&r, fd, &err);

	pin_file_free(&r.file);
	if (ok || r.code)
		return r.code;
	err_wrap(&err, "%s", name);
	return failed(&err);
}

/* ---- the end ---- */

static enum exit_code verify_journal(struct migration *m)
{
	enum exit_code code = EXIT_DONE;
	struct err err;

	if (!temp_file_rewind(m->journal, &err))
		return failed(&err);
	for (uint64_t done = 0; !code && journal_read(m); done += m->n_batch) {
		code = send_batch(m, PASS_VERIFY);
		progress_show(&m->progress, done, m->counts.differences,
			      (double)done / (double)m->counts.read);
	}
	if (!code)
		code = await_batch(m);
	if (ferror(m->journal) && !temp_file_failed(&err))
		return failed(&err);
	if (code || m->counts.differences > 0 || m->counts.refused > 0 ||
	    !slice_eq_str(m->source, CLUSTER_SOURCE)) /* the only source of shards */
		return code;
	return migration_post(&m->client, "/v1/migration/pins",
			      SLICE_LIT("{\"pins\":[],\"complete\":true}"), migration_effect(m),
			      NULL);
}

enum exit_code migration_end(struct migration *m)
{
	enum exit_code code = migration_drain(m);

	if (code || m->mode == MIGRATION_DRY_RUN)
		return code;
	return m->mode == MIGRATION_IMPORT ? verify_journal(m) : extra_pins_report(m);
}

void migration_close(struct migration *m)
{
	(void)await_batch(m); /* left by a source that failed */
	client_close(&m->client);
	json_decref(m->status);
	json_decref(m->peers);
	buf_free(&m->batch);
	buf_free(&m->labels);
	temp_file_close(m->journal);
	temp_file_close(m->matched);
}

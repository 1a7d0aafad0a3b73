#include "kubo/transfer.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "http_client/transport.h"
#include "kubo/classify.h"
#include "kubo/self_tests.h"

#define MAX_RUNNING_DEFAULT 32
#define ANSWER_MAX_BYTES    ((uint64_t)1 << 20) /* of what is no stream */
#define ERROR_MAX_BYTES     ((size_t)4096)      /* kept of a page that tells an error */
#define LIST_PART           512                 /* pins that make a part worth giving out */
#define CONNECT_TIMEOUT_US  (5 * US_PER_S)
/* Authorities that were mended are read again after so long; a day else.  A file that could not be
 * read is not kept; no test waits for one that could. */
#define CA_CACHE_S 60L

#define TEST_BLOCK_BYTES    ((size_t)256 << 10) /* the size of Kubo's chunks */
#define TEST_BOUNDARY       "pinfold-test-block"
#define EXPORT_BUFFER_BYTES (256L << 10)

bool curl_node_new(const struct kubo_node *cfg, struct clock *clock, bool *part_is_there,
		   struct curl_node **out, struct err *err)
{
	static const char *const headers[] = { ("User-Agent: pinfold/" PINFOLD_VERSION),
					       "Content-Type:", "Accept:" };
	CLEANUP(curl_node_free) struct curl_node *node = xcalloc(1, sizeof(*node));
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf path = { 0 }, auth = { 0 };

	if (!request_base(cfg->url, &node->base, &path, err))
		return false;
	if (cfg->secret && strpbrk(cfg->secret, "\r\n"))
		return err_set(err, ERR_INVALID, "the secret for Kubo's API contains a line break");
	for (size_t i = 0; i < ARRAY_LEN(headers); i++)
		node->headers = curl_slist_append(node->headers, headers[i]);
	if (cfg->auth == KUBO_AUTH_BEARER) {
		buf_printf(&auth, "Authorization: Bearer %s", cfg->secret);
		buf_add_byte(&auth, 0);
		node->headers = curl_slist_append(node->headers, (const char *)auth.ptr);
	}
	if (cfg->auth == KUBO_AUTH_BASIC)
		node->user_password = xstrdup(cfg->secret);
	if (path.len > 0) {
		buf_add_byte(&path, 0);
		node->socket_path = xstrdup((const char *)path.ptr);
	}
	if (cfg->ca_file)
		node->ca_file = xstrdup(cfg->ca_file);
	if (!node->socket_path)
		node->host = route_host_of(cfg->url);
	node->clock = clock;
	node->part_is_there = part_is_there;
	node->max_running = cfg->max_connections ? cfg->max_connections : MAX_RUNNING_DEFAULT;
	node->waiting_end = &node->waiting;
	*out = TAKE(node);
	return true;
}

void curl_node_free(struct curl_node *node)
{
	if (!node)
		return;
	while (node->idle) {
		struct transfer *transfer = node->idle;

		node->idle = transfer->next;
		transfer_free(transfer);
	}
	curl_slist_free_all(node->headers);
	buf_free(&node->base);
	buf_free(&node->local.headers);
	xfree(node->socket_path);
	xfree(node->user_password);
	xfree(node->ca_file);
	xfree(node->host);
	xfree(node);
}

static bool is_stream(const struct transfer *t)
{
	return t->op.kind == KUBO_PIN_ADD || t->op.kind == KUBO_PIN_LIST ||
	       t->op.kind == KUBO_REPO_GC || t->op.kind == KUBO_DAG_STAT ||
	       t->op.kind == KUBO_REPO_VERIFY;
}

static bool on_line(void *ctx, struct slice line)
{
	struct transfer *t = ctx;
	struct kubo_progress before = t->done.progress;

	if (!reply_line(&t->reply, line))
		return false;
	if (t->op.kind != KUBO_PIN_ADD)
		return true;
	if (t->done.progress.nodes == before.nodes && t->done.progress.bytes == before.bytes)
		return true;
	t->heard_us = clock_mono_us(t->node->clock);
	if (t->op.advanced)
		t->op.advanced(t->op.ctx, t->done.progress);
	return true;
}

bool transfer_take_body(struct transfer *t, long status, struct slice bytes)
{
	size_t room = ERROR_MAX_BYTES - t->error_body.len;

	t->received += bytes.len;
	if (t->op.kind != KUBO_PIN_ADD)
		t->heard_us = clock_mono_us(t->node->clock);
	if (t->reader && status == 200)
		return transfer_export_take(t, bytes);
	if (!is_stream(t) && t->received > ANSWER_MAX_BYTES)
		return false;
	if (status == 200)
		return t->op.kind == KUBO_SELF_TEST || lines_feed(&t->lines, bytes, on_line, t);
	buf_add(&t->error_body, bytes.ptr, bytes.len < room ? bytes.len : room);
	return t->received <= ANSWER_MAX_BYTES;
}

static size_t on_body(char *bytes, size_t one, size_t n, void *ctx)
{
	struct transfer *t = ctx;
	long status = 0;

	assert(one == 1);
	if (t->op.kind == KUBO_PIN_LIST &&
	    t->reply.pins.len / sizeof(struct kubo_pin) >= LIST_PART) {
		t->wants_taker = *t->node->part_is_there = true;
		return CURL_WRITEFUNC_PAUSE;
	}
	if (t->op.kind == KUBO_DAG_EXPORT && !transfer_export_admits(t, n))
		return CURL_WRITEFUNC_PAUSE;
	curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
	return transfer_take_body(t, status, SLICE_OF(bytes, n)) ? n : 0;
}

void transfer_stream_error(struct slice line, char text[KUBO_TEXT_MAX + 1])
{
	static const char name[] = "X-Stream-Error:";
	size_t from = sizeof(name) - 1;

	if (line.len <= from || (line.ptr[0] | 0x20) != 'x' ||
	    strncasecmp((const char *)line.ptr, name, from) != 0)
		return;
	while (from < line.len && line.ptr[from] == ' ')
		from++;
	reply_error_text(SLICE_OF(line.ptr + from, line.len - from), text);
}

/* Comes for headers and, after the body, for trailers. */
static size_t on_header(char *bytes, size_t one, size_t n, void *ctx)
{
	struct transfer *t = ctx;

	transfer_stream_error(SLICE_OF(bytes, one * n), t->trailer);
	return one * n;
}

CURL *curl_node_handle(const struct curl_node *node)
{
	CURL *easy = curl_easy_init();

	if (!easy)
		alloc_failed(sizeof(struct transfer));
	transport_setup(easy, &(struct transport_options){
				      .direct = true,
				      .ca_file = node->ca_file,
				      .connect_us = CONNECT_TIMEOUT_US,
			      });
	curl_easy_setopt(easy, CURLOPT_POSTFIELDS, "");
	curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, 0L);
	curl_easy_setopt(easy, CURLOPT_HTTPHEADER, node->headers);
	curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	if (node->socket_path)
		curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, node->socket_path);
	if (node->user_password)
		curl_easy_setopt(easy, CURLOPT_USERPWD, node->user_password);
	curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, CA_CACHE_S);
	return easy;
}

static CURL *easy_new(const struct curl_node *node, struct transfer *t)
{
	CURL *easy = curl_node_handle(node);

	curl_easy_setopt(easy, CURLOPT_PRIVATE, t);
	curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, t->why);
	curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(easy, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(easy, CURLOPT_HEADERDATA, t);
	return easy;
}

static const char *keep(struct arena *mem, const char *s)
{
	return s ? (const char *)arena_copy(mem, slice_str(s)).ptr : NULL;
}

/* The bytes cannot be compressed, so that every file system needs room for them. */
static void add_test_block(struct buf *file, const char *seed)
{
	uint64_t state = slice_hash(slice_str(seed)) | 1;

	while (file->len < TEST_BLOCK_BYTES) { /* xorshift64 */
		state ^= state << 13;
		state ^= state >> 7;
		state ^= state << 17;
		buf_add(file, &state, sizeof(state));
	}
}

static void set_form(struct transfer *t)
{
	CLEANUP(buf_free) struct buf file = { 0 };
	CLEANUP(buf_free) struct buf form = { 0 };

	if (t->op.kind == KUBO_SELF_TEST) {
		self_test_file(&file, &t->op);
		if (file.len == 0)
			return;
	} else if (t->op.name) {
		add_test_block(&file, t->op.name);
	}
	buf_add_str(
		&form,
		"--" TEST_BOUNDARY
		"\r\nContent-Disposition: form-data; name=\"file\"; filename=\"block\"\r\n\r\n");
	buf_add_slice(&form, buf_slice(&file));
	buf_add_str(&form, "\r\n--" TEST_BOUNDARY "--\r\n");
	t->body_headers = (struct curl_slist){
		.data = arena_printf(t->mem,
				     "Content-Type: multipart/form-data; boundary=" TEST_BOUNDARY),
		.next = t->node->headers
	};
	curl_easy_setopt(t->easy, CURLOPT_HTTPHEADER, &t->body_headers);
	curl_easy_setopt(t->easy, CURLOPT_POSTFIELDS, arena_copy(t->mem, buf_slice(&form)).ptr);
	curl_easy_setopt(t->easy, CURLOPT_POSTFIELDSIZE, (long)form.len);
}

struct transfer *transfer_for(struct curl_node *node, const struct kubo_op *op, uint64_t id,
			      int64_t now_us)
{
	struct transfer *t = node->idle;

	if (t) {
		node->idle = t->next;
	} else {
		t = xcalloc(1, sizeof(*t));
		t->node = node;
		t->mem = arena_new();
		t->easy = easy_new(node, t);
	}
	t->op = *op;
	t->op.cid = keep(t->mem, op->cid);
	t->op.to_cid = keep(t->mem, op->to_cid);
	t->op.name = keep(t->mem, op->name);
	t->op.addr = keep(t->mem, op->addr);
	t->limits = kubo_limits_of(op);
	memset(&t->done, 0, sizeof(t->done));
	t->done.id = id;
	t->done.ctx = op->ctx;
	t->done.kind = op->kind;
	t->done.node = op->node;
	t->dag = false;
	t->ready_us = 0;
	if (op->kind == KUBO_BLOCK_PUT || op->kind == KUBO_SELF_TEST)
		set_form(t);
	if (kubo_reads_dag(op->kind)) {
		curl_easy_setopt(t->easy, CURLOPT_BUFFERSIZE, EXPORT_BUFFER_BYTES);
		transfer_export_begin(t);
	}
	if (op->kind == KUBO_PROCESS)
		curl_easy_setopt(t->easy, CURLOPT_HTTPGET, 1L);
	t->started_us = now_us;
	t->deadline_us = t->limits.timeout_us ? now_us + t->limits.timeout_us : INT64_MAX;
	transfer_prepare(t);
	return t;
}

void transfer_release(struct transfer *t)
{
	assert(t->state == TRANSFER_IDLE);
	if (t->op.kind == KUBO_BLOCK_PUT || t->op.kind == KUBO_SELF_TEST ||
	    t->reader) { /* its handle has options of its own */
		transfer_free(t);
		return;
	}
	if (t->op.kind == KUBO_PROCESS)
		curl_easy_setopt(t->easy, CURLOPT_POSTFIELDS, "");
	arena_reset(t->mem);
	t->next = t->node->idle;
	t->node->idle = t;
}

void transfer_free(struct transfer *t)
{
	if (!t)
		return;
	curl_easy_cleanup(t->easy);
	lines_free(&t->lines);
	buf_free(&t->reply.pins);
	buf_free(&t->url);
	dag_reader_free(t->reader);
	buf_free(&t->error_body);
	arena_free(t->mem);
	xfree(t);
}

void transfer_prepare(struct transfer *t)
{
	t->reply = (struct reply){ .done = &t->done, .mem = t->mem, .pins = t->reply.pins };
	t->reply.pins.len = 0;
	lines_reset(&t->lines);
	t->error_body.len = 0;
	t->received = 0;
	t->taken = 0;
	t->wants_taker = t->throttled = t->drops_reply = false;
	t->trailer[0] = 0;
	t->done.text[0] = 0;
	t->why[0] = 0;
	t->url.len = 0;
	buf_add_slice(&t->url, buf_slice(&t->node->base));
	if (t->reader)
		buf_add_str(&t->url, t->read->command);
	else
		request_command(&t->url, &t->op, t->dag);
	buf_add_byte(&t->url, 0);
	curl_easy_setopt(t->easy, CURLOPT_URL, (const char *)t->url.ptr);
}

static void fail(struct transfer *t, enum kubo_outcome outcome, const char *text)
{
	t->done.outcome = outcome;
	snprintf(t->done.text, sizeof(t->done.text), "%s", text);
}

/* Which certificate does not do and why, or what came in place of one, only libcurl's words say;
 * they may have several lines. */
static void fail_tls(struct transfer *t, CURLcode result)
{
	char text[sizeof(t->why) + 8];

	snprintf(text, sizeof(text), "TLS: %s", t->why[0] ? t->why : curl_easy_strerror(result));
	for (char *c = text; (c = strpbrk(c, "\r\n"));)
		*c = ' ';
	fail(t, KUBO_UNREACHABLE, text);
}

/* The connection failed, not Kubo. */
static void fail_connection(struct transfer *t, CURLcode result)
{
	switch ((int)result) {
	case CURLE_WRITE_ERROR:
		fail(t, KUBO_UNKNOWN, "the reply is malformed or too long");
		return;
	case CURLE_PEER_FAILED_VERIFICATION:
	case CURLE_SSL_CACERT_BADFILE:
	case CURLE_SSL_CONNECT_ERROR:
		fail_tls(t, result);
		return;
	case CURLE_UNSUPPORTED_PROTOCOL:
	case CURLE_WEIRD_SERVER_REPLY:
		fail(t, KUBO_UNKNOWN, curl_easy_strerror(result));
		return;
	default:
		fail(t, KUBO_UNREACHABLE, curl_easy_strerror(result));
	}
}

/* Kubo has answered with a failure. */
static void fail_kubo(struct transfer *t, const char *text)
{
	char words[KUBO_TEXT_MAX + 1];

	snprintf(words, sizeof(words), "%s", text);
	fail(t, kubo_classify(t->done.http_status, words), words);
}

/* The text names the command, because credentials and proxies allow some and refuse others. */
static void name_refused_command(struct transfer *t)
{
	const char *command = (const char *)t->url.ptr + t->node->base.len;

	fail(t, t->done.outcome,
	     arena_printf(t->mem, "%.*s is refused: %s", (int)strcspn(command, "?"), command,
			  t->done.text));
}

static void judge_stream(struct transfer *t, CURLcode result)
{
	bool ends_it = t->op.kind == KUBO_PIN_LIST || t->op.kind == KUBO_REPO_GC || t->reader;
	const bool has_no_lines = t->op.kind == KUBO_FILES_CP || t->op.kind == KUBO_FILES_RM;
	/* Their lines have the cause of a failure, and their trailer only a summary. */
	const bool sums_up = t->op.kind == KUBO_REPO_GC || t->op.kind == KUBO_REPO_VERIFY;

	if (result == CURLE_OK && !lines_end(&t->lines, on_line, t))
		result = CURLE_WRITE_ERROR;
	if (result == CURLE_OK)
		t->reply.complete |= ends_it || has_no_lines || t->op.kind == KUBO_SELF_TEST;
	if (result != CURLE_OK && t->op.kind == KUBO_DAG_STAT) /* the last line was only progress */
		t->reply.complete = false;
	if (t->op.kind == KUBO_REPO_VERIFY && kubo_verify_has_ended(t->trailer))
		t->done.outcome = KUBO_OK; /* it has found bad blocks */
	else if (t->trailer[0] && !(sums_up && t->done.text[0]))
		fail_kubo(t, t->trailer);
	else if (t->done.text[0])
		fail_kubo(t, t->done.text);
	else if (t->reply.complete)
		t->done.outcome = KUBO_OK;
	else if (result != CURLE_OK)
		fail_connection(t, result);
	else
		fail(t, KUBO_UNKNOWN, "the reply ended without a result");
}

bool transfer_finish(struct transfer *t, long status, CURLcode result)
{
	t->done.http_status = (int)status;
	if (status == 200) {
		judge_stream(t, result);
	} else if (status == 0 || (result != CURLE_OK && t->error_body.len == 0)) {
		fail_connection(t, result);
	} else {
		reply_error_text(buf_slice(&t->error_body), t->done.text);
		fail_kubo(t, t->done.text);
		if (kubo_status_is_refusal(status))
			name_refused_command(t);
	}
	if (t->reader && !transfer_export_judge(t)) {
		transfer_prepare(t);
		return false;
	}
	/* files/stat knows dag-pb and raw alone. */
	if (t->op.kind == KUBO_STAT && !t->dag && t->done.http_status == 500 &&
	    (t->done.outcome == KUBO_UNKNOWN || t->done.outcome == KUBO_BAD_REQUEST)) {
		t->dag = true;
		transfer_prepare(t);
		return false;
	}
	return true;
}

#include "cli/client.h"
#include "base/alloc.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/counted.h"
#include "base/display_control.h"
#include "base/percent.h"
#include "base/protocol_number.h"
#include "cli/client_tries.h"
#include "cli/table.h"
#include "http_client/transport.h"
#include "kubo/kubo.h"
#include "model/duration.h"
#include "json/json_writer.h"

#define CONNECT_TIMEOUT_S 5
#define REPLY_MAX         (64 << 20)

void client_close(struct client *client)
{
	if (client->curl)
		curl_easy_cleanup(client->curl);
	client->curl = NULL;
	xfree(TAKE(client->resume));
}

const char *client_escape(struct client *client, const char *text)
{
	return percent_encode(slice_str(text), client->in->mem);
}

static void set_trust(struct client *client)
{
	CURL *curl = client->curl;

	if (client->own_at.data)
		curl_easy_setopt(curl, CURLOPT_CONNECT_TO, &client->own_at);
	if (!client->pinned_key)
		return;
	curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, client->pinned_key);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
}

const char *client_reply_header(const struct client *client, const char *name)
{
	struct curl_header *header;

	if (curl_easy_header(client->curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK)
		return "";
	return header->value;
}

/* Ends the transfer before the body of a reply from a server that is too old. */
static size_t take_header(char *line, size_t size, size_t n, void *ctx)
{
	struct client *client = ctx;
	struct server_protocol seen;
	struct reply_head head;

	if (n == 0 || (*line != '\r' && *line != '\n')) /* a blank line ends the head */
		return size * n;
	head = (struct reply_head){
		.protocol = client_reply_header(client, "Pinfold-Protocol"),
		.content_type = client_reply_header(client, "Content-Type"),
		.exposed = client_reply_header(client, "Access-Control-Expose-Headers"),
	};
	curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &head.status);
	seen = server_protocol_of(head);
	if (seen.verdict != SERVER_UNKNOWN && client->protocol.verdict != SERVER_TOO_OLD)
		client->protocol = seen;
	return client->protocol.verdict == SERVER_TOO_OLD ? 0 : size * n;
}

struct http_attempt client_attempt(const struct client *client, CURLcode sent)
{
	if (client->protocol.verdict == SERVER_TOO_OLD)
		return (struct http_attempt){ .code = CURLE_WRITE_ERROR };
	return transport_attempt(client->curl, sent);
}

static enum exit_code refuse_old_server(struct client *client)
{
	if (!client->has_said_too_old)
		fprintf(stderr,
			"pinfold: The server at %s is too old: it has protocol %lu, and this "
			"program needs protocol %d.\nUpgrade and restart the server, or use the "
			"pinfold program of the server's release.%s\n",
			client->base, client->protocol.number, PINFOLD_PROTOCOL,
			client->protocol.number == 0
				? " A proxy must pass the header Pinfold-Protocol."
				: "");
	client->has_said_too_old = true;
	return EXIT_FAILED;
}

struct curl_slist *client_prepare(struct client *client, const char *method, const char *path,
				  const char *accept, const char *content_type)
{
	struct arena *mem = client->in->mem;
	struct curl_slist *headers = NULL;
	CURL *curl = client->curl;

	assert(strcmp(method, "GET") == 0 || client->protocol.verdict == SERVER_USABLE);
	if (client->key)
		headers = curl_slist_append(headers, arena_printf(mem, "Authorization: Bearer %s",
								  client->key));
	headers = curl_slist_append(headers, arena_printf(mem, "Accept: %s", accept));
	headers = curl_slist_append(headers, "Expect:");
	if (content_type)
		headers = curl_slist_append(headers,
					    arena_printf(mem, "Content-Type: %s", content_type));
	if (client->owner)
		headers = curl_slist_append(headers,
					    arena_printf(mem, "Pinfold-Owner: %s", client->owner));
	curl_easy_reset(curl);
	transport_setup(curl, &(struct transport_options){
				      .url = arena_printf(mem, "%s%s", client->base, path),
				      .direct = client->local,
				      .has_secret = !client->local,
				      .ca_file = client->ca_file,
				      .connect_us = CONNECT_TIMEOUT_S * US_PER_S,
				      .timeout_us = client->timeout_us,
			      });
	curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, client);
	set_trust(client);
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	return headers;
}

static size_t take_reply(char *bytes, size_t size, size_t n, void *ctx)
{
	struct buf *out = ctx;

	if (out->len + size * n > REPLY_MAX)
		return 0;
	buf_add(out, bytes, size * n);
	return size * n;
}

/* The details of these codes say that nothing was changed, which holds only for the server's last step. */
static bool gives_assurance(const char *code)
{
	return strcmp(code, "unavailable") == 0 || strcmp(code, "no_space") == 0;
}

static enum exit_code refused(struct client *client, long status, struct slice body)
{
	CLEANUP(json) json_t *problem = json_loadb((const char *)body.ptr, body.len, 0, NULL);
	struct arena *mem = client->in->mem;
	const char *detail = member(mem, problem, "detail", member(mem, problem, "title", ""));
	const char *code = member(mem, problem, "code", "no code");
	bool step_up = strcmp(code, "step_up_required") == 0;
	bool rejected = status == 401 && !step_up;

	if (client->may_be_done && gives_assurance(code)) {
		detail = member(mem, problem, "title", "the request failed");
		code = member(mem, problem, "subcode", code);
	}
	client->refusal = *detail ? detail : "the request was refused";
	if (rejected)
		fprintf(stderr, "pinfold: %s rejected the %s", client->base,
			client->saved_login                       ? "saved session"
			: client->key && strchr(client->key, '.') ? "token"
								  : "API key");
	else
		fprintf(stderr, "pinfold: %s", client->refusal);
	fprintf(stderr, " (%s, HTTP %ld)\n", code, status);
	if (step_up)
		fputs("Run `pinfold login`, with --code if you use TOTP.\n", stderr);
	if (rejected && client->resume)
		fputs("It was revoked during the download, or expired more than a day ago.\n",
		      stderr);
	else if (rejected && client->saved_login)
		fputs("It has expired or was revoked. Sign in again with `pinfold login --key-file "
		      "FILE`, or with `pinfold login` if you use single sign-on.\n",
		      stderr);
	if (rejected && client->admin_key)
		fputs("The key in admin.key was revoked. Restart the server to create a new one.\n",
		      stderr);
	return EXIT_FAILED;
}

bool client_refusal_has(struct slice refusal, const char *name, const char *value)
{
	CLEANUP(json) json_t *problem = json_loadb((const char *)refusal.ptr, refusal.len, 0, NULL);
	const char *text = json_string_value(json_object_get(problem, name));

	return text && strcmp(text, value) == 0;
}

static enum exit_code unreached(struct client *client, CURLcode code)
{
	const bool untrusted =
		code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_PINNEDPUBKEYNOTMATCH;
	const char *cause = transport_error_text(client->curl, code);
	char span[DURATION_TEXT_MAX];
	double connected = 0;

	curl_easy_getinfo(client->curl, CURLINFO_PRETRANSFER_TIME, &connected);
	if (code == CURLE_OPERATION_TIMEDOUT && connected > 0) {
		duration_text(client->timeout_us, span);
		fprintf(stderr,
			"pinfold: %s did not reply within %s\nIt may be busy. Use "
			"--request-timeout to wait longer.\n",
			client->base, span);
		return EXIT_UNREACHABLE;
	}
	fprintf(stderr, "pinfold: %s at %s: %s\n",
		untrusted ? "cannot trust the server" : "no server", client->base, cause);
	if (client->without)
		fprintf(stderr, "No running server was found for the data directory %s.\n",
			client->without);
	if (code == CURLE_COULDNT_CONNECT)
		fprintf(stderr, "Start one with `pinfold up`, or choose another with --server or "
				"PINFOLD_SERVER.\n");
	if (code == CURLE_SSL_PINNEDPUBKEYNOTMATCH)
		fprintf(stderr,
			"Its certificate differs from %s. Send it SIGHUP to reload the file.\n",
			client->own_cert);
	if (code == CURLE_PEER_FAILED_VERIFICATION && cause == curl_easy_strerror(code))
		fprintf(stderr, "Use --ca or PINFOLD_CA to set the certificates to trust.\n");
	return EXIT_UNREACHABLE;
}

enum exit_code client_outcome(struct client *client, CURLcode code, struct slice body)
{
	long status = 0;

	if (client->protocol.verdict == SERVER_TOO_OLD)
		return refuse_old_server(client);
	curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status == 0)
		return unreached(client, code);
	if (status / 100 != 2)
		return refused(client, status, body);
	if (code != CURLE_OK) {
		fprintf(stderr, "pinfold: the reply from %s was interrupted: %s\n", client->base,
			curl_easy_strerror(code));
		return EXIT_FAILED;
	}
	return EXIT_DONE;
}

static uint64_t header_number(const struct client *client, const char *name)
{
	return strtoull(client_reply_header(client, name), NULL, 10);
}

void client_report_copies(const struct client *client)
{
	if (client->kept_copies > 0)
		fprintf(stderr,
			"warning: %s pinned in Kubo because Pinfold did not create "
			"them. Remove them with `ipfs pin rm`.\n",
			counted(client->kept_copies, "copy stays|copies stay").text);
	if (client->pending_copies > 0)
		fprintf(stderr,
			"warning: %s taken over in a migration, and will not be unpinned "
			"from Kubo until you run `pinfold migrate finish`.\n",
			counted(client->pending_copies,
				"copy of a removed pin was|copies of removed pins were")
				.text);
}

enum exit_code client_wait(struct client *client, const char *path, int64_t wait_us, json_t **reply)
{
	const int64_t usual = client->timeout_us;
	enum exit_code code;

	if (usual)
		client->timeout_us += wait_us;
	code = client_call(client, "GET",
			   arena_printf(client->in->mem, "%s?wait=%" PRId64 "ms", path,
					wait_us / US_PER_MS),
			   NULL, reply);
	client->timeout_us = usual;
	return code;
}

enum exit_code client_call(struct client *client, const char *method, const char *path,
			   const json_t *body, json_t **reply)
{
	return client_send(client,
			   (struct client_request){ .method = method, .path = path, .body = body },
			   reply);
}

enum exit_code client_post(struct client *client, enum call_effect effect, const char *path,
			   const json_t *body, json_t **reply)
{
	return client_send(client,
			   (struct client_request){
				   .method = "POST", .path = path, .body = body, .effect = effect },
			   reply);
}

/* Makes all attempts of a request.  `answer` gets the body of the last reply. */
static void exchange(struct client_tries *tries, const struct client_request *request,
		     const char *accept, struct buf *answer)
{
	struct client *client = tries->client;
	CURLcode sent;

	do {
		struct curl_slist *headers = client_tries_prepare(
			tries, client_prepare(client, request->method, request->path, accept,
					      request->text ? "application/json" : NULL));

		if (request->text)
			curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, request->text);
		else if (strcmp(request->method, "GET") != 0)
			curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, "");
		answer->len = 0;
		curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, take_reply);
		curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, answer);
		sent = curl_easy_perform(client->curl);
		curl_slist_free_all(headers);
	} while (client_tries_again(tries, sent, buf_slice(answer)));
}

enum exit_code client_get_text(struct client *client, const char *path, struct buf *out)
{
	struct client_tries tries = client_tries_begin(client, CALL_READS);
	CLEANUP(buf_free) struct buf answer = { 0 };

	exchange(&tries, &(struct client_request){ .method = "GET", .path = path }, "*/*", &answer);
	buf_add_slice(out, buf_slice(&answer));
	return client_tries_outcome(&tries, buf_slice(&answer));
}

/* Every release has this route, and it needs no key.  The change then reuses the connection. */
enum exit_code client_check_protocol(struct client *client)
{
	static const struct client_request probe = { .method = "GET", .path = "/v1/auth/methods" };
	CLEANUP(buf_free) struct buf answer = { 0 };
	struct client_tries tries;
	enum exit_code code;

	if (client->protocol.verdict == SERVER_USABLE)
		return EXIT_DONE;
	if (client->protocol.verdict == SERVER_TOO_OLD)
		return refuse_old_server(client);
	tries = client_tries_begin(client, CALL_READS);
	exchange(&tries, &probe, "application/json", &answer);
	if (client->protocol.verdict == SERVER_USABLE)
		return EXIT_DONE;
	code = client_tries_outcome(&tries, buf_slice(&answer));
	if (client->protocol.verdict == SERVER_UNKNOWN && client->status != 0)
		fprintf(stderr,
			"pinfold: The reply to GET %s%s did not come from a Pinfold server, so no "
			"change was sent.\n",
			client->base, probe.path);
	client->status = 0; /* of the change */
	return code ? code : EXIT_FAILED;
}

static bool is_absent(const struct client_request *request, const struct call_attempt *last)
{
	if (request->absent == CLIENT_ANY_REFUSAL || request->is_for_note)
		return call_is_refusal(last);
	return request->absent != 0 && last->http.status == request->absent;
}

/* A server that gave no reply at all is reported by the request that the command depends on. */
static enum exit_code warn_of_missing_note(struct client *client, const char *path,
					   const struct call_attempt *last)
{
	if (last->http.status == 0)
		return EXIT_UNREACHABLE;
	fprintf(stderr,
		"warning: A note may be missing, because %.*s could not be read (HTTP %ld)%s%s\n",
		(int)strcspn(path, "?"), path, last->http.status, *last->detail ? ": " : ".",
		text_cleaned(last->detail, client->in->mem));
	return EXIT_FAILED;
}

static enum exit_code send_text(struct client *client, const struct client_request *request,
				json_t **reply)
{
	const bool reads = strcmp(request->method, "GET") == 0;
	struct client_tries tries =
		client_tries_begin(client, reads ? CALL_READS : request->effect);
	CLEANUP(buf_free) struct buf answer = { 0 };
	enum exit_code code;

	tries.limits.is_for_note = request->is_for_note;
	exchange(&tries, request, "application/json", &answer);
	if (is_absent(request, &tries.last))
		return EXIT_DONE;
	if (request->is_for_note && (client->status / 100 != 2 || tries.last.http.code != CURLE_OK))
		return warn_of_missing_note(client, request->path, &tries.last);
	code = client_tries_outcome(&tries, buf_slice(&answer));
	client->kept_copies += header_number(client, "Pinfold-Copies-Kept");
	client->pending_copies += header_number(client, "Pinfold-Copies-Pending");
	if (code || !reply || answer.len == 0)
		return code;
	*reply = json_loadb((const char *)answer.ptr, answer.len, 0, NULL);
	if (*reply)
		return EXIT_DONE;
	if (!request->is_for_note)
		fprintf(stderr, "pinfold: the reply from %s is not JSON; is it a Pinfold server?\n",
			client->base);
	return EXIT_FAILED;
}

enum exit_code client_send(struct client *client, struct client_request request, json_t **reply)
{
	char *text = request.body ? json_dumps(request.body, JSON_COMPACT) : NULL;
	enum exit_code code;

	if (reply)
		*reply = NULL;
	if (request.body && !text) {
		fputs("pinfold: cannot send the request, because an argument is not valid UTF-8\n",
		      stderr);
		return EXIT_FAILED;
	}
	if (text)
		request.text = text;
	code = strcmp(request.method, "GET") == 0 ? EXIT_DONE : client_check_protocol(client);
	if (!code)
		code = send_text(client, &request, reply);
	free(text);
	return code;
}

enum exit_code client_find(struct client *client, const char *path, json_t **reply)
{
	return client_send(client,
			   (struct client_request){ .method = "GET", .path = path, .absent = 404 },
			   reply);
}

enum exit_code client_find_if_allowed(struct client *client, const char *path, json_t **reply)
{
	return client_send(client,
			   (struct client_request){
				   .method = "GET", .path = path, .absent = CLIENT_ANY_REFUSAL },
			   reply);
}

json_t *client_get_for_note(struct client *client, const char *path)
{
	json_t *reply = NULL;

	(void)client_send(
		client,
		(struct client_request){ .method = "GET", .path = path, .is_for_note = true },
		&reply);
	return reply;
}

struct lines {
	struct client *client;
	struct clock clock;
	line_fn *each;
	void *ctx;
	struct buf rest;    /* not yet a whole line */
	struct buf refusal; /* the body of an answer other than 2xx */
	bool has_begun;     /* an answer 2xx is coming */
	size_t bad;         /* lines that are no JSON */
	int64_t moved_us;   /* mono: something came */
	bool stalled;       /* and then nothing for too long */
};

static void give_line(struct lines *l, struct slice text)
{
	CLEANUP(json) json_t *line = NULL;

	if (text.len == 0) /* there is nothing yet, but the server is */
		return;
	line = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	if (line)
		l->each(l->ctx, line);
	l->bad += !line;
}

static size_t take_lines(char *bytes, size_t size, size_t n, void *ctx)
{
	struct lines *l = ctx;
	const uint8_t *end;
	long status = 0;
	size_t at = 0;

	l->moved_us = clock_mono_us(&l->clock);
	curl_easy_getinfo(l->client->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 != 2)
		return take_reply(bytes, size, n, &l->refusal);
	l->has_begun = true;
	buf_add(&l->rest, bytes, size * n);
	while (at < l->rest.len && (end = memchr(l->rest.ptr + at, '\n', l->rest.len - at))) {
		size_t len = (size_t)(end - l->rest.ptr) - at;

		give_line(l, SLICE_OF(l->rest.ptr + at, len));
		at += len + 1;
	}
	buf_drop(&l->rest, at);
	/* Who reads our output slowly is not the server's silence. */
	l->moved_us = clock_mono_us(&l->clock);
	return l->rest.len > REPLY_MAX ? 0 : size * n;
}

/* cURL's own bound is one of bytes a second: a blank line now and then is less. */
static int give_up_stalled(void *ctx, curl_off_t all UNUSED, curl_off_t got UNUSED,
			   curl_off_t to_send UNUSED, curl_off_t sent UNUSED)
{
	struct lines *l = ctx;

	l->stalled = clock_mono_us(&l->clock) - l->moved_us > l->client->timeout_us;
	return l->stalled;
}

/* Lines are whole and JSON, the last one too: else somebody cut them short or wrote between. */
static enum exit_code lines_outcome(const struct lines *l, const struct client_tries *tries)
{
	enum exit_code code = client_tries_outcome(tries, buf_slice(&l->refusal));

	if (code || (l->bad == 0 && l->rest.len == 0))
		return code;
	if (l->bad)
		fprintf(stderr, "pinfold: lines in the reply from %s that are not JSON: %zu\n",
			l->client->base, l->bad);
	if (l->rest.len)
		fprintf(stderr, "pinfold: the reply from %s ends in the middle of a line\n",
			l->client->base);
	return EXIT_FAILED;
}

enum exit_code client_lines(struct client *client, const char *path, line_fn *each, void *ctx)
{
	return client_post_lines(client, path, (struct slice){ 0 }, each, ctx);
}

/* Without a body it is a GET. */
static CURLcode transfer_lines(struct lines *l, const char *path, struct slice body)
{
	struct client *client = l->client;
	struct curl_slist *headers =
		client_prepare(client, body.ptr ? "POST" : "GET", path, "application/x-ndjson",
			       body.ptr ? "application/x-ndjson" : NULL);
	CURLcode sent;

	if (body.ptr) {
		curl_easy_setopt(client->curl, CURLOPT_POSTFIELDSIZE, (long)body.len);
		curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, body.ptr);
	}
	/* It may take any time; a server that says nothing for too long is given up. */
	curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, 0L);
	l->refusal.len = 0;
	l->moved_us = clock_mono_us(&l->clock);
	if (client->timeout_us > 0) {
		curl_easy_setopt(client->curl, CURLOPT_NOPROGRESS, 0L);
		curl_easy_setopt(client->curl, CURLOPT_XFERINFOFUNCTION, give_up_stalled);
		curl_easy_setopt(client->curl, CURLOPT_XFERINFODATA, l);
	}
	curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, take_lines);
	curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, l);
	sent = curl_easy_perform(client->curl);
	curl_slist_free_all(headers);
	return l->stalled ? CURLE_OPERATION_TIMEDOUT : sent;
}

enum exit_code client_post_lines(struct client *client, const char *path, struct slice body,
				 line_fn *each, void *ctx)
{
	enum exit_code code = body.ptr ? client_check_protocol(client) : EXIT_DONE;
	struct lines l = { .client = client, .each = each, .ctx = ctx };
	struct client_tries tries;
	CURLcode sent;

	if (code)
		return code;
	tries = client_tries_begin(client, body.ptr ? CALL_LINES : CALL_READS);
	clock_init_system(&l.clock);
	do
		sent = transfer_lines(&l, path, body);
	while (!l.has_begun && client_tries_again(&tries, sent, buf_slice(&l.refusal)));
	if (l.has_begun)
		client_tries_end(&tries, sent, buf_slice(&l.refusal));
	code = lines_outcome(&l, &tries);
	buf_free(&l.rest);
	buf_free(&l.refusal);
	return code;
}

static size_t drop_reply(char *bytes UNUSED, size_t size, size_t n, void *ctx UNUSED)
{
	return size * n;
}

enum exit_code client_reach(struct client *client)
{
	struct curl_slist *headers = client_prepare(client, "GET", "/healthz", "*/*", NULL);
	enum exit_code code = EXIT_DONE;
	long status = 0;
	CURLcode sent;

	curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, drop_reply);
	sent = curl_easy_perform(client->curl);
	curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status == 0)
		code = unreached(client, sent);
	curl_slist_free_all(headers);
	return code;
}

/* ---- JSON in answers ---------------------------------------------------------------------- */

const char *member(struct arena *mem, const json_t *object, const char *name, const char *missing)
{
	const json_t *value = json_object_get(object, name);

	if (json_is_string(value))
		return arena_printf(mem, "%s", json_string_value(value));
	if (json_is_integer(value))
		return arena_printf(mem, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	if (json_is_real(value))
		return arena_printf(mem, "%.2f", json_real_value(value));
	if (json_is_boolean(value))
		return json_is_true(value) ? "true" : "false";
	return missing;
}

const char *member_peer(struct arena *mem, const json_t *object)
{
	const char *id = member(mem, object, "peer", "?");

	return member(mem, object, "peer_name",
		      stdout_is_terminal() ? member(mem, object, "peer_number", id) : id);
}

const char *member_size(struct arena *mem, const json_t *object, const char *name)
{
	const json_t *value = json_object_get(object, name);

	if (json_integer_value(value) > (json_int_t)(KUBO_STORAGE_UNLIMITED / 2))
		return "unlimited"; /* the free space of a node without StorageMax */
	return json_is_integer(value) ? size_text((double)json_integer_value(value), mem) : "-";
}

static const char *span(struct arena *mem, double s)
{
	if (s < 90)
		return arena_printf(mem, "%.0f s", s);
	if (s < 90 * 60)
		return arena_printf(mem, "%.0f min", s / 60);
	if (s < 48 * 3600)
		return arena_printf(mem, "%.0f h", s / 3600);
	return arena_printf(mem, "%.0f d", s / 86400);
}

const char *member_when(struct arena *mem, const json_t *object, const char *name)
{
	const char *text = member(mem, object, name, "");
	struct tm tm = { 0 };
	double ago;

	if (!strptime(text, "%Y-%m-%dT%H:%M:%S", &tm))
		return "-";
	ago = difftime(time(NULL), timegm(&tm));
	if (ago == -1) /* pins made at once get times of their own, up to a second ahead */
		return "now";
	return ago >= 0 ? arena_printf(mem, "%s ago", span(mem, ago))
			: arena_printf(mem, "in %s", span(mem, -ago));
}

const char *member_list(struct arena *mem, const json_t *object, const char *name)
{
	const char *out = "";
	json_t *item;
	size_t i;

	json_array_foreach(json_object_get(object, name), i, item) if (json_is_string(item)) out =
		arena_printf(mem, "%s%s%s", out, *out ? "," : "", json_string_value(item));
	return out;
}

const char *member_range(struct arena *mem, const json_t *object, const char *name)
{
	const json_t *range = json_object_get(object, name);
	const char *min = member(mem, range, "min", ""), *max = member(mem, range, "max", "");

	if (!strcmp(max, "-1"))
		return "all";
	return strcmp(min, max) != 0 ? arena_printf(mem, "%s-%s", min, max) : max;
}

json_t *path_json(const char *path)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct json_writer writer = json_writer(&text);

	if (!path)
		return NULL;
	json_cstr(&writer, path);
	return json_loadb((const char *)text.ptr, text.len, JSON_DECODE_ANY, NULL);
}

void print_json(const json_t *value)
{
	char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
	size_t len = text ? strlen(text) : 0, written = 0;

	for (size_t at = 0; at < len; at++) { /* jansson leaves these controls unescaped */
		unsigned point;
		size_t n = display_control_at((const uint8_t *)text + at, len - at, &point);

		if (n == 0)
			continue;
		printf("%.*s\\u%04x", (int)(at - written), text + written, point);
		written = at + n;
	}
	if (text)
		fputs(text + written, stdout);
	free(text);
	putchar('\n');
}

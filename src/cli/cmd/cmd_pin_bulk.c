#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/counted.h"
#include "base/text_input.h"
#include "cli/client.h"
#include "cli/client_tries.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/deny_hits.h"
#include "cli/cmd/pin_watch.h"
#include "cli/list_notes.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "interop/list_reader.h"
#include "json/json_writer.h"

#define READ_SIZE (64 << 10)
#define SENT_MAX  (16 << 20) /* bytes that are kept to be sent again */
#define NO_SPACE  507        /* what each further line would get as well */
#define PAUSE_US  US_PER_S   /* input that stops for so long has no header still to come */

static const struct bulk_words {
	const char *path;
	const char *items, *noun, *done, *list, *listed; /* for messages */
} words[] = {
	[LIST_PIN_ADD] = { PIN_CREATE_OR_REUSE, "CIDs", "pin", "accepted", "pin ls", "made" },
	[LIST_PIN_RM] = { "/v1/bulk/delete", "IDs or CIDs", "pin", "removed", "pin ls",
			  "not removed" },
	[LIST_DENY] = { "/v1/bulk/deny", "CIDs or rules", "entry|entries", "denied", "deny ls",
			"added" },
};

struct bulk {
	struct client client;
	enum list_use use;
	const json_t *defaults; /* from the options, for every entry */
	struct list_reader *reader;
	struct pin_watch *watch;   /* of the pins that are created; NULL: none are */
	struct buf out;            /* lines to send */
	struct buf sent;           /* all that was sent, while `can_repeat` */
	struct buf sources;        /* for each unanswered line, its uint64_t line in stdin */
	size_t answered;           /* bytes at the front of `sources` that are used up */
	struct buf answer;         /* received, not yet a whole line */
	struct buf refusal;        /* the body of an answer other than 2xx */
	uint64_t lines, done, bad; /* lines that get an answer, and what it was */
	uint64_t reused, extended, retried; /* of those that are done */
	int64_t moved_us;                   /* mono; when bytes last went either way */
	int64_t read_us;                    /* mono; when stdin was last read */
	uint64_t read_bytes, total_bytes;   /* total 0: nobody knows */
	bool eof, paused, interrupted;
	bool can_repeat;    /* no line has been answered or dropped */
	const char *broken; /* why reading ended early */
	struct progress progress;
	struct deny_hits hits;
};

/* ---- stdin into lines ------------------------------------------------------------------- */

static void take_result(struct bulk *b, const json_t *result);

/* Answers a line that is not sent in the way the server would. */
static void on_refused(void *ctx, uint64_t line, const char *why)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	CLEANUP(json) json_t *result = NULL;
	struct json_writer w = json_writer(&text);
	struct bulk *b = ctx;

	json_begin_object(&w);
	json_key_u64(&w, "line", line);
	json_key_u64(&w, "status", 400);
	json_key(&w, "error");
	json_begin_object(&w);
	json_key_cstr(&w, "code", "invalid");
	json_key_cstr(&w, "detail", why); /* may end within a character of the line */
	json_end_object(&w);
	json_end_object(&w);
	result = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	b->lines++;
	take_result(b, result);
}

static void on_entry(void *ctx, uint64_t line, json_t *entry)
{
	struct bulk *b = ctx;
	char *text;

	if (b->defaults)
		pin_add_defaults(entry, b->defaults);
	b->lines++;
	b->moved_us = mono_us();
	text = json_dumps(entry, JSON_COMPACT);
	buf_add_str(&b->out, text);
	buf_add_byte(&b->out, '\n');
	buf_add(&b->sources, &line, sizeof(line));
	free(text);
}

static bool stdin_ready(int timeout_ms)
{
	struct pollfd fd = { .fd = STDIN_FILENO, .events = POLLIN };

	return poll(&fd, 1, timeout_ms) > 0;
}

static void read_some(struct bulk *b)
{
	uint8_t chunk[READ_SIZE];
	ssize_t n = read(STDIN_FILENO, chunk, sizeof(chunk));
	struct err err;

	if (n < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (n < 0)
		b->broken = arena_printf(b->client.in->mem, "stdin: %s", strerror(errno));
	else if (!list_reader_feed(b->reader, SLICE_OF(chunk, (size_t)n), n == 0, &err))
		b->broken = text_cleaned(err.text, b->client.in->mem);
	b->read_bytes += n > 0 ? (uint64_t)n : 0;
	b->read_us = mono_us();
	b->eof = n == 0 || b->broken;
}

static size_t send_some(char *out, size_t size, size_t n, void *ctx)
{
	struct bulk *b = ctx;
	size_t room = size * n;

	while (b->out.len == 0 && !b->eof && stdin_ready(0))
		read_some(b);
	if (b->out.len == 0 && !b->eof) {
		b->paused = true;
		return CURL_READFUNC_PAUSE;
	}
	if (room > b->out.len)
		room = b->out.len;
	if (room)
		memcpy(out, b->out.ptr, room);
	b->can_repeat &= b->sent.len + room <= SENT_MAX;
	if (b->can_repeat)
		buf_add(&b->sent, out, room);
	buf_drop(&b->out, room);
	b->moved_us = mono_us();
	return room;
}

/* ---- answers -------------------------------------------------------------------------------- */

static void take_result(struct bulk *b, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_int_t status = json_integer_value(json_object_get(result, "status"));
	const json_t *error = json_object_get(result, "error"),
		     *pin = json_object_get(result, "pin");

	client_count_copies(&b->client, result);
	b->done += status / 100 == 2;
	b->bad += status / 100 != 2;
	b->reused += b->use == LIST_PIN_ADD && status == 200;
	b->extended += json_is_true(json_object_get(result, "extended"));
	b->retried += json_is_true(json_object_get(result, "retried"));
	if (status == NO_SPACE && !b->broken) {
		b->broken = "the server's disk is full; no further lines were sent";
		b->eof = true;
	} else if (status / 100 != 2 && status != NO_SPACE) {
		progress_clear(&b->progress);
		fprintf(stderr, "line %s: %s\n", member(mem, result, "line", "?"),
			text_cleaned(member(mem, error, "detail",
					    member(mem, error, "code", "refused")),
				     mem));
	}
	if (b->use == LIST_PIN_RM && json_object_get(result, "cid")) {
		progress_clear(&b->progress);
		fprintf(stderr, "line %s: Removed the pin of the same content as %s.\n",
			member(mem, result, "line", "?"),
			text_cleaned(member(mem, result, "cid", "?"), mem));
	}
	if (b->use == LIST_DENY && status / 100 == 2) {
		if (json_array_size(json_object_get(result, "pins")) > 0)
			progress_clear(&b->progress);
		deny_hits_add(&b->hits, result);
	}
	if (b->watch && pin)
		pin_watch_add(b->watch, pin);
	if (b->client.json)
		print_json(result);
	else if (status / 100 == 2 && is_given(b->client.in, "verbose"))
		printf("%s %s\n", member(mem, pin, "id", "?"), member(mem, pin, "cid", "?"));
	progress_show(&b->progress, b->done, b->bad,
		      b->total_bytes ? (double)b->read_bytes / (double)b->total_bytes : -1);
}

/* The server answers each line once and in order, and numbers the lines that it was sent. */
static void take_line(struct bulk *b, struct slice text)
{
	CLEANUP(json) json_t *result = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	uint64_t line;

	if (b->answered < b->sources.len) {
		memcpy(&line, b->sources.ptr + b->answered, sizeof(line));
		b->answered += sizeof(line);
		json_object_set_new(result, "line", json_integer((json_int_t)line));
	}
	take_result(b, result);
}

static size_t take_answer(char *bytes, size_t size, size_t n, void *ctx)
{
	struct bulk *b = ctx;
	const uint8_t *end;
	long status = 0;
	size_t at = 0;

	b->moved_us = mono_us();
	curl_easy_getinfo(b->client.curl, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 != 2) {
		buf_add(&b->refusal, bytes, size * n);
		return size * n;
	}
	b->can_repeat = false;
	buf_add(&b->answer, bytes, size * n);
	while ((end = memchr(b->answer.ptr + at, '\n', b->answer.len - at))) {
		size_t len = (size_t)(end - b->answer.ptr) - at;

		if (len)
			take_line(b, SLICE_OF(b->answer.ptr + at, len));
		at += len + 1;
		if (at == b->answer.len)
			break;
	}
	buf_drop(&b->answer, at);
	buf_drop(&b->sources, b->answered);
	b->answered = 0;
	fflush(stdout); /* somebody may read while they write */
	return size * n;
}

/* Nothing moves although the server owes an answer.  stdin may be slow for as long as it likes. */
static bool stalled(const struct bulk *b)
{
	return b->client.timeout_us > 0 && (b->eof || b->lines > b->done + b->bad) &&
	       mono_us() - b->moved_us > b->client.timeout_us;
}

/* ---- signals -------------------------------------------------------------------------------- */

static const int ending[] = { SIGINT, SIGTERM };

static struct sigaction action_of(int signal)
{
	struct sigaction now;

	sigaction(signal, NULL, &now);
	return now;
}

/* That it came shows in its action, which is the default again: so the next one ends us at once,
 * also while nobody reads stdout. */
static void on_signal(int signal UNUSED)
{
}

/* Who interrupts it is told first how far it came.  What is ignored, as SIGINT is behind a
 * script's `&`, stays so. */
static void catch_signals(void)
{
	const struct sigaction once = { .sa_handler = on_signal,
					.sa_flags = (int)SA_RESETHAND | SA_RESTART };

	for (size_t i = 0; i < ARRAY_LEN(ending); i++)
		if (action_of(ending[i]).sa_handler != SIG_IGN)
			sigaction(ending[i], &once, NULL);
}

static bool came(int signal)
{
	return action_of(signal).sa_handler == SIG_DFL;
}

/* One that came ends us here. */
static void release_signals(void)
{
	for (size_t i = 0; i < ARRAY_LEN(ending); i++) {
		if (came(ending[i]))
			raise(ending[i]);
		else if (action_of(ending[i]).sa_handler != SIG_IGN)
			signal(ending[i], SIG_DFL);
	}
}

/* ---- the call ------------------------------------------------------------------------------- */

/* Both directions at once: the server answers while we still send, and stdin may be slow. */
static CURLcode transfer(struct bulk *b)
{
	struct curl_waitfd input = { .fd = STDIN_FILENO, .events = CURL_WAIT_POLLIN };
	CURLM *multi = curl_multi_init();
	CURLcode code = CURLE_OK;
	int running = 1, queued;
	CURLMsg *msg;

	curl_multi_add_handle(multi, b->client.curl);
	b->moved_us = mono_us();
	while (running && !stalled(b) && !b->interrupted) {
		if (b->paused && !b->eof && !stdin_ready(0) && mono_us() - b->read_us >= PAUSE_US)
			list_reader_flush(b->reader);
		if (b->paused && (b->eof || b->out.len > 0 || stdin_ready(0))) {
			b->paused = false;
			curl_easy_pause(b->client.curl, CURLPAUSE_CONT);
		}
		curl_multi_perform(multi, &running);
		if (running)
			curl_multi_poll(multi, &input, b->paused ? 1 : 0, 1000, NULL);
		b->interrupted = came(SIGINT) || came(SIGTERM);
	}
	if (running)
		code = CURLE_OPERATION_TIMEDOUT;
	while ((msg = curl_multi_info_read(multi, &queued)))
		if (msg->msg == CURLMSG_DONE)
			code = msg->data.result;
	curl_multi_remove_handle(multi, b->client.curl);
	curl_multi_cleanup(multi);
	return code;
}

static CURLcode send_lines(struct bulk *b, const struct client_tries *tries)
{
	struct curl_slist *headers = client_prepare(&b->client, "POST", words[b->use].path,
						    "application/x-ndjson", "application/x-ndjson");
	CURLcode sent;

	headers = client_tries_prepare(tries,
				       curl_slist_append(headers, "Transfer-Encoding: chunked"));
	curl_easy_setopt(b->client.curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(b->client.curl, CURLOPT_UPLOAD, 1L);
	curl_easy_setopt(b->client.curl, CURLOPT_READFUNCTION, send_some);
	curl_easy_setopt(b->client.curl, CURLOPT_READDATA, b);
	curl_easy_setopt(b->client.curl, CURLOPT_WRITEFUNCTION, take_answer);
	curl_easy_setopt(b->client.curl, CURLOPT_WRITEDATA, b);
	sent = transfer(b);
	progress_clear(&b->progress);
	curl_slist_free_all(headers);
	return sent;
}

/* Puts what was sent back in front of what is still to be sent. */
static void take_back(struct bulk *b)
{
	buf_add_slice(&b->sent, buf_slice(&b->out));
	buf_free(&b->out);
	b->out = b->sent;
	b->sent = (struct buf){ 0 };
	b->refusal.len = 0;
	b->paused = false;
}

/* Only `pin add -` finds its own work done.  The other lists have no keys, so only a refused stream is repeated. */
static enum exit_code send_stream(struct bulk *b)
{
	struct client_tries tries =
		client_tries_begin(&b->client, b->use == LIST_PIN_ADD ? CALL_LINES : CALL_ONCE);

	b->can_repeat = true;
	while (!b->interrupted) {
		const CURLcode sent = send_lines(b, &tries);
		const struct slice refusal = buf_slice(&b->refusal);

		if (b->interrupted)
			break;
		if (!b->can_repeat)
			client_tries_end(&tries, sent, refusal);
		if (!b->can_repeat || !client_tries_again(&tries, sent, refusal))
			return client_tries_outcome(&tries, refusal);
		take_back(b);
		b->interrupted = came(SIGINT) || came(SIGTERM);
	}
	return EXIT_FAILED;
}

static enum exit_code run(struct bulk *b)
{
	const enum exit_code code = send_stream(b);

	if (b->broken)
		fprintf(stderr, "pinfold: %s\n", b->broken);
	return code;
}

static void print_reused(const struct bulk *b)
{
	if (b->reused == 0)
		return;
	fprintf(stderr, "note: Added nothing for %s that had a pin already",
		counted(b->reused, "entry|entries").text);
	if (b->extended > 0)
		fprintf(stderr, "; %" PRIu64 " extended", b->extended);
	if (b->retried > 0)
		fprintf(stderr, "; %" PRIu64 " retried", b->retried);
	fputs(".\n", stderr);
}

static void print_summary(const struct bulk *b, enum exit_code code)
{
	const struct bulk_words *say = &words[b->use];

	print_list_notes(b->reader, b->client.in->mem);
	print_reused(b);
	client_report_copies(&b->client);
	deny_hits_report(&b->hits);
	if (b->done + b->bad > 0 || (code == EXIT_DONE && !b->broken) || b->interrupted)
		fprintf(stderr, "%s%s %s, %" PRIu64 " refused in %.1f s\n",
			b->interrupted ? "interrupted: " : "", counted(b->done, say->noun).text,
			say->done, b->bad, progress_seconds(&b->progress));
	if (b->broken && b->done > 0 && b->use == LIST_PIN_ADD)
		fputs("Those entries have taken effect, and are not added twice if you send the "
		      "list again.\n",
		      stderr);
	else if (b->broken && b->done > 0)
		fputs("Those entries have taken effect. Leave them out when you send the list "
		      "again.\n",
		      stderr);
	if (b->interrupted)
		fprintf(stderr,
			"Up to %s had been sent without a reply; `pinfold %s` "
			"shows which were %s.\n",
			counted(b->lines - b->done - b->bad, "more pin").text, say->list,
			say->listed);
}

/* Sends stdin to the bulk route of `use`.  `defaults` and `watch` may be NULL. */
static enum exit_code stream(struct invocation *in, enum list_use use, const json_t *defaults,
			     struct pin_watch *watch)
{
	struct bulk b = { .use = use, .defaults = defaults, .watch = watch };
	enum exit_code code;
	struct stat st;
	struct err err;

	if (fstat(STDIN_FILENO, &st) == 0 && S_ISREG(st.st_mode))
		b.total_bytes = (uint64_t)st.st_size;
	/* The user will send the file again with another encoding, so none of it may take effect. */
	if (b.total_bytes > 0 && !text_check_file(STDIN_FILENO, given(in, "encoding"), &err)) {
		fprintf(stderr, "pinfold: %s Nothing was sent.\n", text_cleaned(err.text, in->mem));
		return EXIT_FAILED;
	}
	code = client_open(in, &b.client);
	if (!code)
		code = client_check_protocol(&b.client);
	if (code) {
		client_close(&b.client);
		return code;
	}
	if (use == LIST_PIN_ADD && owner_is_new(&b.client, b.client.owner))
		fprintf(stderr, "Owner %s is new, and its first pin creates it.\n",
			text_cleaned(b.client.owner, in->mem));
	b.reader =
		list_reader_new(use, &(struct list_handler){ .ctx = &b,
							     .entry = on_entry,
							     .refused = on_refused,
							     .takes_roots = is_given(in, "roots"),
							     .encoding = given(in, "encoding") });
	if (isatty(STDIN_FILENO))
		fprintf(stderr, "Reading %s, one per line; press Ctrl-D to finish.\n",
			words[use].items);
	progress_start(&b.progress);
	catch_signals();
	code = run(&b);
	print_summary(&b, code);
	fflush(stdout);
	release_signals();
	if (!code && watch)
		code = pin_watch_finish(watch, &b.client);
	client_close(&b.client);
	list_reader_free(b.reader);
	buf_free(&b.out);
	buf_free(&b.sent);
	buf_free(&b.sources);
	buf_free(&b.answer);
	buf_free(&b.refusal);
	return code ? code : b.bad || b.broken ? EXIT_FAILED : EXIT_DONE;
}

enum exit_code pin_add_stdin(struct invocation *in)
{
	CLEANUP(json) json_t *defaults = json_object();
	CLEANUP(pin_watch_free) struct pin_watch *watch = pin_watch_new(is_given(in, "wait"));
	enum exit_code code = pin_body(in, defaults);

	return code ? code : stream(in, LIST_PIN_ADD, defaults, watch);
}

enum exit_code pin_rm_stdin(struct invocation *in)
{
	CLEANUP(json)
	json_t *defaults = is_given(in, "yes") ? json_pack("{sb}", "either_version", 1) : NULL;

	return stream(in, LIST_PIN_RM, defaults, NULL);
}

enum exit_code deny_add_stdin(struct invocation *in, const json_t *defaults)
{
	return stream(in, LIST_DENY, defaults, NULL);
}

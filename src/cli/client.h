/*
 * client.h -- the commands' side of /v1 (src/role/api/openapi.json), blocking.
 *
 * Where the server is: --server, PINFOLD_SERVER, else what DIR/server.json says of one that runs
 * (server_file.h), else, for the default DIR only, where the configuration listens.  If DIR never had a
 * server and no key is given, it is that of the last login.  The key: --key,
 * --key-file, PINFOLD_KEY, a saved login, else admin.key in the data directory,
 * which is sent to no server but the
 * one that runs with that directory.  So on the machine of a server every command works without
 * any option.
 *
 * A server of this machine is reached without a proxy.  One that is found by the data directory is
 * known over TLS by the key of its own certificate; any other by the system's authorities or those
 * of --ca and PINFOLD_CA.
 *
 * Calls answer with an exit code, having said on stderr what went wrong: 3 if no server
 * was reached or none answered in time, 1 if it refused, with its own words.
 * A request is repeated after a transient failure, as call_retry.h decides.
 *
 * An older server would ignore filters and fields that it does not know.  So its replies are
 * discarded, and a change is sent only after a reply has shown that the server is new enough.
 */
#pragma once

#include <curl/curl.h>
#include <jansson.h>

#include "cli/call_retry.h"
#include "cli/command.h"
#include "cli/server_protocol.h"

struct client {
	struct invocation *in;
	CURL *curl;
	const char *base; /* "http://127.0.0.1:9480", no slash at the end */
	const char *key;
	bool admin_key;      /* it is the data directory's */
	bool saved_login;    /* it is the session of `pinfold login` */
	const char *data;    /* directory */
	const char *owner;   /* NULL: the key's own */
	bool json;           /* --json */
	bool local;          /* a server of this machine */
	bool own;            /* the one that the data directory's admin.key is for */
	bool has_own_server; /* the data directory or the configuration names a server */
	struct curl_slist
		own_at; /* for CURLOPT_CONNECT_TO: what `localhost` means; data NULL: nothing */
	const char *without; /* the data directory that no server runs with; NULL: not looked for */
	const char *own_cert;                 /* its certificate's file; NULL, "": none */
	const char *ca_file;                  /* NULL: the system's */
	const char *pinned_key;               /* instead of any authority; NULL: none */
	int64_t timeout_us;                   /* of a call; 0: none */
	uint64_t kept_copies, pending_copies; /* that removals left in Kubo */
	const char *refusal; /* the server's reason for the last call that it has refused */
	char *resume;        /* the last Pinfold-Resume header of a download; NULL: none */
	long status;         /* of the last reply; 0: there was none */
	bool may_be_done;    /* an attempt of the last request may have made its change unseen */
	bool has_given_up;   /* retries have run out, and no request has succeeded since */
	bool has_had_reply;
	bool has_met_rate_limit;
	struct server_protocol protocol; /* by the replies so far; SERVER_TOO_OLD is final */
	bool has_said_too_old;
};

/* Finds server and key; no call is made yet. */
enum exit_code client_open(struct invocation *in, struct client *out);
/* The same, but without a key unless an option or PINFOLD_KEY gives one. */
enum exit_code client_open_without_login(struct invocation *in, struct client *out);
void client_close(struct client *client);
static inline void client_close_at_scope_end(struct client *client)
{
	client_close(client);
}

/* The server that has the store at this path open, with the admin key of its data directory; its
 * calls may take any time.  EXIT_FAILED if that cannot be told. */
enum exit_code client_open_store(struct invocation *in, const char *store, struct client *out);

/*
 * One call.  `path` begins with /v1; `body` may be NULL and is not released.  *reply, if
 * `reply` is not NULL, gets the JSON of an answer 2xx (NULL without one), to be released.
 */
enum exit_code client_call(struct client *client, const char *method, const char *path,
			   const json_t *body, json_t **reply);

/* The same for a POST that is not CALL_KEYED, which client_call() assumes of every change. */
enum exit_code client_post(struct client *client, enum call_effect effect, const char *path,
			   const json_t *body, json_t **reply);

#define CLIENT_ANY_REFUSAL (-1L)

struct client_request {
	const char *method, *path;
	const json_t *body;      /* may be NULL */
	const char *text;        /* instead of `body`, if that is JSON text already */
	enum call_effect effect; /* ignored for a GET */

	/* The status that means "there is none": the result is EXIT_DONE, without a reply or a message.
	 * CLIENT_ANY_REFUSAL stands for a missing object or right, but not for a failure. */
	long absent;

	/* The reply only adds a note to the output.  Any refusal means that there is none.  A failure is
	 * retried briefly, and gets a warning in place of an error. */
	bool is_for_note;
};

/* The general form of client_call(). */
enum exit_code client_send(struct client *client, struct client_request request, json_t **reply);

/* A new idempotency key, in the arena. */
const char *client_new_key(struct client *client);

/* A GET whose answer, which is not JSON, is appended to `out`. */
enum exit_code client_get_text(struct client *client, const char *path, struct buf *out);

/* Adds the copies that one line of a bulk removal left in Kubo. */
static inline void client_count_copies(struct client *client, const json_t *result)
{
	client->kept_copies += (uint64_t)json_integer_value(json_object_get(result, "copies_kept"));
	client->pending_copies +=
		(uint64_t)json_integer_value(json_object_get(result, "copies_pending"));
}

/* Warns about the copies that removals left in Kubo. */
void client_report_copies(const struct client *client);

/* GET of a path that may take up to wait_us of its own to answer, which is told by ?wait=. */
enum exit_code client_wait(struct client *client, const char *path, int64_t wait_us,
			   json_t **reply);

/* GET of an object that may not exist.  After 404 the result is EXIT_DONE, and *reply is NULL. */
enum exit_code client_find(struct client *client, const char *path, json_t **reply) MUST_CHECK;

/* The same if the caller may also lack the right to read it. */
enum exit_code client_find_if_allowed(struct client *client, const char *path,
				      json_t **reply) MUST_CHECK;

/* GET for a note, or NULL.  No decision and no exit code may depend on it. */
json_t *client_get_for_note(struct client *client, const char *path);

/* Does anything answer there?  No key is sent. */
enum exit_code client_reach(struct client *client);

/* GET of a stream: `each` is called for every line of an answer 2xx as it comes, but for blank
 * ones.  EXIT_FAILED if it was cut, or a line was no JSON or not ended; the others were given. */
typedef void line_fn(void *ctx, const json_t *line);
enum exit_code client_lines(struct client *client, const char *path, line_fn *each, void *ctx);

/* The same for the answer to a POST of JSON lines, which must be as CALL_LINES says. */
enum exit_code client_post_lines(struct client *client, const char *path, struct slice body,
				 line_fn *each, void *ctx);

/* Fails unless the server is new enough for a change.  It makes a request only if no reply has shown
 * that yet.  client_send() and client_post_lines() call it themselves. */
enum exit_code client_check_protocol(struct client *client) MUST_CHECK;

/* Sets a call up, but for its body and its answer: for streams.  Any method but GET needs
 * client_check_protocol() first. */
struct curl_slist *client_prepare(struct client *client, const char *method, const char *path,
				  const char *accept, const char *content_type);

/* The value of a header of the last reply, or "".  It lasts until the next request. */
const char *client_reply_header(const struct client *client, const char *name);

/* Describes the transfer that has ended with `sent`.  The reply of a server that is too old counts as
 * none, and the failure as permanent. */
struct http_attempt client_attempt(const struct client *client, CURLcode sent);

/* What to say of a finished call: transport failure, or the problem in `body`. */
enum exit_code client_outcome(struct client *client, CURLcode code, struct slice body);

/* Whether the body of a refusal has this value in its member `name`, such as "code" or "subcode". */
bool client_refusal_has(struct slice refusal, const char *name, const char *value);

/* `text` with everything escaped that has a meaning in a path or query; in the arena. */
const char *client_escape(struct client *client, const char *text);

/* ---- JSON in answers ---------------------------------------------------------------- */

/* The text of a member, `missing` if there is none; numbers and booleans as text. */
const char *member(struct arena *mem, const json_t *object, const char *name, const char *missing);

/* The node that an object is about: its name, else its number, or in a pipe its whole id. */
const char *member_peer(struct arena *mem, const json_t *object);

/* "1.5 GiB", "7 B", "-" if it is not there. */
const char *member_size(struct arena *mem, const json_t *object, const char *name);

/* "3 min ago", "in 2 h", "-": against the clock of this machine. */
const char *member_when(struct arena *mem, const json_t *object, const char *name);

/* The texts of an array, with commas between. */
const char *member_list(struct arena *mem, const json_t *object, const char *name);

/* {"min":2,"max":3} as people write it: 2-3, 2, all; "" if it is not there. */
const char *member_range(struct arena *mem, const json_t *object, const char *name);

/* A new JSON string for a file name, with U+FFFD for each byte that is not UTF-8.  NULL stays NULL. */
json_t *path_json(const char *path);

/* A new JSON string for a request body.  If the argument is not UTF-8, client_call() refuses the body,
 * whereas json_string() would return NULL and the member would be left out. */
static inline json_t *argument_json(const char *argument)
{
	return json_string_nocheck(argument);
}

/* One document on a line. */
void print_json(const json_t *value);

/* Releases at the end of a scope: CLEANUP(json) json_t *reply = NULL; */
static inline void json_at_scope_end(json_t **value)
{
	json_decref(*value);
}

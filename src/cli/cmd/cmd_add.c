/* pinfold add: uploads files and pins them. */
#include <inttypes.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/rand.h"
#include "base/text_input.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/cmd_pin_care.h"
#include "cli/cmd/pin_replace.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "cli/upload_form.h"
#include "http_client/transport.h"
#include "model/pin.h"
#include "model/utf8.h"

#define REPLY_MAX ((size_t)64 << 20)
#define RULES_MAX ((size_t)1 << 20)
#define STALL_S   600L

static const struct http_retry_policy retry_policy = {
	.backoff_us = { US_PER_S, 30 * US_PER_S, 2 },
	.attempts = 6,
	.retry_after_max_us = 5 * US_PER_MIN,
};

struct adding {
	struct client *client;
	struct invocation *in;
	json_t *options;      /* of the pins, as a PinCreate */
	const char *replaced; /* a pin id, or NULL */
	struct ignore_rules *ignore;
	size_t n_file_rules; /* the rest are those of --ignore */
	json_t *pins;        /* that were made */
};

/* One request. */
struct upload {
	const char *const *paths;
	size_t n;
	const char **names; /* for the pins of each path; NULL: none */
	const char *target; /* with its query */
	struct upload_form form;
	struct http_attempt attempt;
	struct buf reply;
};

/* ---- the request ---- */

static void add_param(struct client *client, struct buf *query, const char *name, const char *value)
{
	buf_printf(query, "&%s=%s", client_escape(client, name), client_escape(client, value));
}

static const char *member_replicas(struct arena *mem, const json_t *pin)
{
	return json_is_object(json_object_get(pin, "replicas")) ? member_range(mem, pin, "replicas")
								: member(mem, pin, "replicas", "");
}

/* The members of a PinCreate as the parameters of POST /v1/add. */
static void add_pin_params(struct client *client, json_t *pin, struct buf *query)
{
	struct arena *mem = client->in->mem;
	const char *name, *key;
	json_t *value, *item;
	size_t i;

	json_object_foreach(pin, name, value)
	{
		if (json_is_array(value)) { /* tags is tag=...&tag=... */
			json_array_foreach(value, i, item)
				add_param(client, query,
					  arena_printf(mem, "%.*s", (int)strlen(name) - 1, name),
					  json_string_value(item));
		} else if (!strcmp(name, "meta")) {
			json_object_foreach(value, key, item)
				add_param(client, query, arena_printf(mem, "meta-%s", key),
					  json_string_value(item));
		} else {
			add_param(client, query, name,
				  !strcmp(name, "replicas") ? member_replicas(mem, pin)
							    : member(mem, pin, name, "never"));
		}
	}
}

/* The path as it was typed, or its last part if that cannot be the name of a pin. */
static const char *default_name(const char *path, struct arena *mem)
{
	struct slice name = slice_str(path);
	struct err ignored;
	size_t points;

	if (!strcmp(path, "-"))
		return NULL;
	if (utf8_check(name, &points, &ignored) && points <= PIN_NAME_MAX)
		return path;
	for (struct slice rest = name; rest.len > 0;)
		name = slice_cut(&rest, '/');
	if (utf8_check(name, &points, &ignored) && points <= PIN_NAME_MAX)
		return (const char *)arena_copy(mem, name).ptr;
	fprintf(stderr, "note: The name of %s is not UTF-8, so its pin has no name.\n",
		text_cleaned(path, mem));
	return NULL;
}

/* Unless they have a name, pins are named after their path. */
static void add_names(const struct adding *a, struct upload *u, struct buf *query)
{
	struct arena *mem = a->in->mem;
	const char *name;

	if (is_given(a->in, "name") || a->replaced || is_given(a->in, "only-hash"))
		return;
	if (u->n == 1 && (name = default_name(u->paths[0], mem)))
		add_param(a->client, query, "name", name);
	if (u->n == 1 || !is_given(a->in, "car"))
		return;
	add_param(a->client, query, "name-roots", "true");
	u->names = arena_new_array(mem, const char *, u->n);
	for (size_t i = 0; i < u->n; i++) {
		name = default_name(u->paths[i], mem);
		u->names[i] = name ? name : "";
	}
}

static void set_target(const struct adding *a, struct upload *u)
{
	static const char *const passed_on[] = { "cid-version", "chunker", "hash", "profile",
						 "root" };
	static const struct {
		const char *option, *param, *value;
	} flags[] = {
		{ "wrap", "wrap-with-directory", "true" },
		{ "only-hash", "only-hash", "true" },
		{ "raw-leaves", "raw-leaves", "true" },
		{ "no-raw-leaves", "raw-leaves", "false" },
	};
	CLEANUP(buf_free) struct buf query = { 0 };
	const struct invocation *in = a->in;

	buf_printf(&query, "/v1/add?format=%s", is_given(in, "car") ? "car" : "unixfs");
	for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
		if (is_given(in, flags[i].option))
			add_param(a->client, &query, flags[i].param, flags[i].value);
	}
	for (size_t i = 0; i < ARRAY_LEN(passed_on); i++) {
		if (is_given(in, passed_on[i]))
			add_param(a->client, &query, passed_on[i], given(in, passed_on[i]));
	}
	if (a->replaced) {
		add_param(a->client, &query, "replace", a->replaced);
		add_param(a->client, &query, "inherit", "true");
	}
	add_pin_params(a->client, a->options, &query);
	add_names(a, u, &query);
	u->target = (const char *)arena_copy(in->mem, buf_slice(&query)).ptr;
}

/* ---- sending ---- */

static size_t take_reply(char *bytes, size_t size, size_t n, void *ctx)
{
	struct buf *out = ctx;

	buf_add(out, bytes, size * n);
	return out->len > REPLY_MAX ? 0 : size * n;
}

static int show_progress(void *ctx, curl_off_t down_total UNUSED, curl_off_t down UNUSED,
			 curl_off_t total, curl_off_t sent)
{
	progress_show_bytes(ctx, (uint64_t)sent, (uint64_t)total);
	return 0;
}

static void send_form(struct client *client, struct upload *u)
{
	struct curl_slist *headers =
		client_prepare(client, "POST", u->target, "application/json", NULL);
	struct progress progress;

	u->reply.len = 0;
	progress_start(&progress);
	curl_easy_setopt(client->curl, CURLOPT_MIMEPOST, u->form.mime);
	curl_easy_setopt(client->curl, CURLOPT_TIMEOUT_MS, 0L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(client->curl, CURLOPT_LOW_SPEED_TIME, STALL_S);
	curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, take_reply);
	curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, &u->reply);
	curl_easy_setopt(client->curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(client->curl, CURLOPT_XFERINFOFUNCTION, show_progress);
	curl_easy_setopt(client->curl, CURLOPT_XFERINFODATA, &progress);
	u->attempt = transport_perform(client->curl);
	progress_clear(&progress);
	curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, NULL);
	curl_slist_free_all(headers);
}

static void note_skips(const struct upload_skips *skips, const char *kind, const char *remedy,
		       struct arena *mem)
{
	if (skips->count > 0)
		fprintf(stderr, "note: Skipped %" PRIu64 " %s %s, such as %s.%s\n", skips->count,
			kind, skips->count == 1 ? "entry" : "entries",
			text_cleaned(skips->first, mem), remedy);
}

/* Reads the paths anew and sends them.  Fails only if they cannot be read. */
static void note_unused_rules(const struct adding *a)
{
	for (size_t i = a->n_file_rules; i < a->ignore->n; i++)
		if (ignore_rules_unused(a->ignore, i))
			fprintf(stderr,
				"note: --ignore %s matched nothing. Patterns apply to the paths "
				"inside a directory.\n",
				text_cleaned(ignore_rules_unused(a->ignore, i), a->in->mem));
}

static bool attempt(const struct adding *a, struct upload *u, off_t stdin_at, struct err *err)
{
	bool ok = true;

	curl_mime_free(u->form.mime);
	u->form = (struct upload_form){
		curl_mime_init(a->client->curl), a->in->mem, is_given(a->in, "recursive"),
		is_given(a->in, "hidden"),       a->ignore,  stdin_at
	};
	for (size_t i = 0; i < u->n && ok; i++)
		ok = upload_form_add(&u->form, u->paths[i], u->names ? u->names[i] : NULL, err);
	if (!ok)
		return false;
	if (u->paths + u->n == a->in->args + a->in->n_args) /* before the last form is sent */
		note_unused_rules(a);
	send_form(a->client, u);
	*err = u->form.read_error;
	return err->code == ERR_NONE;
}

/* An upload has no idempotency key, so only a failure that made no pin is retried (rule R6). */
static bool wait_to_retry(const struct adding *a, const struct upload *u, unsigned made)
{
	CLEANUP(json)
	json_t *problem = json_loadb((const char *)u->reply.ptr, u->reply.len, 0, NULL);
	const struct http_attempt last = u->attempt;
	struct arena *mem = a->in->mem;
	struct rand rand;
	int64_t wait_us;

	if (u->form.one_time || (last.status != 503 && last.status != 429 &&
				 (last.status != 0 || last.code != CURLE_SEND_ERROR)))
		return false;
	if (strcmp(member(mem, problem, "code", ""), "no_node") == 0)
		return false;
	rand_init_system(&rand);
	wait_us = http_retry_next_us(&retry_policy, last, made, INT64_MAX, rand_u64(&rand));
	if (wait_us == HTTP_RETRY_NEVER)
		return false;
	fprintf(stderr, "%s: %s. Retrying in %.1f s.\n", text_cleaned(u->paths[0], mem),
		text_cleaned(member(mem, problem, "detail", "the server is unavailable"), mem),
		(double)wait_us / US_PER_S);
	usleep((useconds_t)wait_us);
	return true;
}

static enum exit_code take_result(const struct adding *a, const struct upload *u)
{
	enum exit_code code = client_outcome(a->client, u->attempt.code, buf_slice(&u->reply));
	CLEANUP(json) json_t *pin = json_loadb((const char *)u->reply.ptr, u->reply.len, 0, NULL);
	struct arena *mem = a->in->mem;

	if (code)
		return code;
	if (!pin) {
		fprintf(stderr, "pinfold: the reply of %s is not JSON\n", a->client->base);
		return EXIT_FAILED;
	}
	note_skips(&u->form.hidden_skips, "hidden", " Use --hidden to include them.", mem);
	note_skips(&u->form.ignored_skips, "ignored", "", mem);
	if (!is_given(a->in, "only-hash")) {
		json_array_append(a->pins, pin);
		json_array_extend(a->pins, json_object_get(pin, "other_roots"));
		json_object_del(pin, "other_roots");
	} else if (a->client->json) {
		print_json(pin);
	} else if (is_given(a->in, "quieter") || u->n > 1) {
		puts(text_cleaned(member(mem, pin, "cid", "?"), mem));
	} else {
		printf("%s %s\n", text_cleaned(member(mem, pin, "cid", "?"), mem),
		       text_cleaned(u->paths[0], mem));
	}
	return EXIT_DONE;
}

static enum exit_code upload_each(const struct adding *a, size_t together);

/* Uploads `n` paths in one request. */
static enum exit_code upload(const struct adding *a, const char *const *paths, size_t n)
{
	const off_t stdin_at = lseek(STDIN_FILENO, 0, SEEK_CUR);
	struct upload u = { paths, n };
	enum exit_code code = EXIT_FAILED;
	bool ok, too_large;
	unsigned made = 0;
	struct err err;

	set_target(a, &u);
	do
		ok = attempt(a, &u, stdin_at, &err);
	while (ok && wait_to_retry(a, &u, ++made));
	too_large = ok && u.attempt.status == 413 && n > 1 && is_given(a->in, "car") &&
		    !is_given(a->in, "root") && !a->replaced && !u.form.one_time;
	if (!ok)
		fprintf(stderr, "pinfold: %s\n", text_cleaned(err.text, a->in->mem));
	else if (!too_large)
		code = take_result(a, &u);
	curl_easy_reset(a->client->curl);
	curl_mime_free(u.form.mime);
	buf_free(&u.reply);
	if (!too_large)
		return code;
	fputs("note: Together the CARs exceed upload.max_size, so each is uploaded by itself.\n",
	      stderr);
	lseek(STDIN_FILENO, stdin_at, SEEK_SET);
	return upload_each(a, 1);
}

static enum exit_code upload_each(const struct adding *a, size_t together)
{
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < a->in->n_args && code != EXIT_UNREACHABLE; i += together) {
		enum exit_code one = upload(a, a->in->args + i, together);

		code = one ? one : code;
	}
	return code;
}

/* ---- the command ---- */

static enum exit_code check_paths(const struct invocation *in)
{
	CLEANUP(json) json_t *path_of_name = json_object();
	size_t n_stdin = 0;

	for (size_t i = 0; i < in->n_args; i++) {
		const char *path = in->args[i], *name = upload_form_name(path, in->mem);
		const char *earlier = json_string_value(json_object_get(path_of_name, name));

		n_stdin += upload_form_is_stdin(path);
		if (n_stdin > 1)
			return usage_error(in, "stdin can be uploaded only once");
		if (earlier && is_given(in, "wrap"))
			return usage_error(
				in, "%s and %s would have the same name in the directory of --wrap",
				text_cleaned(earlier, in->mem), text_cleaned(path, in->mem));
		json_object_set_new_nocheck(path_of_name, name, json_string_nocheck(path));
	}
	return EXIT_DONE;
}

static enum exit_code check_options(const struct invocation *in, size_t together)
{
	static const char *const conflicts[][2] = {
		{ "car", "wrap" },
		{ "car", "recursive" },
		{ "car", "only-hash" },
		{ "only-hash", "replace" },
		{ "only-hash", "wait" },
		{ "quieter", "json" },
		{ "raw-leaves", "no-raw-leaves" },
	};

	for (size_t i = 0; i < ARRAY_LEN(conflicts); i++)
		if (is_given(in, conflicts[i][0]) && is_given(in, conflicts[i][1]))
			return usage_error(in, "--%s cannot be combined with --%s", conflicts[i][0],
					   conflicts[i][1]);
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout needs --wait");
	if (is_given(in, "root") && !is_given(in, "car"))
		return usage_error(in, "--root needs --car");
	if (is_given(in, "replace") && together < in->n_args)
		return usage_error(in, "--replace takes one path, or several with --wrap or --car");
	return check_paths(in);
}

/* As in `ipfs add`, rules on the command line come after those of the file. */
static enum exit_code read_rules(struct adding *a)
{
	const struct invocation *in = a->in;
	const char *file = given(in, "ignore-rules-path");
	struct slice text = { 0 };
	struct err err;

	if (file && (!text_read_file(file, RULES_MAX, in->mem, &text, &err) ||
		     !ignore_rules_add(a->ignore, text, in->mem, &err)))
		return usage_error(in, "--ignore-rules-path %s: %s", file, err.text);
	a->n_file_rules = a->ignore->n;
	for (size_t i = 0; i < in->n_given; i++)
		if (!strcmp(in->given[i].name, "ignore") &&
		    !ignore_rules_add(a->ignore, slice_str(in->given[i].value), in->mem, &err))
			return usage_error(in, "--ignore: the pattern is not UTF-8");
	return EXIT_DONE;
}

/* Kubo keeps a block that it already has, so an upload can be damaged from the start. */
static enum exit_code await_checks(struct client *client, const json_t *pins, int64_t until_us)
{
	enum exit_code worst = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(pins) && worst != EXIT_UNREACHABLE; i++) {
		const char *id = member(client->in->mem, json_array_get(pins, i), "id", "");
		const enum exit_code code = pin_await_upload_check(client, id, until_us);

		worst = code ? code : worst;
	}
	return worst;
}

enum exit_code cmd_add(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *options = json_object();
	CLEANUP(json) json_t *made = json_array();
	struct adding a = { &client, in, options, .ignore = &(struct ignore_rules){ 0 },
			    .pins = made };
	size_t together = is_given(in, "wrap") || is_given(in, "car") ? in->n_args : 1;
	enum exit_code code = check_options(in, together);
	enum exit_code checked = EXIT_DONE;
	int64_t until_us;
	json_t **pins;

	if (!code)
		code = pin_body(in, options);
	if (!code)
		code = read_rules(&a);
	if (!code)
		code = client_open(in, &client);
	if (!code && is_given(in, "replace"))
		code = pin_replace_find(&client, given(in, "replace"), &a.replaced);
	if (code)
		return code;
	const bool is_new = owner_is_new(&client, client.owner);

	code = upload_each(&a, together);
	if (is_new)
		say_new_owner(&client, client.owner);
	until_us = wait_end(in);
	if (is_given(in, "wait") && code != EXIT_UNREACHABLE)
		checked = await_checks(&client, made, until_us);
	if (checked) /* a damaged pin is not waited for */
		until_us = 0;
	pins = arena_new_array(in->mem, json_t *, json_array_size(made) + 1);
	for (size_t i = 0; i < json_array_size(made); i++)
		pins[i] = json_incref(json_array_get(made, i));
	return pin_report_created(&client, checked ? checked : code, until_us, pins,
				  json_array_size(made));
}

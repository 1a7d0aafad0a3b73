/* pinfold add: uploads files and pins them. */
#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/counted.h"
#include "base/text_input.h"
#include "cli/client.h"
#include "cli/cmd/cmd_add.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_replace.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/redirects_note.h"
#include "cli/site_files_note.h"
#include "cli/table.h"
#include "cli/upload_delta.h"
#include "cli/upload_form.h"
#include "cli/upload_send.h"
#include "kubo/import_build.h"
#include "model/pin.h"
#include "model/utf8.h"

#define RULES_MAX ((size_t)1 << 20)

struct adding {
	struct client *client;
	struct invocation *in;
	const char *query;              /* that all uploads share */
	const char *replaced;           /* a pin id, or NULL */
	struct version_upload *version; /* of a site, which keeps the replaced pin; may be NULL */
	bool builds;                    /* the client can build the DAG, with `build` */
	struct build_options build;
	off_t stdin_at;
	size_t together; /* paths of one request */
	struct upload_session session;

	pthread_mutex_t listing; /* of the next three */
	size_t n_started;
	struct ignore_rules *ignore;
	size_t n_file_rules; /* the rest are those of --ignore */

	/* For the first upload in the order. */
	json_t *pins; /* that were made */
	enum exit_code code;
	bool needs_split;
};

/* One request.  Its client has the arena. */
struct upload {
	const char *const *paths;
	size_t n;
	const char **names; /* for the pins of each path; NULL: none */
	const char *query;
	struct upload_files files;
	struct upload_form form;
	struct upload_send send;
	const char *local_cid; /* of --only-hash, if nothing was sent */
	uint64_t sent_files;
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
	struct arena *mem = u->files.mem;
	const char *name;

	if (is_given(a->in, "name") || a->replaced || is_given(a->in, "only-hash"))
		return;
	if (is_given(a->in, "create")) {
		add_param(u->send.client, query, "name", given(a->in, "replace"));
		return;
	}
	if (u->n == 1 && (name = default_name(u->paths[0], mem)))
		add_param(u->send.client, query, "name", name);
	if (u->n == 1 || !is_given(a->in, "car"))
		return;
	add_param(u->send.client, query, "name-roots", "true");
	u->names = arena_new_array(mem, const char *, u->n);
	for (size_t i = 0; i < u->n; i++) {
		name = default_name(u->paths[i], mem);
		u->names[i] = name ? name : "";
	}
}

static const char *shared_query(const struct adding *a, json_t *options)
{
	static const char *const passed_on[] = { "cid-version", "chunker", "hash", "profile",
						 "root" };
	static const struct {
		const char *option, *param, *value;
	} flags[] = {
		{ "only-hash", "only-hash", "true" },
		{ "raw-leaves", "raw-leaves", "true" },
		{ "no-raw-leaves", "raw-leaves", "false" },
	};
	CLEANUP(buf_free) struct buf query = { 0 };
	const struct invocation *in = a->in;

	for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
		if (is_given(in, flags[i].option))
			add_param(a->client, &query, flags[i].param, flags[i].value);
	}
	for (size_t i = 0; i < ARRAY_LEN(passed_on); i++) {
		if (is_given(in, passed_on[i]))
			add_param(a->client, &query, passed_on[i], given(in, passed_on[i]));
	}
	if (a->version) {
		buf_add_str(&query, a->version->query);
	} else if (a->replaced) {
		add_param(a->client, &query, "replace", a->replaced);
		add_param(a->client, &query, "inherit", "true");
	}
	add_pin_params(a->client, options, &query);
	return (const char *)arena_copy(in->mem, buf_slice(&query)).ptr;
}

/* Reads the import settings, whose refusal the upload itself would report, and checks the protocol. */
static enum exit_code prepare_uploads(struct adding *a)
{
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = EXIT_DONE;

	if (!is_given(a->in, "car") && (a->replaced || is_given(a->in, "only-hash")))
		code = client_find_if_allowed(
			a->client,
			arena_printf(a->in->mem, "/v1/add/settings?format=unixfs%s", a->query),
			&reply);
	a->builds = import_build_options(json_object_get(reply, "import"), "", &a->build);
	return code ? code : client_check_protocol(a->client);
}

/* ---- one upload ---- */

static void note_skips(const struct upload_skips *skips, const char *kind, const char *remedy,
		       struct arena *mem)
{
	if (skips->count > 0)
		fprintf(stderr, "note: Skipped %" PRIu64 " %s %s, such as %s.%s\n", skips->count,
			kind, skips->count == 1 ? "entry" : "entries",
			text_cleaned(skips->first, mem), remedy);
}

static void note_unused_rules(const struct adding *a, struct arena *mem)
{
	for (size_t i = a->n_file_rules; i < a->ignore->n; i++)
		if (ignore_rules_unused(a->ignore, i))
			fprintf(stderr,
				"note: --ignore %s matched nothing. Patterns apply to the paths "
				"inside a directory.\n",
				text_cleaned(ignore_rules_unused(a->ignore, i), mem));
}

static bool list_files(const struct adding *a, struct upload *u, struct err *err)
{
	CLEANUP(buf_free) struct buf query = { 0 };

	u->files = (struct upload_files){ .mem = u->send.client->in->mem,
					  .recursive = is_given(a->in, "recursive"),
					  .hidden = is_given(a->in, "hidden"),
					  .is_site = a->version != NULL,
					  .ignore = a->ignore,
					  .stdin_at = a->stdin_at };
	buf_add_str(&query, a->query);
	add_names(a, u, &query);
	u->query = (const char *)arena_copy(u->files.mem, buf_slice(&query)).ptr;
	for (size_t i = 0; i < u->n; i++)
		if (!upload_files_add(&u->files, u->paths[i], u->names ? u->names[i] : NULL, err))
			return false;
	if (a->version && !is_given(a->in, "car"))
		site_files_note(&u->files);
	if (a->version && u->files.n_files == 0)
		return err_set(err, ERR_INVALID, "%s has no files, so nothing was published",
			       u->paths[0]);
	redirects_note_local(&u->files, is_given(a->in, "wrap"));
	if (u->paths + u->n == a->in->args + a->in->n_args) /* before the last form is sent */
		note_unused_rules(a, u->files.mem);
	return true;
}

static struct local_dag local_dag_of(struct adding *a, const struct upload *u)
{
	return (struct local_dag){ .files = &u->files,
				   .options = a->build,
				   .wrap = is_given(a->in, "wrap"),
				   .keeps_blocks = a->replaced != NULL,
				   .shows_progress = upload_order_is_first(&a->session.order,
									   u->send.number) };
}

static bool hash_locally(struct adding *a, struct upload *u, struct err *err)
{
	struct local_dag dag = local_dag_of(a, u);
	char text[CID_TEXT_MAX];

	if (!local_dag_build(&dag, err))
		return false;
	cid_text(&dag.root, 0, text);
	u->local_cid = arena_printf(u->files.mem, "%s", text);
	return true;
}

/* False if everything must be sent. */
static bool send_new_blocks(struct adding *a, struct upload *u)
{
	const char *target =
		arena_printf(u->files.mem, "/v1/add?format=car&delta=true%s", u->query);
	const struct call_attempt *last = &u->send.last;
	struct local_dag dag = local_dag_of(a, u);
	struct upload_source body;
	struct upload_delta delta;
	struct err ignored; /* the whole upload meets it again */
	bool ok = local_dag_build(&dag, &ignored) &&
		  upload_delta_find(&delta, &dag, u->send.client, a->replaced);

	if (ok) {
		body = upload_delta_source(&delta);
		u->sent_files = delta.new_files;
		ok = upload_send(&u->send, target, &body, &ignored);
	}
	map_free(&dag.blocks);
	if (!ok || last->http.status == 400) /* a file has changed */
		return false;
	if (strcmp(last->code, "conflict") != 0)
		return true;
	(void)fprintf(stderr, "note: Sending everything, because %s.\n",
		      text_cleaned(last->detail, u->files.mem));
	return false;
}

/* Fails only if the files cannot be read. */
static bool transfer(struct adding *a, struct upload *u, struct err *err)
{
	const char *target =
		arena_printf(u->files.mem, "/v1/add?format=%s%s%s",
			     is_given(a->in, "car") ? "car" : "unixfs",
			     is_given(a->in, "wrap") ? "&wrap-with-directory=true" : "", u->query);
	struct upload_source body;

	if (a->builds && !a->replaced)
		return hash_locally(a, u, err);
	if (a->builds && !u->files.has_stream && send_new_blocks(a, u))
		return true;
	body = upload_form_source(&u->form, &u->files);
	u->sent_files = u->files.n_files;
	return upload_send(&u->send, target, &body, err);
}

/* The server may have closed the connection before its 408 could be read. */
static bool explain_silence(const struct upload *u)
{
	const long status = u->send.last.http.status;

	if (!u->form.silent_input || u->form.silence_us < US_PER_S / 2)
		return false;
	if (status != 408 && (status != 0 || u->send.history.may_be_pinned))
		return false;
	(void)fprintf(stderr,
		      "pinfold: %s was silent for %.0f s, and the server has ended the upload. "
		      "Raise its http.body_timeout, or write the input to a file first.\n",
		      text_cleaned(u->form.silent_input, u->files.mem),
		      (double)u->form.silence_us / US_PER_S);
	return status == 408;
}

static void print_result(const struct adding *a, const struct upload *u, json_t *pin)
{
	struct arena *mem = u->files.mem;
	const char *summary = arena_printf(mem, "Sent %" PRIu64 " of %s (%s).", u->sent_files,
					   counted(u->files.n_files, "file|files").text,
					   size_text((double)u->send.sent, mem));

	note_skips(&u->files.hidden_skips, "hidden", " Use --hidden to include them.", mem);
	note_skips(&u->files.ignored_skips, "ignored", "", mem);
	if (a->version)
		a->version->summary = arena_printf(a->in->mem, "%s", summary);
	else if (a->replaced)
		(void)fprintf(stderr, "%s\n", summary);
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
}

static bool may_be_split(const struct adding *a, const struct upload *u)
{
	if (u->n == 1 || !is_given(a->in, "car"))
		return false;
	return !is_given(a->in, "root") && !a->replaced && !u->files.one_time;
}

static enum exit_code take_result(struct adding *a, const struct upload *u)
{
	CLEANUP(json) json_t *pin = NULL;
	enum exit_code code = EXIT_DONE;

	a->needs_split = u->send.last.http.status == 413 && may_be_split(a, u);
	if (a->needs_split)
		return EXIT_DONE;
	if (!u->local_cid)
		code = explain_silence(u) ? EXIT_FAILED : upload_send_outcome(&u->send);
	if (code)
		return code;
	pin = u->local_cid
		      ? json_pack("{ss}", "cid", u->local_cid)
		      : json_loadb((const char *)u->send.reply.ptr, u->send.reply.len, 0, NULL);
	if (!pin) {
		fprintf(stderr, "pinfold: the reply of %s is not JSON\n", a->client->base);
		return EXIT_FAILED;
	}
	print_result(a, u, pin);
	return EXIT_DONE;
}

/* ---- all uploads ---- */

static uint64_t weight_of(const struct upload *u)
{
	return u->files.has_stream ? UPLOAD_BYTES_AT_ONCE + 1 : u->files.bytes;
}

/* Takes the next paths and waits until they may start.  False if none is left.  It sets *err if they cannot be read. */
static bool start_next(struct adding *a, struct upload *u, struct err *err)
{
	bool has_more;

	pthread_mutex_lock(&a->listing);
	has_more = a->n_started * a->together < a->in->n_args && !a->session.is_stopped;
	if (has_more) {
		u->send.number = a->n_started++;
		u->paths = a->in->args + u->send.number * a->together;
		u->send.label = upload_files_is_stdin(u->paths[0]) ? "stdin" : u->paths[0];
		(void)list_files(a, u, err);
		upload_order_start(&a->session.order, u->send.number, weight_of(u));
	}
	pthread_mutex_unlock(&a->listing);
	return has_more;
}

static bool upload_next(struct adding *a, struct client *client)
{
	struct upload u = { .n = a->together,
			    .send = { .client = client, .session = &a->session } };
	enum exit_code code = EXIT_FAILED;
	struct err err = { 0 };
	bool ok;

	if (!start_next(a, &u, &err))
		return false;
	ok = err.code == ERR_NONE && (a->session.is_stopped || transfer(a, &u, &err));
	upload_order_await(&a->session.order, u.send.number);
	if (ok)
		code = take_result(a, &u);
	else
		fprintf(stderr, "pinfold: %s\n", text_cleaned(err.text, client->in->mem));
	if (code && u.send.history.may_be_pinned && a->version)
		(void)fputs("This version may still go live. Check `pinfold follow ls`, or publish "
			    "again.\n",
			    stderr);
	else if (code && u.send.history.may_be_pinned)
		fprintf(stderr,
			"%s may have been pinned. Check `pinfold pin ls` before you upload it "
			"again.\n",
			text_cleaned(u.send.label, client->in->mem));
	if (code && !a->session.is_stopped)
		a->code = code;
	a->session.is_stopped = a->code == EXIT_UNREACHABLE;
	upload_order_end(&a->session.order, weight_of(&u));
	buf_free(&u.send.reply);
	return true;
}

/* Each thread has a connection and an arena of its own. */
static void *upload_some(void *adding)
{
	struct adding *a = adding;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(client_close) struct client client = *a->client;
	struct invocation in = *a->in;

	in.mem = mem;
	client.in = &in;
	client.resume = NULL;
	client.curl = curl_easy_init();
	if (!client.curl)
		alloc_failed(sizeof(client));
	while (upload_next(a, &client))
		arena_reset(mem);
	return NULL;
}

static enum exit_code upload_each(struct adding *a, size_t together)
{
	pthread_t threads[UPLOADS_AT_ONCE - 1];
	size_t n = 0;

	a->together = together;
	a->n_started = 0;
	a->needs_split = false;
	a->session.order = (struct upload_order)UPLOAD_ORDER_INIT;
	while (n < ARRAY_LEN(threads) && n + 1 < a->in->n_args / together &&
	       pthread_create(&threads[n], NULL, upload_some, a) == 0)
		n++;
	upload_some(a);
	while (n > 0)
		pthread_join(threads[--n], NULL);
	if (!a->needs_split)
		return a->code;
	fputs("note: Together the CARs exceed upload.max_size, so each is uploaded by itself.\n",
	      stderr);
	return upload_each(a, 1);
}

/* ---- the command ---- */

static enum exit_code check_paths(const struct invocation *in)
{
	CLEANUP(json) json_t *path_of_name = json_object();
	size_t n_stdin = 0;

	for (size_t i = 0; i < in->n_args; i++) {
		const char *path = in->args[i], *name = upload_files_name(path, in->mem);
		const char *earlier = json_string_value(json_object_get(path_of_name, name));

		n_stdin += upload_files_is_stdin(path);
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
		{ "car", "wrap" },      { "car", "recursive" },
		{ "car", "only-hash" }, { "only-hash", "replace" },
		{ "create", "name" },   { "only-hash", "wait" },
		{ "quieter", "json" },  { "raw-leaves", "no-raw-leaves" },
	};

	for (size_t i = 0; i < ARRAY_LEN(conflicts); i++)
		if (is_given(in, conflicts[i][0]) && is_given(in, conflicts[i][1]))
			return usage_error(in, "--%s cannot be combined with --%s", conflicts[i][0],
					   conflicts[i][1]);
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout needs --wait");
	if (is_given(in, "create") && !is_given(in, "replace"))
		return usage_error(in, "--create needs --replace NAME");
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

static struct adding adding_of(struct invocation *in, struct client *client, json_t *made)
{
	return (struct adding){ .client = client,
				.in = in,
				.stdin_at = lseek(STDIN_FILENO, 0, SEEK_CUR),
				.listing = PTHREAD_MUTEX_INITIALIZER,
				.ignore = arena_new_of(in->mem, struct ignore_rules),
				.pins = made };
}

enum exit_code add_version(struct client *client, struct version_upload *version)
{
	CLEANUP(json) json_t *made = json_array();
	struct adding a = adding_of(client->in, client, made);
	enum exit_code code = read_rules(&a);

	if (code)
		return code;
	a.version = version;
	a.replaced = version->previous;
	a.query = shared_query(&a, version->options);
	code = prepare_uploads(&a);
	if (code)
		return code;
	code = upload_each(&a, 1);
	version->cid = arena_printf(a.in->mem, "%s",
				    member(a.in->mem, json_array_get(made, 0), "cid", ""));
	return code;
}

enum exit_code cmd_add(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *options = json_object();
	CLEANUP(json) json_t *made = json_array();
	struct adding a = adding_of(in, &client, made);
	size_t together = is_given(in, "wrap") || is_given(in, "car") ? in->n_args : 1;
	enum exit_code code = check_options(in, together);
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

	a.query = shared_query(&a, options);
	code = prepare_uploads(&a);
	if (code)
		return code;
	code = upload_each(&a, together);
	if (!a.replaced && json_array_size(made) == 1 && is_given(in, "create")) {
		code = pin_replace_settle_race(&client, json_array_get(made, 0));
		if (code)
			return code;
	} else if (!a.replaced && code != EXIT_UNREACHABLE) {
		pin_replace_note_shared_name(&client, made);
	}
	if (is_new)
		say_new_owner(&client, client.owner);
	until_us = wait_end(in);
	pins = arena_new_array(in->mem, json_t *, json_array_size(made) + 1);
	for (size_t i = 0; i < json_array_size(made); i++)
		pins[i] = json_incref(json_array_get(made, i));
	return pin_report_created(&client, code, until_us, pins, json_array_size(made));
}

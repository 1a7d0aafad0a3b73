/* pinfold publish. */
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_add.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_watch.h"
#include "cli/cmd/site_key_file.h"
#include "cli/commands.h"
#include "cli/gateway_ban.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/redirects_note.h"
#include "cli/site_files_note.h"
#include "model/cid.h"
#include "model/cid_ref.h"
#include "model/ipns.h"

#define POLL_US 20000 /* beside the server's own wait */

struct publish {
	struct client *client;
	struct invocation *in;
	struct site_label label;
	const char *follow_path;
	json_t *body;           /* a SitePublish */
	json_t *before, *after; /* the Follow; `before` is NULL for a new site */
};

static const char *text_of(const struct publish *p, const json_t *object, const char *name)
{
	return arena_printf(p->in->mem, "%s",
			    text_cleaned(member(p->in->mem, object, name, ""), p->in->mem));
}

static bool is(const json_t *object, const char *name, const char *value)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text && strcmp(text, value) == 0;
}

static const json_t *of_site(const json_t *follow, const char *name)
{
	return json_object_get(json_object_get(follow, "site"), name);
}

static json_int_t served_number(const json_t *follow)
{
	return json_integer_value(of_site(follow, "version"));
}

/* The first object of `list` whose member has that value, or NULL. */
static const json_t *find(const json_t *list, const char *name, const char *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (is(json_array_get(list, i), name, value))
			return json_array_get(list, i);
	return NULL;
}

static const json_t *version_of(const json_t *follow, const char *cid)
{
	return find(json_object_get(follow, "versions"), "cid", cid);
}

/* ---- what is printed ---- */

static void print_dns_records(const struct publish *p, const char *domain)
{
	const char *host = text_of(p, json_object_get(p->after, "site"), "gateway_host");

	say_done(p->in,
		 "\nTo serve the site on %s, set these DNS records:\n  _dnslink.%s.  TXT  "
		 "\"dnslink=/ipns/%s\"",
		 domain, domain, text_of(p, p->after, "name"));
	if (strchr(host, '.') && host[strspn(host, "0123456789.")])
		say_done(p->in,
			 "  %s.  CNAME  %s.  (for the apex of a zone, copy that host's A and AAAA "
			 "records)",
			 domain, host);
	else
		say_done(p->in, "  %s.  A  (the public address of the gateway)", domain);
	say_done(p->in,
		 "Pinfold finds them within minutes, or at once with `pinfold follow check %s "
		 "--wait`.",
		 p->label.text);
}

static void print_content_hash(const struct publish *p, const char *domain)
{
	say_done(p->in,
		 "\nTo serve the site as %s, set that ENS name's content hash to:\n  ipns://%s",
		 domain, text_of(p, p->after, "name"));
}

static void print_domains(const struct publish *p)
{
	const json_t *now = of_site(p->after, "domains"), *earlier = of_site(p->before, "domains");

	for (size_t i = 0; i < json_array_size(earlier); i++) {
		const char *name = text_of(p, json_array_get(earlier, i), "name");

		if (!find(now, "name", name))
			say_done(p->in,
				 "%s no longer serves the site. To keep several domains, repeat "
				 "--domain.",
				 name);
	}
	for (size_t i = 0; i < json_array_size(now); i++) {
		const json_t *domain = json_array_get(now, i);
		const char *name = text_of(p, domain, "name");

		if (json_is_true(json_object_get(domain, "verified")))
			say_done(p->in, "Also at %s", text_of(p, domain, "url"));
		else if (slice_ends_with(slice_str(name), ".eth"))
			print_content_hash(p, name);
		else
			print_dns_records(p, name);
	}
}

static void print_warnings(const struct publish *p)
{
	const json_t *site = json_object_get(p->after, "site"),
		     *version = version_of(p->after, text_of(p, p->after, "cid"));

	if (is(site, "hidden_by", "ban")) {
		CLEANUP(json) json_t *settings = client_get_for_note(p->client, "/v1/gateway");

		gateway_ban_report(p->in, settings);
	}
	if (is(site, "hidden_by", "opt_out"))
		(void)fputs("warning: This version has opted out of the gateway. Use --gateway on "
			    "to serve it.\n",
			    stderr);
	if (json_object_get(version, "expires"))
		(void)fprintf(stderr,
			      "warning: This version expires %s. Use --expires never to keep it.\n",
			      member_when(p->in->mem, version, "expires"));
	if (!json_object_get(site, "gateway_host"))
		say_done(p->in, "note: The server has no gateway.public_url, so the site has no "
				"web address here.");
}

static void print_site(const struct publish *p)
{
	if (p->client->json)
		print_json(p->after);
	else if (is_given(p->in, "rollback") && served_number(p->after) == 0)
		say_done(p->in, "The site serves nothing until a version is published.");
	else
		puts(text_of(p, json_object_get(p->after, "site"), "url"));
	(void)fflush(stdout);
	print_domains(p);
	print_warnings(p);
	if (served_number(p->before) == 0 && served_number(p->after) > 0)
		say_done(p->in,
			 "\nThe address belongs to a key that cannot be replaced. Keep a copy of "
			 "it:\n  pinfold publish --name %s --export-key %s.key",
			 p->label.text, p->label.text);
}

/* ---- a new version ---- */

static enum exit_code post(struct publish *p, const char *behind)
{
	return client_call(p->client, "POST",
			   arena_printf(p->in->mem, "/v1/sites/%s%s", p->label.text, behind),
			   p->body, &p->after);
}

static enum exit_code give_up(const struct publish *p, const json_t *version)
{
	const char *error = text_of(p, p->after, "error");

	(void)fprintf(stderr,
		      "pinfold: version %s is not pinned yet, so the address has not switched%s%s\n"
		      "It switches when the version is pinned. To cancel that, run `pinfold "
		      "publish --name %s --rollback`.\n",
		      text_of(p, version, "number"), *error ? ": " : ".", error, p->label.text);
	return EXIT_FAILED;
}

static enum exit_code await_switch(struct publish *p, const char *cid)
{
	const int64_t until_us = wait_end(p->in);
	CLEANUP(json) json_t *shown = NULL;

	for (;; usleep(POLL_US)) {
		const json_t *version;
		enum exit_code code;
		json_t *pin;

		json_decref(TAKE(p->after));
		code = client_call(p->client, "GET", p->follow_path, NULL, &p->after);
		if (code || is(p->after, "cid", cid))
			return code;
		version = json_array_get(json_object_get(p->after, "versions"), 0);
		if (!is(version, "cid", cid)) {
			(void)fprintf(stderr,
				      "pinfold: another call has changed %s in the meantime, so it "
				      "does not serve this version\n",
				      p->label.text);
			return EXIT_FAILED;
		}
		if (!shown && !is(version, "status", "pinned"))
			pin_warn_if_unplaceable(p->client, text_of(p, version, "id"));
		if (is(version, "status", "failed") || mono_us() >= until_us)
			return give_up(p, version);
		code = client_find(p->client,
				   arena_printf(p->in->mem, "/v1/pins/%s?wait=1s",
						text_of(p, version, "id")),
				   &pin);
		if (code)
			return code;
		if (pin && !is(pin, "status", "pinned"))
			pin_show_progress(pin, shown);
		json_decref(shown);
		shown = pin;
	}
}

static const char *site_query(const struct publish *p)
{
	const json_t *domains = json_object_get(p->body, "domains");
	CLEANUP(buf_free) struct buf query = { 0 };

	buf_printf(&query, "&publish=%s", p->label.text);
	if (json_object_get(p->body, "base"))
		buf_printf(&query, "&base=%s", text_of(p, p->body, "base"));
	if (json_object_get(p->body, "keep"))
		buf_printf(&query, "&keep=%s", text_of(p, p->body, "keep"));
	if (domains && json_array_size(domains) == 0)
		buf_add_str(&query, "&domain=none");
	for (size_t i = 0; i < json_array_size(domains); i++)
		buf_printf(&query, "&domain=%s",
			   client_escape(p->client, json_string_value(json_array_get(domains, i))));
	return (const char *)arena_copy(p->in->mem, buf_slice(&query)).ptr;
}

static void imply_option(struct invocation *in, const char *name)
{
	struct given_option *all = arena_new_array(in->mem, struct given_option, in->n_given + 1);

	memcpy(all, in->given, in->n_given * sizeof(*all));
	all[in->n_given++].name = name;
	in->given = all;
}

static enum exit_code upload(struct publish *p, bool is_directory, struct version_upload *out)
{
	const json_t *served = version_of(p->before, text_of(p, p->before, "cid"));
	const char *suffix = strrchr(p->in->args[0], '.');

	if (is_directory)
		imply_option(p->in, "recursive");
	else if (suffix && strcasecmp(suffix, ".car") == 0)
		imply_option(p->in, "car");
	*out = (struct version_upload){ .query = site_query(p),
					.previous = served ? text_of(p, served, "id") : NULL,
					.options = json_object_get(p->body, "pin") };
	return add_version(p->client, out);
}

static enum exit_code publish_content(struct publish *p)
{
	const char *source = p->in->args[0];
	struct version_upload made = { .summary = "" };
	struct stat file = { 0 };
	char text[CID_TEXT_MAX];
	enum exit_code code;
	struct cid cid;

	if (stat(source, &file) != 0 &&
	    cid_parse(slice_str(plain_cid(source, p->in->mem)), &cid, NULL, &(struct err){ 0 })) {
		cid_text(&cid, 0, text);
		made.cid = text;
		json_object_set_new(p->body, "cid", json_string(text));
		code = post(p, "");
	} else if (file.st_mode == 0 && cid_ref_split(slice_str(source)).path.len > 0) {
		code = usage_error(p->in, CID_REF_HAS_PATH);
	} else if (is_given(p->in, "origin")) {
		code = usage_error(p->in, "--origin needs a CID");
	} else {
		code = upload(p, S_ISDIR(file.st_mode), &made);
	}
	if (code)
		return code;
	code = await_switch(p, made.cid);
	if (code && p->client->status / 100 != 2)
		(void)fprintf(stderr,
			      "The server has accepted the version, but it is unknown whether the "
			      "address has switched. Check `pinfold follow ls %s`.\n",
			      p->label.text);
	if (code)
		return code;
	if (!S_ISDIR(file.st_mode)) {
		const char *id = text_of(p, version_of(p->after, made.cid), "id");

		site_files_note_pinned(p->client, id);
		redirects_note_pinned(p->client, id);
	}
	if (served_number(p->after) == served_number(p->before))
		say_done(p->in, "The content is unchanged. The site stays at version %lld.",
			 served_number(p->after));
	else
		say_done(p->in, "%s%sPublished version %lld.", made.summary,
			 *made.summary ? " " : "", served_number(p->after));
	return EXIT_DONE;
}

/* ---- the command ---- */

static enum exit_code roll_back(struct publish *p)
{
	const char *abandoned =
		text_of(p, json_array_get(json_object_get(p->before, "versions"), 0), "number");
	enum exit_code code;

	json_object_del(p->body, "pin");
	code = post(p, "/rollback");
	if (code)
		return code;
	if (served_number(p->after) == served_number(p->before))
		say_done(p->in, "Cancelled version %s, which was not served yet.", abandoned);
	else
		say_done(p->in, "Rolled back to version %lld, and removed version %s.",
			 served_number(p->after), abandoned);
	return EXIT_DONE;
}

static enum exit_code read_options(struct publish *p)
{
	static const struct ask_member members[] = {
		{ .option = "keep", .name = "keep", .kind = ASK_NUMBER },
		{ .option = "domain", .name = "domains", .kind = ASK_TEXTS }
	};
	struct invocation *in = p->in;
	const int modes =
		is_given(in, "rollback") + is_given(in, "export-key") + is_given(in, "import-key");
	json_t *pin = json_object_get(p->body, "pin");
	enum exit_code code;
	struct err err;
	bool changes;

	if (!is_given(in, "name"))
		return usage_error(in, "--name is required, such as --name docs");
	if (!site_label_parse(slice_str(given(in, "name")), &p->label, &err))
		return usage_error(in, "%s", err.text);
	code = ask_build(in, members, ARRAY_LEN(members), p->body);
	if (!code)
		code = pin_body(in, pin);
	if (code)
		return code;
	json_object_del(pin, "name");
	if (is_given(in, "domain") && strcmp(given(in, "domain"), "none") == 0)
		json_array_clear(json_object_get(p->body, "domains"));
	changes = in->n_args > 0 || json_object_size(pin) > 0 || json_object_size(p->body) > 1;
	if (modes + changes > 1)
		return usage_error(
			in, "--rollback, --export-key and --import-key each take only --name");
	return modes + changes > 0
		       ? EXIT_DONE
		       : usage_error(in, "name a directory, a file, a CAR or a CID to publish");
}

static enum exit_code change_site(struct publish *p)
{
	const bool is_new_owner = owner_is_new(p->client, p->client->owner);
	enum exit_code code;

	p->follow_path = arena_printf(p->in->mem, "/v1/follows/%s", p->label.text);
	code = client_find_if_allowed(p->client, p->follow_path, &p->before);
	if (code)
		return code;
	if (of_site(p->before, "serial"))
		json_object_set_new(p->body, "base", json_deep_copy(of_site(p->before, "serial")));
	if (is_given(p->in, "rollback"))
		code = roll_back(p);
	else
		code = p->in->n_args > 0 ? publish_content(p) : post(p, "");
	if (is_new_owner)
		say_new_owner(p->client, p->client->owner);
	if (!code)
		print_site(p);
	json_decref(p->before);
	json_decref(p->after);
	return code;
}

enum exit_code cmd_publish(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_pack("{s{}}", "pin");
	struct publish p = { .client = &client, .in = in, .body = body };
	enum exit_code code = read_options(&p);

	if (!code)
		code = client_open(in, &client);
	if (code)
		return code;
	if (is_given(in, "export-key"))
		return site_key_export(&client, p.label.text, given(in, "export-key"));
	if (is_given(in, "import-key"))
		return site_key_import(&client, p.label.text, given(in, "import-key"));
	return change_site(&p);
}

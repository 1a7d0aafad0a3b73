#include "config/config.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/nearest.h"
#include "base/text_input.h"
#include "config/config_auth.h"
#include "config/config_gateway.h"
#include "config/config_ipfs_cluster.h"
#include "config/config_kubo.h"
#include "config/option_value.h"
#include "config/scylla_hosts.h"
#include "config/service_links.h"
#include "model/duration.h"
#include "model/pin.h"
#include "model/s3_address.h"

struct load { /* one config_load() */
	const struct config_input *in;
	struct arena *mem;
	struct config_result *out;
	struct err *err;
	bool failed;
	struct buf warnings;
};

/* Notes a problem and goes on, so that all are found in one run. */
static void problem(struct load *l, const char *fmt, ...) PRINTF(2, 3);
static void problem(struct load *l, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (!l->failed)
		err_set(l->err, ERR_INVALID, "%s", text);
	l->failed = true;
	if (l->out->problems)
		buf_printf(l->out->problems, "%s\n", text);
}

/* What may be shown of a value in an error. */
static const char *shown(const struct option_row *row, const char *text, struct arena *mem)
{
	struct texts items;
	const char *all = "";

	if (row->type == OPTION_KUBO && !strchr(text, '{')) {
		items = texts_split(text, mem);
		for (size_t i = 0; i < items.n; i++)
			all = arena_printf(mem, "%s%s%s", all, i ? "," : "",
					   config_kubo_shown(items.items[i], mem));
		return all;
	}
	if (row->secret || row->type == OPTION_KUBO)
		return "the value";
	/* Any URL may have credentials, which end at its last @. */
	return strchr(text, '@') ? arena_printf(mem, "...%s", strrchr(text, '@')) : text;
}

static void refuse(struct load *l, const struct option_row *row, const char *text,
		   const char *place)
{
	problem(l, "%s: invalid value \"%s\" (%s); expected %s", row->name,
		shown(row, text, l->mem), place, option_allowed(row, l->mem));
}

static void note(struct load *l, const struct option_row *row, const char *text,
		 enum config_source source, const char *place)
{
	l->out->origins[row - option_rows] = (struct config_origin){ source, place, text };
}

static void apply(struct load *l, const struct option_row *row, const char *text,
		  enum config_source source, const char *place)
{
	bool ok;

	if (row->type == OPTION_KUBO)
		ok = config_kubo_urls(texts_split(text, l->mem), l->mem, &l->out->config);
	else
		ok = option_set(row, text, l->mem, &l->out->config);
	if (!ok)
		refuse(l, row, text, place);
	else
		note(l, row, text, source, place);
}

/* NULL after a problem. */
static const char *read_secret(struct load *l, const struct option_row *row, const char *path,
			       const char *place)
{
	const char *secret;
	struct err why;

	if (!text_read_value(path, l->mem, &secret, &why)) {
		problem(l, "%s_file: cannot read a secret from %s (%s): %s", row->name, path, place,
			why.text);
		return NULL;
	}
	return secret;
}

static void apply_file(struct load *l, const struct option_row *row, const char *path,
		       enum config_source source, const char *place)
{
	const char *secret = read_secret(l, row, path, place);

	if (!secret)
		return;
	apply(l, row, secret, source, place);
	l->out->origins[row - option_rows].path = arena_printf(l->mem, "%s", path);
}

/* ---- the file ----------------------------------------------------------------- */

static const char *file_place(struct load *l)
{
	return arena_printf(l->mem, "file %s", l->out->file);
}

static const char *join(struct load *l, const json_t *array)
{
	char *out = arena_printf(l->mem, "%s", "");
	size_t i;
	json_t *item;

	json_array_foreach(array, i, item)
	{
		if (!json_is_string(item) || strchr(json_string_value(item), ','))
			return NULL;
		out = arena_printf(l->mem, "%s%s%s", out, i ? "," : "", json_string_value(item));
	}
	return out;
}

/* The text one would have written in the environment; NULL: the wrong kind of JSON. */
static const char *as_text(struct load *l, const struct option_row *row, const json_t *value)
{
	if (row->json && json_is_array(value)) {
		size_t len = json_dumpb(value, NULL, 0, JSON_COMPACT);
		char *text = arena_alloc(l->mem, len + 1);

		json_dumpb(value, text, len, JSON_COMPACT);
		return text;
	}
	switch (row->type) {
	case OPTION_BOOL:
		return json_is_boolean(value) ? json_is_true(value) ? "true" : "false" : NULL;
	case OPTION_INT:
		break;
	case OPTION_SIZE:
	case OPTION_DURATION:
	case OPTION_TEXT:
	case OPTION_PATH:
	case OPTION_ENUM:
		if (json_is_string(value))
			return arena_printf(l->mem, "%s", json_string_value(value));
		break;
	case OPTION_LIST:
	case OPTION_KUBO:
		return json_is_array(value) ? join(l, value) : NULL;
	}
	if ((row->type == OPTION_INT || row->type == OPTION_SIZE) && json_is_integer(value))
		return arena_printf(l->mem, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	return NULL;
}

static void apply_kubo(struct load *l, const struct option_row *row, const json_t *value)
{
	struct err why;

	if (!config_kubo_objects(value, l->mem, &l->out->config, &why))
		problem(l, "%s (%s)", why.text, file_place(l));
	else
		note(l, row, arena_printf(l->mem, "%zu nodes", l->out->config.n_kubo), FROM_FILE,
		     l->out->file);
}

static void apply_json(struct load *l, const struct option_row *row, const json_t *value)
{
	const char *text;
	char *dump;

	if (row->type == OPTION_KUBO) {
		apply_kubo(l, row, value);
		return;
	}
	text = as_text(l, row, value);
	if (text) {
		apply(l, row, text, FROM_FILE, file_place(l));
		return;
	}
	dump = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
	refuse(l, row, dump ? dump : "?", file_place(l));
	free(dump);
}

static const struct option_row *find_row(const char *name)
{
	for (size_t i = 0; i < n_option_rows; i++)
		if (!strcmp(option_rows[i].name, name))
			return &option_rows[i];
	return NULL;
}

/* The secret option that `name` with _file behind it speaks of. */
static const struct option_row *find_secret(const char *name)
{
	size_t n = strlen(name);

	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];

		if (option_has_file(row) && n == strlen(row->name) + 5 &&
		    !strncmp(name, row->name, n - 5) && !strcmp(name + n - 5, "_file"))
			return row;
	}
	return NULL;
}

static bool is_group(const char *name)
{
	size_t n = strlen(name);

	for (size_t i = 0; i < n_option_rows; i++)
		if (!strncmp(option_rows[i].name, name, n) && option_rows[i].name[n] == '.')
			return true;
	return false;
}

static void unknown(struct load *l, const char *name)
{
	const char **names = arena_new_array(l->mem, const char *, n_option_rows);
	const char *near;

	for (size_t i = 0; i < n_option_rows; i++)
		names[i] = option_rows[i].name;
	near = nearest(name, names, n_option_rows);
	problem(l, "%s: unknown option (%s)%s%s%s", name, file_place(l),
		near ? "; did you mean " : "", near ? near : "", near ? "?" : "");
}

static void walk(struct load *l, const char *prefix, const json_t *object)
{
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)object, key, value)
	{
		const char *name = arena_printf(l->mem, "%s%s%s", prefix, *prefix ? "." : "", key);
		const struct option_row *row = find_row(name);

		if (row)
			apply_json(l, row, value);
		else if (is_group(name) && json_is_object(value))
			walk(l, name, value);
		else if ((row = find_secret(name)) && json_is_string(value))
			apply_file(l, row, json_string_value(value), FROM_FILE, file_place(l));
		else if (is_group(name))
			problem(l, "%s: must be an object of options (%s)", name, file_place(l));
		else
			unknown(l, name);
	}
}

static void load_root(struct load *l, json_t *root)
{
	struct err err = { 0 };

	if (config_from_ipfs_cluster(root, &l->warnings, &err))
		walk(l, "", root);
	else
		problem(l, "%s (%s)", err.text, file_place(l));
}

static void load_file(struct load *l, const char *path)
{
	const size_t max_bytes = 16 << 20;
	json_error_t bad;
	struct slice text;
	struct err err;
	json_t *root;

	l->out->file = path;
	if (!text_read_file(path, max_bytes, l->mem, &text, &err)) {
		problem(l, "configuration file %s: %s", path, err.text);
		return;
	}
	root = json_loadb((const char *)text.ptr, text.len, JSON_REJECT_DUPLICATES, &bad);
	if (!root)
		problem(l, "configuration file %s, line %d, column %d: %s", path, bad.line,
			bad.column, bad.text);
	else if (!json_is_object(root))
		problem(l, "configuration file %s: must be a JSON object", path);
	else
		load_root(l, root);
	json_decref(root);
}

/* ---- environment and flags ------------------------------------------------------ */

static const char *env_value(const char *const *env, const char *name)
{
	size_t n = strlen(name);

	for (const char *const *entry = env; entry && *entry; entry++)
		if (!strncmp(*entry, name, n) && (*entry)[n] == '=')
			return is_service_link(*entry, env) ? NULL : *entry + n + 1;
	return NULL;
}

/* Ours, which are read later, win. */
static void load_ipfs_cluster_env(struct load *l)
{
	for (const char *const *env = l->in->env; env && *env; env++) {
		const char *value = *env + strcspn(*env, "=");
		const char *name = arena_printf(l->mem, "%.*s", (int)(value - *env), *env);
		const struct option_row *row;
		bool from_file;

		value += *value == '=';
		row = config_ipfs_cluster_variable(name, value, &from_file, &l->warnings);
		if (row && from_file)
			apply_file(l, row, value, FROM_ENV, name);
		else if (row)
			apply(l, row, value, FROM_ENV, name);
	}
}

static void load_env(struct load *l)
{
	load_ipfs_cluster_env(l);
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];
		const char *name = option_env(row, l->mem);
		const char *value = env_value(l->in->env, name);

		if (value)
			apply(l, row, value, FROM_ENV, name);
		if (!option_has_file(row))
			continue;
		name = arena_printf(l->mem, "%s_FILE", name);
		value = env_value(l->in->env, name);
		if (value)
			apply_file(l, row, value, FROM_ENV, name);
	}
}

/* All values of one option, joined if it is a list; the last one else. */
static const struct config_flag *last_flag(struct load *l, const struct option_row *row,
					   const char **text)
{
	const struct config_flag *last = NULL;
	bool list = row->type == OPTION_LIST || row->type == OPTION_KUBO;

	for (size_t i = 0; i < l->in->n_flags; i++) {
		const struct config_flag *flag = &l->in->flags[i];

		if (flag->row != row)
			continue;
		*text = last && list ? arena_printf(l->mem, "%s,%s", *text, flag->value)
				     : flag->value;
		last = flag;
	}
	return last;
}

static void load_flags(struct load *l)
{
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];
		const char *text = NULL, *name = option_flag(row, l->mem);
		const struct config_flag *flag = last_flag(l, row, &text);

		if (!flag)
			continue;
		if (flag->from_file)
			apply_file(l, row, text, FROM_FLAG, name);
		else if (row->secret)
			problem(l,
				"%s: %s cannot be passed on the command line, where other users "
				"can see it; use %s-file or %s",
				row->name, name, name, option_env(row, l->mem));
		else
			apply(l, row, text, FROM_FLAG, name);
	}
}

/* ---- all together ----------------------------------------------------------------- */

static void load_defaults(struct load *l)
{
	for (size_t i = 0; i < n_option_rows; i++) {
		const struct option_row *row = &option_rows[i];

		bool ok = row->type == OPTION_KUBO ||
			  option_set(row, row->def, l->mem, &l->out->config);

		assert(ok);
		note(l, row, row->def, FROM_DEFAULT, "");
	}
}

/* The file of the data directory counts only if it is there; one that was named must be. */
static const char *file_path(struct load *l)
{
	const char *data = env_value(l->in->env, "PINFOLD_DATA"), *path;
	const struct option_row *row = find_row("data");

	if (l->in->file)
		return l->in->file;
	path = env_value(l->in->env, "PINFOLD_CONFIG");
	if (path && *path)
		return path;
	if (!data)
		data = row->def;
	last_flag(l, row, &data);
	if (!option_set(row, data, l->mem, &l->out->config))
		return NULL;
	path = arena_printf(l->mem, "%s/config.json", l->out->config.data);
	return access(path, F_OK) == 0 ? path : NULL;
}

static void check_file(struct load *l, const char *option, const char *path)
{
	if (*path && access(path, R_OK) != 0)
		problem(l, "%s: \"%s\" cannot be read: %s", option, path, strerror(errno));
}

static void check_scylla_times(struct load *l, const struct config_scylla *c)
{
	char is[DURATION_TEXT_MAX], other[DURATION_TEXT_MAX];

	if (c->lease_us < 2 * c->connect_timeout_us) {
		duration_text(c->lease_us, is);
		duration_text(c->connect_timeout_us, other);
		problem(l,
			"store.scylla.lease: %s must be at least twice "
			"store.scylla.connect_timeout, %s, because one hanging node can delay a "
			"renewal that long",
			is, other);
	}
	if (c->retry_min_us > c->retry_max_us) {
		duration_text(c->retry_min_us, is);
		duration_text(c->retry_max_us, other);
		problem(l,
			"store.scylla.retry_policy.min_retry_delay: %s must not be longer than "
			"max_retry_delay, %s",
			is, other);
	}
}

static void check_scylla(struct load *l)
{
	const struct config_scylla *c = &l->out->config.store.scylla;
	struct err why;

	if (!scylla_hosts_take_port(l->out, l->mem, &why))
		problem(l, "%s", why.text);
	if (l->out->config.store.kind == STORE_SCYLLA && c->hosts.n == 0)
		problem(l, "store.scylla.hosts: at least one database node is required, such as "
			   "--scylla-hosts 10.0.0.1");
	check_scylla_times(l, c);
	if (c->dc_failover && c->local_serial)
		problem(l, "store.scylla.dc_failover cannot be combined with serial_consistency "
			   "local_serial: each data centre could elect its own leader");
	if (!c->dc_aware_routing && (c->local_serial || c->consistency == SCYLLA_LOCAL_QUORUM))
		problem(l, "store.scylla.dc_aware_routing: false cannot be combined with "
			   "consistency local_quorum or serial_consistency local_serial: reads "
			   "could miss writes made in another data centre");
	if (*c->password && !*c->username)
		problem(l, "store.scylla.password: needs store.scylla.username too");
	if (*c->username && !*c->password)
		problem(l, "store.scylla.username: \"%s\" needs store.scylla.password too",
			c->username);
	if (*c->username && !c->tls_enabled && !c->password_without_tls)
		problem(l,
			"store.scylla.username: \"%s\" needs store.scylla.tls_enabled, or "
			"store.scylla.password_without_tls to send the password in plain text",
			c->username);
	if ((*c->tls_server_name || *c->tls_ca_file || *c->tls_cert_file) && !c->tls_enabled)
		problem(l, "store.scylla.tls_enabled: must be true when other TLS options are set");
	if (*c->tls_cert_file && !*c->tls_key_file)
		problem(l, "store.scylla.tls_cert_file: \"%s\" needs store.scylla.tls_key_file too",
			c->tls_cert_file);
	if (*c->tls_key_file && !*c->tls_cert_file)
		problem(l, "store.scylla.tls_key_file: \"%s\" needs store.scylla.tls_cert_file too",
			c->tls_key_file);
	if (c->tls_insecure_skip_verify && !c->tls_enabled)
		problem(l, "store.scylla.tls_insecure_skip_verify: needs store.scylla.tls_enabled");
	check_file(l, "store.scylla.tls_ca_file", c->tls_ca_file);
	check_file(l, "store.scylla.tls_cert_file", c->tls_cert_file);
	check_file(l, "store.scylla.tls_key_file", c->tls_key_file);
}

static void warn_of_scylla(struct load *l)
{
	const struct config_scylla *c = &l->out->config.store.scylla;

	if (c->tls_insecure_skip_verify)
		buf_add_str(&l->warnings,
			    "store.scylla.tls_insecure_skip_verify: INSECURE: an attacker can "
			    "impersonate the database and read, change or remove all pins\n");
	if (*c->password && !c->tls_enabled)
		buf_add_str(&l->warnings, "store.scylla.password: sent in plain text, because "
					  "store.scylla.tls_enabled is false\n");
}

static void check_gateway(struct load *l, struct arena *mem)
{
	const struct config *c = &l->out->config;
	const char *url_problem = config_gateway_url_problem(c, mem);

	if (c->gateway.tls == GATEWAY_TLS_ON && !*c->tls.cert_file)
		problem(l, "gateway.tls: on needs tls.cert_file");
	if (url_problem)
		buf_printf(&l->warnings, "gateway.public_url: %s\n", url_problem);
}

/* Each pair is a timer and one that must be longer for the stated thing not to happen. */
static void warn_of_timers(struct load *l)
{
	const struct config *c = &l->out->config;
	const struct {
		const char *shorter, *longer;
		int64_t shorter_us, longer_us;
		const char *otherwise;
	} pairs[] = {
		{ "worker.report", "peer.suspect_after", c->worker.report_us, c->peer.suspect_us,
		  "healthy nodes are shown as down and get no new copies" },
		{ "worker.heartbeat", "peer.suspect_after", c->worker.heartbeat_us,
		  c->peer.suspect_us, "healthy nodes are shown as down and get no new copies" },
		{ "worker.patience", "worker.stall_timeout", c->worker.patience_us,
		  c->worker.stall_us,
		  "a fetch that receives nothing keeps its slot until it fails" },
	};

	for (size_t i = 0; i < ARRAY_LEN(pairs); i++)
		if (pairs[i].longer_us <= pairs[i].shorter_us)
			buf_printf(&l->warnings, "%s: should be longer than %s; otherwise %s\n",
				   pairs[i].longer, pairs[i].shorter, pairs[i].otherwise);
}

/* A data centre to stay in has to have a quorum of its own, or the next one is waited for. */
static void default_consistency(struct load *l)
{
	const struct option_row *row = find_row("store.scylla.consistency");
	const struct config_scylla *s = &l->out->config.store.scylla;

	if (*s->local_dc && s->dc_aware_routing && !s->dc_failover &&
	    l->out->origins[row - option_rows].source == FROM_DEFAULT)
		apply(l, row, "local_quorum", FROM_DEFAULT, "store.scylla.local_dc");
}

static void default_gateway_domain(struct load *l)
{
	const struct option_row *row = find_row("gateway.domain");
	struct config *c = &l->out->config;

	if (l->out->origins[row - option_rows].source != FROM_DEFAULT ||
	    !config_gateway_is_at_localhost(c, l->mem))
		return;
	apply(l, row, "localhost", FROM_DEFAULT, "gateway.public_url");
	c->gateway.has_default_domain = true;
}

/* Earlier releases had one list for origins and webhooks. */
static void inherit_webhook_networks(struct load *l)
{
	struct config *c = &l->out->config;

	if (l->out->origins[find_row("webhooks.allow") - option_rows].source != FROM_DEFAULT)
		return;
	c->webhooks.allow = c->origins.allow;
	c->webhooks.inherits_allow = c->origins.allow.n > 0;
}

static bool has_default(const struct load *l, const char *option)
{
	return l->out->origins[find_row(option) - option_rows].source == FROM_DEFAULT;
}

/* Only the default poll is stretched while nothing happens, and only the default threshold spares nodes with other users. */
static void note_defaults(struct load *l)
{
	l->out->config.planner.poll_is_default = has_default(l, "planner.poll");
	l->out->config.worker.gc_percent_is_default = has_default(l, "worker.gc_percent");
}

static const char *file_of(const struct load *l, const char *option)
{
	return l->out->origins[find_row(option) - option_rows].path;
}

static void note_credential_files(struct load *l)
{
	struct config *c = &l->out->config;

	c->offsite.access_key_file = file_of(l, "offsite.access_key");
	c->offsite.secret_key_file = file_of(l, "offsite.secret_key");
	c->offsite.session_token_file = file_of(l, "offsite.session_token");
}

static void check_bucket(struct load *l, const struct config *c)
{
	struct s3_address address;
	struct err why;

	if (!s3_address_parse(c->offsite.url, l->mem, &address, &why))
		problem(l, "offsite.url: %s", why.text);
}

/* What no row can say alone. */
static void check_together(struct load *l)
{
	const struct config *c = &l->out->config;
	struct err why;

	if (!config_auth_check(&c->auth, l->mem, &why))
		problem(l, "%s", why.text);
	if (*c->auth.server && c->store.kind != STORE_SCYLLA)
		problem(l,
			"auth.server: needs store.kind scylla, since both processes use one store");
	check_file(l, "auth.ca_file", c->auth.ca_file);
	if (*c->tls.cert_file && !*c->tls.key_file)
		problem(l, "tls.cert_file: \"%s\" needs tls.key_file too", c->tls.cert_file);
	if (*c->tls.key_file && !*c->tls.cert_file)
		problem(l, "tls.key_file: \"%s\" needs tls.cert_file too", c->tls.key_file);
	check_file(l, "tls.cert_file", c->tls.cert_file);
	check_file(l, "tls.key_file", c->tls.key_file);
	check_scylla(l);
	if (c->worker.retry_min_us > c->worker.retry_max_us)
		problem(l, "worker.retry_min must not be longer than worker.retry_max");
	if (c->peer.suspect_us > c->peer.down_us)
		problem(l, "peer.suspect_after must not be longer than peer.down_after");
	if (!pin_replicas_ok(c->owner.rf_min, c->owner.rf_max))
		problem(l, "owner.replicas_min must not be more than owner.replicas_max; both must "
			   "be at least 1, or -1");
	if (*c->offsite.url && strncmp(c->offsite.url, "file:", 5) != 0)
		check_bucket(l, c);
	if (!*c->data)
		problem(l, "data: must name a directory");
}

bool config_load(const struct config_input *in, struct arena *mem, struct config_result *out,
		 struct err *err)
{
	struct load l = { .in = in, .mem = mem, .out = out, .err = err };
	const char *path;

	*out = (struct config_result){ .problems = out->problems };
	out->origins = arena_new_array(mem, struct config_origin, n_option_rows);
	load_defaults(&l);
	path = file_path(&l);
	load_defaults(&l);
	if (path)
		load_file(&l, path);
	load_env(&l);
	load_flags(&l);
	default_consistency(&l);
	default_gateway_domain(&l);
	config_kubo_finish(&out->config);
	inherit_webhook_networks(&l);
	out->config.upload.lends_slots =
		out->origins[find_row("upload.max_per_owner") - option_rows].source == FROM_DEFAULT;
	note_defaults(&l);
	note_credential_files(&l);
	check_together(&l);
	warn_of_scylla(&l);
	warn_of_timers(&l);
	check_gateway(&l, mem);
	out->warnings = arena_printf(mem, "%.*s", SLICE_FMT(buf_slice(&l.warnings)));
	buf_free(&l.warnings);
	return !l.failed;
}

void config_strangers(const char *const *env, struct buf *out)
{
	static const char *const others[] = { "PINFOLD_CONFIG", "PINFOLD_SERVER", "PINFOLD_KEY",
					      "PINFOLD_OWNER", "PINFOLD_CA" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t n = 0;
	const char **names =
		arena_new_array(mem, const char *, 2 * n_option_rows + ARRAY_LEN(others));

	for (size_t i = 0; i < n_option_rows; i++) {
		const char *name = option_env(&option_rows[i], mem);

		names[n++] = name;
		if (option_has_file(&option_rows[i]))
			names[n++] = arena_printf(mem, "%s_FILE", name);
	}
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		names[n++] = others[i];
	for (const char *const *entry = env; entry && *entry; entry++) {
		const char *name, *near;
		bool known = false;

		if (strncmp(*entry, "PINFOLD_", 8) != 0 || is_service_link(*entry, env))
			continue;
		name = (const char *)arena_copy(mem, SLICE_OF(*entry, strcspn(*entry, "="))).ptr;
		for (size_t i = 0; i < n && !known; i++)
			known = !strcmp(names[i], name);
		if (known || !strcmp(name, "PINFOLD_TOOLS")) /* that is for the scripts in tools/ */
			continue;
		near = nearest(name, names, n);
		buf_printf(out, "%s: unknown option%s%s%s\n", name, near ? "; did you mean " : "",
			   near ? near : "", near ? "?" : "");
	}
}

const char *store_path(const struct config *config, struct arena *mem)
{
	if (config->store.kind == STORE_SCYLLA)
		return arena_printf(mem, "keyspace %s", config->store.scylla.keyspace);
	if (*config->store.rocksdb_path)
		return config->store.rocksdb_path;
	return arena_printf(mem, "%s/store", config->data);
}

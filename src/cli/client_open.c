#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/loopback.h"
#include "cli/client.h"
#include "cli/saved_login.h"
#include "cli/table.h"
#include "config/config_kubo.h"
#include "http_client/transport.h"
#include "model/pin.h"
#include "server/runtime/server_file.h"

#define CALL_TIMEOUT_US     (60 * US_PER_S)
#define CALL_TIMEOUT_MAX_US (20 * US_PER_DAY) /* libcurl knows no longer ones: none */

static const char *from_env(const struct invocation *in, const char *name)
{
	size_t n = strlen(name);

	for (const char *const *e = in->env; e && *e; e++)
		if (!strncmp(*e, name, n) && (*e)[n] == '=' && (*e)[n + 1])
			return *e + n + 1;
	return NULL;
}

/* The option, else the variable; NULL: neither. */
static const char *asked(const struct invocation *in, const char *option, const char *variable)
{
	const char *value = given(in, option);

	return value ? value : from_env(in, variable);
}

/* ---- which server ----------------------------------------------------------------------- */

static const char *trimmed(const char *url, struct arena *mem)
{
	size_t n = strlen(url);

	while (n > 0 && url[n - 1] == '/')
		n--;
	return arena_printf(mem, "%s%.*s", strstr(url, "://") ? "" : "http://", (int)n, url);
}

/* Scheme and port. */
static const char *door_of(const char *url, struct arena *mem)
{
	CURLU *parts = curl_url();
	char *scheme = NULL, *port = NULL;
	const char *door = "";

	if (parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK)
		door = arena_printf(mem, "%s %s", scheme, port);
	curl_free(scheme);
	curl_free(port);
	curl_url_cleanup(parts);
	return door;
}

static const char *host_of(const char *url, struct arena *mem)
{
	CURLU *parts = curl_url();
	const char *out = "";
	char *host = NULL;

	if (parts && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK)
		out = arena_printf(mem, "%s", host);
	curl_free(host);
	curl_url_cleanup(parts);
	return out;
}

/* The server that has the data directory; without one that runs, where it would listen.  Any user
 * of the machine may listen there meanwhile: only a `running` one gets the admin key. */
static struct server_file own_server(const struct config *config, struct arena *mem, bool *running)
{
	struct server_file file = {
		.url = arena_printf(mem, "%s://%s", *config->tls.cert_file ? "https" : "http",
				    config->listen),
		.cert_file = config->tls.cert_file,
	};

	*running = server_file_read(config->data, mem, &file);
	file.url = callable_url(file.url, mem);
	return file;
}

/* Is `own`, which runs, the one that was named?  At its port of another address another may listen,
 * and "localhost" has more than one: then its own address is what is called. */
static bool is_own(struct client *client, const char *host, const struct server_file *own)
{
	struct arena *mem = client->in->mem;
	const char *at = host_of(own->url, mem);
	bool by_name = !strcmp(host, "localhost") && host_is_loopback(slice_str(at));

	if (strcmp(door_of(client->base, mem), door_of(own->url, mem)) != 0 ||
	    (!by_name && strcmp(host, at) != 0))
		return false;
	if (by_name)
		client->own_at.data = arena_printf(mem, "::%s:", at);
	return true;
}

/* The server that was named; false: that is no URL of one, or holds a password. */
static bool at_named_server(struct client *client, const char *server, const struct config *config)
{
	bool running;
	struct server_file own = own_server(config, client->in->mem, &running);
	CURLU *parts = curl_url();
	char *scheme = NULL, *host = NULL, *user = NULL;
	bool ok;

	client->base = trimmed(server, client->in->mem);
	ok = parts && curl_url_set(parts, CURLUPART_URL, client->base, 0) == CURLUE_OK &&
	     curl_url_get(parts, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
	     curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
	     curl_url_get(parts, CURLUPART_USER, &user, 0) != CURLUE_OK &&
	     (!strcmp(scheme, "http") || !strcmp(scheme, "https"));
	client->local = ok && host_is_loopback(slice_str(host));
	client->own = client->local && running && is_own(client, host, &own);
	curl_free(scheme);
	curl_free(host);
	curl_free(user);
	curl_url_cleanup(parts);
	return ok;
}

static void at_own_server(struct client *client, const struct config *config)
{
	struct server_file file = own_server(config, client->in->mem, &client->own);

	client->base = file.url;
	client->own_cert = file.cert_file;
	client->local = true;
	client->without = client->own ? NULL : config->data;
}

static bool is_set(const struct config_result *result, const char *option)
{
	for (size_t i = 0; i < n_option_rows; i++)
		if (strcmp(option_rows[i].name, option) == 0)
			return result->origins[i].source != FROM_DEFAULT;
	return false;
}

/* Another installation may listen at the address that the directory's server would have. */
static enum exit_code refuse_idle_directory(const char *data)
{
	if (access(data, X_OK) != 0 && errno == EACCES)
		(void)fprintf(stderr,
			      "pinfold: cannot read the data directory %s: %s\nUse sudo, or name "
			      "the server with --server or PINFOLD_SERVER.\n",
			      data, strerror(EACCES));
	else
		(void)fprintf(stderr,
			      "pinfold: no server runs in the data directory %s\nStart one with "
			      "`pinfold up`, or choose another with --server or PINFOLD_SERVER.\n",
			      data);
	return EXIT_UNREACHABLE;
}

/* A stopped server counts, so that a command for it never reaches another one. */
static bool has_own_server(const struct config *config, struct arena *mem)
{
	if (server_file_read(config->data, mem, &(struct server_file){ 0 }))
		return true;
	if (access(arena_printf(mem, "%s/admin.key", config->data), F_OK) == 0)
		return true;
	for (size_t i = 0; i < n_option_rows; i++)
		if (strcmp(option_rows[i].name, "listen") == 0)
			return strcmp(config->listen, option_rows[i].def) != 0;
	return false;
}

/* ---- its certificate ------------------------------------------------------------------- */

static X509 *first_certificate(const char *path)
{
	FILE *f = fopen(path, "re");
	X509 *cert = f ? PEM_read_X509(f, NULL, NULL, NULL) : NULL;

	if (f)
		fclose(f);
	return cert;
}

/* As libcurl wants to be told of a public key; NULL: there is no certificate. */
static const char *key_of_certificate(const char *path, struct arena *mem)
{
	unsigned char digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE], *der = NULL;
	X509 *cert = first_certificate(path);
	const char *out = NULL;
	unsigned n = 0;
	int len;

	len = cert ? i2d_PUBKEY(X509_get0_pubkey(cert), &der) : 0;
	if (len > 0 && EVP_Digest(der, (size_t)len, digest, &n, EVP_sha256(), NULL)) {
		EVP_EncodeBlock(text, digest, (int)n);
		out = arena_printf(mem, "sha256//%s", text);
	}
	OPENSSL_free(der);
	X509_free(cert);
	return out;
}

/*
 * The server of this machine is known by the very key in its certificate's file: the name in it is
 * one for others, not 127.0.0.1, and who has signed it does not matter here.
 */
static void find_trust(struct client *client)
{
	client->ca_file = given(client->in, "ca");
	if (!client->ca_file && client->own_cert && *client->own_cert)
		client->pinned_key = key_of_certificate(client->own_cert, client->in->mem);
	if (!client->ca_file && !client->pinned_key)
		client->ca_file = from_env(client->in, "PINFOLD_CA");
}

/* ---- the key ---------------------------------------------------------------------------- */

/* False, with words on stderr: a file that was named cannot be read. */
static bool find_given_key(struct client *client)
{
	struct invocation *in = client->in;
	struct err err;

	client->key = given(in, "key");
	if (!client->key && given(in, "key-file")) {
		client->key = config_secret_file(given(in, "key-file"), in->mem, &err);
		if (!client->key)
			fprintf(stderr, "pinfold: --key-file: %s\n", err.text);
		return client->key;
	}
	if (!client->key)
		client->key = from_env(in, "PINFOLD_KEY");
	return true;
}

/* The admin key goes to the server of its data directory alone. */
static enum exit_code find_admin_key(struct client *client, const char *data)
{
	struct arena *mem = client->in->mem;
	const char *path = arena_printf(mem, "%s/admin.key", data);
	enum exit_code code;
	struct err err = { 0 };

	if (client->own)
		client->key = config_secret_file(path, mem, &err);
	client->admin_key = client->key != NULL;
	if (client->key)
		return EXIT_DONE;
	code = client->local ? client_reach(client) : EXIT_DONE;
	if (code) /* without a server the key is not what is missing */
		return code;
	if (!client->own && (!client->local || access(path, F_OK) == 0)) {
		fprintf(stderr,
			"pinfold: no API key: %s is not the server of the data directory %s, so "
			"admin.key is not sent to it\nUse --key, --key-file or PINFOLD_KEY, or "
			"pass that server's --data.\n",
			client->base, data);
		return EXIT_USAGE;
	}
	if (access(path, F_OK) == 0)
		fprintf(stderr, "pinfold: no API key: %s\n", err.text);
	else
		fprintf(stderr,
			"pinfold: no API key: %s does not exist. `pinfold up` creates it on its "
			"first start.\n",
			path);
	fprintf(stderr, "Otherwise use --key, PINFOLD_KEY or --data DIR, or `pinfold login`.\n");
	return EXIT_USAGE;
}

/* ---- what goes into headers --------------------------------------------------------------- */

/* Empty as of a variable that is not set, an owner would mean the key's own; a line break would
 * begin a header. */
static enum exit_code check_header_values(const struct client *client)
{
	if (client->owner && !owner_valid(slice_str(client->owner)))
		return usage_error(client->in,
				   "--owner (or PINFOLD_OWNER): invalid value \"%s\"; expected 1 "
				   "to %d printable characters without spaces",
				   text_cleaned(client->owner, client->in->mem), OWNER_MAX);
	if (client->key && !*client->key)
		return usage_error(client->in,
				   "--key is empty; pass a key from `pinfold key create`");
	for (const char *c = client->key; c && *c; c++)
		if (*c <= ' ' || *c > '~')
			return usage_error(client->in,
					   "%s: a key cannot contain spaces, line breaks or "
					   "non-ASCII characters",
					   !given(client->in, "key") &&
							   given(client->in, "key-file")
						   ? "--key-file"
						   : "--key (or PINFOLD_KEY)");
	return EXIT_DONE;
}

/* ---- both ------------------------------------------------------------------------------- */

static void find_timeout(struct client *client)
{
	client->timeout_us = given_duration(client->in, "request-timeout", CALL_TIMEOUT_US);
	if (client->timeout_us > CALL_TIMEOUT_MAX_US)
		client->timeout_us = 0;
}

enum exit_code client_open_without_login(struct invocation *in, struct client *out)
{
	const char *server = asked(in, "server", "PINFOLD_SERVER");
	struct config_result result;
	struct saved_server saved;
	enum exit_code code;
	struct err err;

	*out = (struct client){ .in = in, .json = is_given(in, "json") };
	if (!command_config(in, NULL, &result, &err)) {
		fprintf(stderr, "pinfold: %s\n", err.text);
		return EXIT_USAGE;
	}
	saved = saved_login_server(result.config.data, in->mem);
	out->has_own_server = has_own_server(&result.config, in->mem);
	if (!find_given_key(out))
		return EXIT_USAGE;
	/* The key of any other command may be meant for a local server. */
	const bool continues_login = !out->key || strcmp(in->command->words, "login") == 0;

	if (!server && !out->has_own_server && continues_login)
		server = saved.url;
	if (!server)
		at_own_server(out, &result.config);
	else if (!at_named_server(out, server, &result.config))
		return usage_error(in,
				   "the server URL must be http://HOST:PORT or https://HOST, "
				   "without credentials; pass the key with --key or PINFOLD_KEY");
	if (!out->local && !transport_check_secret_url(out->base, &err))
		return usage_error(in, "refusing to call %s: %s", out->base, err.text);
	out->owner = asked(in, "owner", "PINFOLD_OWNER");
	find_trust(out);
	if (!out->ca_file && server && saved.url && !strcmp(saved.url, out->base))
		out->ca_file = saved.ca_file;
	find_timeout(out);
	code = check_header_values(out);
	if (code)
		return code;
	if (out->without && is_set(&result, "data"))
		return refuse_idle_directory(out->without);
	out->curl = curl_easy_init();
	out->data = result.config.data;
	return out->curl ? EXIT_DONE : EXIT_FAILED;
}

enum exit_code client_open(struct invocation *in, struct client *out)
{
	enum exit_code code = client_open_without_login(in, out);

	if (code || out->key)
		return code;
	out->key = saved_login_read(out->data, out->base, in->mem);
	out->saved_login = out->key != NULL;
	return out->key ? check_header_values(out) : find_admin_key(out, out->data);
}

enum exit_code client_open_store(struct invocation *in, const char *store, struct client *out)
{
	struct server_file file = { 0 };
	struct config_result result;
	char real[PATH_MAX];
	struct err err;

	*out = (struct client){ .in = in, .local = true };
	if (!command_config(in, NULL, &result, &err)) {
		fprintf(stderr, "pinfold: %s\n", err.text);
		return EXIT_USAGE;
	}
	if (!server_file_read(result.config.data, in->mem, &file) || !realpath(store, real) ||
	    strcmp(real, file.store) != 0) {
		fprintf(stderr,
			"pinfold: %s is in use, but not by a server with the data directory %s; "
			"pass that server's --data\n",
			store, result.config.data);
		return EXIT_FAILED;
	}
	out->base = file.url;
	out->own_cert = file.cert_file;
	find_trust(out);
	out->key = config_secret_file(arena_printf(in->mem, "%s/admin.key", result.config.data),
				      in->mem, &err);
	if (!out->key) {
		fprintf(stderr, "pinfold: no API key: %s\n", err.text);
		return EXIT_FAILED;
	}
	out->curl = curl_easy_init();
	return out->curl ? EXIT_DONE : EXIT_FAILED;
}

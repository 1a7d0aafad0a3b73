#include "cli/cmd/site_key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "auth/bytes.h"
#include "cli/outcome.h"
#include "cli/table.h"
#include "json/json_reader.h"

#define FILE_MAX 8192 /* bytes; the server refuses the start of a longer file */

static enum exit_code fail_on(const struct client *client, const char *verb, const char *path)
{
	(void)fprintf(stderr, "pinfold: cannot %s %s: %s\n", verb,
		      text_cleaned(path, client->in->mem), strerror(errno));
	return EXIT_FAILED;
}

static enum exit_code write_key(const struct client *client, const char *path, struct slice key)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	enum exit_code code = EXIT_DONE;

	if (fd < 0)
		return fail_on(client, "create", path);
	if (write(fd, key.ptr, key.len) != (ssize_t)key.len || fsync(fd) != 0) {
		code = fail_on(client, "write", path);
		unlink(path);
	}
	close(fd);
	return code;
}

enum exit_code site_key_export(struct client *client, const char *label, const char *path)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code =
		client_post(client, CALL_READS, arena_printf(mem, "/v1/sites/%s/key/export", label),
			    NULL, &reply);
	const struct slice hex = json_slice(json_object_get(reply, "key"));
	uint8_t *key = arena_alloc(mem, hex.len / 2 + 1);

	if (code)
		return code;
	if (hex.len == 0 || !hex_parse(hex, key, hex.len / 2)) {
		(void)fputs("pinfold: the server's reply has no key\n", stderr);
		return EXIT_FAILED;
	}
	code = write_key(client, path, SLICE_OF(key, hex.len / 2));
	if (code)
		return code;
	json_object_del(reply, "key");
	if (client->json)
		print_json(reply);
	say_done(client->in,
		 "Wrote the key of %s to %s. Anyone who has it can change the site, and it cannot "
		 "be revoked.",
		 label, text_cleaned(path, mem));
	return EXIT_DONE;
}

enum exit_code site_key_import(struct client *client, const char *label, const char *path)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *reply = NULL;
	CLEANUP(json) json_t *body = NULL;
	FILE *file = fopen(path, "rbe");
	uint8_t key[FILE_MAX];
	enum exit_code code;
	size_t len;

	if (!file)
		return fail_on(client, "open", path);
	len = fread(key, 1, sizeof(key), file);
	code = ferror(file) ? fail_on(client, "read", path) : EXIT_DONE;
	(void)fclose(file);
	body = json_pack("{ss}", "key", hex_text(SLICE_OF(key, len), mem));
	if (!code)
		code = client_call(client, "PUT", arena_printf(mem, "/v1/sites/%s/key", label),
				   body, &reply);
	if (code)
		return code;
	if (client->json)
		print_json(reply);
	say_done(client->in, "The site %s has the key %s. Publish a version to use it.", label,
		 text_cleaned(member(mem, reply, "name", "?"), mem));
	return EXIT_DONE;
}

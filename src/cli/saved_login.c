#include "cli/saved_login.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client.h"
#include "model/utf8.h"

#define LAST "last" /* the other members are tokens, by URL */

static const char *path_in(const char *dir, struct arena *mem)
{
	return arena_printf(mem, "%s/login.json", dir);
}

const char *saved_login_read(const char *dir, const char *server, struct arena *mem)
{
	CLEANUP(json) json_t *logins = json_load_file(path_in(dir, mem), 0, NULL);
	const char *token = json_string_value(json_object_get(logins, server));

	return token ? arena_printf(mem, "%s", token) : NULL;
}

struct saved_server saved_login_server(const char *dir, struct arena *mem)
{
	CLEANUP(json) json_t *logins = json_load_file(path_in(dir, mem), 0, NULL);
	const json_t *last = json_object_get(logins, LAST);

	return (struct saved_server){ .url = member(mem, last, "server", NULL),
				      .ca_file = member(mem, last, "ca", NULL) };
}

bool saved_login_write(const char *dir, struct saved_server server, const char *token,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = path_in(dir, mem);
	char *temporary = arena_printf(mem, "%s.XXXXXX", path);
	CLEANUP(json) json_t *old = json_load_file(path, 0, NULL), *logins = json_object();
	bool ok;
	int fd;

	if (token && server.ca_file && !utf8_check(slice_str(server.ca_file), NULL, err))
		return err_set(
			err, ERR_INVALID,
			"cannot save the login, because the path of the CA file is not UTF-8");
	json_object_update(logins, old);
	json_object_del(logins, server.url);
	if (!strcmp(member(mem, json_object_get(logins, LAST), "server", ""), server.url))
		json_object_del(logins, LAST);
	if (token) {
		json_object_set_new(logins, server.url, json_string(token));
		json_object_set_new(logins, LAST,
				    json_pack("{ssss*}", "server", server.url, "ca",
					      server.ca_file));
	}
	if ((mkdir(dir, 0700) != 0 && errno != EEXIST) || (fd = mkostemp(temporary, O_CLOEXEC)) < 0)
		return err_set(err, ERR_INTERNAL, "cannot write %s: %s", path, strerror(errno));
	ok = json_dumpfd(logins, fd, JSON_INDENT(2)) == 0;
	if (close(fd) == 0 && ok && rename(temporary, path) == 0)
		return true;
	err_set(err, ERR_INTERNAL, "cannot write %s: %s", path, strerror(errno));
	unlink(temporary);
	return false;
}

/* saved_login.h -- session tokens of `pinfold login`, by server, in DIR/login.json. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

/* The token saved for a server, or NULL. */
const char *saved_login_read(const char *dir, const char *server, struct arena *mem);

struct saved_server {        /* of the last login */
	const char *url;     /* NULL: there is none */
	const char *ca_file; /* NULL: the system's */
};

/* The server that commands use if nothing names another. */
struct saved_server saved_login_server(const char *dir, struct arena *mem);

/* Saves a server and its token in a file that only this user can read.  NULL forgets both. */
bool saved_login_write(const char *dir, struct saved_server server, const char *token,
		       struct err *err) MUST_CHECK;

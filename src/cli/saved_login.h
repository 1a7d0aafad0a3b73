/* saved_login.h -- session tokens of `pinfold login`, by server, in DIR/login.json. */
#pragma once

#include "base/arena.h"
#include "base/err.h"

/* The token saved for a server, or NULL. */
const char *saved_login_read(const char *dir, const char *server, struct arena *mem);

/* Saves a token in a file that only this user can read.  NULL forgets the server's token. */
bool saved_login_write(const char *dir, const char *server, const char *token,
		       struct err *err) MUST_CHECK;

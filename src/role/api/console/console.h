/*
 * console.h -- serves the web console, and keeps its session in a cookie.
 *
 * The cookie counts only on a request with the Pinfold-Console header.  A form or link cannot set
 * a header, and CORS does not allow this one, so no other origin can use the session.
 */
#pragma once

#include "role/api/call.h"

/* GET /: the page for a browser, and 404 for any other client. */
bool console_page(struct call *c, struct err *err);

/* GET /console/{file}. */
bool console_file(struct call *c, struct err *err);

/* True if the request comes from the console. */
bool console_is_caller(const struct call *c);

/* The session token in the cookie of a request from the console. */
bool console_cookie(const struct call *c, struct slice *token);

/* Sets the cookie until a wall time.  An empty token deletes it. */
void console_set_cookie(struct call *c, const char *token, int64_t expires_at);

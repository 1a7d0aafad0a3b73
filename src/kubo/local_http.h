/*
 * local_http.h -- a minimal HTTP/1.1 client for the calls that every pin makes; private to this
 * folder.
 *
 * libcurl's setup of a request costs several times its system calls.  This client serves pin/ls and
 * pin/add on a loopback address or a unix socket, where a connection and a small write succeed or
 * fail at once.  Whatever it cannot send at once is left to libcurl, which also reports why.
 */
#pragma once

#include "kubo/transfer.h"

struct local_http;

/* Registers its sockets with `epoll_fd`, by data.fd. */
struct local_http *local_http_new(int epoll_fd);
/* Closes all connections.  NULL is allowed. */
void local_http_free(struct local_http *http);

/* Sets node->local if this client can serve the node. */
void local_http_add_node(struct curl_node *node);

/* Sends the transfer's request.  False: it was not sent, and libcurl must run it. */
bool local_http_start(struct local_http *http, struct transfer *transfer);

/* Closes the connection of a transfer that is still running here. */
void local_http_abort(struct local_http *http, struct transfer *transfer);

struct local_result {
	struct transfer *transfer; /* that no longer runs here; NULL: none has ended */
	bool resend;               /* a reused connection was closed before any reply */
	long status;               /* 0: no status line arrived */
	CURLcode code;             /* what libcurl would have returned */
};

/* Reads from a socket that is ready.  False: the socket is not one of this client's. */
bool local_http_read(struct local_http *http, int fd, struct local_result *out);
